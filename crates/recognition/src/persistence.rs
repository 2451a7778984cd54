//! Whether data outlives its pod. It does only on one of the container's `volumeMounts`, of a kind that is not deleted with the pod.
//!
//! A pod cannot tell that by itself. In its mount table, a volume that the image declares looks like a PVC, and so does an ephemeral volume.
//! A PVC on tmpfs looks like an emptyDir. So scripts get the [list](Volumes::variable) of persistent mounts, and [`review`] corrects the
//! output of those that were released without it.

pub mod review;
#[cfg(test)]
mod tests;

use std::path::Path;

use guardian_objects::{Mount, PodSpec, Volume};

/// The variable with the paths of a container's persistent mounts, one on each line.
pub const VARIABLE: &str = "GUARDIAN_VOLUMES";

/// The kinds of volume that end with their pod, or to which a server cannot write.
const SHORT_LIVED: [&str; 8] = ["emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", "image", "gitRepo"];
/// An inline CSI volume ends with its pod, unless its driver only mounts an existing share or bucket.
const DRIVERS_OF_SHARES: [&str; 5] =
    ["nfs.csi.k8s.io", "smb.csi.k8s.io", "file.csi.azure.com", "blob.csi.azure.com", "gcsfuse.csi.storage.gke.io"];

/// Whether an entry of a pod's `volumes` keeps its files when the pod is deleted. One that has only a name is an emptyDir.
#[must_use]
pub fn outlives_pod(volume: &Volume) -> bool {
    match volume.effective_kind() {
        Some("csi") => DRIVERS_OF_SHARES.contains(&volume.csi_driver()),
        Some(kind) => !SHORT_LIVED.contains(&kind),
        None => false,
    }
}

/// The mounts of a pod's containers that can hold data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Volumes(Vec<Mounted>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Mounted {
    container: String,
    path: String,
    is_persistent: bool,
}

impl Volumes {
    /// Reads the `spec` of a pod. That of a template lacks the volumes of `volumeClaimTemplates`.
    #[must_use]
    pub fn of(pod: &PodSpec) -> Self {
        let mut all = Self::default();
        for container in pod.containers() {
            all.add(container.name(), container.mounts(), pod.volumes());
        }
        all
    }

    /// Adds the mounts of one container. `volumes` are those of its pod.
    pub fn add<'m>(&mut self, container: &str, mounts: impl IntoIterator<Item = &'m Mount>, volumes: &[Volume]) {
        for mount in mounts {
            let is_persistent = volumes.iter().any(|volume| volume.name() == mount.volume() && outlives_pod(volume));
            if is_persistent || !mount.is_read_only() {
                // The kubelet takes a relative path from the root.
                let path = format!("/{}", mount.path().trim_matches('/'));
                self.0.push(Mounted { container: container.to_owned(), path, is_persistent });
            }
        }
    }

    /// The paths of a container's persistent mounts.
    #[must_use]
    pub fn persistent(&self, container: &str) -> Vec<&str> {
        let mounts = self.0.iter().filter(|mount| mount.container == container && mount.is_persistent);
        mounts.map(|mount| mount.path.as_str()).collect()
    }

    /// The name and the value of [`VARIABLE`] for a container.
    #[must_use]
    pub fn variable(&self, container: &str) -> (String, String) {
        (VARIABLE.to_owned(), self.persistent(container).join("\n"))
    }

    /// Whether the nearest mount above a folder is persistent. `None` if there is no such mount.
    #[must_use]
    pub fn keeps(&self, container: &str, folder: &Path) -> Option<bool> {
        let above = self.0.iter().filter(|mount| mount.container == container && folder.starts_with(&mount.path));
        above.max_by_key(|mount| mount.path.len()).map(|mount| mount.is_persistent)
    }

    /// Says which of these folders is lost with the pod, although the container has a persistent mount.
    pub fn folder_outside<'f>(&self, container: &str, mut folders: impl Iterator<Item = &'f Path>) -> Option<String> {
        let mounts = self.persistent(container);
        let outside = folders.find(|folder| !mounts.is_empty() && self.keeps(container, folder) != Some(true))?;
        Some(format!(
            "The folder {} is on no PVC, so its data is lost with the pod. Move it to the volume at {}, or correct `inspect`.",
            outside.display(),
            mounts.join(" or ")
        ))
    }
}
