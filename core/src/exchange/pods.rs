//! The pods of an exchange that no Service selects: its servers, and the placeholders.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::disk::{FOLDER, VolumeStep};
use super::resources::Allowance;
use super::volumes::{DataMount, Server};
use crate::backup::jobs::Limits;
use crate::backup::postgres::placeholder::{self, PLACEHOLDER};
use crate::image_programs::add_busybox;
use crate::kubernetes::{
    Amounts, ContainerView, Mount, NamespaceLimits, PodSpecView, PodView, SetView, StatefulSet, list, name_of,
};
use crate::ledger::{Exchange, SideName};
use crate::names;
use crate::pod_template::{fix_variables, items, members, volumes};
use crate::policy::{Hook, Policy, Program};

/// Where the pods have the data mounts, each under its number.
const MOUNTS: &str = "/guardian-exchange";
/// Where the hidden servers mount the temporary PVC for the dump.
const DUMP_MOUNT: &str = "/guardian-dump";
/// The least time for a hidden server to shut down, which includes a checkpoint of all that was loaded.
const LEAST_GRACE: u64 = 120;
/// The kinds of volumes to which a hidden new server may write, besides its data mounts.
const PRIVATE: [&str; 7] = ["emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", "image"];

/// A pod with the server of a StatefulSet's first pod, which no Service selects.
#[derive(Clone, Debug)]
pub struct HiddenPod {
    /// Its manifest. The first container is the server's.
    pub manifest: Value,
    id: String,
}

impl HiddenPod {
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
    pub fn of_server(template: Server<'_>, id: &str, name: &str) -> Self {
        let set = template.set.0;
        let ordinal = template.set.ordinals().start;
        let first = names::pod(template.set.name(), ordinal);
        let mut server = template.view().0.clone();
        // Kubernetes refuses a `resizePolicy` that restarts a container in a pod that is never restarted.
        json_patch::merge(
            &mut server,
            &json!({"livenessProbe": null, "readinessProbe": null, "startupProbe": null, "resizePolicy": null}),
        );
        items(&mut server, "/ports").for_each(|port| json_patch::merge(port, &json!({"hostPort": null})));
        let mut spec = template.set.pod().0.clone();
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

    /// The data mounts with the paths that they have in a pod of an exchange.
    pub fn own_mounts(mounts: &[DataMount]) -> Vec<DataMount> {
        mounts
            .iter()
            .enumerate()
            .map(|(number, mount)| DataMount { mount_path: format!("{MOUNTS}/{number}"), ..mount.clone() })
            .collect()
    }

    /// The folder of an exchange in the first data mount.
    pub fn folder(id: &str) -> String {
        format!("{MOUNTS}/0/{FOLDER}/{id}")
    }

    /// The path of a migration's dump.
    pub fn dump_file(exchange: &Exchange) -> String {
        let folder = if exchange.dump_claim.is_some() { DUMP_MOUNT.to_owned() } else { Self::folder(&exchange.id) };
        format!("{folder}/dump")
    }

    /// Also gives the server's container these data mounts themselves.
    #[must_use]
    pub fn with_mounts(mut self, mounts: &[DataMount]) -> Self {
        for mount in Self::own_mounts(mounts) {
            self.mount_claim(&mount.claim, &mount.mount_path, &mount.sub_path);
        }
        self
    }

    /// Also mounts the temporary PVC for the dump, if there is one.
    #[must_use]
    pub fn with_dump_claim(mut self, exchange: &Exchange) -> Self {
        if let Some(claim) = &exchange.dump_claim {
            self.mount_claim(claim, DUMP_MOUNT, "");
        }
        self
    }

    /// Gives the scripts of this policy the programs of its `inject.shell`.
    #[must_use]
    pub fn with_programs_for(mut self, policy: &Policy) -> Self {
        let server = self.server();
        if let Some((image, spec)) = policy.inject.shell.as_ref().zip(self.manifest.get_mut("spec")) {
            add_busybox(spec, name_of(&server), image);
        }
        self
    }

    /// Lets the pod fit into the room of the stopped one, with its priority.
    #[must_use]
    pub fn within(mut self, allowance: &Allowance<'_>) -> Self {
        self.each_container(|container| allowance.fit(container));
        json_patch::merge(
            &mut self.manifest,
            &json!({"spec": {"priorityClassName": allowance.priority_class, "priority": null}}),
        );
        self
    }

    /// Schedules the pod like those of another template. A new volume is created where its first pod runs.
    #[must_use]
    pub fn scheduled_like(mut self, other: PodSpecView<'_>) -> Self {
        json_patch::merge(&mut self.manifest, &json!({"spec": {"nodeSelector": null, "affinity": null}}));
        let placement = json!({"nodeSelector": other.0.get("nodeSelector"), "affinity": {"nodeAffinity": other.node_affinity()}});
        json_patch::merge(&mut self.manifest, &json!({"spec": placement}));
        other.tolerations().iter().for_each(|toleration| push(&mut self.manifest, "/spec", "tolerations", toleration.clone()));
        self
    }

    /// Creates the folders for the new data before the server starts. The kubelet would create them for root.
    #[must_use]
    pub fn preparing(mut self, exchange: &Exchange, mounts: &[DataMount]) -> Self {
        let server = self.server();
        let own: Vec<&Value> =
            list(&server, "/volumeMounts").iter().filter(|mount| Mount::of(mount).path.starts_with(MOUNTS)).collect();
        let command = literal(VolumeStep::Prepare.command(exchange, SideName::New, &Self::own_mounts(mounts)).into_iter());
        let mut container = members(&server, &["image", "imagePullPolicy", "resources", "securityContext"]);
        json_patch::merge(&mut container, &json!({"name": "guardian-prepare", "command": command, "volumeMounts": own}));
        let all: Vec<&Value> = [&container].into_iter().chain(self.spec().init_containers().map(|init| init.0)).collect();
        let patch = json!({"spec": {"initContainers": all}});
        json_patch::merge(&mut self.manifest, &patch);
        self
    }

    /// Replaces each PVC without data by an empty directory, as in the rehearsal. So a first start can write there, and changes nothing.
    #[must_use]
    pub fn without_further_claims(mut self, mounts: &[DataMount]) -> Self {
        let spec = self.spec();
        let all_mounts = || spec.containers().chain(spec.init_containers()).flat_map(ContainerView::mounts);
        let is_only_read =
            |volume| all_mounts().filter(|mount| mount.volume == volume).map(|mount| mount.is_read_only).min() == Some(true);
        let further =
            spec.claims().filter(|(volume, claim)| mounts.iter().all(|mount| mount.claim != *claim) && !is_only_read(*volume));
        let further: Vec<String> = further.map(|(volume, _)| volume.to_owned()).collect();
        for volume in
            items(&mut self.manifest, "/spec/volumes").filter(|volume| further.iter().any(|name| name == name_of(volume)))
        {
            *volume = json!({"name": name_of(volume), "emptyDir": {}});
        }
        self
    }

    /// Gives each container the folder for the new data in the place of the real one. It cannot write to any other lasting volume.
    #[must_use]
    pub fn on_new_data(mut self, data: &[DataMount]) -> Self {
        let planned = self.clone();
        self.each_container(|container| {
            for mount in items(container, "/volumeMounts") {
                let change = planned.change_for_new_data(Mount::of(mount), data);
                json_patch::merge(mount, &change);
            }
        });
        self
    }

    fn change_for_new_data(&self, mount: Mount<'_>, data: &[DataMount]) -> Value {
        let claim = self.spec().claims().find(|(volume, _)| *volume == mount.volume).map_or("", |(_, claim)| claim);
        if let Some((outer, rest)) =
            data.iter().find_map(|outer| Some((outer, outer.contains(claim, mount.sub_path.trim_matches('/'))?)))
        {
            let parts = [&outer.sub_path, FOLDER, &self.id, SideName::New.as_str(), rest];
            return json!({"subPath": parts.join("/").trim_matches('/')});
        }
        let volume = self.spec().volumes().iter().find(|volume| name_of(volume) == mount.volume);
        let is_private = volume.is_none_or(|volume| PRIVATE.iter().any(|kind| volume.get(kind).is_some()));
        if is_private || data.iter().any(|other| other.claim == claim) { json!({}) } else { json!({"readOnly": true}) }
    }

    /// Runs the `init` hook of a policy that creates the database, as for the first pod of a new cluster.
    #[must_use]
    pub fn creating(mut self, set: &Value, hook: &Hook) -> Self {
        let facts = StatefulSet::of(set);
        let mut container = self.server();
        let pod = names::pod(&facts.name, facts.ordinals.start);
        let ordinal = facts.ordinals.start.to_string();
        let known = [
            ("HOOK", "init"),
            ("DATA", "new"),
            ("CLUSTER", "new"),
            ("SET", &facts.name),
            ("POD", &pod),
            ("ORDINAL", &ordinal),
            ("FIRST_ORDINAL", &ordinal),
            ("NAMESPACE", SetView(set).namespace()),
            ("SERVICE", SetView(set).service()),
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
        let change = json!({"name": names::INIT_HOOK, "command": command, "args": null, "ports": null, "lifecycle": null});
        json_patch::merge(&mut container, &change);
        push(&mut self.manifest, "/spec", "initContainers", container);
        self
    }

    fn spec(&self) -> PodSpecView<'_> {
        PodView(&self.manifest).spec()
    }

    fn mount_claim(&mut self, claim: &str, path: &str, sub_path: &str) {
        // The kubelet cannot mount one PVC as two volumes.
        let existing = self.spec().claims().find(|(_, own)| *own == claim).map(|(volume, _)| volume.to_owned());
        let name = existing.unwrap_or_else(|| format!("guardian-exchange-{}", self.spec().volumes().len()));
        self.add_mount(json!({"name": name, "persistentVolumeClaim": {"claimName": claim}}), path, sub_path);
    }

    pub(super) fn server(&self) -> Value {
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
        if self.spec().volumes().iter().all(|own| name_of(own) != name_of(&volume)) {
            push(&mut self.manifest, "/spec", "volumes", volume);
        }
    }
}

/// A pod that never runs, and keeps Kubernetes from creating one with this name. It takes as little of a quota as it may.
pub fn placeholder(id: &str, name: &str, limits: &NamespaceLimits) -> Value {
    let mut pod = placeholder::placeholder(name, PLACEHOLDER, Limits::NOTHING);
    json_patch::merge(&mut pod, &json!({"metadata": {"labels": {(names::RESTORE): null, (names::EXCHANGE): id}}}));
    // A LimitRange with a ratio refuses a request of 0.
    let least = u64::from(!limits.allows_lower_requests());
    let names = ["requests", "limits"]
        .into_iter()
        .flat_map(|kind| ["cpu", "memory", "ephemeral-storage"].map(|it| format!("{kind}.{it}")));
    let resources = limits.at_least_minimum(Amounts(names.map(|name| (name, least)).collect())).as_resources();
    items(&mut pod, "/spec/containers").for_each(|container| json_patch::merge(container, &json!({"resources": resources})));
    pod
}

/// A placeholder whose containers have the names and resources of a template's. Its dry run shows what quotas and LimitRanges say about those.
pub fn sized_like(mut placeholder: Value, template: PodSpecView<'_>) -> Value {
    let mut idle = placeholder.pointer("/spec/containers/0").cloned().unwrap_or_default();
    json_patch::merge(&mut idle, &json!({"resources": null}));
    let sized = |container: ContainerView<'_>| {
        let mut sized = idle.clone();
        json_patch::merge(&mut sized, &members(container.0, &["name", "resources"]));
        sized
    };
    let spec = json!({
        "initContainers": Vec::from_iter(template.init_containers().map(sized)),
        "containers": Vec::from_iter(template.containers().map(sized)),
        "resources": template.0.get("resources"),
    });
    json_patch::merge(&mut placeholder, &json!({"spec": spec}));
    placeholder
}

/// A pod that only has a node download the images of a template, so that the pause does not include that. It requests nothing.
pub fn pulling_pod(template: PodSpecView<'_>, node: &str) -> Value {
    let pull = |container: ContainerView<'_>| {
        let mut pull = members(container.0, &["name", "image", "imagePullPolicy", "securityContext"]);
        json_patch::merge(&mut pull, &json!({"command": ["true"]}));
        pull
    };
    let containers: Vec<Value> = template.init_containers().chain(template.containers()).map(pull).collect();
    let mut spec = members(template.0, &["imagePullSecrets", "securityContext", "tolerations"]);
    let own =
        json!({"nodeName": node, "containers": containers, "restartPolicy": "Never", "automountServiceAccountToken": false});
    json_patch::merge(&mut spec, &own);
    HiddenPod::of_pod(json!({"spec": spec}), "rehearsal", "guardian-pull").manifest
}

/// Lets the pods of an exchange reach only DNS, so that their jobs and subscriptions touch no other system.
#[must_use]
pub fn network_policy(id: &str, name: &str) -> Value {
    let dns = json!([{"ports": [{"port": 53, "protocol": "UDP"}, {"port": 53, "protocol": "TCP"}]}]);
    let spec =
        json!({"podSelector": {"matchLabels": {(names::EXCHANGE): id}}, "policyTypes": ["Ingress", "Egress"], "egress": dns});
    json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec})
}

/// The grace period for a pod that has done its work. `sets` has the StatefulSets of both sides.
///
/// Without a grace period, the next pod starts while the kubelet still cleans up. That suits only pods with the same `fsGroup`, because
/// the kubelet does not change the group of a `local` volume that another pod has mounted.
pub fn idle_grace_seconds(sets: &[Value]) -> u32 {
    let groups: BTreeSet<_> = sets.iter().map(|set| SetView(set).pod().fs_group()).collect();
    u32::from(groups.len() > 1)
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
