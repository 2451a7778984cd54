//! Where the API server has the snapshots of volumes, and what they say.

use kube::api::{ApiResource, DynamicObject};
use serde_json::Value;

/// VolumeSnapshots. They are no part of Kubernetes itself, so a cluster may not have them.
pub fn volume_snapshots() -> ApiResource {
    ApiResource {
        group: "snapshot.storage.k8s.io".to_owned(),
        version: "v1".to_owned(),
        api_version: "snapshot.storage.k8s.io/v1".to_owned(),
        kind: "VolumeSnapshot".to_owned(),
        plural: "volumesnapshots".to_owned(),
    }
}

/// What the guardian reads of a VolumeSnapshot or a VolumeGroupSnapshot.
#[derive(Clone, Copy, Debug, Default)]
pub struct SnapshotFields<'s> {
    /// The PVC of which it is a snapshot.
    pub claim: Option<&'s str>,
    /// The VolumeGroupSnapshot to which it belongs.
    pub group: Option<&'s str>,
    /// When the storage has taken it.
    pub taken_at: Option<&'s str>,
    /// Whether it can be restored.
    pub is_ready: bool,
    /// The least size of a volume for its restore.
    pub restore_size: Option<&'s str>,
    /// The message of its last error.
    pub error: Option<&'s str>,
    /// The time of that error.
    pub error_at: Option<&'s str>,
}

impl<'s> SnapshotFields<'s> {
    /// Reads the fields.
    #[expect(clippy::disallowed_methods, reason = "a VolumeSnapshot is a foreign custom resource")]
    pub fn read(snapshot: &'s DynamicObject) -> Self {
        let text = |path| snapshot.data.pointer(path).and_then(Value::as_str);
        Self {
            claim: text("/spec/source/persistentVolumeClaimName"),
            group: text("/status/volumeGroupSnapshotName"),
            taken_at: text("/status/creationTime"),
            is_ready: snapshot.data.pointer("/status/readyToUse") == Some(&Value::Bool(true)),
            restore_size: text("/status/restoreSize"),
            error: text("/status/error/message"),
            error_at: text("/status/error/time"),
        }
    }
}
