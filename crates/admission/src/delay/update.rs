//! Keeps the StatefulSet controller from replacing pods for an update that the guardian carries out in its own order.
//!
//! The StatefulSet stays as its owner wrote it, so `kubectl rollout` and GitOps tools see an ordinary rolling update. Once the controller
//! has labelled a ready pod, an admission policy denies its deletion without the webhook.

use crate::stateful_set;
use crate::stateful_set::template_of;
use guardian_objects::names;
use guardian_policy::Labels;
use jiff::Timestamp;

use crate::facts::ClusterFacts;
use crate::review::{Review, Verb};
use crate::verdict::{Decision, Question, Reason, Verdict};

/// The user that deletes pods to replace or to remove them.
pub const STATEFUL_SET_CONTROLLER: &str = "system:serviceaccount:kube-system:statefulset-controller";

/// Decides whether the StatefulSet controller may delete a pod now.
pub(crate) fn judge(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Verdict {
    if review.user != STATEFUL_SET_CONTROLLER {
        return Verdict::untouched(Reason::Exempt);
    }
    let Ok(Some(pod)) = review.old_object() else { return Verdict::untouched(Reason::Unreadable) };
    if pod.labels_as_written().value_of(names::GUARDED).is_none_or(|guarded| guarded != "true") {
        return Verdict::untouched(Reason::NotGuarded);
    }
    // One that has ended is only replaced by another of the same kind.
    let phase = guardian_objects::Pod::from_json_ref(pod.as_json()).phase();
    if pod.is_deleted() || matches!(phase, "Failed" | "Succeeded") {
        return Verdict::untouched(Reason::Exempt);
    }
    let name = review.name.as_ref();
    let Some((set_name, ordinal)) = names::set_and_ordinal(name) else { return Verdict::untouched(Reason::NotGuarded) };
    let namespace = review.namespace.as_ref();
    let (set, policy) = match facts.guarded_set(namespace, set_name) {
        Ok(found) => found,
        Err(free) if free.question.is_some() && facts.is_api_overloaded && has_guarded_updates(facts, namespace) => {
            return not_yet(name, &format!("StatefulSet {set_name}"));
        }
        Err(free) => return *free,
    };
    // New pods would not have the guardian's part, so it could not wait for them.
    let has_place = set.guarded && set.ordinals().contains(&ordinal.into());
    let Some(update) = policy.update.as_ref().filter(|_| has_place) else { return Verdict::untouched(Reason::NothingToGuard) };
    // An update that has to wait waits for the controller, too. So it does on hold: otherwise it would begin just when everything has to stay as it is.
    let is_held = facts.is_held(namespace) || names::is_held(&set.annotations);
    let waits = update.approval || update.window.is_some() || is_held;
    let has_controller = facts.has_controller(now);
    if !waits && has_controller.is_none() && facts.is_api_overloaded {
        return not_yet(name, "the Lease of the guardian's controller");
    }
    if !waits && has_controller != Some(true) {
        let question = has_controller.is_none().then_some(Question::Controller);
        return Verdict { question, ..Verdict::untouched(Reason::ControllerAway) };
    }
    let message = format!(
        "policy {} updates StatefulSet {set_name} one pod at a time in its own order, and pod {name} is replaced when it is its turn: see \
         `guardian status -n {namespace} {set_name}`",
        policy.name
    );
    // Kubernetes repeats a denied deletion ever later, so the policy that denies it has to be the present one.
    let question = (!facts.policies_asked).then_some(Question::Policies);
    Verdict { policy: Some(policy.version()), question, ..Verdict::deny(Reason::GuardedUpdate, 403, message) }
}

fn has_guarded_updates(facts: &ClusterFacts, namespace: &str) -> bool {
    facts.policies.get(namespace).is_some_and(|policies| policies.values().any(|policy| policy.update.is_some()))
}

/// Denies a deletion that could not be checked. Kubernetes asks again, whereas one allowed deletion would stop a pod out of turn.
fn not_yet(pod: &str, unread: &str) -> Verdict {
    let message =
        format!("pod {pod} may belong to a guarded update, and {unread} could not be read in time: Kubernetes will try again");
    Verdict::deny(Reason::GuardedUpdate, 403, message)
}

/// Adds to the verdict about a StatefulSet when its pods follow, if the request changes their template and they do not follow at once.
pub(crate) fn warn_of_delay(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp, verdict: Verdict) -> Verdict {
    let told = (verdict.decision == Decision::Allowed).then(|| delay(review, facts, now)).flatten();
    told.into_iter().fold(verdict, Verdict::warn)
}

fn delay(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Option<String> {
    let (old, new) = (review.old_set().ok()??, review.set().ok()??);
    let is_changed = template_of(old) != template_of(new);
    if review.verb != Verb::Update
        || !is_changed
        || old.is_deleted()
        || new.replicas() == 0
        || !stateful_set::stored_object(new).guarded
    {
        return None;
    }
    let (policy, _others) =
        facts.choose(&review.namespace, new.name(), &new.labels_as_written(), &new.annotations_as_written())?;
    let settings = policy.update.as_ref()?;
    let (namespace, set) = (review.namespace.as_ref(), new.name());
    if let Some(waits) = settings.waits(new.strategy_type() == "OnDelete", now) {
        return Some(waits.warning(namespace, set));
    }
    let away = new.replicas().checked_sub(old.ready_replicas()).filter(|away| *away > 0)?;
    Some(format!(
        "pods that are not ready: {away}. Even a recovering pod is replaced after 10 minutes: `guardian update pause -n \
         {namespace} {set}` prevents that"
    ))
}
