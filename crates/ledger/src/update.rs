//! What a person has said about updates of the pods.

use guardian_policy::reason::WaitReason;
use serde::{Deserialize, Serialize};

use super::names::UPDATE;
use super::{Episode, Rest, State};

/// What a person has said about updates of the pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Update {
    /// Whether no pod is updated until a person says so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// The revision to which pods are updated at once, whatever the policy waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved: Option<String>,
    /// The generation that `update abort` has given the StatefulSet. A second abort would return to the broken template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rolled_back_at: Option<u64>,
    /// The revision to which pods are updated although others are not back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<String>,
    /// Only the pod with this ordinal; `None` for all that are left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<u32>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Whether the guardian evicts this pod to update it. Then the eviction is no drain.
    #[must_use]
    pub fn updates(&self, pod_uid: &str) -> bool {
        self.update_of(pod_uid).is_some()
    }

    /// The episode in which this pod is replaced by one of a changed template.
    pub(crate) fn update_of(&self, pod_uid: &str) -> Option<&Episode> {
        let mut updates = self.episodes.values().filter(|episode| episode.is_update());
        updates.find(|episode| episode.start.as_ref().is_some_and(|start| start.pod_uid == pod_uid))
    }

    /// Lets updates go on after a pause or a failure.
    pub fn resume_update(&mut self) {
        self.given_up.remove(UPDATE);
        // The controller writes them again if they still hold.
        self.holds.retain(|hold| {
            ![WaitReason::UpdateStopped, WaitReason::UpdateWaits].iter().any(|reason| hold.reason == reason.as_str())
        });
        self.update.get_or_insert_default().paused = false;
    }
}
