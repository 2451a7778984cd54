//! The manifests of a copy: whatever has to be its own, so that it cannot join the original.

use std::collections::{BTreeMap, BTreeSet};

use guardian_core::kubernetes::{StatefulSet, list, text, texts};
use guardian_core::policy::{Resource, Selector};
use guardian_core::{guard_status, names, quantity};
use k8s_openapi::api::core::v1::{ConfigMap, Service};
use kube::ResourceExt;
use serde_json::{Map, Value, json};

use super::names::Names;
use super::{FromSnapshot, Volume};
use crate::controller::volume_snapshots;
use crate::ops::failure::Failure;
use crate::ops::isolation;

/// Label of the pods of a copy, and of what was made for it. The webhook removes labels with the guardian's own prefix from templates.
pub(crate) const INSTANCE: &str = "app.kubernetes.io/instance";

/// The fields of a pod's `spec` that lead to commands and addresses.
const TOLD: [&str; 15] = [
    "containers",
    "initContainers",
    "command",
    "args",
    "env",
    "value",
    "livenessProbe",
    "readinessProbe",
    "startupProbe",
    "lifecycle",
    "preStop",
    "postStart",
    "exec",
    "httpGet",
    "host",
];

/// What there is of the original.
pub(super) struct Original {
    pub(super) set: Value,
    /// All that send traffic to its pods.
    pub(super) services: Vec<Service>,
    /// Those that its pods read, and its policy.
    pub(super) config: Vec<ConfigMap>,
    pub(super) volumes: Vec<Volume>,
}

pub(super) struct Copy<'a> {
    args: &'a FromSnapshot,
    namespace: &'a str,
    original: &'a Original,
    names: Names<'a>,
    /// The only labels of its pods, so that nothing selects them that selects the original.
    labels: Value,
}

impl<'a> Copy<'a> {
    pub(super) fn new(args: &'a FromSnapshot, namespace: &'a str, original: &'a Original) -> Self {
        let governing = text(&original.set, "/spec/serviceName");
        let services = original.services.iter().map(ResourceExt::name_any).filter(|name| name != governing).collect();
        let names = Names { set: &args.set, governing, services, to: &args.to };
        Self { args, namespace, original, names, labels: json!({INSTANCE: args.to}) }
    }

    pub(super) fn manifests(&self) -> Result<Vec<Value>, Failure> {
        let templates = list(&self.original.set, "/spec/volumeClaimTemplates");
        let ordinals = self.ordinals();
        let mut all = vec![self.isolation()];
        all.extend(self.services());
        let config = self.config()?;
        all.extend(config.values().cloned());
        // The first ordinal is the same, so that texts which name pods are still right.
        for (number, from) in (StatefulSet::of(&self.original.set).ordinals.start..).zip(&ordinals) {
            for template in templates {
                all.push(self.claim(template, number, *from)?);
            }
        }
        all.push(self.set(&config, ordinals.len())?);
        // A merge into nothing leaves out what is null.
        let plain = |object: &Value| {
            let mut plain = json!({});
            json_patch::merge(&mut plain, object);
            plain
        };
        Ok(all.iter().map(plain).collect())
    }

    /// The pods that were snapshotted. Those of the copy have no gaps between them.
    fn ordinals(&self) -> BTreeSet<u32> {
        let ordinal = |volume: &Volume| volume.claim.rsplit_once(&format!("-{}-", self.args.set))?.1.parse::<u32>().ok();
        self.original.volumes.iter().filter_map(ordinal).collect()
    }

    /// What the snapshot lacks, as sentences.
    pub(super) fn gaps(&self) -> Vec<String> {
        let (from, set) = (&self.args.from, &self.args.set);
        let not_taken = self.original.volumes.iter().filter(|volume| !volume.taken);
        let not_taken =
            not_taken.map(|volume| format!("the storage system has not taken {}, so a pod waits for its volume", volume.name));
        let ordinals = self.ordinals();
        let all = StatefulSet::of(&self.original.set).ordinals;
        let missing: Vec<String> = all.filter(|n| !ordinals.contains(n)).map(|n| format!("{set}-{n}")).collect();
        let missing = (!missing.is_empty()).then(|| {
            format!("snapshot {from} has no data of {}, so the copy has fewer pods ({})", missing.join(", "), ordinals.len())
        });
        missing.into_iter().chain(not_taken).collect()
    }

    fn metadata(&self, name: &str) -> Value {
        json!({"name": name, "namespace": self.namespace, "labels": self.labels})
    }

    /// Lets the pods reach only each other, and DNS.
    fn isolation(&self) -> Value {
        isolation::network_policy(&self.metadata(&self.args.to), &json!({"matchLabels": self.labels}), &[])
    }

    /// Whether another NetworkPolicy allows the pods to send. What several of them allow adds up.
    pub(super) fn is_let_out(&self, policy: &Value) -> bool {
        let selector = policy.pointer("/spec/podSelector").and_then(Selector::read).unwrap_or_default();
        let labels = BTreeMap::from([(INSTANCE.to_owned(), self.args.to.clone())]);
        let allows = policy.pointer("/spec/egress").and_then(Value::as_array).is_some_and(|rules| !rules.is_empty());
        allows && selector.matches(&labels) && text(policy, "/metadata/name") != self.args.to
    }

    /// The governing Service, and one for each other Service of the original.
    fn services(&self) -> Vec<Value> {
        let pods = |spec: Value| {
            let mut selector = self.labels.clone();
            // Such as the role.
            let own = spec.as_object().into_iter().flatten().filter(|(key, _)| names::PER_POD.contains(&key.as_str()));
            json_patch::merge(&mut selector, &own.map(|(key, value)| (key.clone(), value.clone())).collect());
            selector
        };
        let is_governing = |service: &&Service| service.name_any() == self.names.governing;
        let (governing, others): (Vec<_>, Vec<_>) = self.original.services.iter().partition(is_governing);
        let mut governing = governing.first().and_then(|service| service.spec.clone()).unwrap_or_default();
        // The node's ports are taken.
        governing.ports.iter_mut().flatten().for_each(|port| port.node_port = None);
        let mut all = vec![json!({
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": self.metadata(&self.args.to),
            "spec": {"clusterIP": "None", "publishNotReadyAddresses": true, "selector": self.labels, "ports": governing.ports},
        })];
        for service in others {
            let mut spec = service.spec.clone().unwrap_or_default();
            spec.ports.iter_mut().flatten().for_each(|port| port.node_port = None);
            all.push(json!({
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": self.metadata(&self.names.service(&service.name_any())),
                "spec": {
                    "clusterIP": spec.cluster_ip.filter(|ip| ip == "None"),
                    "publishNotReadyAddresses": spec.publish_not_ready_addresses,
                    "selector": pods(json!(spec.selector)),
                    "ports": spec.ports,
                },
            }));
        }
        all
    }

    /// Its own policy, and versions of those ConfigMaps that name pods or Services of the original, by the names of these ConfigMaps.
    fn config(&self) -> Result<BTreeMap<String, Value>, Failure> {
        let mut all = BTreeMap::new();
        for map in &self.original.config {
            let (name, is_policy) = (map.name_any(), map.labels().contains_key(names::POLICY));
            let before = map.data.clone().unwrap_or_default();
            // A policy names its scripts, which are its other keys.
            let key = |key: &String| if is_policy { self.names.renamed(key) } else { key.clone() };
            let mut data: BTreeMap<String, String> =
                before.iter().map(|(name, value)| (key(name), self.names.renamed(value))).collect();
            if data == before && !is_policy {
                continue;
            }
            let mut metadata = self.metadata(&self.names.own(&name));
            if is_policy {
                json_patch::merge(&mut metadata, &json!({"labels": {(names::POLICY): "true"}}));
                if let Some(policy) = data.get_mut(names::POLICY_KEY) {
                    *policy = self.selecting_the_copy(&name, policy)?;
                }
            }
            let own = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data, "binaryData": map.binary_data});
            all.insert(name, own);
        }
        Ok(all)
    }

    /// The policy for the copy alone, and without schedules.
    fn selecting_the_copy(&self, name: &str, policy: &str) -> Result<String, Failure> {
        isolation::policy_for_copy(name, policy, |policy| {
            json_patch::merge(policy, &json!({"selector": null}));
            json_patch::merge(policy, &json!({"selector": {"matchLabels": self.labels}}));
            // Here, also a single word is the name of a Service.
            for value in policy.get_mut("with").and_then(Value::as_object_mut).into_iter().flat_map(|with| with.values_mut()) {
                if let Some(service) = value.as_str().filter(|name| self.names.services.contains(*name)) {
                    *value = self.names.service(service).into();
                }
            }
        })
    }

    fn claim(&self, template: &Value, number: u32, from: u32) -> Result<Value, Failure> {
        let name = text(template, "/metadata/name");
        let claim = format!("{name}-{}-{from}", self.args.set);
        let volume = self.original.volumes.iter().find(|volume| volume.claim == claim);
        let volume = volume.ok_or_else(|| {
            format!("snapshot {} has no volume {claim}, which the pod needs: choose another snapshot", self.args.from)
        })?;
        let mut spec = template.get("spec").cloned().unwrap_or_default();
        let source = json!({"apiGroup": volume_snapshots().group, "kind": "VolumeSnapshot", "name": volume.name});
        json_patch::merge(&mut spec, &json!({"dataSource": source, "dataSourceRef": null}));
        // Some drivers report the size of the data, not that of the volume, which may have grown since it was created.
        let bytes = |size: &str| quantity::parse(size, Resource::Memory);
        let own = bytes(text(&spec, "/resources/requests/storage"));
        if let Some(size) = volume.sizes.iter().max_by_key(|size| bytes(size)).filter(|size| bytes(size) > own) {
            json_patch::merge(&mut spec, &json!({"resources": {"requests": {"storage": size}}}));
        }
        let name = format!("{name}-{}-{number}", self.args.to);
        Ok(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": self.metadata(&name), "spec": spec}))
    }

    /// The original without the guardian's part, which the webhook writes anew.
    fn set(&self, config: &BTreeMap<String, Value>, replicas: usize) -> Result<Value, Failure> {
        let set = &self.original.set;
        let mut plain = guard_status::ejected(set)
            .map_err(|error| format!("StatefulSet {} cannot be written without the guardian's part: {error}", self.args.set))?;
        let mut spec = plain.get_mut("spec").map(Value::take).unwrap_or_default();
        let labels = texts(&spec, "/template/metadata/labels");
        if let Some(template) = spec.pointer_mut("/template/spec") {
            self.rename(template);
            self.select_own(template, &labels);
            each_config_map(template, &mut |name| {
                if config.contains_key(name) {
                    *name = self.names.own(name);
                }
            });
        }
        for list in spec.pointer_mut("/volumeClaimTemplates").and_then(Value::as_array_mut).into_iter().flatten() {
            json_patch::merge(list, &json!({"status": null, "apiVersion": null, "kind": null}));
        }
        let pods = json!({"metadata": {"labels": null, "creationTimestamp": null}});
        json_patch::merge(&mut spec, &json!({"selector": null, "template": pods}));
        let pods = json!({"metadata": {"labels": self.labels}});
        let own = json!({"replicas": replicas, "serviceName": self.args.to, "selector": {"matchLabels": self.labels}, "template": pods});
        json_patch::merge(&mut spec, &own);
        let mut metadata = self.metadata(&self.args.to);
        if let Some(record) = guard_status::record(set) {
            let policy =
                if config.contains_key(&*record.policy) { self.names.own(&record.policy) } else { record.policy.into_owned() };
            json_patch::merge(&mut metadata, &json!({"annotations": {(names::POLICY): policy}}));
        }
        Ok(json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}))
    }

    /// Has the pods keep away from each other, as those of the original with these labels do, and not from these.
    fn select_own(&self, value: &mut Value, labels: &BTreeMap<String, String>) {
        match value {
            Value::Array(values) => values.iter_mut().for_each(|value| self.select_own(value, labels)),
            Value::Object(fields) => {
                for (key, value) in fields {
                    if key == "labelSelector" && Selector::read(value).is_some_and(|selector| selector.matches(labels)) {
                        *value = json!({"matchLabels": self.labels});
                    }
                    self.select_own(value, labels);
                }
            }
            _ => {}
        }
    }

    /// Replaces the names of the original's pods and Services in commands, arguments and variables.
    fn rename(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.names.renamed(text),
            Value::Array(values) => values.iter_mut().for_each(|value| self.rename(value)),
            Value::Object(fields) => {
                for (key, value) in fields.iter_mut().filter(|(key, _)| TOLD.contains(&key.as_str())) {
                    // The first word of a command is a program.
                    match value.as_array_mut().filter(|_| key == "command") {
                        Some(words) => words.iter_mut().skip(1).for_each(|word| self.rename(word)),
                        None => self.rename(value),
                    }
                }
            }
            _ => {}
        }
    }
}

/// The names by which a pod template refers to ConfigMaps.
pub(super) fn each_config_map(template: &mut Value, body: &mut dyn FnMut(&mut String)) {
    let fields: &mut Map<String, Value> = match template {
        Value::Array(values) => return values.iter_mut().for_each(|value| each_config_map(value, body)),
        Value::Object(fields) => fields,
        _ => return,
    };
    for (key, value) in fields {
        match (key.as_str(), value.get_mut("name")) {
            ("configMap" | "configMapRef" | "configMapKeyRef", Some(Value::String(name))) => body(name),
            _ => each_config_map(value, body),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args() -> FromSnapshot {
        FromSnapshot { set: "etcd".to_owned(), from: "now".to_owned(), to: "copy".to_owned() }
    }

    #[test]
    fn another_network_policy_that_lets_the_copy_send_is_noticed() {
        let (args, original) = (args(), Original { set: json!({}), services: vec![], config: vec![], volumes: vec![] });
        let copy = Copy::new(&args, "shop", &original);
        let policy = |spec: Value| json!({"metadata": {"name": "all"}, "spec": spec});
        let all = json!([{"to": [{"podSelector": {}}]}]);
        assert!(copy.is_let_out(&policy(json!({"podSelector": {}, "egress": all}))));
        assert!(!copy.is_let_out(&policy(json!({"podSelector": {"matchLabels": {"app": "web"}}, "egress": all}))));
        assert!(!copy.is_let_out(&policy(json!({"podSelector": {}, "policyTypes": ["Egress"]}))), "it forbids all");
        assert!(!copy.is_let_out(&copy.isolation()));
    }

    #[test]
    fn the_copy_reaches_dns_wherever_its_pods_listen() {
        let (args, original) = (args(), Original { set: json!({}), services: vec![], config: vec![], volumes: vec![] });
        let isolation = Copy::new(&args, "shop", &original).isolation();
        let ports = isolation["spec"]["egress"][1]["ports"].as_array().unwrap();
        for port in [53, 5353, 8053] {
            assert!(["UDP", "TCP"].iter().all(|protocol| ports.contains(&json!({"port": port, "protocol": protocol}))), "{port}");
        }
    }

    #[test]
    fn what_a_snapshot_lacks_is_said() {
        let volume = |pod: &str, taken| {
            let (name, claim) = (format!("data-{pod}-now"), format!("data-{pod}"));
            Volume { name, claim, sizes: Vec::new(), taken }
        };
        let set = json!({"spec": {"replicas": 3}});
        let (args, volumes) = (args(), vec![volume("etcd-0", true), volume("etcd-2", false)]);
        let original = Original { set, services: vec![], config: vec![], volumes };
        assert_eq!(
            Copy::new(&args, "shop", &original).gaps(),
            [
                "snapshot now has no data of etcd-1, so the copy has fewer pods (2)",
                "the storage system has not taken data-etcd-2-now, so a pod waits for its volume",
            ]
        );
    }

    #[test]
    fn what_names_the_original_is_the_copys_own() {
        let config = |name: &str, labels: Value, data: Value| {
            serde_json::from_value(json!({"metadata": {"name": name, "labels": labels}, "data": data})).unwrap()
        };
        let service =
            |name: &str, spec: Value| serde_json::from_value(json!({"metadata": {"name": name}, "spec": spec})).unwrap();
        let policy =
            "selector: {matchLabels: {app: etcd}}\nhooks: {position: {script: a.sh, alive: {command: [ping, etcd-client]}}}\n";
        let template = json!({"spec": {"volumes": [{"name": "a", "configMap": {"name": "plain"}}, {"name": "b", "configMap": {"name": "etcd"}}]}});
        let record = json!({"policy": "etcd-policy", "revision": "1"}).to_string();
        let mut set = json!({"metadata": {"name": "etcd"}, "spec": {"serviceName": "etcd", "template": template}});
        set["spec"]["template"]["metadata"] = json!({"annotations": {(names::INJECTED): record}, "labels": {"app": "etcd"}});
        let apart = |app: &str| json!({"labelSelector": {"matchLabels": {"app": app}}, "topologyKey": "kubernetes.io/hostname"});
        set["spec"]["template"]["spec"]["topologySpreadConstraints"] = json!([apart("etcd"), apart("web")]);
        let original = Original {
            set,
            services: vec![
                service("etcd", json!({"clusterIP": "None", "ports": [{"port": 2380}]})),
                service(
                    "etcd-client",
                    json!({"clusterIP": "10.0.0.7", "selector": {"app": "etcd", (names::ROLE): "leader"}, "ports": [{"port": 2379, "nodePort": 30000}]}),
                ),
            ],
            config: vec![
                config("plain", json!({}), json!({"a": "b"})),
                config("etcd", json!({}), json!({"cluster": "etcd-0.etcd,etcd-1.etcd"})),
                config(
                    "etcd-policy",
                    json!({(names::POLICY): "true"}),
                    json!({(names::POLICY_KEY): policy, "a.sh": "ping etcd-0.etcd"}),
                ),
            ],
            volumes: vec![],
        };
        let args = args();
        let all = Copy::new(&args, "shop", &original).manifests().unwrap();
        let of = |kind: &str, name: &str| {
            all.iter().find(|object| object["kind"] == kind && object["metadata"]["name"] == name).cloned().unwrap_or_default()
        };
        let client = of("Service", "copy-client");
        assert_eq!(client["spec"]["selector"], json!({(INSTANCE): "copy", (names::ROLE): "leader"}));
        assert_eq!((&client["spec"]["clusterIP"], &client["spec"]["ports"]), (&Value::Null, &json!([{"port": 2379}])));
        assert_eq!(of("Service", "copy")["spec"]["ports"], json!([{"port": 2380}]));
        assert_eq!(of("ConfigMap", "copy")["data"]["cluster"], "copy-0.copy,copy-1.copy");
        let own = of("ConfigMap", "copy-policy");
        assert_eq!(
            (&own["metadata"]["labels"][names::POLICY], &own["data"]["a.sh"]),
            (&json!("true"), &json!("ping copy-0.copy"))
        );
        let data = serde_json::from_value(own["data"].clone()).unwrap();
        let text: &BTreeMap<String, String> = &data;
        assert!(text[names::POLICY_KEY].contains("copy-client") && !text[names::POLICY_KEY].contains("app: etcd"), "{text:?}");
        let set = of("StatefulSet", "copy");
        assert_eq!(set["metadata"]["annotations"][names::POLICY], "copy-policy");
        let apart = &set["spec"]["template"]["spec"]["topologySpreadConstraints"];
        let selector = |n: usize| &apart[n]["labelSelector"]["matchLabels"];
        assert_eq!((selector(0), selector(1)), (&json!({(INSTANCE): "copy"}), &json!({"app": "web"})));
        let volumes = &set["spec"]["template"]["spec"]["volumes"];
        assert_eq!((&volumes[0]["configMap"]["name"], &volumes[1]["configMap"]["name"]), (&json!("plain"), &json!("copy")));
    }
}
