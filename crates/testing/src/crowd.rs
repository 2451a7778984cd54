//! Many StatefulSets in several namespaces, with one pod each.

use guardian_objects::names;
use serde_json::{Value, json};

use crate::sim::{Key, Resource};
use crate::stage::Stage;
use crate::workload::{SET, approval, reasons, whole};

impl Stage {
    /// Creates an enabled namespace with an approved policy and `sets` StatefulSets without volumes, `redis-0`, `redis-1` and so on, each with
    /// one running pod.
    pub fn crowd(&self, namespace: &str, policy: &str, sets: usize) {
        let opted_in = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"labels": {(names::ENABLED): "true"}}});
        self.create(&namespace_key(namespace), opted_in);
        self.approve_in_crowd(namespace, policy);
        let map = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"labels": {(names::POLICY): "true"}},
            "data": {(names::POLICY_KEY): whole(policy)},
        });
        self.create(&Resource::new("v1", "configmaps").named(namespace, "redis-policy"), map);
        (0..sets).for_each(|n| self.one_of_crowd(namespace, n, &self.status_of_crowd(0)));
    }

    /// Approves the policy of the namespace.
    pub fn approve_in_crowd(&self, namespace: &str, policy: &str) {
        for map in self.approvals() {
            self.edit(&map, |map| map["data"][approval(namespace, &whole(policy))] = json!(""));
        }
    }

    /// Enables or disables the namespace.
    pub fn enable_crowd(&self, namespace: &str, enabled: bool) {
        let enabled = if enabled { "true" } else { "false" };
        self.edit(&namespace_key(namespace), |object| object["metadata"]["labels"][names::ENABLED] = json!(enabled));
    }

    /// Puts the namespace on hold, or ends the hold.
    pub fn hold_crowd(&self, namespace: &str, why: Option<&str>) {
        self.edit(&namespace_key(namespace), |object| {
            object["metadata"]["annotations"] = why.map_or_else(|| json!({}), |why| json!({(names::HOLD): why}));
        });
    }

    fn one_of_crowd(&self, namespace: &str, n: usize, status: &Value) {
        let (name, labels) = (format!("{SET}-{n}"), json!({"app": SET}));
        let template = json!({"metadata": {"labels": labels, "annotations": {(names::INJECTED): "{}"}}});
        let set = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"labels": labels, "generation": 1},
            "spec": {"replicas": 1, "selector": {"matchLabels": labels}, "template": template},
        });
        let set_key = Resource::new("apps/v1", "statefulsets").named(namespace, &name);
        self.create(&set_key, set);
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {
                "labels": {"app": SET, (names::GUARDED): "true", "controller-revision-hash": "r1"},
                "ownerReferences": [{
                    "apiVersion": "apps/v1", "kind": "StatefulSet", "name": name, "controller": true,
                    "uid": self.get(&set_key)["metadata"]["uid"],
                }],
            },
            "spec": {
                "initContainers": [{"name": names::INIT_HOOK, "command": [names::RUNNER, "init", "--wait", "30s"]}],
                "containers": [{"name": SET}],
            },
            "status": status,
        });
        self.create(&pod_of_crowd(namespace, n), pod);
    }

    /// The same as [`Self::crowd`], but the `init` of each pod still waits for what the controller knows.
    pub fn crowd_in_init(&self, namespace: &str, policy: &str, sets: usize) {
        self.crowd(namespace, policy, 0);
        (0..sets).for_each(|n| self.one_of_crowd(namespace, n, &self.status_in_init()));
    }

    fn status_in_init(&self) -> Value {
        let running = json!({"startedAt": self.now()});
        json!({
            "phase": "Pending",
            "containerStatuses": [{"name": SET, "state": {"waiting": {"reason": "PodInitializing"}}}],
            "initContainerStatuses": [{"name": names::INIT_HOOK, "containerID": self.next_container(), "state": {"running": running}}],
        })
    }

    /// The pods of all StatefulSets are deleted, and begin to stop.
    pub fn stop_crowd(&self, namespace: &str, sets: usize) {
        let now = self.now();
        (0..sets).for_each(|n| self.edit(&pod_of_crowd(namespace, n), |pod| pod["metadata"]["deletionTimestamp"] = json!(now)));
    }

    /// The container of a pod ends and restarts at once.
    pub fn restart_in_crowd(&self, namespace: &str, n: usize) {
        let key = pod_of_crowd(namespace, n);
        let restarts = self.get(&key)["status"]["containerStatuses"][0]["restartCount"].as_u64().unwrap_or_default();
        let status = self.status_of_crowd(restarts + 1);
        self.edit(&key, |pod| pod["status"] = status);
    }

    /// Changes the replicas of a StatefulSet. No further pod is created.
    pub fn scale_in_crowd(&self, namespace: &str, n: usize, replicas: u32) {
        let key = Resource::new("apps/v1", "statefulsets").named(namespace, &format!("{SET}-{n}"));
        self.edit(&key, |set| set["spec"]["replicas"] = json!(replicas));
    }

    fn status_of_crowd(&self, restarts: u64) -> Value {
        let last = if restarts == 0 { json!({}) } else { json!({"terminated": {"reason": "Error", "exitCode": 1}}) };
        json!({
            "phase": "Running", "podIP": "10.0.0.10", "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{
                "name": SET, "containerID": self.next_container(), "restartCount": restarts, "lastState": last,
                "state": {"running": {"startedAt": self.now()}},
            }],
        })
    }

    /// The state in the ledger of a StatefulSet; null if it has no ledger.
    #[must_use]
    pub fn state_in_crowd(&self, namespace: &str, n: usize) -> Value {
        let ledger = self.get(&Resource::new("v1", "configmaps").named(namespace, &format!("guardian-ledger-{SET}-{n}")));
        ledger["data"]["state"].as_str().map_or(Value::Null, |text| serde_json::from_str(text).expect("JSON"))
    }

    /// The reasons why a StatefulSet is held, from its ledger.
    #[must_use]
    pub fn holds_in_crowd(&self, namespace: &str, n: usize) -> Vec<String> {
        reasons(&self.state_in_crowd(namespace, n))
    }

    /// Whether the current start of each pod has been handled in all StatefulSets of the namespace.
    #[must_use]
    pub fn is_crowd_settled(&self, namespace: &str, sets: usize) -> bool {
        (0..sets).all(|n| {
            let (state, pod) = (self.state_in_crowd(namespace, n), self.get(&pod_of_crowd(namespace, n)));
            state["answered"]["0"]["containerId"] == pod["status"]["containerStatuses"][0]["containerID"]
                && state["runs"].as_object().is_some_and(serde_json::Map::is_empty)
        })
    }
}

fn namespace_key(name: &str) -> Key {
    Resource::new("v1", "namespaces").named("", name)
}

fn pod_of_crowd(namespace: &str, n: usize) -> Key {
    Resource::new("v1", "pods").named(namespace, &format!("{SET}-{n}-0"))
}
