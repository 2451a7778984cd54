//! Refuses a copy that would share something with its original, could reach outside of itself, or could not start.

use guardian_objects::{
    Claim, Object, Pod, PodSpec, RoleBinding, Service, Typed as _, Volume, entries, named, ordinal, sends_to,
};

use super::beside::INSTANCE;
use super::folders::ClaimsIn;
use super::hosts::Move;
use super::own_claims::possible_claims;
use super::running::own_account;
use super::source::{ClusterInfo, Manifest, Source, claims, is_policy};
use super::{Destination, Purpose, Request};

/// The kinds that act only in their own namespace, with their API groups, in the order in which they are created.
const COPIED: [(&str, &str); 14] = [
    ("", "LimitRange"),
    ("", "ResourceQuota"),
    ("", "ServiceAccount"),
    ("rbac.authorization.k8s.io", "Role"),
    ("rbac.authorization.k8s.io", "RoleBinding"),
    ("", "Secret"),
    ("", "ConfigMap"),
    ("", "PersistentVolumeClaim"),
    ("", "Service"),
    ("policy", "PodDisruptionBudget"),
    ("apps", "StatefulSet"),
    ("apps", "Deployment"),
    ("batch", "Job"),
    ("", "Pod"),
];

/// Kinds without a namespace, besides those whose name begins with `Cluster`. They only get a better message than other unknown kinds.
const CLUSTER_WIDE: [&str; 8] = [
    "Namespace",
    "PersistentVolume",
    "PriorityClass",
    "StorageClass",
    "VolumeSnapshotClass",
    "CustomResourceDefinition",
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
];

/// The volumes of a pod that have no data from outside. Claims are checked separately.
const OWN_VOLUMES: [&str; 8] =
    ["configMap", "secret", "emptyDir", "projected", "downwardAPI", "image", "persistentVolumeClaim", "ephemeral"];

/// The number of refusals that are shown.
const SHOWN: usize = 20;

/// The position of an object's kind in the order of creation.
pub(super) fn creation_order(object: &Object) -> Option<usize> {
    COPIED.iter().position(|(_, kind)| *kind == object.kind())
}

/// Fails with a list of everything that is refused.
pub(super) fn check(source: &Source, request: &Request<'_>, cluster: &ClusterInfo) -> Result<(), String> {
    let check = Check { source, request, cluster, moving: source.moving(&source.namespace, cluster) };
    let of_manifest = |Manifest { object, location }: &Manifest| -> Vec<String> {
        let line = |why| format!("{location}: {} {}: {why}", object.kind(), object.name()).replace('\n', " ");
        check.object(object).into_iter().map(line).collect()
    };
    let mut lines: Vec<String> = source.manifests.iter().flat_map(of_manifest).chain(check.label_in_use()).collect();
    if lines.is_empty() {
        return Ok(());
    }
    if lines.len() > SHOWN {
        let more = lines.split_off(SHOWN).len();
        lines.push(format!("and {more} more"));
    }
    Err(format!("a copy must share nothing with its original, so none was made:\n  {}", lines.join("\n  ")))
}

/// Fails if a StorageClass would give a PVC of these objects the folder of an original one. Returns a warning if that is unknown.
pub(super) fn shared_folders(
    objects: &[Object],
    originals: ClaimsIn<'_>,
    request: &Request<'_>,
    cluster: &ClusterInfo,
) -> Result<Option<String>, String> {
    let claims = &possible_claims(objects, &[]);
    if claims.is_empty() || request.purpose.rules().keeps_storage {
        return Ok(None);
    }
    let namespace = match request.destination {
        Destination::Namespace(namespace) => namespace,
        Destination::Replay(replay) => replay.namespace,
        Destination::Beside { .. } => originals.namespace,
    };
    if let Some(why) = cluster.shared_folder(ClaimsIn { namespace, claims }, originals) {
        return Err(format!("a copy must share nothing with its original, so none was made: {why}. {}", request.class_remedy));
    }
    let consequence = match request.destination {
        Destination::Beside { .. } => "Make sure that the copy's class gives each PVC its own folder",
        _ => "The copy starts only if its PVCs are empty",
    };
    Ok(cluster
        .are_classes_unreadable
        .then(|| format!("the StorageClasses cannot be listed, so they are not checked. {consequence}")))
}

struct Check<'a> {
    source: &'a Source,
    request: &'a Request<'a>,
    cluster: &'a ClusterInfo,
    moving: Move<'a>,
}

impl Check<'_> {
    /// A copy beside its original is selected by one label. Its Services and its NetworkPolicy would capture other pods that have it,
    /// and a Service that asks for nothing else would send clients to the copy.
    fn label_in_use(&self) -> Option<String> {
        let Destination::Beside { name, .. } = self.request.destination else { return None };
        let own = entries([(INSTANCE, name)]);
        let uses_it = |object: &&Object| match object.as_kind::<Service>().map(Service::selector) {
            Some(selector) => selector.contains_key(INSTANCE) && sends_to(&selector, &own),
            None if object.kind() == Pod::KIND => sends_to(&own, &object.labels()),
            None => sends_to(&own, &object.as_workload().pod_labels()),
        };
        // A proof deletes the copy of the previous proof first.
        let is_previous = |object: &Object| {
            let is_owned = object.owners().iter().any(|owner| owner.name() == self.request.network_policy);
            self.request.purpose == Purpose::Proof && (is_owned || ordinal(name, object.name()).is_some())
        };
        let original: &Object = self.source.stateful_set();
        let neighbours = self.cluster.neighbours.iter().filter(|object| !is_previous(object));
        let user = [original].into_iter().chain(neighbours).find(uses_it)?;
        Some(format!(
            "the {} {} already uses the label {INSTANCE}={name}, by which the copy is selected. The copy needs another name",
            user.kind(),
            user.name()
        ))
    }

    fn object(&self, object: &Object) -> Vec<String> {
        let kind = object.kind();
        let group = object.api_version().rsplit_once('/').map_or("", |(group, _)| group);
        if CLUSTER_WIDE.contains(&kind) || kind.starts_with("Cluster") {
            return vec!["it is cluster-wide. Leave it out of the manifests".to_owned()];
        }
        if !COPIED.contains(&(group, kind)) {
            return vec![
                "the guardian cannot tell what this kind reaches. Leave it out, or replace it by what it creates".to_owned(),
            ];
        }
        let rules = self.request.purpose.rules();
        let mut refusals = if rules.keeps_other_namespaces { Vec::new() } else { self.other_namespaces(object) };
        if !rules.keeps_storage {
            refusals.extend(claims(object).filter_map(|claim| self.claim(claim)));
        }
        refusals.extend(object.as_kind().and_then(service));
        refusals.extend(object.as_kind().and_then(role_binding));

        let pod = object.spec_of_pods();
        refusals.extend(host_network(pod));
        if !rules.keeps_storage {
            let templates = object.as_workload().claim_templates();
            refusals.extend(pod.volumes().iter().filter_map(|volume| self.volume(volume, templates)));
            refusals.extend(self.missing(pod));
        }
        if !rules.keeps_node_access {
            refusals.extend(node_access(pod));
        }
        refusals
    }

    fn other_namespaces(&self, object: &Object) -> Vec<String> {
        let foreign = self.moving.apply(&mut object.clone()).into_iter();
        // A policy often comes from another file than the chart, and its own namespace leads nowhere.
        let foreign = foreign.filter(|found| !(is_policy(object) && found.path == "metadata.namespace"));
        let own = &self.source.namespace;
        let advice = match self.request.purpose {
            Purpose::Drill => {
                format!("Remove that name. If it is the namespace of these manifests, and not {own}, say so with -n")
            }
            Purpose::Proof | Purpose::Restore | Purpose::Recovery => "The copy could act there".to_owned(),
        };
        foreign.map(|found| format!("{} names the namespace {}. {advice}", found.path, found.namespace)).collect()
    }

    fn claim(&self, claim: &Claim) -> Option<String> {
        if let Some(key) = claim.link_to_existing_data() {
            return Some(format!("`{key}` of a claim leads to an existing volume. Remove it"));
        }
        let is_static =
            self.cluster.class(claim.class()).is_some_and(|class| class.provisioner() == "kubernetes.io/no-provisioner");
        (is_static || claim.class() == Some(""))
            .then(|| "a claim would bind an existing volume. Name a StorageClass that provisions new ones".to_owned())
    }

    fn volume(&self, volume: &Volume, templates: &[Claim]) -> Option<String> {
        let name = volume.name();
        let claim = volume.claim_name().unwrap_or_default();
        let what = match volume.kinds().find(|kind| !OWN_VOLUMES.contains(kind)) {
            Some("hostPath") => "a host path".to_owned(),
            Some(kind) => format!("an existing volume of the type {kind}"),
            None if claim.is_empty() || named(templates, name).is_some() || self.has(Claim::KIND, claim) => return None,
            None => format!("the existing volume of the claim {claim}"),
        };
        Some(format!("volume {name} is {what}. With `--without-volume {name}`, the copy gets an empty directory in its place"))
    }

    /// The objects without which a pod would wait for ever. A Job among the manifests may create them.
    fn missing(&self, pod: &PodSpec) -> Vec<String> {
        let has_job = self.source.objects().any(|object| object.kind() == "Job");
        if has_job || matches!(self.request.destination, Destination::Beside { .. }) {
            return Vec::new();
        }
        let mut needed = pod.required_references();
        needed.extend(own_account(pod).map(|name| ("ServiceAccount", name)));
        needed.retain(|(kind, name)| !self.has(kind, name) && *name != "kube-root-ca.crt");
        let advice = match self.request.purpose {
            Purpose::Drill => "which the new namespace does not have. Add one for the drill with -f",
            Purpose::Proof | Purpose::Restore | Purpose::Recovery => "which does not exist",
        };
        needed.into_iter().map(|(kind, name)| format!("its pods need the {kind} {name}, {advice}")).collect()
    }

    fn has(&self, kind: &str, name: &str) -> bool {
        self.source.objects().any(|object| object.kind() == kind && object.name() == name)
    }
}

fn service(service: &Service) -> Option<String> {
    match service.service_type() {
        "LoadBalancer" => Some("it is a load balancer. Use the type ClusterIP".to_owned()),
        "NodePort" => Some("it opens a port on every node. Use the type ClusterIP".to_owned()),
        "ExternalName" => Some("it leads to a host outside. Leave it out".to_owned()),
        _ => service.asks_for_external_ips().then(|| "it has `externalIPs`. Remove them".to_owned()),
    }
}

fn role_binding(binding: &RoleBinding) -> Option<String> {
    let stranger = binding.subjects().iter().find(|subject| subject.kind() != "ServiceAccount")?;
    Some(format!("it gives rights to the {} {}. Keep only ServiceAccounts", stranger.kind(), stranger.name()))
}

fn host_network(pod: &PodSpec) -> Vec<String> {
    let mut refusals = Vec::new();
    if pod.asks_for_host_network() {
        refusals.push("`hostNetwork` reaches into the node. Remove it".to_owned());
    }
    for container in pod.all_containers().filter(|container| container.asks_for_host_port()) {
        refusals.push(format!("container {} takes a port of the node. Remove `hostPort`", container.name()));
    }
    refusals
}

fn node_access(pod: &PodSpec) -> Vec<String> {
    let mut refusals = Vec::new();
    for key in pod.host_process_fields() {
        refusals.push(format!("`{key}` reaches into the node. Remove it"));
    }
    for container in pod.all_containers().filter(|container| container.asks_for_privileges()) {
        refusals.push(format!("container {} is privileged, so it can change the node. Leave that out", container.name()));
    }
    refusals
}
