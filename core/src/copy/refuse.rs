//! Refuses a copy that would share something with its original, could reach outside of itself, or could not start.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::beside::INSTANCE;
use super::folders::ClaimsIn;
use super::hosts::Move;
use super::own_claims::possible_claims;
use super::source::{ClusterInfo, Object, Source, claims, is_given, is_policy, pod_spec, references};
use super::{Destination, Purpose, Request};
use crate::kubernetes::{self, list, name_of, ordinal, sends_to, text, texts};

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
const OWN_VOLUMES: [&str; 9] =
    ["name", "configMap", "secret", "emptyDir", "projected", "downwardAPI", "image", "persistentVolumeClaim", "ephemeral"];

/// The number of refusals that are shown.
const SHOWN: usize = 20;

/// The position of an object's kind in the order of creation.
pub(super) fn creation_order(object: &Value) -> Option<usize> {
    COPIED.iter().position(|(_, kind)| *kind == text(object, "/kind"))
}

/// Fails with a list of everything that is refused.
pub(super) fn check(source: &Source, request: &Request<'_>, cluster: &ClusterInfo) -> Result<(), String> {
    let check = Check { source, request, cluster, moving: source.moving(&source.namespace, cluster) };
    let of_object = |object: &Object| -> Vec<String> {
        let named = |why| format!("{}: {} {}: {why}", object.location, object.kind(), object.name()).replace('\n', " ");
        check.object(object).into_iter().map(named).collect()
    };
    let mut lines: Vec<String> = source.objects.iter().flat_map(of_object).chain(check.label_in_use()).collect();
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
    objects: &[Value],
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
        let own = BTreeMap::from([(INSTANCE.to_owned(), name.to_owned())]);
        let uses_it = |object: &&Value| match text(object, "/kind") {
            "Pod" => sends_to(&own, &texts(object, "/metadata/labels")),
            "Service" => {
                texts(object, "/spec/selector").contains_key(INSTANCE) && sends_to(&texts(object, "/spec/selector"), &own)
            }
            _ => sends_to(&own, &texts(object, "/spec/template/metadata/labels")),
        };
        // A proof deletes the copy of the previous proof first.
        let is_previous = |object: &Value| {
            let is_owned =
                list(object, "/metadata/ownerReferences").iter().any(|owner| name_of(owner) == self.request.network_policy);
            self.request.purpose == Purpose::Proof && (is_owned || ordinal(name, kubernetes::name(object)).is_some())
        };
        let neighbours = self.cluster.neighbours.iter().filter(|object| !is_previous(object));
        let user = [self.source.stateful_set()].into_iter().chain(neighbours).find(uses_it)?;
        let (kind, user) = (text(user, "/kind"), kubernetes::name(user));
        Some(format!(
            "the {kind} {user} already uses the label {INSTANCE}={name}, by which the copy is selected. The copy needs another name"
        ))
    }

    fn object(&self, object: &Object) -> Vec<String> {
        let (kind, value) = (object.kind(), &object.value);
        let group = text(value, "/apiVersion").rsplit_once('/').map_or("", |(group, _)| group);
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
        refusals.extend(claims(value).filter(|_| !rules.keeps_storage).filter_map(|claim| self.claim(claim)));
        match (kind, pod_spec(value).and_then(|path| value.pointer(path))) {
            ("Service", _) => refusals.extend(service(value)),
            ("RoleBinding", _) => refusals.extend(role_binding(value)),
            (_, Some(pod)) => {
                refusals.extend(host_network(pod));
                if !rules.keeps_storage {
                    refusals.extend([self.volumes(value, pod), self.missing(pod)].concat());
                }
                refusals.extend(node_access(pod).filter(|_| !rules.keeps_node_access));
            }
            _ => {}
        }
        refusals
    }

    fn other_namespaces(&self, object: &Object) -> Vec<String> {
        let foreign = self.moving.apply(&mut object.value.clone()).into_iter();
        // A policy often comes from another file than the chart, and its own namespace leads nowhere.
        let foreign = foreign.filter(|found| !(is_policy(&object.value) && found.path == "metadata.namespace"));
        let own = &self.source.namespace;
        let advice = match self.request.purpose {
            Purpose::Drill => {
                format!("Remove that name. If it is the namespace of these manifests, and not {own}, say so with -n")
            }
            Purpose::Proof | Purpose::Restore | Purpose::Recovery => "The copy could act there".to_owned(),
        };
        foreign.map(|found| format!("{} names the namespace {}. {advice}", found.path, found.namespace)).collect()
    }

    fn claim(&self, claim: &Value) -> Option<String> {
        let mut sources = ["volumeName", "selector", "dataSource", "dataSourceRef"].into_iter();
        if let Some(key) = sources.find(|key| claim.get(key).is_some_and(is_given)) {
            return Some(format!("`{key}` of a claim leads to an existing volume. Remove it"));
        }
        let is_static =
            self.cluster.class_of(claim).is_some_and(|class| text(class, "/provisioner") == "kubernetes.io/no-provisioner");
        (is_static || claim.get("storageClassName").is_some_and(|class| class == ""))
            .then(|| "a claim would bind an existing volume. Name a StorageClass that provisions new ones".to_owned())
    }

    fn volumes(&self, object: &Value, pod: &Value) -> Vec<String> {
        let templates: Vec<&str> =
            list(object, "/spec/volumeClaimTemplates").iter().map(|claim| text(claim, "/metadata/name")).collect();
        let refusal = |volume: &Value| {
            let (name, claim) = (name_of(volume), text(volume, "/persistentVolumeClaim/claimName"));
            let what = match volume.as_object()?.keys().find(|key| !OWN_VOLUMES.contains(&key.as_str())) {
                Some(key) if key == "hostPath" => "a host path".to_owned(),
                Some(key) => format!("an existing volume of the type {key}"),
                None if claim.is_empty() || templates.contains(&name) || self.has("PersistentVolumeClaim", claim) => return None,
                None => format!("the existing volume of the claim {claim}"),
            };
            Some(format!(
                "volume {name} is {what}. With `--without-volume {name}`, the copy gets an empty directory in its place"
            ))
        };
        list(pod, "/volumes").iter().filter_map(refusal).collect()
    }

    /// The objects without which a pod would wait for ever. A Job among the manifests may create them.
    fn missing(&self, pod: &Value) -> Vec<String> {
        if matches!(self.request.destination, Destination::Beside { .. }) {
            return Vec::new();
        }
        let mut needed = BTreeSet::new();
        references(pod, &mut needed);
        needed.extend(
            Some(("ServiceAccount", text(pod, "/serviceAccountName"))).filter(|(_, name)| !["", "default"].contains(name)),
        );
        needed.retain(|(kind, name)| {
            !self.has(kind, name) && *name != "kube-root-ca.crt" && self.source.of_kind("Job").next().is_none()
        });
        let advice = match self.request.purpose {
            Purpose::Drill => "which the new namespace does not have. Add one for the drill with -f",
            Purpose::Proof | Purpose::Restore | Purpose::Recovery => "which does not exist",
        };
        needed.into_iter().map(|(kind, name)| format!("its pods need the {kind} {name}, {advice}")).collect()
    }

    fn has(&self, kind: &str, name: &str) -> bool {
        self.source.of_kind(kind).any(|object| object.name() == name)
    }
}

fn service(service: &Value) -> Option<String> {
    match text(service, "/spec/type") {
        "LoadBalancer" => Some("it is a load balancer. Use the type ClusterIP".to_owned()),
        "NodePort" => Some("it opens a port on every node. Use the type ClusterIP".to_owned()),
        "ExternalName" => Some("it leads to a host outside. Leave it out".to_owned()),
        _ => service.pointer("/spec/externalIPs").is_some_and(is_given).then(|| "it has `externalIPs`. Remove them".to_owned()),
    }
}

fn role_binding(binding: &Value) -> Option<String> {
    let stranger = list(binding, "/subjects").iter().find(|subject| text(subject, "/kind") != "ServiceAccount")?;
    Some(format!("it gives rights to the {} {}. Keep only ServiceAccounts", text(stranger, "/kind"), name_of(stranger)))
}

fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    list(pod, "/initContainers").iter().chain(list(pod, "/containers"))
}

fn host_network(pod: &Value) -> impl Iterator<Item = String> {
    let shared =
        pod.get("hostNetwork").is_some_and(is_given).then(|| "`hostNetwork` reaches into the node. Remove it".to_owned());
    let has_port = |container: &&Value| list(container, "/ports").iter().any(|port| port.get("hostPort").is_some_and(is_given));
    let ports = containers(pod)
        .filter(has_port)
        .map(|container| format!("container {} takes a port of the node. Remove `hostPort`", name_of(container)));
    shared.into_iter().chain(ports)
}

fn node_access(pod: &Value) -> impl Iterator<Item = String> {
    let shared = ["hostPID", "hostIPC"].into_iter().filter(|key| pod.get(key).is_some_and(is_given));
    let privileged = containers(pod).filter(|container| container.pointer("/securityContext/privileged").is_some_and(is_given));
    let privileged = privileged
        .map(|container| format!("container {} is privileged, so it can change the node. Leave that out", name_of(container)));
    shared.map(|key| format!("`{key}` reaches into the node. Remove it")).chain(privileged)
}
