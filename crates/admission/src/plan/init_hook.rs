//! `guardian-init-hook`: runs the policy's `init` hook with the application's image, environment and volumes, and waits there until the pod may start.

use std::borrow::Cow;
use std::path::Path;
use std::time::Duration;

use guardian_hook::protocol::{EXIT_IF_EMPTY, FOREVER, GATE, IF_EMPTY};
use guardian_objects::names;

use super::super::digest::{self, digest};
use super::super::template::{is_named, items, list};
use super::super::tree::View;
use super::draft::{Context, Draft, InitContainer, MOUNT, resources};

/// How long a pod without data waits for the controller. That outlasts the loss of the controller's node, and still ends if the guardian is gone.
const EMPTY_WAIT: Duration = Duration::from_mins(5);

/// Fields that are copied from the application's container, so that the hook has the same environment.
const COPIED: [&str; 7] = ["image", "imagePullPolicy", "env", "envFrom", "workingDir", "securityContext", "volumeDevices"];

/// Adds the init container if the policy has an `init`, `position` or `failover` hook. `place` of the user's init containers run before it.
pub(super) fn change(cx: &Context<'_>, place: usize, draft: &mut Draft<'_>) -> Result<(), String> {
    let Some(hook) = cx.policy.init_container_hook() else { return Ok(()) };
    let application = Some(cx.container(Some(hook))).filter(|found| !found.is_null()).unwrap_or_else(|| cx.container(None));
    let mut command = match cx.policy.hooks.start_wait() {
        Duration::ZERO if cx.policy.role.is_some() && hook.mentions(&[EXIT_IF_EMPTY]) => {
            format!(r#"init","{IF_EMPTY}","{}s"#, EMPTY_WAIT.as_secs())
        }
        Duration::ZERO => "init".to_owned(),
        Duration::MAX => format!(r#"init","--wait","{FOREVER}"#),
        wait if wait.subsec_nanos() == 0 => format!(r#"init","--wait","{}s"#, wait.as_secs()),
        wait => format!(r#"init","--wait","{}ms"#, wait.as_millis()),
    };
    if cx.policy.has_failover_gate() {
        command.extend([r#"",""#, GATE]);
    }
    let mounts = mounts(cx, place, application);
    draft.init_containers.push(like(application, mounts, names::INIT_HOOK, &command, &resources(application), "")?);
    draft.changes.push(names::INIT_HOOK);
    Ok(())
}

/// The application's mounts that a container can have before the user's init container number `place` runs.
pub(super) fn mounts<'a>(cx: &Context<'a>, place: usize, application: View<'a>) -> impl Iterator<Item = View<'a>> {
    let template = cx.template;
    list(application, "volumeMounts").filter(move |mount| !is_written_later(template, place, *mount))
}

/// Whether the mount shows a file or directory that one of the user's init containers has yet to write. The kubelet would create a directory of its name,
/// which that container does not expect. `/tmp` is a directory in any case, and commands may need it.
fn is_written_later(template: View<'_>, place: usize, mount: View<'_>) -> bool {
    let Some(path) = sub_path(mount) else { return false };
    let text = |field| mount.get(field).and_then(View::as_str).unwrap_or_default();
    let volume = text("name");
    let is_above = |other: View<'_>| {
        let above = sub_path(other).unwrap_or_default();
        is_named(other, &volume) && *above != *path && Path::new(&*path).starts_with(&*above)
    };
    let mut inits = items(template, "initContainers");
    // The first one that can write there does: the others change what they find.
    inits.position(|init| list(init, "volumeMounts").any(is_above)).is_some_and(|at| at >= place)
        && text("mountPath") != "/tmp"
        && items(template, "volumes")
            .any(|v| is_named(v, &volume) && (v.get("emptyDir").or_else(|| v.get("ephemeral"))).is_some())
}

/// The part of the volume that is mounted; `None` if it is all of it.
fn sub_path(mount: View<'_>) -> Option<Cow<'_, str>> {
    let path = mount.get("subPath").or_else(|| mount.get("subPathExpr"))?.as_str()?;
    Some(path).filter(|path| !path.is_empty())
}

/// A container that runs a command of the runner in the application's environment, with `mounts`. `more` are further members, each preceded by a comma.
pub(super) fn like<'a>(
    application: View<'a>,
    mounts: impl Iterator<Item = View<'a>>,
    name: &'static str,
    command: &str,
    resources: &str,
    more: &str,
) -> Result<InitContainer, String> {
    let mut json = String::with_capacity(4 << 10);
    json.extend([
        r#"{"name":""#,
        name,
        r#"","command":[""#,
        names::RUNNER,
        r#"",""#,
        command,
        r#""],"resources":"#,
        resources,
        more,
    ]);
    json.push_str(r#","terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File""#);
    let mut all = digest::of_bytes(json.as_bytes());
    let unreadable =
        |field: &str| format!("not guarded: {field} cannot be copied to {name}: it is invalid, or nested too deeply");
    for field in COPIED {
        if let Some(value) = application.get(field) {
            json.extend([",\"", field, "\":"]);
            value.write(&mut json);
            let value = digest(value).ok_or_else(|| unreadable(field))?;
            all = digest::both(all, digest::both(digest::of_bytes(field.as_bytes()), value));
        }
    }
    json.push_str(r#","volumeMounts":["#);
    for mount in mounts {
        mount.write(&mut json);
        json.push(',');
        all = digest::both(all, digest(mount).ok_or_else(|| unreadable("volumeMounts"))?);
    }
    json.extend([MOUNT, "]}"]);
    Ok(InitContainer { name, json, digest: all })
}
