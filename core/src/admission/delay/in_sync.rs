//! An eviction waits while another member's `join` or `rejoin` runs or is due, as guarded updates do. PodDisruptionBudgets count pods that are ready, and a
//! pod may be ready long before it has copied what it has missed.
//!
//! Nodes that are drained at the same time never wait for each other: a pod that is not back itself goes at once, because it is no copy to lose, and nothing
//! waits for a pod that finds no node.

use guardian_hook::protocol::JOINING;
use jiff::SignedDuration;

use super::wait::Eviction;
use crate::admission::facts::{ClusterFacts, Members, Pod};
use crate::admission::verdict::{Decision, Question, Reason, Verdict};
use crate::ledger::Episode;
use crate::names;

/// Prefix of the name of the Lease for such a wait; the pod's UID follows.
const LEASE_PREFIX: &str = "sync-";

/// Whether this eviction may have to wait. The guardian's own ones have their order.
pub(super) fn matters(eviction: &Eviction<'_>) -> bool {
    let hooks = &eviction.policy.hooks;
    let joins = hooks.join.is_some() || hooks.rejoin.is_some();
    joins && !most(eviction).is_zero() && !eviction.is_alone() && !names::is_controller(&eviction.review.user)
}

/// The longest wait.
fn most(eviction: &Eviction<'_>) -> SignedDuration {
    SignedDuration::try_from(eviction.policy.protect.evictions_wait).unwrap_or(SignedDuration::MAX)
}

/// Lets the pod wait for the other members before `then`.
pub(super) fn delay(eviction: &Eviction<'_>, facts: &ClusterFacts, then: Verdict) -> Verdict {
    let ask = |question| Verdict { question: Some(question), ..then.clone() };
    // Without the controller, no hook would run, and the wait would be in vain.
    match facts.has_controller(eviction.now) {
        None => return ask(Question::Controller),
        Some(false) => return then,
        Some(true) => {}
    }
    let Some(members) = &facts.members else { return ask(Question::Members(eviction.set_name.to_owned())) };
    let Some(why) = members.missing(eviction) else { return then };
    let (name, policy, most) = (&eviction.review.name, &eviction.policy.name, most(eviction));
    let lease = format!("{}{}", LEASE_PREFIX, eviction.pod.uid);
    let wait = match eviction.wait(lease, facts, most, "wait") {
        Err(question) => return ask(question),
        Ok(None) if then.decision != Decision::Allowed => return then,
        Ok(None) => {
            return then.warn(format!(
                "pod {name} is evicted after a wait of {} s, although it was still waiting for {why}",
                most.as_secs()
            ));
        }
        Ok(Some(wait)) => wait,
    };
    let message = format!(
        "pod {name} waits for {why}, because policy {policy} allows no eviction until the other members have recovered: try \
         again. From {} on, {name} can be evicted in any case",
        wait.until
    );
    Verdict { wait: wait.begins, ..Verdict::deny(Reason::MembersRejoin, 429, message) }
}

impl Members {
    /// The first other member that is not back, and what it lacks.
    fn missing(&self, eviction: &Eviction<'_>) -> Option<String> {
        let (_, own) = names::set_and_ordinal(&eviction.review.name)?;
        if !self.is_back(own, eviction.pod) {
            return None;
        }
        let mut others =
            eviction.set.ordinals().filter_map(|ordinal| u32::try_from(ordinal).ok()).filter(|ordinal| *ordinal != own);
        others.find_map(|ordinal| Some(format!("pod {}, {}", names::pod(eviction.set_name, ordinal), self.lacks(ordinal)?)))
    }

    /// What keeps the member of an ordinal from being back, if that will end by itself.
    fn lacks(&self, ordinal: u32) -> Option<&'static str> {
        match self.pods.get(&ordinal) {
            None => self.ledger.answered.contains_key(&ordinal).then_some("which does not exist yet"),
            Some(pod) if pod.terminating => Some("which is stopping"),
            Some(pod) if pod.homeless || self.is_back(ordinal, pod) => None,
            Some(_) => Some("whose `join` or `rejoin` has not ended"),
        }
    }

    /// Whether a pod is back in its cluster: its latest start needs no `join` or `rejoin` any more, and none runs. Nothing is known of a pod that is older than
    /// the guardian.
    fn is_back(&self, ordinal: u32, pod: &Pod) -> bool {
        let is_done = self.ledger.answered.get(&ordinal).is_some_and(|start| {
            let is_latest = start.pod_uid == pod.uid && pod.containers.get(&start.container) == Some(&start.container_id);
            is_latest && start.unfinished.is_none()
        });
        let joins = |hook: &String| JOINING.contains(&hook.as_str());
        let runs =
            |episode: &Episode| episode.ordinal == Some(ordinal) && (joins(&episode.hook) || episode.then.iter().any(joins));
        !pod.labels.contains_key(names::GUARDED) || is_done && !self.ledger.episodes.values().any(runs)
    }
}
