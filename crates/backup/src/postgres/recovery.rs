//! Which snapshots a restore, a proof or a search for transactions reads.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use guardian_ledger::{Fingerprint, Window};
use jiff::{SignedDuration, Timestamp};

use super::chain::{Archive, Chain};
use super::entry::{Base, Entry, FailedReplay, History, Log, Mark, Needs};
use super::replayable::Search;
use super::timeline::Segment;
use super::wal::Reader;

/// How long before a moment the reading of the log begins, so that it sees what the transactions of that moment have done.
const LEAD: SignedDuration = SignedDuration::from_mins(10);
/// A proof that begins within this time after a base backup may not have seen that yet, or may have a clock that is ahead.
const LISTED_AFTER: SignedDuration = SignedDuration::from_hours(1);

/// `latest` is ambiguous if other data was archived within this time before it.
const RECENT: SignedDuration = SignedDuration::from_hours(7 * 24);
/// Another installation that has stored log within this time may still be running.
const MEANWHILE: SignedDuration = SignedDuration::from_hours(1);

/// What a restore to one moment reads.
#[derive(Clone, Debug)]
pub struct Recovery {
    /// The moment.
    pub moment: Timestamp,
    /// The base backup.
    pub base: Base,
    /// The ID of the snapshot with its files.
    pub files: String,
    /// Their size, or 0 if restic has not recorded it.
    pub bytes: u64,
    /// The first mark from the moment on.
    pub mark: Mark,
    /// The log from the base backup to that mark.
    pub log: Stretch,
    /// The end of that log, in which the place to stop is searched.
    pub last_part: Stretch,
    /// The most that the server has needed meanwhile.
    pub needs: Needs,
}

/// Consecutive segments of one history.
#[derive(Clone, Debug)]
pub struct Stretch {
    /// Their history.
    pub history: History,
    /// The number of the first one.
    pub first: u64,
    /// The ID of a transaction of about that time.
    pub transaction: u64,
    /// Where they are.
    pub pieces: Vec<Piece>,
    /// The position before which the last record begins.
    end: u64,
}

/// Segments that follow one another, and are in the same snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The ID of the snapshot.
    pub id: String,
    /// The names of the segments.
    pub names: Vec<String>,
    /// The position up to which the last one is needed.
    pub end: u64,
}

impl Stretch {
    /// The most bytes that its records take.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.end.saturating_sub(self.first * self.history.segment_size)
    }

    /// A reader for its records.
    #[must_use]
    pub const fn reader(&self) -> Reader {
        Reader::new(self.first, self.history.segment_size).until(self.end)
    }
}

impl Recovery {
    /// The most bytes that the log takes on the volume during the replay. A segment can be there twice, and the server begins two more.
    /// Of a long log, it keeps only the end.
    #[must_use]
    pub fn room_for_log(&self) -> u64 {
        const KEPT: u64 = 320 << 20;
        let segments = self.mark.segment.saturating_sub(self.log.first) + 1;
        (2 * segments + 2).saturating_mul(self.log.history.segment_size).min(KEPT)
    }

    /// The search for the place to stop, which takes the records of [`Self::last_part`].
    #[must_use]
    pub const fn search(&self) -> Search {
        Search::new(self.moment, self.base.stop)
    }

    /// Tells this restore from one of other data.
    #[must_use]
    pub fn name(&self) -> String {
        let History { installation, epoch, .. } = &self.base.history;
        format!("{} {}.{epoch}", self.moment, Fingerprint::short(installation))
    }

    /// The record that the archive has failed in this replay.
    #[must_use]
    pub fn failed(&self) -> Entry {
        Entry::FailedReplay(FailedReplay { history: self.base.history.clone(), from: self.base.time, to: self.moment })
    }
}

impl Archive {
    /// Plans a restore to the database as it was at this moment. `installation` is the beginning of a UID, or empty.
    ///
    /// # Errors
    /// If no history has the moment, or several.
    pub fn recovery(&self, moment: Timestamp, installation: &str) -> Result<Recovery, String> {
        let windows = self.window_lines();
        let mut all = self.recoveries(moment, installation);
        match (all.next(), all.next()) {
            (Some(only), None) => Ok(only),
            (Some(_), _) => {
                Err(format!("several installations have a log for {moment}. Name one with --of-installation:{windows}"))
            }
            _ if self.without_failed_replays().with_rescued_logs().recoveries(moment, installation).next().is_some() => {
                Err(format!(
                    "a proof could not replay the log that {moment} needs, or that is damaged. To try it all the same, add --ignore-failed-proofs.{}{windows}",
                    if windows.is_empty() { "" } else { " The repository has:" }
                ))
            }
            _ if windows.is_empty() => {
                Err("the repository has no base backup with a log for this StatefulSet. If it had another name, use --of"
                    .to_owned())
            }
            _ => Err(format!("{moment} cannot be restored. The repository has:{windows}")),
        }
    }

    /// A line for each window, each of which begins with a line break.
    #[must_use]
    pub fn window_lines(&self) -> String {
        let line = |(history, window): &(&History, Window)| {
            format!("\n  {window} (installation {})", Fingerprint::short(&history.installation))
        };
        self.windows().iter().map(line).collect()
    }

    /// The moment up to which the log goes.
    ///
    /// # Errors
    /// If that cannot be restored, or if the user may mean other data, such as that from before a loss.
    pub fn latest(&self, installation: &str) -> Result<Timestamp, String> {
        let mut windows = self.windows();
        windows.retain(|(history, _)| history.installation.starts_with(installation));
        let all = self.without_failed_replays().with_rescued_logs();
        let end = all.chains_like(installation).filter_map(|chain| Some(chain.logs.last()?.1.mark.time)).max();
        let Some((newest, Window { to, .. })) = windows.pop() else {
            // The plan of that restore fails with the reason.
            return Ok(end.unwrap_or_default());
        };
        let is_rival = |(history, window): &(&History, Window)| {
            let ran_meanwhile = history.installation != newest.installation && to.duration_since(window.to) <= MEANWHILE;
            ran_meanwhile || history.identity != newest.identity && to.duration_since(window.to) <= RECENT
        };
        let why = if windows.iter().any(is_rival) {
            "the recent log is of several installations, or of different data"
        } else if end > Some(to) {
            "the newest log cannot be replayed"
        } else {
            return Ok(to);
        };
        Err(format!("`latest` is ambiguous, because {why}. Name a moment with --to-time:{}", self.window_lines()))
    }

    fn recoveries(&self, moment: Timestamp, installation: &str) -> impl Iterator<Item = Recovery> {
        self.chains_like(installation).filter_map(move |chain| {
            let mut later = chain.logs.iter().map(|(_, log)| log).filter(|log| log.mark.time >= moment);
            let (log, base) = later.find_map(|log| Some((log, chain.bases_for(log).rfind(|base| base.time <= moment)?)))?;
            self.plan(chain, base, log, moment)
        })
    }

    fn chains_like(&self, installation: &str) -> impl Iterator<Item = &Chain> {
        self.chains.iter().filter(move |(history, _)| history.installation.starts_with(installation)).map(|(_, chain)| chain)
    }

    /// Whether the primary of an installation may have log up to this moment that has not been stored yet.
    #[must_use]
    pub fn ends_before(&self, installation: &str, moment: Timestamp) -> bool {
        self.without_failed_replays().with_rescued_logs().growing_window(installation).is_ok_and(|window| window.to < moment)
    }

    /// Plans a restore to the last mark of an installation. `last_proof` is when the last successful one has begun. If a base backup
    /// has been made since, it takes the one before that, so that consecutive proofs leave no segment untried.
    ///
    /// # Errors
    /// If that mark cannot be restored.
    pub fn proof(&self, installation: &str, last_proof: Option<Timestamp>) -> Result<Recovery, String> {
        self.growing_window(installation)?;
        let plan = |(chain, log): (&Chain, &Log)| {
            let mut bases = chain.bases_for(log).rev();
            let newest = bases.next()?;
            let earlier =
                bases.next().filter(|_| last_proof.is_none_or(|proof| proof.duration_since(newest.time) <= LISTED_AFTER));
            self.plan(chain, earlier.unwrap_or(newest), log, log.mark.time)
        };
        self.present(installation).and_then(plan).ok_or_else(|| "the archive is incomplete".to_owned())
    }

    fn plan(&self, chain: &Chain, base: &Base, Log { history, mark, .. }: &Log, moment: Timestamp) -> Option<Recovery> {
        let (size, logs) = (history.segment_size, chain.logs.iter().map(|(_, log)| log));
        let end = mark.end(size);
        let stretch = |first| {
            let pieces = chain.pieces((first..=mark.segment).map(|number| mark.lineage.segment(number, size)), end)?;
            Some(Stretch { history: history.clone(), first, transaction: mark.after, pieces, end })
        };
        // A mark on a timeline that a failover has abandoned says nothing about the positions on this one.
        let is_long_before =
            |earlier: &&Mark| moment.duration_since(earlier.time) > LEAD && earlier.is_within(&mark.lineage, size);
        let long_before = logs.clone().map(|log| &log.mark).rfind(is_long_before).map_or(0, |earlier| earlier.end(size) / size);
        let replayed = logs.filter(|log| (base.time..=mark.time).contains(&log.mark.time));
        Some(Recovery {
            moment,
            base: base.clone(),
            files: self.files_of(base)?.clone(),
            bytes: self.size_of(base),
            mark: mark.clone(),
            log: stretch(base.start / size)?,
            last_part: stretch(long_before.max(base.start / size).min(mark.segment))?,
            needs: replayed.map(|log| log.needs).fold(Needs::default(), Needs::and),
        })
    }

    /// Where these segments are now. A merge may have replaced their snapshots since a restore was planned.
    #[must_use]
    pub fn relocate(&self, history: &History, planned: &[Piece]) -> Option<Vec<Piece>> {
        let names = planned.iter().flat_map(|piece| &piece.names);
        self.chains.get(history)?.pieces(names.filter_map(|name| Segment::parse(name, history.segment_size)), planned.last()?.end)
    }

    /// The stored log with the transactions that were committed in a period.
    #[must_use]
    pub fn log_of_period(&self, installation: &str, period: &RangeInclusive<Timestamp>) -> Vec<Stretch> {
        let of_chain = |chain: &Chain| {
            let first = chain.logs.partition_point(|(_, log)| period.start().duration_since(log.mark.time) > LEAD);
            let last = chain.logs.partition_point(|(_, log)| log.mark.time < *period.end());
            chain.stretches(chain.logs.iter().map(|(_, log)| log).take(last + 1).skip(first))
        };
        let has_begun = |chain: &&Chain| chain.logs.first().is_some_and(|(_, log)| log.mark.time <= *period.end());
        self.chains_like(installation).filter(has_begun).flat_map(of_chain).collect()
    }

    /// A sentence for each part of a period whose log is not stored.
    #[must_use]
    pub fn gaps_in(&self, installation: &str, period: &RangeInclusive<Timestamp>) -> Vec<String> {
        let mut notes = Vec::new();
        let mut logs =
            Vec::from_iter(self.chains_like(installation).flat_map(|chain| chain.logs.iter().map(move |(_, log)| (chain, log))));
        logs.sort_by_key(|(_, log)| log.mark.time);
        let mut covered = *period.start();
        let mut beginnings = BTreeSet::new();
        for (chain, log) in logs {
            let follows_gap = beginnings.insert((&log.history, chain.reach(log)));
            if follows_gap && covered < log.mark.time.min(*period.end()) {
                notes.push(format!("The stored log is incomplete between {covered:.0} and {:.0}.", log.mark.time));
            }
            covered = covered.max(log.mark.time);
        }
        notes.extend((covered < *period.end()).then(|| format!("No log is stored after {covered}.")));
        notes
    }

    /// The stored log that can have the commit of a transaction. The ID may have been given out in several histories.
    #[must_use]
    pub fn log_from_transaction(&self, installation: &str, id: u64) -> Vec<Stretch> {
        let of_chain = |chain: &Chain| {
            let later = chain.logs.iter().position(|(_, log)| log.mark.after >= id)?;
            Some(chain.stretches(chain.logs.iter().map(|(_, log)| log).skip(later.saturating_sub(1))))
        };
        self.chains_like(installation).filter_map(of_chain).flatten().collect()
    }

    /// The IDs of the descriptions of a history's base backups in and next to a period, oldest first. They have the names of tables.
    #[must_use]
    pub fn catalogues(&self, history: &History, period: &RangeInclusive<Timestamp>) -> Vec<&str> {
        let bases = self.chains.get(history).map(|chain| chain.bases.as_slice()).unwrap_or_default();
        let first = bases.partition_point(|(_, base)| base.time <= *period.start()).saturating_sub(1);
        let last = bases.partition_point(|(_, base)| base.time < *period.end());
        bases.iter().take(last + 1).skip(first).map(|(id, _)| id.as_str()).collect()
    }
}

impl Chain {
    /// The segments of these logs, each once. A gap or a failover that has abandoned some log begins another stretch.
    fn stretches<'c>(&self, logs: impl Iterator<Item = &'c Log> + Clone) -> Vec<Stretch> {
        let mut seen = BTreeSet::new();
        let mut all = Vec::new();
        let mut later = logs;
        while let Some(log) = later.next() {
            let is_continued = later.clone().any(|other| continues_last_segment(other, log));
            let needed = log.segments().filter(|segment| !is_continued || segment.number < log.mark.segment);
            all.extend(needed.filter(|segment| seen.insert(*segment)).map(|segment| (segment, log)));
        }
        let follows = |(one, _): &(Segment, &Log), (next, log): &(Segment, &Log)| {
            let is_before =
                one.number + 1 == next.number && log.mark.lineage.segment(one.number, log.history.segment_size) == *one;
            is_before && self.run(*one).is_some()
        };
        let stretch = |run: &[(Segment, &Log)]| {
            let (first, log) = run.first()?;
            let end = run.last()?.1.end();
            let pieces = self.pieces(run.iter().map(|(segment, _)| *segment), end)?;
            Some(Stretch { history: log.history.clone(), first: first.number, transaction: log.mark.after, pieces, end })
        };
        all.chunk_by(follows).filter_map(stretch).collect()
    }

    /// Where these segments are, unless something is missing before the position `end`. Of the copies of a segment, the first of the
    /// longest counts.
    pub(super) fn pieces(&self, segments: impl IntoIterator<Item = Segment>, end: u64) -> Option<Vec<Piece>> {
        let mut longest: BTreeMap<Segment, (&String, &Log, u64)> = BTreeMap::new();
        for (id, log) in &self.logs {
            for segment in log.segments() {
                let stored = log.end().min((segment.number + 1) * log.history.segment_size);
                if longest.get(&segment).is_none_or(|(.., known)| *known < stored) {
                    longest.insert(segment, (id, log, stored));
                }
            }
        }
        let mut pieces: Vec<Piece> = Vec::new();
        for segment in segments {
            let (id, log, stored) = *longest.get(&segment)?;
            let size = log.history.segment_size;
            let needed = end.min((segment.number + 1) * size);
            if stored < needed {
                return None;
            }
            let mut names = pieces.pop_if(|piece| piece.id == *id).map(|piece| piece.names).unwrap_or_default();
            names.push(segment.name(size));
            pieces.push(Piece { id: id.clone(), names, end: needed });
        }
        Some(pieces)
    }
}

/// Whether the later log has all that the earlier one has of its open segment, perhaps in a file of the next timeline.
fn continues_last_segment(later: &Log, earlier: &Log) -> bool {
    let has_number = later.ranges.iter().any(|(_, first, last)| (first..=last).contains(&&earlier.mark.segment));
    has_number && !earlier.mark.is_closed() && earlier.mark.is_within(&later.mark.lineage, later.history.segment_size)
}
