//! The pods of an exchange: servers that no Service selects, and the pod that renames the files.

use std::path::Path;

use serde_json::{Value, json};

use super::volumes::{FOLDER, POD, Place, SCRIPT, server};
use crate::kubernetes::{self, StatefulSet, list, name_of, text};
use crate::ledger::Toward;
use crate::names;
use crate::pod_template::{fix_variables, items, members, volumes};
use crate::policy::{Hook, Program};

/// Where the pods mount the places, each under its number.
const MOUNTS: &str = "/guardian-exchange";
/// The least time for a hidden server to shut down, which includes a checkpoint of all that was loaded.
const LEAST_GRACE: u64 = 120;
/// The kinds of volumes to which a hidden new server may write, besides its places.
const PRIVATE: [&str; 7] = ["emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", "image"];

/// A pod with the server of a StatefulSet's first pod, which no Service selects.
#[derive(Clone, Debug)]
pub struct Hidden {
    /// Its manifest. The first container is the server's.
    pub manifest: Value,
    id: String,
}

impl Hidden {
    /// Takes a pod that is planned already.
    #[must_use]
    pub fn of_pod(mut manifest: Value, id: &str, name: &str) -> Self {
        let meshes = json!({"sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"});
        let metadata = json!({"name": name, "labels": {(names::EXCHANGE): id}, "annotations": meshes});
        json_patch::merge(&mut manifest, &json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata}));
        // A drain waits for the parked pods, and so for this one, whose volume may be bound to the node.
        let cordon = json!({"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"});
        push(&mut manifest, "/spec", "tolerations", cordon);
        Self { manifest, id: id.to_owned() }
    }

    /// Plans the first pod of a StatefulSet that has none of the guardian's additions. It has no sidecars and no probes, and is not restarted.
    #[must_use]
    pub fn of_set(set: &Value, container: &str, id: &str, name: &str) -> Self {
        let (ordinal, mut server) = (StatefulSet::of(set).ordinals.start, server(set, container).clone());
        let first = names::pod(kubernetes::name(set), ordinal);
        json_patch::merge(&mut server, &json!({"livenessProbe": null, "readinessProbe": null, "startupProbe": null}));
        items(&mut server, "/ports").for_each(|port| json_patch::merge(port, &json!({"hostPort": null})));
        let mut spec = set.pointer(POD).cloned().unwrap_or_default();
        let grace = spec.get("terminationGracePeriodSeconds").and_then(Value::as_u64).unwrap_or_default().max(LEAST_GRACE);
        let own = json!({
            "containers": [server], "volumes": volumes(set, ordinal), "restartPolicy": "Never", "hostname": first, "subdomain": null,
            "hostNetwork": null, "readinessGates": null, "topologySpreadConstraints": null, "terminationGracePeriodSeconds": grace,
            "affinity": {"podAffinity": null, "podAntiAffinity": null},
        });
        json_patch::merge(&mut spec, &own);
        let mut hidden = Self::of_pod(json!({"spec": spec}), id, name);
        hidden.each_container(|container| fix_variables(container, set, ordinal));
        hidden.add_mount(json!({"name": names::VOLUME, "emptyDir": {}}), names::MOUNT_PATH, "");
        hidden
    }

    /// Where the pod mounts the place with this number.
    #[must_use]
    pub fn mount_path(number: usize) -> String {
        format!("{MOUNTS}/{number}")
    }

    /// The folder of an exchange in the first place.
    #[must_use]
    pub fn folder(id: &str) -> String {
        format!("{}/{FOLDER}/{id}", Self::mount_path(0))
    }

    /// The words of a step of `volumes.sh`, without the paths of the volumes.
    #[must_use]
    pub fn step(step: &str, id: &str, side: Toward, assumed: Toward) -> Vec<String> {
        ["sh", "-c", SCRIPT, "sh", step, id, side.as_str(), assumed.as_str()].map(str::to_owned).into()
    }

    /// Also mounts these places themselves in the server's container.
    #[must_use]
    pub fn with_places(mut self, places: &[Place]) -> Self {
        for (number, place) in places.iter().enumerate() {
            // The kubelet cannot mount one PVC as two volumes.
            let has_it = |volume: &&Value| text(volume, "/persistentVolumeClaim/claimName") == place.claim;
            let volume = list(&self.manifest, "/spec/volumes").iter().find(has_it).cloned();
            let new =
                || json!({"name": format!("guardian-exchange-{number}"), "persistentVolumeClaim": {"claimName": place.claim}});
            self.add_mount(volume.unwrap_or_else(new), &Self::mount_path(number), &place.sub_path);
        }
        self
    }

    /// Creates the folders for the new data before the server starts. The kubelet would create them for root.
    #[must_use]
    pub fn preparing(mut self) -> Self {
        let server = self.server();
        let mounts: Vec<&Value> = list(&server, "/volumeMounts").iter().filter(|mount| is_of_place(mount)).collect();
        let paths = mounts.iter().map(|mount| text(mount, "/mountPath").to_owned());
        let command = Self::step("prepare", &self.id, Toward::New, Toward::Old).into_iter().chain(paths);
        let mut container = members(&server, &["image", "imagePullPolicy", "resources", "securityContext"]);
        json_patch::merge(
            &mut container,
            &json!({"name": "guardian-prepare", "command": literal(command), "volumeMounts": mounts}),
        );
        let all: Vec<&Value> = [&container].into_iter().chain(list(&self.manifest, "/spec/initContainers")).collect();
        let patch = json!({"spec": {"initContainers": all}});
        json_patch::merge(&mut self.manifest, &patch);
        self
    }

    /// Gives each container the folder for the new data in the place of the real one. It cannot write to any other lasting volume.
    #[must_use]
    pub fn on_new_data(mut self, places: &[Place]) -> Self {
        let is_place =
            |volume: &Value| places.iter().any(|place| place.claim == text(volume, "/persistentVolumeClaim/claimName"));
        let is_lasting = |volume: &Value| !is_place(volume) && PRIVATE.iter().all(|kind| volume.get(kind).is_none());
        let (volumes, id) = (list(&self.manifest, "/spec/volumes").to_vec(), self.id.clone());
        self.each_container(|container| {
            for mount in items(container, "/volumeMounts") {
                let Some(volume) = volumes.iter().find(|volume| name_of(volume) == name_of(mount)) else { continue };
                let (claim, sub_path) =
                    (text(volume, "/persistentVolumeClaim/claimName"), text(mount, "/subPath").trim_matches('/'));
                let change = match places.iter().find(|place| place.contains(claim, sub_path)) {
                    Some(place) => {
                        let rest =
                            Path::new(sub_path).strip_prefix(&place.sub_path).ok().and_then(Path::to_str).unwrap_or_default();
                        let parts = [&place.sub_path, FOLDER, &id, Toward::New.as_str(), rest];
                        json!({"subPath": Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("/")})
                    }
                    None if is_lasting(volume) => json!({"readOnly": true}),
                    None => continue,
                };
                json_patch::merge(mount, &change);
            }
        });
        self
    }

    /// Runs the `init` hook of a policy that creates the database, as for the first pod of a new cluster.
    #[must_use]
    pub fn creating(mut self, set: &Value, hook: &Hook) -> Self {
        let (facts, mut container) = (StatefulSet::of(set), self.server());
        let (pod, ordinal) = (names::pod(&facts.name, facts.ordinals.start), facts.ordinals.start.to_string());
        let known = [
            ("HOOK", "init"),
            ("DATA", "new"),
            ("CLUSTER", "new"),
            ("SET", &facts.name),
            ("POD", &pod),
            ("ORDINAL", &ordinal),
            ("FIRST_ORDINAL", &ordinal),
            ("NAMESPACE", text(set, "/metadata/namespace")),
            ("SERVICE", text(set, "/spec/serviceName")),
            ("REPLICAS", &facts.replicas().to_string()),
            ("PEERS", ""),
            ("READY_PEERS", ""),
            ("PRIMARY", ""),
            ("OLD_IP", ""),
        ];
        let own = hook.env.iter().map(|(name, value)| format!("{name}={value}"));
        let variables = own.chain(known.map(|(name, value)| format!("GUARDIAN_{name}={value}")));
        let program = match &hook.program {
            Program::Command(words) => words.clone(),
            Program::Script { text, .. } => {
                let run = r#"printf %s "$1" > /guardian/init && chmod 755 /guardian/init && exec /guardian/init"#;
                ["sh", "-c", run, "sh", text].map(str::to_owned).into()
            }
        };
        let command = literal(["env".to_owned()].into_iter().chain(variables).chain(program));
        let change = json!({"name": names::INIT_HOOK, "command": command, "args": null, "ports": null, "lifecycle": null, "resizePolicy": null});
        json_patch::merge(&mut container, &change);
        push(&mut self.manifest, "/spec", "initContainers", container);
        self
    }

    fn server(&self) -> Value {
        self.manifest.pointer("/spec/containers/0").cloned().unwrap_or_default()
    }

    fn each_container(&mut self, mut change: impl FnMut(&mut Value)) {
        for kind in ["/spec/initContainers", "/spec/containers"] {
            items(&mut self.manifest, kind).for_each(&mut change);
        }
    }

    fn add_mount(&mut self, volume: Value, path: &str, sub_path: &str) {
        push(
            &mut self.manifest,
            "/spec/containers/0",
            "volumeMounts",
            json!({"name": name_of(&volume), "mountPath": path, "subPath": sub_path}),
        );
        if !list(&self.manifest, "/spec/volumes").contains(&volume) {
            push(&mut self.manifest, "/spec", "volumes", volume);
        }
    }
}

/// The pod that renames or removes files. It has a container for each side, because only its owner may move a data directory.
#[derive(Clone, Copy, Debug)]
pub struct Toolbox<'a> {
    /// The StatefulSet of the old side, with the name of its server's container.
    pub old: (&'a Value, &'a str),
    /// The StatefulSet of the new side, with the name of its server's container.
    pub new: (&'a Value, &'a str),
    /// The side whose image and scheduling it has, and to whose group the volumes are given.
    pub like: Toward,
    /// The node of a running pod that has the same volumes. Their group is then left alone.
    pub beside: Option<&'a str>,
}

impl Toolbox<'_> {
    /// Plans it for these places.
    #[must_use]
    pub fn pod(&self, places: &[Place], id: &str, name: &str) -> Value {
        let (set, container) = if self.like == Toward::New { self.new } else { self.old };
        let pod = set.pointer(POD).unwrap_or(&Value::Null);
        let mut spec = members(
            pod,
            &["imagePullSecrets", "nodeSelector", "tolerations", "runtimeClassName", "priorityClassName", "serviceAccountName"],
        );
        let groups =
            [self.old, self.new].into_iter().filter_map(|(set, _)| set.pointer("/spec/template/spec/securityContext/fsGroup"));
        let mut context = match self.beside {
            None => members(pod.get("securityContext").unwrap_or(&Value::Null), &["fsGroup", "fsGroupChangePolicy"]),
            Some(_) => json!({}),
        };
        json_patch::merge(&mut context, &json!({"supplementalGroups": Vec::from_iter(groups)}));
        let on_node = |node| json!([{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]);
        let on_node = |node| json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": on_node(node)}});
        let affinity = self.beside.map(on_node).or_else(|| pod.pointer("/affinity/nodeAffinity").cloned());
        let own = json!({
            "securityContext": context, "affinity": {"nodeAffinity": affinity}, "automountServiceAccountToken": false,
            "enableServiceLinks": false, "restartPolicy": "Never", "terminationGracePeriodSeconds": 5, "containers": [{}],
        });
        json_patch::merge(&mut spec, &own);
        let mut planned = Hidden::of_pod(json!({"spec": spec}), id, name).with_places(places);
        let tool = |side: Toward, (of, its_container): (&Value, &str)| {
            let of_pod = of.pointer("/spec/template/spec/securityContext").unwrap_or(&Value::Null);
            let mut context = members(of_pod, &["runAsUser", "runAsGroup", "runAsNonRoot", "seccompProfile", "seLinuxOptions"]);
            json_patch::merge(
                &mut context,
                server(of, its_container).get("securityContext").filter(|own| own.is_object()).unwrap_or(&json!({})),
            );
            let (mut tool, size) = (planned.server(), json!({"cpu": "100m", "memory": "64Mi"}));
            json_patch::merge(&mut tool, &members(server(set, container), &["image", "imagePullPolicy"]));
            let wait = ["sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait; done"];
            let resources = json!({"limits": size, "requests": size});
            json_patch::merge(
                &mut tool,
                &json!({"name": side.as_str(), "command": wait, "securityContext": context, "resources": resources}),
            );
            tool
        };
        let containers = json!({"spec": {"containers": [tool(Toward::Old, self.old), tool(Toward::New, self.new)]}});
        json_patch::merge(&mut planned.manifest, &containers);
        planned.manifest
    }
}

/// Lets the pods of an exchange reach only DNS, so that their jobs and subscriptions touch no other system.
#[must_use]
pub fn network_policy(id: &str, name: &str) -> Value {
    let dns = json!([{"ports": [{"port": 53, "protocol": "UDP"}, {"port": 53, "protocol": "TCP"}]}]);
    let spec =
        json!({"podSelector": {"matchLabels": {(names::EXCHANGE): id}}, "policyTypes": ["Ingress", "Egress"], "egress": dns});
    json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec})
}

fn is_of_place(mount: &Value) -> bool {
    text(mount, "/mountPath").starts_with(MOUNTS)
}

/// The kubelet would expand `$(NAME)` in a command.
fn literal(words: impl Iterator<Item = String>) -> Vec<String> {
    words.map(|word| word.replace('$', "$$")).collect()
}

fn push(object: &mut Value, pointer: &str, key: &str, item: Value) {
    let Some(parent) = object.pointer_mut(pointer).and_then(Value::as_object_mut) else { return };
    match parent.get_mut(key) {
        Some(Value::Array(items)) => items.push(item),
        _ => drop(parent.insert(key.to_owned(), json!([item]))),
    }
}
