//! Refuses manifests that could reach outside of the copy's namespace, or that could not start there.

use std::collections::BTreeSet;

use guardian_core::kubernetes::{list, name_of, text};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use serde_json::Value;

use super::hosts::Move;
use super::original::{Object, Original, pod_spec};
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::messages::printable;

/// The kinds that act only in their own namespace, with their API groups, in the order in which they are created.
pub(crate) const COPIED: [(&str, &str); 14] = [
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

/// What the cluster has around the copy, as far as the user may read it.
#[derive(Default)]
pub(crate) struct Surroundings {
    pub(crate) namespaces: BTreeSet<String>,
    pub(crate) classes: Vec<StorageClass>,
    /// The addresses of the API servers.
    pub(crate) api_servers: Vec<String>,
}

impl Surroundings {
    pub(crate) async fn read(cluster: &Cluster) -> Self {
        let all = ListParams::default();
        let namespaces = call("list the namespaces", Api::<Namespace>::all(cluster.client.clone()).list_metadata(&all)).await;
        let classes = call("list the StorageClasses", Api::<StorageClass>::all(cluster.client.clone()).list(&all)).await;
        let api_servers = cluster.find::<EndpointSlice>("default", "kubernetes").await.ok().flatten();
        let endpoints = api_servers.into_iter().flat_map(|slice| slice.endpoints);
        Self {
            namespaces: namespaces.iter().flatten().map(ResourceExt::name_any).collect(),
            classes: classes.map(|list| list.items).unwrap_or_default(),
            api_servers: endpoints.flat_map(|endpoint| endpoint.addresses).collect(),
        }
    }

    /// The StorageClass of the `spec` of a claim.
    pub(crate) fn class_of(&self, claim: &Value) -> Option<&StorageClass> {
        let named = claim.get("storageClassName").and_then(Value::as_str);
        let is_default = |class: &StorageClass| {
            class.annotations().get("storageclass.kubernetes.io/is-default-class").is_some_and(|is| is == "true")
        };
        self.classes.iter().find(|class| named.map_or_else(|| is_default(class), |name| class.name_any() == name))
    }

    /// What moves the texts of the manifests to the namespace `to`.
    pub(crate) fn moving<'a>(&'a self, original: &'a Original, to: &'a str) -> Move<'a> {
        let services = original.of_kind("Service").map(Object::name).collect();
        Move { from: &original.namespace, to, services, namespaces: &self.namespaces }
    }
}

/// Fails with a list of everything that is refused.
pub(crate) fn check(original: &Original, surroundings: &Surroundings) -> Result<(), Failure> {
    let check = Check { original, surroundings, moving: surroundings.moving(original, &original.namespace) };
    let of_object = |object: &Object| -> Vec<String> {
        let named = |why| printable(&format!("{}: {} {}: {why}", object.place, object.kind(), object.name()));
        check.object(object).into_iter().map(named).collect()
    };
    let mut lines: Vec<String> = original.objects.iter().flat_map(of_object).collect();
    if lines.is_empty() {
        return Ok(());
    }
    if lines.len() > SHOWN {
        let more = lines.split_off(SHOWN).len();
        lines.push(format!("and {more} more"));
    }
    Err(format!("a copy has to stay within its own namespace, so nothing was created:\n  {}", lines.join("\n  ")).into())
}

struct Check<'a> {
    original: &'a Original,
    surroundings: &'a Surroundings,
    moving: Move<'a>,
}

impl Check<'_> {
    fn object(&self, object: &Object) -> Vec<String> {
        let (kind, value) = (object.kind(), &object.value);
        let group = text(value, "/apiVersion").rsplit_once('/').map_or("", |(group, _)| group);
        if CLUSTER_WIDE.contains(&kind) || kind.starts_with("Cluster") {
            return vec!["it is cluster-wide. Leave it out of the manifests".to_owned()];
        }
        if !COPIED.contains(&(group, kind)) {
            return vec![
                "the drill cannot tell what this kind reaches. Leave it out, or replace it by what it creates".to_owned(),
            ];
        }
        let mut refusals = self.other_namespaces(object);
        refusals.extend(claims(value).filter_map(|claim| self.claim(claim)));
        match (kind, pod_spec(value).and_then(|path| value.pointer(path))) {
            ("Service", _) => refusals.extend(service(value)),
            ("RoleBinding", _) => refusals.extend(role_binding(value)),
            (_, Some(pod)) => {
                refusals.extend(host_access(pod).into_iter().chain(self.volumes(value, pod)).chain(self.missing(pod)));
            }
            _ => {}
        }
        refusals
    }

    fn other_namespaces(&self, object: &Object) -> Vec<String> {
        let foreign = self.moving.apply(&mut object.value.clone()).into_iter();
        // A policy often comes from another file than the chart, and its own namespace leads nowhere.
        let foreign = foreign.filter(|found| !(object.is_policy && found.path == "metadata.namespace"));
        let own = &self.original.namespace;
        let advice = format!("Remove that name. If it is the namespace of these manifests, and not {own}, say so with -n");
        foreign.map(|found| format!("{} names the namespace {}. {advice}", found.path, found.namespace)).collect()
    }

    fn claim(&self, claim: &Value) -> Option<String> {
        let mut sources = ["volumeName", "selector", "dataSource", "dataSourceRef"].into_iter();
        if let Some(key) = sources.find(|key| claim.get(key).is_some_and(is_set)) {
            return Some(format!("`{key}` of a claim leads to an existing volume. Remove it"));
        }
        let is_static =
            self.surroundings.class_of(claim).is_some_and(|class| class.provisioner == "kubernetes.io/no-provisioner");
        (is_static || claim.get("storageClassName").is_some_and(|class| class == ""))
            .then(|| "a claim would bind an existing volume. Name a StorageClass that provisions new ones".to_owned())
    }

    fn volumes(&self, object: &Value, pod: &Value) -> Vec<String> {
        let templates: Vec<&str> =
            list(object, "/spec/volumeClaimTemplates").iter().map(|claim| text(claim, "/metadata/name")).collect();
        let refusal = |volume: &Value| {
            let (name, claim) = (name_of(volume), text(volume, "/persistentVolumeClaim/claimName"));
            match volume.as_object()?.keys().find(|key| !OWN_VOLUMES.contains(&key.as_str())) {
                Some(key) if key == "hostPath" => {
                    Some(format!("volume {name} is a host path. Use an emptyDir or a claim template"))
                }
                Some(key) => Some(format!("volume {name} is an existing volume of the type {key}. Use a claim template")),
                None if claim.is_empty() || templates.contains(&name) || self.has("PersistentVolumeClaim", claim) => None,
                None => Some(format!("volume {name} is the existing volume of the claim {claim}. Use a claim template")),
            }
        };
        list(pod, "/volumes").iter().filter_map(refusal).collect()
    }

    /// The objects without which a pod would wait for ever. A Job among the manifests may create them.
    fn missing(&self, pod: &Value) -> Vec<String> {
        let mut needed = BTreeSet::new();
        references(pod, &mut needed);
        needed.extend(
            Some(("ServiceAccount", text(pod, "/serviceAccountName"))).filter(|(_, name)| !["", "default"].contains(name)),
        );
        needed.retain(|(kind, name)| {
            !self.has(kind, name) && *name != "kube-root-ca.crt" && self.original.of_kind("Job").next().is_none()
        });
        let advice = "which the new namespace does not have. Add one for the drill with -f";
        needed.into_iter().map(|(kind, name)| format!("its pods need the {kind} {name}, {advice}")).collect()
    }

    fn has(&self, kind: &str, name: &str) -> bool {
        self.original.of_kind(kind).any(|object| object.name() == name)
    }
}

/// The `spec` of each claim that an object creates.
pub(crate) fn claims(object: &Value) -> impl Iterator<Item = &Value> {
    let own = object.get("spec").filter(|_| text(object, "/kind") == "PersistentVolumeClaim");
    let templates = list(object, "/spec/volumeClaimTemplates").iter().filter_map(|template| template.get("spec"));
    let volumes = pod_spec(object).map(|pod| list(object, &format!("{pod}/volumes"))).unwrap_or_default();
    own.into_iter()
        .chain(templates)
        .chain(volumes.iter().filter_map(|volume| volume.pointer("/ephemeral/volumeClaimTemplate/spec")))
}

/// Whether a field has another value than its default. Charts print `hostNetwork: false` and `selector: {}`.
fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is) => *is,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_set),
    }
}

fn service(service: &Value) -> Option<String> {
    match text(service, "/spec/type") {
        "LoadBalancer" => Some("it is a load balancer. Use the type ClusterIP".to_owned()),
        "NodePort" => Some("it opens a port on every node. Use the type ClusterIP".to_owned()),
        "ExternalName" => Some("it leads to a host outside. Leave it out".to_owned()),
        _ => service.pointer("/spec/externalIPs").is_some_and(is_set).then(|| "it has `externalIPs`. Remove them".to_owned()),
    }
}

fn role_binding(binding: &Value) -> Option<String> {
    let stranger = list(binding, "/subjects").iter().find(|subject| text(subject, "/kind") != "ServiceAccount")?;
    Some(format!("it gives rights to the {} {}. Keep only ServiceAccounts", text(stranger, "/kind"), name_of(stranger)))
}

fn host_access(pod: &Value) -> Vec<String> {
    let shared = ["hostNetwork", "hostPID", "hostIPC"].into_iter().filter(|key| pod.get(key).is_some_and(is_set));
    let mut refusals: Vec<String> = shared.map(|key| format!("`{key}` reaches into the node. Remove it")).collect();
    for container in list(pod, "/initContainers").iter().chain(list(pod, "/containers")) {
        let name = name_of(container);
        if container.pointer("/securityContext/privileged").is_some_and(is_set) {
            refusals.push(format!("container {name} is privileged, so it can change the node. Leave that out"));
        }
        if list(container, "/ports").iter().any(|port| port.get("hostPort").is_some_and(is_set)) {
            refusals.push(format!("container {name} takes a port of the node. Remove `hostPort`"));
        }
    }
    refusals
}

/// Collects the Secrets and ConfigMaps that a pod needs.
pub(crate) fn references<'v>(value: &'v Value, found: &mut BTreeSet<(&'static str, &'v str)>) {
    value.as_array().into_iter().flatten().for_each(|item| references(item, found));
    for (key, value) in value.as_object().into_iter().flatten() {
        let kind = match key.as_str() {
            "secret" | "secretRef" | "secretKeyRef" => Some("Secret"),
            "configMap" | "configMapRef" | "configMapKeyRef" => Some("ConfigMap"),
            _ => None,
        };
        let name = value.get("secretName").or_else(|| value.get("name")).and_then(Value::as_str);
        match kind.zip(name) {
            Some(reference) if !value.get("optional").is_some_and(is_set) => drop(found.insert(reference)),
            _ => references(value, found),
        }
    }
}

#[cfg(test)]
mod tests {
    use guardian_core::policy::Engine;
    use serde_json::json;

    use super::super::original::{example, parsed};
    use super::*;

    fn refused(pod: &str, others: &str) -> String {
        let local = json!({"metadata": {"name": "local"}, "provisioner": "kubernetes.io/no-provisioner"});
        let surroundings = Surroundings { classes: vec![serde_json::from_value(local).unwrap()], ..Surroundings::default() };
        check(&example(pod, others), &surroundings).err().map(|failure| failure.to_string()).unwrap_or_default()
    }

    fn object(kind: &str, rest: &str) -> String {
        format!("{{apiVersion: v1, kind: {kind}, metadata: {{name: x}}, {rest}}}")
    }

    #[test]
    fn the_examples_are_accepted() {
        for engine in Engine::all() {
            let original = parsed(&format!("{}\n---\n{}", engine.set, engine.example())).unwrap();
            check(&original, &Surroundings::default()).unwrap();
            assert!(original.commands.is_some(), "{}", engine.name);
        }
    }

    #[test]
    fn a_pod_that_could_reach_outside_is_refused() {
        for (pod, why) in [
            ("hostNetwork: true", "`hostNetwork` reaches into the node"),
            ("hostPID: true", "`hostPID` reaches into the node"),
            ("volumes: [{name: a, hostPath: {path: /}}]", "volume a is a host path"),
            ("volumes: [{name: a, nfs: {server: files, path: /}}]", "volume a is an existing volume of the type nfs"),
            ("volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]", "the existing volume of the claim data"),
            ("volumes: [{name: a, ephemeral: {volumeClaimTemplate: {spec: {volumeName: pv}}}}]", "`volumeName` of a claim"),
            ("initContainers: [{name: a, securityContext: {privileged: true}}]", "container a is privileged"),
            ("initContainers: [{name: a, ports: [{hostPort: 80}]}]", "container a takes a port of the node"),
            ("initContainers: [{name: a, args: [db.prod.svc]}]", "initContainers[0].args[0] names the namespace prod"),
            ("volumes: [{name: a, secret: {secretName: tls}}]", "its pods need the Secret tls"),
            ("serviceAccountName: db", "its pods need the ServiceAccount db"),
        ] {
            let message = refused(pod, "");
            assert!(message.contains("set.yaml:1: StatefulSet db: ") && message.contains(why), "{pod}: {message}");
        }
    }

    #[test]
    fn an_object_that_could_reach_outside_is_refused() {
        let binding = |subject| format!("{{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, subjects: [{subject}]}}");
        for (other, why) in [
            (object("ClusterRoleBinding", ""), "it is cluster-wide"),
            (object("PersistentVolume", ""), "it is cluster-wide"),
            (object("Endpoints", ""), "cannot tell what this kind reaches"),
            ("{apiVersion: serving.knative.dev/v1, kind: Service}".to_owned(), "cannot tell what this kind reaches"),
            (object("Service", "spec: {type: LoadBalancer}"), "it is a load balancer"),
            (object("Service", "spec: {type: NodePort}"), "a port on every node"),
            (object("Service", "spec: {type: ExternalName}"), "a host outside"),
            (object("Service", "spec: {externalIPs: [192.0.2.1]}"), "`externalIPs`"),
            (object("PersistentVolumeClaim", "spec: {dataSource: {name: data}}"), "`dataSource` of a claim"),
            (object("PersistentVolumeClaim", "spec: {storageClassName: ''}"), "would bind an existing volume"),
            (object("PersistentVolumeClaim", "spec: {storageClassName: local}"), "would bind an existing volume"),
            (object("Pod", "spec: {hostIPC: true}"), "`hostIPC`"),
            ("{apiVersion: v1, kind: Secret, metadata: {name: x, namespace: prod}}".to_owned(), "names the namespace prod"),
            (binding("{kind: ServiceAccount, name: a, namespace: prod}"), "names the namespace prod"),
            (binding("{kind: Group, name: everyone}"), "gives rights to the Group everyone"),
        ] {
            let message = refused("", &other);
            assert!(message.contains(why), "{other}: {message}");
        }
    }

    #[test]
    fn the_defaults_that_charts_print_are_accepted() {
        let pod = "hostNetwork: false\n      volumes: [{name: a, secret: {secretName: a, optional: true}}, {name: b, persistentVolumeClaim: {claimName: x}}]";
        assert_eq!(refused(pod, &object("PersistentVolumeClaim", "spec: {selector: {matchLabels: {}}, volumeName: ''}")), "");
    }

    #[test]
    fn a_refusal_does_not_quote_a_secret() {
        let message = refused("", &object("Secret", "stringData: {url: 'pg://app:hunter2@db.prod.svc/app'}"));
        assert!(message.contains("stringData.url names the namespace prod") && !message.contains("hunter2"), "{message}");
    }
}
