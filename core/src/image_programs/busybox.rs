//! Gives the programs of `inject.shell` to the pods that commands create, which the webhook never sees.

use serde_json::{Value, json};

use crate::admission::shell_container;
use crate::kubernetes::{PodSpecView, text};
use crate::names::{INIT_SHELL, SHELL_PATH};
use crate::pod_template::items;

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
