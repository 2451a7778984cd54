//! Whether the volume of a PVC is a new one.

use kube::api::ObjectMeta;

/// Annotation of a PVC for which Kubernetes has chosen the PersistentVolume.
pub const BOUND_BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";

/// Whether the PersistentVolume with this name existed before its PVC: it was provisioned for another PVC, whose UID it has in its name, or a user has
/// named it in this one.
pub fn is_reused(claim: &ObjectMeta, volume: &str) -> bool {
    let is_of_another = |uid: &str| uid.len() == 36 && claim.uid.as_deref() != Some(uid);
    let is_chosen = || !claim.annotations.as_ref().is_some_and(|all| all.contains_key(BOUND_BY_CONTROLLER));
    !volume.is_empty() && (volume.strip_prefix("pvc-").is_some_and(is_of_another) || is_chosen())
}
