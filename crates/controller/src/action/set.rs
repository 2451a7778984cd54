//! Changes to a StatefulSet and its PVCs.

use std::collections::BTreeMap;

use guardian_cluster::{ApiError, call, marks};
use guardian_lifecycle::{Disk, Observed, Volume};
use guardian_objects::quantity;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;

/// Writes into its annotations how its update stands, and removes those with `None`. The request goes to `status`, which includes the metadata: so the
/// controller needs no right to change templates, the webhooks are not called, and the generation stays. The UID is a precondition.
pub(super) async fn announce(
    client: &Client,
    observed: &Observed,
    annotations: &BTreeMap<&'static str, Option<String>>,
) -> Result<(), ApiError> {
    let sets: Api<StatefulSet> = Api::namespaced(client.clone(), &observed.namespace);
    let patch = Patch::Merge(json!({"metadata": {"uid": observed.set.uid, "annotations": annotations}}));
    let params = PatchParams::default();
    let announced = sets.patch_status(&observed.set.name, &params, &patch);
    call("annotate the StatefulSet with the state of its update", announced).await.map(drop)
}

/// Lowers its replicas to `to`, once the hook of the scale-in or shutdown has succeeded, if the number is still `from` and the UID is the same. Other changes do
/// not matter. The webhook lets the field stay with its managers. Changes nothing if the request has been taken back, which the watch may not have reported yet.
pub(super) async fn lower(
    client: &Client,
    leases: &Api<Lease>,
    observed: &Observed,
    (from, to): (usize, usize),
) -> Result<(), ApiError> {
    let Some(asked) = &observed.scale_in else { return Ok(()) };
    let stored = call("read the Lease of the scale-in", leases.get_metadata_opt(&asked.lease)).await?;
    if stored.and_then(|lease| lease.metadata.uid).as_ref() != Some(&asked.uid) {
        return Ok(());
    }
    let sets: Api<StatefulSet> = Api::namespaced(client.clone(), &observed.namespace);
    let operations = json!([
        {"op": "test", "path": "/metadata/uid", "value": observed.set.uid},
        {"op": "test", "path": "/spec/replicas", "value": from},
        {"op": "replace", "path": "/spec/replicas", "value": to},
    ]);
    let patch = Patch::<()>::Json(serde_json::from_value(operations).unwrap_or_default());
    call("scale in the StatefulSet", sets.patch_scale(&observed.set.name, &PatchParams::default(), &patch)).await.map(drop)
}

/// Marks a PVC as holding the data of a member. The UID is a precondition: if the PVC has been replaced, the API server answers with 409.
pub(super) async fn mark(client: &Client, observed: &Observed, volume: &Volume) -> Result<(), ApiError> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &observed.namespace);
    let mark = json!({"metadata": {"uid": volume.uid, "annotations": marks::annotations(&observed.set.name, &volume.uid)}});
    call("annotate the PVC", claims.patch_metadata(&volume.claim, &PatchParams::default(), &Patch::Merge(mark))).await.map(drop)
}

/// Raises the request of a PVC. Its version is a precondition, so that a request that somebody else has just raised is never lowered.
pub(super) async fn expand(client: &Client, observed: &Observed, disk: &Disk, bytes: u64) -> Result<(), ApiError> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &observed.namespace);
    let patch = Patch::Merge(json!({
        "metadata": {"uid": disk.uid, "resourceVersion": disk.version},
        "spec": {"resources": {"requests": {"storage": quantity::size(bytes)}}},
    }));
    call("expand the PVC", claims.patch_metadata(&disk.claim, &PatchParams::default(), &patch)).await.map(drop)
}
