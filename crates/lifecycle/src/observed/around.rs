//! The objects around a StatefulSet that belong to it, and how they have to change: PodDisruptionBudgets, Services, and the labels of its pods.

use guardian_objects::switching::Switch;
use guardian_policy::Requirement;
use jiff::Timestamp;

/// A PodDisruptionBudget that may select pods of the set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Budget {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.resourceVersion`.
    pub version: String,
    /// Whether the guardian created it for this StatefulSet.
    pub is_ours: bool,
    /// Whether it lacks this StatefulSet as its owner, as after a deletion with `--cascade=orphan`.
    pub is_orphan: bool,
    /// `spec.maxUnavailable`, if that is a number.
    pub max_unavailable: Option<u64>,
    /// What its selector says about labels that differ between the pods. If nothing, it selects all of them.
    pub part: Vec<Requirement>,
    /// Since when it has permitted no eviction, if it permits none.
    pub full_since: Option<Timestamp>,
}

/// What the guardian's budget should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    /// Pods that may be unavailable at a time. Kubernetes subtracts it from the replicas of the StatefulSet, whatever the budget selects.
    pub max_unavailable: u64,
    /// Which pods it selects. If there is nothing, all of them.
    pub part: Vec<Requirement>,
}

/// How the guardian's budget has to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BudgetChange {
    /// Create it.
    Make(Limit),
    /// Change its owner, which pods it protects, or how many disruptions it permits.
    Set(Budget, Limit),
    /// Delete it.
    Remove(Budget),
}

/// A Service that selects pods of the StatefulSet, or one that requires the label `serving` and selects no pod that has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Service {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.resourceVersion`.
    pub version: String,
    /// Whether it selects pods of the StatefulSet, apart from the label `serving`.
    pub selects: bool,
    /// Whether its selector requires the label `serving`.
    pub asks: bool,
    /// Whether the guardian manages its selector, which keeps the user from changing it with a server-side apply.
    pub ours: bool,
    /// Whether it gives pods their DNS names, or also sends to pods that are not ready. No pod may be missing from such a Service.
    pub names_pods: bool,
    /// Whether it has no address of its own.
    pub is_headless: bool,
    /// The role that it selects, if it selects one.
    pub role: Option<String>,
    /// The name of the only pod that it selects, if its selector has a pod's name or index.
    pub pod: Option<String>,
    /// The pod that it selected before the guardian moved it to a role.
    pub moved_from: Option<String>,
    /// The switchover during which it selects the new primary by name. The other fields describe its usual selector.
    pub switch: Option<Switch>,
}

/// A Service that has to select the new primary by name, or its role again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SwitchChange {
    /// The Service.
    pub service: Service,
    /// The switchover that begins; `None` restores the selector.
    pub to: Option<Switch>,
}

/// A Service that has to select a role in place of its pod, or its pod again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repin {
    /// The Service.
    pub service: Service,
    /// The role; `None` restores the selector.
    pub role: Option<String>,
}

/// A Service whose selector has to change, or to be given back to its managers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reselect {
    /// The Service.
    pub service: Service,
    /// Whether its selector should require the label `serving`.
    pub asks: bool,
}

/// A pod whose label `serving` has to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serve {
    /// Name of the pod.
    pub pod: String,
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// Whether Services should send to it.
    pub serving: bool,
}

/// A user's request to shed a pod, from the annotation of the pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShedRequest {
    /// Until when.
    pub until: Timestamp,
    /// The user's reason; may be empty.
    pub why: String,
}
