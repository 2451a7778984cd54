//! Objects around the StatefulSet in the namespace `shop`: Services with their endpoints, and PodDisruptionBudgets.

use guardian_objects::names;
use serde_json::{Value, json};

use crate::sim::Resource;
use crate::stage::Stage;
use crate::workload::{NAMESPACE, SET, key, pod_key};

impl Stage {
    /// Creates two pods from a template with the label `serving`, and the Service `clients` that selects it; waits until all
    /// starts have been handled.
    pub async fn serving_set(&self, policy: &str) {
        self.enable();
        self.apply_policy(policy);
        self.apply_set(0);
        self.label_template(true);
        self.change_set(2, "r1");
        [0, 1].into_iter().for_each(|ordinal| self.new_pod(ordinal, "r1"));
        self.endpoints("clients", &[0, 1], None);
        self.apply_service("clients", &json!({}));
        self.until("the Service asks for the label", |s| s.asks("clients")).await;
        self.until_settled().await;
    }

    /// Adds the label `serving` to the template or removes it. Pods that are created later follow.
    pub fn label_template(&self, serving: bool) {
        self.edit(&key("apps/v1", "statefulsets", SET), |set| {
            let value = if serving { json!("true") } else { Value::Null };
            json_patch::merge(&mut set["spec"]["template"]["metadata"]["labels"], &json!({(names::SERVING): value}));
        });
    }

    /// Creates another StatefulSet, without pods, whose template has the same labels except `serving`.
    pub fn apply_neighbour(&self, name: &str) {
        let template = json!({"metadata": {"labels": {"app": SET}}});
        let set = json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"generation": 1},
            "spec": {"replicas": 0, "serviceName": name, "selector": {"matchLabels": {"app": SET}}, "template": template},
        });
        self.create(&key("apps/v1", "statefulsets", name), set);
    }

    /// Creates a Service for the pods of the StatefulSet.
    pub fn apply_service(&self, name: &str, spec: &Value) {
        let mut whole = json!({"clusterIP": "10.0.0.1", "selector": {"app": SET}});
        json_patch::merge(&mut whole, spec);
        let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {}, "spec": whole});
        self.create(&key("v1", "services", name), service);
    }

    /// Another client writes the selector of a Service.
    pub fn select(&self, name: &str, selector: &Value) {
        self.edit(&key("v1", "services", name), |service| service["spec"]["selector"] = selector.clone());
    }

    /// The selector of a Service.
    #[must_use]
    pub fn selector(&self, name: &str) -> Value {
        self.get(&key("v1", "services", name))["spec"]["selector"].clone()
    }

    /// Sets the endpoints of a Service, as Kubernetes does: the pods with these ordinals, and optionally an address that is not a pod.
    pub fn endpoints(&self, service: &str, ordinals: &[u32], stranger: Option<&str>) {
        let of_pod = |ordinal: &u32| {
            let pod = self.get(&pod_key(*ordinal));
            let target = json!({"kind": "Pod", "name": pod["metadata"]["name"], "uid": pod["metadata"]["uid"]});
            json!({"addresses": [format!("10.0.0.{}", 10 + ordinal)], "targetRef": target})
        };
        let endpoints: Vec<Value> =
            ordinals.iter().map(of_pod).chain(stranger.map(|address| json!({"addresses": [address]}))).collect();
        let slice = json!({
            "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
            "metadata": {"labels": {"kubernetes.io/service-name": service}}, "endpoints": endpoints,
        });
        let key = key("discovery.k8s.io/v1", "endpointslices", service);
        match self.get(&key) {
            Value::Null => self.create(&key, slice),
            _ => self.edit(&key, |stored| stored["endpoints"] = slice["endpoints"].clone()),
        }
    }

    /// Whether the selector of a Service contains the label `serving`.
    #[must_use]
    pub fn asks(&self, service: &str) -> bool {
        self.get(&key("v1", "services", service))["spec"]["selector"][names::SERVING] == "true"
    }

    /// The label `serving` of each pod by name; empty if it has none.
    #[must_use]
    pub fn serving(&self) -> Vec<String> {
        let label = |pod: &Value| pod["metadata"]["labels"][names::SERVING].as_str().unwrap_or_default().to_owned();
        self.api.world(|world| world.list(&Resource::new("v1", "pods"), NAMESPACE).map(label).collect())
    }

    /// Requests to shed a pod for this many seconds, or withdraws the request.
    pub fn ask_shed(&self, ordinal: u32, seconds: Option<i64>) {
        let until = seconds.map(|seconds| {
            let until = self.time() + jiff::SignedDuration::from_secs(seconds);
            format!("{until} too much")
        });
        let annotations = until.map_or_else(|| json!({}), |until| json!({(names::SHED): until}));
        self.edit(&pod_key(ordinal), |pod| pod["metadata"]["annotations"] = annotations);
    }

    /// Creates a PodDisruptionBudget of another owner.
    pub fn apply_budget(&self, name: &str, spec: &Value) {
        let budget = json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {}, "spec": spec});
        self.create(&key("policy/v1", "poddisruptionbudgets", name), budget);
    }

    /// Deletes a PodDisruptionBudget.
    pub fn delete_budget(&self, name: &str) {
        self.api.world(|world| world.delete(&key("policy/v1", "poddisruptionbudgets", name))).expect("the budget is there");
    }

    /// The selector of a PodDisruptionBudget.
    #[must_use]
    pub fn selector_of_budget(&self, name: &str) -> Value {
        self.get(&key("policy/v1", "poddisruptionbudgets", name))["spec"]["selector"].take()
    }

    /// Name and `maxUnavailable` of each PodDisruptionBudget, sorted by name.
    #[must_use]
    pub fn budgets(&self) -> Vec<String> {
        let resource = Resource::new("policy/v1", "poddisruptionbudgets");
        let told = |budget: &Value| {
            let name = budget["metadata"]["name"].as_str().unwrap_or_default().to_owned();
            format!("{name} {}", budget["spec"]["maxUnavailable"])
        };
        self.api.world(|world| world.list(&resource, NAMESPACE).map(told).collect())
    }
}
