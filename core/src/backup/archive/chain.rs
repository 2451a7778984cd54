//! To which moments an archive restores. A moment needs a base backup that has ended before it, a mark after it, and every segment
//! between the two.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::entry::{Base, Entry, History, Log, Mark, Position, TAG};
use super::timeline::Segment;
use crate::backup::stored::Snapshot;
use crate::ledger::{Fingerprint, Window};

/// Everything that a repository has for the point-in-time recovery of one StatefulSet.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    pub(super) chains: BTreeMap<History, Chain>,
    /// The snapshots with the files of base backups, and the installation of each.
    pub(super) files: Vec<(Snapshot, String)>,
}

/// The parts of one history, oldest first, each with the ID of its snapshot.
#[derive(Clone, Debug, Default)]
pub(super) struct Chain {
    pub(super) logs: Vec<(String, Log)>,
    pub(super) bases: Vec<(String, Base)>,
    /// The timeline and the first number of each run of stored segments, and its last number.
    runs: BTreeMap<(u32, u64), u64>,
}

/// What a restore to one moment reads.
#[derive(Clone, Debug)]
pub struct Recovery {
    /// The moment.
    pub moment: Timestamp,
    /// The base backup.
    pub base: Base,
    /// The ID of the snapshot with its files.
    pub files: String,
    /// The first mark from the moment on.
    pub mark: Mark,
    /// The log from the base backup to that mark.
    pub pieces: Vec<Piece>,
}

/// Segments that follow one another, and are in the same snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The ID of the snapshot.
    pub id: String,
    /// The names of the segments.
    pub names: Vec<String>,
}

impl Archive {
    /// Reads the snapshots of the archive's host. It ignores what a newer guardian has stored in another format.
    #[must_use]
    pub fn of(snapshots: &[Snapshot]) -> Self {
        let (mut archive, mut described) = (Self::default(), Vec::new());
        for snapshot in snapshots {
            match snapshot.tag(TAG).and_then(Entry::read) {
                Some(Entry::Log(log)) => archive.add(snapshot.id.clone(), log),
                Some(Entry::Files { installation }) => archive.files.push((snapshot.clone(), installation)),
                Some(Entry::Base(base)) => described.push((snapshot.id.clone(), base)),
                None => {}
            }
        }
        described.retain(|(_, base)| archive.files_of(base).is_some());
        described.sort_by_key(|(_, base)| base.time);
        described.into_iter().for_each(|base| archive.chains.entry(base.1.history.clone()).or_default().bases.push(base));
        archive
    }

    /// Adds a log that has been stored.
    pub fn add(&mut self, id: String, log: Log) {
        let chain = self.chains.entry(log.history.clone()).or_default();
        log.ranges.iter().for_each(|range| chain.add_run(*range));
        let at = chain.logs.partition_point(|(_, other)| other.mark.time <= log.mark.time);
        chain.logs.insert(at, (id, log));
    }

    pub(super) fn files_of(&self, base: &Base) -> Option<&String> {
        self.files.iter().map(|(files, _)| files).find(|files| files.tree == base.tree).map(|files| &files.id)
    }

    /// The history in which an installation has stored its last log, and that log.
    pub(super) fn present(&self, installation: &str) -> Option<(&Chain, &Log)> {
        let own = self.chains.iter().filter(|(history, _)| history.installation == installation);
        own.filter_map(|(_, chain)| Some((chain, &chain.logs.last()?.1))).max_by_key(|(_, log)| log.mark.time)
    }

    /// What has to be stored from a primary at this position.
    #[must_use]
    pub fn next_log(&self, installation: &str, Position { identity, segment_size, mark, files }: Position) -> Log {
        let goes_on = |(_, last): &(&Chain, &Log)| {
            let (timeline, earlier) = (mark.lineage.timeline, &last.mark);
            let is_further = match timeline.cmp(&earlier.lineage.timeline) {
                std::cmp::Ordering::Equal => mark.segment > earlier.segment && mark.lineage == earlier.lineage,
                order => order.is_gt(),
            };
            last.history.identity == identity && last.history.segment_size == segment_size && is_further
        };
        let segment = |number| mark.lineage.segment(number, segment_size);
        let Some((chain, last)) = self.present(installation).filter(goes_on) else {
            let earlier = self.chains.keys().filter(|history| history.installation == installation);
            let epoch = earlier.map(|history| history.epoch + 1).max().unwrap_or_default();
            let history = History { installation: installation.to_owned(), epoch, identity, segment_size };
            return Log::of(history, [segment(mark.segment)], mark);
        };
        let is_stored = |number| chain.run(segment(number)).is_some();
        // After a gap, no base backup can use what the server still has, and the server is about to recycle it.
        let first = match (0..mark.segment).rfind(|number| is_stored(*number) || !files.contains(&segment(*number))) {
            Some(number) if is_stored(number) => number + 1,
            _ => mark.segment,
        };
        Log::of(last.history.clone(), Vec::from_iter((first..=mark.segment).map(segment)), mark)
    }

    /// The times to which each history restores, oldest first.
    #[must_use]
    pub fn windows(&self) -> Vec<(&History, Window)> {
        let all =
            self.chains.iter().flat_map(|(history, chain)| chain.windows().into_iter().map(move |window| (history, window)));
        let mut all = Vec::from_iter(all);
        all.sort_by_key(|(_, window)| window.to);
        all
    }

    /// The newest window of an installation.
    #[must_use]
    pub fn last_window(&self, installation: &str) -> Option<Window> {
        self.windows().into_iter().rfind(|(history, _)| history.installation == installation).map(|(_, window)| window)
    }

    /// The window that ends with the last log of an installation.
    ///
    /// # Errors
    /// If that log cannot be replayed, so that the window has stopped growing.
    pub fn growing_window(&self, installation: &str) -> Result<Window, String> {
        let (chain, log) = self.present(installation).ok_or("no write-ahead log has been stored yet")?;
        if let Some(window) = chain.windows().pop().filter(|window| window.to == log.mark.time) {
            return Ok(window);
        }
        let Some((_, base)) = chain.bases.last() else { return Err("there is no base backup yet".to_owned()) };
        let (size, lineage) = (log.history.segment_size, &log.mark.lineage);
        let why = if lineage.contains(base.timeline, base.stop) {
            format!(
                "the log has a gap: segment {} is missing",
                lineage.segment(chain.reach(log).saturating_sub(1), size).name(size)
            )
        } else {
            "a failover has abandoned the timeline of the last base backup".to_owned()
        };
        Err(format!("{why}. Later moments can be restored only from the next base backup on"))
    }

    /// Plans a restore to the database as it was at this moment. `installation` is the beginning of a UID, or empty.
    ///
    /// # Errors
    /// If no history has the moment, or several.
    pub fn recovery(&self, moment: Timestamp, installation: &str) -> Result<Recovery, String> {
        let chains = self.chains.iter().filter(|(history, _)| history.installation.starts_with(installation));
        let mut all = chains.filter_map(|(_, chain)| {
            let mut later = chain.logs.iter().map(|(_, log)| log).filter(|log| log.mark.time >= moment);
            let (log, base) = later.find_map(|log| Some((log, chain.bases_for(log).rfind(|base| base.time <= moment)?)))?;
            self.plan(chain, base, log, moment)
        });
        let line = |(history, window): &(&History, Window)| {
            format!("\n  {window} (installation {})", Fingerprint::short(&history.installation))
        };
        let windows: String = self.windows().iter().map(line).collect();
        match (all.next(), all.next()) {
            (Some(only), None) => Ok(only),
            _ if windows.is_empty() => {
                Err("the repository has no base backup with a log for this StatefulSet. If it had another name, use --of"
                    .to_owned())
            }
            (None, _) => Err(format!("{moment} cannot be restored. The repository has:{windows}")),
            _ => Err(format!("several installations have a log for {moment}. Name one with --of-installation:{windows}")),
        }
    }

    /// Plans a restore to the last mark of an installation. It takes the base backup before the newest one, if there is one, so that the
    /// proofs of consecutive days leave no segment untried.
    ///
    /// # Errors
    /// If that mark cannot be restored.
    pub fn proof(&self, installation: &str) -> Result<Recovery, String> {
        self.growing_window(installation)?;
        let plan =
            |(chain, log): (&Chain, &Log)| self.plan(chain, chain.bases_for(log).rev().take(2).last()?, log, log.mark.time);
        self.present(installation).and_then(plan).ok_or_else(|| "the archive is incomplete".to_owned())
    }

    fn plan(&self, chain: &Chain, base: &Base, Log { history, mark, .. }: &Log, moment: Timestamp) -> Option<Recovery> {
        let size = history.segment_size;
        let pieces = pieces(&chain.logs, (base.start / size..=mark.segment).map(|number| mark.lineage.segment(number, size)))?;
        Some(Recovery { moment, base: base.clone(), files: self.files_of(base)?.clone(), mark: mark.clone(), pieces })
    }
}

/// Where these segments are, unless one is missing. If a segment was stored twice, the first copy counts.
pub(super) fn pieces(logs: &[(String, Log)], segments: impl IntoIterator<Item = Segment>) -> Option<Vec<Piece>> {
    let places: BTreeMap<Segment, (&String, u64)> =
        logs.iter().rev().flat_map(|(id, log)| log.segments().map(move |one| (one, (id, log.history.segment_size)))).collect();
    let mut pieces: Vec<Piece> = Vec::new();
    for segment in segments {
        let (id, size) = *places.get(&segment)?;
        match pieces.last_mut() {
            Some(piece) if piece.id == *id => piece.names.push(segment.name(size)),
            _ => pieces.push(Piece { id: id.clone(), names: vec![segment.name(size)] }),
        }
    }
    Some(pieces)
}

impl Chain {
    fn add_run(&mut self, (timeline, mut first, mut last): (u32, u64, u64)) {
        while let Some((&key, &end)) = self.runs.range((timeline, 0)..=(timeline, last + 1)).next_back()
            && end + 1 >= first
        {
            (first, last) = (first.min(key.1), last.max(end));
            self.runs.remove(&key);
        }
        self.runs.insert((timeline, first), last);
    }

    /// The first number of the run that has this segment, if it is stored.
    fn run(&self, Segment { number, timeline }: Segment) -> Option<u64> {
        let ((_, first), last) = self.runs.range((timeline, 0)..=(timeline, number)).next_back()?;
        (number <= *last).then_some(*first)
    }

    /// The lowest number from which every segment up to the log's mark is stored.
    pub(super) fn reach(&self, Log { history, mark, .. }: &Log) -> u64 {
        let (size, mut reach) = (history.segment_size, mark.segment + 1);
        while let Some(number) = reach.checked_sub(1)
            && let Some(first) = self.run(mark.lineage.segment(number, size))
        {
            reach = first.max(mark.lineage.first_like(number, size));
        }
        reach
    }

    /// The base backups from which recovery reaches the log's mark, oldest first.
    pub(super) fn bases_for<'c>(&'c self, log: &'c Log) -> impl DoubleEndedIterator<Item = &'c Base> {
        let (reach, size, mark) = (self.reach(log), log.history.segment_size, &log.mark);
        self.bases.iter().map(|(_, base)| base).filter(move |base| {
            let has_ended = base.time <= mark.time && base.stop <= (mark.segment + 1) * size;
            has_ended && base.start / size >= reach && mark.lineage.contains(base.timeline, base.stop)
        })
    }

    fn windows(&self) -> Vec<Window> {
        let mut windows: Vec<Window> = Vec::new();
        for (_, log) in &self.logs {
            let Some(base) = self.bases_for(log).next() else { continue };
            let mut from = base.time;
            while let Some(overlapping) = windows.pop_if(|last| last.to >= from) {
                from = from.min(overlapping.from);
            }
            windows.push(Window { from, to: log.mark.time });
        }
        windows
    }
}
