//! The pod that reads the volumes of a server. The server's own pod may still have them mounted, so this one changes nothing on them.

use guardian_objects::{Container, Pod, Volume};
use serde_json::{Value, json};

use crate::jobs::Limits;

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
pub fn as_reader(recovery: &Pod, node: Option<&str>, limits: Limits) -> Pod {
    let spec = recovery.spec();
    let claims: Vec<&Volume> = spec.volumes().iter().filter(|volume| volume.persistent_volume_claim().is_some()).collect();
    let server = spec.containers().first().cloned().unwrap_or_default();
    // With `fsGroup`, the kubelet would change the modes of the files.
    let mut groups = spec.security_context().supplemental_groups().to_vec();
    groups.extend(spec.security_context().fs_group().map(Value::from));
    let mut pod = recovery.clone();
    pod.spec_mut().or_create().merge(&json!({
        "nodeName": node,
        "activeDeadlineSeconds": LIFETIME,
        "securityContext": {"fsGroup": null, "supplementalGroups": groups},
        "initContainers": null,
        "containers": [reading_container(server, &claims, limits)],
        "volumes": claims,
    }));
    pod
}

fn reading_container(mut server: Container, claims: &[&Volume], limits: Limits) -> Container {
    let mut mounts = server.mounts().to_vec();
    mounts.retain(|mount| claims.iter().any(|claim| claim.name() == mount.volume()));
    for mount in &mut mounts {
        mount.is_read_only_mut().set(true);
    }
    let mut variables = server.env().to_vec();
    variables.retain(|variable| variable.value_from().is_none() || !variable.field_path().is_empty());
    server.merge(&json!({"volumeMounts": mounts, "env": variables, "envFrom": null, "resources": limits.resources()}));
    server
}
