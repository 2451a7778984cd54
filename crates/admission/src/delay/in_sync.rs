//! An eviction waits while another member's `join` or `rejoin` runs or is due, as guarded updates do. PodDisruptionBudgets count pods that are ready, and a
//! pod may be ready long before it has copied what it has missed.
//!
//! Nodes that are drained at the same time never wait for each other: a pod that is not back itself goes at once, because it is no copy to lose, and nothing
//! waits for a pod that finds no node.

use guardian_objects::names;
use jiff::SignedDuration;

use super::group;
use super::wait::{Eviction, sync_lease};
use crate::facts::{ClusterFacts, Members};
use crate::verdict::{Decision, Question, Reason, Verdict};

/// Whether this eviction may have to wait. The guardian's own ones have their order.
pub(super) fn matters(eviction: &Eviction<'_>) -> bool {
    let hooks = &eviction.policy.hooks;
    let joins = hooks.join.is_some() || hooks.rejoin.is_some();
    let has_others = joins && !eviction.is_alone() || eviction.policy.group.is_some();
    has_others && !most(eviction).is_zero() && !names::is_controller(&eviction.review.user)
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
    let (name, policy, most) = (&eviction.review.name, &eviction.policy.name, most(eviction));
    let Some((_, own)) = names::set_and_ordinal(name).filter(|(_, own)| members.is_back(*own, eviction.pod)) else { return then };
    let why = match members.missing(eviction, own).map_or_else(|| group::obstacle(eviction, facts, most), |why| Ok(Some(why))) {
        Ok(Some(why)) => why,
        Ok(None) => return then,
        Err(question) => return ask(question),
    };
    let wait = match eviction.wait(sync_lease(&eviction.pod.uid), facts, most, "wait") {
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
    fn missing(&self, eviction: &Eviction<'_>, own: u32) -> Option<String> {
        let mut others =
            eviction.set.ordinals().filter_map(|ordinal| u32::try_from(ordinal).ok()).filter(|ordinal| *ordinal != own);
        others.find_map(|ordinal| Some(format!("pod {}, {}", names::pod(eviction.set_name, ordinal), self.lacks(ordinal)?)))
    }
}
