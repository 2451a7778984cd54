//! Tells the `init` hook what only the StatefulSet shows: where the server is told to keep its data, and whether its owner allows other data.

use guardian_hook::protocol::{Installed, Program};
use guardian_objects::Container;

use super::super::data_change;
use super::draft::Context;
use crate::names::{ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE};
use crate::policy::Policy;
use crate::recognition;

/// The script with which the basic policies check the data before a start.
const DATA_CHECK: &str = "check-data.sh";

/// A hook that names neither variable gets neither, so that its template stays the same.
pub(super) fn change(cx: &Context<'_>, installed: &mut Installed) {
    let hook = cx.policy.hooks.init.as_ref().filter(|hook| hook.mentions(&[ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE]));
    let Some((hook, in_pod)) = hook.zip(installed.hooks.get_mut("init")) else { return };
    in_pod.only_checks = is_built_in_check(cx.policy, &hook.program);
    let container = Container::from_json(cx.container(Some(hook)).value());
    let allowed = data_change::is_allowed(cx.set, &container).then(|| "true".to_owned());
    for (name, value) in [(ALLOW_DATA_CHANGE_VARIABLE, allowed), (DATA_FOLDER_VARIABLE, recognition::named_folder(&container))] {
        in_pod.env.insert(name.to_owned(), value.unwrap_or_default());
    }
}

/// The owner's own `init` may do something without which the server must not start.
fn is_built_in_check(policy: &Policy, program: &Program) -> bool {
    let is_kept = policy.origin.as_ref().is_some_and(|origin| !origin.replaced.iter().any(|script| script == DATA_CHECK));
    is_kept && matches!(program, Program::Script { name, .. } if name == DATA_CHECK)
}
