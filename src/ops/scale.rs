//! Shuts a StatefulSet down, and starts it again.

use guardian_cluster::managers;
use guardian_ledger::exclusion::Operation;
use guardian_lifecycle::request::start::Start;
use guardian_lifecycle::request::{shutdown, wanted_replicas};
use guardian_objects::retention::{WHEN_SCALED, deletes_claims};
use guardian_objects::{StatefulSet, names};
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// Requests a number of replicas, unless the number has changed since the handle was made.
pub(crate) async fn scale(set: &Set, to: u32) -> Result<(), Failure> {
    let name = set.name();
    let from = set.object.replicas();
    let sets = set.cluster.api_for::<StatefulSet>(&set.namespace);
    // In a Scale, the API server leaves a zero out.
    let present = if from == 0 { json!({}) } else { json!({"replicas": from}) };
    let operations = json!([
        {"op": "test", "path": "/spec", "value": present},
        {"op": "replace", "path": "/spec", "value": {"replicas": to}},
    ]);
    let patch = Patch::<()>::Json(serde_json::from_value(operations)?);
    let params = PatchParams { dry_run: set.is_dry_run, ..PatchParams::default() };
    let before = if set.is_dry_run { None } else { sets.get_metadata(name).await.ok() };
    call(format!("scale the StatefulSet {name} in {}", set.namespace), sets.patch_scale(name, &params, &patch)).await?;
    // Otherwise the next server-side apply with another number of replicas would be refused. A user who may only scale cannot give the field back.
    if let Some(before) = before
        && let Ok(changed) = sets.get_metadata(name).await
    {
        drop(managers::restore(&sets, &changed.metadata, managers::others(&before.metadata)).await);
    }
    Ok(())
}

/// Requests zero replicas with the annotation that lets Kubernetes delete the PVCs. Afterwards, the StatefulSet is protected again.
pub(crate) async fn to_zero_despite_loss(set: &Set) -> Result<(), Failure> {
    if !deletes_claims(&set.object, WHEN_SCALED) || set.object.annotation(names::ALLOW_DELETION).is_some() {
        return scale(set, 0).await;
    }
    if set.is_dry_run {
        return Ok(());
    }
    let annotate =
        async |value: Option<&str>| set.merge(&json!({"metadata": {"annotations": {(names::ALLOW_DELETION): value}}})).await;
    annotate(Some("true")).await?;
    let scaled = scale(set, 0).await;
    annotate(None).await?;
    scaled
}

/// Fails if a shutdown would end another operation halfway.
pub(crate) async fn require_no_other_operation(set: &Set) -> Result<(), Failure> {
    let admitted = set.look_ahead(Operation::Shutdown).await;
    Ok(admitted.map_err(|why| format!("nothing was shut down, because {why}. To go on anyway, add --accept-data-loss"))?)
}

/// Why the StatefulSet would not have its data after a shutdown.
pub(crate) async fn lost_data(set: &Set) -> Option<String> {
    // Not every user may read PVCs.
    shutdown::lost_data(&set.object, &set.cluster.claims(&set.namespace).await.unwrap_or_default())
}

/// Records that the shutdown goes on without its hook, as soon as the controller has begun with it.
pub(crate) async fn skip_shutdown_hook(set: &Set) -> Result<(), Failure> {
    let by = set.requester().await;
    let look = async || {
        let set = set.reread().await?;
        if set.object.replicas() == 0 || set.change_ledger(|ledger| Ok(shutdown::skip_hook(ledger, &by))).await?.1 {
            return Ok(Found::Done(()));
        }
        Ok(Found::Pending("waiting for the guardian's controller: `guardian check` says whether it runs".to_owned()))
    };
    wait::follow(|why| say!("{why}"), look).await
}

/// Waits until all pods have stopped. Returns whether `guardian start` will not know the number of replicas, because no policy guards the StatefulSet.
pub(crate) async fn until_shut_down(set: &Set, report: impl FnMut(&str)) -> Result<bool, Failure> {
    let mut watch = shutdown::Watch::since(&set.object);
    let stopped = set.follow(report, |current, state| watch.progress(current, state)).await?;
    if set.object.replicas() > 0 {
        set.require_lasting(|now| (now.replicas() > 0).then(|| shutdown::taken_back(now))).await?;
    }
    Ok(set.ledger().await.is_ok_and(|ledger| wanted_replicas(&stopped, &ledger.state).is_none()))
}

/// The start of the StatefulSet without these pods. `None` if it is unknown how many replicas it had.
pub(crate) async fn plan_start(set: &Set, without: &[String]) -> Result<Option<Start>, Failure> {
    let state = set.ledger().await?.state;
    let plan = |replicas| Start::plan(&set.object, &state, replicas, without).map_err(Failure::usage);
    wanted_replicas(&set.object, &state).map(plan).transpose()
}

/// Records that the cluster does not wait for some pods.
pub(crate) async fn leave_out(set: &Set, start: &Start) -> Result<(), Failure> {
    let by = set.requester().await;
    set.note(|ledger| start.leave_out(ledger, set.name(), &by)).await.map(drop)
}

/// Waits until the pods are ready, and returns their number.
pub(crate) async fn until_started(set: &Set, start: &Start, report: impl FnMut(&str)) -> Result<u32, Failure> {
    let started: StatefulSet = set.follow(report, |current, state| start.progress(current, state)).await?;
    if start.replicas > set.object.replicas() {
        set.require_lasting(|now| start.undone(now)).await?;
    }
    Ok(start.expected(&started))
}
