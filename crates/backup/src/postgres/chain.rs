//! To which moments an archive restores. A moment needs a base backup that has ended before it, a mark after it, and every segment
//! between the two.

use std::collections::BTreeMap;

use guardian_ledger::Window;
use jiff::Timestamp;

use super::entry::{Base, Entry, FailedReplay, History, Log};
use super::timeline::Segment;
use crate::stored::Snapshot;

/// Everything that a repository has for the point-in-time recovery of one StatefulSet.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    pub(super) chains: BTreeMap<History, Chain>,
    /// The snapshots with the files of base backups, and the installation of each.
    pub(super) files: Vec<(Snapshot, String)>,
    /// The archive with its damaged snapshots, if it has any.
    with_damaged: Option<Box<Self>>,
}

/// The parts of one history, oldest first, each with the ID of its snapshot.
#[derive(Clone, Debug, Default)]
pub(super) struct Chain {
    pub(super) logs: Vec<(String, Log)>,
    pub(super) bases: Vec<(String, Base)>,
    /// They count only in [`Archive::with_rescued_logs`], because a server that starts again writes on in their last segments.
    pub(super) rescued: Vec<(String, Log)>,
    pub(super) failed_replays: Vec<(String, FailedReplay)>,
    /// The timeline and the first number of each run of full segments, and its last number.
    runs: BTreeMap<(u32, u64), u64>,
}

impl Archive {
    /// Reads the snapshots of the archive's host. It ignores what a newer guardian has stored in another format.
    #[must_use]
    pub fn of(snapshots: &[Snapshot]) -> Self {
        let mut archive = Self::of_all(snapshots.iter().filter(|snapshot| !snapshot.is_damaged));
        if snapshots.iter().any(|snapshot| snapshot.is_damaged) {
            let with_damaged = Self::of_all(snapshots.iter());
            // A repair can bring a snapshot back, so the number of its history stays taken.
            for history in with_damaged.chains.keys() {
                archive.chains.entry(history.clone()).or_default();
            }
            archive.with_damaged = Some(Box::new(with_damaged));
        }
        archive
    }

    fn of_all<'s>(snapshots: impl Iterator<Item = &'s Snapshot>) -> Self {
        let (mut archive, mut described) = (Self::default(), Vec::new());
        for snapshot in snapshots {
            match Entry::read(snapshot) {
                Some(Entry::Log(log)) => archive.add(snapshot.id.clone(), log),
                Some(Entry::Rescued(log)) => {
                    archive.chains.entry(log.history.clone()).or_default().rescued.push((snapshot.id.clone(), log));
                }
                Some(Entry::Files { installation }) => archive.files.push((snapshot.clone(), installation)),
                Some(Entry::Base(base)) => described.push((snapshot.id.clone(), base)),
                Some(Entry::FailedReplay(failed)) => {
                    archive.chains.entry(failed.history.clone()).or_default().failed_replays.push((snapshot.id.clone(), failed));
                }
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
        log.full_ranges().for_each(|range| chain.add_run(range));
        let at = chain.logs.partition_point(|(_, other)| other.mark.time <= log.mark.time);
        chain.logs.insert(at, (id, log));
    }

    pub(super) fn files_of(&self, base: &Base) -> Option<&String> {
        self.files.iter().map(|(files, _)| files).find(|files| files.tree == base.tree).map(|files| &files.id)
    }

    /// The bytes in the files of a base backup, or 0 if restic has not recorded them.
    pub(super) fn size_of(&self, base: &Base) -> u64 {
        self.files.iter().find(|(files, _)| files.tree == base.tree).map_or(0, |(files, _)| files.bytes())
    }

    /// The history in which an installation has stored its last log, and that log.
    pub(super) fn present(&self, installation: &str) -> Option<(&Chain, &Log)> {
        let own = self.chains.iter().filter(|(history, _)| history.installation == installation);
        own.filter_map(|(_, chain)| Some((chain, &chain.logs.last()?.1))).max_by_key(|(_, log)| log.mark.time)
    }

    /// The archive as it would be if no proof had failed, and no snapshot were damaged.
    #[must_use]
    pub fn without_failed_replays(&self) -> Self {
        let mut archive = self.with_damaged.as_deref().unwrap_or(self).clone();
        archive.chains.values_mut().for_each(|chain| chain.failed_replays.clear());
        archive
    }

    /// The system identifier of each history, and the time of its last mark.
    pub fn identities(&self) -> impl Iterator<Item = (&str, Timestamp)> {
        self.chains.iter().filter_map(|(history, chain)| Some((history.identity.as_str(), chain.logs.last()?.1.mark.time)))
    }

    /// The newest window of other data than that with this system identifier.
    #[must_use]
    pub fn window_of_other_data(&self, identity: &str) -> Option<Window> {
        self.windows().into_iter().rfind(|(history, _)| history.identity != identity).map(|(_, window)| window)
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
        let remedy = "Later moments can be restored only from the next base backup on, which the CronJob `-base` makes within ten \
                      minutes, or `guardian backup base` now";
        Err(format!("{}. {remedy}", chain.why_unreachable(log)))
    }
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

    /// The first number of the run that has this segment, if it is stored in full.
    pub(super) fn run(&self, Segment { number, timeline }: Segment) -> Option<u64> {
        let ((_, first), last) = self.runs.range((timeline, 0)..=(timeline, number)).next_back()?;
        (number <= *last).then_some(*first)
    }

    /// The lowest number from which every segment up to the log's mark is stored.
    pub(super) fn reach(&self, Log { history, mark, .. }: &Log) -> u64 {
        let (size, mut reach) = (history.segment_size, mark.segment);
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
            let has_ended = base.time <= mark.time && base.stop <= log.end();
            let has_failed = self.failed_replays.iter().any(|(_, failed)| base.time <= failed.to && failed.from < mark.time);
            has_ended && !has_failed && base.start / size >= reach && mark.lineage.contains(base.timeline, base.stop)
        })
    }

    /// Why no base backup leads to the log's mark.
    fn why_unreachable(&self, log: &Log) -> String {
        let base = self.bases.last().map(|(_, base)| base);
        let is_after_base = |time| base.is_none_or(|base| base.time <= time);
        let gap =
            self.logs.iter().rev().take_while(|(_, log)| is_after_base(log.mark.time)).find_map(|(_, log)| log.gap.as_ref());
        let failed = self.failed_replays.iter().find(|(_, failed)| is_after_base(failed.to));
        let (size, lineage) = (log.history.segment_size, &log.mark.lineage);
        match (base, gap, failed) {
            (_, Some(why), _) => format!("the log has a gap, because {why}"),
            (None, ..) => "there is no base backup yet".to_owned(),
            (.., Some((_, failed))) => format!("a proof could not replay the log from {:.0} to {:.0}", failed.from, failed.to),
            (Some(base), ..) if lineage.contains(base.timeline, base.stop) => {
                format!(
                    "the log has a gap: segment {} is missing",
                    lineage.segment(self.reach(log).saturating_sub(1), size).name(size)
                )
            }
            _ => "a failover has abandoned the timeline of the last base backup".to_owned(),
        }
    }

    /// The end of the first base backup of a window after which all of its log was checked when it was stored.
    fn checked_from(&self, from: Timestamp, to: Timestamp) -> Option<Timestamp> {
        let unchecked = self
            .logs
            .iter()
            .map(|(_, log)| log)
            .rfind(|log| log.mark.tail.is_none() && log.mark.last.is_none() && log.mark.time <= to);
        let is_checked = |base: &Base| unchecked.is_none_or(|log| log.mark.segment < base.start / log.history.segment_size);
        self.bases
            .iter()
            .map(|(_, base)| base)
            .find(|base| (from..=to).contains(&base.time) && is_checked(base))
            .map(|base| base.time)
    }

    fn windows(&self) -> Vec<Window> {
        let mut windows: Vec<Window> = Vec::new();
        for (_, log) in &self.logs {
            let Some(base) = self.bases_for(log).next() else { continue };
            let mut from = base.time;
            while let Some(overlapping) = windows.pop_if(|last| last.to >= from) {
                from = from.min(overlapping.from);
            }
            windows.push(Window { from, to: log.mark.time, checked_from: None });
        }
        windows.iter_mut().for_each(|window| window.checked_from = self.checked_from(window.from, window.to));
        windows
    }
}
