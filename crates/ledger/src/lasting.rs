//! What lasts for a time: holds, counted failures, shed pods and triggered rules.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_policy::Budget;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Rest, State};
use crate::ReportedWait;
use crate::wait::subject;

/// Maximum number of holds that are kept for a StatefulSet: as many as a person reads. With [`MAX_WHY`] they take at most 22 KiB of the state.
const MAX_HOLDS: usize = 20;
/// Maximum bytes of the sentence of a hold. Few of them take more than one byte in JSON. It ends with the commands that help, after the last output of a
/// hook, and half a command would be about another StatefulSet.
const MAX_WHY: usize = 1024;

/// The failures of the pods of an ordinal, if a rule counts them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Failures {
    /// `metadata.uid` of the pod whose start was examined last.
    pub pod_uid: String,
    /// `containerID` of that start.
    pub container_id: String,
    /// `restartCount` at that time.
    pub restarts: u32,
    /// The latest failures, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recent: Vec<Failure>,
    /// When they last triggered each rule. Earlier failures do not count for that rule any more.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub spent: BTreeMap<String, Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// One failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Failure {
    /// When it was seen.
    pub at: Timestamp,
    /// The reason, as one word.
    pub reason: String,
}

/// Something that is due but not done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredWait {
    /// The scenario that wants it; empty for all of them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub scenario: String,
    /// The reason, as one word.
    pub reason: String,
    /// The reason, as a sentence.
    pub why: String,
    /// Since when.
    pub since: Timestamp,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl StoredWait {
    fn of(held: &ReportedWait, since: Timestamp) -> Self {
        let mut why = held.why.clone();
        why.truncate(why.floor_char_boundary(MAX_WHY));
        let (scenario, reason) = (held.scenario.to_owned(), held.reason.to_string());
        Self { scenario, reason, why, since, ..Self::default() }
    }

    fn is(&self, other: &Self) -> bool {
        (&self.scenario, &self.reason, &self.why) == (&other.scenario, &other.reason, &other.why)
    }

    /// Whether it is about the same, in other words.
    fn continues(&self, other: &Self) -> bool {
        let subject = |hold: &Self| (hold.scenario.clone(), hold.reason.clone(), subject(&hold.reason, &hold.why).to_owned());
        subject(self) == subject(other)
    }

    /// Its reason, its time and its explanation.
    #[must_use]
    pub fn describe(&self) -> String {
        format!("{} since {:.0}: {}", self.reason, self.since, self.why)
    }
}

impl State {
    /// What is left of a budget at this time. A use that lies further ahead than its period comes from a controller whose clock was ahead, and does
    /// not count.
    pub fn left(&self, name: &str, budget: &Budget, at: Timestamp) -> usize {
        let used = self.budgets.get(name).into_iter().flatten().filter(|used| is_within(budget.every, at, **used)).count();
        usize::try_from(budget.pods).unwrap_or(usize::MAX).saturating_sub(used)
    }

    /// Uses a budget, and forgets what no longer counts.
    pub fn spend(&mut self, name: &str, every: Duration, at: Timestamp) {
        let used = self.budgets.entry(name.to_owned()).or_default();
        used.retain(|used| is_within(every, at, *used));
        used.push(at);
    }

    /// Records what is currently due but not done. What has not changed keeps its start time. Returns whether anything has changed.
    pub fn keep_holds(&mut self, held: &[ReportedWait], now: Timestamp) -> bool {
        let mut holds: Vec<StoredWait> = Vec::new();
        for mut hold in held.iter().map(|held| StoredWait::of(held, now)) {
            if let Some(before) = self.holds.iter().find(|before| before.continues(&hold)) {
                hold.since = before.since;
            }
            if holds.len() < MAX_HOLDS && !holds.iter().any(|other| other.is(&hold)) {
                holds.push(hold);
            }
        }
        let same = holds.len() == self.holds.len() && holds.iter().all(|hold| self.holds.iter().any(|before| before.is(hold)));
        if !same {
            self.holds = holds;
        }
        !same
    }
}

fn is_within(every: Duration, at: Timestamp, other: Timestamp) -> bool {
    at.duration_since(other).unsigned_abs() < every
}

/// A pod that was deleted without waiting for its node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Released {
    /// Name of the node.
    pub node: String,
    /// When.
    pub at: Timestamp,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A pod that is taken out of the Services in `traffic` for a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Shed {
    /// Name of the pod.
    pub pod: String,
    /// When it started.
    pub since: Timestamp,
    /// When it ends; `None` if it ends with its rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// Key of the rule that shed the pod; `None` if a user did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// Why, in the words of the user or rule that requested it.
    #[serde(default)]
    pub why: String,
    /// Whether the hook that closes the remaining connections has run.
    #[serde(default)]
    pub drained: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A rule that is triggered for a pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TriggeredRule {
    /// Its name.
    pub rule: String,
    /// Name of the pod.
    pub pod: String,
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// When it was triggered.
    pub since: Timestamp,
    /// Number of actions that were taken or skipped.
    #[serde(default)]
    pub actions: u32,
    /// When the last one was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acted: Option<Timestamp>,
    /// Since when it has ended and is being undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub over: Option<Timestamp>,
    /// The tasks that undo it, as they were named when it was triggered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undo: Vec<String>,
    /// How many of them were run or skipped.
    #[serde(default)]
    pub undone: u32,
    /// Whether a task or hook was run for it.
    #[serde(default)]
    pub ran: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}
