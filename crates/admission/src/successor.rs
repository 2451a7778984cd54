//! Denies a new StatefulSet that would start empty beside the PVCs of its predecessor, or take the clients of one that still exists.

use guardian_objects::names;
use guardian_recognition::SetIdentity;

use super::facts::ClusterFacts;
use super::review::{Review, Verb};
use super::verdict::{Question, Reason, Verdict};
use crate::succession::{Predecessor, predecessors};

/// The footprint of the StatefulSet that a request creates or deletes.
#[must_use]
pub fn identity(review: &Review<'_>) -> Option<SetIdentity> {
    if review.verb == Verb::Delete {
        return Some(SetIdentity::of(review.old_set().ok()??));
    }
    // The API server has already set the time of its creation.
    Some(SetIdentity::of(review.set().ok()??).unstored())
}

/// Decides whether a StatefulSet may be created. Without the facts, it may.
pub(super) fn judge(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let (allowed, namespace) = (Verdict::untouched(Reason::NothingToGuard), review.namespace.as_ref());
    let Some(around) = &facts.surroundings else { return Verdict { question: Some(Question::Surroundings), ..allowed } };
    let (Some(set), Ok(Some(object))) = (identity(review), review.set()) else { return Verdict::untouched(Reason::Unreadable) };
    let known = crate::stateful_set::stored_object(object);
    if facts.choose(namespace, &set.name, &known.labels, &known.annotations).is_some_and(|(policy, _)| policy.cache) {
        return allowed;
    }
    let (overridden, others): (Vec<_>, Vec<_>) =
        predecessors(&set, around).into_iter().partition(|old| set.allowed.contains(old.name));
    let replaced: Vec<&Predecessor<'_>> = others.iter().filter(|old| !old.exists || old.shares_clients_with(&set)).collect();
    let Some(old) = replaced.first() else {
        return match others.first() {
            Some(old) => allowed.warn(format!(
                "this StatefulSet starts empty. If it replaces {}, the data stays behind on {}: see docs/data.md",
                old.name,
                old.claims()
            )),
            None if overridden.is_empty() => allowed,
            None => Verdict { changes: vec!["allow-empty-start"], ..Verdict::untouched(Reason::SwitchChanged) },
        };
    };
    let all: Vec<&str> = replaced.iter().copied().chain(&overridden).map(|old| old.name).collect();
    let (danger, rollback) = if old.exists {
        let danger = format!("and take clients of StatefulSet {}, whose data is on {}", old.name, old.claims());
        (danger, " If other objects have changed already, roll the release back, for example with `helm rollback`.")
    } else {
        (format!("while the data of the deleted StatefulSet {} is still on {}", old.name, old.claims()), "")
    };
    let message = format!(
        "StatefulSet {} would start empty, {danger}.{rollback} To keep that data, go back to the \
         previous names of the StatefulSet and its volumeClaimTemplates, or mount the old PVC, as many charts do with `existingClaim`. `guardian migrate` moves the data \
         of a running StatefulSet. To start empty, for example before a restore, give the new StatefulSet or its pod template the annotation {}={}. docs/data.md explains these ways",
        set.name,
        names::ALLOW_EMPTY_START,
        all.join(",")
    );
    if names::is_held(&known.annotations) || facts.is_held(namespace) {
        return Verdict::untouched(Reason::Held).warn(format!("on hold; otherwise denied: {message}"));
    }
    // The policy that calls it a cache may have been applied a moment ago.
    let question = if facts.namespaces.contains_key(namespace) { Question::Policies } else { Question::Namespace };
    Verdict { question: Some(question), ..Verdict::deny(Reason::EmptySuccessor, 403, message) }
}
