//! The subresource `pods/resize` of the API server (KEP-1287).

use crate::sim::{Key, Refused, World};
use serde_json::{Value, json};

/// Merges requests and limits of containers, as in a strategic merge patch. Nothing else in the pod changes, and the QoS class must stay the same.
pub(crate) fn resize(world: &mut World, key: &Key, patch: &Value) -> Result<Value, Refused> {
    let mut pod = world.get(key)?.clone();
    let uid = &patch["metadata"]["uid"];
    if uid.is_string() && *uid != pod["metadata"]["uid"] {
        return Err(Refused { code: 409, reason: "Conflict", message: "the uid in the precondition does not match".to_owned() });
    }
    let before = is_guaranteed(&pod);
    let old = pod["spec"].clone();
    for asked in patch["spec"]["containers"].as_array().into_iter().flatten() {
        let there = pod["spec"]["containers"].as_array_mut().into_iter().flatten().find(|there| there["name"] == asked["name"]);
        let Some(there) = there else {
            return Err(Refused { code: 422, reason: "Invalid", message: "containers may not be added".to_owned() });
        };
        json_patch::merge(&mut there["resources"], &asked["resources"]);
    }
    if is_guaranteed(&pod) != before {
        let message = "Pod QOS Class may not change as a result of resizing".to_owned();
        return Err(Refused { code: 422, reason: "Invalid", message });
    }
    if pod["spec"] != old {
        let generation = pod["metadata"]["generation"].as_u64().unwrap_or_default();
        pod["metadata"]["generation"] = json!(generation + 1);
    }
    world.update(key, pod).cloned()
}

fn is_guaranteed(pod: &Value) -> bool {
    let all = pod["spec"]["containers"].as_array();
    all.is_some_and(|all| {
        all.iter().all(|c| c["resources"]["limits"].is_object() && c["resources"]["limits"] == c["resources"]["requests"])
    })
}
