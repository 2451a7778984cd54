//! How the parts of an archive are stored. Each is a snapshot of the host `NAMESPACE/SET:archive`, and one tag describes it, so that
//! `restic snapshots` alone shows what can be restored.
//!
//! A CronJob keeps its image, so an earlier guardian may add and merge entries. It leaves out the optional fields, and ignores the
//! tags and the kinds of entries that it does not know.

use std::ops::Not;

use guardian_objects::sha256;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::facts::Facts;
use super::timeline::{Lineage, Segment};
use super::wal::Reader;
use crate::stored::{NOTE_FILE, Snapshot};

/// The only file of a base backup.
pub const BASE_FILE: &str = "/base.tar";
/// The only file of a part of the log.
pub const LOG_FILE: &str = "/log.tar";
/// The key of the tag, with the version of the format.
const TAG: &str = "archive1";
/// The key for a log that ends in an open segment. A guardian that knows only the first format would take that segment for a full one.
const OPEN_TAG: &str = "archive2";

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
    /// Segments from the volume of a server that did not run. The last one is not closed.
    Rescued(Log),
    /// The files of a base backup. restic takes the tags before the data, so its description is a snapshot of its own.
    Files {
        /// The UID of the StatefulSet.
        installation: String,
    },
    /// That description.
    Base(Base),
    /// The failure of a proof.
    FailedReplay(FailedReplay),
}

impl Entry {
    /// The tag. It is JSON with semicolons, because restic would split it at commas.
    #[must_use]
    pub fn tag(&self) -> String {
        let key = if matches!(self, Self::Log(log) if log.mark.is_open) { OPEN_TAG } else { TAG };
        format!("{key}={}", serde_json::json!(self).to_string().replace(';', r"\u003b").replace(',', ";"))
    }

    /// The only file of its snapshot.
    #[must_use]
    pub const fn file(&self) -> &'static str {
        match self {
            Self::Log(_) | Self::Rescued(_) => LOG_FILE,
            Self::Files { .. } => BASE_FILE,
            Self::Base(_) | Self::FailedReplay(_) => NOTE_FILE,
        }
    }

    pub(super) fn read(snapshot: &Snapshot) -> Option<Self> {
        let value = snapshot.tag(OPEN_TAG).or_else(|| snapshot.tag(TAG))?;
        let entry = serde_json::from_str(&value.replace(';', ",")).ok()?;
        match &entry {
            Self::Log(Log { history, .. }) | Self::Rescued(Log { history, .. }) | Self::Base(Base { history, .. })
                if history.segment_size == 0 =>
            {
                None
            }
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
    /// The number of the segment in which the log ends after both.
    pub segment: u64,
    /// Whether the server has written on in that segment. It is then stored up to the end of the tail, and filled up with zeros.
    /// Versions before 0.5.0 have closed the segment instead.
    #[serde(default, rename = "open", skip_serializing_if = "Not::not")]
    pub is_open: bool,
    /// The timeline of the server.
    pub lineage: Lineage,
    /// The last bytes of that segment. A guardian that records them also reads the log for what would end a replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tail: Option<Tail>,
    /// For a rescued log, the position of its last commit. The moment is that of this commit, and no transaction follows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<u64>,
}

impl Mark {
    /// The position before which all records are stored, if a segment has `size` bytes.
    pub(super) fn end(&self, size: u64) -> u64 {
        let open_tail = self.tail.as_ref().filter(|_| self.is_open);
        let within_segment = open_tail.map_or(size, |tail| tail.end);
        self.last.map_or(self.segment * size + within_segment, |last| last + 1)
    }

    /// Whether its segment is stored in full.
    pub(super) const fn is_closed(&self) -> bool {
        !self.is_open && self.last.is_none()
    }

    /// Whether all log up to this mark is also that of a server with this lineage.
    pub(super) fn is_within(&self, lineage: &Lineage, size: u64) -> bool {
        lineage.contains(self.lineage.timeline, self.end(size))
    }
}

/// The last bytes that a server has written into a segment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tail {
    /// Their end within the segment.
    pub end: u64,
    /// The beginning of the SHA-256 of up to 8 KiB before that.
    pub digest: String,
}

impl Tail {
    /// The most bytes that the digest covers.
    pub(super) const LENGTH: u64 = 8192;

    /// Whether these are its bytes.
    pub(super) fn has(&self, bytes: &[u8]) -> bool {
        sha256::digits([bytes], 8) == self.digest
    }
}

/// What a server has needed, so that a replay of its log needs it too. An unknown value is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Needs {
    /// The setting `max_prepared_transactions`.
    pub prepared: u32,
    /// The size of the largest PVC in bytes.
    pub volume: u64,
    /// The bytes that were used on the volume with the data directory.
    pub used: u64,
}

impl Needs {
    /// The higher value of each.
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            prepared: self.prepared.max(other.prepared),
            volume: self.volume.max(other.volume),
            used: self.used.max(other.used),
        }
    }

    /// The size to which a volume of `size` bytes has to grow, if the original's was larger and the data would nearly fill this one.
    #[must_use]
    pub fn growth_of(self, size: u64) -> Option<u64> {
        (self.volume > size && self.used.saturating_add(self.used / 4) > size).then_some(self.volume)
    }
}

/// A replay that has failed because of the archive. No window needs the log between its two times any more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedReplay {
    /// The history to which it belongs.
    pub history: History,
    /// The end of the base backup with which it has begun.
    pub from: Timestamp,
    /// The moment that it should have reached.
    pub to: Timestamp,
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
    /// What the server has needed.
    #[serde(default)]
    pub needs: Needs,
    /// Why these segments do not follow the earlier ones, if the run has found a reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<String>,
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
        Self { history, ranges, mark, needs: Needs::default(), gap: None }
    }

    /// The position before which all records are stored.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.mark.end(self.history.segment_size)
    }

    /// The segments that it has in full. The last one is missing unless it is closed.
    pub(super) fn full_ranges(&self) -> impl Iterator<Item = (u32, u64, u64)> {
        let after_full = self.mark.segment + u64::from(self.mark.is_closed());
        let begun = self.ranges.iter().filter(move |(_, first, _)| *first < after_full);
        begun.map(move |&(timeline, first, last)| (timeline, first, last.min(after_full - 1)))
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = Segment> {
        self.ranges.iter().flat_map(|&(timeline, first, last)| (first..=last).map(move |number| Segment { number, timeline }))
    }

    /// A reader for its records.
    #[must_use]
    pub fn reader(&self) -> Reader {
        let first = self.segments().next().map_or(self.mark.segment, |first| first.number);
        Reader::new(first, self.history.segment_size).until(self.end())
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
    /// The container's variable `PGDATA`, from which a start script may have derived the data directory.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pgdata: String,
    /// The OIDs of the databases whose `DROP DATABASE` had begun when it ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invalid: Vec<u32>,
    /// The image of the server, unless an earlier guardian has made the backup.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub image: String,
}

impl Base {
    /// The image that has to replay it in place of the StatefulSet's own one, which has the major version `present`.
    #[must_use]
    pub fn other_image(&self, present: Option<u32>) -> Option<&str> {
        (present != Some(self.version) && !self.image.is_empty()).then_some(&self.image)
    }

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
            pgdata: facts.get("pgdata")?,
            invalid: facts.all("invalid").flat_map(str::parse).collect(),
            image: String::new(),
        })
    }
}
