//! How the parts of an archive are stored. Each is a snapshot of the host `NAMESPACE/SET:archive`, and one tag describes it, so that
//! `restic snapshots` alone shows what can be restored.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::facts::Facts;
use super::timeline::{Lineage, Segment};

/// The only file of a base backup.
pub const BASE_FILE: &str = "/base.tar";
/// The only file of a part of the log.
pub const LOG_FILE: &str = "/log.tar";
/// The key of the tag, with the version of the format.
pub(super) const TAG: &str = "archive1";

/// restic's host for the archive of `NAMESPACE/SET`.
#[must_use]
pub fn host(set: &str) -> String {
    format!("{set}:archive")
}

/// What the tag of a snapshot says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Entry {
    /// Segments of the log.
    Log(Log),
    /// The files of a base backup. restic takes the tags before the data, so its description is a snapshot of its own.
    Files {
        /// The UID of the StatefulSet.
        installation: String,
    },
    /// That description.
    Base(Base),
}

impl Entry {
    /// The tag. It is JSON with semicolons, because restic would split it at commas.
    #[must_use]
    pub fn tag(&self) -> String {
        format!("{TAG}={}", serde_json::json!(self).to_string().replace(';', r"\u003b").replace(',', ";"))
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let entry = serde_json::from_str(&value.replace(';', ",")).ok()?;
        match &entry {
            Self::Log(Log { history, .. }) | Self::Base(Base { history, .. }) if history.segment_size == 0 => None,
            _ => Some(entry),
        }
    }
}

/// One life of a database. Logs of different histories never mix, although their files can have the same names: a restored server
/// keeps the system identifier, and takes the same next timeline as the original's next failover.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// The UID of the StatefulSet.
    pub installation: String,
    /// Its number within the installation. A server that has other data, or has gone back as on a volume from a snapshot, begins the next.
    pub epoch: u32,
    /// PostgreSQL's system identifier.
    pub identity: String,
    /// The bytes in a segment.
    pub segment_size: u64,
}

/// A moment between two transactions that were committed for this purpose. Recovery to a time fails unless a commit follows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The moment, by the server's clock.
    pub time: Timestamp,
    /// The ID of the transaction before it.
    pub before: u64,
    /// The ID of the transaction after it.
    pub after: u64,
    /// The number of the segment that was closed after both.
    pub segment: u64,
    /// The timeline of the server.
    pub lineage: Lineage,
}

/// The segments that one run has stored, or all runs of a day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    /// The history to which they belong.
    pub history: History,
    /// Their timelines, each with the first and the last of consecutive numbers.
    pub ranges: Vec<(u32, u64, u64)>,
    /// The mark of the last run.
    pub mark: Mark,
}

impl Log {
    pub(super) fn of(history: History, segments: impl IntoIterator<Item = Segment>, mark: Mark) -> Self {
        let mut ranges: Vec<(u32, u64, u64)> = Vec::new();
        for Segment { number, timeline } in segments {
            match ranges.last_mut() {
                Some((same, _, last)) if *same == timeline && *last + 1 == number => *last = number,
                _ => ranges.push((timeline, number, number)),
            }
        }
        Self { history, ranges, mark }
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = Segment> {
        self.ranges.iter().flat_map(|&(timeline, first, last)| (first..=last).map(move |number| Segment { number, timeline }))
    }

    /// For each range, the names of its first and last file without a separator. Spaces separate the ranges.
    #[must_use]
    pub fn name_ranges(&self) -> String {
        let name = |timeline, number| Segment { number, timeline }.name(self.history.segment_size);
        Vec::from_iter(self.ranges.iter().map(|&(timeline, first, last)| name(timeline, first) + &name(timeline, last))).join(" ")
    }

    /// The names of its files, in their order.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        self.segments().map(|segment| segment.name(self.history.segment_size)).collect()
    }
}

/// A complete copy of the data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Base {
    /// The history to which it belongs.
    pub history: History,
    /// The ID of the tree with its files, which survives `restic copy`.
    pub tree: String,
    /// The timeline of the server.
    pub timeline: u32,
    /// The position from which its recovery needs the log.
    pub start: u64,
    /// The position from which on it is consistent.
    pub stop: u64,
    /// When it has ended, by the server's clock.
    pub time: Timestamp,
    /// The major version of PostgreSQL.
    pub version: u32,
    /// The data directory.
    pub folder: String,
    /// The name of a superuser.
    pub user: String,
    /// The setting `shared_preload_libraries`.
    pub libraries: String,
}

impl Base {
    /// Reads what the server has said at the end of a base backup.
    ///
    /// # Errors
    /// If something is missing.
    pub fn read(facts: &Facts, history: History, tree: String) -> Result<Self, String> {
        if facts.get::<String>("identity")? != history.identity {
            return Err("the server has got other data during the base backup".to_owned());
        }
        Ok(Self {
            history,
            tree,
            timeline: facts.get("timeline")?,
            start: facts.get("start")?,
            stop: facts.get("stop")?,
            time: facts.get("time")?,
            version: facts.get("version")?,
            folder: facts.get("folder")?,
            user: facts.get("user")?,
            libraries: facts.get("libraries")?,
        })
    }
}

/// Where a primary is, after it has made a mark.
#[derive(Clone, Debug)]
pub struct Position {
    pub(super) identity: String,
    pub(super) segment_size: u64,
    pub(super) mark: Mark,
    /// The files in its `pg_wal`, including those that it has prepared for later.
    pub(super) files: BTreeSet<Segment>,
}

impl Position {
    /// Reads the server's answer.
    ///
    /// # Errors
    /// If something is missing.
    pub fn read(facts: &Facts) -> Result<Self, String> {
        let segment_size = facts.get::<std::num::NonZeroU64>("segment-size")?.get();
        let mark = Mark {
            time: facts.get("time")?,
            before: facts.get("before")?,
            after: facts.get("after")?,
            // The position is that of the first byte after the segment's last record.
            segment: facts.get::<u64>("position")?.saturating_sub(1) / segment_size,
            lineage: Lineage::read(facts.get("timeline")?, facts.all("history")),
        };
        let files = facts.all("file").filter_map(|name| Segment::parse(name, segment_size)).collect();
        Ok(Self { identity: facts.get("identity")?, segment_size, mark, files })
    }
}
