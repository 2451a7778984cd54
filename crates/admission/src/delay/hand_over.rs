//! The hand-over before an eviction: a pod whose role the policy's `switchover` hook moves is not evicted before the role has moved, or
//! [`HAND_OVER`] has passed.

use guardian_objects::names;
use guardian_policy::HAND_OVER;

use super::wait::{Eviction, unanswered};
use crate::facts::{ClusterFacts, Setback};
use crate::verdict::{Reason, Verdict};

/// The role that another pod has to take over, or why there is none.
pub(super) fn role<'e>(eviction: &'e Eviction<'_>) -> Result<&'e str, Box<Verdict>> {
    let free = |reason| Box::new(Verdict::untouched(reason));
    let switchover = eviction.policy.hooks.switchover.as_ref().ok_or_else(|| free(Reason::NothingToGuard))?;
    let role = eviction.pod.labels.get(names::ROLE).map(String::as_str);
    let role = role.filter(|role| switchover.role() == Some(role)).ok_or_else(|| free(Reason::WithoutRole))?;
    if eviction.is_alone() {
        let (name, set) = (&eviction.review.name, eviction.set_name);
        let warning = format!("pod {name} holds the role {role}, and StatefulSet {set} has no replica that could be promoted");
        return Err(Box::new(free(Reason::OnlyReplica).warn(warning)));
    }
    Ok(role)
}

/// Lets the pod wait until its role has moved.
pub(super) fn delay(eviction: &Eviction<'_>, role: &str, facts: &ClusterFacts) -> Verdict {
    let (name, policy) = (&eviction.review.name, &eviction.policy.name);
    let lease = format!("{}{}", names::HAND_OVER_PREFIX, eviction.pod.uid);
    let setback = facts.setbacks.get(&lease);
    let wait = match eviction.wait(lease, facts, HAND_OVER, "hand-over") {
        Err(question) => return unanswered(Reason::HandOverUnknown, question, "the Lease of the hand-over"),
        Ok(None) => {
            let most = HAND_OVER.as_secs();
            let late = format!("pod {name} is evicted with the role {role}: no switchover succeeded within {most} s");
            return Verdict::untouched(Reason::HandOverExpired).warn(late);
        }
        Ok(Some(wait)) => wait,
    };
    let then = format!("from {} on, the pod can be evicted in any case", wait.until);
    let message = match setback {
        None => format!(
            "pod {name} holds the role {role}, so policy {policy} runs a switchover first: try again until the role has moved; {then}"
        ),
        Some(Setback { goes_on: true, why }) => format!(
            "pod {name} holds the role {role}, so policy {policy} runs a switchover first. The last attempt has failed ({why}); {then}"
        ),
        Some(Setback { goes_on: false, why }) => format!(
            "pod {name} holds the role {role}, and the switchover of policy {policy} has failed and is not retried ({why}). Move \
             the role with the application's own tools, or wait; {then}"
        ),
    };
    Verdict { wait: wait.begins, ..Verdict::deny(Reason::HandingOver, 429, message) }
}
