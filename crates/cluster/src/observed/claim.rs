//! PersistentVolumeClaims and their StorageClasses.

use guardian_admission::succession;
use guardian_lifecycle::capacity;
use guardian_objects::{names, quantity};
use k8s_openapi::api::core::v1::PersistentVolumeClaim as CoreClaim;
use k8s_openapi::api::storage::v1::StorageClass as CoreClass;
use kube::api::ObjectMeta;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::slim::keep;
use crate::claim::{BOUND_BY_CONTROLLER, is_reused};
use crate::condition::{Condition, is_true};
use crate::set_key::SetKey;

/// Annotation of a PVC that pvc-autoresizer expands.
const AUTORESIZER: &str = "resize.topolvm.io/storage_limit";

/// A PVC, of a StatefulSet or of anything else.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreClaim")]
pub struct Claim {
    pub metadata: ObjectMeta,
    #[serde(default)]
    spec: ClaimSpec,
    #[serde(default)]
    status: ClaimStatus,
}

/// A StorageClass.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CoreClass")]
#[serde(rename_all = "camelCase")]
pub struct StorageClass {
    pub metadata: ObjectMeta,
    pub allow_volume_expansion: Option<bool>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClaimSpec {
    data_source: Option<IgnoredAny>,
    data_source_ref: Option<IgnoredAny>,
    volume_name: String,
    storage_class_name: Option<String>,
    resources: Resources,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Resources {
    requests: Storage,
}

/// A map by resource name.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Storage {
    storage: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClaimStatus {
    phase: String,
    capacity: Storage,
    allocated_resource_statuses: Storage,
    conditions: Vec<Condition>,
}

impl ClaimStatus {
    /// Why the CSI driver has not expanded the volume.
    fn resize_error(&self) -> Option<String> {
        let failed = ["ControllerResizeError", "NodeResizeError"].into_iter().find_map(|kind| is_true(&self.conditions, kind));
        let state = Some(&self.allocated_resource_statuses.storage).filter(|state| state.ends_with("Infeasible"));
        failed.map(|failed| failed.message.as_ref().unwrap_or(&failed.kind)).or(state).cloned()
    }
}

impl Claim {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        keep(&mut self.metadata, &[], &[names::MEMBER, names::SEEN_EMPTY, BOUND_BY_CONTROLLER, AUTORESIZER]);
        self.metadata.owner_references = None;
    }

    /// The StatefulSets to which it may belong.
    pub fn sets(&self) -> Vec<SetKey> {
        claimants(&self.metadata)
    }

    /// As the core sees it.
    pub fn observed(&self, set: &str) -> Option<guardian_lifecycle::Volume> {
        let metadata = &self.metadata;
        let mark = metadata.annotations.as_ref().and_then(|all| all.get(names::MEMBER));
        let seen_empty = metadata.annotations.as_ref().and_then(|all| all.get(names::SEEN_EMPTY));
        Some(guardian_lifecycle::Volume {
            claim: metadata.name.clone()?,
            uid: metadata.uid.clone()?,
            created: metadata.creation_timestamp.as_ref()?.0,
            is_copy: self.spec.data_source.or(self.spec.data_source_ref).is_some(),
            is_reused: is_reused(metadata, &self.spec.volume_name),
            was_seen_empty: seen_empty == metadata.uid.as_ref(),
            is_member: mark.is_some_and(|of| of == set),
        })
    }

    /// Its storage, once it is bound. `can_expand` answers for a StorageClass, if that is known. Kubernetes expands no PVC without a class.
    pub fn storage(&self, can_expand: impl Fn(&str) -> Option<bool>) -> Option<capacity::Storage> {
        let capacity = quantity::parse_bytes(&self.status.capacity.storage)?;
        let request = quantity::parse_bytes(&self.spec.resources.requests.storage).unwrap_or_default();
        let is_fixed = match self.spec.storage_class_name.as_deref() {
            Some("") => true,
            Some(class) => can_expand(class) == Some(false),
            None => false,
        };
        Some(capacity::Storage { request, capacity, is_fixed })
    }

    /// Its size, as the core sees it.
    pub(super) fn disk(&self, volume: &str, ordinal: u32) -> Option<guardian_lifecycle::Disk> {
        let Self { metadata, spec, status } = self;
        Some(guardian_lifecycle::Disk {
            claim: metadata.name.clone()?,
            uid: metadata.uid.clone()?,
            version: metadata.resource_version.clone().unwrap_or_default(),
            created: metadata.creation_timestamp.as_ref()?.0,
            terminating: metadata.deletion_timestamp.is_some(),
            volume: volume.to_owned(),
            ordinal,
            request: quantity::parse_bytes(&spec.resources.requests.storage).unwrap_or_default(),
            capacity: quantity::parse_bytes(&status.capacity.storage).filter(|_| status.phase == "Bound"),
            awaits_node: is_true(&status.conditions, "FileSystemResizePending").and_then(|pending| pending.last_transition_time),
            error: status.resize_error(),
            has_autoresizer: metadata.annotations.as_ref().is_some_and(|all| all.contains_key(AUTORESIZER)),
        })
    }

    /// As it matters for the successor of a StatefulSet; `None` if it is being deleted.
    pub fn lasting(&self) -> Option<succession::Claim> {
        let volume = self.observed("").filter(|_| self.metadata.deletion_timestamp.is_none())?;
        let has_source = volume.is_copy || volume.is_reused;
        Some(succession::Claim { uid: volume.uid, created: volume.created, has_source, ..succession::Claim::default() })
    }
}

/// The StatefulSets to which a PVC may belong according to its name. There can be several, because the names of StatefulSets and of templates
/// may contain dashes.
pub fn claimants(claim: &ObjectMeta) -> Vec<SetKey> {
    let (Some(namespace), Some(name)) = (&claim.namespace, &claim.name) else { return Vec::new() };
    let Some((name, ordinal)) = name.rsplit_once('-') else { return Vec::new() };
    if ordinal.parse::<u32>().is_err() {
        return Vec::new();
    }
    let splits = name.match_indices('-').filter_map(|(at, _)| name.get(at + 1..));
    splits.map(|set| SetKey { namespace: namespace.clone(), name: set.to_owned() }).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pvc_with_a_source_of_data_is_a_copy() {
        for (spec, is_copy) in [
            (json!({"volumeMode": "Filesystem"}), false),
            (json!({"dataSource": {"kind": "PersistentVolumeClaim", "name": "data-redis-0"}}), true),
            (json!({"dataSource": null, "dataSourceRef": {"kind": "VolumeSnapshot", "name": "monday"}}), true),
        ] {
            let metadata = json!({"name": "data-redis-0", "uid": "u", "creationTimestamp": "2027-01-15T08:00:00Z"});
            let claim: Claim = serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap();
            assert_eq!(claim.observed("redis").unwrap().is_copy, is_copy, "{spec}");
        }
    }

    #[test]
    fn a_volume_that_was_made_for_another_pvc_or_chosen_by_a_user_is_not_new() {
        let (own, other) = ("0ee63af3-e5e9-4de0-a2ac-92ab4313a041", "7c39a3fc-56c0-48b4-aaf2-3d0e2ea6887a");
        for (volume, by_controller, is_reused) in [
            (String::new(), false, false),
            (format!("pvc-{own}"), true, false),
            (format!("pvc-{other}"), true, true),
            (format!("pvc-{other}"), false, true),
            ("disk-1".to_owned(), true, false),
            ("disk-1".to_owned(), false, true),
        ] {
            let annotations = if by_controller { json!({(BOUND_BY_CONTROLLER): "yes"}) } else { json!({"a": "b"}) };
            let created = "2027-01-15T08:00:00Z";
            let metadata = json!({"name": "data-redis-0", "uid": own, "creationTimestamp": created, "annotations": annotations});
            let mut claim: Claim = serde_json::from_value(json!({"metadata": metadata, "spec": {"volumeName": volume}})).unwrap();
            claim.slim();
            assert_eq!(claim.observed("redis").unwrap().is_reused, is_reused, "{volume} {by_controller}");
        }
    }
}
