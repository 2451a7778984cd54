//! The containers that backups and proofs add to the cluster.

use serde_json::{Value, json};

/// The user of the guardian's image.
const USER: u32 = 65532;

/// A container with few resources that meets the Pod Security Standard `restricted`.
pub(super) fn small_container(name: &str, image: &str, arguments: &Value) -> Value {
    json!({
        "name": name,
        "image": image,
        "args": arguments,
        "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"memory": "256Mi"}},
        "securityContext": {
            "runAsNonRoot": true,
            "runAsUser": USER,
            "runAsGroup": USER,
            "readOnlyRootFilesystem": true,
            "allowPrivilegeEscalation": false,
            "capabilities": {"drop": ["ALL"]},
            "seccompProfile": {"type": "RuntimeDefault"},
        },
    })
}
