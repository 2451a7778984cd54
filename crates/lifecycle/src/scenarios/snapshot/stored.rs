//! Decides from the VolumeSnapshots that exist whether the latest snapshot is ready to use, and which older ones `keep` removes.

use std::collections::BTreeMap;

use guardian_ledger::{Ledger, Record, Snapshot, State, Verdict};
use guardian_policy::Policy;
use jiff::{SignedDuration, Timestamp};

/// How long a VolumeSnapshot may report an error. The snapshot controller retries, and many errors pass.
const ERROR_LIMIT: SignedDuration = SignedDuration::from_mins(10);
/// How long a storage system may take to copy a snapshot to where it is kept.
const UPLOAD_LIMIT: SignedDuration = SignedDuration::from_hours(24);

/// A VolumeSnapshot of the StatefulSet that is not being deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// Its name.
    pub name: String,
    /// The snapshot to which it belongs.
    pub snapshot: String,
    /// The [series](Snapshot::series) of that snapshot.
    pub series: Option<String>,
    /// How many VolumeSnapshots that snapshot had when it succeeded. `None` if it has not succeeded.
    pub complete: Option<usize>,
    /// The VolumeGroupSnapshot that owns it.
    pub group: Option<String>,
    /// Whether it has `status.creationTime`: the storage system has taken it, and may still be uploading it.
    pub is_taken: bool,
    /// `status.readyToUse`.
    pub is_ready: bool,
    /// `status.error.message`.
    pub error: Option<String>,
    /// `status.error.time`.
    pub error_since: Option<Timestamp>,
}

/// The snapshot as it ends: complete, or with the problems of its volumes. `None` as long as it has to wait for them.
#[must_use]
pub fn ended(snapshot: &Snapshot, stored: &[Stored], now: Timestamp) -> Option<Snapshot> {
    let since = snapshot.pending?;
    let mut ended = Snapshot { pending: None, ..snapshot.clone() };
    let mut waits = false;
    for cut in &mut ended.cuts {
        cut.problem = match stored.iter().find(|found| found.name == cut.name) {
            None => Some("its VolumeSnapshot was deleted".to_owned()),
            Some(found) if found.is_ready => None,
            // An error that has passed stays in the status until the upload has ended.
            Some(Stored { error: Some(error), error_since, is_taken: false, .. })
                if now.duration_since(error_since.unwrap_or(since)) > ERROR_LIMIT =>
            {
                Some(format!("its VolumeSnapshot is not ready to use: {error}"))
            }
            Some(Stored { error, .. }) if now.duration_since(since) > UPLOAD_LIMIT => {
                let error = error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
                Some(format!("its VolumeSnapshot was not ready to use within 24 hours{error}"))
            }
            Some(_) => {
                waits = true;
                None
            }
        };
    }
    (!waits || !ended.is_complete()).then_some(ended)
}

/// The VolumeSnapshots to delete now that `latest` has ended: those of its series that are older than the good snapshots which the policy
/// keeps. A snapshot is good if it has succeeded, and all of its VolumeSnapshots are still ready to use. While the data is in
/// doubt, the newer snapshots may lack it, so none is deleted.
#[must_use]
pub fn expired<'s>(policy: &Policy, state: &State, latest: &Snapshot, stored: &'s [Stored]) -> Vec<&'s Stored> {
    let keep = match &latest.task {
        Some(task) => policy.tasks.get(task).and_then(|task| task.keep),
        None => latest.revision.as_ref().and(policy.update.as_ref()).and_then(|update| update.keep),
    };
    let Some(keep) = keep.filter(|_| latest.is_complete() && !state.doubts_data()) else { return Vec::new() };
    // The names of snapshots are times, so they sort by age.
    let mut earlier: BTreeMap<&str, Vec<&Stored>> = BTreeMap::new();
    for found in stored.iter().filter(|found| found.series.as_deref() == latest.series() && found.snapshot < latest.name) {
        earlier.entry(&found.snapshot).or_default().push(found);
    }
    let (mut kept, mut expired) = (1, Vec::new());
    for volumes in earlier.into_values().rev() {
        if kept >= keep {
            expired.extend(volumes);
        } else if volumes.iter().all(|volume| volume.is_ready && volume.complete == Some(volumes.len())) {
            kept += 1;
        }
    }
    expired
}

/// Writes the end of a snapshot to the ledger, and returns its record. `pruning` says what has become of older snapshots.
pub fn record(ledger: &mut Ledger, snapshot: &Snapshot, pruning: Option<&str>, now: Timestamp) -> Record {
    let (verdict, result) = match snapshot.first_problem() {
        None => (Verdict::Succeeded, "is ready to use".to_owned()),
        Some(problem) => (Verdict::Failed, format!("has failed: {problem}")),
    };
    let pruning = pruning.map(|pruning| format!("; {pruning}")).unwrap_or_default();
    let message = format!("{}: snapshot {} {result}{pruning}", snapshot.why, snapshot.name);
    let record = Record::new("snapshot", &snapshot.reason(), verdict, message, now).of(format!("snapshot-{}", snapshot.name));
    ledger.state.snapshot(snapshot, now);
    ledger.record(&record);
    record
}

#[cfg(test)]
mod tests {
    use guardian_ledger::{DataLoss, Load, Suspicion, VolumeSnapshot};

    use super::*;
    use crate::tests::example::policy_of;

    fn taken(name: &str) -> Snapshot {
        let cuts = vec![VolumeSnapshot { at: Some(Timestamp::UNIX_EPOCH), ..VolumeSnapshot::default() }];
        Snapshot { name: name.to_owned(), task: Some("backup".to_owned()), cuts, ..Snapshot::default() }
    }

    #[test]
    fn no_snapshot_expires_while_the_data_is_in_doubt() {
        let policy = policy_of("tasks: {backup: {snapshot: true, schedule: '0 3 * * *', keep: 1}}");
        let stored = [Stored { snapshot: "1".to_owned(), series: Some("backup".to_owned()), ..Stored::default() }];
        let [sound, mut lost, mut suspect, mut half_loaded] = [(); 4].map(|()| State::default());
        lost.data.loss = Some(DataLoss::default());
        suspect.content.suspicion = Some(Suspicion::default());
        half_loaded.content.incomplete = Some(Load::default());
        let deleted = [sound, lost, suspect, half_loaded].map(|state| expired(&policy, &state, &taken("2"), &stored).len());
        assert_eq!(deleted, [1, 0, 0, 0]);
    }

    #[test]
    fn the_advice_names_the_last_snapshot_from_before_the_loss() {
        let mut state = State::default();
        state.snapshot(&taken("before"), Timestamp::UNIX_EPOCH);
        state.data.loss = Some(DataLoss::default());
        state.snapshot(&taken("after"), Timestamp::UNIX_EPOCH);
        let advice = state.advice_for_lost_data("shop", "db").unwrap();
        assert!(advice.contains("restore snapshot -n shop db --from before") && !advice.contains("no backup"), "{advice}");
    }
}
