//! `startupProbe`: makes the pod ready only after `join` or `rejoin` has run in it.

use crate::json::Lookup as _;
use crate::json::NULL;
use serde_json::Value;
use std::time::Duration;

use guardian_objects::Probe;
use guardian_policy::{MAX_TIMEOUT, Policy};

use super::super::record::ScalarPath;
use super::super::template::our_probe;
use super::draft::{Context, Draft};

/// Adds the probe to the container in which the hook runs, if the user has none there or the policy says `override`.
pub(super) fn change<'a>(cx: &Context<'a>, draft: &mut Draft) {
    if cx.policy.ready_after.is_none() {
        return;
    }
    // If the policy has both, they run in the same container: other policies are invalid.
    let hook = cx.policy.hooks.rejoin.as_ref().or(cx.policy.hooks.join.as_ref());
    let container = cx.container(hook);
    let Some(name) = container.get("name").and_then(Value::as_str) else { return };
    let was = container.get("startupProbe").unwrap_or(NULL);
    if !was.is_empty() && !cx.policy.protect.overrides {
        draft.warn(format!("container {name} keeps its own startupProbe, so it may be ready before its hook has run"));
        return;
    }
    let path = ScalarPath::StartupProbe(name.to_owned());
    let own = path.with_defaults(was.clone());
    if lacks_command(Probe::from_json_ref(&own)) && container.get("livenessProbe").is_some() {
        draft.warn(format!(
            "readyAfter replaces the startupProbe of container {name}. Its livenessProbe starts after join or rejoin, so \
             these hooks must wait until the application is up"
        ));
    }
    let wrote = our_probe(ready_within(cx.policy, Probe::from_json_ref(&own)), &own);
    draft.write(path, was.clone(), wrote, "startupProbe");
}

/// How long a pod waits for its hook. A startup probe of the user's own that only the kubelet can run is replaced, so its time counts too: the liveness
/// probe would otherwise kill what starts slowly.
pub fn ready_within(policy: &Policy, own: &Probe) -> Duration {
    let replaced = if lacks_command(own) { patience(own) } else { Duration::ZERO };
    policy.ready_within.max(replaced).min(MAX_TIMEOUT)
}

/// How long a probe may fail after the start of its container, with the defaults of the API server.
pub fn patience(probe: &Probe) -> Duration {
    let all_attempts = probe.period_seconds().unwrap_or(10).saturating_mul(probe.failure_threshold().unwrap_or(3));
    Duration::from_secs(probe.initial_delay_seconds().unwrap_or(0).saturating_add(all_attempts))
}

/// Whether it is a probe without a command, which the runner cannot run.
fn lacks_command(probe: &Probe) -> bool {
    probe.http_get().is_some() || probe.tcp_socket().is_some() || probe.grpc().is_some()
}
