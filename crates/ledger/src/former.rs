//! Members that have left the cluster. Their data stays on their volumes, but it is no longer a member's.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::LEAVE;
use super::{Rest, Start, State};

/// A member that has left. A pod that comes back on its data has to join again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DepartedMember {
    /// `metadata.uid` of the pod that has left.
    pub pod_uid: String,
    /// `metadata.uid` of its first PVC, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    /// When it left.
    pub at: Timestamp,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl State {
    /// Whether the data of this ordinal is that of a member that has left the cluster, and that has not joined again. `volume` is `metadata.uid`
    /// of its first PVC, if the StatefulSet has volumes.
    #[must_use]
    pub fn has_left(&self, ordinal: u32, volume: Option<&str>) -> bool {
        self.former.get(&ordinal).is_some_and(|former| former.volume.as_deref() == volume)
    }

    /// Records that a volume holds the data of a member that left before the guardian came.
    pub fn left_before(&mut self, ordinal: u32, volume: String, at: Timestamp) {
        self.former
            .insert(ordinal, DepartedMember { pod_uid: String::new(), volume: Some(volume), at, ..DepartedMember::default() });
    }

    /// Records that the member with this start has left.
    pub fn leave(&mut self, ordinal: u32, start: &Start, at: Timestamp) {
        let former =
            DepartedMember { pod_uid: start.pod_uid.clone(), volume: start.volume.clone(), at, ..DepartedMember::default() };
        self.former.insert(ordinal, former);
        self.given_up.remove(LEAVE);
    }

    /// Forgets that the member of this ordinal has left, once another pod is a member there.
    pub(super) fn come_back(&mut self, ordinal: u32, start: &Start) {
        if !start.lacks_join() && self.former.get(&ordinal).is_some_and(|former| former.pod_uid != start.pod_uid) {
            self.former.remove(&ordinal);
        }
    }
}
