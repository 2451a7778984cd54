//! An update of the pods, one by one.

use std::collections::BTreeMap;

use guardian_policy::{Target, reason};

use super::{Operation, Phase};
use crate::pod::PodSummary;
use crate::set::SetSummary;

const UPDATE: &str = "update";

impl SetSummary {
    /// Whether the guardian updates its pods, and not Kubernetes.
    pub fn is_updated_by_guardian(&self) -> bool {
        let is_guarded = self.written().is_some() || self.guard.state == guardian_admission::guard_status::State::InPlace;
        self.namespace.enabled && is_guarded && self.updated.is_some()
    }

    /// A pause that no update has met yet.
    pub(crate) fn note_about_pause(&self) -> Option<String> {
        let is_paused = self.ledger()?.state.update.as_ref()?.paused && self.update().is_none();
        is_paused.then(|| format!("updates are paused until `guardian update resume -n {} {}`", self.namespace.name, self.name()))
    }

    pub(super) fn update(&self) -> Option<Operation> {
        let hold = self.hold_of(UPDATE);
        let episode = self.episode_of(UPDATE);
        let order = &self.updated;
        let latest = Some(self.object.update_revision()).filter(|latest| !latest.is_empty());
        let keeps = |pod: &PodSummary| pod.ordinal().saturating_sub(self.object.first_ordinal()) < self.object.partition();
        let is_due = |pod: &&PodSummary| !keeps(pod) && latest.is_some() && pod.revision.as_deref() != latest;
        let pods = || self.pods.iter().map(AsRef::as_ref);
        let mut due: Vec<&PodSummary> =
            pods().filter(is_due).filter(|pod| episode.is_none_or(|episode| episode.pod != pod.name)).collect();
        if hold.is_none() && episode.is_none() && (due.is_empty() || order.is_none()) {
            return None;
        }
        let is_named = |pod: &PodSummary, target: &Target| match target {
            Target::Ordinal(ordinal) => pod.ordinal() == *ordinal,
            Target::Role(role) => pod.role.as_ref() == Some(role),
            _ => false,
        };
        let has_begun = pods().any(|pod| pod.revision.as_deref() == latest && self.works(pod));
        let is_first = |pod: &PodSummary| {
            !has_begun && order.iter().filter_map(|(first, _)| first.as_ref()).any(|target| is_named(pod, target))
        };
        let is_last = |pod: &PodSummary| order.iter().flat_map(|(_, last)| last).any(|target| is_named(pod, target));
        // The order in which the guardian updates them: a pod that does not work has nothing to lose.
        due.sort_by_key(|pod| (self.works(pod), !is_first(pod), is_last(pod), u32::MAX - pod.ordinal()));
        let word = |pod: &PodSummary| if keeps(pod) { "keeps its revision" } else { "updated" };
        let mut words: BTreeMap<u32, String> = pods().map(|pod| (pod.ordinal(), word(pod).to_owned())).collect();
        for (place, pod) in due.iter().enumerate() {
            let place = if place == 0 { "next to be updated" } else { "updated later" };
            words.insert(pod.ordinal(), place.to_owned());
        }
        let to_do = due.len() + usize::from(episode.is_some());
        let all = pods().filter(|pod| !keeps(pod)).count();
        let mut says = format!("updating: {} of {all} pods are done", all.saturating_sub(to_do));
        if let Some(episode) = episode {
            says += &format!(", {} is in progress", episode.pod);
        }
        if let Some(next) = due.first() {
            says += &format!(", and {} is next", next.name);
        }
        if let Some(turn) = self.ledger().and_then(|ledger| ledger.state.turn.as_ref()).filter(|turn| turn.is_held()) {
            says += &format!(". It has the turn in group {}", turn.group);
        }
        let operation = Operation {
            name: UPDATE,
            reason: reason::Stop::Update.as_str(),
            phase: Phase::Going,
            since: episode.map(|episode| episode.opened),
            says,
            then: String::new(),
            pods: words,
        };
        match self.hold() {
            Some(reason) if hold.is_none() => Some(Operation {
                phase: Phase::Held,
                then: format!("the update waits while the StatefulSet is on hold: {reason}"),
                ..operation
            }),
            _ => Some(operation.held(hold)),
        }
    }

    fn works(&self, pod: &PodSummary) -> bool {
        let answered = self.ledger().and_then(|ledger| ledger.state.answered.get(&pod.ordinal()));
        pod.ready && !answered.is_some_and(|start| start.pod_uid == pod.uid && start.unfinished.is_some())
    }
}
