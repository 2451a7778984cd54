//! The pods beside the lost primary: which have let go of it, which are missing, and which one takes over.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use guardian_hook::protocol::JOINING;

use crate::ledger::{Answer, Failover};
use crate::lifecycle::driver::data_origin::may_have_member_data;
use crate::lifecycle::driver::scenario::{ASK_AGAIN, OpenEpisode};
use crate::lifecycle::driver::view::{Next, View, later, signed};
use crate::lifecycle::driver::{position, repeats};
use crate::lifecycle::observed::Pod;
use crate::lifecycle::upkeep::roles;
use crate::policy::{Loss, TakeOver};
use crate::reason::Hold;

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
    missing: BTreeMap<u32, String>,
}

impl<'a> Poll<'a> {
    pub(super) fn of(view: &'a View<'a>, rules: TakeOver<'a>, failover: &'a Failover, open: &[OpenEpisode<'_>]) -> Self {
        let mut poll = Self { view, rules, failover, answers: BTreeMap::new(), unasked: Vec::new(), missing: BTreeMap::new() };
        let is_asked = |ordinal: &u32| open.iter().any(|current| current.ordinal == *ordinal);
        view.observed.set.ordinals.clone().filter(|n| *n != failover.lost && !is_asked(n)).for_each(|ordinal| poll.add(ordinal));
        poll
    }

    fn add(&mut self, ordinal: u32) {
        let Self { view, failover, .. } = *self;
        let pod = view.observed.pods.get(&ordinal);
        // One that joins has no data of its own yet, but the primary may count on it.
        if !may_have_member_data(view, ordinal) && !pod.is_some_and(Pod::has_run) {
            return self.missing.extend(self.has_lost_writes(ordinal).then(|| (ordinal, "has lost its volume".to_owned())));
        }
        let start = pod.and_then(|pod| view.start(ordinal, pod));
        let answer = failover.answers.get(&ordinal);
        let answer = answer.filter(|answer| start.as_ref().is_some_and(|start| start.container_id == answer.container_id));
        // Nothing goes on without the answer of a former candidate.
        let is_final = |at| !self.was_candidate(ordinal) || view.now < later(at, ASK_AGAIN);
        let failure = failover.failures.get(&ordinal).filter(|failure| is_final(failure.at));
        match (self.absence(ordinal), answer, failure) {
            (Some(why), ..) => drop(self.missing.insert(ordinal, why.to_owned())),
            (None, Some(answer), _) => drop(self.answers.insert(ordinal, answer)),
            (None, None, Some(failure)) => drop(self.missing.insert(ordinal, format!("has not let go ({})", failure.why))),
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
    fn absence(&self, ordinal: u32) -> Option<&'static str> {
        let view = self.view;
        let Some(pod) = view.observed.pods.get(&ordinal) else { return Some("has no pod") };
        let report = view.observed.roles.get(&ordinal);
        // One answer may get lost.
        let again = signed(self.rules.role.every.saturating_add(self.rules.role.probe.timeout));
        let is_silent = |since| view.now > later(since, again);
        let mut runs = view.ledger.runs.values();
        Some(if !pod.is_up() || !view.takes(self.rules.fence, pod) {
            "does not run"
        } else if report.is_none_or(|report| report.silence.as_ref().is_some_and(|silence| is_silent(silence.since))) {
            "does not report its role"
        } else if runs.any(|run| run.pod_uid == pod.uid && JOINING.contains(&run.hook.as_str())) {
            // It may make the pod follow the primary again, after `fence` has ended that.
            "still joins"
        } else if self.failover.running.contains_key(&pod.uid) {
            "may have taken over"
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

    /// Those that are missing, in words.
    pub(super) fn missing(&self) -> String {
        let each = self.missing.iter().map(|(ordinal, why)| format!("{} {why}", self.view.observed.pod_name(*ordinal)));
        each.collect::<Vec<_>>().join(", ")
    }

    /// Why none could take over, as far as that is known before they are asked.
    pub(super) fn obstacle(&self) -> Option<String> {
        let mut there = self.answers.keys().chain(&self.unasked).copied().peekable();
        if there.peek().is_none() && self.missing.is_empty() {
            Some("no other pod has data".to_owned())
        } else if there.peek().is_none() || self.rules.loss == Loss::None && !self.has_quorum() {
            Some(format!("{}, and may have writes that no other replica has", self.missing()))
        } else if !there.any(|ordinal| self.may_take_over(ordinal)) {
            Some("each of the other pods has not rejoined yet, or has been chosen within the last hour".to_owned())
        } else {
            None
        }
    }

    fn may_take_over(&self, ordinal: u32) -> bool {
        let view = self.view;
        view.observed.pods.get(&ordinal).is_some_and(|pod| {
            let left = view.ledger.left(&repeats::took_over(&pod.name), &repeats::TAKE_OVERS, view.now);
            left > 0 && !roles::is_joining(view, ordinal, pod) && view.takes(self.rules.hook, pod)
        })
    }

    /// The one with the newest data, of equals the first; or why none takes over.
    pub(super) fn winner(&self) -> Result<u32, String> {
        self.obstacle().map_or(Ok(()), Err)?;
        let positions = || self.answers.iter().filter_map(|(ordinal, answer)| Some((*ordinal, answer.position.as_ref()?)));
        let counts = |ordinal: u32| self.rules.loss == Loss::None || self.may_take_over(ordinal);
        let candidates = positions().filter(|(ordinal, _)| self.may_take_over(*ordinal));
        let newest = candidates.filter(|(_, own)| positions().all(|(other, theirs)| !counts(other) || own.includes(theirs)));
        newest.map(|(ordinal, _)| ordinal).max_by_key(|ordinal| Reverse(*ordinal)).ok_or_else(|| {
            let said = |(ordinal, answer): (&u32, &&Answer)| {
                format!("{} says `{}`", self.view.observed.pod_name(*ordinal), position::in_words(answer.position.as_ref()))
            };
            let said: Vec<String> = self.answers.iter().map(said).collect();
            format!("none that may take over has all that the others have ({})", said.join(", "))
        })
    }

    /// Until a former candidate has said anew that it is a replica, neither another one takes over nor is the old primary let in.
    pub(super) fn waits_for_candidate(&self) -> Option<Next> {
        let view = self.view;
        let is_unsettled = |ordinal: &&u32| self.was_candidate(**ordinal) && may_have_member_data(view, **ordinal);
        let ordinal = self.missing.keys().find(is_unsettled)?;
        let why = format!(
            "the hook failover has not ended well in {}, which may have become the primary all the same. Nothing goes on until it is back and \
             answers. If it is lost for good, promote another replica with the database's own command",
            view.observed.pod_name(*ordinal)
        );
        let again = self.failover.failures.get(ordinal).map(|failure| later(failure.at, ASK_AGAIN));
        Some(Next::Hold { until: again.filter(|again| view.now < *again), reason: Hold::NoFailover, why })
    }
}
