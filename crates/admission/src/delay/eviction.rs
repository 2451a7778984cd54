//! Evictions, as by `kubectl drain` and autoscalers: a pod goes once [the other members are back](super::in_sync) and its
//! [role has moved](super::hand_over), or the time for that is over. So a drain is delayed but never blocked: if anything stays unknown, the pod is evicted.

use guardian_objects::names;
use jiff::Timestamp;

use super::wait::{Eviction, unanswered, unread};
use super::{hand_over, in_sync};
use crate::facts::{ClusterFacts, Pod};
use crate::review::Review;
use crate::verdict::{Decision, Question, Reason, Verdict};

/// Decides whether a pod may be evicted now.
pub(crate) fn judge(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Verdict {
    let (namespace, name) = (review.namespace.as_ref(), review.name.as_ref());
    let Some(pod) = facts.pods.get(namespace).and_then(|pods| pods.get(name)) else {
        return unanswered(Reason::UnknownPod, Question::Pod(name.to_owned()), &format!("pod {name} is gone or"));
    };
    let set_name = match owner(pod) {
        Ok(found) => found,
        Err(reason) => return Verdict::untouched(reason),
    };
    let (set, policy) = match facts.guarded_set(namespace, set_name) {
        Ok(found) => found,
        Err(unknown) if unknown.question.is_some() => return unknown.warn(unread(&format!("StatefulSet {set_name}"))),
        Err(free) => return *free,
    };
    Verdict { policy: Some(policy.version()), ..decide(&Eviction { review, pod, set_name, set, policy, now }, facts) }
}

/// Turns a denial into an eviction if its Lease could not be created: without a Lease, the wait would never end.
#[must_use]
pub fn unrecorded(denied: Verdict) -> Verdict {
    Verdict {
        decision: Decision::Allowed,
        reason: Reason::HandOverUnknown,
        wait: None,
        ..denied.warn("evicted at once: its wait could not be recorded in time".to_owned())
    }
}

/// The StatefulSet of a pod whose eviction may have to wait, or why it does not.
fn owner(pod: &Pod) -> Result<&str, Reason> {
    let set = pod.set.as_deref().filter(|_| pod.labels.get(names::GUARDED).is_some_and(|guarded| guarded == "true"));
    let set = set.ok_or(Reason::NotGuarded)?;
    match pod {
        Pod { terminating: true, .. } => Err(Reason::Terminating),
        Pod { ready: false, .. } => Err(Reason::NotReady),
        _ => Ok(set),
    }
}

fn decide(eviction: &Eviction<'_>, facts: &ClusterFacts) -> Verdict {
    let waits = in_sync::matters(eviction);
    let role = match hand_over::role(eviction) {
        Err(free) if !waits => return *free,
        role => role,
    };
    let held = |role: Result<&str, Box<Verdict>>| match role {
        Ok(role) => {
            Verdict::untouched(Reason::Held).warn(format!("on hold; otherwise a switchover would move the role {role} first"))
        }
        Err(free) => *free,
    };
    if names::is_held(&eviction.set.annotations) {
        return held(role);
    }
    let Some(namespace) = facts.namespaces.get(eviction.review.namespace.as_ref()) else {
        return unanswered(Reason::HandOverUnknown, Question::Namespace, "the namespace");
    };
    if namespace.terminating {
        return Verdict::untouched(Reason::Terminating);
    }
    if names::is_held(&namespace.annotations) {
        return held(role);
    }
    let then = match role {
        Ok(role) => hand_over::delay(eviction, role, facts),
        Err(free) => *free,
    };
    // What the others need is asked last: without an answer, the role is still handed over.
    if waits && then.question.is_none() { in_sync::delay(eviction, facts, then) } else { then }
}
