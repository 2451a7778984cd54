//! Decides what an empty database is restored from, and refuses to guess.

#[cfg(test)]
mod tests;

use guardian_ledger::Fingerprint;
use jiff::{SignedDuration, Timestamp};

use crate::choice::{self, LATEST, Wanted};
use crate::postgres::Archive;
use crate::stored::{self, Backup, Hosts, Snapshot, Source};

/// A cluster that has stored nothing for this long has missed two runs of the write-ahead log.
const SILENCE: SignedDuration = SignedDuration::from_mins(10);

/// What the repository has for an empty database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stored {
    /// It has nothing, so this is the first installation.
    Nothing,
    /// The dump with this ID has the newest data.
    Dump(String),
    /// The archive of the StatefulSet with this UID has the newest data, up to this moment.
    Archive(String, Timestamp),
}

/// Chooses among the snapshots that `source` sees of the database `NAMESPACE/SET`.
///
/// # Errors
/// With a clause that says why a person has to choose, or why it is too early.
pub fn choose(snapshots: &[Snapshot], database: &str, source: &Source, now: Timestamp) -> Result<Stored, String> {
    let own = Vec::from_iter(snapshots.iter().filter(|snapshot| snapshot.is_of(database)).cloned());
    if own.is_empty() {
        return Ok(Stored::Nothing);
    }
    require_silence(&own, source, now)?;
    let backups = stored::backups(&own, &Hosts::of(database));
    let archive = Archive::of(&own).with_rescued_logs();
    let dump = latest(&backups)?;
    // The first tag of a dump is its installation.
    if !own.iter().any(|snapshot| snapshot.tag("source").is_some() && snapshot.has_tag(&dump.data.installation)) {
        return Err("its newest backups name no source, so they may be those of another cluster".to_owned());
    }
    // A log that cannot be replayed counts too, because the dump would lose its writes in silence.
    let whole = archive.without_failed_replays().with_rescued_logs();
    let Some((history, window)) = whole.windows().pop().filter(|(_, window)| window.to >= dump.data.time) else {
        return Ok(Stored::Dump(dump.id.clone()));
    };
    // A restore to a moment keeps the identity, so the log may be of a later installation than the dump.
    if dump.data.identity.as_ref() != Some(&history.identity) {
        return Err("its newest log is of other data than its newest dump".to_owned());
    }
    if archive.windows().pop().is_none_or(|(_, replayable)| replayable.to < window.to) {
        return Err("its newest log cannot be replayed".to_owned());
    }
    Ok(Stored::Archive(history.installation.clone(), window.to))
}

/// Within one cluster, the earlier StatefulSet of this name is certainly gone.
fn require_silence(snapshots: &[Snapshot], source: &Source, now: Timestamp) -> Result<(), String> {
    let is_foreign = |snapshot: &&Snapshot| snapshot.tag("cluster-id").is_some_and(|id| !id.is_empty() && id != source.cluster);
    let Some(last) = snapshots.iter().filter(is_foreign).map(|snapshot| snapshot.time).max() else { return Ok(()) };
    if now.duration_since(last) >= SILENCE {
        return Ok(());
    }
    Err(format!(
        "another cluster with the source `{}` has stored a backup of it at {last:.0}. If that cluster is gone, the restore begins {} \
         minutes after that. If this is a second cluster, give its repository another `source`",
        source.name,
        SILENCE.as_mins()
    ))
}

/// The newest dump also shows whether the archived data is the right one.
pub(crate) fn latest(backups: &[Backup]) -> Result<&Backup, String> {
    if backups.is_empty() {
        return Err("the repository has a part of a backup of it, but no dump".to_owned());
    }
    let wanted = Wanted { id: LATEST, of: "", target: &Fingerprint::default(), replaces: true, advised: None };
    choice::latest(backups, &wanted).map_err(str::to_owned)
}
