//! The pods of an exchange that no Service selects: its servers, and the placeholders.

use std::collections::BTreeSet;

use guardian_ledger::{Exchange, SideName};
use guardian_objects::pod_template::{fix_variables, volumes, with_only};
use guardian_objects::{
    Amounts, Container, Mount, NamespaceLimits, NetworkPolicy, Pod, PodSpec, StatefulSet, Toleration, Volume, entries, names,
};
use guardian_policy::{Hook, Policy, Program};
use guardian_recognition::image_programs::add_busybox;
use serde_json::json;

use super::disk::{FOLDER, VolumeStep};
use super::resources::Allowance;
use super::volumes::{DataMount, Server};
use crate::exchange::volumes::first_data_mounts;
use crate::jobs::Limits;
use crate::postgres::placeholder::{self, PLACEHOLDER};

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
    pub manifest: Pod,
    id: String,
}

impl HiddenPod {
    /// Takes a pod that is planned already.
    #[must_use]
    pub fn of_pod(mut manifest: Pod, id: &str, name: &str) -> Self {
        let meshes = json!({"sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"});
        let metadata = json!({"name": name, "labels": {(names::EXCHANGE): id}, "annotations": meshes});
        manifest.merge(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata}));
        // A drain waits for the parked pods, and so for this one, whose volume may be bound to the node.
        let cordon = json!({"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"});
        manifest.spec_mut().or_create().tolerations_mut().push(Toleration::from_json(cordon));
        Self { manifest, id: id.to_owned() }
    }

    pub(super) fn of_spec(spec: &PodSpec, id: &str, name: &str) -> Self {
        Self::of_pod(Pod::from_json(json!({"spec": spec})), id, name)
    }

    /// Plans the first pod of a StatefulSet that has none of the guardian's additions. It has no sidecars and no probes, and is not restarted.
    #[must_use]
    pub fn of_server(template: Server<'_>, id: &str, name: &str) -> Self {
        let set = template.set;
        let ordinal = set.first_ordinal();
        let first = names::pod(set.name(), ordinal);
        let mut server = template.container().clone();
        // Kubernetes refuses a `resizePolicy` that restarts a container in a pod that is never restarted.
        server.merge(&json!({"livenessProbe": null, "readinessProbe": null, "startupProbe": null, "resizePolicy": null}));
        for port in server.ports_mut().items() {
            port.host_port_mut().remove();
        }
        let mut spec = set.pod_spec().clone();
        let grace = spec.grace_period_seconds().unwrap_or_default().max(LEAST_GRACE);
        let own = json!({
            "containers": [server], "volumes": volumes(set, ordinal), "restartPolicy": "Never", "hostname": first, "subdomain": null,
            "hostNetwork": null, "readinessGates": null, "topologySpreadConstraints": null, "terminationGracePeriodSeconds": grace,
            "affinity": {"podAffinity": null, "podAntiAffinity": null},
        });
        spec.merge(&own);
        let mut hidden = Self::of_spec(&spec, id, name);
        hidden.spec_mut().edit_all_containers(|container| fix_variables(container, set, ordinal));
        hidden.add_mount(empty_directory(names::VOLUME), names::MOUNT_PATH, "");
        hidden
    }

    /// Plans the server that creates the new data of an exchange. It sees the folder for that data in the place of its volumes.
    #[must_use]
    pub fn of_new_server(server: Server<'_>, policy: &Policy, exchange: &Exchange, name: &str) -> Self {
        let mounts = first_data_mounts(exchange, server);
        let mut pod = Self::of_server(server, &exchange.id, name);
        if let Some(hook) = policy.hooks.init.as_ref().filter(|_| policy.prepares_data()) {
            pod = pod.creating(server.set, hook);
        }
        pod.without_further_claims(&mounts).on_new_data(&mounts).with_programs_for(policy)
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

    /// The path of the first volume, with the present files.
    #[must_use]
    pub fn first_volume() -> String {
        format!("{MOUNTS}/0")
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
        if let Some(image) = &policy.inject.shell {
            let server = self.server();
            add_busybox(self.spec_mut(), server.name(), image);
        }
        self
    }

    /// Lets the pod fit into the room of the stopped one, with its priority.
    #[must_use]
    pub fn within(mut self, allowance: &Allowance<'_>) -> Self {
        let spec = self.spec_mut();
        spec.edit_all_containers(|container| allowance.fit(container));
        spec.priority_class_name_mut().set(allowance.priority_class);
        spec.priority_mut().remove();
        self
    }

    /// Schedules the pod like those of another template. A new volume is created where its first pod runs.
    #[must_use]
    pub fn scheduled_like(mut self, other: &PodSpec) -> Self {
        let spec = self.spec_mut();
        spec.node_selector_mut().remove();
        spec.affinity_mut().remove();
        spec.merge(
            &json!({"nodeSelector": other.node_selector_as_written(), "affinity": {"nodeAffinity": other.node_affinity()}}),
        );
        for toleration in other.tolerations() {
            spec.tolerations_mut().push(toleration.clone());
        }
        self
    }

    /// Creates the folders for the new data before the server starts. The kubelet would create them for root.
    #[must_use]
    pub fn preparing(mut self, exchange: &Exchange, mounts: &[DataMount]) -> Self {
        let server = self.server();
        let own: Vec<&Mount> = server.mounts().iter().filter(|mount| mount.path().starts_with(MOUNTS)).collect();
        let command = literal(VolumeStep::Prepare.command(exchange, SideName::New, &Self::own_mounts(mounts)).into_iter());
        let mut container = with_only(&server, &["image", "imagePullPolicy", "resources", "securityContext"]);
        container.merge(&json!({"name": "guardian-prepare", "command": command, "volumeMounts": own}));
        let init_containers = [&[container], self.spec().init_containers()].concat();
        self.spec_mut().init_containers_mut().set(init_containers);
        self
    }

    /// Replaces each PVC without data by an empty directory, as in the rehearsal. So a first start can write there, and changes nothing.
    #[must_use]
    pub fn without_further_claims(mut self, mounts: &[DataMount]) -> Self {
        let spec = self.spec();
        let has_data = |claim: &str| mounts.iter().any(|mount| mount.claim == claim);
        let further = spec.claims().filter(|(volume, claim)| !has_data(claim) && !is_only_read(spec, volume));
        let further: BTreeSet<String> = further.map(|(volume, _)| volume.to_owned()).collect();
        for volume in self.spec_mut().volumes_mut().items() {
            if further.contains(volume.name()) {
                *volume = empty_directory(volume.name());
            }
        }
        self
    }

    /// Gives each container the folder for the new data in the place of the real one. It cannot write to any other lasting volume.
    #[must_use]
    pub fn on_new_data(mut self, data: &[DataMount]) -> Self {
        let planned = self.clone();
        self.spec_mut().edit_all_containers(|container| {
            for mount in container.mounts_mut().items() {
                planned.confine_to_new_data(mount, data);
            }
        });
        self
    }

    fn confine_to_new_data(&self, mount: &mut Mount, data: &[DataMount]) {
        let claim = self.spec().claims().find(|(volume, _)| *volume == mount.volume()).map_or("", |(_, claim)| claim);
        let sub_path = mount.sub_path().trim_matches('/');
        if let Some((outer, rest)) = data.iter().find_map(|outer| Some((outer, outer.contains(claim, sub_path)?))) {
            let new_path = [&outer.sub_path, FOLDER, &self.id, SideName::New.as_str(), rest].join("/");
            mount.sub_path_mut().set(new_path.trim_matches('/'));
            return;
        }
        let volume = self.spec().volume(mount.volume());
        let is_private = volume.is_none_or(|volume| volume.kinds().any(|kind| PRIVATE.contains(&kind)));
        let is_beside_data = data.iter().any(|other| other.claim == claim);
        if !is_private && !is_beside_data {
            mount.is_read_only_mut().set(true);
        }
    }

    /// Runs the `init` hook of a policy that creates the database, as for the first pod of a new cluster.
    #[must_use]
    pub fn creating(mut self, set: &StatefulSet, hook: &Hook) -> Self {
        let mut container = self.server();
        let pod = names::pod(set.name(), set.first_ordinal());
        let ordinal = set.first_ordinal().to_string();
        let known = [
            ("HOOK", "init"),
            ("DATA", "new"),
            ("CLUSTER", "new"),
            ("SET", set.name()),
            ("POD", &pod),
            ("ORDINAL", &ordinal),
            ("FIRST_ORDINAL", &ordinal),
            ("NAMESPACE", set.namespace()),
            ("SERVICE", set.service_name()),
            ("REPLICAS", &set.replicas().to_string()),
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
        container.merge(&change);
        self.spec_mut().init_containers_mut().push(container);
        self
    }

    fn spec(&self) -> &PodSpec {
        self.manifest.spec()
    }

    fn spec_mut(&mut self) -> &mut PodSpec {
        self.manifest.spec_mut().or_create()
    }

    fn mount_claim(&mut self, claim: &str, path: &str, sub_path: &str) {
        // The kubelet cannot mount one PVC as two volumes.
        let existing = self.spec().claims().find(|(_, own)| *own == claim).map(|(volume, _)| volume.to_owned());
        let name = existing.unwrap_or_else(|| format!("guardian-exchange-{}", self.spec().volumes().len()));
        let volume = Volume::from_json(json!({"name": name, "persistentVolumeClaim": {"claimName": claim}}));
        self.add_mount(volume, path, sub_path);
    }

    pub(super) fn server(&self) -> Container {
        self.spec().containers().first().cloned().unwrap_or_default()
    }

    fn add_mount(&mut self, volume: Volume, path: &str, sub_path: &str) {
        let spec = self.spec_mut();
        if let Some(server) = spec.containers_mut().items().next() {
            server.mounts_mut().push(Mount::from_json(json!({"name": volume.name(), "mountPath": path, "subPath": sub_path})));
        }
        if spec.volume(volume.name()).is_none() {
            spec.volumes_mut().push(volume);
        }
    }
}

pub(super) fn empty_directory(name: &str) -> Volume {
    Volume::from_json(json!({"name": name, "emptyDir": {}}))
}

/// Whether a volume is mounted, and no container can write to it.
fn is_only_read(spec: &PodSpec, volume: &str) -> bool {
    let mounts: Vec<&Mount> =
        spec.all_containers().flat_map(Container::mounts).filter(|mount| mount.volume() == volume).collect();
    !mounts.is_empty() && mounts.into_iter().all(Mount::is_read_only)
}

/// A pod that never runs, and keeps Kubernetes from creating one with this name. It takes as little of a quota as it may.
pub fn placeholder(id: &str, name: &str, limits: &NamespaceLimits) -> Pod {
    let mut pod = placeholder::placeholder(name, PLACEHOLDER, Limits::NOTHING);
    pod.labels_mut().set(entries([(names::EXCHANGE, id)]));
    // A LimitRange with a ratio refuses a request of 0.
    let least = u64::from(!limits.allows_lower_requests());
    let names = ["requests", "limits"]
        .into_iter()
        .flat_map(|kind| ["cpu", "memory", "ephemeral-storage"].map(|it| format!("{kind}.{it}")));
    let resources = limits.at_least_minimum(Amounts(names.map(|name| (name, least)).collect())).as_resources();
    pod.spec_mut().or_create().edit_all_containers(|container| container.resources_mut().set(&resources));
    pod
}

/// A placeholder whose containers have the names and resources of a template's. Its dry run shows what quotas and LimitRanges say about those.
pub fn sized_like(mut placeholder: Pod, template: &PodSpec) -> Pod {
    let mut idle = placeholder.spec().containers().first().cloned().unwrap_or_default();
    idle.resources_mut().remove();
    let sized = |container: &Container| {
        let mut sized = idle.clone();
        sized.merge(with_only(container, &["name", "resources"]).as_json());
        sized
    };
    placeholder.spec_mut().or_create().merge(&json!({
        "initContainers": Vec::from_iter(template.init_containers().iter().map(sized)),
        "containers": Vec::from_iter(template.containers().iter().map(sized)),
        "resources": template.resources(),
    }));
    placeholder
}

/// A pod that only has a node download the images of a template, so that the pause does not include that. It requests nothing.
pub fn pulling_pod(template: &PodSpec, node: &str) -> Pod {
    let pull = |container: &Container| {
        let mut pull = with_only(container, &["name", "image", "imagePullPolicy", "securityContext"]);
        pull.command_mut().set(["true"]);
        pull
    };
    let containers: Vec<Container> = template.all_containers().map(pull).collect();
    let mut spec = with_only(template, &["imagePullSecrets", "securityContext", "tolerations"]);
    let own =
        json!({"nodeName": node, "containers": containers, "restartPolicy": "Never", "automountServiceAccountToken": false});
    spec.merge(&own);
    HiddenPod::of_spec(&spec, "rehearsal", "guardian-pull").manifest
}

/// Lets the pods of an exchange reach only DNS, so that their jobs and subscriptions touch no other system.
#[must_use]
pub fn network_policy(id: &str, name: &str) -> NetworkPolicy {
    let dns = [crate::network::to_dns()];
    let spec =
        json!({"podSelector": {"matchLabels": {(names::EXCHANGE): id}}, "policyTypes": ["Ingress", "Egress"], "egress": dns});
    NetworkPolicy::from_json(
        json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec}),
    )
}

/// The grace period for a pod that has done its work. `sets` has the StatefulSets of both sides.
///
/// Without a grace period, the next pod starts while the kubelet still cleans up. That suits only pods with the same `fsGroup`, because
/// the kubelet does not change the group of a `local` volume that another pod has mounted.
pub fn idle_grace_seconds(sets: &[StatefulSet]) -> u32 {
    let groups: BTreeSet<_> = sets.iter().map(|set| set.pod_spec().security_context().fs_group()).collect();
    u32::from(groups.len() > 1)
}

/// The kubelet would expand `$(NAME)` in a command.
fn literal(words: impl Iterator<Item = String>) -> Vec<String> {
    words.map(|word| word.replace('$', "$$")).collect()
}
