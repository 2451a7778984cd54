//! The state of a StatefulSet with respect to its policy: what was written into it, what would be written now, and what waits for
//! its next template change.
//!
//! Nothing is computed a second time here: [`judge`] is asked, as the API server asks the webhook, what it would do with a change that only
//! affects the template's restart mark, which is what `kubectl rollout restart` sets.

mod change;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use change::Change;
use guardian_hook::protocol::{Installed, SPEC_VARIABLE};
use guardian_objects::{StatefulSet, names};
use guardian_policy::Policy;
use guardian_recognition::PreStop;
use json_patch::Patch;
use serde::Serialize;
use serde_json::{Value, json};

use crate::{ClusterFacts, Decision, InjectionRecord, Reason, Review, ReviewError, Settings, Verdict, in_place};

/// The annotation that `kubectl rollout restart` sets in a template.
const RESTARTED: &str = "kubectl.kubernetes.io/restartedAt";

/// The state of a StatefulSet with respect to its policy.
#[derive(Clone, Debug, Default)]
pub struct GuardStatus {
    /// The state, as one word.
    pub state: State,
    /// Why it is unknown, if it is [`State::Unreadable`].
    pub error: String,
    /// Name and revision of the policy in force that guards it.
    pub policy: Option<(String, String)>,
    /// Name and revision of the policy that would guard it once it is approved. Then no policy is in force.
    pub awaits: Option<(String, String)>,
    /// What was written into its template. If nothing waits, it names the policy in force, whose part for templates is the same.
    pub record: Option<InjectionRecord>,
    /// Why the StatefulSet is on hold, if it is.
    pub hold: Option<String>,
    /// Whether an annotation excludes the StatefulSet from all policies.
    pub is_excluded: bool,
    /// What its next template change writes, field by field. If it awaits an approval: the first change after that.
    pub next: Vec<Change>,
    /// Which hook in its template has a known fault that the next template change removes.
    pub harmful_hook: Option<String>,
    /// Why its running pods cannot be guarded in place, as a clause, if it is [`State::Unguarded`].
    pub obstacle: Option<String>,
    /// The warnings that its owner gets then.
    pub warnings: Vec<String>,
    /// The StatefulSet after its next template change, without the restart mark.
    pub after: StatefulSet,
}

/// The state of a StatefulSet with respect to its policy, as one word.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub enum State {
    /// The state cannot be determined.
    #[default]
    Unreadable,
    /// Its namespace is not enabled, so nothing is written into the template, whatever its policies say.
    NotEnabled,
    /// The template contains what the policy in force wants.
    Guarded,
    /// The next template change writes another revision, or this one in another form.
    Pending,
    /// The controller guards its running pods. The next template change writes the guardian's part.
    InPlace,
    /// A policy guards it, but nothing is written: it was admitted before the policy, or while the webhook was down.
    Unguarded,
    /// A policy guards it, but cannot be applied to it.
    NotApplicable,
    /// The policy that selects it is not approved: nothing is written, and what was written stays.
    AwaitsApproval,
    /// No policy guards it any more. Its next template change removes what was written.
    Leaving,
    /// No policy guards it.
    NoPolicy,
}

/// Why the state of a StatefulSet cannot be determined.
#[derive(Debug, thiserror::Error)]
pub enum GuardStatusError {
    /// It cannot be put into a review.
    #[error(transparent)]
    Review(#[from] ReviewError),
    /// It is not a valid StatefulSet.
    #[error("{0}")]
    Unreadable(String),
    /// The patch does not fit.
    #[error("the patch does not fit: {0}")]
    Patch(#[from] json_patch::PatchError),
}

/// Decides about `object` as the webhook does when it is created, or updated if `old` is stored.
///
/// # Errors
/// If the object cannot be put into a review.
pub fn dry_run(
    object: &StatefulSet,
    old: Option<&StatefulSet>,
    namespace: &str,
    facts: &ClusterFacts,
    settings: &Settings,
) -> Result<Verdict, ReviewError> {
    let request = json!({
        "kind": {"group": "apps", "version": "v1", "kind": "StatefulSet"},
        "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"},
        "operation": if old.is_some() { "UPDATE" } else { "CREATE" },
        "name": object.name_of_any_type(),
        "object": object,
        "oldObject": old,
    });
    Ok(crate::judge(&Review::parse(&review(namespace, request))?, facts, settings))
}

/// A request in a namespace, as the API server sends it to the webhook.
pub fn review(namespace: &str, mut request: Value) -> String {
    if let Some(members) = request.as_object_mut() {
        members.extend([("uid".to_owned(), json!("offline")), ("namespace".to_owned(), json!(namespace))]);
    }
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}).to_string()
}

/// Applies the patch of `verdict` to `object`.
///
/// # Errors
/// If the patch does not fit, which would be a bug.
pub fn patched(object: &StatefulSet, verdict: &Verdict) -> Result<StatefulSet, GuardStatusError> {
    apply(&verdict.patch, object)
}

/// The StatefulSet without the guardian's part.
///
/// # Errors
/// If that cannot be removed, which would be a bug.
pub fn ejected(set: &StatefulSet) -> Result<StatefulSet, GuardStatusError> {
    apply(&crate::eject(set), set)
}

fn apply(patch: &Patch, object: &StatefulSet) -> Result<StatefulSet, GuardStatusError> {
    let mut json = object.as_json().clone();
    json_patch::patch(&mut json, patch)?;
    Ok(StatefulSet::from_json(json))
}

/// What a new StatefulSet would get, field by field.
///
/// # Errors
/// If it is not a valid StatefulSet.
pub fn of_new(
    set: &StatefulSet,
    namespace: &str,
    facts: &ClusterFacts,
    settings: &Settings,
) -> Result<GuardStatus, GuardStatusError> {
    let verdict = dry_run(set, None, namespace, facts, settings)?;
    guard(set, set, verdict, facts, namespace)
}

/// Whether a policy can guard the running pods of a StatefulSet. The webhook has to be willing to write that policy into its template.
#[must_use]
pub fn fits_in_place(set: &StatefulSet, policy: Arc<Policy>) -> bool {
    // Once the template has the guardian's part, it no longer describes the old pods.
    if record(set).is_none() && in_place::obstacle(set, &policy).is_some() {
        return false;
    }
    let facts = facts(set.namespace(), [(policy.name.clone(), policy)].into());
    let status = of_stored(set, set.namespace(), &facts, &Settings { image: String::new() });
    status.is_ok_and(|status| matches!(status.state, State::Unguarded | State::InPlace | State::Guarded | State::Pending))
}

/// The state of a stored StatefulSet.
///
/// # Errors
/// If it is not a valid StatefulSet.
pub fn of_stored(
    set: &StatefulSet,
    namespace: &str,
    facts: &ClusterFacts,
    settings: &Settings,
) -> Result<GuardStatus, GuardStatusError> {
    let mut restarted = set.clone();
    let before = swap_restart_mark(&mut restarted, Some(json!("rehearsed")));
    let verdict = dry_run(&restarted, Some(set), namespace, facts, settings)?;
    let awaits = verdict.reason == Reason::AwaitsApproval;
    let mut told = guard(&restarted, set, verdict, facts, namespace)?;
    if awaits {
        let approved = ClusterFacts { policies: facts.waiting.clone(), waiting: BTreeMap::new(), ..facts.clone() };
        let verdict = dry_run(&restarted, Some(set), namespace, &approved, settings)?;
        let mut once = guard(&restarted, set, verdict, &approved, namespace)?;
        once.awaits = once.policy.take();
        once.state = State::AwaitsApproval;
        once.warnings.splice(0..0, told.warnings);
        told = once;
    }
    swap_restart_mark(&mut told.after, before);
    Ok(told)
}

fn guard(
    object: &StatefulSet,
    set: &StatefulSet,
    verdict: Verdict,
    facts: &ClusterFacts,
    namespace: &str,
) -> Result<GuardStatus, GuardStatusError> {
    if verdict.reason == Reason::Unreadable || matches!(verdict.decision, Decision::Denied { .. }) {
        return Err(GuardStatusError::Unreadable(verdict.warnings.join("; ")));
    }
    let mut record = record(set);
    let policy = verdict.policy.clone();
    let policies = facts.policies.get(namespace);
    let in_force = policy.as_ref().and_then(|(name, _)| policies?.get(name)).map(AsRef::as_ref);
    let mut next = change::changes(object.as_json(), &verdict.patch, in_force)?;
    // The record also changes with an edit that concerns only the controller. That is nothing to wait for.
    let is_same = record.is_some() && next.iter().all(Change::is_of_the_record);
    if is_same {
        next.clear();
    }
    let state = match (&policy, &record, is_same || verdict.patch.is_empty()) {
        (None, None, _) => State::NoPolicy,
        (None, Some(_), _) => State::Leaving,
        (Some(_), _, _) if verdict.reason == Reason::NotApplicable => State::NotApplicable,
        (Some(_), Some(_), true) => State::Guarded,
        (Some(_), None, true) => State::NotApplicable,
        (Some(_), Some(_), false) if verdict.reason == Reason::Removed => State::NotApplicable,
        (Some(_), Some(_), false) => State::Pending,
        (Some(_), None, false) if in_place::is_marked(set) => State::InPlace,
        (Some(_), None, false) => State::Unguarded,
    };
    if let (State::Guarded, Some((name, revision)), Some(record)) = (state, &policy, &mut record) {
        record.policy = name.clone();
        record.revision = revision.clone();
    }
    let harmful_hook = match in_force {
        Some(policy) if state == State::Pending => installed(set).and_then(|installed| policy.harm_in_template(&installed)),
        _ => None,
    };
    let obstacle = match in_force {
        Some(policy) if state == State::Unguarded => in_place::obstacle(set, policy),
        _ => None,
    };
    Ok(GuardStatus {
        state,
        obstacle,
        error: String::new(),
        next,
        after: if is_same { object.clone() } else { patched(object, &verdict)? },
        hold: set.annotation(names::HOLD).map(str::to_owned),
        is_excluded: guardian_policy::opt_out::is_out(&set.annotations()),
        policy,
        awaits: None,
        harmful_hook,
        record,
        warnings: verdict.warnings,
    })
}

impl GuardStatus {
    /// What pods that are guarded in place still lack, as the beginning of a sentence.
    fn missing_in_place(&self) -> String {
        let named = [
            ("hooks.init", "the check before each start"),
            ("hooks.preStop", "preStop"),
            ("protect.priorityClassName", "the priority"),
        ];
        let is_written = |key: &str| self.next.iter().any(|change| change.key == Some(key));
        let missing = Vec::from_iter(named.into_iter().filter(|(key, _)| is_written(key)).map(|(_, name)| name));
        match missing.split_last() {
            None => "They get the runner from their template".to_owned(),
            Some((only, [])) => format!("They get {only}"),
            Some((last, others)) => format!("They get {} and {last}", others.join(", ")),
        }
    }

    /// Why it is in this state, in one sentence for the user.
    #[must_use]
    pub fn because(&self) -> String {
        let own = self.record.as_ref();
        let next = "with the next template change, such as `kubectl rollout restart`";
        match self.state {
            State::Unreadable => self.error.clone(),
            State::NotEnabled if own.is_some() => {
                "the namespace is not enabled; what was written into the template stays until `guardian unguard`".to_owned()
            }
            State::NotEnabled => "the namespace is not enabled".to_owned(),
            State::Guarded => String::new(),
            State::Pending => match (own, &self.policy) {
                (Some(own), Some((name, _))) if own.policy != *name => {
                    format!("policy {name} applies now, {} did before: takes effect {next}", own.policy)
                }
                (Some(own), Some((_, revision)))
                    if own.revision != *revision && !self.next.iter().all(Change::is_of_the_guardian) =>
                {
                    format!("the policy was edited: takes effect {next}")
                }
                _ if change::are_for_another_template(&self.next) => {
                    format!(
                        "the template was changed while the webhook did not answer in time, so the guardian's part is \
                         outdated: it is updated {next}"
                    )
                }
                _ => format!(
                    "this version of the guardian writes the policy differently, or the template was changed: takes effect \
                     {next}"
                ),
            },
            State::InPlace => format!("its running pods are guarded. {} {next}", self.missing_in_place()),
            State::Unguarded => format!("applied before its policy, or while the webhook was down: it will be guarded {next}"),
            State::NotApplicable => self.warnings.first().cloned().unwrap_or_else(|| "the policy cannot be applied".to_owned()),
            State::AwaitsApproval => self.warnings.first().cloned().unwrap_or_else(|| "its policy is not approved".to_owned()),
            State::Leaving => {
                format!("no policy guards it any more: the guardian's part is removed {next}, or by `guardian unguard`")
            }
            State::NoPolicy if self.is_excluded => format!("the annotation {} excludes it from all policies", names::INJECT),
            State::NoPolicy => "no policy selects it".to_owned(),
        }
    }
}

/// What was written into the template of the StatefulSet; `None` if there is no valid record.
#[must_use]
pub fn record(set: &StatefulSet) -> Option<InjectionRecord> {
    serde_json::from_str(set.template().annotation(names::INJECTED)?).ok()
}

/// The name of the policy that guards a StatefulSet, through its template or in place.
#[must_use]
pub fn guarding_policy(set: &StatefulSet) -> Option<String> {
    record(set).map(|record| record.policy).or_else(|| set.annotation(names::IN_PLACE).map(str::to_owned))
}

/// Whether a StatefulSet has the guardian's part in its template, or is guarded in place.
#[must_use]
pub fn is_guarded(set: &StatefulSet) -> bool {
    guarding_policy(set).is_some()
}

/// The hooks in the template of a guarded StatefulSet.
fn installed(set: &StatefulSet) -> Option<Installed> {
    let init = set.pod_spec().init_containers().iter().find(|container| container.name() == names::INIT)?;
    let spec = init.env().iter().find(|variable| variable.name() == SPEC_VARIABLE)?;
    Installed::decode(spec.value()?.as_bytes()).ok()
}

/// Sets or removes the restart mark of the template, and returns the previous one.
fn swap_restart_mark(set: &mut StatefulSet, mark: Option<Value>) -> Option<Value> {
    set.template_mut().get()?.swap_annotation(RESTARTED, mark)
}

/// A snapshot with only the policies of one namespace. Every PriorityClass is assumed to exist.
#[must_use]
pub fn facts(namespace: &str, policies: BTreeMap<String, Arc<Policy>>) -> ClusterFacts {
    ClusterFacts { policies: BTreeMap::from([(namespace.to_owned(), policies)]), ..ClusterFacts::default() }
}

/// What the `preStop` handlers of a StatefulSet do, including one that the guardian's handler has taken over.
#[must_use]
pub fn pre_stop(set: &StatefulSet) -> PreStop {
    let in_template = PreStop::of(set);
    if in_template != PreStop::Guardian {
        return in_template;
    }
    ejected(set).map_or(in_template, |own| PreStop::of(&own).max(in_template))
}
