//! Lists the PVCs of a copy, and gives them names that no other PVC has. A StorageClass that names its folders after the PVC then gives
//! them folders of their own.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::names::copies::{LONGEST_NAME, unique_claim_name, unique_name};
use guardian_objects::{Claim, Object, PodSpec, StatefulSet, Volume, of_kind, ordinal};
use serde_json::{Value, json};

use super::detach::edit_policy;

/// The PVCs among these objects, and those that Kubernetes would create for them.
pub(super) fn claims_of<'v>(objects: impl IntoIterator<Item = &'v Object>) -> Vec<Claim> {
    let mut claims = Vec::new();
    for object in objects {
        let set = object.as_workload();
        claims.extend(object.as_kind::<Claim>().cloned());
        claims.extend(set.valid_ordinals().flat_map(|ordinal| set.new_claims(ordinal)));
        claims.extend(ephemeral_samples(object));
    }
    claims
}

/// The PVCs that these objects create or mount. `stored` has those of their namespace. A StatefulSet without replicas counts with one pod.
pub fn possible_claims<'v>(objects: impl IntoIterator<Item = &'v Object>, stored: &[Claim]) -> Vec<Claim> {
    let mut claims = Vec::new();
    for object in objects {
        let set = object.as_workload();
        claims.extend(claims_of([object]));
        if set.valid_ordinals().is_empty() {
            claims.extend(set.new_claims(set.valid_ordinals().start));
        }
        let is_mounted = |claim: &&Claim| set.pod_spec().claims().any(|(_, mounted)| mounted == claim.name());
        claims.extend(stored.iter().filter(is_mounted).cloned());
    }
    claims
}

/// Kubernetes creates and deletes the PVC of an ephemeral volume with its pod, so another PVC from the same template stands in for it.
pub(super) fn ephemeral_samples(object: &Object) -> Vec<Claim> {
    let sample = |volume: &Volume| {
        let mut claim = volume.ephemeral_claim()?.clone();
        let metadata = json!({"name": format!("{}-x-{}", object.name(), volume.name())});
        claim.merge(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}));
        Some(claim)
    };
    object.spec_of_pods().volumes().iter().filter_map(sample).collect()
}

/// Renames the PVCs, claim templates and ephemeral volumes among these objects, and all references to them.
pub(super) fn rename(objects: &mut [Object], seed: &str) -> Result<(), String> {
    let volumes = new_volume_names(objects, seed);
    let claims = new_claim_names(objects, &volumes, seed);
    for object in objects {
        if let Some(claim) = object.as_kind_mut::<Claim>() {
            claim.name_mut().rename(&claims);
        }
        for template in object.as_workload_mut().claim_templates_mut().items() {
            template.name_mut().rename(&volumes);
        }
        if let Some(pod) = object.spec_of_pods_mut() {
            rename_in_pod(pod, &volumes, &claims);
        }
        edit_policy(object, |policy| rename_in_policy(policy, &volumes))?;
    }
    Ok(())
}

/// New names, by the original ones.
type Names = BTreeMap<String, String>;

/// A volume gets the same name in all StatefulSets, because they can share a policy.
fn new_volume_names(objects: &[Object], seed: &str) -> Names {
    let mut volumes = BTreeSet::new();
    let mut room = LONGEST_NAME;
    for object in objects.iter().filter(|object| object.has_pods()) {
        volumes.extend(object.as_workload().claim_templates().iter().map(|template| template.name()));
        let ephemeral = object.spec_of_pods().volumes().iter().filter(|volume| volume.ephemeral().is_some());
        volumes.extend(ephemeral.map(Volume::name));
        let ending = format!("-{}-{:02}", object.name(), object.as_workload().valid_ordinals().end);
        room = room.min(LONGEST_NAME.saturating_sub(ending.len()));
    }
    volumes.into_iter().map(|volume| (volume.to_owned(), unique_name(volume, seed, room))).collect()
}

/// A PVC that is prepared for a claim template, as from a snapshot, follows the name of that template.
fn new_claim_names(objects: &[Object], volumes: &Names, seed: &str) -> Names {
    let name_in_set = |claim: &str, set: &StatefulSet| {
        set.claim_templates().iter().find_map(|template| {
            let number = ordinal(&format!("{}-{}", template.name(), set.name()), claim)?;
            Some(format!("{}-{}-{number}", volumes.get(template.name())?, set.name()))
        })
    };
    let new_name = |claim: &str| {
        let of_template = objects.iter().find_map(|object| name_in_set(claim, object.as_workload()));
        (claim.to_owned(), of_template.unwrap_or_else(|| unique_claim_name(claim, seed)))
    };
    of_kind::<Claim>(objects).map(|claim| new_name(claim.name())).collect()
}

fn rename_in_pod(pod: &mut PodSpec, volumes: &Names, claims: &Names) {
    for volume in pod.volumes_mut().items() {
        volume.name_mut().rename(volumes);
        volume.claim_name_mut().rename(claims);
    }
    pod.edit_all_containers(|container| {
        container.mounts_mut().items().for_each(|mount| mount.volume_mut().rename(volumes));
        container.devices_mut().items().for_each(|device| device.volume_mut().rename(volumes));
    });
}

fn rename_in_policy(policy: &mut Value, volumes: &Names) {
    for rule in policy.get_mut("rules").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(Value::String(volume)) = rule.get_mut("when").and_then(|when| when.get_mut("volume"))
            && let Some(new) = volumes.get(volume)
        {
            volume.clone_from(new);
        }
    }
    if let Some(Value::Object(sizes)) = policy.get_mut("volumes") {
        let renamed = |(volume, size): (String, Value)| (volumes.get(&volume).cloned().unwrap_or(volume), size);
        *sizes = std::mem::take(sizes).into_iter().map(renamed).collect();
    }
}
