//! When a base backup is due, and which snapshots of an archive are merged or deleted.

use std::collections::BTreeSet;

use guardian_ledger::backup_steps::MERGE;
use guardian_ledger::{State, TaskRun};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::chain::{Archive, Chain};
use super::entry::{Base, Log, Needs};
use super::recovery::Piece;

/// Dumps may be made every hour, but base backups are made at most daily.
const SHORTEST_PAUSE: SignedDuration = SignedDuration::from_hours(12);
/// A weekly base backup is made at the first scheduled time after this, so that it keeps its day although it ends later than it begins.
const NEARLY_A_WEEK: SignedDuration = SignedDuration::from_hours(7 * 24 - 12);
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

/// When a CronJob makes base backups. After a gap in the log, it makes one at once.
#[derive(Clone, Copy, Debug)]
pub struct BaseSchedule<'a> {
    /// The cron expression of the dumps, with its time zone.
    pub times: &'a str,
    /// Whether these times are skipped until the last base backup is a week old, or the log since then has outgrown it.
    pub is_weekly: bool,
}

impl BaseSchedule<'_> {
    /// Whether the log is merged although no base backup is due. Like daily base backups, that is tried at most every 12 hours.
    #[must_use]
    pub fn is_merge_due(&self, state: &State, now: Timestamp) -> bool {
        self.is_weekly && state.backups.get(MERGE).is_none_or(|last| self.has_come(after(last.at, SHORTEST_PAUSE), now))
    }

    /// Whether one of the times lies between these two.
    fn has_come(&self, from: Timestamp, now: Timestamp) -> bool {
        let run = TaskRun { schedule: self.times.to_owned(), at: from, ..TaskRun::default() };
        from <= now && guardian_lifecycle::next_run(&run, from).is_none_or(|due| due <= now)
    }
}

fn after(time: Timestamp, pause: SignedDuration) -> Timestamp {
    time.saturating_add(pause).unwrap_or(Timestamp::MAX)
}

impl Archive {
    /// Whether the last log of an installation has no base backup, or the schedule asks for another one.
    #[must_use]
    pub fn is_base_due(&self, installation: &str, schedule: BaseSchedule<'_>, now: Timestamp) -> bool {
        let newest = self.present(installation).and_then(|(chain, log)| Some((chain, chain.bases_for(log).next_back()?)));
        newest.is_none_or(|(chain, base)| {
            let earliest = after(base.time, SHORTEST_PAUSE);
            let pays_off = self.outgrown(chain, base).unwrap_or(Timestamp::MAX).min(after(base.time, NEARLY_A_WEEK));
            schedule.has_come(if schedule.is_weekly { pays_off.max(earliest) } else { earliest }, now)
        })
    }

    /// The mark from which on the log after a base backup is larger than its files.
    fn outgrown(&self, chain: &Chain, base: &Base) -> Option<Timestamp> {
        let size = self.size_of(base);
        let mut later = chain.logs.iter().map(|(_, log)| log).filter(|log| log.mark.time > base.time);
        later.find(|log| log.end().saturating_sub(base.start) > size).map(|log| log.mark.time)
    }

    /// The logs of each finished day become one. A failover and a gap each begin another, because the last mark before them is needed.
    /// Logs that an earlier guardian has stored without checks stay apart from the others.
    #[must_use]
    pub fn merges(&self, installation: &str, now: Timestamp) -> Vec<Merge> {
        let mut merges = Vec::new();
        for chain in self.chains_of(installation) {
            let kind = |log: &Log| (day(log.mark.time), log.mark.lineage.timeline, chain.reach(log), log.mark.tail.is_some());
            let groups = chain.logs.chunk_by(|(_, one), (_, next)| kind(one) == kind(next));
            let finished = groups.filter(|logs| logs.iter().all(|(_, log)| day(log.mark.time) < day(now)));
            merges.extend(finished.filter_map(|logs| merge(chain, logs)));
        }
        merges
    }

    /// The IDs of the snapshots that no moment of the last `days` needs. Nothing expires while the database may have lost data, or
    /// while its window does not grow, and nothing of another installation ever does.
    #[must_use]
    pub fn expired(&self, installation: &str, days: u16, state: &State) -> Vec<String> {
        let Some(window) = self.growing_window(installation).ok().filter(|_| !state.doubts_data()) else { return Vec::new() };
        let before = |time: SignedDuration| window.to.saturating_sub(time).unwrap_or(Timestamp::MIN);
        let oldest_moment = before(SignedDuration::from_hours(24 * i64::from(days)));
        let mut expired = self.abandoned_files(installation, before(ABANDONED));
        // A user may still try the moments that a failed proof has taken out of the window, so they keep what they need.
        for (history, trusted) in &self.without_failed_replays().chains {
            if let Some(chain) = self.chains.get(history).filter(|_| history.installation == installation) {
                expired.extend(self.older_than(chain, trusted.kept_for(oldest_moment)));
            }
        }
        expired
    }

    /// The IDs of the snapshots of a history that lie before what is kept.
    fn older_than(&self, chain: &Chain, kept: Kept) -> Vec<String> {
        let is_old = |log: &Log| log.mark.time < kept.time && log.mark.segment < kept.position / log.history.segment_size;
        let logs = chain.logs.iter().chain(&chain.rescued).filter(|(_, log)| is_old(log)).map(|(id, _)| id);
        let bases = chain.bases.iter().filter(|(_, base)| base.time < kept.time);
        let bases = bases.flat_map(|(description, base)| [Some(description), self.files_of(base)]).flatten();
        let failures = chain.failed_replays.iter().filter(|(_, failed)| failed.to < kept.time).map(|(id, _)| id);
        logs.chain(bases).chain(failures).cloned().collect()
    }

    /// The IDs of the files of base backups that were interrupted before this time, and so have no description.
    fn abandoned_files(&self, installation: &str, before: Timestamp) -> Vec<String> {
        let bases = self.chains.values().flat_map(|chain| &chain.bases);
        let described: BTreeSet<&String> = bases.map(|(_, base)| &base.tree).collect();
        let old = self.files.iter().filter(|(files, of)| of == installation && files.time < before);
        old.filter(|(files, _)| !described.contains(&files.tree)).map(|(files, _)| files.id.clone()).collect()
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

/// The time and the position in the log from which on everything of a history is kept.
#[derive(Clone, Copy)]
struct Kept {
    time: Timestamp,
    position: u64,
}

impl Chain {
    /// What the moments from `oldest_moment` on need.
    fn kept_for(&self, oldest_moment: Timestamp) -> Kept {
        let recent_logs = self.logs.iter().map(|(_, log)| log).filter(|log| log.mark.time >= oldest_moment);
        let needed_bases = recent_logs.filter_map(|log| self.first_needed_base(log, oldest_moment));
        let nothing_older = Kept { time: oldest_moment, position: u64::MAX };
        needed_bases
            .fold(nothing_older, |kept, base| Kept { time: kept.time.min(base.time), position: kept.position.min(base.start) })
    }

    /// The base backup from which the oldest moment is restored on the way to this log, or else the first one after that moment.
    fn first_needed_base<'c>(&'c self, log: &'c Log, oldest_moment: Timestamp) -> Option<&'c Base> {
        self.bases_for(log).rfind(|base| base.time <= oldest_moment).or_else(|| self.bases_for(log).next())
    }
}

fn day(time: Timestamp) -> Date {
    time.to_zoned(TimeZone::UTC).date()
}

/// One log in place of several. It takes the longest copy of its last segment, so that it overwrites no longer one if a user unpacks
/// the snapshots in the order in which they were stored.
fn merge(chain: &Chain, logs: &[(String, Log)]) -> Option<Merge> {
    let [(_, first), .., (_, last)] = logs else { return None };
    let segments: BTreeSet<_> = logs.iter().flat_map(|(_, log)| log.segments()).collect();
    let needs = logs.iter().map(|(_, log)| log.needs).fold(Needs::default(), Needs::and);
    Some(Merge {
        pieces: chain.pieces(segments.iter().copied(), last.end())?,
        log: Log { needs, gap: first.gap.clone(), ..Log::of(last.history.clone(), segments, last.mark.clone()) },
        replaced: logs.iter().map(|(id, _)| id.clone()).collect(),
    })
}
