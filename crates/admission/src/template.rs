//! Look-ups in a pod template, and what in it is the guardian's by name.

use crate::json::Lookup as _;
use std::time::Duration;

use guardian_objects::names;
use guardian_objects::{Container, Mount};
use guardian_policy::{READY_WITHIN, duration};
use serde_json::{Value, json};

/// What the startup probe may take beyond its wait, to start and to end. The runner itself needs only milliseconds.
const MARGIN_SECONDS: u64 = 10;
/// What comes before the user's own command in it.
const THEN: &str = "--";

/// The lists of containers that may mount a volume.
pub(super) const CONTAINERS: [&str; 2] = ["initContainers", "containers"];

/// A list in the pod's `spec`; empty if absent.
pub(super) fn items<'a>(template: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> + Clone + use<'a> {
    template.get("spec").and_then(|spec| spec.get(name)).into_iter().flat_map(Value::items)
}

/// A list in an object; empty if absent.
pub(super) fn list<'a>(object: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> + Clone + use<'a> {
    object.get(name).into_iter().flat_map(Value::items)
}

/// Whether a list item has this name.
pub(super) fn is_named(item: &Value, name: &str) -> bool {
    item.get("name").and_then(Value::as_str).is_some_and(|own| own == name)
}

pub(super) fn container<'a>(template: &'a Value, name: &str) -> Option<&'a Value> {
    items(template, "containers").find(|c| is_named(c, name))
}

/// Whether it contains any part that is the guardian's by its name.
pub(super) fn has_ours(template: &Value) -> bool {
    items(template, "initContainers").any(is_our_init)
        || owns_volume(template) && items(template, "volumes").any(|v| is_named(v, names::VOLUME))
        || ["labels", "annotations"].iter().any(|map| !our_keys(template, map).is_empty())
}

/// Whether the volume named `guardian` and its mounts, as far as they exist, are the guardian's. A user's volume of this name is not
/// an emptyDir or is mounted at another path.
pub(super) fn owns_volume(template: &Value) -> bool {
    let mounts = CONTAINERS.iter().flat_map(|l| items(template, l)).flat_map(|c| list(c, "volumeMounts"));
    let mut mounts = mounts.filter(|m| is_named(m, names::VOLUME));
    let mut volumes = items(template, "volumes").filter(|v| is_named(v, names::VOLUME));
    mounts.all(|m| Mount::from_json_ref(m).path() == names::MOUNT_PATH) && volumes.all(|v| v.get("emptyDir").is_some())
}

/// The startup probe that is written in the place of the user's own, which is `null` if there is none.
///
/// It waits inside the runner and succeeds at the latest `within` after the container's start, so it fails only if it cannot be run. The
/// kubelet kills the container after `failureThreshold` consecutive failures, which must never happen because of this probe: at one failure per
/// second (`periodSeconds`, which also delays the first probe), the maximum of 2147483647 takes 68 years. The default `timeoutSeconds` of 1
/// would interrupt the wait and count as a failure.
///
/// The user's own command follows the wait, with its own times. So the liveness probe does not count before the application is up.
#[expect(clippy::disallowed_methods, reason = "it is part of the webhook's rewriting")]
pub(super) fn our_probe(within: Duration, own: &Value) -> Value {
    let within = u64::try_from(within.as_millis().div_ceil(1000)).unwrap_or(u64::MAX);
    let waits = within.saturating_add(MARGIN_SECONDS);
    let mut command = vec![json!(names::RUNNER), json!("joined"), json!("--within"), json!(format!("{within}s"))];
    let up = own.pointer("/exec/command").and_then(Value::as_array).filter(|up| !up.is_empty());
    if let (Some(up), Value::Object(mut probe)) = (up, own.clone()) {
        command.push(json!(THEN));
        command.extend(up.iter().cloned());
        let timeout = own.get("timeoutSeconds").and_then(Value::as_u64).unwrap_or(1).saturating_add(waits);
        probe.insert("exec".to_owned(), json!({"command": command}));
        probe.insert("timeoutSeconds".to_owned(), json!(timeout.min(i32::MAX.unsigned_abs().into())));
        return Value::Object(probe);
    }
    json!({
        "exec": {"command": command},
        "failureThreshold": i32::MAX,
        "periodSeconds": 1,
        "successThreshold": 1,
        "timeoutSeconds": waits,
    })
}

/// The user's part of a startup probe that is the guardian's by its command, without a record of what was there before. If a merge has combined it with
/// another handler, the fields that differ from the guardian's are the user's.
#[expect(clippy::disallowed_methods, reason = "it is part of the webhook's rewriting")]
pub(super) fn own_part(probe: &Value) -> Value {
    let words: Vec<&Value> = probe.pointer("/exec/command").and_then(Value::as_array).into_iter().flatten().collect();
    let within = words.get(3).and_then(|within| duration(within.as_str()?)).unwrap_or(READY_WITHIN);
    let then = words.iter().position(|word| word.as_str() == Some(THEN));
    let up = then.and_then(|then| words.get(then + 1..)).filter(|up| !up.is_empty());
    let mut own = probe.as_object().cloned().unwrap_or_default();
    if let Some(up) = up {
        let timeout = own.get("timeoutSeconds").and_then(Value::as_u64).unwrap_or_default();
        own.insert("exec".to_owned(), json!({"command": up}));
        own.insert("timeoutSeconds".to_owned(), json!(timeout.saturating_sub(within.as_secs() + MARGIN_SECONDS).max(1)));
    } else {
        let ours = our_probe(within, &Value::Null);
        own.retain(|key, value| key != "exec" && ours.get(key) != Some(value));
    }
    Value::Object(own)
}

/// Whether the container's startup probe runs the guardian's command, possibly next to another handler.
pub(super) fn is_our_probe(container: &Value) -> bool {
    Container::from_json_ref(container)
        .startup_probe()
        .is_some_and(|probe| probe.command().starts_with(&[names::RUNNER, "joined"]))
}

/// The preStop handler that is written.
pub(super) fn our_handler() -> Value {
    json!({"exec": {"command": [names::RUNNER, "stop"]}})
}

/// Whether the container's preStop runs the guardian's command, possibly next to another handler.
pub(super) fn is_our_handler(container: &Value) -> bool {
    Container::from_json_ref(container).pre_stop().is_some_and(|handler| handler.command() == [names::RUNNER, "stop"])
}

/// Whether the init container is the guardian's, by its name.
pub(super) fn is_our_init(container: &Value) -> bool {
    names::INIT_CONTAINERS.iter().any(|name| is_named(container, name))
}

/// Keys with the guardian's prefix in `metadata.labels` or `metadata.annotations` of the template.
pub(super) fn our_keys(template: &Value, map: &str) -> Vec<String> {
    let keys = template.at(&["metadata", map]).and_then(Value::as_object).into_iter().flat_map(|members| members.keys());
    keys.filter(|key| key.starts_with(names::PREFIX)).cloned().collect()
}
