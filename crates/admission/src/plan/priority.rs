//! `priorityClassName`: evicts other pods first, and preempts them when there is no room.

use guardian_objects::names::PRIORITY_CLASS;
use serde_json::json;

use super::super::limits::Limits;
use super::super::record::ScalarPath;
use super::draft::{Context, Draft};

const FIELD: &str = "priorityClassName";

/// Writes the policy's PriorityClass if the user has set none or the policy says `override`. A class that does not exist is not written, because the
/// API server would reject the pods; neither is a `system-` class, which is reserved for the cluster itself.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft) {
    let Some(class) = &cx.policy.protect.priority_class_name else { return };
    let was = cx.was(&["spec", FIELD]);
    if class == PRIORITY_CLASS {
        if takes_default(cx) {
            draft.write(ScalarPath::Spec(FIELD.into()), was, json!(class), FIELD);
        }
        return;
    }
    if let Some(own) = was.as_str().filter(|own| !own.is_empty()) {
        if own == *class {
            return;
        }
        if !cx.policy.protect.overrides {
            draft.warn(format!("{FIELD} keeps your value {own} instead of the policy's {class}"));
            return;
        }
    }
    if class.starts_with("system-") {
        draft.warn(format!("{FIELD} {class} is not written: names that begin with system- are reserved for the cluster"));
        return;
    }
    if cx.facts.priority_classes.as_ref().is_some_and(|known| !known.contains(class)) {
        draft.warn(format!("{FIELD} {class} is not written: this PriorityClass does not exist, so create it first"));
        return;
    }
    draft.write(ScalarPath::Spec(FIELD.into()), was, json!(class), FIELD);
}

/// Nobody has asked for the class of the built-in policies, so it is written only where it is known to do no harm, and its absence is
/// no warning. While the quotas are unknown, the template stays as it is.
fn takes_default(cx: &Context<'_>) -> bool {
    let is_set = |field| {
        let own = cx.was(&["spec", field]).clone();
        !own.is_null() && own != ""
    };
    if [FIELD, "priority", "preemptionPolicy"].into_iter().any(is_set) {
        return false;
    }
    let exists = cx.facts.priority_classes.as_ref().map(|known| known.contains(PRIORITY_CLASS));
    match (exists, cx.limits.and_then(Limits::ignore_priorities)) {
        (Some(false), _) => false,
        (Some(true), Some(is_allowed)) => is_allowed,
        _ => cx.has_default_priority,
    }
}
