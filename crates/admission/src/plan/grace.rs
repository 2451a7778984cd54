//! `terminationGracePeriodSeconds`: long enough for everything that runs when a pod stops, because it includes the preStop handler.

use crate::stateful_set;
use guardian_hook::protocol::{Chained, Installed};
use guardian_policy::{Hooks, MAX_GRACE, STOP_TIME};
use serde_json::json;

use super::super::record::{DEFAULT_GRACE, GRACE, ScalarPath};
use super::draft::{Context, Draft};
use super::pre_stop;

/// Seconds that a stop takes if `preStop` needs its whole timeout: the wait for its reason, the hook, a `sleep` of the user's own, and
/// [`STOP_TIME`]. A `switchover` that is in progress may need as much; then `preStop` has less to do. How long a
/// command of the user's own takes is unknown.
#[must_use]
pub fn stop_seconds(hooks: &Hooks, own_sleep: u64) -> u64 {
    let timeout = [&hooks.pre_stop, &hooks.switchover].into_iter().flatten().map(|hook| hook.timeout).max().unwrap_or_default();
    let hook = u64::try_from((hooks.stop_wait() + timeout).as_millis().div_ceil(1000)).unwrap_or(u64::MAX);
    hook.saturating_add(own_sleep).saturating_add(STOP_TIME.as_secs())
}

/// Raises the grace period to [`stop_seconds`], and for a command of the user's own by the time that it had before; at most to [`MAX_GRACE`].
/// Never lowers it.
pub(super) fn change<'a>(cx: &Context<'a>, installed: &Installed, draft: &mut Draft) {
    if !draft.changes.contains(&pre_stop::CHANGE) {
        return;
    }
    let was = cx.was(&["spec", GRACE]);
    let current = was.as_u64().unwrap_or(DEFAULT_GRACE);
    let (sleep, command) = match &installed.chained {
        None => (0, 0),
        Some(Chained::Exec(_)) => (0, current),
        Some(Chained::Sleep { seconds }) => (*seconds, 0),
    };
    let known = stop_seconds(&cx.policy.hooks, sleep);
    let all = known.saturating_add(command);
    let needed = all.min(MAX_GRACE.as_secs());
    if needed <= current {
        return;
    }
    // A manifest may also state what the guardian has written: it is then not in the user's part.
    let is_stated = || cx.set.pod_spec().as_json().get(GRACE) == Some(&was) && stateful_set::states(cx.set, GRACE);
    if (current != DEFAULT_GRACE || is_stated()) && !cx.policy.protect.overrides {
        // Whether the value allows for both the hook and a command of the user's own is unknown. It does not if that has less time than the hook. A value
        // that is as high as the warning says gives it as much, so there is no further warning.
        let least = if command == 0 { known } else { known.saturating_mul(2) }.min(MAX_GRACE.as_secs());
        // A single pod has no successor to wait for.
        let can_take_long = cx.policy.hooks.pre_stop.is_some() || cx.set.replicas() > 1;
        if least > current && can_take_long {
            let enough = least.max(needed);
            draft.warn(format!("{GRACE} keeps your value {current}: raise it, or a slow hook is killed, because stopping the pod may take {enough} s"));
        }
        return;
    }
    if known > needed {
        draft.warn(format!("{GRACE} is set to the maximum of {needed}, but stopping the pod may take {known} s"));
    }
    draft.write(ScalarPath::Spec(GRACE.into()), was, json!(needed), GRACE);
}
