//! Removes from the objects of a copy what would tie it to its original, or disturb the rest of the cluster.

use std::collections::BTreeSet;
use std::fmt::Display;

use serde_json::{Value, json};

use super::source::{ClusterInfo, LEGACY_CLASS, Object, Source, is_given, is_policy, pod_spec};
use super::{Destination, Request};
use crate::kubernetes::{self, name_of, text, texts};
use crate::pod_template::items;
use crate::policy::Engine;
use crate::{guard_status, names, yaml};

/// Prefixes of annotations with which other controllers publish an object outside of its namespace.
const PUBLISHING: [&str; 4] =
    ["external-dns.alpha.kubernetes.io/", "reflector.v1.k8s.emberstack.com/", "replicator.v1.mittwald.de/", "prometheus.io/"];

/// Sentences about what differs from the original.
type Notes = BTreeSet<String>;

/// The source without the volumes that the user has named, and without the host's network if the purpose removes that.
pub(super) fn from_shared(source: &Source, request: &Request<'_>, notes: &mut Notes) -> Result<Source, String> {
    let (mut source, mut unknown) = (source.clone(), BTreeSet::from_iter(request.without_volumes.iter().map(String::as_str)));
    for object in &mut source.objects {
        let Some(pod) = pod_spec(&object.value).and_then(|path| object.value.pointer_mut(path)) else { continue };
        for volume in items(pod, "/volumes").filter(|volume| request.without_volumes.iter().any(|name| name == name_of(volume))) {
            unknown.remove(name_of(volume));
            notes.insert(format!("the copy has an empty directory in place of the volume {}", name_of(volume)));
            *volume = json!({"name": name_of(volume), "emptyDir": {}});
        }
        if request.purpose.rules().removes_host_network && without_host_network(pod) {
            notes.insert(
                "the copy has neither `hostNetwork` nor `hostPort`, because a NetworkPolicy would not isolate it".to_owned(),
            );
        }
    }
    match unknown.first() {
        Some(name) => Err(format!("--without-volume names {name}, which is not among the `volumes` of the pods")),
        None => Ok(source),
    }
}

/// Returns whether the pod had any of it.
fn without_host_network(pod: &mut Value) -> bool {
    let mut had = pod.get("hostNetwork").is_some_and(is_given);
    json_patch::merge(pod, &json!({"hostNetwork": null}));
    for list in ["/initContainers", "/containers"] {
        for port in items(pod, list).flat_map(|container| items(container, "/ports")) {
            had |= port.get("hostPort").is_some_and(is_given);
            json_patch::merge(port, &json!({"hostPort": null, "hostIP": null}));
        }
    }
    had
}

/// The object as a new one. Unless the purpose keeps them, it has no priority, and its updates wait for nobody.
pub(super) fn from_cluster(
    object: Object,
    request: &Request<'_>,
    cluster: &ClusterInfo,
    notes: &mut Notes,
) -> Result<Value, String> {
    let Object { mut value, location } = object;
    request.storage_class.into_iter().for_each(|class| use_class(&mut value, class));
    if request.purpose.rules().keeps_production_settings {
        return Ok(value);
    }
    if guard_status::record(&value).is_some() {
        value = guard_status::ejected(&value).map_err(|error| format!("{location}: {error}"))?;
    }
    as_new(&mut value, request.destination);
    if text(&value, "/kind") == "StatefulSet" {
        json_patch::merge(&mut value, &json!({"metadata": {"labels": {(names::TRIAL_COPY): "true"}}}));
    }
    let retained = |class| format!("StorageClass {class} retains volumes, so delete those of the copy afterwards");
    notes.extend(cluster.retaining(&value).map(retained));
    if let Some(pod) = pod_spec(&value).and_then(|path| value.pointer_mut(path)) {
        without_priority(pod, notes);
    }
    if text(&value, "/kind") == "Service" && text(&value, "/spec/clusterIP") != "None" {
        json_patch::merge(&mut value, &json!({"spec": {"clusterIP": null, "clusterIPs": null}}));
    }
    edit_policy(&mut value, |policy| {
        policy.get_mut("protect").into_iter().for_each(|protect| without_priority(protect, notes));
        without_built_in_priority(policy);
        policy
            .get_mut("update")
            .into_iter()
            .for_each(|update| json_patch::merge(update, &json!({"approval": null, "window": null})));
    })?;
    Ok(value)
}

fn without_priority(fields: &mut Value, notes: &mut Notes) {
    if !text(fields, "/priorityClassName").is_empty() {
        notes.insert("the copy has no PriorityClass, so that it preempts no other pod".to_owned());
    }
    json_patch::merge(fields, &json!({"priorityClassName": null, "priority": null}));
}

/// `from` would supply the class again. `without` refuses a key that the built-in policy lacks, or that it has removed already.
fn without_built_in_priority(policy: &mut Value) {
    const KEY: &str = "protect.priorityClassName";
    let built_in =
        text(policy, "/from").split_once('@').and_then(|(name, version)| Engine::find(name)?.data(version.parse().ok()?));
    let has_class =
        built_in.is_some_and(|data| data.get(names::POLICY_KEY).is_some_and(|text| text.contains(names::PRIORITY_CLASS)));
    let mut left_out = kubernetes::list(policy, "/without").to_vec();
    if has_class && !left_out.iter().any(|path| path == KEY || path == "protect") {
        left_out.push(KEY.into());
        json_patch::merge(policy, &json!({"without": left_out}));
    }
}

/// Puts a PVC, or the volumes of a StatefulSet, into another StorageClass.
pub(super) fn use_class(object: &mut Value, class: &str) {
    let change = |claim: &mut Value| {
        json_patch::merge(claim, &json!({"spec": {"storageClassName": class}}));
        claim.pointer_mut(LEGACY_CLASS).into_iter().for_each(|named| *named = class.into());
    };
    if text(object, "/kind") == "PersistentVolumeClaim" {
        change(object);
    }
    items(object, "/spec/volumeClaimTemplates").for_each(change);
    if let Some(pod) = pod_spec(object).and_then(|path| object.pointer_mut(path)) {
        items(pod, "/volumes").filter_map(|volume| volume.pointer_mut("/ephemeral/volumeClaimTemplate")).for_each(change);
    }
}

/// If the object is a policy, changes its document with `edit`, and removes its schedules, because a nightly task of the copy could
/// replace the results of the original's. A text that needs no change stays as it is.
///
/// # Errors
/// If the text is not YAML.
pub fn edit_policy(object: &mut Value, edit: impl FnOnce(&mut Value)) -> Result<(), String> {
    let (name, is_policy) = (kubernetes::name(object).to_owned(), is_policy(object));
    let Some(Value::String(text)) = object.pointer_mut(&format!("/data/{}", names::POLICY_KEY)).filter(|_| is_policy) else {
        return Ok(());
    };
    let unreadable = |error: &dyn Display| format!("policy {name} cannot be rewritten for the copy: {error}");
    let before: Value = serde_saphyr::from_str_with_options(text, serde_saphyr::options! { strict_booleans: true })
        .map_err(|error| unreadable(&error))?;
    let mut policy = before.clone();
    edit(&mut policy);
    if let Some(tasks) = policy.get_mut("tasks").and_then(Value::as_object_mut) {
        tasks.retain(|_, task| task.get("snapshot") != Some(&json!(true)));
        for task in tasks.values_mut() {
            json_patch::merge(task, &json!({"schedule": null, "timeZone": null, "startingDeadline": null}));
        }
    }
    if policy != before {
        *text = yaml::text(&policy).map_err(|error| unreadable(&error))?;
    }
    Ok(())
}

/// Keeps only what an author writes, because the manifests may come from `kubectl get`.
fn as_new(object: &mut Value, destination: Destination<'_>) {
    let own = |pointer: &str| {
        let mut annotations = texts(object, pointer);
        annotations.retain(|key, _| !PUBLISHING.iter().any(|prefix| key.starts_with(prefix)));
        annotations
    };
    let mut annotations = own("/metadata/annotations");
    annotations.retain(|key, _| ![names::HOLD, "kubectl.kubernetes.io/last-applied-configuration"].contains(&key.as_str()));
    let namespace = object.pointer("/metadata/namespace").filter(|_| matches!(destination, Destination::Beside { .. }));
    let metadata = json!({"name": kubernetes::name(object), "namespace": namespace, "labels": texts(object, "/metadata/labels"), "annotations": annotations});
    let of_pods = json!(own("/spec/template/metadata/annotations"));
    object
        .pointer_mut("/spec/template/metadata/annotations")
        .into_iter()
        .for_each(|annotations| annotations.clone_from(&of_pods));
    json_patch::merge(object, &json!({"metadata": null, "status": null}));
    json_patch::merge(object, &json!({"metadata": metadata}));
}
