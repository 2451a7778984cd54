//! Hooks that have failed for the last time in a row, and are still due.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Rest, State};

/// What is known of the attempts so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Overdue {
    /// Since when the hook has been due.
    pub since: Timestamp,
    /// Number of attempts.
    pub attempts: u32,
    /// When the next one is made; `None` if it could do harm, so that a person decides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// Something that was tried without success.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GivenUp {
    /// Revision of the policy with which it was tried. Another one is tried.
    pub revision: String,
    /// Whether it is unknown how far it got. Then no other revision is tried either.
    #[serde(default)]
    pub unknown: bool,
    /// What happened.
    pub why: String,
    /// The request for which it was tried, or the pod in which it has to be tried again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<String>,
    /// Whether an update has stopped before a pod was replaced, so that nothing is left to do once all pods have the new template.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub before_replacement: bool,
    /// When it is tried again, although nothing has changed. Without this, an older guardian has given it up for good, or its scenario does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overdue: Option<Overdue>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// What is known of a hook that has failed in this pod, if it is still due.
    #[must_use]
    pub fn overdue(&self, pod_uid: &str, hook: &str) -> Option<&Overdue> {
        let unfinished =
            self.answered.values().filter(|start| start.pod_uid == pod_uid).find_map(|start| start.unfinished.as_ref());
        let of_start = unfinished.filter(|unfinished| unfinished.hook == hook).and_then(|unfinished| unfinished.overdue.as_ref());
        of_start.or_else(|| self.given_up.get(hook)?.overdue.as_ref())
    }
}
