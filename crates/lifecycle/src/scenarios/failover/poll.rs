//! The pods beside the lost primary: which have let go of it, which are missing, and which one takes over.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use guardian_hook::protocol::JOINING;
use guardian_ledger::names::LEAVE;
use guardian_ledger::{Answer, Failover};
use guardian_policy::reason::WaitReason;
use guardian_policy::{Loss, TakeOver};
use jiff::Timestamp;

use super::ordered;
use super::promise::removed_members;
use crate::driver::data_origin::may_have_member_data;
use crate::driver::scenario::{ASK_AGAIN, OpenEpisode};
use crate::driver::view::{Next, View, later, signed};
use crate::driver::{position, repeats};
use crate::observed::Pod;
use crate::upkeep::roles;

/// What keeps a pod from answering. It is displayed after the name of the pod.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Absence {
    #[error("was removed before its `leave` had succeeded")]
    LeaveUnfinished,
    #[error("has lost its volume")]
    VolumeLost,
    #[error("has no pod")]
    NoPod,
    #[error("does not run")]
    NotRunning,
    #[error("does not report its role")]
    Silent,
    #[error("may have been promoted")]
    MaybePromoted,
    #[error("still joins")]
    StillJoins,
    #[error("could not be fenced ({0})")]
    NotFenced(String),
}

/// The other pods that may have a write of the primary, or let it write.
pub(super) struct Poll<'a> {
    view: &'a View<'a>,
    rules: TakeOver<'a>,
    failover: &'a Failover,
    /// Those that have let go of it in their present container.
    answers: BTreeMap<u32, &'a Answer>,
    /// Those that can be asked.
    pub(super) unasked: Vec<u32>,
    /// The others, with what keeps them from answering. Not those in which `fence` runs.
    missing: BTreeMap<u32, Absence>,
    /// The pods that have answered, may have writes, and cannot say how new their data is.
    uncertain: Vec<u32>,
}

impl<'a> Poll<'a> {
    pub(super) fn of(view: &'a View<'a>, rules: TakeOver<'a>, failover: &'a Failover, open: &[OpenEpisode<'_>]) -> Self {
        let (answers, unasked, missing, uncertain) = Default::default();
        let mut poll = Self { view, rules, failover, answers, unasked, missing, uncertain };
        let is_asked = |ordinal: &u32| open.iter().any(|current| current.ordinal == *ordinal);
        view.observed.set.ordinals.clone().filter(|n| *n != failover.lost && !is_asked(n)).for_each(|ordinal| poll.add(ordinal));
        let is_leaving = |ordinal: &u32| {
            let mut episodes = view.ledger.episodes.values();
            episodes.any(|episode| episode.is_leave() && episode.hook == LEAVE && episode.ordinal == Some(*ordinal))
        };
        let leaving = removed_members(view).filter(is_leaving);
        poll.missing.extend(leaving.map(|ordinal| (ordinal, Absence::LeaveUnfinished)));
        poll
    }

    fn add(&mut self, ordinal: u32) {
        let Self { view, failover, .. } = *self;
        let pod = view.observed.pods.get(&ordinal);
        // One that joins has no data of its own yet, but the primary may count on it.
        if !may_have_member_data(view, ordinal) && !pod.is_some_and(Pod::has_run) {
            return self.missing.extend(self.has_lost_writes(ordinal).then_some((ordinal, Absence::VolumeLost)));
        }
        let start = pod.and_then(|pod| view.start(ordinal, pod));
        let answer = failover.answers.get(&ordinal);
        let answer = answer.filter(|answer| start.as_ref().is_some_and(|start| start.container_id == answer.container_id));
        // Nothing goes on without the answer of a former candidate.
        let is_final = |at| !self.was_candidate(ordinal) || view.now < later(at, ASK_AGAIN);
        let failure = failover.failures.get(&ordinal).filter(|failure| is_final(failure.at));
        match (self.absence(ordinal), answer, failure) {
            (Some(why), ..) => drop(self.missing.insert(ordinal, why)),
            (None, Some(answer), _) => {
                self.answers.insert(ordinal, answer);
                let may_have_writes = may_have_member_data(view, ordinal) || self.has_lost_writes(ordinal);
                self.uncertain.extend((answer.position.is_none() && may_have_writes).then_some(ordinal));
            }
            (None, None, Some(failure)) => drop(self.missing.insert(ordinal, Absence::NotFenced(failure.why.clone()))),
            (None, None, None) => self.unasked.push(ordinal),
        }
    }

    /// Whether a replica has lost writes that only the primary may have besides, which could come back with them.
    fn has_lost_writes(&self, ordinal: u32) -> bool {
        let view = self.view;
        let was_member =
            view.ledger.answered.get(&ordinal).is_some_and(|start| !view.ledger.has_left(ordinal, start.volume.as_deref()));
        let primary_has_volume = roles::holder(view).is_some_and(|(_, holder)| roles::holder_has_volume(view.observed, holder));
        self.rules.loss == Loss::None && was_member && primary_has_volume
    }

    /// Why a pod cannot be asked.
    fn absence(&self, ordinal: u32) -> Option<Absence> {
        let view = self.view;
        let Some(pod) = view.observed.pods.get(&ordinal) else { return Some(Absence::NoPod) };
        let report = view.observed.roles.get(&ordinal);
        // One answer may get lost.
        let again = signed(self.rules.role.every.saturating_add(self.rules.role.probe.timeout));
        let is_silent = |since| view.now > later(since, again);
        let mut runs = view.ledger.runs.values();
        Some(if !pod.is_up() || !view.takes(self.rules.fence, pod) {
            Absence::NotRunning
        } else if report.is_none_or(|report| report.silence.as_ref().is_some_and(|silence| is_silent(silence.since))) {
            Absence::Silent
        } else if runs.any(|run| run.pod_uid == pod.uid && JOINING.contains(&run.hook.as_str())) {
            // It may make the pod follow the primary again, after `fence` has ended that.
            Absence::StillJoins
        } else if self.failover.running.contains_key(&pod.uid) {
            Absence::MaybePromoted
        } else {
            return None;
        })
    }

    fn was_candidate(&self, ordinal: u32) -> bool {
        self.failover.candidates.iter().any(|candidate| candidate.ordinal == ordinal)
    }

    /// Whether fewer than `acks` replicas are missing. Then a fenced replica has each acknowledged write, and the primary cannot
    /// get another write acknowledged.
    pub(super) fn has_quorum(&self) -> bool {
        self.missing.len() < self.rules.acks
    }

    /// Whether each replicated write is in a pod that has said how new its data is.
    fn has_every_write(&self) -> bool {
        self.missing.len() + self.uncertain.len() < self.rules.acks
    }

    /// Describes the pods that are missing or uncertain.
    pub(super) fn missing(&self) -> String {
        let uncertain = self.uncertain.iter().map(|ordinal| (ordinal, "cannot report its replication position".to_owned()));
        let each = self.missing.iter().map(|(ordinal, why)| (ordinal, why.to_string())).chain(uncertain);
        each.map(|(ordinal, why)| format!("{} {why}", self.view.observed.pod_name(*ordinal))).collect::<Vec<_>>().join(", ")
    }

    /// Why none could take over, as far as that is known before they are asked.
    pub(super) fn obstacle(&self) -> Option<String> {
        let mut there = self.answers.keys().chain(&self.unasked).copied().peekable();
        if there.peek().is_none() && self.missing.is_empty() {
            Some("no other pod has data".to_owned())
        } else if there.peek().is_none() || self.rules.loss.needs_every_replica() && !self.has_every_write() {
            Some(format!("{}, and may have writes that no other replica has", self.missing()))
        } else if !there.clone().any(|ordinal| self.may_take_over(ordinal)) {
            let why = |ordinal| match (self.view.observed.pod_name(ordinal), self.barred_until(ordinal)) {
                (pod, Some(until)) => {
                    format!("{pod} has been promoted recently, and is not promoted again before {}", seconds(until))
                }
                (pod, None) => format!("{pod} has not rejoined yet"),
            };
            Some(there.map(why).collect::<Vec<_>>().join(", "))
        } else {
            None
        }
    }

    /// Until when a pod that has taken over before is not chosen again.
    fn barred_until(&self, ordinal: u32) -> Option<Timestamp> {
        self.view.waits_until(repeats::next_promotion(self.view.ledger, &self.view.observed.pod_name(ordinal)))
    }

    /// When the first pod that is barred may be chosen again.
    pub(super) fn bar_ends(&self) -> Option<Timestamp> {
        self.unasked.iter().filter_map(|ordinal| self.barred_until(*ordinal)).min()
    }

    /// The least harmful thing that a person can do while no pod takes over.
    pub(super) fn advice(&self) -> String {
        let observed = self.view.observed;
        let (namespace, set) = (&observed.namespace, &observed.set);
        let is_reachable = |ordinal: &u32| observed.pods.get(ordinal).is_none_or(Pod::is_heard_of);
        let blocks = self.rules.loss.needs_every_replica() || self.unasked.is_empty();
        let mut awaited = self.missing.keys().filter(|_| blocks);
        if let Some(removed) = awaited.clone().rfind(|ordinal| **ordinal >= set.ordinals.end) {
            let (pod, replicas) = (observed.pod_name(*removed), removed + 1 - set.ordinals.start);
            return format!("To bring {pod} back, {}", observed.advice().scale(replicas));
        }
        if let Some(advice) = awaited.clone().find_map(|ordinal| ordered::advice(self.view, *ordinal)) {
            return advice;
        }
        if let Some(ordinal) = awaited.clone().next()
            && awaited.all(|ordinal| is_reachable(ordinal) && may_have_member_data(self.view, *ordinal))
        {
            let pod = observed.pod_name(*ordinal);
            if self.missing.get(ordinal) == Some(&Absence::StillJoins) {
                return format!("The failover continues once the hook in {pod} has ended");
            }
            return format!(
                "The failover continues once {pod} answers. If that pod is stuck, run `kubectl delete pod -n {namespace} {pod}`"
            );
        }
        let primary = observed.pod_name(self.failover.lost);
        if is_reachable(&self.failover.lost)
            && roles::holder(self.view).is_some_and(|(_, it)| roles::holder_has_volume(observed, it))
        {
            return format!("If {primary} hangs, `kubectl delete pod -n {namespace} {primary}` restarts it with its data");
        }
        let others: Vec<String> = self.unasked.iter().map(|ordinal| observed.pod_name(*ordinal)).collect();
        let whom = match others.as_slice() {
            [] => return "Bring back a node that has one of the volumes".to_owned(),
            [only] => only.clone(),
            several => format!("whichever of {} has the newest data", several.join(" and ")),
        };
        format!(
            "If {primary} cannot come back, promote a replica with the database's own command: {whom}. It may lack acknowledged writes"
        )
    }

    fn may_take_over(&self, ordinal: u32) -> bool {
        let view = self.view;
        view.observed.pods.get(&ordinal).is_some_and(|pod| {
            self.barred_until(ordinal).is_none() && !roles::is_joining(view, ordinal, pod) && view.takes(self.rules.hook, pod)
        })
    }

    /// The one with the newest data, of equals the first; or why none takes over.
    pub(super) fn winner(&self) -> Result<u32, String> {
        self.obstacle().map_or(Ok(()), Err)?;
        let positions = || self.answers.iter().filter_map(|(ordinal, answer)| Some((*ordinal, answer.position.as_ref()?)));
        let counts = |ordinal: u32| self.rules.loss.needs_every_replica() || self.may_take_over(ordinal);
        let candidates = positions().filter(|(ordinal, _)| self.may_take_over(*ordinal));
        let newest = candidates.filter(|(_, own)| positions().all(|(other, theirs)| !counts(other) || own.includes(theirs)));
        newest.map(|(ordinal, _)| ordinal).max_by_key(|ordinal| Reverse(*ordinal)).ok_or_else(|| {
            let said = |(ordinal, answer): (&u32, &&Answer)| {
                format!("{} says `{}`", self.view.observed.pod_name(*ordinal), position::in_words(answer.position.as_ref()))
            };
            let said: Vec<String> = self.answers.iter().map(said).collect();
            format!("each eligible replica lacks writes that another replica has ({})", said.join(", "))
        })
    }

    /// Until a former candidate has said anew that it is a replica, neither another one takes over nor is the old primary let in.
    pub(super) fn waits_for_candidate(&self) -> Option<Next> {
        let view = self.view;
        let is_unsettled = |ordinal: &&u32| self.was_candidate(**ordinal) && may_have_member_data(view, **ordinal);
        let ordinal = self.missing.keys().find(is_unsettled)?;
        let mut why = format!(
            "the failover hook did not complete in {}, which may have been promoted anyway. The failover waits until that pod \
             responds. If it is lost for good, promote another replica with the database's own command",
            view.observed.pod_name(*ordinal)
        );
        why.extend(ordered::advice(view, *ordinal).map(|advice| format!(". {advice}")));
        let again = self.failover.failures.get(ordinal).map(|failure| later(failure.at, ASK_AGAIN));
        Some(Next::Hold { until: again.filter(|again| view.now < *again), reason: WaitReason::NoFailover, why })
    }
}

/// A time in a message.
pub(super) fn seconds(at: Timestamp) -> impl std::fmt::Display {
    at.strftime("%Y-%m-%dT%H:%M:%SZ")
}
