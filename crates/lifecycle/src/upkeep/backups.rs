//! Keeps the ledger's records of backups in step with the cluster. The backups themselves run in the user's CronJobs.

use guardian_ledger::Fingerprint;

use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View};

/// Records an announced schedule, and forgets a failed load once all of its volumes have been replaced.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let announced = view.observed.announcement.as_ref().filter(|new| view.ledger.announced != Some(new.digest()));
    let announced = announced.map(|announcement| Change::Announced { announcement: announcement.clone(), at: view.now });
    let present = || view.observed.volumes.values().map(|volume| Fingerprint::short(&volume.uid));
    let is_gone = |into: &Fingerprint| {
        let all_exist = !into.volumes.is_empty() && present().count() >= view.observed.set.ordinals.len().max(1);
        all_exist && !present().any(|volume| into.volumes.contains(&volume))
    };
    let forgotten = view.ledger.failed_load().filter(|load| is_gone(&load.into)).map(|_| Change::LoadForgotten);
    decision.steps.extend(announced.into_iter().chain(forgotten).map(|change| Step::Note { change, record: None }));
}
