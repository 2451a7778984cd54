//! What is done with a StatefulSet as a whole, in the words that every command and the dashboard use for it.

mod exchange;
mod failover;
mod restart;
mod shutdown;
mod update;

use std::collections::BTreeMap;

use guardian_ledger::stored_sentences::situation_and_advice;
use guardian_ledger::{Episode, Record, StoredWait, Verdict};
use guardian_lifecycle::stop::{Owner, classify};
use guardian_policy::reason::{self, Stop};
use jiff::Timestamp;
use serde::Serialize;

use super::ledger;
use super::namespace::time;
use super::pod::PodSummary;
use super::set::SetSummary;

/// A failover, a restart of the whole cluster, a shutdown, an update, or an exchange of the data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Operation {
    /// `failover`, `restart`, `shutdown`, `update` or `exchange`: the scenario.
    pub name: &'static str,
    /// Its reason in the history.
    pub reason: &'static str,
    /// Whether it goes on by itself.
    pub phase: Phase,
    /// When it began.
    pub since: Option<Timestamp>,
    /// How it stands, as a sentence.
    pub says: String,
    /// What can be done about it, with the commands in backquotes. Empty if nothing has to be.
    pub then: String,
    /// How it stands with each pod, if that can be said.
    pub pods: BTreeMap<u32, String>,
}

/// How an operation stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// It goes on by itself.
    Going,
    /// It waits, and goes on by itself later, or when it is allowed to.
    Held,
    /// It does not go on until a person has looked at it.
    Stopped,
    /// It is complete.
    Done,
}

/// A pod that exists or is missed, and what is in progress there.
pub struct Member<'s> {
    /// The name of the pod.
    pub name: String,
    /// The pod, if it exists.
    pub pod: Option<&'s PodSummary>,
    /// What is in progress, in a few words.
    pub going_on: Option<String>,
}

impl Phase {
    /// Its word in the history, where operations in progress are `Open`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Going => "Open",
            Self::Held | Self::Stopped => "Held",
            Self::Done => "Done",
        }
    }
}

impl Operation {
    /// The whole text.
    pub fn text(&self) -> String {
        if self.then.is_empty() { self.says.clone() } else { format!("{}: {}", self.says, self.then) }
    }

    /// Continues with what the controller says about it.
    fn held(mut self, hold: Option<&StoredWait>) -> Self {
        if let Some(hold) = hold {
            let (situation, advice) = situation_and_advice(&hold.why);
            situation.clone_into(&mut self.says);
            advice.clone_into(&mut self.then);
            self.phase = match hold.reason.parse() {
                Ok(reason::WaitReason::UpdateWaits | reason::WaitReason::Quorum) => Phase::Held,
                _ => Phase::Stopped,
            };
            self.since = self.since.or(Some(hold.since));
        }
        self
    }
}

impl SetSummary {
    /// What is done with it as a whole.
    pub fn operations(&self) -> Vec<Operation> {
        // The template changes during an exchange, but no update follows.
        let update = self.update().filter(|_| !self.is_in_exchange());
        [self.exchange(), self.failover(), self.restart(), self.shutdown(), update].into_iter().flatten().collect()
    }

    /// What is due but waits, and belongs to none of these operations.
    pub fn other_holds<'s>(&'s self, operations: &[Operation]) -> Vec<&'s StoredWait> {
        self.holds().iter().filter(|hold| operations.iter().all(|operation| operation.name != hold.scenario)).collect()
    }

    /// Its pods, and those that an operation misses, by ordinal.
    pub fn members(&self, operations: &[Operation]) -> Vec<Member<'_>> {
        let mut all: BTreeMap<u32, Member<'_>> = BTreeMap::new();
        for (ordinal, words) in operations.iter().flat_map(|operation| &operation.pods) {
            all.insert(*ordinal, Member { name: self.pod_name(*ordinal), pod: None, going_on: Some(words.clone()) });
        }
        for pod in &self.pods {
            let member = all.entry(pod.ordinal()).or_insert_with(|| Member { name: pod.name.clone(), pod: None, going_on: None });
            member.pod = Some(pod);
        }
        for member in all.values_mut() {
            let episode = self.episodes().find(|episode| episode.pod == member.name);
            let of_pod = |words: fn(&Self, &PodSummary) -> Option<String>| member.pod.and_then(|pod| words(self, pod));
            let hook = episode.map(ledger::words).or_else(|| of_pod(Self::tried_again));
            let words = [hook, of_pod(Self::shed), of_pod(Self::stop)];
            let words = words.into_iter().flatten().collect::<Vec<_>>().join("; ");
            member.going_on = Some(words).filter(|words| !words.is_empty()).or(member.going_on.take());
        }
        all.into_values().collect()
    }

    /// Since when and why a pod is taken out of its Services, if it is.
    pub(super) fn shed(&self, pod: &PodSummary) -> Option<String> {
        let shed = self.ledger()?.state.sheds.get(&pod.uid)?;
        let until = shed.until.map(|until| format!(" until {}", time(until))).unwrap_or_default();
        let why = if shed.why.is_empty() { "on request" } else { &shed.why };
        Some(format!("taken out of its Services since {}{until}: {why}", time(shed.since)))
    }

    /// When the hook runs again that is due in a pod and has failed.
    fn tried_again(&self, pod: &PodSummary) -> Option<String> {
        let mut starts = self.ledger()?.state.answered.values();
        let unfinished = starts.find(|start| start.pod_uid == pod.uid)?.unfinished.as_ref()?;
        let next = unfinished.overdue.as_ref()?.next?;
        Some(format!("{} has failed, and runs again at {}", unfinished.hook, time(next)))
    }

    /// Since when and why a pod stops, if it does.
    pub(super) fn stop(&self, pod: &PodSummary) -> Option<String> {
        let (since, leaving) = pod.leaving.as_ref()?;
        let is_updated = self.ledger().is_some_and(|ledger| ledger.state.updates(&pod.uid));
        let owner = Owner::of_set(&self.object, self.is_shut_down());
        let reason = if is_updated { Stop::Update } else { classify(leaving, Some(&owner)) };
        Some(format!("stopping since {}: {reason}", time(*since)))
    }

    fn is_in_exchange(&self) -> bool {
        self.ledger().is_some_and(|ledger| ledger.state.open_exchange().is_some())
    }

    fn is_shut_down(&self) -> bool {
        self.ledger().is_some_and(|ledger| ledger.state.shutdown.is_some())
    }

    pub(super) fn pod_name(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.name())
    }

    /// A command of the guardian about it, in backquotes.
    fn command(&self, verb: &str, more: &str) -> String {
        format!("`guardian {verb} -n {} {}{more}`", self.namespace.name, self.name())
    }

    fn episodes(&self) -> impl Iterator<Item = &Episode> {
        self.ledger().into_iter().flat_map(|ledger| ledger.state.episodes.values())
    }

    fn episode_of(&self, scenario: &str) -> Option<&Episode> {
        self.episodes().find(|episode| episode.scenario == scenario)
    }

    fn hold_of(&self, scenario: &str) -> Option<&StoredWait> {
        self.holds().iter().find(|hold| hold.scenario == scenario)
    }

    /// The newest record of a hook that has succeeded in a pod, or in any one.
    fn last_success(&self, hook: &str, pod: Option<&str>) -> Option<&Record> {
        let is_meant = |record: &&Record| record.hook == hook && pod.is_none_or(|pod| record.pod == pod);
        let mut succeeded = self.ledger()?.records.iter().filter(|record| record.verdict == Verdict::Succeeded);
        succeeded.rfind(is_meant)
    }
}

#[cfg(test)]
mod tests;
