//! An original that was read from a cluster, and the manifests that would install it again without its data.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{Service, ServiceAccount, ServicePort, ServiceSpec};
use serde_json::{Value, json};

use super::source::{Object, Source, plain, references};
use super::{Destination, Request};
use crate::kubernetes::{self, list, name_of, ordinal, text, texts};
use crate::pod_template::items;
use crate::switching::Switch;
use crate::{guard_status, names, pinned, quantity};

const POD: &str = "/spec/template/spec";

/// A running StatefulSet, with the objects that its pods need, as the API server returns them.
#[derive(Clone, Debug, Default)]
pub struct Running {
    /// The StatefulSet.
    pub set: Value,
    /// Its governing Service, and all others that send traffic to its pods.
    pub services: Vec<Value>,
    /// The [ConfigMaps](super::config_maps) that its pods read, and its policy.
    pub config_maps: Vec<Value>,
    /// The [`secrets`] of its pods, for a copy in another namespace.
    pub secrets: Vec<Value>,
    /// The PVCs of its namespace, for a copy in another namespace.
    pub claims: Vec<Value>,
}

/// The names of the Secrets that the pods of a StatefulSet need.
#[must_use]
pub fn secrets(set: &Value) -> BTreeSet<&str> {
    let (pod, mut needed) = (set.pointer(POD).unwrap_or(&Value::Null), BTreeSet::new());
    references(pod, &mut needed);
    let secrets = needed.into_iter().filter(|(kind, _)| *kind == "Secret").map(|(_, name)| name);
    secrets.chain(list(pod, "/imagePullSecrets").iter().map(name_of)).collect()
}

impl Source {
    /// A StatefulSet that runs in this namespace.
    #[must_use]
    pub fn of_running(namespace: &str, Running { set, services, config_maps, secrets, claims }: Running) -> Self {
        let name = kubernetes::name(&set).to_owned();
        let maps = config_maps.into_iter().filter(|map| kubernetes::name(map) != "kube-root-ca.crt");
        let all = secrets.into_iter().chain(maps).chain(services).chain([set]);
        let objects = all.map(|value| Object { value, location: namespace.to_owned() }).collect();
        Self { namespace: namespace.to_owned(), set: name, objects, left_out: Vec::new(), claims: Some(claims) }
    }
}

/// The source as an author would write it for a new installation. Manifests are that already.
pub(super) fn as_manifests(source: &Source, request: &Request<'_>) -> Source {
    let Some(claims) = &source.claims else { return source.clone() };
    let (set, mut values) = (source.stateful_set(), Vec::new());
    if matches!(request.destination, Destination::Namespace(_)) {
        let volumes = list(set, &format!("{POD}/volumes"));
        let is_mounted = |claim: &&Value| {
            volumes.iter().any(|volume| text(volume, "/persistentVolumeClaim/claimName") == kubernetes::name(claim))
        };
        values.extend(claims.iter().filter(is_mounted).map(empty_claim));
        // The account is new, so it has neither the permissions nor the cloud identity of the original.
        let account = Some(text(set, &format!("{POD}/serviceAccountName"))).filter(|name| !["", "default"].contains(name));
        values.extend(
            account.map(|name| json!(ServiceAccount { metadata: kubernetes::metadata(None, name), ..ServiceAccount::default() })),
        );
    }
    values.extend(source.objects.iter().map(|object| match object.kind() {
        "Service" => internal(&object.value),
        "StatefulSet" => with_empty_volumes(&object.value, claims),
        _ => object.value.clone(),
    }));
    let object = |value: Value| Object { value: plain(&without_owner(value)), location: source.namespace.clone() };
    Source { objects: values.into_iter().map(object).collect(), claims: None, left_out: Vec::new(), ..source.clone() }
}

fn empty_claim(claim: &Value) -> Value {
    let mut empty = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": kubernetes::name(claim)}, "spec": claim.get("spec")});
    without_data(&mut empty);
    empty
}

/// Removes the annotations and labels by which Helm, Argo CD or Flux would take the copy for theirs. The policy is named instead of selecting.
fn without_owner(mut object: Value) -> Value {
    let mut labels = texts(&object, "/metadata/labels");
    labels.retain(|key, _| key == names::POLICY);
    let policy = guard_status::record(&object).map(|record| record.policy.into_owned());
    let metadata = json!({"name": kubernetes::name(&object), "labels": labels, "annotations": {(names::POLICY): policy}});
    json_patch::merge(&mut object, &json!({"metadata": null, "status": null}));
    json_patch::merge(&mut object, &json!({"metadata": metadata}));
    object
}

/// The `spec` of a Service without a load balancer, addresses or ports of nodes, which are the original's.
pub(super) fn internal_spec(service: &Value) -> ServiceSpec {
    let spec: ServiceSpec = kubernetes::read(service, "/spec").unwrap_or_default();
    ServiceSpec {
        cluster_ip: spec.cluster_ip.filter(|address| address == "None"),
        publish_not_ready_addresses: spec.publish_not_ready_addresses,
        selector: spec.selector,
        ports: spec.ports.map(|ports| ports.into_iter().map(|port| ServicePort { node_port: None, ..port }).collect()),
        ..ServiceSpec::default()
    }
}

/// The Service for clients in the cluster, with the selector that its author wrote.
fn internal(service: &Value) -> Value {
    let metadata = kubernetes::metadata(None, kubernetes::name(service));
    let mut internal = json!(Service { metadata, spec: Some(internal_spec(service)), status: None });
    let annotations = texts(service, "/metadata/annotations");
    if let Some(switch) = Switch::of(&annotations) {
        json_patch::merge(&mut internal, &switch.end(&texts(service, "/spec/selector")));
    }
    if let Some(pin) = annotations.get(names::PINNED) {
        let moved_back = pinned::to_pod(&texts(&internal, "/spec/selector"), pin);
        json_patch::merge(&mut internal, &moved_back);
    }
    internal
}

/// The StatefulSet with templates for empty volumes that are as large as its volumes have grown.
fn with_empty_volumes(set: &Value, claims: &[Value]) -> Value {
    let mut copy = set.clone();
    for template in items(&mut copy, "/spec/volumeClaimTemplates") {
        let prefix = format!("{}-{}", kubernetes::name(template), kubernetes::name(set));
        let own = claims.iter().filter(|claim| ordinal(&prefix, kubernetes::name(claim)).is_some());
        let sizes = own.map(|claim| text(claim, "/spec/resources/requests/storage"));
        if let Some(size) = sizes.max_by_key(|size| quantity::parse_bytes(size)) {
            json_patch::merge(template, &json!({"spec": {"resources": {"requests": {"storage": size}}}}));
        }
        without_data(template);
    }
    copy
}

/// Removes from a claim what would bind or copy an existing volume.
pub(super) fn without_data(claim: &mut Value) {
    json_patch::merge(claim, &json!({"spec": {"volumeName": null, "selector": null, "dataSource": null, "dataSourceRef": null}}));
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
        assert_eq!(with_empty_volumes(&set, &claims)["spec"]["volumeClaimTemplates"], json!([claim("data", "12Gi")]));
    }

    #[test]
    fn a_load_balancer_becomes_an_internal_service() {
        let spec = json!({"type": "LoadBalancer", "externalIPs": ["192.0.2.1"], "ports": [{"port": 1, "nodePort": 30001}]});
        assert_eq!(plain(&internal(&json!({"metadata": {}, "spec": spec})))["spec"], json!({"ports": [{"port": 1}]}));
    }
}
