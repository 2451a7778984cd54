//! What is in progress: episodes, and the attempts that they have claimed.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::{COMMAND, FAILOVER, LEAVE, REJOIN, START, UPDATE};
use super::{Resize, Rest, Start, TaskRun, is_zero};

/// Something that takes several passes, and holds a scope until it closes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Episode {
    /// The scenario that advances it.
    pub scenario: String,
    /// The current hook or action.
    #[serde(default)]
    pub hook: String,
    /// The hook that follows, whether this one succeeds or not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub then: Option<String>,
    /// What it holds.
    pub scope: Scope,
    /// The reason for which it was opened, as one word.
    pub reason: String,
    /// The reason, as a sentence.
    #[serde(default)]
    pub why: String,
    /// Name of the pod, if it is about one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pod: String,
    /// Ordinal of the pod, if it is about one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordinal: Option<u32>,
    /// The start that it answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Start>,
    /// The pod's IP address before that start, if it was another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_ip: Option<String>,
    /// When it was opened.
    pub opened: Timestamp,
    /// Attempts that were claimed so far.
    #[serde(default)]
    pub attempts: u32,
    /// Earliest time of the next attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Timestamp>,
    /// How many attempts in a row have ended together with their container, in this pod.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cut_short: u32,
    /// What the end of this task settles, if it runs on a schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tick: Option<TaskRun>,
    /// Since when an update has waited for the pod to hand over its role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hand_over: Option<Timestamp>,
    /// The next size of a container, if the action is a resize.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resize: Option<Resize>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Episode {
    /// An episode about a start of this pod, which it holds, before its first attempt. [`of`](Self::of) and [`because`](Self::because) say the rest.
    #[must_use]
    pub fn about(pod: &str, ordinal: u32, start: Start, opened: Timestamp) -> Self {
        let scope = Scope::Pod(start.pod_uid.clone());
        Self { scope, pod: pod.to_owned(), ordinal: Some(ordinal), start: Some(start), opened, ..Self::default() }
    }

    /// The same for a scenario, at this hook or action.
    #[must_use]
    pub fn of(self, scenario: &str, hook: &str) -> Self {
        Self { scenario: scenario.to_owned(), hook: hook.to_owned(), ..self }
    }

    /// The same for a reason, given as one word and as a sentence.
    #[must_use]
    pub fn because(self, reason: &impl ToString, why: impl Into<String>) -> Self {
        Self { reason: reason.to_string(), why: why.into(), ..self }
    }

    /// An id for it that contains the time, because a runner never starts anything twice with the same one.
    pub fn new_id(&self) -> String {
        let start = self.start.as_ref().map(Start::short).unwrap_or_default();
        format!("{}-{start}-{}", self.scenario, self.opened.as_millisecond())
    }

    /// Whether it is a task or hook that the owner of the StatefulSet has run, by hand or on a schedule.
    pub fn is_command(&self) -> bool {
        self.scenario == COMMAND
    }

    /// Whether this episode may use a pod that `other` holds: the `rejoin` that undoes a `fence` does not wait for a task. Without that
    /// replica, a new primary may acknowledge no write for as long as a backup takes.
    pub fn runs_beside(&self, other: &Self) -> bool {
        let ends_fence =
            self.is_start() && self.hook == REJOIN && self.reason == guardian_policy::reason::Start::Failover.as_str();
        ends_fence && other.is_command() && other.hook.starts_with("tasks.")
    }

    /// Whether a person has started it. The controller never does that, but asks for its outcome.
    #[must_use]
    pub fn is_by_hand(&self) -> bool {
        self.is_command() && self.tick.is_none()
    }

    /// Whether it is about the start of a pod, which has to come back to its cluster.
    pub fn is_start(&self) -> bool {
        self.scenario == START
    }

    /// Whether its pod acts about a lost primary.
    #[must_use]
    pub fn is_failover(&self) -> bool {
        self.scenario == FAILOVER
    }

    /// Whether a member leaves its cluster in it, before or after a scale-in removes its pod.
    pub fn is_leave(&self) -> bool {
        self.scenario == LEAVE
    }

    /// Whether a pod is replaced in it by one of a changed template.
    pub fn is_update(&self) -> bool {
        self.scenario == UPDATE
    }
}

/// What an episode holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Scope {
    /// One pod, by uid.
    Pod(String),
    /// The whole set.
    #[default]
    Set,
}

/// A claimed attempt.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    /// The episode it belongs to.
    pub episode: String,
    /// Name of the hook.
    pub hook: String,
    /// Name of the pod in which it runs.
    pub pod: String,
    /// `metadata.uid` of that pod.
    pub pod_uid: String,
    /// Container in which it runs.
    pub container: String,
    /// The runner that takes it, if the pod is guarded in place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runner: Option<crate::copied_runners::RunnerPlace>,
    /// 1 for the first one.
    pub attempt: u32,
    /// When it was claimed.
    pub claimed: Timestamp,
    /// Its timeout when it was claimed, in milliseconds.
    pub timeout_ms: u64,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}
