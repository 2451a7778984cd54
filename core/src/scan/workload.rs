//! A StatefulSet or a Deployment with its pods and its Services, whatever it runs.

use std::collections::BTreeMap;

use serde_json::Value;

use super::inventory::{Inventory, Kind};
use crate::kubernetes::{StatefulSet, name, sends_to, text, texts};
use crate::policy::Policy;
use crate::recognition::Database;
use crate::{guard_status, names};

/// No rule looks at more pods of one StatefulSet.
const MOST_PODS: usize = 1000;

pub(super) struct Workload<'a> {
    pub(super) inventory: &'a Inventory,
    pub(super) namespace: &'a str,
    pub(super) set: &'a Value,
    /// The container with the data.
    pub(super) container: &'a Value,
    /// What that runs, if it is known.
    pub(super) database: Option<Database>,
    /// The objects of its namespace that can matter.
    pub(super) around: Vec<&'a Value>,
}

impl<'a> Workload<'a> {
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

    /// The pods of a StatefulSet of its namespace that exist.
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
}

/// The names of the pods of a StatefulSet. Those of a Deployment have no fixed names.
pub(super) fn pod_names(set: &Value) -> impl Iterator<Item = String> {
    let most = if Kind::DEPLOYMENT.is(set) { 0 } else { MOST_PODS };
    StatefulSet::of(set).ordinals.take(most).map(|ordinal| names::pod(name(set), ordinal))
}
