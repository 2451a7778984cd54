//! An original that was read from a cluster, and the manifests that would install it again without its data.

use std::collections::BTreeSet;

use guardian_admission::guard_status;
use guardian_objects::switching::Switch;
use guardian_objects::{
    Claim, ConfigMap, Object, PodSpec, Secret, Service, StatefulSet, metadata, names, ordinal, pinned, quantity, without_nulls,
};
use k8s_openapi::api::core::v1::ServiceAccount;
use serde_json::json;

use super::source::{Manifest, Source};
use super::{Destination, Request};

/// A running StatefulSet, with the objects that its pods need, as the API server returns them.
#[derive(Clone, Debug, Default)]
pub struct Running {
    /// The StatefulSet.
    pub set: StatefulSet,
    /// Its governing Service, and all others that send traffic to its pods.
    pub services: Vec<Service>,
    /// The [ConfigMaps](super::config_maps) that its pods read, and its policy.
    pub config_maps: Vec<ConfigMap>,
    /// The [`secrets`] of its pods, for a copy in another namespace.
    pub secrets: Vec<Secret>,
    /// The PVCs of its namespace, for a copy in another namespace.
    pub claims: Vec<Claim>,
}

/// The names of the Secrets that the pods of a StatefulSet need.
#[must_use]
pub fn secrets(set: &StatefulSet) -> BTreeSet<&str> {
    let pod = set.pod_spec();
    let secrets = pod.required_references().into_iter().filter(|(kind, _)| *kind == "Secret").map(|(_, name)| name);
    secrets.chain(pod.pull_secret_names()).collect()
}

/// The ServiceAccount of a pod, unless it is the one that every namespace has.
pub(super) fn own_account(pod: &PodSpec) -> Option<&str> {
    Some(pod.service_account_name()).filter(|name| !["", "default"].contains(name))
}

impl Source {
    /// A StatefulSet that runs in this namespace.
    #[must_use]
    pub fn of_running(namespace: &str, Running { set, services, config_maps, secrets, claims }: Running) -> Self {
        let name = set.name().to_owned();
        let mut objects: Vec<Object> = secrets.into_iter().map(Object::from).collect();
        objects.extend(config_maps.into_iter().filter(|map| map.name() != "kube-root-ca.crt").map(Object::from));
        objects.extend(services.into_iter().map(Object::from));
        objects.push(set.into());
        let manifests = objects.into_iter().map(|object| Manifest { object, location: namespace.to_owned() }).collect();
        Self { namespace: namespace.to_owned(), set: name, manifests, left_out: Vec::new(), claims: Some(claims) }
    }
}

/// The source as an author would write it for a new installation. Manifests are that already.
pub(super) fn as_manifests(source: &Source, request: &Request<'_>) -> Source {
    let Some(claims) = &source.claims else { return source.clone() };
    let mut objects = Vec::new();
    if matches!(request.destination, Destination::Namespace(_)) {
        let pod = source.stateful_set().pod_spec();
        let is_mounted =
            |claim: &&Claim| pod.volumes().iter().any(|volume| volume.claim_name().unwrap_or_default() == claim.name());
        objects.extend(claims.iter().filter(is_mounted).map(empty_claim).map(Object::from));
        objects.extend(own_account(pod).map(new_account));
    }
    for object in source.objects() {
        if let Some(service) = object.as_kind() {
            objects.push(internal(service).into());
        } else if let Some(set) = object.as_kind() {
            objects.push(with_empty_volumes(set, claims).into());
        } else {
            objects.push(object.clone());
        }
    }
    let manifest = |object| Manifest { object: without_nulls(&without_owner(object)), location: source.namespace.clone() };
    Source { manifests: objects.into_iter().map(manifest).collect(), claims: None, left_out: Vec::new(), ..source.clone() }
}

/// The account is new, so it has neither the permissions nor the cloud identity of the original.
fn new_account(name: &str) -> Object {
    Object::from_json(json!(ServiceAccount { metadata: metadata(None, name), ..ServiceAccount::default() }))
}

/// A new PVC with the name and the `spec` of another one, but without its data.
pub(super) fn empty_claim(claim: &Claim) -> Claim {
    let mut empty = Claim::from_json(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": claim.spec()}));
    empty.name_mut().set(claim.name());
    empty.unlink_existing_data();
    empty
}

/// Removes the annotations and labels by which Helm, Argo CD or Flux would take the copy for theirs. The policy is named instead of selecting.
fn without_owner(mut object: Object) -> Object {
    let mut labels = object.labels();
    labels.retain(|key, _| key == names::POLICY);
    let policy = guard_status::guarding_policy(object.as_workload());
    let metadata = json!({"name": object.name(), "labels": labels, "annotations": {}});
    object.metadata_mut().set(metadata);
    object.status_mut().remove();
    if let Some(policy) = policy {
        object.annotations_mut().insert(names::POLICY, &policy);
    }
    object
}

/// The Service for clients in the cluster, with the selector that its author wrote.
fn internal(service: &Service) -> Service {
    let mut internal = service.internal_version();
    if let Some(switch) = Switch::of(&service.annotations()) {
        internal.merge(&switch.end(&service.selector()));
    }
    if let Some(pin) = service.annotation(names::PINNED) {
        let moved_back = pinned::to_pod(&internal.selector(), pin);
        internal.merge(&moved_back);
    }
    internal
}

/// The StatefulSet with templates for empty volumes that are as large as its volumes have grown.
fn with_empty_volumes(set: &StatefulSet, claims: &[Claim]) -> StatefulSet {
    let mut copy = set.clone();
    for template in copy.claim_templates_mut().items() {
        let prefix = format!("{}-{}", template.name(), set.name());
        let own = claims.iter().filter(|claim| ordinal(&prefix, claim.name()).is_some());
        if let Some(size) = own.map(Claim::requested_size).max_by_key(|size| quantity::parse_bytes(size)) {
            template.requested_size_mut().set(size);
        }
        template.unlink_existing_data();
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_volumes_of_the_copy_are_empty_and_as_large_as_the_largest_of_the_original() {
        let claim = |name, size| json!({"metadata": {"name": name}, "spec": {"resources": {"requests": {"storage": size}}}});
        let mut template = claim("data", "1Gi");
        template["spec"]["dataSource"] = json!({"name": "seed"});
        let set = json!({"metadata": {"name": "db"}, "spec": {"volumeClaimTemplates": [template]}});
        let claims = [claim("data-db-0", "9Gi"), claim("data-db-1", "12Gi"), claim("data-db-other-0", "1Ti")];
        let copy = with_empty_volumes(&StatefulSet::from_json(set), &claims.map(Claim::from_json));
        assert_eq!(copy.as_json()["spec"]["volumeClaimTemplates"], json!([claim("data", "12Gi")]));
    }

    #[test]
    fn a_load_balancer_becomes_an_internal_service() {
        let spec = json!({"type": "LoadBalancer", "externalIPs": ["192.0.2.1"], "ports": [{"port": 1, "nodePort": 30001}]});
        let service = Service::from_json(json!({"metadata": {}, "spec": spec}));
        assert_eq!(internal(&service).as_json()["spec"], json!({"ports": [{"port": 1}]}));
    }
}
