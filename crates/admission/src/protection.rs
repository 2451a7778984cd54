//! Denies the deletion of a namespace that a policy protects, and of the PVCs in it that Helm or a GitOps tool would delete.
//!
//! A prune deletes the policy together with what it protects, so the ledgers remember the protection. Whatever is unknown allows the deletion.

use guardian_objects::Object;
use guardian_objects::gitops::GitOps;
use guardian_objects::names;
use guardian_policy::Labels;

use super::facts::ClusterFacts;
use super::review::Review;
use super::verdict::{Question, Reason, Verdict};

/// Decides whether a namespace may be deleted.
pub(super) fn namespace(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let Ok(Some(namespace)) = review.old_object() else { return Verdict::untouched(Reason::Unreadable) };
    let name = namespace.name();
    judge(namespace, name, facts, |protector| {
        format!(
            "namespace {name} is protected by {protector}, because its PVCs would be deleted with it. If their data may go, first run \
             `kubectl annotate namespace {name} {}=true`",
            names::ALLOW_DELETION
        )
    })
}

/// Decides whether a PVC may be deleted. One that no release owns is deleted only on purpose, as for the replacement of a member.
pub(super) fn claim(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let Ok(Some(claim)) = review.old_object() else { return Verdict::untouched(Reason::Unreadable) };
    let is_of_helm =
        ["meta.helm.sh/release-name", "helm.sh/hook"].iter().any(|key| claim.annotations_as_written().value_of(key).is_some());
    if !is_of_helm && GitOps::of(claim).is_none() {
        return Verdict::untouched(Reason::NothingToGuard);
    }
    let (namespace, name) = (review.namespace.as_ref(), claim.name());
    judge_inside(claim, namespace, facts, |protector| {
        format!(
            "PVC {name} belongs to a release, and namespace {namespace} is protected by {protector}. If its data may go, first run \
             `kubectl -n {namespace} annotate pvc {name} {}=true`",
            names::ALLOW_DELETION
        )
    })
}

/// Decides whether a StatefulSet may be deleted whose PVCs Kubernetes would delete with it.
pub(super) fn owner_of_claims(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let Ok(Some(set)) = review.old_object() else { return Verdict::untouched(Reason::Unreadable) };
    let (namespace, name) = (review.namespace.as_ref(), set.name());
    judge_inside(set, namespace, facts, |protector| {
        format!(
            "Kubernetes would delete the PVCs of StatefulSet {name} with it, and namespace {namespace} is protected by {protector}. First set \
             `persistentVolumeClaimRetentionPolicy.whenDeleted` to Retain. If the data may go, run `kubectl -n {namespace} annotate \
             statefulset {name} {}=true` instead",
            names::ALLOW_DELETION
        )
    })
}

/// Like [`judge`], for an object in the namespace, which the state of the namespace can exempt as well.
fn judge_inside(object: &Object, namespace: &str, facts: &ClusterFacts, denial: impl Fn(&str) -> String) -> Verdict {
    let verdict = judge(object, namespace, facts, denial);
    if verdict.reason != Reason::DeletionDenied {
        return verdict;
    }
    match facts.namespaces.get(namespace) {
        None => Verdict { question: Some(Question::Namespace), ..Verdict::untouched(Reason::NothingToGuard) },
        Some(namespace) if namespace.terminating => Verdict::untouched(Reason::Terminating),
        Some(namespace) => exemption(&namespace.annotations).unwrap_or(verdict),
    }
}

/// `denial` makes the message from the name of what protects the namespace.
fn judge(object: &Object, namespace: &str, facts: &ClusterFacts, denial: impl Fn(&str) -> String) -> Verdict {
    if object.is_deleted() {
        return Verdict::untouched(Reason::Terminating);
    }
    let mut policies = facts.policies.get(namespace).into_iter().flatten().map(|(_, policy)| policy);
    let policy = policies.find(|policy| policy.protect.namespace);
    let protector = match (policy, facts.protecting.as_deref()) {
        (Some(policy), _) => format!("policy {}", policy.name),
        (None, Some([set, ..])) => format!("the last policy of StatefulSet {set}"),
        (None, Some([])) => return Verdict::untouched(Reason::NothingToGuard),
        (None, None) => return Verdict { question: Some(Question::Protection), ..Verdict::untouched(Reason::NothingToGuard) },
    };
    let verdict = exemption(&object.annotations_as_written())
        .unwrap_or_else(|| Verdict::deny(Reason::DeletionDenied, 403, denial(&protector)));
    Verdict { policy: policy.map(|policy| policy.version()), ..verdict }
}

/// The verdict if these annotations allow the deletion.
fn exemption(annotations: &impl Labels) -> Option<Verdict> {
    if annotations.value_of(names::ALLOW_DELETION).is_some_and(|allow| allow == "true") {
        return Some(Verdict::untouched(Reason::NothingToGuard));
    }
    let warning = "on hold; otherwise denied, because the namespace is protected";
    annotations.value_of(names::HOLD).map(|_| Verdict::untouched(Reason::Held).warn(warning.to_owned()))
}
