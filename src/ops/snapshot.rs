//! Asks the controller for a snapshot of a StatefulSet's volumes, and waits for it.

use guardian_ledger::{Ledger, Snapshot};
use guardian_lifecycle::request::snapshot;
use guardian_lifecycle::snapshot::cuts;

use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// A snapshot that can be requested.
pub(crate) struct Plan {
    request: Snapshot,
    /// The same snapshot with the VolumeSnapshots that it would have.
    pub(crate) preview: Snapshot,
    /// Whether the policy stops writes meanwhile.
    pub(crate) freezes: bool,
}

/// Plans a snapshot of these pods, or of all pods if none is named.
pub(crate) async fn plan(set: &Set, pods: &[String], class: Option<&str>) -> Result<Plan, Failure> {
    let view = set.observe().await?;
    let freezes = set.policy(&view).await?.hooks.freeze.is_some();
    let mut by = set.requester().await;
    by.now = by.now.saturating_add(set.cluster.ahead().await)?;
    let request = snapshot::plan(view.observed(), pods, class, &by).map_err(Failure::usage)?;
    let cuts = request.left.iter().flat_map(|ordinal| cuts(view.observed(), &request, *ordinal)).collect();
    Ok(Plan { preview: Snapshot { cuts, ..request.clone() }, request, freezes })
}

/// Writes the request into the ledger, unless another snapshot is in progress.
pub(crate) async fn request(set: &Set, plan: &Plan) -> Result<(), Failure> {
    let write = |ledger: &mut Ledger| {
        if let Some(other) = ledger.state.snapshot.as_ref().filter(|other| other.is_open()) {
            let status = format!("`guardian status -n {} {}` shows how far it is", set.namespace, set.name());
            return Err(format!("snapshot {} is still in progress: {status}", other.name).into());
        }
        ledger.state.snapshot = Some(plan.request.clone());
        Ok(())
    };
    set.change_ledger(write).await.map(drop)
}

/// Waits until the snapshot with this name has ended, and says what it waits for.
pub(crate) async fn until_ended(set: &Set, name: &str) -> Result<Snapshot, Failure> {
    let look = async || {
        let state = set.ledger().await?.state;
        match state.snapshot.as_ref().filter(|snapshot| snapshot.name == name) {
            None => Err(format!("snapshot {name} was replaced by another one before it was over").into()),
            Some(open) if open.is_open() => Ok(Found::Pending(snapshot::obstacle(&state))),
            Some(ended) => Ok(Found::Done(ended.clone())),
        }
    };
    wait::follow(|why| say!("{why}"), look).await
}
