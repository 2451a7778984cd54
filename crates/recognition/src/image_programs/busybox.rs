//! The init container of `inject.shell`, for the webhook and for the pods that commands create.

use guardian_objects::names::{INIT_SHELL, SHELL_PATH};
use guardian_objects::pod_template::{USER, pull_policy};
use guardian_objects::{Container, Mount, PodSecurityContext, PodSpec, SecurityContext, Volume};
use serde_json::json;

const VOLUME: &str = "guardian-shell";

/// The image from which the pods of a guarded template get BusyBox.
pub fn busybox_image(template: &PodSpec) -> Option<&str> {
    template.init_containers().iter().find(|init| init.name() == INIT_SHELL).map(Container::image)
}

/// Installs the BusyBox of `image` for all containers of a pod's spec, as the user of the container `server`.
pub fn add_busybox(pod: &mut PodSpec, server: &str, image: &str) {
    let server = pod.container(server);
    let mut installer = shell_container(image, SHELL_PATH, pod.security_context(), server.security_context());
    // With the server's resources, the pod asks no more of a quota than without this container.
    installer.merge(&json!({"resources": server.resources()}));
    let mut init_containers = vec![installer];
    init_containers.extend_from_slice(pod.init_containers());
    pod.init_containers_mut().set(init_containers);
    pod.volumes_mut().push(Volume::from_json(json!({"name": VOLUME, "emptyDir": {}})));
    pod.edit_all_containers(mount_busybox);
}

fn mount_busybox(container: &mut Container) {
    container.mounts_mut().retain(|mount| mount.path() != SHELL_PATH);
    container.mounts_mut().push(Mount::from_json(json!({"name": VOLUME, "mountPath": SHELL_PATH})));
}

/// An init container without mounts and resources that installs the BusyBox of `image` in `directory`. `pod` and `application` are the
/// security contexts of the pod and of the application's container.
#[must_use]
pub fn shell_container(image: &str, directory: &str, pod: &PodSecurityContext, application: &SecurityContext) -> Container {
    let script = r#"mkdir -p "$0" && cp -f /bin/busybox "$0" && "$0"/busybox --install -s "$0""#;
    Container::from_json(json!({
        "name": INIT_SHELL,
        "image": image,
        "imagePullPolicy": pull_policy(image),
        "command": ["/bin/sh", "-c", script, directory],
        "securityContext": security_context(pod, application),
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }))
}

/// BusyBox images run as root. So the container gets the application's user, or any other one where root is forbidden. Otherwise it
/// names none, because a namespace may prescribe a range of users.
fn security_context(pod: &PodSecurityContext, application: &SecurityContext) -> SecurityContext {
    let mut context = SecurityContext::from_json(json!({
        "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": true,
    }));
    context.seccomp_profile_mut().set(application.seccomp_profile());
    context.run_as_non_root_mut().set(application.run_as_non_root_as_written().or(pod.run_as_non_root_as_written()));
    context.run_as_user_mut().set(application.run_as_user_as_written().or(pod.run_as_user_as_written()));
    if context.run_as_non_root() == Some(true) && context.run_as_user_as_written().is_none() {
        context.run_as_user_mut().set(USER);
    }
    context
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_container_can_start_wherever_the_application_can() {
        let forbids_root = json!({"runAsNonRoot": true});
        let none = json!(null);
        for (pod, application, user) in [
            (&none, &none, None),
            (&forbids_root, &none, Some(65532)),
            (&none, &forbids_root, Some(65532)),
            (&json!({"runAsUser": 999}), &forbids_root, Some(999)),
            (&json!({"runAsUser": 0}), &json!({"runAsUser": 1000}), Some(1000)),
        ] {
            let context = security_context(PodSecurityContext::from_json_ref(pod), SecurityContext::from_json_ref(application));
            assert_eq!(context.run_as_user(), user, "{pod} {application}");
        }
    }
}
