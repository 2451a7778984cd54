//! Refuses a Redis under a full policy whose crash would lose writes that its replicas have.
//!
//! A StatefulSet that is guarded in this state already may still be changed, copied and created again, and `status` reports it.

use guardian_objects::{StatefulSet, names};
use guardian_policy::Policy;
use guardian_recognition::{TURN_ON_APPEND_ONLY, recognise};

use super::facts::ClusterFacts;
use super::refusal::Refusal;
use super::review::{Review, Verb};
use super::verdict::{Decision, Question, Reason, Verdict};

/// Returns the denial, or else the verdict of the other guards.
pub(super) fn or_denied(review: &Review<'_>, facts: &ClusterFacts, others: Verdict) -> Verdict {
    if others.decision != Decision::Allowed || review.verb == Verb::Delete || review.subresource.is_some() {
        return others;
    }
    let namespace = review.namespace.as_ref();
    let mut policies = facts.policies.get(namespace).into_iter().flat_map(|policies| policies.values());
    if !policies.any(|policy| guardian_recognition::needs_append_only_file(policy)) {
        return others;
    }
    let Ok(Some(set)) = review.set() else { return others };
    let chosen = facts.choose(namespace, set.name(), &set.labels(), &set.annotations());
    let Some((policy, _)) = chosen.filter(|_| !names::is_held(&set.annotations()) && !facts.is_held(namespace)) else {
        return others;
    };
    let old = review.old_set().ok().flatten();
    match check(set, old, policy, facts) {
        Ok(()) => others,
        Err(Refusal::Ask(question)) => Verdict { question: Some(question), ..others },
        Err(Refusal::Deny(reason, message)) => {
            // The policy that calls it a cache may have been applied a moment ago.
            let question = if facts.namespaces.contains_key(namespace) { Question::Policies } else { Question::Namespace };
            Verdict { question: Some(question), policy: Some(policy.version()), ..Verdict::deny(reason, 403, message) }
        }
    }
}

fn check(set: &StatefulSet, old: Option<&StatefulSet>, policy: &Policy, facts: &ClusterFacts) -> Result<(), Refusal> {
    let is_guarded = |set: &StatefulSet| set.template().annotation(names::INJECTED).is_some();
    let guarded_before = old.filter(|old| is_guarded(old));
    let keeps_containers = guarded_before.is_some_and(|old| old.pod_spec().containers() == set.pod_spec().containers());
    if !guardian_recognition::needs_append_only_file(policy)
        || !is_guarded(set)
        || keeps_containers
        || set.claim_templates().is_empty()
    {
        return Ok(());
    }
    if set.label(names::TRIAL_COPY).is_some() {
        return Ok(());
    }
    let Ok(without_maps) = recognise(set, &[]) else { return Ok(()) };
    let maps = facts.config_maps_of(set, &without_maps)?;
    let lacks_file = |set: &StatefulSet| recognise(set, &maps).is_ok_and(|found| found.lacks_durability(set, &maps));
    if !lacks_file(set) || guarded_before.is_some_and(lacks_file) {
        return Ok(());
    }
    if old.is_none() && facts.ledger_of(set.name())?.has_own_data() {
        return Ok(());
    }
    let message = format!(
        "StatefulSet {} has no append-only file, so a crashed primary would return with its last snapshot, and its replicas would copy that. \
         {TURN_ON_APPEND_ONLY}. If the data may be lost, write `cache: true` in policy {}",
        set.name(),
        policy.name
    );
    Err(Refusal::Deny(Reason::CrashLosesWrites, message))
}
