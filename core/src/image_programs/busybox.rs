//! The init container of `inject.shell`, for the webhook and for the pods that commands create.

use serde_json::{Value, json};

use crate::kubernetes::{PodSpecView, text};
use crate::names::{INIT_SHELL, SHELL_PATH};
use crate::pod_template::{USER, items, pull_policy};

const VOLUME: &str = "guardian-shell";

/// The image from which the pods of a guarded template get BusyBox.
pub(crate) fn busybox_image(template: PodSpecView<'_>) -> Option<&str> {
    template.init_containers().find(|init| init.name() == INIT_SHELL).map(|init| text(init.0, "/image"))
}

/// Installs the BusyBox of `image` for all containers of a pod's spec, as the user of the container `server`.
pub(crate) fn add_busybox(spec: &mut Value, server: &str, image: &str) {
    let pod = PodSpecView(spec);
    let server = pod.container(server);
    let mut installer = shell_container(image, SHELL_PATH, pod.security_context(), server.security_context());
    // With the server's resources, the pod asks no more of a quota than without this container.
    json_patch::merge(&mut installer, &json!({"resources": server.0.get("resources")}));
    let volume = json!({"name": VOLUME, "emptyDir": {}});
    let additions = json!({
        "initContainers": Vec::from_iter([&installer].into_iter().chain(pod.init_containers().map(|init| init.0))),
        "volumes": Vec::from_iter(pod.volumes().iter().chain([&volume])),
    });
    json_patch::merge(spec, &additions);
    for containers in ["/initContainers", "/containers"] {
        items(spec, containers).for_each(mount_busybox);
    }
}

fn mount_busybox(container: &mut Value) {
    let mut mounts: Vec<Value> = items(container, "/volumeMounts").map(Value::take).collect();
    mounts.retain(|mount| text(mount, "/mountPath") != SHELL_PATH);
    mounts.push(json!({"name": VOLUME, "mountPath": SHELL_PATH}));
    json_patch::merge(container, &json!({"volumeMounts": mounts}));
}

/// An init container without mounts and resources that installs the BusyBox of `image` in `directory`. `pod` and `application` are the
/// security contexts of the pod and of the application's container.
#[must_use]
pub fn shell_container(image: &str, directory: &str, pod: &Value, application: &Value) -> Value {
    let script = r#"mkdir -p "$0" && cp -f /bin/busybox "$0" && "$0"/busybox --install -s "$0""#;
    json!({
        "name": INIT_SHELL,
        "image": image,
        "imagePullPolicy": pull_policy(image),
        "command": ["/bin/sh", "-c", script, directory],
        "securityContext": security_context(pod, application),
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "FallbackToLogsOnError",
    })
}

/// BusyBox images run as root. So the container gets the application's user, or any other one where root is forbidden. Otherwise it
/// names none, because a namespace may prescribe a range of users.
fn security_context(pod: &Value, application: &Value) -> Value {
    let setting = |name: &str| application.get(name).or_else(|| pod.get(name)).filter(|value| !value.is_null()).cloned();
    let forbids_root = setting("runAsNonRoot") == Some(Value::Bool(true));
    let fields = [
        ("allowPrivilegeEscalation", Some(json!(false))),
        ("capabilities", Some(json!({"drop": ["ALL"]}))),
        ("readOnlyRootFilesystem", Some(json!(true))),
        ("runAsNonRoot", setting("runAsNonRoot")),
        ("runAsUser", setting("runAsUser").or_else(|| forbids_root.then(|| json!(USER)))),
        ("seccompProfile", application.get("seccompProfile").filter(|profile| !profile.is_null()).cloned()),
    ];
    Value::Object(fields.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_container_can_start_wherever_the_application_can() {
        let (forbids_root, none) = (json!({"runAsNonRoot": true}), Value::Null);
        for (pod, application, user) in [
            (&none, &none, None),
            (&forbids_root, &none, Some(65532)),
            (&none, &forbids_root, Some(65532)),
            (&json!({"runAsUser": 999}), &forbids_root, Some(999)),
            (&json!({"runAsUser": 0}), &json!({"runAsUser": 1000}), Some(1000)),
        ] {
            assert_eq!(security_context(pod, application)["runAsUser"].as_u64(), user, "{pod} {application}");
        }
    }
}
