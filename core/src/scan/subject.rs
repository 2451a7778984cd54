//! One database of a scan, with its pods and its volumes.

use serde_json::Value;

use super::inventory::{Inventory, Kind};
use crate::kubernetes::{StatefulSet, list, name, name_of, text};
use crate::policy::Policy;
use crate::recognition::{self, Arrangement, Recognised};
use crate::{guard_status, names};

/// The kinds of volume that have no data, or lose it with their pod.
const SHORT_LIVED: [&str; 7] = ["emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", "image"];
/// No rule looks at more pods of one StatefulSet.
const MOST_PODS: usize = 1000;

/// A StatefulSet that runs a known database.
pub(super) struct Subject<'a> {
    pub(super) inventory: &'a Inventory,
    pub(super) namespace: &'a str,
    pub(super) set: &'a Value,
    pub(super) found: Recognised<'a>,
    /// The objects of its namespace that can matter.
    pub(super) around: Vec<&'a Value>,
    /// The StatefulSets with the data of the same database, including this one.
    pub(super) members: Vec<&'a Value>,
}

impl<'a> Subject<'a> {
    pub(super) fn new(
        inventory: &'a Inventory,
        namespace: &'a str,
        set: &'a Value,
        found: Recognised<'a>,
        around: Vec<&'a Value>,
    ) -> Self {
        let others = recognition::group(set, &around).into_iter().filter(|other| *other != name(set));
        let others = others.filter_map(|other| inventory.find(Kind::STATEFUL_SET, namespace, other));
        let members = [set].into_iter().chain(others.filter(|other| recognition::recognise(other, &around).is_ok())).collect();
        Self { inventory, namespace, set, found, around, members }
    }

    pub(super) fn replicas(&self) -> u32 {
        StatefulSet::of(self.set).replicas()
    }

    pub(super) fn is_guarded(&self) -> bool {
        guard_status::record(self.set).is_some()
    }

    /// Its policy among the manifests.
    pub(super) fn policy(&self) -> Option<&'a Policy> {
        Policy::choose_for(&self.inventory.policies, self.set).map(|(policy, _)| policy)
    }

    /// The arguments that name it in a command.
    pub(super) fn arguments(&self) -> String {
        let namespace = if self.namespace.is_empty() { "NAMESPACE" } else { self.namespace };
        format!("-n {namespace} {}", name(self.set))
    }

    /// Whether its pods are meant to store data.
    pub(super) fn stores_data(&self) -> bool {
        let phrases = &self.found.database.description.stores_with;
        !matches!(self.found.arrangement, Arrangement::WithoutData(_))
            && (phrases.is_empty() || phrases.iter().any(|phrase| self.found.settings.says(phrase)))
    }

    /// Whether its pods are members of one cluster with others.
    pub(super) fn is_replicated(&self) -> bool {
        let pods: u64 = self.members.iter().map(|set| u64::from(StatefulSet::of(set).replicas())).sum();
        pods > 1 && self.found.arrangement != Arrangement::Nobody
    }

    /// The pods of one of the `members` that exist.
    pub(super) fn pods(&self, set: &Value) -> Vec<&'a Value> {
        pod_names(set).filter_map(|pod| self.inventory.find(Kind::POD, self.namespace, &pod)).collect()
    }

    /// The paths at which the server has mounted a volume that outlives the pod.
    pub(super) fn lasting_mounts(&self) -> impl Iterator<Item = &'a str> {
        self.mounts().filter(|(_, lasts)| *lasts).map(|(path, _)| path)
    }

    /// The path of each mount of the server, and whether its volume outlives the pod.
    pub(super) fn mounts(&self) -> impl Iterator<Item = (&'a str, bool)> {
        let volumes = list(self.set, "/spec/template/spec/volumes");
        let is_claimed =
            |mount: &Value| list(self.set, "/spec/volumeClaimTemplates").iter().any(|claim| name(claim) == name_of(mount));
        list(self.found.container, "/volumeMounts").iter().map(move |mount| {
            let volume = volumes.iter().find(|volume| name_of(volume) == name_of(mount)).and_then(Value::as_object);
            // A volume that has only its name is an emptyDir.
            let lasts =
                volume.is_some_and(|volume| volume.len() > 1 && !SHORT_LIVED.iter().any(|kind| volume.contains_key(*kind)));
            (text(mount, "/mountPath"), lasts || is_claimed(mount))
        })
    }
}

pub(super) fn pod_names(set: &Value) -> impl Iterator<Item = String> {
    StatefulSet::of(set).ordinals.take(MOST_PODS).map(|ordinal| names::pod(name(set), ordinal))
}

/// The names of the PVCs that the template names itself, and that all pods share.
pub(super) fn named_claims(set: &Value) -> impl Iterator<Item = &str> {
    let volumes = list(set, "/spec/template/spec/volumes").iter();
    volumes.filter_map(|volume| volume.pointer("/persistentVolumeClaim/claimName")?.as_str())
}

/// The names of all PVCs of a StatefulSet.
pub(super) fn claim_names(set: &Value) -> impl Iterator<Item = String> {
    let templates = list(set, "/spec/volumeClaimTemplates").iter();
    let of_pods = templates.flat_map(|claim| pod_names(set).map(move |pod| format!("{}-{pod}", name(claim))));
    of_pods.chain(named_claims(set).map(str::to_owned))
}
