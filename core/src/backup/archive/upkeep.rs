//! When a base backup is due, and which snapshots of an archive are merged or deleted.

use std::collections::BTreeSet;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::chain::{Archive, Chain, Piece, pieces};
use super::entry::Log;
use crate::ledger::{State, TaskRun};

/// Dumps may be made every hour, but base backups are made at most daily.
const SHORTEST_PAUSE: SignedDuration = SignedDuration::from_hours(12);
/// After this time, the files of a base backup get no description any more.
const ABANDONED: SignedDuration = SignedDuration::from_hours(7 * 24);

/// One snapshot that replaces several, so that restic can still list the repository in seconds.
#[derive(Clone, Debug)]
pub struct Merge {
    /// Its description.
    pub log: Log,
    /// Where its segments are now.
    pub pieces: Vec<Piece>,
    /// The IDs of the snapshots that it replaces.
    pub replaced: Vec<String>,
}

impl Archive {
    /// Whether the last log of an installation has no base backup, or `schedule` has been due since that was made.
    #[must_use]
    pub fn is_base_due(&self, installation: &str, schedule: &str, now: Timestamp) -> bool {
        let newest = self.present(installation).and_then(|(chain, log)| chain.bases_for(log).next_back());
        newest.is_none_or(|base| {
            let from = base.time.saturating_add(SHORTEST_PAUSE).unwrap_or(now);
            let run = TaskRun { schedule: schedule.to_owned(), at: from, ..TaskRun::default() };
            from <= now && run.next(from).is_none_or(|due| due <= now)
        })
    }

    /// The logs of each finished day become one. A failover and a gap each begin another, because the last mark before them is needed.
    #[must_use]
    pub fn merges(&self, installation: &str, now: Timestamp) -> Vec<Merge> {
        let day = |time: Timestamp| time.to_zoned(TimeZone::UTC).date();
        let mut merges = Vec::new();
        for chain in self.chains_of(installation) {
            let kind = |log: &Log| (day(log.mark.time), log.mark.lineage.timeline, chain.reach(log));
            for group in chain.logs.chunk_by(|(_, one), (_, next)| kind(one) == kind(next)) {
                let [_, .., (_, last)] = group else { continue };
                let segments: BTreeSet<_> = group.iter().flat_map(|(_, log)| log.segments()).collect();
                if let Some(pieces) = pieces(group, segments.iter().copied()).filter(|_| day(last.mark.time) < day(now)) {
                    let log = Log::of(last.history.clone(), segments, last.mark.clone());
                    merges.push(Merge { log, pieces, replaced: group.iter().map(|(id, _)| id.clone()).collect() });
                }
            }
        }
        merges
    }

    /// The IDs of the snapshots that no moment of the last `days` needs. Nothing expires while the database may have lost data, or
    /// while its window does not grow, and nothing of another installation ever does.
    #[must_use]
    pub fn expired(&self, installation: &str, days: u16, state: &State) -> Vec<String> {
        let is_in_doubt = state.content.suspicion.is_some() || state.content.incomplete.is_some() || state.data.loss.is_some();
        let Some(window) = self.growing_window(installation).ok().filter(|_| !is_in_doubt) else { return Vec::new() };
        let before = |time: SignedDuration| window.to.saturating_sub(time).unwrap_or(Timestamp::MIN);
        let (oldest, mut expired) = (before(SignedDuration::from_hours(24 * i64::from(days))), Vec::new());
        for chain in self.chains_of(installation) {
            let recent = || chain.logs.iter().map(|(_, log)| log).filter(|log| log.mark.time >= oldest);
            let needed = recent()
                .filter_map(|log| chain.bases_for(log).rfind(|base| base.time <= oldest).or_else(|| chain.bases_for(log).next()));
            let (mut time, mut start) = (oldest, u64::MAX);
            needed.for_each(|base| (time, start) = (time.min(base.time), start.min(base.start)));
            let is_old = |log: &Log| log.mark.time < time && log.mark.segment < start / log.history.segment_size;
            expired.extend(chain.logs.iter().filter(|(_, log)| is_old(log)).map(|(id, _)| id.clone()));
            let bases = chain.bases.iter().filter(|(_, base)| base.time < time);
            expired.extend(bases.flat_map(|(id, base)| [Some(id), self.files_of(base)]).flatten().cloned());
        }
        let described: BTreeSet<&String> =
            self.chains.values().flat_map(|chain| &chain.bases).map(|(_, base)| &base.tree).collect();
        let own = self.files.iter().filter(|(files, of)| of == installation && files.time < before(ABANDONED));
        expired.extend(own.filter(|(files, _)| !described.contains(&files.tree)).map(|(files, _)| files.id.clone()));
        expired
    }

    /// The ID of the tree of a base backup's files, by the beginning of their snapshot's ID.
    #[must_use]
    pub fn tree_of(&self, id: &str) -> Option<&String> {
        self.files.iter().find(|(files, _)| files.id.starts_with(id)).map(|(files, _)| &files.tree)
    }

    fn chains_of(&self, installation: &str) -> impl Iterator<Item = &Chain> {
        self.chains.iter().filter(move |(history, _)| history.installation == installation).map(|(_, chain)| chain)
    }
}
