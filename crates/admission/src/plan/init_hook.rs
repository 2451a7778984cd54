//! `guardian-init-hook`: runs the policy's `init` hook with the application's image, environment and volumes, and waits there until the pod may start.

use serde::Serialize;
use serde_json::Value;
use serde_json::{Map, json};
use std::path::Path;
use std::time::Duration;

use guardian_hook::protocol::{FOREVER, GATE, IF_EMPTY};
use guardian_objects::names;

use super::super::digest::{self, digest};
use super::super::template::{is_named, items, list};
use super::draft::{Context, Draft, InitContainer, mount, resources};

/// How long a pod without data waits for the controller. That outlasts the loss of the controller's node, and still ends if the guardian is gone.
const EMPTY_WAIT: Duration = Duration::from_mins(5);

/// Fields that are copied from the application's container, so that the hook has the same environment.
const COPIED: [&str; 7] = ["image", "imagePullPolicy", "env", "envFrom", "workingDir", "securityContext", "volumeDevices"];

/// Adds the init container if the policy has an `init`, `position` or `failover` hook. `place` of the user's init containers run before it.
pub(super) fn change(cx: &Context<'_>, place: usize, draft: &mut Draft) {
    let Some(hook) = cx.policy.init_container_hook() else { return };
    let application = Some(cx.container(Some(hook))).filter(|found| !found.is_null()).unwrap_or_else(|| cx.container(None));
    let wait = match cx.policy.hooks.start_wait() {
        Duration::ZERO if cx.policy.restores_if_empty() => Some((IF_EMPTY, FOREVER.to_owned())),
        Duration::ZERO if cx.policy.holds_empty_primary() => Some((IF_EMPTY, format!("{}s", EMPTY_WAIT.as_secs()))),
        Duration::ZERO => None,
        Duration::MAX => Some(("--wait", FOREVER.to_owned())),
        wait if wait.subsec_nanos() == 0 => Some(("--wait", format!("{}s", wait.as_secs()))),
        wait => Some(("--wait", format!("{}ms", wait.as_millis()))),
    };
    let mut command = vec![names::RUNNER, "init"];
    if let Some((flag, time)) = &wait {
        command.extend([*flag, time]);
    }
    if cx.policy.has_failover_gate() {
        command.push(GATE);
    }
    let own = OwnFields::new(names::INIT_HOOK, &command, resources(application));
    draft.init_containers.push(like(application, mounts(cx, place, application), &own));
    draft.changes.push(names::INIT_HOOK);
}

/// The application's mounts that a container can have before the user's init container number `place` runs.
pub(super) fn mounts<'a>(cx: &Context<'a>, place: usize, application: &'a Value) -> impl Iterator<Item = &'a Value> {
    let template = cx.template;
    list(application, "volumeMounts").filter(move |mount| !is_written_later(template, place, mount))
}

/// Whether the mount shows a file or directory that one of the user's init containers has yet to write. The kubelet would create a directory of its name,
/// which that container does not expect. `/tmp` is a directory in any case, and commands may need it.
fn is_written_later(template: &Value, place: usize, mount: &Value) -> bool {
    let Some(path) = sub_path(mount) else { return false };
    let text = |field| mount.get(field).and_then(Value::as_str).unwrap_or_default();
    let volume = text("name");
    let is_above = |other: &Value| {
        let above = sub_path(other).unwrap_or_default();
        is_named(other, volume) && above != path && Path::new(path).starts_with(above)
    };
    let mut inits = items(template, "initContainers");
    // The first one that can write there does: the others change what they find.
    inits.position(|init| list(init, "volumeMounts").any(is_above)).is_some_and(|at| at >= place)
        && text("mountPath") != "/tmp"
        && items(template, "volumes").any(|v| is_named(v, volume) && (v.get("emptyDir").or_else(|| v.get("ephemeral"))).is_some())
}

/// The part of the volume that is mounted; `None` if it is all of it.
fn sub_path(mount: &Value) -> Option<&str> {
    let path = mount.get("subPath").or_else(|| mount.get("subPathExpr"))?.as_str()?;
    Some(path).filter(|path| !path.is_empty())
}

/// The fields of an init container that are not copied from the application. Stored templates have a digest of them in this order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct OwnFields<'c> {
    name: &'static str,
    command: &'c [&'c str],
    resources: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ports: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) restart_policy: Option<&'static str>,
    termination_message_path: &'static str,
    termination_message_policy: &'static str,
}

impl<'c> OwnFields<'c> {
    pub(super) const fn new(name: &'static str, command: &'c [&'c str], resources: Value) -> Self {
        Self {
            name,
            command,
            resources,
            ports: None,
            restart_policy: None,
            termination_message_path: "/dev/termination-log",
            termination_message_policy: "File",
        }
    }
}

/// A container that runs a command of the runner in the application's environment, with `mounts`.
pub(super) fn like<'a>(application: &'a Value, mounts: impl Iterator<Item = &'a Value>, own: &OwnFields<'_>) -> InitContainer {
    let text = serde_json::to_vec(own).unwrap_or_default();
    let mut all = digest::of_bytes(text.strip_suffix(b"}").unwrap_or_default());
    let mut fields = if let Value::Object(fields) = json!(own) { fields } else { Map::new() };
    for field in COPIED {
        if let Some(value) = application.get(field) {
            fields.insert(field.to_owned(), value.clone());
            all = digest::both(all, digest::both(digest::of_bytes(field.as_bytes()), digest(value)));
        }
    }
    let mut mounts = Vec::from_iter(mounts.cloned());
    all = mounts.iter().fold(all, |all, mount| digest::both(all, digest(mount)));
    mounts.push(mount());
    fields.insert("volumeMounts".to_owned(), Value::Array(mounts));
    InitContainer { name: own.name, container: Value::Object(fields), digest: all }
}
