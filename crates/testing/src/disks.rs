//! PVCs with a size, and what a CSI driver does with them.

use serde_json::{Value, json};

use crate::sim::Key;
use crate::stage::Stage;
use crate::workload::{SET, key};

fn claim_key(name: &str) -> Key {
    key("v1", "persistentvolumeclaims", name)
}

impl Stage {
    /// Creates a guarded StatefulSet whose pods have two PVCs of 100 MiB each, mounted at `/data` and `/wal`.
    pub fn with_disks(&self, policy: &str, replicas: u32) {
        let volumes = ["data", "wal"];
        self.enable();
        self.apply_policy(policy);
        for volume in volumes {
            (0..replicas).for_each(|ordinal| self.new_disk(&format!("{volume}-{SET}-{ordinal}")));
        }
        self.apply_set_with_volumes(replicas, &volumes);
        let mounts = volumes.map(|name| json!({"name": name, "mountPath": format!("/{name}")}));
        self.edit(&key("apps/v1", "statefulsets", SET), |set| {
            set["spec"]["template"]["spec"] = json!({"containers": [{"name": SET, "volumeMounts": mounts}]});
        });
    }

    /// Creates a bound PVC of 100 MiB, in place of any other with this name.
    pub fn new_disk(&self, name: &str) {
        drop(self.api.world(|world| world.delete(&claim_key(name))));
        let claim = json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "spec": {"resources": {"requests": {"storage": "100Mi"}}},
            "status": {"phase": "Bound", "capacity": {"storage": "100Mi"}},
        });
        self.create(&claim_key(name), claim);
    }

    /// A PVC as it is stored.
    #[must_use]
    pub fn claim(&self, name: &str) -> Value {
        self.get(&claim_key(name))
    }

    /// The size that a PVC requests.
    #[must_use]
    pub fn requested(&self, name: &str) -> String {
        self.claim(name)["spec"]["resources"]["requests"]["storage"].as_str().unwrap_or_default().to_owned()
    }

    /// Applies a merge patch to a PVC.
    pub fn patch_claim(&self, name: &str, patch: &Value) {
        self.edit(&claim_key(name), |claim| json_patch::merge(claim, patch));
    }

    /// The CSI driver and the kubelet finish an expansion, with this capacity.
    pub fn expand(&self, name: &str, capacity: &str) {
        self.patch_claim(name, &json!({"status": {"capacity": {"storage": capacity}, "conditions": null}}));
    }
}
