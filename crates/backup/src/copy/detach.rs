//! Removes from the objects of a copy what would tie it to its original, or disturb the rest of the cluster.

use std::collections::BTreeSet;
use std::fmt::Display;

use guardian_admission::guard_status;
use guardian_objects::{Claim, ConfigMap, Container, Object, PodSpec, Service, StatefulSet, Texts, Volume, names, yaml};
use serde_json::{Value, json};

use super::source::{ClusterInfo, LEGACY_CLASS, Manifest, Source, is_policy};
use super::{Destination, Request};

/// Prefixes of annotations with which other controllers publish an object outside of its namespace.
const PUBLISHING: [&str; 4] =
    ["external-dns.alpha.kubernetes.io/", "reflector.v1.k8s.emberstack.com/", "replicator.v1.mittwald.de/", "prometheus.io/"];

const NO_PRIORITY: &str = "the copy has no PriorityClass, so that it preempts no other pod";

/// Sentences about what differs from the original.
type Notes = BTreeSet<String>;

/// The source without the volumes that the user has named, and without the host's network if the purpose removes that.
pub(super) fn from_shared(source: &Source, request: &Request<'_>, notes: &mut Notes) -> Result<Source, String> {
    let mut source = source.clone();
    let mut unknown = BTreeSet::from_iter(request.without_volumes.iter().map(String::as_str));
    let is_unwanted = |volume: &Volume| request.without_volumes.iter().any(|name| name == volume.name());
    for manifest in &mut source.manifests {
        let Some(pod) = manifest.object.spec_of_pods_mut() else { continue };
        for volume in pod.volumes_mut().items().filter(|volume| is_unwanted(volume)) {
            unknown.remove(volume.name());
            notes.insert(format!("the copy has an empty directory in place of the volume {}", volume.name()));
            *volume = Volume::from_json(json!({"name": volume.name(), "emptyDir": {}}));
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
fn without_host_network(pod: &mut PodSpec) -> bool {
    let had_any = pod.asks_for_host_network() || pod.all_containers().any(Container::asks_for_host_port);
    pod.host_network_mut().remove();
    pod.edit_all_containers(|container| {
        for port in container.ports_mut().items() {
            port.merge(&json!({"hostPort": null, "hostIP": null}));
        }
    });
    had_any
}

/// The object as a new one. Unless the purpose keeps them, it has no priority, and its updates wait for nobody.
pub(super) fn from_cluster(
    manifest: Manifest,
    request: &Request<'_>,
    cluster: &ClusterInfo,
    notes: &mut Notes,
) -> Result<Object, String> {
    let Manifest { mut object, location } = manifest;
    if let Some(class) = request.storage_class {
        use_class(&mut object, class);
    }
    if request.purpose.rules().keeps_production_settings {
        return Ok(object);
    }
    if guard_status::record(object.as_workload()).is_some() {
        object = guard_status::ejected(object.as_workload()).map_err(|error| format!("{location}: {error}"))?.into();
    }
    as_new(&mut object, request.destination);
    if let Some(set) = object.as_kind_mut::<StatefulSet>() {
        set.labels_mut().insert(names::TRIAL_COPY, "true");
        set.annotations_mut().retain(|key| key != names::IN_PLACE && key != names::HEALTH);
    }
    let retained = |class| format!("StorageClass {class} retains volumes, so delete those of the copy afterwards");
    notes.extend(cluster.retaining(&object).map(retained));
    if let Some(pod) = object.spec_of_pods_mut() {
        without_priority(pod, notes);
    }
    if let Some(service) = object.as_kind_mut::<Service>()
        && !service.is_headless()
    {
        service.merge(&json!({"spec": {"clusterIP": null, "clusterIPs": null}}));
    }
    let has_built_in_priority = has_built_in_priority(&object);
    edit_policy(&mut object, |policy| {
        without_production_settings(policy, notes);
        if has_built_in_priority {
            leave_priority_out(policy);
        }
    })?;
    Ok(object)
}

fn without_priority(pod: &mut PodSpec, notes: &mut Notes) {
    if pod.priority_class().is_some() {
        notes.insert(NO_PRIORITY.to_owned());
    }
    pod.merge(&json!({"priorityClassName": null, "priority": null}));
}

/// Removes the priority from the document of a policy, and what its updates would wait for.
fn without_production_settings(policy: &mut Value, notes: &mut Notes) {
    if let Some(protect) = policy.get_mut("protect") {
        if protect.get("priorityClassName").and_then(Value::as_str).is_some_and(|class| !class.is_empty()) {
            notes.insert(NO_PRIORITY.to_owned());
        }
        json_patch::merge(protect, &json!({"priorityClassName": null, "priority": null}));
    }
    if let Some(update) = policy.get_mut("update") {
        json_patch::merge(update, &json!({"approval": null, "window": null}));
    }
}

/// Whether the object is a policy that gets the guardian's PriorityClass from `from`, unless it names another one.
fn has_built_in_priority(object: &Object) -> bool {
    let Some(map) = object.as_kind::<ConfigMap>().filter(|map| is_policy(map)) else { return false };
    guardian_policy::parse(map.name(), &map.data()).is_ok_and(|policy| policy.built_in_text_contains(names::PRIORITY_CLASS))
}

/// `from` would supply the class again. `without` refuses a key that it has removed already.
fn leave_priority_out(policy: &mut Value) {
    const KEY: &str = "protect.priorityClassName";
    let mut left_out = policy.get("without").and_then(Value::as_array).cloned().unwrap_or_default();
    if policy.get("from").is_some() && !left_out.iter().any(|path| path == KEY || path == "protect") {
        left_out.push(KEY.into());
        json_patch::merge(policy, &json!({"without": left_out}));
    }
}

/// Puts a PVC, or the volumes of a StatefulSet, into another StorageClass.
pub(super) fn use_class(object: &mut Object, class: &str) {
    let change = |claim: &mut Claim| {
        claim.class_mut().set(class);
        claim.overwrite_annotation(LEGACY_CLASS, class);
    };
    if let Some(claim) = object.as_kind_mut() {
        change(claim);
    }
    object.as_workload_mut().claim_templates_mut().items().for_each(change);
    if let Some(pod) = object.spec_of_pods_mut() {
        pod.volumes_mut().items().filter_map(|volume| volume.ephemeral_claim_mut().get()).for_each(change);
    }
}

/// If the object is a policy, changes its document with `edit`, and removes its backups and schedules, because a nightly task of the copy could
/// replace the results of the original's. A text that needs no change stays as it is.
///
/// # Errors
/// If the text is not YAML.
pub fn edit_policy(object: &mut Object, edit: impl FnOnce(&mut Value)) -> Result<(), String> {
    let Some(map) = object.as_kind_mut::<ConfigMap>().filter(|map| is_policy(map)) else { return Ok(()) };
    let Some(text) = map.value(names::POLICY_KEY) else { return Ok(()) };
    let name = map.name();
    let unreadable = |error: &dyn Display| format!("policy {name} cannot be rewritten for the copy: {error}");
    let before: Value = serde_saphyr::from_str_with_options(text, serde_saphyr::options! { strict_booleans: true })
        .map_err(|error| unreadable(&error))?;
    let mut policy = before.clone();
    edit(&mut policy);
    json_patch::merge(&mut policy, &json!({"backup": null}));
    if let Some(tasks) = policy.get_mut("tasks").and_then(Value::as_object_mut) {
        tasks.retain(|_, task| task.get("snapshot") != Some(&json!(true)));
        for task in tasks.values_mut() {
            json_patch::merge(task, &json!({"schedule": null, "timeZone": null, "startingDeadline": null}));
        }
    }
    if policy != before {
        let edited = yaml::text(&policy).map_err(|error| unreadable(&error))?;
        map.data_mut().insert(names::POLICY_KEY, &edited);
    }
    Ok(())
}

/// Keeps only what an author writes, because the manifests may come from `kubectl get`.
fn as_new(object: &mut Object, destination: Destination<'_>) {
    let mut annotations = without_publishing(object.annotations());
    annotations.remove(names::HOLD);
    annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
    let namespace = matches!(destination, Destination::Beside { .. }).then(|| object.namespace().to_owned());
    let metadata = json!({"name": object.name(), "labels": object.labels(), "annotations": annotations});
    object.metadata_mut().set(metadata);
    object.namespace_mut().set(namespace);
    object.status_mut().remove();

    let workload = object.as_workload_mut();
    if workload.template().annotations_as_written().is_some() {
        let of_pods = without_publishing(workload.pod_annotations());
        workload.pod_annotations_mut().set(of_pods);
    }
}

fn without_publishing(mut annotations: Texts) -> Texts {
    annotations.retain(|key, _| !PUBLISHING.iter().any(|prefix| key.starts_with(prefix)));
    annotations
}
