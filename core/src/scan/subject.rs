//! One database of a scan, with its pods and its Services.

use std::collections::BTreeMap;

use serde_json::Value;

use super::inventory::{Inventory, Kind};
use crate::kubernetes::{StatefulSet, list, name, name_of, sends_to, text, texts};
use crate::policy::Policy;
use crate::recognition::{self, Arrangement, Launch, Recognised};
use crate::{guard_status, names};

/// No rule looks at more pods of one StatefulSet.
const MOST_PODS: usize = 1000;

/// A StatefulSet or a Deployment that runs a known database.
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
        let others =
            recognition::group(set, &around).into_iter().filter(|other| *other != name(set) && Kind::STATEFUL_SET.is(set));
        let others = others.filter_map(|other| inventory.find(Kind::STATEFUL_SET, namespace, other));
        let members = [set].into_iter().chain(others.filter(|other| recognition::recognise(other, &around).is_ok())).collect();
        Self { inventory, namespace, set, found, around, members }
    }

    /// The other `members`.
    pub(super) fn other_members(&self) -> Vec<Self> {
        let member = |set: &'a Value| {
            let found = recognition::recognise(set, &self.around).ok()?;
            Some(Self { set, found, around: self.around.clone(), members: vec![set], ..*self })
        };
        self.members.iter().skip(1).copied().filter_map(member).collect()
    }

    /// The exact settings of its server, unless a script starts that.
    pub(super) fn launch(&self) -> Option<Launch<'a>> {
        Launch::of(self.found.database, self.set.pointer("/spec/template/spec")?, self.found.container, &self.around)
    }

    pub(super) fn is_deployment(&self) -> bool {
        Kind::DEPLOYMENT.is(self.set)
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
        pods > 1 && !self.is_deployment() && self.found.arrangement != Arrangement::Nobody
    }

    /// The pods of one of the `members` that exist.
    pub(super) fn pods(&self, set: &Value) -> Vec<&'a Value> {
        pod_names(set).filter_map(|pod| self.inventory.find(Kind::POD, self.namespace, &pod)).collect()
    }

    pub(super) fn pod_labels(&self) -> BTreeMap<String, String> {
        texts(self.set, "/spec/template/metadata/labels")
    }

    /// An annotation of its pods, or an empty text.
    pub(super) fn pod_annotation(&self, key: &str) -> &'a str {
        self.set.pointer("/spec/template/metadata/annotations").and_then(|all| all.get(key)?.as_str()).unwrap_or_default()
    }

    /// The names of the Services that lead to its pods.
    pub(super) fn services(&self) -> impl Iterator<Item = &str> {
        let labels = self.pod_labels();
        let leads_here = move |service: &&&Value| {
            let mut selector = texts(service, "/spec/selector");
            selector.retain(|key, _| !names::PER_POD.contains(&key.as_str()));
            Kind::SERVICE.is(service) && sends_to(&selector, &labels)
        };
        let selecting = self.around.iter().filter(leads_here).map(|service| name(service));
        selecting.chain([text(self.set, "/spec/serviceName")]).filter(|name| !name.is_empty())
    }

    /// Whether the manifests have all that configures the server. A configuration file can also be in a Secret or in the image.
    pub(super) fn sees_configuration(&self) -> bool {
        let settings = &self.found.settings;
        let volumes = list(self.set, "/spec/template/spec/volumes");
        let has_map = volumes.iter().any(|volume| volume.get("configMap").is_some());
        let is_configuration = |volume: &Value| volume.get("secret").is_some() && name_of(volume).contains("conf");
        settings.is_complete() && (has_map || !settings.contains(".conf")) && !volumes.iter().any(is_configuration)
    }
}

/// The names of the pods of a StatefulSet. Those of a Deployment have no fixed names.
pub(super) fn pod_names(set: &Value) -> impl Iterator<Item = String> {
    let most = if Kind::DEPLOYMENT.is(set) { 0 } else { MOST_PODS };
    StatefulSet::of(set).ordinals.take(most).map(|ordinal| names::pod(name(set), ordinal))
}

/// The words in the command and the arguments of a container.
pub(super) fn command_words(container: &Value) -> Vec<&str> {
    let arguments = list(container, "/command").iter().chain(list(container, "/args")).filter_map(Value::as_str);
    let words = arguments.flat_map(|text| text.split(|letter: char| letter.is_whitespace() || "=;\"'".contains(letter)));
    words.filter(|word| !word.is_empty()).collect()
}

/// Whether a container leaves the start of the server to its image, and at most gives it options.
pub(super) fn starts_as_its_image_does(container: &Value) -> bool {
    command_words(container).first().is_none_or(|first| first.starts_with('-') || first.ends_with("docker-entrypoint.sh"))
}

/// Whether a name fits a pattern in which one `*` stands for any text.
pub(super) fn fits_pattern(pattern: &str, name: &str) -> bool {
    pattern
        .split_once('*')
        .map_or(pattern == name, |(start, end)| name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)))
}
