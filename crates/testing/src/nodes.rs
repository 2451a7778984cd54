//! The nodes of the StatefulSet's pods.

use serde_json::{Value, json};

use crate::sim::{Key, Resource};
use crate::stage::Stage;
use crate::workload::pod_key;

fn node_key(ordinal: u32) -> Key {
    Resource::new("v1", "nodes").named("", &format!("node-{ordinal}"))
}

impl Stage {
    /// Puts each pod on a ready node of its own, `node-ORDINAL`.
    pub fn spread(&self, replicas: u32) {
        for ordinal in 0..replicas {
            let ready = json!([{"type": "Ready", "status": "True", "lastTransitionTime": self.now()}]);
            let status = json!({"conditions": ready, "nodeInfo": {"bootID": "boot-1"}});
            self.create(&node_key(ordinal), json!({"apiVersion": "v1", "kind": "Node", "status": status}));
            self.edit(&pod_key(ordinal), |pod| pod["spec"]["nodeName"] = json!(format!("node-{ordinal}")));
        }
    }

    /// The node stops responding, and its pod is marked for deletion, as the taint manager does. The pod should have stopped by now.
    pub fn lose_node(&self, ordinal: u32) {
        let now = self.now();
        self.edit(&node_key(ordinal), |node| {
            node["status"]["conditions"] = json!([{"type": "Ready", "status": "Unknown", "lastTransitionTime": now}]);
        });
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["conditions"] = json!([
                {"type": "Ready", "status": "False"},
                {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"},
            ]);
        });
        self.edit(&pod_key(ordinal), |pod| pod["metadata"]["deletionTimestamp"] = json!(now));
    }

    /// An administrator declares that the machine is off.
    pub fn taint_out_of_service(&self, ordinal: u32) {
        let taint = json!({"key": "node.kubernetes.io/out-of-service", "value": "nodeshutdown", "effect": "NoExecute"});
        self.edit(&node_key(ordinal), |node| node["spec"]["taints"] = json!([taint]));
    }

    /// The machine is shut down: the kubelet reports it, and stops all pods without deleting them.
    pub fn shut_down_node(&self, ordinal: u32) {
        self.edit(&node_key(ordinal), |node| {
            node["status"]["conditions"] =
                json!([{"type": "Ready", "status": "False", "reason": "KubeletNotReady", "message": "node is shutting down"}]);
        });
    }

    /// The machine has rebooted and its node responds again; the container of its pod was restarted.
    pub fn reboot_node(&self, ordinal: u32) {
        self.edit(&node_key(ordinal), |node| node["status"]["nodeInfo"]["bootID"] = json!("boot-2"));
        self.restart_container(ordinal, "Unknown", 255);
    }

    /// Whether the pod with this ordinal exists.
    #[must_use]
    pub fn has_pod(&self, ordinal: u32) -> bool {
        !self.get(&pod_key(ordinal)).is_null()
    }

    /// The holds in the ledger: reason and sentence.
    #[must_use]
    pub fn holds(&self) -> Vec<String> {
        let state = self.state();
        let holds = state["holds"].as_array().cloned().unwrap_or_default();
        let word = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        holds.iter().map(|hold| format!("{}: {}", word(&hold["reason"]), word(&hold["why"]))).collect()
    }
}
