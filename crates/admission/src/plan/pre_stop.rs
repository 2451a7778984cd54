//! `lifecycle.preStop`: the runner's command `stop`, which lets a `switchover` that is in progress end, and runs the policy's hook and then the user's own
//! handler.

use crate::json::Lookup as _;
use crate::json::NULL;
use std::collections::BTreeMap;

use guardian_hook::protocol::{ALIVE, Chained, Installed};
use guardian_policy::{Hook, OwnPreStop};
use serde_json::Value;

use super::super::record::ScalarPath;
use super::super::template::our_handler;
use super::draft::{Context, Draft};

/// Name of this change in the audit trail.
pub(super) const CHANGE: &str = "preStop";

/// Adds the handler if the policy has a `preStop` or `switchover` hook, and returns everything that is to be installed in the pod.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft) -> Installed {
    let hooks = [("init", &cx.policy.hooks.init), ("preStop", &cx.policy.hooks.pre_stop)];
    let alive = cx.policy.hooks.position.as_ref().and_then(Hook::alive_in_pod);
    let mut installed = Installed {
        format: 1,
        service: cx.set.service_name().to_owned(),
        set: cx.set.name().to_owned(),
        hooks: hooks
            .into_iter()
            .filter_map(|(name, hook)| Some((name.to_owned(), hook.as_ref()?.in_pod())))
            .chain(alive.map(|alive| (ALIVE.to_owned(), alive)))
            .collect::<BTreeMap<_, _>>(),
        chained: None,
        own_first: false,
        reason_wait_ms: 0,
    };
    let runs = cx.policy.hooks.pre_stop.as_ref();
    let Some(hook) = runs.or(cx.policy.hooks.switchover.as_ref()) else { return installed };
    let container = cx.container(Some(hook));
    let Some(name) = container.get("name").and_then(Value::as_str) else { return installed };
    let was = container.at(&["lifecycle", "preStop"]).unwrap_or(NULL);
    let own = match cx.policy.own_pre_stop() {
        // Nothing of the policy's would run in its place.
        OwnPreStop::Replace if runs.is_none() => OwnPreStop::Chain,
        own => own,
    };
    match chained(was, own) {
        Ok(chained) => {
            installed.own_first = chained.is_some() && own == OwnPreStop::First;
            installed.chained = chained;
        }
        Err(kind) => {
            let warning = format!("container {name} keeps its own {kind} preStop, so the policy's preStop hook does not run");
            draft.warnings.extend(runs.map(|_| warning));
            installed.hooks.remove("preStop");
            return installed;
        }
    }
    installed.reason_wait_ms = u64::try_from(cx.policy.hooks.stop_wait().as_millis()).unwrap_or(u64::MAX);
    draft.write(ScalarPath::PreStop(name.to_owned()), was.clone(), our_handler(), CHANGE);
    installed
}

/// The user's own handler in a form that the runner can execute, if it is to run; or an error with its type if it has to stay in place.
fn chained(handler: &Value, own: OwnPreStop) -> Result<Option<Chained>, &str> {
    match handler.as_object().and_then(|h| h.iter().next()) {
        None => Ok(None),
        Some(_) if own == OwnPreStop::Replace => Ok(None),
        Some((kind, _)) if own == OwnPreStop::Keep => Err(kind),
        Some((kind, exec)) if kind == "exec" => {
            let command = exec.get("command").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
            let command = command.iter().map(|a| a.as_str().map(str::to_owned)).collect::<Option<Vec<_>>>();
            command.filter(|c| !c.is_empty()).map(|command| Some(Chained::Exec(command))).ok_or(kind)
        }
        Some((kind, sleep)) if kind == "sleep" => {
            sleep.get("seconds").and_then(Value::as_u64).map(|seconds| Some(Chained::Sleep { seconds })).ok_or(kind)
        }
        Some((kind, _)) => Err(kind),
    }
}
