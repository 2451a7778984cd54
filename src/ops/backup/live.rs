//! Reads a running StatefulSet with the objects that its pods need, and makes the isolated copy of them that a drill makes of manifests.

use std::collections::BTreeSet;

use guardian_core::kubernetes::{self, list, name_of, ordinal, text, texts};
use guardian_core::policy::Resource;
use guardian_core::{names, quantity};
use k8s_openapi::api::core::v1::{Secret, Service};
use serde_json::{Value, json};

use crate::ops::failure::Failure;
use crate::ops::isolation::objects::{Copier, is_policy};
use crate::ops::isolation::original::{Object, Original};
use crate::ops::isolation::refusals::{self, Surroundings};
use crate::ops::manifests;
use crate::ops::pinned;
use crate::ops::set::Set;
use crate::ops::snapshot_copy;

const POD: &str = "/spec/template/spec";

/// The names of the Secrets that the pods need.
pub(super) fn secrets(set: &Value) -> BTreeSet<&str> {
    let (pod, mut needed) = (set.pointer(POD).unwrap_or(&Value::Null), BTreeSet::new());
    refusals::references(pod, &mut needed);
    let secrets = needed.into_iter().filter(|(kind, _)| *kind == "Secret").map(|(_, name)| name);
    secrets.chain(list(pod, "/imagePullSecrets").iter().map(name_of)).collect()
}

/// The objects of an empty copy in another namespace, with the StatefulSet last.
pub(super) async fn empty_copy(original: &Set, to: &str, class: Option<&str>) -> Result<Vec<Value>, Failure> {
    let Set { cluster, namespace, object: set, .. } = original;
    let (mut own, claims) = (Vec::new(), cluster.claims(namespace).await?);
    for name in secrets(set) {
        own.extend(cluster.find::<Secret>(namespace, name).await?.map(|secret| json!(secret)));
    }
    let volumes = list(set, &format!("{POD}/volumes"));
    let is_mounted =
        |claim: &&Value| volumes.iter().any(|volume| text(volume, "/persistentVolumeClaim/claimName") == kubernetes::name(claim));
    for mut claim in claims.iter().filter(is_mounted).cloned() {
        json_patch::merge(
            &mut claim,
            &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"annotations": null}}),
        );
        without_data(&mut claim);
        own.push(claim);
    }
    let (original, surroundings) = checked(original, own, &claims).await?;
    let (moving, mut notes, mut objects) = (surroundings.moving(&original, to), BTreeSet::new(), Vec::new());
    for object in &original.objects {
        let mut object = Object { value: object.value.clone(), place: object.place.clone(), ..*object };
        use_class(&mut object.value, class);
        let mut copy = Copier { surroundings: &surroundings, notes: &mut notes }.copy(&object)?;
        moving.apply(&mut copy);
        objects.push(copy);
    }
    notes.iter().for_each(|note| say!("Note: {note}"));
    Ok(objects)
}

/// The objects of a copy on the volumes of a snapshot, without the NetworkPolicy, which exists already.
pub(super) async fn copy_beside(
    original: &Set,
    wanted: &snapshot_copy::FromSnapshot,
    class: Option<&str>,
) -> Result<Vec<Value>, Failure> {
    let mut objects = wanted.manifests(&original.cluster, &original.namespace).await?;
    objects.iter_mut().for_each(|object| use_class(object, class));
    let mut copier = Copier { surroundings: &Surroundings::default(), notes: &mut BTreeSet::new() };
    let copy = |value: Value| copier.copy(&Object { is_policy: is_policy(&value), place: original.namespace.clone(), value });
    objects.into_iter().filter(|object| text(object, "/kind") != "NetworkPolicy").map(copy).collect()
}

/// Fails if a copy in the same namespace would share more with the original than its Secrets, such as a volume.
pub(super) async fn check_copy_beside(original: &Set) -> Result<(), Failure> {
    let secrets = secrets(&original.object).into_iter().map(|name| named("Secret", name));
    checked(original, secrets.collect(), &[]).await.map(drop)
}

/// Adds the StatefulSet with its Services and ConfigMaps to `objects`, and refuses what could reach outside of a copy.
async fn checked(original: &Set, mut objects: Vec<Value>, claims: &[Value]) -> Result<(Original, Surroundings), Failure> {
    let Set { cluster, namespace, object: set, .. } = original;
    // The account is new, so it has neither the permissions nor the cloud identity of the original.
    let account = Some(text(set, &format!("{POD}/serviceAccountName"))).filter(|name| !["", "default"].contains(name));
    objects.extend(account.map(|name| named("ServiceAccount", name)));
    let maps = snapshot_copy::config(cluster, namespace, set).await?;
    objects.extend(maps.iter().map(|map| json!(map)).filter(|map| kubernetes::name(map) != "kube-root-ca.crt"));
    objects.extend(snapshot_copy::services(cluster, namespace, set).await?.iter().map(internal));
    objects.push(with_empty_volumes(set, claims));
    objects.iter_mut().for_each(without_owner);
    let all = json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string();
    let mut original = Original::of(&manifests::documents(namespace, all.as_bytes())?, None, Some(namespace))?;
    original.objects.iter_mut().for_each(|object| object.place.clone_from(namespace));
    let surroundings = Surroundings::read(cluster).await;
    refusals::check(&original, &surroundings)?;
    Ok((original, surroundings))
}

/// Puts a PVC, or the volumes of a StatefulSet, into another StorageClass.
fn use_class(object: &mut Value, class: Option<&str>) {
    let Some(class) = class else { return };
    let change = |claim: &mut Value| json_patch::merge(claim, &json!({"spec": {"storageClassName": class}}));
    if text(object, "/kind") == "PersistentVolumeClaim" {
        change(object);
    }
    object.pointer_mut("/spec/volumeClaimTemplates").and_then(Value::as_array_mut).into_iter().flatten().for_each(change);
}

fn named(kind: &str, name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}})
}

/// Removes the annotations and labels by which Helm, Argo CD or Flux would take the copy for theirs. The policy is named instead of selecting.
fn without_owner(object: &mut Value) {
    let mut labels = texts(object, "/metadata/labels");
    labels.retain(|key, _| key == names::POLICY);
    let policy = guardian_core::guard_status::record(object).map(|record| record.policy.into_owned());
    let metadata = json!({"name": kubernetes::name(object), "labels": labels, "annotations": {(names::POLICY): policy}});
    json_patch::merge(object, &json!({"metadata": null, "status": null}));
    json_patch::merge(object, &json!({"metadata": metadata}));
}

/// The Service without a load balancer or ports of nodes, and with the selector that its author wrote.
fn internal(service: &Service) -> Value {
    let mut spec = service.spec.clone().unwrap_or_default();
    spec.ports.iter_mut().flatten().for_each(|port| port.node_port = None);
    let spec = json!({
        "clusterIP": spec.cluster_ip,
        "publishNotReadyAddresses": spec.publish_not_ready_addresses,
        "selector": spec.selector,
        "ports": spec.ports,
    });
    let mut internal = json!({"apiVersion": "v1", "kind": "Service", "metadata": service.metadata, "spec": spec});
    pinned::moved_back(service).iter().for_each(|patch| json_patch::merge(&mut internal, patch));
    internal
}

/// The StatefulSet with templates for empty volumes that are as large as its volumes have grown.
fn with_empty_volumes(set: &Value, claims: &[Value]) -> Value {
    let mut copy = set.clone();
    for template in copy.pointer_mut("/spec/volumeClaimTemplates").and_then(Value::as_array_mut).into_iter().flatten() {
        let prefix = format!("{}-{}", kubernetes::name(template), kubernetes::name(set));
        let own = claims.iter().filter(|claim| ordinal(&prefix, kubernetes::name(claim)).is_some());
        let sizes = own.map(|claim| text(claim, "/spec/resources/requests/storage"));
        if let Some(size) = sizes.max_by_key(|size| quantity::parse(size, Resource::Memory)) {
            json_patch::merge(template, &json!({"spec": {"resources": {"requests": {"storage": size}}}}));
        }
        without_data(template);
    }
    copy
}

fn without_data(claim: &mut Value) {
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
        let service = internal(&serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap());
        assert_eq!(manifests::stored(&service)["spec"], json!({"ports": [{"port": 1}]}));
    }
}
