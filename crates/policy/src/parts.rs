//! The parts of a policy that are neither hooks nor rules.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::metric::MetricKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::hook::{Hook, Probe, Target};
use super::limits::EVICTIONS_WAIT;

/// Protection that needs no hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Protect {
    /// PriorityClass of the pods. The StatefulSet's own takes precedence unless [`Protect::overrides`].
    pub priority_class_name: Option<String>,
    /// `override`: whether the policy replaces values that the user has set in the template.
    pub overrides: bool,
    /// Pods that must stay ready during a disruption.
    pub quorum: Option<Quorum>,
    /// Whether to maintain a PodDisruptionBudget for the quorum.
    pub disruption_budget: bool,
    /// Requests to scale in below this number are denied. Zero is a shutdown, which only one denies.
    pub min_replicas: Option<u32>,
    /// Whether the StatefulSet may be deleted.
    pub deletion: Deletion,
    /// Whether the namespace, and the PVCs of its releases, are protected from deletion.
    pub namespace: bool,
    /// Topology keys over which the pods are spread, if possible.
    pub spread: Vec<String>,
    /// How long the eviction of a pod waits for other members whose `join` or `rejoin` has not ended; zero if it does not.
    pub evictions_wait: Duration,
}

impl Default for Protect {
    fn default() -> Self {
        Self {
            priority_class_name: None,
            overrides: false,
            quorum: None,
            disruption_budget: false,
            min_replicas: None,
            deletion: Deletion::Allow,
            namespace: false,
            spread: Vec::new(),
            evictions_wait: EVICTIONS_WAIT,
        }
    }
}

/// Pods that must stay ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// More than half of the replicas.
    Majority,
    /// All replicas except one.
    AllButOne,
    /// This number.
    Number(u32),
    /// This percentage of the replicas, rounded up; 1 to 100.
    Percent(u32),
}

impl Quorum {
    /// The number of pods for this many replicas. It can be higher than that.
    #[must_use]
    pub fn of(self, replicas: u64) -> u64 {
        match self {
            Self::Majority => replicas / 2 + 1,
            Self::AllButOne => replicas.saturating_sub(1).max(1),
            Self::Number(number) => number.into(),
            Self::Percent(percent) => replicas.saturating_mul(percent.into()).div_ceil(100),
        }
    }
}

/// Whether the StatefulSet may be deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum Deletion {
    // It may.
    #[default]
    #[serde(skip)]
    Allow,
    // Only if it has the annotation for that.
    Deny,
}

/// How the guardian's parts are placed in the pod template.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Inject {
    /// The position of the guardian's init containers.
    pub init_order: InitOrder,
    /// What happens to the user's own preStop handler; `None`: chained, or replaced with [`Protect::overrides`].
    pub own_pre_stop: Option<OwnPreStop>,
    /// The image from which a static BusyBox is copied into the pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shell: Option<String>,
    /// Whether the emptyDir of the runner is a tmpfs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub in_memory: bool,
    /// Whether the policy forbids copying the runner into running pods.
    #[serde(skip)]
    pub needs_restart: bool,
}

/// The position of the guardian's init containers among the user's.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub enum InitOrder {
    /// Before all others.
    #[default]
    First,
    /// After all others.
    Last,
    /// Directly before the one with this name.
    Before(String),
    /// Directly after the one with this name.
    After(String),
}

/// What happens to the user's own preStop handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all(deserialize = "camelCase"))]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum OwnPreStop {
    // It stays, and the policy's preStop hook does not run.
    Keep,
    // It runs after the policy's hook if it is a command or a sleep; others are treated as with [`OwnPreStop::Keep`].
    Chain,
    // The same, but it runs before the policy's hook, which may then end the container.
    First,
    // The policy's hook replaces it.
    Replace,
}

/// Which hook must have run in a pod before it becomes ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all(deserialize = "camelCase"))]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum ReadyAfter {
    // `join` or `rejoin`.
    Join,
}

/// How the role of a pod is determined: a command prints it, optionally with a version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// The command.
    pub probe: Probe,
    /// The interval.
    pub every: Duration,
    /// Whether `rejoin` runs in a pod that still claims a role after another one got it with a higher version.
    pub rejoins_outdated: bool,
    /// Its additional environment variables.
    pub env: BTreeMap<String, String>,
    /// Whether a Service that selects the first pod by its name or index gets the primary's role in its selector instead.
    pub moves_pinned: bool,
}

/// The StatefulSets of a namespace that are one database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Its name.
    pub name: String,
    /// The place of this policy's StatefulSets in an update of the group.
    pub order: u32,
}

/// The percentages from which a shortage is reported, in place of the defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Thresholds {
    /// For the bytes and the inodes of each volume.
    pub volume: Option<u64>,
    /// For the memory limit of the container.
    pub memory: Option<u64>,
}

/// A command that the controller runs regularly: the write check, `identity`, `inspect`, `reserve` or `stop`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Poll {
    /// The command.
    pub probe: Probe,
    /// The interval.
    pub every: Duration,
    /// The role of the pods in which it runs; `None` for all pods.
    pub on: Option<String>,
    /// Its additional environment variables.
    pub env: BTreeMap<String, String>,
}

/// A metric of the application, measured by a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metric {
    /// Its name in Prometheus, unique in the policy.
    pub name: String,
    /// Gauge or counter.
    pub kind: MetricKind,
    /// Its help text.
    pub help: String,
    /// The command that prints it.
    pub probe: Probe,
    /// The interval.
    pub every: Duration,
    /// Names of its labels, in addition to [`metric::OWN_LABELS`](guardian_lifecycle::metric::OWN_LABELS).
    pub labels: Vec<String>,
    /// The role of the pods in which it is measured; `None` for all pods.
    pub on: Option<String>,
    /// Its additional environment variables.
    pub env: BTreeMap<String, String>,
}

/// Who polls the role and the metrics of a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all(deserialize = "camelCase"))]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum Collect {
    // The controller, with an exec each time.
    #[default]
    Exec,
    // A sidecar, if the pod has one.
    Agent,
}

/// Services that send traffic only to pods that are serving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traffic {
    /// Their names; never empty.
    pub services: Vec<String>,
    /// Runs in a pod that is taken out of them, to close its remaining connections.
    pub drain: Option<Hook>,
}

/// A guarded update.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Update {
    /// The pod to update first, together with its role: an ordinal or a role.
    pub first: Option<Target>,
    /// The pods to update last: an ordinal or a role; `None`: the primary.
    pub last: Option<Target>,
    /// Whether each update waits until a user has allowed it.
    pub approval: bool,
    /// When pods may be updated; `None`: at any time.
    pub window: Option<Window>,
    /// Whether all pods are replaced at once.
    pub recreate: bool,
    /// Whether each update waits for a snapshot of all volumes.
    pub snapshot: bool,
    /// How many of these snapshots are kept; `None` for all.
    pub keep: Option<usize>,
}

/// A weekly period of time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The days on which it begins, sorted and without duplicates; Monday is 0.
    pub days: Vec<u8>,
    /// First minute, counted from midnight.
    pub start: u16,
    /// The minute after the last one. If it is not after `start`, the period ends on the next day.
    pub end: u16,
    /// IANA time zone.
    pub time_zone: String,
}
