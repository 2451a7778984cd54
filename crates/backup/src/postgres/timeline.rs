//! The files of the write-ahead log, and the timelines to which they belong.

use serde::{Deserialize, Serialize};

use super::wal::position_text;

/// One file of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Segment {
    /// Its position in the log, divided by the size of a segment.
    pub number: u64,
    /// The timeline in its name.
    pub timeline: u32,
}

impl Segment {
    /// The name of its file, if a segment has `size` bytes.
    #[must_use]
    pub fn name(self, size: u64) -> String {
        let position = self.number * size;
        format!("{:08X}{:08X}{:08X}", self.timeline, position >> 32, (position & 0xFFFF_FFFF) / size)
    }

    pub(super) fn parse(name: &str, size: u64) -> Option<Self> {
        let part = |at: usize| u32::from_str_radix(name.get(at..at + 8).filter(|_| name.len() == 24)?, 16).ok();
        Some(Self { timeline: part(0)?, number: (u64::from(part(8)?) << 32) / size + u64::from(part(16)?) })
    }
}

/// A timeline and its ancestors. Each promotion of a standby begins a new timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The newest timeline.
    pub timeline: u32,
    /// Each ancestor, oldest first, and the position at which the next timeline has left it.
    pub forks: Vec<(u32, u64)>,
}

impl Lineage {
    /// Reads the lines of the timeline's history file.
    pub(super) fn read<'l>(timeline: u32, lines: impl Iterator<Item = &'l str>) -> Self {
        let fork = |line: &str| {
            let mut words = line.split_whitespace();
            let (ancestor, (high, low)) = (words.next()?.parse().ok()?, words.next()?.split_once('/')?);
            Some((ancestor, u64::from_str_radix(high, 16).ok()? << 32 | u64::from_str_radix(low, 16).ok()?))
        };
        Self { timeline, forks: lines.filter_map(fork).collect() }
    }

    /// The name and the text of the timeline's history file.
    #[must_use]
    pub fn history_file(&self) -> (String, String) {
        let line = |(ancestor, end): &(u32, u64)| format!("{ancestor}\t{}\tpromotion\n", position_text(*end));
        (format!("{:08X}.history", self.timeline), self.forks.iter().map(line).collect())
    }

    /// The history files of the timeline and of its ancestors. The first timeline has none.
    pub fn history_files(&self) -> impl Iterator<Item = (String, String)> {
        let parent = |child: &Self| {
            child.forks.split_last().map(|((timeline, _), forks)| Self { timeline: *timeline, forks: forks.into() })
        };
        std::iter::successors(Some(self.clone()), parent).filter(|one| !one.forks.is_empty()).map(|one| one.history_file())
    }

    /// The file that recovery reads for this number. The segment with a fork is that of the newer timeline, which begins with a copy
    /// of the older one's part. So the incomplete file that a promoted standby has under the older name is never used.
    pub(super) fn segment(&self, number: u64, size: u64) -> Segment {
        let ancestor = self.ends().take_while(|(_, end)| number < end / size).last();
        Segment { number, timeline: ancestor.map_or(self.timeline, |(timeline, _)| timeline) }
    }

    /// The first number whose file has the same timeline as the file for this number.
    pub(super) fn first_like(&self, number: u64, size: u64) -> u64 {
        self.ends().map(|(_, end)| end / size).find(|first| *first <= number).unwrap_or_default()
    }

    /// Whether a timeline was still part of it at this position.
    pub(super) fn contains(&self, timeline: u32, position: u64) -> bool {
        timeline == self.timeline || self.ends().any(|(ancestor, end)| ancestor == timeline && position <= end)
    }

    /// Each ancestor, newest first, and the position at which its part of the log ends. After a restore to just before a failover, the
    /// forks do not ascend: PostgreSQL then adds an earlier fork to the history of the timeline that it has never reached.
    fn ends(&self) -> impl Iterator<Item = (u32, u64)> {
        self.forks.iter().rev().scan(u64::MAX, |end, (ancestor, fork)| {
            *end = (*end).min(*fork);
            Some((*ancestor, *end))
        })
    }
}
