//! The pod that reads the volumes of a server. The server's own pod may still have them mounted, so this one changes nothing on them.

use serde_json::{Value, json};

use crate::backup::jobs::Limits;
use crate::kubernetes::{list, name_of};

/// A pod that a killed command has left releases the volumes after so many seconds.
const LIFETIME: u32 = 6 * 3600;

/// Its name for a StatefulSet.
#[must_use]
pub fn pod_name(set: &str) -> String {
    format!("{set}-read-log")
}

/// Derives it from the pod of a [recovery](crate::copy::Purpose::Recovery). `node` is where the volumes are attached.
///
/// It needs no Secret and no ConfigMap, because the lack of one may be why the server does not start.
#[must_use]
pub fn as_reader(recovery: &Value, node: Option<&str>, limits: Limits) -> Value {
    let claims = Vec::from_iter(list(recovery, "/spec/volumes").iter().filter(|one| one.get("persistentVolumeClaim").is_some()));
    let mut container = recovery.pointer("/spec/containers/0").cloned().unwrap_or_default();
    let mut mounts = list(&container, "/volumeMounts").to_vec();
    mounts.retain(|mount| claims.iter().any(|claim| name_of(claim) == name_of(mount)));
    mounts.iter_mut().for_each(|mount| json_patch::merge(mount, &json!({"readOnly": true})));
    let mut variables = list(&container, "/env").to_vec();
    variables.retain(|variable| variable.get("valueFrom").is_none_or(|from| from.get("fieldRef").is_some()));
    json_patch::merge(
        &mut container,
        &json!({"volumeMounts": mounts, "env": variables, "envFrom": null, "resources": limits.resources()}),
    );
    // With `fsGroup`, the kubelet would change the modes of the files.
    let groups = list(recovery, "/spec/securityContext/supplementalGroups")
        .iter()
        .chain(recovery.pointer("/spec/securityContext/fsGroup"));
    let spec = json!({
        "nodeName": node,
        "activeDeadlineSeconds": LIFETIME,
        "securityContext": {"fsGroup": null, "supplementalGroups": Vec::from_iter(groups)},
        "initContainers": null,
        "containers": [container],
        "volumes": claims,
    });
    let mut pod = recovery.clone();
    json_patch::merge(&mut pod, &json!({"spec": spec}));
    pod
}
