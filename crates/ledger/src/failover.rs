//! A primary that is silent, the failover that replaces it, and what is left to do afterwards.
//!
//! Every transition of this state is a method in this file. The methods that take `&mut self` record what a step has started or
//! ended. The others return the next state, which the failover scenario proposes as a step.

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
    /// Why the last failover during this silence was aborted without a new primary.
    #[serde(rename = "inVain", skip_serializing_if = "Option::is_none")]
    pub last_abort: Option<Setback>,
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
    /// The replication position of each fenced replica, by ordinal.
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

    /// Returns the state in which the primary has been silent since this time.
    pub fn silent_since(&self, since: Timestamp) -> Self {
        Self { since: Some(since), ..self.clone() }
    }

    /// Returns the state in which this failover is in progress.
    pub fn with_failover(&self, failover: Failover) -> Self {
        Self { failover: Some(failover), ..self.clone() }
    }

    /// Returns the state in which no primary is missing. Fenced replicas still have to rejoin.
    pub fn resolved(&self) -> Self {
        Self { since: None, failover: None, last_abort: None, ..self.clone() }
    }

    /// Returns the state in which `winner` is the new primary. If the failover has promoted it on the proof that the old
    /// primary cannot write, the pods of the old primary that may still run count as fenced.
    pub fn resolved_by(&self, winner: u32) -> Self {
        let mut next = self.resolved();
        next.cut_off.remove(&winner);
        if let Some(failover) = &self.failover
            && failover.candidate(winner).is_some_and(|candidate| candidate.was_proved)
        {
            let of_primary = failover.running.iter().filter(|(_, ordinal)| **ordinal == failover.lost);
            next.fenced.extend(of_primary.map(|(uid, _)| uid.clone()));
        }
        next
    }

    /// Returns the state in which the failover has ended without a new primary. The old primary still counts as silent.
    pub fn aborted(&self, why: Setback) -> Self {
        Self { failover: None, last_abort: Some(why), ..self.clone() }
    }

    /// Returns the state in which the failover is dropped, because the policy no longer has one.
    pub fn cancelled(&self) -> Self {
        Self { failover: None, since: None, ..self.clone() }
    }

    /// Returns the state without the fenced primaries whose pods no longer exist.
    pub fn without_deleted_pods(mut self, exists: impl Fn(&str) -> bool) -> Self {
        self.fenced.retain(|uid| exists(uid));
        self
    }

    /// Records the result of `fence` in a replica: its replication position, or why there is none. The replica has to rejoin
    /// afterwards, even if the failover has ended in the meantime.
    pub fn record_fence(&mut self, ordinal: u32, result: &Result<Answer, Setback>) {
        let has_refused = result.as_ref().is_err_and(|failure| failure.is_refusal);
        *self.cut_off.entry(ordinal).or_default() |= !has_refused;
        let Some(failover) = &mut self.failover else { return };
        match result {
            Ok(answer) => {
                failover.answers.insert(ordinal, answer.clone());
            }
            Err(failure) => {
                failover.failures.insert(ordinal, failure.clone());
            }
        }
    }

    /// Records that the deletion of a pod that may run as a primary was requested.
    pub const fn record_stop_request(&mut self, at: Timestamp) {
        if let Some(failover) = &mut self.failover {
            failover.stop_asked = Some(at);
        }
    }

    /// Records that a pod is being promoted, and enters [`Stage::TakeOver`]. The pod is a candidate from the moment at which
    /// its hook may start. Returns `false`, and changes nothing, if no failover is in progress.
    pub fn record_promotion_start(&mut self, ordinal: u32, pod_uid: &str) -> bool {
        let Some(failover) = &mut self.failover else { return false };
        let was_proved = failover.stage == Stage::Prove;
        failover.candidates.push(Candidate { ordinal, pod_uid: pod_uid.to_owned(), was_proved, ..Candidate::default() });
        failover.stage = Stage::TakeOver;
        true
    }

    /// Records how the hook `failover` has ended in the latest candidate. Its time to claim the role counts from `at`.
    pub fn record_promotion_end(&mut self, has_succeeded: bool, at: Timestamp) {
        let Some(failover) = &mut self.failover else { return };
        failover.since = at;
        if let Some(candidate) = failover.candidates.last_mut() {
            candidate.has_succeeded = has_succeeded;
        }
    }

    /// Records that `join` or `rejoin` starts in a pod, which is therefore no longer cut off from the primary.
    pub fn record_join(&mut self, ordinal: u32) {
        self.cut_off.remove(&ordinal);
    }
}

impl Failover {
    /// The latest attempt to promote the pod of this ordinal.
    pub fn candidate(&self, ordinal: u32) -> Option<&Candidate> {
        self.candidates.iter().rfind(|candidate| candidate.ordinal == ordinal)
    }

    /// Returns to [`Stage::Ask`], in which every replica has to report its replication position again.
    pub fn ask_again(&self, now: Timestamp) -> Self {
        self.enter(Stage::Ask, now).without_answers()
    }

    /// Enters [`Stage::Stop`] to stop the lost primary. The replication positions remain valid.
    pub fn stop_primary(&self, now: Timestamp) -> Self {
        self.enter(Stage::Stop, now)
    }

    /// Enters [`Stage::Prove`], in which every replica has to answer again unless its first answer was a proof.
    pub fn ask_for_proof(&self, now: Timestamp) -> Self {
        let mut next = Self { failures: BTreeMap::new(), ..self.enter(Stage::Prove, now) };
        next.answers.retain(|_, answer| answer.is_proof);
        next
    }

    /// Enters [`Stage::Stop`] to stop the latest candidate, which may still become a primary. Every replica has to answer again.
    pub fn stop_candidate(&self, now: Timestamp) -> Self {
        let mut next = self.enter(Stage::Stop, now).without_answers();
        next.running.extend(self.candidates.last().map(|candidate| (candidate.pod_uid.clone(), candidate.ordinal)));
        next
    }

    /// Replaces the pods that may run as a primary. A proof does not cover a pod that has appeared since, so such a pod leads
    /// from [`Stage::Prove`] back to [`Stage::Stop`].
    pub fn with_running(&self, running: BTreeMap<String, u32>) -> Self {
        let has_new_pod = running.keys().any(|uid| !self.running.contains_key(uid));
        let stage = if has_new_pod && self.stage == Stage::Prove { Stage::Stop } else { self.stage };
        Self { running, stage, ..self.clone() }
    }

    fn enter(&self, stage: Stage, now: Timestamp) -> Self {
        Self { stage, since: now, ..self.clone() }
    }

    fn without_answers(self) -> Self {
        Self { answers: BTreeMap::new(), failures: BTreeMap::new(), ..self }
    }
}
