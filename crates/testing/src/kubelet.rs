//! What a kubelet does to pods by itself, and the Events that it sends about that.

use guardian_hook::protocol::GATE;
use guardian_objects::names;
use serde_json::{Value, json};

use crate::stage::Stage;
use crate::workload::{SET, key, pod_key};

impl Stage {
    /// Removes the liveness probe of a container.
    pub fn take_probe(&self, ordinal: u32) {
        self.edit(&pod_key(ordinal), |pod| pod["spec"]["containers"][0]["livenessProbe"] = json!(null));
    }

    /// The kubelet reports that it kills a container because its liveness probe failed, and restarts it.
    pub fn fail_liveness(&self, ordinal: u32) {
        self.report(ordinal, "Killing", "Container redis failed liveness probe, will be restarted");
        self.restart_container(ordinal, "Error", 137);
    }

    /// The same, when the kubelet has sent so many Events of the type `Normal` about the pod that only its warnings still arrive.
    pub fn fail_liveness_quietly(&self, ordinal: u32) {
        self.report(ordinal, "Unhealthy", "Liveness probe failed: no answer");
        self.restart_container(ordinal, "Error", 137);
    }

    /// The kubelet has begun to evict a pod. Its status shows that only when all containers have ended.
    pub fn begin_eviction(&self, ordinal: u32) {
        self.report(ordinal, "Evicted", "The node was low on resource: memory.");
    }

    /// The kubelet evicts the pod, all containers end with code 0, and the status does not say why. Then the pod is deleted.
    pub fn evict_from_node(&self, ordinal: u32) {
        self.report(ordinal, "Evicted", "Container redis exceeded its local ephemeral storage limit");
        self.edit(&pod_key(ordinal), |pod| pod["status"]["phase"] = json!("Succeeded"));
        self.vanish(ordinal);
    }

    /// Creates a pod whose containers are not created. Only an Event says why.
    pub fn new_pod_that_hangs(&self, ordinal: u32, message: &str) {
        self.create_pod(ordinal, "r1");
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["containerStatuses"] = json!([{"name": SET, "state": {"waiting": {"reason": "ContainerCreating"}}}]);
        });
        self.report(ordinal, "FailedMount", message);
    }

    /// Creates a pod whose `init` hook runs, with these arguments. The application waits for it.
    pub fn new_pod_in_init(&self, ordinal: u32, arguments: &[&str]) {
        self.create_pod(ordinal, "r1");
        self.edit(&pod_key(ordinal), |pod| {
            let command: Vec<&str> = [names::RUNNER, "init"].iter().chain(arguments).copied().collect();
            pod["spec"]["initContainers"] = json!([{"name": names::INIT_HOOK, "command": command}]);
            pod["status"]["containerStatuses"] = json!([{"name": SET, "state": {"waiting": {"reason": "PodInitializing"}}}]);
        });
        self.run_init(ordinal, 0);
    }

    /// Gives a pod that runs the init container of a policy with `failover`.
    pub fn gate_pod(&self, ordinal: u32) {
        let init = json!([{"name": names::INIT_HOOK, "command": [names::RUNNER, "init", "--wait", "45s", GATE]}]);
        self.edit(&pod_key(ordinal), |pod| pod["spec"]["initContainers"] = init);
    }

    /// The kubelet starts the `init` hook of a pod, for the first time or again.
    pub fn run_init(&self, ordinal: u32, restarts: u32) {
        let (id, now) = (self.next_container(), self.now());
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["initContainerStatuses"] = json!([{
                "name": names::INIT_HOOK, "containerID": id, "restartCount": restarts, "state": {"running": {"startedAt": now}},
            }]);
        });
    }

    /// The `init` hook of a pod has ended and left this termination message.
    pub fn end_init(&self, ordinal: u32, exit_code: i32, message: &str) {
        let ended = json!({
            "exitCode": exit_code, "containerID": self.next_container(), "finishedAt": self.now(), "message": message,
        });
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["initContainerStatuses"] = json!([{"name": names::INIT_HOOK, "state": {"terminated": ended}}]);
        });
    }

    /// A pod has stopped, its container has left this termination message, and the pod is gone.
    pub fn end_pod(&self, ordinal: u32, message: &str) {
        self.edit(&pod_key(ordinal), |pod| {
            let status = &mut pod["status"]["containerStatuses"][0];
            let ended = json!({
                "exitCode": 0, "containerID": status["containerID"], "finishedAt": self.now(), "message": message,
            });
            status["state"] = json!({"terminated": ended});
        });
        self.vanish(ordinal);
    }

    fn report(&self, ordinal: u32, reason: &str, message: &str) {
        let pod: Value = self.get(&pod_key(ordinal));
        let event = json!({
            "apiVersion": "v1", "kind": "Event", "reason": reason, "lastTimestamp": self.now(), "message": message,
            "type": if reason == "Killing" { "Normal" } else { "Warning" },
            "involvedObject": {
                "kind": "Pod", "name": pod["metadata"]["name"], "uid": pod["metadata"]["uid"],
                "fieldPath": format!("spec.containers{{{SET}}}"),
            },
        });
        self.create(&key("v1", "events", &format!("kubelet-{}", self.next_container().replace([':', '/'], ""))), event);
    }
}
