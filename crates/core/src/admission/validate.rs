//! Validates policy ConfigMaps: is the policy valid, and may its author run commands in pods?
//!
//! What counts is who sends this request, not what the object says about approvals. Setting the annotation [`names::APPROVE`] to a
//! new value has the same effect as writing the policy again.

use super::facts::ClusterFacts;
use super::review::{ConfigMap, Review};
use super::verdict::{Question, Reason, Verdict};
use super::volumes;
use crate::names;
use crate::policy::{self, Approval, Policy};

/// Decides whether this ConfigMap may be stored.
pub(super) fn policy(review: &Review<'_>, map: &ConfigMap, facts: &ClusterFacts) -> Verdict {
    // An unreadable old object counts as different from the new one.
    let old = review.parsed::<ConfigMap>("oldObject").ok().flatten().filter(is_policy);
    if !is_policy(map) {
        let leaves = old.and_then(|old| author_may_not(review, &old, facts));
        return leaves.unwrap_or_else(|| Verdict::untouched(Reason::NotAPolicy));
    }
    let policy = match policy::parse_map(&map.metadata.name, &map.data, map.binary_data.keys()) {
        Ok(policy) => policy,
        Err(invalid) => return Verdict::deny(Reason::InvalidPolicy, 422, invalid.to_string()),
    };
    let mut verdict = Verdict::untouched(Reason::ValidPolicy);
    if old.is_none_or(|old| is_to_be_approved(&old, map)) {
        verdict = author_may_not(review, map, facts).unwrap_or_else(|| approved(review, &policy));
    }
    verdict.warnings.extend(policy.warnings().chain(policy.harm()).chain(shadowing(&policy, &review.namespace, facts)));
    verdict.warnings.extend(volumes::warn_of_jumps(&policy, &review.namespace, facts));
    verdict.policy = Some((policy.name, policy.revision));
    verdict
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
