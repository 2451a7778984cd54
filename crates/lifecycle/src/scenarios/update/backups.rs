//! An update waits for a running dump or load, and for the snapshot that `update.snapshot` asks for.

use guardian_ledger::Snapshot;
use guardian_ledger::names::{DUMP, LOAD};
use guardian_policy::reason;
use jiff::SignedDuration;

use crate::driver::change::Change;
use crate::driver::view::{Next, View, later, note};

/// The time from one attempt at the snapshot to the next. Each attempt freezes the data, and may leave VolumeSnapshots behind.
const RETRY: SignedDuration = SignedDuration::from_hours(1);

/// What has to happen before a pod that works is replaced.
pub(super) fn come_first(view: &View<'_>) -> Option<Next> {
    running_task(view).or_else(|| snapshot(view))
}

/// The other pods wait, too: the pod of the task may replicate from them, or may have to become the primary.
fn running_task(view: &View<'_>) -> Option<Next> {
    let run = view.ledger.runs.values().find(|run| [DUMP, LOAD].contains(&run.hook.as_str()))?;
    let task = if run.hook == DUMP { "dump" } else { "restore" };
    let why = format!("the update waits for the {task} that has been running in pod {} since {}", run.pod, run.claimed);
    Some(Next::hold(reason::WaitReason::HeldBy, why))
}

fn snapshot(view: &View<'_>) -> Option<Next> {
    let set = &view.observed.set;
    let revision = set.revision.as_ref()?;
    if !view.updates()?.snapshot || set.claims.is_empty() || view.ledger.snapshotted_for.as_ref() == Some(revision) {
        return None;
    }
    if let Some(latest) = &view.ledger.snapshot {
        if latest.is_open() {
            return Some(Next::hold(
                reason::WaitReason::HeldBy,
                format!("the update waits until snapshot {} is ready to use", latest.name),
            ));
        }
        if let Some(problem) = latest.first_problem().filter(|_| latest.revision.as_ref() == Some(revision))
            && let Some(until) =
                Some(later(latest.asked, RETRY)).filter(|until| view.now < *until && !view.is_far_ahead(latest.asked))
        {
            let why = format!(
                "the update waits, because its snapshot has failed ({problem}). It is tried again at {until}. To update without a snapshot, \
                 remove `update.snapshot` from the policy"
            );
            return Some(Next::Hold { until: Some(until), reason: reason::WaitReason::UpdateWaits, why });
        }
        if latest.name == Snapshot::name_at(view.now) {
            return Some(Next::Wait { until: later(view.now, SignedDuration::from_secs(1)) });
        }
    }
    let snapshot = Snapshot {
        name: Snapshot::name_at(view.now),
        asked: view.now,
        why: format!("before the update to revision {revision}"),
        revision: Some(revision.clone()),
        left: set.ordinals.clone().collect(),
        ..Snapshot::default()
    };
    Some(note(Change::SnapshotForUpdate(Some(Box::new(snapshot))), None))
}

/// Once the template has changed again, another update to the same revision needs a new snapshot.
pub(super) fn forget_old_snapshot(view: &View<'_>) -> Option<Next> {
    let is_old = view.ledger.snapshotted_for.as_ref()? != view.observed.set.revision.as_ref()?;
    is_old.then(|| note(Change::SnapshotForUpdate(None), None))
}
