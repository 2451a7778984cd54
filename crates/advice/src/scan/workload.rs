//! A StatefulSet or a Deployment with its pods and its Services, whatever it runs.

use guardian_admission::guard_status;
use guardian_objects::{Container, Object, Pod, Service, StatefulSet, Texts, Typed, names, sends_to};
use guardian_policy::Policy;
use guardian_recognition::Database;

use super::inventory::{Inventory, Kind, as_built_in};

/// No rule looks at more pods of one StatefulSet.
const MOST_PODS: usize = 1000;

pub(super) struct Workload<'a> {
    pub(super) inventory: &'a Inventory,
    pub(super) namespace: &'a str,
    /// It can also be a Deployment, which has its replicas and its template in the same places.
    pub(super) set: &'a StatefulSet,
    /// The container with the data.
    pub(super) container: &'a Container,
    /// What that runs, if it is known.
    pub(super) database: Option<Database>,
    /// The objects of its namespace that can matter.
    pub(super) around: Vec<&'a Object>,
}

impl<'a> Workload<'a> {
    pub(super) fn is_deployment(&self) -> bool {
        Kind::DEPLOYMENT.is(self.set)
    }

    pub(super) fn replicas(&self) -> u32 {
        replicas_of(self.set)
    }

    pub(super) fn is_guarded(&self) -> bool {
        guard_status::is_guarded(self.set)
    }

    /// Its policy among the manifests.
    pub(super) fn policy(&self) -> Option<&'a Policy> {
        Policy::choose_for(&self.inventory.policies, self.set).map(|(policy, _)| policy)
    }

    /// The arguments that name it in a command.
    pub(super) fn arguments(&self) -> String {
        let namespace = if self.namespace.is_empty() { "NAMESPACE" } else { self.namespace };
        format!("-n {namespace} {}", self.set.name())
    }

    /// The pods of a StatefulSet of its namespace that exist.
    pub(super) fn pods(&self, set: &StatefulSet) -> Vec<&'a Pod> {
        pod_names(set).filter_map(|pod| self.inventory.get(self.namespace, &pod)).collect()
    }

    pub(super) fn pod_labels(&self) -> Texts {
        self.set.pod_labels()
    }

    /// An annotation of its pods, or an empty text.
    pub(super) fn pod_annotation(&self, key: &str) -> &'a str {
        self.set.template().annotation(key).unwrap_or_default()
    }

    /// The objects of one kind among those that can matter.
    pub(super) fn nearby<K: Typed>(&self) -> impl Iterator<Item = &'a K> {
        self.around.iter().copied().filter_map(as_built_in)
    }

    /// The names of the Services that lead to its pods.
    pub(super) fn services(&self) -> impl Iterator<Item = &str> {
        let labels = self.pod_labels();
        let leads_here = move |service: &&Service| {
            let mut selector = service.selector();
            selector.retain(|key, _| !names::PER_POD.contains(&key.as_str()));
            sends_to(&selector, &labels)
        };
        let selecting = self.nearby::<Service>().filter(leads_here).map(|service| service.name());
        selecting.chain([self.set.service_name()]).filter(|name| !name.is_empty())
    }
}

/// The number of pods that a StatefulSet or a Deployment should have.
pub(super) fn replicas_of(set: &StatefulSet) -> u32 {
    let ordinals = set.valid_ordinals();
    ordinals.end - ordinals.start
}

/// The names of the pods of a StatefulSet. Those of a Deployment have no fixed names.
pub(super) fn pod_names(set: &StatefulSet) -> impl Iterator<Item = String> {
    let most = if Kind::DEPLOYMENT.is(set) { 0 } else { MOST_PODS };
    set.valid_ordinals().take(most).map(|ordinal| names::pod(set.name(), ordinal))
}
