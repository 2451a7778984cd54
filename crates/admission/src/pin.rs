//! Pinning: what was written into a template stays unchanged until the user changes the template.
//!
//! [`strip`] removes the guardian's part with the help of the template's [`InjectionRecord`]; comparing two stripped templates shows whether the *user*
//! changed anything.

use crate::editor;
use crate::in_place;
use crate::json::Lookup as _;
use crate::stateful_set;
use guardian_objects::names;
use guardian_policy::Policy;
use json_patch::Patch;
use serde_json::Value;

use super::allowance::Allowance;
use super::editor::PatchBuilder;
use super::facts::{ClusterFacts, Settings};
use super::plan::{self, Agent, Context, Plan};
use super::record::{InjectionRecord, ScalarPath, complete, record};
use super::shape::{self, ShapeError};
use super::strip::{drop_empties, strip};
use super::template::{has_ours, is_named, is_our_init, items};
use super::verdict::{Reason, Verdict};
use guardian_objects::StatefulSet;

/// The path of the template in a StatefulSet.
const TEMPLATE: &[&str] = &["spec", "template"];

/// The template that the user's pods have, to which a new one is compared.
#[derive(Clone, Copy)]
pub(super) enum Before<'a> {
    /// That of the stored StatefulSet. The new one may have been merged into it, so it may contain what was written there.
    Stored(&'a Value),
    /// That of the pods which a new StatefulSet takes over.
    Carried(&'a Value),
}

/// Decides how the `new` template is changed, given that it differs from the one before.
///
/// # Errors
/// If one of them is not a pod template, as far as it is read.
pub(super) fn rewrite(
    new: &Value,
    before: Option<Before<'_>>,
    set: &StatefulSet,
    policy: Option<&Policy>,
    (namespace, facts, settings): (&str, &ClusterFacts, &Settings),
) -> Result<Verdict, ShapeError> {
    shape::TEMPLATE.check(new)?;
    let new_record = record(new);
    let mut merged = None;
    let mut used_allowance = None;
    if let Some(Before::Stored(old) | Before::Carried(old)) = before {
        shape::TEMPLATE.check(old)?;
        let old_record = record(old);
        if let Some(verdict) = stays((new, new_record.as_ref()), (old, old_record.as_ref())) {
            return Ok(verdict);
        }
        used_allowance = old_record.as_ref().and_then(|record| record.allowed.clone());
        merged = old_record.filter(|_| matches!(before, Some(Before::Stored(_))));
    }
    let record = new_record.as_ref().or(merged.as_ref());
    let mut user = strip(new, record);
    keep_periods(&mut user, new, record, set);
    let limits = facts.limits.get(namespace);
    let allowance = &Allowance::of(set, used_allowance);
    let context = |policy| {
        let agent = Agent::of(new, record, policy);
        let init_resources =
            items(new, "initContainers").find(|init| is_named(init, names::INIT)).and_then(|init| init.get("resources"));
        let class = new.get("spec").and_then(|spec| spec.get("priorityClassName")?.as_str());
        let has_default_priority = class.is_some_and(|class| class == names::PRIORITY_CLASS);
        Context { template: &user, set, policy, limits, agent, init_resources, has_default_priority, allowance, facts, settings }
    };
    let plan = policy.map(|policy| plan::make(&context(policy)));
    if let Some(present) = &new_record
        && plan.as_ref().and_then(Plan::record) == Some(present)
        && complete(new, present)
    {
        return Ok(Verdict {
            warnings: plan.map(|p| p.warnings).unwrap_or_default(),
            ..Verdict::untouched(Reason::AlreadyInjected)
        });
    }
    Ok(apply(new, &user, record, plan))
}

/// A startup probe with a period of 1 s may have it from the guardian or from the user. [`strip`] takes it for the guardian's.
fn keep_periods(user: &mut Value, new: &Value, record: Option<&InjectionRecord>, set: &StatefulSet) {
    for (at, container) in items(new, "containers").enumerate() {
        let Some(name) = container.get("name").and_then(Value::as_str) else { continue };
        let ours = record.and_then(|record| record.scalars.get(&ScalarPath::StartupProbe(name.to_string())));
        let is_merged = ours.is_some_and(|scalar| scalar.was.is_null());
        let Some(period) = container.at(&["startupProbe", "periodSeconds"]).filter(|_| is_merged) else { continue };
        let probe = user.at_mut(&["spec", "containers", &at.to_string(), "startupProbe"]).and_then(Value::as_object_mut);
        if let Some(probe) = probe.filter(|_| stateful_set::states_period(set, name)) {
            probe.insert("periodSeconds".to_owned(), period.clone());
        }
    }
}

/// The verdict if the user has changed nothing in the template; `None` if the guardian's part has to be planned anew.
fn stays(
    (new, new_record): (&Value, Option<&InjectionRecord>),
    (before, old_record): (&Value, Option<&InjectionRecord>),
) -> Option<Verdict> {
    if new == before {
        return Some(Verdict::untouched(Reason::TemplateUnchanged));
    }
    if let Some(record) = new_record.filter(|_| new_record != old_record) {
        // `guardian inject` writes the same with another record, because it does not know the API server's defaults.
        if old_record.is_some() && without_record(new) == without_record(before) {
            return Some(restored(before));
        }
        return complete(new, record).then(|| Verdict::untouched(Reason::PinnedByRecord));
    }
    // A manifest that replaces the template lacks the annotation of an earlier restart. A merge keeps it, unless the user removes it.
    let is_manifest = new_record.is_none() && old_record.is_some();
    let is_same = |record: Option<&InjectionRecord>| {
        let (new, before) = (strip(new, record), strip(before, record));
        new == before || is_manifest && new == without_restart(before)
    };
    if !is_same(old_record) && !old_record.and_then(InjectionRecord::with_defaults).is_some_and(|record| is_same(Some(&record))) {
        return None;
    }
    let mut verdict = restored(before);
    if old_record.is_some_and(|record| is_edited(new, before, record)) {
        verdict.warnings.push("the guardian's part of the pod template was changed, and has been restored".to_owned());
    }
    Some(verdict)
}

/// The verdict if the user's part of the `new` template is that of the one `before`, which pods still have: they keep running only with exactly that template.
///
/// Pods that are guarded in place keep running with a template that lacks the guardian's part.
pub(super) fn returns_to(new: &Value, stored: &StatefulSet, before: &Value, policy: &Policy) -> Option<Verdict> {
    shape::TEMPLATE.check(before).ok()?;
    let earlier_record = record(before);
    let is_usable = match &earlier_record {
        Some(record) => record.policy == policy.name && complete(before, record) && new != before,
        None => in_place::is_marked(stored),
    };
    let wanted = strip(new, record(new).or_else(|| record(stored.template().as_json())).as_ref());
    let had = strip(before, earlier_record.as_ref());
    (is_usable && (wanted == had || wanted == without_restart(had))).then(|| restored(before))
}

/// The user's part of a template without the annotation of `kubectl rollout restart` and `guardian guard`.
fn without_restart(user: Value) -> Value {
    let mut editor = PatchBuilder::new(&[], user);
    editor.unset(&["metadata", "annotations"], names::RESTARTED_AT, 1);
    let (mut user, _) = editor.finish();
    drop_empties(&mut user);
    user
}

fn without_record(template: &Value) -> Value {
    let mut editor = PatchBuilder::new(&[], template.clone());
    editor.unset(&["metadata", "annotations"], names::INJECTED, 1);
    editor.finish().0
}

/// Whether the guardian's part itself was edited, given that the user's part is the same. A manifest that is applied again has nothing of it.
/// Or it is merged into the stored template: then all of it is there, except where the manifest has a value of its own.
fn is_edited(new: &Value, old: &Value, record: &InjectionRecord) -> bool {
    if !has_ours(new) {
        return false;
    }
    let mut editor = PatchBuilder::new(&[], new.clone());
    for (path, scalar) in record.scalars.iter().filter(|(_, scalar)| !scalar.was.is_null()) {
        path.write(&mut editor, Some(scalar.wrote.clone()));
    }
    let inits = |template| items(template, "initContainers").filter(|container| is_our_init(container));
    !complete(editor.document(), record) || !inits(new).eq(inits(old))
}

/// The patch that removes everything of the guardian from `template` and restores the user's fields.
pub(super) fn eject(template: &Value) -> Patch {
    let record = record(template);
    let user = strip(template, record.as_ref());
    apply(template, &user, record.as_ref(), None).patch
}

/// The patch that turns `template` into the user's part of it plus what `plan` wants.
fn apply<'a>(template: &'a Value, user: &'a Value, record: Option<&InjectionRecord>, plan: Option<Plan>) -> Verdict {
    let mut editor = PatchBuilder::new(TEMPLATE, template.clone());
    let Plan { wanted, warnings, changes } = plan.unwrap_or_default();
    let guarded = wanted.is_some();
    plan::write(&mut editor, user, record, wanted);
    let (_, patch) = editor.finish();
    let reason = match (guarded, patch.is_empty()) {
        (true, true) => Reason::AlreadyInjected,
        (true, false) => Reason::Injected,
        (false, false) => Reason::Removed,
        (false, true) if !warnings.is_empty() => Reason::NotApplicable,
        (false, true) => Reason::NoPolicy,
    };
    let changes = if patch.is_empty() { Vec::new() } else { changes };
    Verdict { warnings, ..Verdict::patched(reason, patch, changes) }
}

fn restored(old: &Value) -> Verdict {
    Verdict::patched(Reason::Restored, Patch(vec![editor::replace(TEMPLATE, old.clone())]), vec!["template"])
}
