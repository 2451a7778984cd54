//! Guards: denies the scaling and the deletions that the policy forbids or that would lose data, and changes that the data cannot follow.
//!
//! Only the stored object counts, so that a request cannot bypass a guard by removing the label that selects the policy. The
//! exception is the hold, which is also read from the new object: a user who may write it there could have written it before.

use crate::stateful_set;
use guardian_objects::Object;
use guardian_objects::gitops::GitOps;
use std::collections::BTreeMap;

use guardian_objects::gitops::Advice;
use guardian_objects::names;
use guardian_objects::retention::{WHEN_DELETED, deletes_claims};
use guardian_policy::opt_out::is_out;
use guardian_policy::{Deletion, Labels, Policy};
use jiff::Timestamp;

use super::data_change::{self, DataChange};
use super::facts::{ClusterFacts, StoredObject};
use super::refusal::Refusal;
use super::review::{Review, Verb};
use super::scaling::Scaling;
use super::shape::ShapeError;
use super::verdict::{Decision, Question, Reason, Verdict};
use super::{blocked_start, deletion, fit, protection, recreation};

/// These users delete what another deletion left behind, which was decided before. If the flag
/// `--use-service-account-credentials` of the controller manager is off, all of its controllers use its own name.
const COLLECTORS: [&str; 3] = [
    "system:serviceaccount:kube-system:generic-garbage-collector",
    "system:serviceaccount:kube-system:namespace-controller",
    "system:kube-controller-manager",
];
/// Annotations that switch guards, with their names in the audit trail.
const SWITCHES: [(&str, &str); 5] = [
    (names::HOLD, "hold"),
    (names::ALLOW_DELETION, "allow-deletion"),
    (names::ALLOW_DATA_CHANGE, "allow-data-change"),
    (names::INJECT, "inject"),
    (names::POLICY, "policy"),
];

/// Decides whether a StatefulSet may be scaled or deleted.
pub(super) fn judge(review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Verdict {
    let request = match Request::read(review) {
        Ok(request) => request,
        // The webhook fails open: the API server validates what cannot be read here.
        Err(error) => return Verdict::untouched(Reason::Unreadable).warn(format!("not checked against the policy: {error}")),
    };
    let verdict = request.judge(review, facts, now);
    let may_lose_claims = request.loses_claims && matches!(verdict.reason, Reason::NothingToGuard | Reason::NoPolicy);
    let verdict = match may_lose_claims.then(|| protection::owner_of_claims(review, facts)) {
        Some(denied) if denied.decision != Decision::Allowed => denied,
        Some(Verdict { question: question @ Some(_), .. }) => Verdict { question, ..verdict },
        _ => verdict,
    };
    let for_data = (verdict.decision == Decision::Allowed).then(|| request.judge_template(review, facts, now)).flatten();
    let mut verdict = match for_data {
        Some(for_data) if for_data.decision == Decision::Allowed => {
            Verdict { question: for_data.question.clone().or(verdict.question), ..for_data }
        }
        for_data => for_data.unwrap_or(verdict),
    };
    // Switching a guard on or off is always recorded, whatever the decision.
    verdict.changes = request.switches();
    if verdict.reason == Reason::NothingToGuard && !verdict.changes.is_empty() {
        verdict.reason = Reason::SwitchChanged;
    }
    verdict
}

/// Never denies anything; records when a namespace is enabled, disabled, put on hold, released, or allowed to be deleted.
pub(super) fn namespace(review: &Review<'_>) -> Verdict {
    let (Ok(old), Ok(Some(new))) = (review.old_object(), review.object()) else {
        return Verdict::untouched(Reason::Unreadable);
    };
    // A new namespace had none of these before.
    let enabled =
        old.and_then(Object::labels_as_written).value_of(names::ENABLED) != new.labels_as_written().value_of(names::ENABLED);
    let annotated =
        |key| old.and_then(Object::annotations_as_written).value_of(key) != new.annotations_as_written().value_of(key);
    let all = [(enabled, "enabled"), (annotated(names::HOLD), "hold"), (annotated(names::ALLOW_DELETION), "allow-deletion")];
    let changes: Vec<_> = all.into_iter().filter_map(|(is, word)| is.then_some(word)).collect();
    let reason = if changes.is_empty() { Reason::NothingToGuard } else { Reason::SwitchChanged };
    Verdict { changes, ..Verdict::untouched(reason) }
}

/// Whether the policy forbids to lower the replicas to this number. Zero is a shutdown, at which no member leaves: only a minimum of one forbids it, because
/// that would forbid nothing otherwise.
pub(super) fn is_too_few(policy: &Policy, replicas: i64) -> bool {
    let min = policy.protect.min_replicas.map_or(0, i64::from);
    replicas < min && (replicas > 0 || min == 1)
}

/// What is requested.
struct Request {
    /// Name of the StatefulSet. If a collection is deleted, only the object contains it.
    name: String,
    act: Act,
    /// The stored StatefulSet; `None` if the request does not contain it.
    stored: Option<StoredObject>,
    /// The new annotations; `None` if the request does not change the object's metadata.
    annotations: Option<BTreeMap<String, String>>,
    /// Whether the PVCs are deleted with the StatefulSet.
    loses_claims: bool,
    /// Whether `spec.ordinals.start` changes while there are pods.
    renumbers: bool,
}

#[derive(Clone, Copy)]
enum Act {
    Scale { from: i64, to: i64 },
    Delete,
}

impl Request {
    fn read(review: &Review<'_>) -> Result<Self, GuardError> {
        let old = review.old_set()?.ok_or(GuardError::NoObject)?;
        let name = old.name().to_owned();
        if review.verb == Verb::Delete {
            let loses_claims = review.old_set()?.is_some_and(|set| deletes_claims(set, WHEN_DELETED));
            return Ok(Self {
                name,
                act: Act::Delete,
                stored: Some(stateful_set::stored_object(old)),
                annotations: None,
                loses_claims,
                renumbers: false,
            });
        }
        let new = review.set()?.ok_or(GuardError::NoObject)?;
        if review.subresource.is_some() {
            let (name, act) = (
                review.name.clone().into_owned(),
                Act::Scale { from: stateful_set::of_scale(old), to: stateful_set::of_scale(new) },
            );
            return Ok(Self { name, act, stored: None, annotations: None, loses_claims: false, renumbers: false });
        }
        let act = Act::Scale { from: old.replicas().into(), to: new.replicas().into() };
        let renumbers = old.replicas() > 0 && old.first_ordinal() != new.first_ordinal();
        Ok(Self {
            name,
            act,
            stored: Some(stateful_set::stored_object(old)),
            annotations: Some(stateful_set::stored_object(new).annotations),
            loses_claims: false,
            renumbers,
        })
    }

    fn judge(&self, review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Verdict {
        let has_basic_policy =
            || facts.policies.get(review.namespace.as_ref()).is_some_and(|all| all.values().any(|policy| policy.is_basic()));
        let is_harmless = |from, to| to == from || to > from && (from == 0 || !has_basic_policy());
        if matches!(self.act, Act::Scale { from, to } if is_harmless(from, to)) && !self.renumbers {
            return Verdict::untouched(Reason::NothingToGuard);
        }
        let stored = match self.stored.as_ref().map_or_else(|| facts.set(&review.namespace, &self.name), Ok) {
            Ok(stored) => stored,
            Err(unknown) => {
                return unknown.warn(format!("not checked against the policy: StatefulSet {} could not be read", self.name));
            }
        };
        if stored.terminating {
            return Verdict::untouched(Reason::Terminating);
        }
        let deletion = matches!(self.act, Act::Delete);
        // What it removes has left already.
        if !deletion && names::is_controller(&review.user) {
            return Verdict::untouched(Reason::Exempt);
        }
        if deletion && (COLLECTORS.contains(&review.user.as_ref()) || review.orphans()) {
            return Verdict::untouched(Reason::Exempt);
        }
        let Some((policy, _others)) = facts.choose(&review.namespace, &self.name, &stored.labels, &stored.annotations) else {
            let mut verdict = Verdict::untouched(Reason::NoPolicy);
            verdict.question = (!is_out(&stored.annotations)).then_some(Question::Policies);
            return verdict;
        };
        if fit::is_kept_out(policy, stored) {
            return Verdict::untouched(Reason::NoPolicy);
        }
        let namespace = facts.namespaces.get(review.namespace.as_ref());
        let by_policy = self.denial(policy, stored, review).map(|(reason, message)| Refusal::Deny(reason, message));
        let mut verdict = match by_policy.or_else(|| self.loss(policy, stored, review, facts, now).err()) {
            Some(Refusal::Deny(Reason::DeletesData, _)) if namespace.is_some_and(|it| deletion::is_allowed(&it.annotations)) => {
                Verdict::untouched(Reason::NothingToGuard)
            }
            Some(Refusal::Deny(reason, message)) => self.deny((reason, message), stored, namespace),
            // The selector of the pods comes with the stored StatefulSet.
            Some(Refusal::Ask(question @ Question::Members(_))) => {
                let asked = facts.set(&review.namespace, &self.name).map_or_else(|unknown| unknown.question, |_| Some(question));
                Verdict { question: asked, ..Verdict::untouched(Reason::NothingToGuard) }
            }
            Some(Refusal::Ask(question)) => Verdict { question: Some(question), ..Verdict::untouched(Reason::NothingToGuard) },
            None => Verdict::untouched(Reason::NothingToGuard),
        };
        verdict.policy = Some(policy.version());
        verdict
    }

    /// Checks for the losses that no key of the policy has to name.
    fn loss(
        &self,
        policy: &Policy,
        stored: &StoredObject,
        review: &Review<'_>,
        facts: &ClusterFacts,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let namespace = review.namespace.as_ref();
        let Act::Scale { from, to } = self.act else {
            return review.old_set().ok().flatten().map_or(Ok(()), |set| deletion::check(set, namespace, policy, facts, now));
        };
        let set =
            if review.subresource.is_some() { stored.whole.as_deref().cloned() } else { review.set().ok().flatten().cloned() };
        let (Some(mut set), Ok(from), Ok(to)) = (set, u32::try_from(from), u32::try_from(to)) else { return Ok(()) };
        set.declared_replicas_mut().set(to);
        let scaling = Scaling { set: &set, from, namespace, policy, facts };
        if self.renumbers { scaling.check_first_ordinal() } else { scaling.check() }
    }

    /// The verdict about a template that may not fit the data, that would stop all pods at once, or whose pods would not start.
    fn judge_template(&self, review: &Review<'_>, facts: &ClusterFacts, now: Timestamp) -> Option<Verdict> {
        let stored = self.stored.as_ref().filter(|stored| !stored.terminating)?;
        let (policy, _others) = facts.choose(&review.namespace, &self.name, &stored.labels, &stored.annotations)?;
        let for_data = data_change::of(review, facts, policy, now).map(|change| self.about_data(change, stored, review, facts));
        let is_denied = for_data.as_ref().is_some_and(|verdict| verdict.decision != Decision::Allowed);
        let stops_all = recreation::denial(review, policy).map(|message| (Reason::StopsAllPods, message));
        let cannot_start = || blocked_start::denial(review, policy).map(|message| (Reason::InitCannotRun, message));
        let for_pods = stops_all.or_else(cannot_start).filter(|_| !is_denied).map(|denial| {
            let denied = self.deny(denial, stored, facts.namespaces.get(review.namespace.as_ref()));
            // A policy that allows it may have been applied a moment ago.
            Verdict { question: denied.question.clone().or((!facts.policies_asked).then_some(Question::Policies)), ..denied }
        });
        let verdict = for_pods.or(for_data).filter(|_| !fit::is_kept_out(policy, stored))?;
        Some(Verdict { policy: Some(policy.version()), ..verdict })
    }

    fn about_data(&self, change: DataChange, stored: &StoredObject, review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
        let allowed = Verdict::untouched(Reason::NothingToGuard);
        match change {
            DataChange::Risky(warnings) => warnings.into_iter().fold(allowed, Verdict::warn),
            DataChange::Harms(message) => {
                let denied =
                    self.deny((Reason::DataCannotFollow, message), stored, facts.namespaces.get(review.namespace.as_ref()));
                Verdict {
                    question: denied.question.clone().or(facts.revisions.is_none().then_some(Question::Revisions)),
                    ..denied
                }
            }
            DataChange::NeedsLedger(meanwhile) => Verdict {
                question: Some(Question::Ledger(self.name.clone())),
                ..meanwhile.map_or(allowed, |change| self.about_data(*change, stored, review, facts))
            },
        }
    }

    /// Why the policy forbids the request.
    fn denial(&self, policy: &Policy, stored: &StoredObject, review: &Review<'_>) -> Option<(Reason, String)> {
        let (set, name) = (&self.name, &policy.name);
        match self.act {
            Act::Scale { .. } if self.renumbers && stored.guarded && policy.hooks.leave.is_some() => {
                let message = format!(
                    "changing `spec.ordinals.start` of StatefulSet {set} would remove members without the `leave` hook of policy {name}: \
                     keep it. To do it yourself, remove those members with the database's own tools, and make the change with the \
                     annotation {}",
                    names::HOLD
                );
                Some((Reason::FirstOrdinalChanged, message))
            }
            Act::Scale { from, to } => {
                let min = policy.protect.min_replicas.unwrap_or_default();
                (to < from && is_too_few(policy, to)).then(|| {
                    let message = format!(
                        "policy {name} requires at least {min} replicas of StatefulSet {set}: request {min} or more, or first \
                         lower `protect.minReplicas` in the policy"
                    );
                    (Reason::BelowMinReplicas, message)
                })
            }
            Act::Delete => {
                (policy.protect.deletion == Deletion::Deny && !deletion::is_allowed(&stored.annotations)).then(|| {
                    let gitops = review.old_object().ok().flatten().and_then(GitOps::of);
                    let annotate = Advice { gitops, namespace: &review.namespace, set }.annotate_for_now(names::ALLOW_DELETION, "true");
                    let message = format!(
                        "policy {name} denies the deletion of StatefulSet {set}: first run {annotate}, or keep its pods with --cascade=orphan"
                    );
                    (Reason::DeletionDenied, message)
                })
            }
        }
    }

    /// Denies, unless the StatefulSet or its namespace is on hold, or the namespace is being deleted. The namespace is fetched only now
    /// because only a denial depends on it; an unknown namespace exempts nothing.
    fn deny(&self, (reason, message): (Reason, String), stored: &StoredObject, namespace: Option<&StoredObject>) -> Verdict {
        let annotations = self.annotations.as_ref().unwrap_or(&stored.annotations);
        if names::is_held(annotations) || namespace.is_some_and(|namespace| names::is_held(&namespace.annotations)) {
            return Verdict::untouched(Reason::Held).warn(format!("on hold; otherwise denied: {message}"));
        }
        if namespace.is_some_and(|namespace| namespace.terminating) {
            return Verdict::untouched(Reason::Terminating);
        }
        let mut verdict = Verdict::deny(reason, 403, message);
        verdict.question = namespace.is_none().then_some(Question::Namespace);
        verdict
    }

    /// The switches that the request changes.
    fn switches(&self) -> Vec<&'static str> {
        let (Some(old), Some(new)) = (&self.stored, &self.annotations) else { return Vec::new() };
        let changed = SWITCHES.iter().filter(|(key, _)| old.annotations.get(*key) != new.get(*key));
        changed.map(|(_, word)| *word).collect()
    }
}

/// Why a request cannot be judged.
#[derive(Debug, thiserror::Error)]
enum GuardError {
    #[error("the object cannot be read: {0}")]
    Whole(#[from] serde_json::Error),
    #[error("the object cannot be read: {0}")]
    Set(#[from] ShapeError),
    #[error("the request lacks the object or the old object")]
    NoObject,
}
