//! Decides how a StatefulSet is changed, and by which policy.

use crate::editor;
use crate::stateful_set;
use crate::stateful_set::template_of;
use serde_json::Value;
use serde_json::json;
use std::sync::Arc;

use guardian_objects::names;
use guardian_policy::opt_out::{self, is_out};
use guardian_policy::{Collect, Labels, Outdated, Policy};

use super::facts::{ClusterFacts, Settings};
use super::pin::{self, Before};
use super::review::{Review, Verb};
use super::shape::ShapeError;
use super::template::items;
use super::verdict::{Decision, Question, Reason, Verdict};
use super::{delay, fit, plan, record};
use guardian_objects::StatefulSet;

/// Decides how a StatefulSet is changed.
pub(super) fn judge(review: &Review<'_>, facts: &ClusterFacts, settings: &Settings) -> Verdict {
    rewrite(review, facts, settings).unwrap_or_else(|error| {
        // The webhook fails open: the API server validates what cannot be read here.
        Verdict::untouched(Reason::Unreadable).warn(format!("not guarded: {error}"))
    })
}

/// The question that the verdict about a new or changed template will most likely have.
pub(super) fn foresee(review: &Review<'_>, facts: &ClusterFacts) -> Option<Question> {
    let set = review.set().ok()??;
    let old = review.old_set().ok()?;
    let template = template_of(set)?;
    let old_template = old.and_then(template_of);
    if old.is_some_and(|old| old.is_deleted()) || old_template == Some(template) {
        return None;
    }
    // With another record, this is the second call for the same request, or the output of `guardian inject`.
    if record::text(template).is_some_and(|record| Some(record) != old_template.and_then(record::text)) {
        return None;
    }
    let (policy, _others) =
        facts.choose(&review.namespace, set.name(), &set.labels_as_written(), &set.annotations_as_written())?;
    let needs_limits = policy.collect == Collect::Agent
        || gets_default_priority(policy, facts)
        || items(template, "containers").any(plan::can_request_less);
    match (old, needs_limits) {
        (Some(_), true) => Some(Question::PoliciesAndLimits),
        (Some(_), false) => Some(Question::Policies),
        (None, true) => Some(Question::Limits),
        (None, false) => None,
    }
}

/// Its template, and its replicas if members have to leave first.
fn rewrite(review: &Review<'_>, facts: &ClusterFacts, settings: &Settings) -> Result<Verdict, RewriteError> {
    let old = review.old_set();
    let terminating = match &old {
        Ok(old) => old.is_some_and(|old| old.is_deleted()),
        // The metadata may be readable by itself.
        Err(_) => review.is_terminating(),
    };
    if terminating {
        return Ok(Verdict::untouched(Reason::Terminating));
    }
    let Some(set) = review.set()? else { return Ok(Verdict::untouched(Reason::NotOurs)) };
    let Some(template) = template_of(set) else { return Ok(Verdict::untouched(Reason::NotOurs)) };
    let old = old?;
    if review.verb == Verb::Update && old.is_none() {
        return Err(RewriteError::NoOldObject);
    }
    let mut verdict = rewrite_template(review, (old, set, template), facts, settings)?;
    if verdict.reason != Reason::TemplateUnchanged && stateful_set::lacks_partition(set) {
        complete_strategy(review, set, facts, &mut verdict);
    }
    // A merge leaves it beside the new type, and the API server would refuse that.
    if stateful_set::has_idle_partition(set) {
        verdict.patch.0.push(editor::remove(&["spec", "updateStrategy", "rollingUpdate"]));
        verdict.decision = Decision::Patched;
        verdict.changes.push("updateStrategy");
    }
    if let Some(old) = old {
        delay::scale_set(review, old, set, facts, &mut verdict);
    }
    Ok(verdict)
}

/// Without `rollingUpdate`, Kubernetes recreates pods from the old template while others have it, unless the highest ordinal always comes first. That is not
/// the order of a guarded update, nor that in which pods break.
fn complete_strategy(review: &Review<'_>, set: &StatefulSet, facts: &ClusterFacts, verdict: &mut Verdict) {
    let policy = facts.choose(&review.namespace, set.name(), &set.labels_as_written(), &set.annotations_as_written());
    if policy.is_some_and(|(policy, _others)| policy.update.is_some() || policy.unblocks) {
        verdict.patch.0.push(editor::add(&["spec", "updateStrategy", "rollingUpdate"], json!({"partition": 0})));
        verdict.decision = Decision::Patched;
        verdict.changes.push("updateStrategy");
    }
}

fn rewrite_template(
    review: &Review<'_>,
    (old, set, template): (Option<&StatefulSet>, &StatefulSet, &Value),
    facts: &ClusterFacts,
    settings: &Settings,
) -> Result<Verdict, RewriteError> {
    let old_template = old.and_then(template_of);
    if old_template == Some(template) {
        return Ok(Verdict::untouched(Reason::TemplateUnchanged));
    }
    let carried: Option<Value> = facts.carried.as_deref().and_then(|json| serde_json::from_str(json).ok());
    let before = if old.is_some() { old_template.map(Before::Stored) } else { carried.as_ref().map(Before::Carried) };

    let Guard { policy, waiting, warnings } = guard(review, set, facts);
    let rewrite = |policy| {
        pin::rewrite(template, before, set, policy, (&review.namespace, facts, settings)).map_err(RewriteError::Template)
    };
    let mut verdict = match policy.and_then(|policy| fit::Mismatch::of(policy, set)) {
        Some(mismatch) => mismatch.verdict(before, facts.policies.get(review.namespace.as_ref()), rewrite)?,
        None => fit::with_lint_errors(rewrite(policy)?, policy, set),
    };
    let is_written = matches!(verdict.reason, Reason::Injected | Reason::AlreadyInjected);
    let left_behind = old.and_then(stateful_set::revision_left_behind).filter(|_| is_written);
    if let Some((name, (stored, policy))) = left_behind.zip(old.zip(policy)) {
        verdict = reverted(template, stored, name, policy, facts).unwrap_or(verdict);
    }
    // An unapproved edit does not remove what was written while the policy was approved; only deleting the policy does.
    let stays = verdict.reason == Reason::NoPolicy || (verdict.reason == Reason::Removed && old.is_some());
    if policy.is_none() && stays {
        let is_removed = verdict.reason == Reason::Removed && !is_out(&set.annotations_as_written());
        let guarded_by = || old_template.filter(|_| is_removed).and_then(record::policy);
        if waiting.is_some() {
            verdict = Verdict::untouched(Reason::AwaitsApproval);
        } else if let Some(name) = guarded_by().filter(|name| is_unreadable(name, review, facts)) {
            let warning =
                format!("policy {name} is invalid, so the guardian's part of the pod template stays unchanged: fix the policy");
            verdict = Verdict::untouched(Reason::PolicyUnreadable).warn(warning);
        }
    }
    if verdict.reason == Reason::Restored && is_out(&set.annotations_as_written()) {
        let how = "removes the guardian's part with the next template change, such as `kubectl rollout restart`";
        verdict = verdict.warn(format!("{}: \"false\" {how}", names::INJECT));
    }
    verdict.policy = policy.or(waiting).map(Policy::version);
    verdict.warnings.extend(warnings);
    let is_doubtful = match policy {
        None => !is_out(&set.annotations_as_written()),
        // The policy may be part of the same `kubectl apply` as the changed template, and its old hooks would stay until the next change. Users wait more
        // often for a create, which trusts the snapshot.
        Some(_) => waiting.is_some() || (old.is_some() && matches!(verdict.reason, Reason::Injected | Reason::AlreadyInjected)),
    };
    verdict.question = match policy.and_then(|policy| question(policy, (verdict.reason, template), review, facts)) {
        next if !is_doubtful || facts.policies_asked => next,
        Some(Question::Limits) => Some(Question::PoliciesAndLimits),
        _ => Some(Question::Policies),
    };
    if left_behind.is_some() && facts.revisions.is_none() {
        verdict.question = Some(Question::Revisions);
    }
    Ok(verdict)
}

/// The verdict if the request takes an unfinished update back to the revision with this name.
fn reverted(template: &Value, stored: &StatefulSet, revision: &str, policy: &Policy, facts: &ClusterFacts) -> Option<Verdict> {
    let earlier = facts.revisions.iter().flatten().find(|earlier| earlier.name == revision)?.template.as_json();
    pin::returns_to(template, stored, earlier, policy)
}

/// Whether a policy of this name is stored but cannot be parsed: then it is not deleted.
fn is_unreadable(policy: &str, review: &Review<'_>, facts: &ClusterFacts) -> bool {
    facts.unreadable.get(review.namespace.as_ref()).is_some_and(|names| names.contains(policy))
}

/// A quota can forbid that class, so it needs the limits of the namespace.
fn gets_default_priority(policy: &Policy, facts: &ClusterFacts) -> bool {
    let exists = facts.priority_classes.as_ref().is_none_or(|known| known.contains(names::PRIORITY_CLASS));
    exists && policy.protect.priority_class_name.as_deref() == Some(names::PRIORITY_CLASS)
}

/// What else has to be known to write what a policy asks for.
fn question(
    policy: &Policy,
    (reason, template): (Reason, &Value),
    review: &Review<'_>,
    facts: &ClusterFacts,
) -> Option<Question> {
    let (template, wants_agent) = (template, policy.collect == Collect::Agent);
    // An agent that was left out stays out while the limits are unknown, although its obstacle may be gone by now.
    let may_gain_agent =
        wants_agent && reason == Reason::AlreadyInjected && review.verb == Verb::Update && plan::can_add_agent(template);
    let lacks_limits = (reason == Reason::Injected || may_gain_agent) && !facts.limits.contains_key(review.namespace.as_ref());
    if lacks_limits && wants_agent {
        return Some(Question::Limits);
    }
    let is_known = |class: &&String| facts.priority_classes.as_ref().is_none_or(|known| known.contains(*class));
    let class = policy.protect.priority_class_name.as_ref();
    let is_written = matches!(reason, Reason::Injected | Reason::AlreadyInjected);
    if is_written && gets_default_priority(policy, facts) && !facts.limits.contains_key(review.namespace.as_ref()) {
        return Some(Question::Limits);
    }
    let class = class.filter(|class| !is_known(class) && *class != names::PRIORITY_CLASS);
    // Without this answer the pods only reserve more, so it is asked last.
    let may_request_less = || lacks_limits && items(template, "containers").any(plan::can_request_less);
    class.map(|class| Question::PriorityClass(class.clone())).or_else(|| may_request_less().then_some(Question::Limits))
}

/// Which policy guards a StatefulSet.
struct Guard<'s> {
    policy: Option<&'s Policy>,
    /// An unapproved policy: a later edit of `policy`, or without that, the one that would guard the StatefulSet.
    waiting: Option<&'s Policy>,
    /// Warnings for the user.
    warnings: Vec<String>,
}

fn guard<'s>(review: &Review<'_>, set: &StatefulSet, facts: &'s ClusterFacts) -> Guard<'s> {
    let (labels, annotations) = (set.labels_as_written(), set.annotations_as_written());
    let namespace = review.namespace.as_ref();
    let approve = |name: &str| format!("run `guardian policy approve -n {namespace} {name}`");
    let Some((policy, others)) = facts.choose(namespace, set.name(), &labels, &annotations) else {
        let waiting = facts.choose_waiting(namespace, set.name(), &labels, &annotations);
        let named = annotations.value_of(names::POLICY).filter(|_| !is_out(&annotations));
        let warning = match (waiting, named) {
            (Some(Policy { name, .. }), _) => Some(format!(
                "not guarded: policy {name} is not approved: {}, or annotate it with {}",
                approve(name),
                names::APPROVE
            )),
            (None, Some(name)) => Some(format!(
                "not guarded: the annotation {} names {name}, but there is no valid policy with this name",
                names::POLICY
            )),
            (None, None) => {
                facts.choose(namespace, set.name(), &set.pod_labels(), &annotations).map(|(Policy { name, .. }, _)| {
                    format!(
                        "not guarded: policy {name} selects by labels that only the pods have: add them to the StatefulSet itself"
                    )
                })
            }
        };
        return Guard { policy: None, waiting, warnings: warning.into_iter().collect() };
    };
    let name = &policy.name;
    let others = match others.as_slice() {
        [] => None,
        [other] => Some((*other).to_owned()),
        [other, rest @ ..] => Some(format!("{other} and {} more", rest.len())),
    };
    let others = others.map(|others| {
        format!(
            "policy {name} applies, but this StatefulSet is also selected by {others}: name one in the annotation {}",
            names::POLICY
        )
    });
    let waiting = facts.waiting.get(namespace).and_then(|waiting| waiting.get(name)).map(Arc::as_ref);
    let edited = waiting.map(|_| {
        format!("the last edit of policy {name} is not approved, so revision {} stays active: {}", policy.revision, approve(name))
    });
    let elsewhere: [(&str, &dyn Labels); 3] = [
        ("a label", &labels),
        ("an annotation of the pod template", &set.pod_annotations()),
        ("a label of the pod template", &set.pod_labels()),
    ];
    let out = opt_out::in_vain(&annotations, elsewhere);
    let warnings = others.into_iter().chain(edited).chain(out).chain(policy.outdated().into_iter().flat_map(Outdated::sentences));
    Guard { policy: Some(policy), waiting, warnings: warnings.collect() }
}

/// Why a StatefulSet is left unchanged.
#[derive(Debug, thiserror::Error)]
enum RewriteError {
    #[error("the StatefulSet cannot be read: {0}")]
    Set(#[from] ShapeError),
    #[error("the pod template cannot be read: {0}")]
    Template(#[source] ShapeError),
    #[error("the request does not contain the old object")]
    NoOldObject,
}
