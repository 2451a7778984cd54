//! The data of a StatefulSet that Kubernetes deletes together with pods, or with the StatefulSet.

use std::fmt;
use std::path::Path;

use crate::{Container, StatefulSet};

/// The path of the field that says when PVCs are deleted.
pub const POLICY: [&str; 2] = ["spec", "persistentVolumeClaimRetentionPolicy"];

/// A member of that field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// Pods are scaled away.
    Scaled,
    /// The StatefulSet is deleted.
    Deleted,
}

impl fmt::Display for Occasion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Scaled => "whenScaled",
            Self::Deleted => "whenDeleted",
        })
    }
}

/// The member `whenScaled`.
pub const WHEN_SCALED: Occasion = Occasion::Scaled;
/// The member `whenDeleted`.
pub const WHEN_DELETED: Occasion = Occasion::Deleted;

/// Volumes of a pod that are deleted with it.
const SHORT_LIVED: [&str; 2] = ["emptyDir", "ephemeral"];

/// Data on a volume that is deleted with its pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortLived<'s> {
    /// The index of the container.
    pub container: usize,
    /// The index of its mount.
    pub mount: usize,
    /// Where the container mounts the volume.
    pub path: &'s str,
    /// The name of the volume.
    pub volume: &'s str,
    /// What it is: `emptyDir` or `ephemeral`.
    pub kind: &'static str,
}

/// Whether Kubernetes deletes PVCs of a StatefulSet at [`WHEN_SCALED`] or [`WHEN_DELETED`].
#[must_use]
pub fn deletes_claims(set: &StatefulSet, when: Occasion) -> bool {
    let policy = match when {
        Occasion::Scaled => set.retention_when_scaled(),
        Occasion::Deleted => set.retention_when_deleted(),
    };
    policy == "Delete" && has_claims(set)
}

/// What is lost when a StatefulSet is scaled to zero, as a sentence that names the field; `None` if its data stays.
#[must_use]
pub fn lost_at_zero(set: &StatefulSet) -> Option<String> {
    if deletes_claims(set, WHEN_SCALED) {
        return Some(format!(
            "Kubernetes deletes its PVCs with their data, because `{}.{WHEN_SCALED}` is Delete",
            POLICY.join(".")
        ));
    }
    let ShortLived { path, volume, kind, .. } = short_lived(set)?;
    Some(format!("its data in {path} is deleted with its pods, because volume {volume} is {kind}"))
}

/// The first data on a volume that is deleted with its pod. Judged by the mount path, and only if the StatefulSet has no `volumeClaimTemplates`.
#[must_use]
pub fn short_lived(set: &StatefulSet) -> Option<ShortLived<'_>> {
    if has_claims(set) {
        return None;
    }
    let kind_of = |name: &str| {
        let volume = set.pod_spec().volume(name)?;
        SHORT_LIVED.into_iter().find(|kind| volume.kinds().any(|own| own == *kind))
    };
    let mut containers = set.pod_spec().containers().iter().enumerate();
    containers.find_map(|(container, spec)| {
        spec.mounts().iter().enumerate().find_map(|(mount, mounted)| {
            let volume = mounted.volume();
            let path = Some(mounted.path()).filter(|path| !path.is_empty())?;
            let kind = kind_of(volume).filter(|_| is_data(path) || is_named_data(spec, path))?;
            Some(ShortLived { container, mount, path, volume, kind })
        })
    })
}

fn has_claims(set: &StatefulSet) -> bool {
    !set.claim_templates().is_empty()
}

/// Whether applications usually store data at this path.
fn is_data(path: &str) -> bool {
    let is_one = |step: &str| step == "data" || step == "pgdata" || step.ends_with("-data") || step.ends_with("_data");
    path.starts_with("/var/lib/") || path.split('/').any(is_one)
}

/// Whether a variable such as `PGDATA` or `REDIS_DATA_DIR` names this path, or one below it.
fn is_named_data(container: &Container, path: &str) -> bool {
    let is_name = |name: &str| name.split('_').any(|word| ["DATA", "PGDATA", "DATADIR"].contains(&word));
    let is_below = |value: &str| Path::new(value).starts_with(path);
    container.env().iter().any(|variable| is_name(variable.name()) && variable.value().is_some_and(is_below))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn what_a_set_loses_at_zero_replicas_is_named_with_its_field() {
        let claims = json!([{"metadata": {"name": "data"}}]);
        let keeps =
            |when: &str| json!({"volumeClaimTemplates": claims, "persistentVolumeClaimRetentionPolicy": {when: "Delete"}});
        let on = |volume: Value, path: &str| {
            let container = json!({"name": "db", "volumeMounts": [{"name": "data", "mountPath": path}]});
            json!({"template": {"spec": {"containers": [container], "volumes": [volume]}}})
        };
        for (spec, field) in [
            (keeps("whenScaled"), Some("spec.persistentVolumeClaimRetentionPolicy.whenScaled")),
            (keeps("whenDeleted"), None),
            (json!({"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}), None),
            (on(json!({"name": "data", "emptyDir": {}}), "/data"), Some("emptyDir")),
            (on(json!({"name": "data", "ephemeral": {"volumeClaimTemplate": {}}}), "/var/lib/db"), Some("ephemeral")),
            (on(json!({"name": "data", "emptyDir": {}}), "/tmp"), None),
            (on(json!({"name": "data", "persistentVolumeClaim": {"claimName": "a"}}), "/data"), None),
        ] {
            let said = lost_at_zero(&StatefulSet::from_json(json!({"spec": spec})));
            assert_eq!(said.is_some(), field.is_some(), "{spec}");
            assert!(said.is_none_or(|said| said.contains(field.unwrap())), "{spec}");
        }
    }
}
