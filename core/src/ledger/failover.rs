//! A primary that is silent, the failover that replaces it, and what is left to do afterwards.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Answer, Rest};

/// What is known about the loss of the primary. Empty while it answers and all follow it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Outage {
    /// When the primary has last claimed its role, if it is silent since. A new controller goes on from there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// The failover that is in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<Failover>,
    /// Why the last one during this silence has ended without a new primary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_vain: Option<Setback>,
    /// The ordinals in which `fence` has run, and no `rejoin` since. `false`: it has refused, so it has hardly changed anything.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub cut_off: BTreeMap<u32, bool>,
    /// `metadata.uid` of former primaries that could not be stopped, and provably cannot write.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub fenced: BTreeSet<String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A failover in progress.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Failover {
    /// The role of the primary.
    pub role: String,
    /// Ordinal of the lost primary.
    pub lost: u32,
    /// The version that the next primary gets: above all that were heard.
    pub version: u64,
    /// When it was opened.
    pub opened: Timestamp,
    /// How far it is.
    pub stage: Stage,
    /// When the stage began, or last got anywhere: its time limit counts from then.
    pub since: Timestamp,
    /// When the deletion of a pod was last requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_asked: Option<Timestamp>,
    /// The pods that may run as a primary, and are not known to have stopped: their ordinals by `metadata.uid`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub running: BTreeMap<String, u32>,
    /// How new the data of the pods is that have let go of the primary, by ordinal.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub answers: BTreeMap<u32, Answer>,
    /// The pods whose `fence` has not succeeded, by ordinal.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failures: BTreeMap<u32, Setback>,
    /// The pods in which the hook `failover` was started, the latest one last.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub candidates: Vec<Candidate>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// How far a failover is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stage {
    /// The other pods are asked whether they hear the primary, and let go of it.
    #[default]
    Ask,
    /// What may run as a primary is stopped.
    Stop,
    /// Its kubelet has not confirmed that, so the other pods prove that it cannot write.
    Prove,
    /// The latest candidate takes over.
    TakeOver,
}

/// A pod that was chosen to take over.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Candidate {
    /// Its ordinal.
    pub ordinal: u32,
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// Whether the hook has succeeded there.
    pub has_succeeded: bool,
    /// Whether the other pods had proved that the primary cannot write.
    pub was_proved: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// Something that has not worked.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Setback {
    /// When.
    pub at: Timestamp,
    /// What happened, as a sentence.
    pub why: String,
    /// Whether a command has said no. Otherwise there was no answer.
    pub is_refusal: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Outage {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The ordinal of the lost primary, once all others have let go of it or it has stopped: from then on it has no role label, whatever it claims.
    #[must_use]
    pub fn deposed(&self) -> Option<u32> {
        self.failover
            .as_ref()
            .filter(|open| open.stage != Stage::Ask || !open.candidates.is_empty() || open.running.is_empty())
            .map(|open| open.lost)
    }

    /// Whether the failover stops this pod. Its `preStop` must not hand the role to yet another one.
    #[must_use]
    pub fn stops(&self, pod_uid: &str) -> bool {
        self.failover.as_ref().is_some_and(|open| open.stage != Stage::Ask && open.running.contains_key(pod_uid))
    }
}
