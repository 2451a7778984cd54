//! The surroundings of a StatefulSet: its namespace, the Services and PodDisruptionBudgets that select its pods, and the nodes on which they run.

use std::collections::BTreeMap;

use guardian_objects::pinned::Pin;
use guardian_objects::switching::{Switch, usual_selector};
use guardian_objects::{names, quantity};
use guardian_policy::Selector;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Namespace as CoreNamespace, Node as CoreNode, Service as CoreService};
use k8s_openapi::api::policy::v1::PodDisruptionBudget as CoreBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::set::StatefulSet;
use super::slim::keep;
use crate::condition::Condition;
use crate::managers;

/// A namespace in which the guardian is enabled.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreNamespace")]
pub struct Namespace {
    pub metadata: ObjectMeta,
}

/// A node.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreNode")]
pub struct Node {
    pub metadata: ObjectMeta,
    #[serde(default)]
    spec: NodeSpec,
    #[serde(default)]
    status: NodeStatus,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct NodeSpec {
    unschedulable: bool,
    taints: Vec<Taint>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Taint {
    key: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NodeStatus {
    conditions: Vec<Condition>,
    node_info: NodeInfo,
    capacity: NodeCapacity,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
struct NodeCapacity {
    ephemeral_storage: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct NodeInfo {
    #[serde(rename = "bootID")]
    boot_id: String,
}

/// A PodDisruptionBudget.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreBudget")]
pub struct Budget {
    pub metadata: ObjectMeta,
    #[serde(default)]
    spec: BudgetSpec,
    #[serde(default)]
    status: BudgetStatus,
    /// The UIDs of its owners.
    #[serde(skip)]
    owners: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct BudgetStatus {
    expected_pods: u32,
    disruptions_allowed: u32,
    conditions: Vec<Condition>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct BudgetSpec {
    selector: guardian_objects::LabelSelector,
    max_unavailable: Value,
}

/// A Service.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreService")]
pub struct Service {
    pub metadata: ObjectMeta,
    #[serde(default)]
    spec: ServiceSpec,
    /// Whether the guardian manages its selector.
    #[serde(skip)]
    ours: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ServiceSpec {
    selector: BTreeMap<String, String>,
    #[serde(rename = "clusterIP")]
    cluster_ip: String,
    publish_not_ready_addresses: bool,
}

impl Namespace {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        keep(&mut self.metadata, &[], &[names::HOLD]);
    }

    /// The reason why the whole namespace is on hold, if it is.
    pub fn hold(&self) -> Option<&str> {
        self.metadata.annotations.as_ref()?.get(names::HOLD).map(String::as_str)
    }
}

impl Node {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        keep(&mut self.metadata, &[], &[]);
        self.status.conditions.retain(|condition| condition.kind == "Ready");
    }

    /// Whether its kubelet has begun to stop all pods, because the machine is shut down.
    pub fn shuts_down(&self) -> bool {
        let says = |c: &Condition| c.message.as_ref().is_some_and(|message| message.contains("node is shutting down"));
        self.status.conditions.iter().any(|c| c.kind == "Ready" && c.status == "False" && says(c))
    }

    /// Since when the node has not responded.
    pub fn silent_since(&self) -> Option<Timestamp> {
        let silent = self.status.conditions.iter().find(|c| c.kind == "Ready" && c.status == "Unknown")?;
        Some(silent.last_transition_time.unwrap_or(Timestamp::UNIX_EPOCH))
    }

    /// Whether an administrator has declared that the machine is off. A node that responds is not, whatever its taints say.
    pub fn is_off(&self) -> bool {
        self.silent_since().is_some() && self.spec.taints.iter().any(|taint| taint.key == "node.kubernetes.io/out-of-service")
    }

    /// As the core sees it.
    pub fn observed(&self) -> guardian_lifecycle::Node {
        guardian_lifecycle::Node {
            name: self.metadata.name.clone().unwrap_or_default(),
            boot: self.status.node_info.boot_id.clone(),
            silent_since: self.silent_since(),
            cordoned: self.spec.unschedulable,
            disk_bytes: quantity::parse_bytes(&self.status.capacity.ephemeral_storage).unwrap_or_default(),
        }
    }
}

impl Budget {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        self.owners = self.metadata.owner_references.take().into_iter().flatten().map(|owner| owner.uid).collect();
        keep(&mut self.metadata, &[names::BUDGET], &[]);
        self.status.conditions.retain(|condition| condition.kind == "DisruptionAllowed");
    }

    /// Since when it has permitted no eviction of the pods that it selects, if it permits none.
    fn full_since(&self) -> Option<Timestamp> {
        let status = &self.status;
        let changed = status.conditions.iter().find(|condition| condition.status == "False")?.last_transition_time?;
        (status.expected_pods > 0 && status.disruptions_allowed == 0).then_some(changed)
    }

    /// As the core sees it. `None` if it is neither the guardian's for this StatefulSet nor selects any of its pods.
    pub fn observed(&self, set: &StatefulSet) -> Option<guardian_lifecycle::Budget> {
        let (metadata, name) = (&self.metadata, self.metadata.name.clone()?);
        let is_marked = metadata.labels.as_ref().is_some_and(|labels| labels.contains_key(names::BUDGET));
        let is_ours = is_marked && set.metadata.name.as_deref().is_some_and(|set| name == guardian_lifecycle::budget_name(set));
        let selector = Selector::read(&self.spec.selector)?;
        let part = selector.about(&names::PER_POD);
        // Labels that differ between pods are ignored, because any pod may have the selected value at some time.
        (is_ours || selector.without(&names::PER_POD).matches(set.template_labels())).then_some(guardian_lifecycle::Budget {
            name,
            uid: metadata.uid.clone()?,
            version: metadata.resource_version.clone()?,
            is_ours,
            // The garbage collector orphans it on purpose while the StatefulSet is being deleted.
            is_orphan: set.metadata.deletion_timestamp.is_none()
                && set.metadata.uid.as_ref().is_some_and(|uid| !self.owners.contains(uid)),
            max_unavailable: self.spec.max_unavailable.as_u64(),
            part,
            full_since: self.full_since(),
        })
    }
}

impl Service {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        self.ours = managers::is_ours(&self.metadata, &["spec", "selector"]);
        keep(&mut self.metadata, &[], &[names::PINNED, names::SWITCHING]);
        self.metadata.owner_references = None;
    }

    /// Whether it selects pods of this StatefulSet, ignoring labels that differ between them.
    pub fn selects(&self, set: &StatefulSet) -> bool {
        let selector = Selector { labels: self.spec.selector.clone(), requirements: Vec::new() }.without(&names::PER_POD);
        !self.spec.selector.is_empty() && selector.matches(set.template_labels())
    }

    /// Whether its selector contains the label `serving`.
    pub fn asks(&self) -> bool {
        self.spec.selector.contains_key(names::SERVING)
    }

    /// As the core sees it for this StatefulSet.
    pub fn observed(&self, set: &StatefulSet) -> Option<guardian_lifecycle::Service> {
        let (metadata, spec, name) = (&self.metadata, &self.spec, self.metadata.name.clone()?);
        let pod = |pin: Pin| pin.pod(set.metadata.name.as_deref().unwrap_or_default());
        let before = metadata.annotations.as_ref().and_then(|annotations| annotations.get(names::PINNED));
        let switch = metadata.annotations.as_ref().and_then(Switch::of);
        let selector = usual_selector(switch.as_ref(), spec.selector.clone());
        Some(guardian_lifecycle::Service {
            switch,
            pod: Pin::of(&selector).map(pod),
            moved_from: before.and_then(|annotation| Pin::parse(annotation)).map(pod),
            uid: metadata.uid.clone()?,
            version: metadata.resource_version.clone()?,
            selects: self.selects(set),
            asks: self.asks(),
            ours: self.ours,
            role: selector.get(names::ROLE).cloned(),
            is_headless: self.spec.cluster_ip == "None",
            names_pods: spec.cluster_ip == "None" || spec.publish_not_ready_addresses || name == set.service_name(),
            name,
        })
    }
}
