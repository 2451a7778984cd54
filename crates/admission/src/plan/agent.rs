//! `guardian-agent`: a sidecar that polls the role and the metrics of the policy, with the application's image, environment and volumes.

use super::draft::amount_of;
use super::init_hook::OwnFields;
use crate::json::Lookup as _;

use guardian_hook::protocol::AGENT_PORT;
use guardian_objects::names;
use guardian_policy::Collect;
use serde_json::Value;
use serde_json::json;

use super::super::limits::Named;
use super::super::template::{CONTAINERS, is_named, items};
use super::draft::{Agent, Context, Draft, with_resources};
use super::init_hook;

/// What the sidecar asks for. 64 MiB of memory are enough for the runner (2 MB) and one command at a time: `redis-cli` takes 5 MB, `psql` 10 MB. With a
/// twentieth of a CPU, a command that takes 20 ms of CPU time can run 2.5 times a second. The storage is for a few lines of logs, and what commands leave
/// in `/tmp`.
const USUAL: [(Named, u64); 3] = [(Named("cpu"), 50), (Named("ephemeral-storage"), 64 << 20), (Named("memory"), 64 << 20)];

/// Adds the sidecar (an init container with `restartPolicy: Always`, KEP-753) if the policy has `collect: agent` and the port is free. `place` of the
/// user's init containers run before it.
pub(super) fn change(cx: &Context<'_>, place: usize, draft: &mut Draft) {
    if cx.policy.collect != Collect::Agent {
        return;
    }
    // Without the namespace's limits, as in `guardian status`, what was decided with them still holds.
    if cx.limits.is_none() && matches!(cx.agent, Agent::LeftOut) {
        return;
    }
    if let Some(why) = hindrance(cx.template).or_else(|| excess(cx)) {
        draft.warn(format!("{} is not added: {why}. Role and metrics are collected as with `collect: exec`", names::AGENT));
        return;
    }
    let application = cx.container(None);
    let mut own = OwnFields::new(names::AGENT, &[names::RUNNER, "agent"], resources(cx));
    own.ports = Some(json!([{"containerPort": AGENT_PORT, "name": names::AGENT, "protocol": "TCP"}]));
    own.restart_policy = Some("Always");
    draft.init_containers.push(init_hook::like(application, init_hook::mounts(cx, place, application), &own));
    draft.changes.push(names::AGENT);
}

/// Whether the template has no sidecar yet, and nothing in it rules one out.
pub(crate) fn can_add_agent(template: &Value) -> bool {
    hindrance(template).is_none()
}

/// Why this pod cannot have the sidecar. All containers of a pod share its ports.
fn hindrance(template: &Value) -> Option<String> {
    let host_network = template.at(&["spec", "hostNetwork"]).cloned();
    if host_network.and_then(|value| value.as_bool()) == Some(true) {
        return Some("the pods use hostNetwork, so they share the ports of their nodes".to_owned());
    }
    let mut containers = CONTAINERS.iter().flat_map(|list| items(template, list));
    containers.find_map(|container| {
        let name = container.get("name").and_then(Value::as_str).unwrap_or_default();
        if is_named(container, names::AGENT) {
            return Some(format!("the container name {name} is reserved: rename yours"));
        }
        let ports = container.get("ports").cloned().unwrap_or_default();
        let mut ports = ports.as_array().into_iter().flatten();
        ports.any(is_taken).then(|| format!("container {name} already uses port {AGENT_PORT}, or the port name {}", names::AGENT))
    })
}

fn is_taken(port: &Value) -> bool {
    port.get("containerPort").and_then(Value::as_u64) == Some(AGENT_PORT.into())
        || port.get("name").and_then(Value::as_str) == Some(names::AGENT)
}

/// The sidecar's requests and limits: fixed amounts, or the nearest that the namespace allows, but only for resources for which the application's
/// container has one.
///
/// A sidecar runs next to the application, so its requests are added to those of the pod: `requests.memory` grows by 64 MiB. The QoS class stays the
/// same. A pod is Guaranteed if CPU and memory of every container have limits equal to the requests, which holds for the sidecar if it holds for the
/// application. It is BestEffort if no container has any, and then the sidecar has none either. Nor has it any in a pod with resources of its own, which
/// its containers share: such a pod must request at least as much as they do together.
fn resources(cx: &Context<'_>) -> Value {
    match cx.agent {
        Agent::Written(Some(resources)) if cx.limits.is_none() => return resources.clone(),
        _ if has_own_resources(cx.template) => return json!({}),
        _ => {}
    }
    with_resources(cx.container(None), |_, name| {
        let (resource, usual) = USUAL.iter().find(|(resource, _)| resource.0 == name)?;
        Some(resource.text(amount(cx, *resource, *usual)))
    })
}

fn amount(cx: &Context<'_>, resource: Named, usual: u64) -> u64 {
    cx.limits.map_or(usual, |limits| limits.fitted(resource, usual))
}

fn has_own_resources(template: &Value) -> bool {
    let own = template.at(&["spec", "resources"]);
    own.is_some_and(|own| ["requests", "limits"].iter().any(|kind| own.get(kind).is_some_and(|amounts| !amounts.is_empty())))
}

/// What the namespace says against one more container in each pod. Without the sidecar, the pods are as admissible as before.
fn excess(cx: &Context<'_>) -> Option<String> {
    let limits = cx.limits?;
    if has_own_resources(cx.template) {
        let why = "the pod-level resources may not cover the defaults that a LimitRange gives it";
        return limits.fills_in().then(|| why.to_owned());
    }
    let all = || {
        let sidecars = items(cx.template, "initContainers").filter(|c| c.get("restartPolicy").is_some());
        items(cx.template, "containers").chain(sidecars)
    };
    for (kind, (resource, usual)) in ["requests", "limits"].into_iter().flat_map(|kind| USUAL.map(|usual| (kind, usual))) {
        if amount_of(cx.container(None), kind, resource).is_none() {
            continue;
        }
        let (more, name) = (amount(cx, resource, usual), resource.0);
        let together = all().filter_map(|container| amount_of(container, kind, resource)).fold(more, u64::saturating_add);
        if limits.most_of_a_pod(resource).is_some_and(|most| together > most) {
            return Some(format!("with it, the {name} {kind} of a pod exceed what a LimitRange allows"));
        }
        let replicas = u64::from(cx.set.replicas());
        if !matches!(cx.agent, Agent::Written(_))
            && limits.left(kind, resource).is_some_and(|left| more.saturating_mul(replicas) > left)
        {
            return Some(format!("a ResourceQuota does not leave {} of {name} {kind} for it in each pod", resource.text(more)));
        }
    }
    None
}
