//! The PVCs of a StatefulSet: their sizes, how their expansion is going, and where containers mount them.

use jiff::Timestamp;

/// One of a member's PVCs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Disk {
    /// `metadata.name`.
    pub claim: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.resourceVersion`.
    pub version: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// Whether the PVC is being deleted.
    pub terminating: bool,
    /// Name of its entry in `volumeClaimTemplates`.
    pub volume: String,
    /// Ordinal of the member.
    pub ordinal: u32,
    /// `spec.resources.requests.storage`, in bytes.
    pub request: u64,
    /// `status.capacity.storage`, in bytes; `None` until the PVC is bound. Drivers round up, so it can exceed the request.
    pub capacity: Option<u64>,
    /// Since when the volume has been expanded, but not its file system: the condition `FileSystemResizePending`.
    pub awaits_node: Option<Timestamp>,
    /// The error with which the CSI driver has answered the expansion.
    pub error: Option<String>,
    /// Whether pvc-autoresizer manages the size.
    pub has_autoresizer: bool,
}

/// The mounts of PVCs in a pod template, in the order of `volumeClaimTemplates`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mounts(pub Vec<Mount>);

/// A PVC in a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// Name of the container.
    pub container: String,
    /// Name of the entry in `volumeClaimTemplates`.
    pub volume: String,
    /// `mountPath`.
    pub path: String,
}

impl Mounts {
    /// Where a container mounts the named volume. Without a name, its first PVC, which counts as its data volume.
    #[must_use]
    pub fn find(&self, container: &str, volume: Option<&str>) -> Option<&Mount> {
        self.0.iter().find(|mount| mount.container == container && volume.is_none_or(|name| mount.volume == name))
    }
}
