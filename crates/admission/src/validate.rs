//! Validates policy ConfigMaps: is the policy valid, and may its author run commands in pods?
//!
//! What counts is who sends this request, not what the object says about approvals. Setting the annotation [`names::APPROVE`] to a
//! new value has the same effect as writing the policy again.

use guardian_objects::names;
use guardian_policy::{Approval, Outdated, Policy};

use super::facts::ClusterFacts;
use super::review::{ConfigMap, Review};
use super::verdict::{Question, Reason, Verdict};
use super::{schedules, volumes};

/// Decides whether this ConfigMap may be stored.
pub(super) fn policy(review: &Review<'_>, map: &ConfigMap, facts: &ClusterFacts) -> Verdict {
    // An unreadable old object counts as different from the new one.
    let old = review.old_config_map().ok().flatten().filter(is_policy);
    if !is_policy(map) {
        let Some(old) = old else { return Verdict::untouched(Reason::NotAPolicy) };
        return author_may_not(review, &old, facts).unwrap_or_else(|| ending(Reason::NotAPolicy, review, &old, facts));
    }
    let policy = match guardian_policy::parse_map(&map.metadata.name, &map.data, map.binary_data.keys()) {
        Ok(policy) => policy,
        Err(invalid) => return Verdict::deny(Reason::InvalidPolicy, 422, invalid.to_string()),
    };
    let mut verdict = Verdict::untouched(Reason::ValidPolicy);
    if old.as_ref().is_none_or(|old| is_to_be_approved(old, map)) {
        verdict = author_may_not(review, map, facts)
            .or_else(|| policy.discarded_dump().map(|message| Verdict::deny(Reason::InvalidPolicy, 422, message)))
            .or_else(|| schedules::denial(&policy, &review.namespace, map, old.as_ref(), facts))
            .unwrap_or_else(|| approved(review, &policy));
    }
    let outdated = policy.outdated().into_iter().flat_map(Outdated::sentences);
    verdict.warnings.extend(policy.warnings().chain(outdated).chain(shadowing(&policy, &review.namespace, facts)));
    verdict.warnings.extend(volumes::warn_of_jumps(&policy, &review.namespace, facts));
    verdict.policy = Some((policy.name, policy.revision));
    verdict
}

/// Allows the deletion of a policy, and says if its databases need it.
pub(super) fn deletion(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    match review.old_config_map() {
        Ok(Some(map)) if is_policy(&map) => ending(Reason::PolicyDeleted, review, &map, facts),
        Ok(_) => Verdict::untouched(Reason::NotAPolicy),
        Err(_) => Verdict::untouched(Reason::Unreadable),
    }
}

/// The verdict about a request with which this ConfigMap stops being a policy.
fn ending(reason: Reason, review: &Review<'_>, map: &ConfigMap, facts: &ClusterFacts) -> Verdict {
    let namespace = review.namespace.as_ref();
    let verdict = Verdict::untouched(reason);
    let Some(policy) = facts.policies.get(namespace).and_then(|in_force| in_force.get(&map.metadata.name)) else {
        return verdict;
    };
    let has_successor = shadowing(policy, namespace, facts).is_some();
    let warnings = if has_successor { Vec::new() } else { warnings_of_deletion(policy, namespace) };
    Verdict { policy: Some(policy.version()), warnings, ..verdict }
}

/// What the user who deletes this policy is told. The webhook sees neither the Services nor the templates.
fn warnings_of_deletion(policy: &Policy, namespace: &str) -> Vec<String> {
    let name = &policy.name;
    let consequence = if policy.take_over().is_some() {
        format!("without policy {name}, nothing chooses a primary: writes stop when the present one restarts")
    } else if policy.prepares_data() && policy.engine().is_some() {
        format!("without policy {name}, nothing starts or joins the members of its cluster after a restart")
    } else if policy.role.is_some() {
        format!("without policy {name}, nothing sets the label {} any more, which matters if a Service selects it", names::ROLE)
    } else {
        return Vec::new();
    };
    vec![
        consequence,
        format!("if the database stays, apply the policy again, or run `guardian unguard -n {namespace}` with its name"),
    ]
}

/// Warns of another policy with the same selector, as kustomize leaves one behind with each edit. The first one by name applies.
fn shadowing(policy: &Policy, namespace: &str, facts: &ClusterFacts) -> Option<String> {
    let mut others = facts.policies.get(namespace)?.values();
    let other =
        others.find(|other| other.name != policy.name && other.selector == policy.selector && other.sets == policy.sets)?;
    let first = other.name.as_str().min(&policy.name);
    Some(format!(
        "policy {} has the same selector, and {first} applies because its name sorts first: delete one, or name one in the annotation {}",
        other.name,
        names::POLICY
    ))
}

fn is_policy(map: &ConfigMap) -> bool {
    map.metadata.labels.get(names::POLICY).map(String::as_str) == Some("true")
}

/// Whether a change of a policy changes its content or requests its approval.
fn is_to_be_approved(old: &ConfigMap, new: &ConfigMap) -> bool {
    let asks = |map: &ConfigMap| map.metadata.annotations.get(names::APPROVE).cloned();
    new.data != old.data || !old.binary_data.is_empty() || (asks(new).is_some() && asks(new) != asks(old))
}

fn approved(review: &Review<'_>, policy: &Policy) -> Verdict {
    let mut verdict = Verdict::untouched(Reason::ValidPolicy);
    if !review.dry_run {
        verdict.changes.push("approval");
        verdict.approval = Some(Approval {
            namespace: review.namespace.clone().into_owned(),
            policy: policy.name.clone(),
            digest: policy.digest.clone(),
            user: review.user.clone().into_owned(),
        });
    }
    verdict
}

/// Denies a change if the user may not run commands in the pods of the namespace, or if this is not known.
fn author_may_not(review: &Review<'_>, map: &ConfigMap, facts: &ClusterFacts) -> Option<Verdict> {
    let (name, user, namespace) = (&map.metadata.name, &review.user, &review.namespace);
    match facts.may_exec {
        Some(true) => None,
        Some(false) => {
            let message = format!(
                "policy {name} is code that runs in pods, so changing it requires permission to create pods/exec in namespace \
                 {namespace}, which {user} does not have: get it, or let somebody who has it apply the policy"
            );
            Some(Verdict::deny(Reason::NotApproved, 403, message))
        }
        None => {
            let message = format!(
                "policy {name} is code that runs in pods, but whether {user} may create pods/exec in namespace {namespace} could \
                 not be checked in time: try again"
            );
            let mut verdict = Verdict::deny(Reason::NotAnswered, 503, message);
            verdict.question = Some(Question::MayExec);
            Some(verdict)
        }
    }
}
