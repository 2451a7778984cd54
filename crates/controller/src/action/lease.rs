//! Changes to the Leases of evictions and scale-ins that wait.

use guardian_cluster::{ApiError, call, if_unchanged};
use guardian_lifecycle::HandOver;
use guardian_objects::names;
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};

/// Deletes the Lease of a request that does not wait any more, unless it has changed. One that was recreated in the meantime stays.
pub(super) async fn end(leases: &Api<Lease>, lease: &str, (uid, version): (&str, &str)) -> Result<(), ApiError> {
    let unchanged = if_unchanged(Some(uid.to_owned()), Some(version.to_owned()));
    call("delete the Lease of a hand-over", leases.delete(lease, &unchanged)).await.map(drop)
}

/// Writes into the Lease of a hand-over why it has not succeeded yet, unless the Lease changes at the same time. The webhook tells it to the client that evicts
/// the pod.
pub(super) async fn tell_setback(leases: &Api<Lease>, hand_over: &HandOver, setback: String) -> Result<(), ApiError> {
    let found = call("read the Lease of a hand-over", leases.get_opt(&hand_over.lease)).await?;
    let Some(mut lease) = found.filter(|lease| lease.uid().as_ref() == Some(&hand_over.uid)) else { return Ok(()) };
    lease.annotations_mut().insert(names::SWITCHOVER.to_owned(), setback);
    let what = "write the Lease of a hand-over";
    call(what, leases.replace(&hand_over.lease, &PostParams::default(), &lease)).await.map(drop)
}
