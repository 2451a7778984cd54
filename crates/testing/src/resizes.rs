//! How the kubelet gives a container its resources.

use serde_json::{Value, json};

use crate::stage::Stage;
use crate::workload::pod_key;

impl Stage {
    /// Sets the resources of a new pod's container, both requested and applied.
    pub fn allot(&self, ordinal: u32, resources: &Value) {
        self.edit(&pod_key(ordinal), |pod| {
            pod["metadata"]["generation"] = json!(1);
            pod["spec"]["containers"][0]["resources"] = resources.clone();
            pod["status"]["containerStatuses"][0]["resources"] = resources.clone();
        });
    }

    /// The requested resources of a pod's container, and how often they were changed.
    #[must_use]
    pub fn allotted(&self, ordinal: u32) -> (Value, u64) {
        let pod = self.get(&pod_key(ordinal));
        (
            pod["spec"]["containers"][0]["resources"].clone(),
            pod["metadata"]["generation"].as_u64().map_or(0, |generation| generation - 1),
        )
    }

    /// The kubelet applies the requested resources.
    pub fn give(&self, ordinal: u32) {
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["containerStatuses"][0]["resources"] = pod["spec"]["containers"][0]["resources"].clone();
            drop_conditions(pod);
        });
    }

    /// The kubelet does not apply them, because of `Deferred` or `Infeasible`.
    pub fn refuse_to_give(&self, ordinal: u32, reason: &str, message: &str) {
        self.edit(&pod_key(ordinal), |pod| {
            drop_conditions(pod);
            let generation = pod["metadata"]["generation"].clone();
            let condition = json!({
                "type": "PodResizePending", "status": "True", "reason": reason, "message": message, "observedGeneration": generation,
            });
            if let Some(conditions) = pod["status"]["conditions"].as_array_mut() {
                conditions.push(condition);
            }
        });
    }
}

fn drop_conditions(pod: &mut Value) {
    if let Some(conditions) = pod["status"]["conditions"].as_array_mut() {
        conditions.retain(|condition| !condition["type"].as_str().unwrap_or_default().starts_with("PodResize"));
    }
}
