//! One start of a container, and which of two was earlier.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::{JOIN, REINIT};
use super::{Overdue, Rest, is_zero};

/// The hooks that fill a volume. Until they have succeeded, it holds a part of a copy.
const COPYING: [&str; 2] = [JOIN, REINIT];

/// One start of the container in which hooks run. Pod uid and container id identify it; the other fields describe it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Start {
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// `containerID`, with its scheme.
    pub container_id: String,
    /// Name of the container.
    pub container: String,
    /// `restartCount` of the container.
    pub restarts: u32,
    /// `metadata.creationTimestamp` of the pod.
    pub created: Timestamp,
    /// `state.running.startedAt`, if it was running when it was observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<Timestamp>,
    /// `controller-revision-hash` of the pod.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub revision: String,
    /// `status.podIP`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<String>,
    /// `status.nodeInfo.bootID` of its node, if known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub boot: String,
    /// `metadata.uid` of the pod's first PVC, if it has one. The pod's data is on this volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    /// Reason of the pod's condition `DisruptionTarget`, once it is true: its replacement may be seen by another controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disruption: Option<String>,
    /// The hook that was due and has not succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<Unfinished>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A hook that was due at a start and has not succeeded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Unfinished {
    /// `join`, `rejoin` or `reinit`. Until `join` or `reinit` has succeeded, the data on the volume is not a member's.
    pub hook: String,
    /// The reason of the start, as one word.
    #[serde(default)]
    pub reason: String,
    /// Revision of the policy with which it was tried. Another one is tried at once.
    #[serde(default)]
    pub revision: String,
    /// Whether it is unknown how far it got.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
    /// Whether it has failed because the primary rejects the password of this pod.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub other_password: bool,
    /// How many attempts in a row have ended together with their container, in this pod.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cut_short: u32,
    /// When it is tried again for the same start. Without this, it is due now: an older guardian had given it up, or it was requested by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overdue: Option<Overdue>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Unfinished {
    /// Whether the volume holds a part of a copy at most.
    #[must_use]
    pub fn is_half_a_copy(&self) -> bool {
        COPYING.contains(&self.hook.as_str())
    }

    /// Whether that was a member's volume before. What is known about it from that time no longer holds.
    #[must_use]
    pub fn has_wiped(&self) -> bool {
        self.hook == REINIT
    }
}

impl Start {
    /// Whether `join` or `reinit` was due at this start and has not succeeded.
    #[must_use]
    pub fn lacks_join(&self) -> bool {
        self.unfinished.as_ref().is_some_and(Unfinished::is_half_a_copy)
    }

    /// Whether it is the same start.
    #[must_use]
    pub fn is(&self, other: &Self) -> bool {
        self.pod_uid == other.pod_uid && self.container_id == other.container_id
    }

    /// Whether it was before `other`. If so, a controller that still sees it has an outdated view.
    #[must_use]
    pub fn is_older_than(&self, other: &Self) -> bool {
        if self.pod_uid != other.pod_uid {
            return self.created < other.created;
        }
        // The count alone can decrease when a node loses its logs, and the time alone when its clock is set. Both together do not.
        let began_before = matches!((self.started, other.started), (Some(a), Some(b)) if a < b);
        self.restarts < other.restarts && began_before
    }

    /// Identifies it within its StatefulSet: the first 8 digits of the pod's uid and the first 12 of the container's id.
    #[must_use]
    pub fn short(&self) -> String {
        let uid: String = self.pod_uid.chars().filter(char::is_ascii_alphanumeric).take(8).collect();
        let id = self.container_id.rsplit('/').next().unwrap_or_default();
        let id: String = id.chars().filter(char::is_ascii_alphanumeric).take(12).collect();
        format!("{uid}-{id}")
    }
}
