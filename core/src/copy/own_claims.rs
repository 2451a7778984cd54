//! Lists the PVCs of a copy, and gives them names that no other PVC has. A StorageClass that names its folders after the PVC then gives
//! them folders of their own.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::detach::edit_policy;
use super::source::pod_spec;
use crate::kubernetes::{PodSpecView, SetView, name, name_of, ordinal, text};
use crate::names::copies::{LONGEST_NAME, unique_claim_name, unique_name};
use crate::pod_template::items;

pub(super) fn is_claim(object: &Value) -> bool {
    text(object, "/kind") == "PersistentVolumeClaim"
}

/// The `spec` of the pods of an object. It is null if the object has none.
pub(super) fn pods_of(object: &Value) -> PodSpecView<'_> {
    PodSpecView(pod_spec(object).and_then(|path| object.pointer(path)).unwrap_or(&Value::Null))
}

/// The PVCs among these objects, and those that Kubernetes would create for them.
pub(super) fn claims_of<'v>(objects: impl IntoIterator<Item = &'v Value>) -> Vec<Value> {
    let mut claims = Vec::new();
    for object in objects {
        let set = SetView(object);
        claims.extend(is_claim(object).then(|| object.clone()));
        claims.extend(set.ordinals().flat_map(|ordinal| set.new_claims(ordinal)));
        claims.extend(ephemeral_samples(object));
    }
    claims
}

/// The PVCs that these objects create or mount. `stored` has those of their namespace. A StatefulSet without replicas counts with one pod.
pub fn possible_claims<'v>(objects: impl IntoIterator<Item = &'v Value>, stored: &[Value]) -> Vec<Value> {
    let mut claims = Vec::new();
    for object in objects {
        let set = SetView(object);
        claims.extend(claims_of([object]));
        if set.ordinals().is_empty() {
            claims.extend(set.new_claims(set.ordinals().start));
        }
        claims.extend(stored.iter().filter(|claim| set.pod().claims().any(|(_, mounted)| mounted == name(claim))).cloned());
    }
    claims
}

/// Kubernetes creates and deletes the PVC of an ephemeral volume with its pod, so another PVC from the same template stands in for it.
pub(super) fn ephemeral_samples(object: &Value) -> Vec<Value> {
    let sample = |volume: &Value| {
        let mut claim = volume.pointer("/ephemeral/volumeClaimTemplate")?.clone();
        let metadata = json!({"name": format!("{}-x-{}", name(object), name_of(volume))});
        json_patch::merge(&mut claim, &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}));
        Some(claim)
    };
    pods_of(object).volumes().iter().filter_map(sample).collect()
}

/// Renames the PVCs, claim templates and ephemeral volumes among these objects, and all references to them.
pub(super) fn rename(objects: &mut [Value], seed: &str) -> Result<(), String> {
    let volumes = new_volume_names(objects, seed);
    let claims = new_claim_names(objects, &volumes, seed);
    for object in objects {
        if is_claim(object) {
            replace(object, "/metadata/name", &claims);
        }
        items(object, "/spec/volumeClaimTemplates").for_each(|template| replace(template, "/metadata/name", &volumes));
        if let Some(pod) = pod_spec(object).and_then(|path| object.pointer_mut(path)) {
            items(pod, "/volumes").for_each(|volume| replace(volume, "/persistentVolumeClaim/claimName", &claims));
            rename_in_pod(pod, &volumes);
        }
        edit_policy(object, |policy| rename_in_policy(policy, &volumes))?;
    }
    Ok(())
}

/// New names, by the original ones.
type Names = BTreeMap<String, String>;

/// A volume gets the same name in all StatefulSets, because they can share a policy.
fn new_volume_names(objects: &[Value], seed: &str) -> Names {
    let mut volumes = BTreeSet::new();
    let mut room = LONGEST_NAME;
    for object in objects.iter().filter(|object| pod_spec(object).is_some()) {
        volumes.extend(SetView(object).claim_templates().map(|template| name(template.0)));
        volumes.extend(pods_of(object).volumes().iter().filter(|volume| volume.get("ephemeral").is_some()).map(name_of));
        let ending = format!("-{}-{:02}", name(object), SetView(object).ordinals().end);
        room = room.min(LONGEST_NAME.saturating_sub(ending.len()));
    }
    volumes.into_iter().map(|volume| (volume.to_owned(), unique_name(volume, seed, room))).collect()
}

/// A PVC that is prepared for a claim template, as from a snapshot, follows the name of that template.
fn new_claim_names(objects: &[Value], volumes: &Names, seed: &str) -> Names {
    let name_in_set = |claim: &str, set: SetView<'_>| {
        set.claim_templates().find_map(|template| {
            let number = ordinal(&format!("{}-{}", template.name(), set.name()), claim)?;
            Some(format!("{}-{}-{number}", volumes.get(template.name())?, set.name()))
        })
    };
    let new_name = |claim: &str| {
        let of_template = objects.iter().find_map(|set| name_in_set(claim, SetView(set)));
        (claim.to_owned(), of_template.unwrap_or_else(|| unique_claim_name(claim, seed)))
    };
    objects.iter().filter(|object| is_claim(object)).map(name).map(new_name).collect()
}

fn rename_in_pod(pod: &mut Value, volumes: &Names) {
    items(pod, "/volumes").for_each(|volume| replace(volume, "/name", volumes));
    for containers in ["/initContainers", "/containers"] {
        for container in items(pod, containers) {
            items(container, "/volumeMounts").for_each(|mount| replace(mount, "/name", volumes));
            items(container, "/volumeDevices").for_each(|device| replace(device, "/name", volumes));
        }
    }
}

fn rename_in_policy(policy: &mut Value, volumes: &Names) {
    items(policy, "/rules").for_each(|rule| replace(rule, "/when/volume", volumes));
    if let Some(Value::Object(sizes)) = policy.get_mut("volumes") {
        let renamed = |(volume, size): (String, Value)| (volumes.get(&volume).cloned().unwrap_or(volume), size);
        *sizes = std::mem::take(sizes).into_iter().map(renamed).collect();
    }
}

fn replace(object: &mut Value, pointer: &str, names: &Names) {
    if let Some(Value::String(name)) = object.pointer_mut(pointer)
        && let Some(new) = names.get(name)
    {
        name.clone_from(new);
    }
}
