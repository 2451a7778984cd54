//! The position of the guardian's init containers among the user's.

use serde_json::Value;

use guardian_policy::InitOrder;

use super::super::editor::PatchBuilder;
use super::super::template::{self, is_named, items};
use super::draft::{Context, Draft, InitContainer};

/// How many of the user's init containers come before the guardian's. If the one that the policy names is missing, it is 0, with a warning.
pub(super) fn place(cx: &Context<'_>, draft: &mut Draft) -> usize {
    let mut own = items(cx.template, "initContainers");
    let (name, after) = match &cx.policy.inject.init_order {
        InitOrder::First => return 0,
        InitOrder::Last => return own.count(),
        InitOrder::Before(name) => (name, 0),
        InitOrder::After(name) => (name, 1),
    };
    match own.position(|c| is_named(c, name)) {
        Some(at) => at + after,
        None => {
            draft.warn(format!("guardian-init comes first, because there is no init container {name}, which the policy names"));
            0
        }
    }
}

/// Puts `inits` into the list, in their order, after `place` other init containers. Those already in the right place are not moved.
pub(super) fn write(editor: &mut PatchBuilder, inits: Vec<InitContainer>, place: usize) {
    let wanted = |c: &Value| inits.iter().any(|init| is_named(c, init.name));
    let mut others = 0;
    let mut stale = Vec::new();
    for container in items(editor.document(), "initContainers") {
        if !template::is_our_init(container) {
            others += 1;
        } else if !wanted(container) || others != place {
            stale.extend(container.get("name").and_then(Value::as_str).map(str::to_owned));
        }
    }
    let is_stale = |c: &Value| template::is_our_init(c) && stale.iter().any(|name| is_named(c, name));
    editor.drop_items(&["spec"], "initContainers", is_stale);
    let mut next = place;
    for InitContainer { name, container, .. } in inits {
        let is_it = |c: &Value| is_named(c, name);
        let mut at = items(editor.document(), "initContainers").position(is_it);
        if at.is_some_and(|at| at < next) {
            editor.drop_items(&["spec"], "initContainers", is_it);
            next -= 1;
            at = None;
        }
        editor.ensure(&["spec"], "initContainers", (name, container), Some(next));
        next = at.unwrap_or(next) + 1;
    }
}
