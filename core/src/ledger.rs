//! The ledger of a StatefulSet: what the guardian has answered, what it is doing, and what it has done.
//!
//! It is stored in the ConfigMap `guardian-ledger-<set>`, with two keys. `state` is one JSON document, on which decisions are based. `history`
//! has one JSON record per line, for people; no decision reads it. Whatever a newer guardian with the same format has added is kept when this one
//! writes the ledger. A newer format is not touched.
//!
//! | module | what it has |
//! |---|---|
//! | `state` | the JSON document, which consists of the parts below |
//! | `episode`, `names` | what is in progress, with the claimed attempts of hooks |
//! | `start`, `overdue` | answered starts, and hooks that are still due |
//! | `former`, `holder` | members that have left, and pods with roles |
//! | `failover`, `restart`, `shutdown`, `update` | the same about the whole StatefulSet |
//! | `tick`, `snapshot` | tasks on a schedule, and the latest snapshot |
//! | `resize`, `lasting` | the next size of a container, and what lasts for a time: holds, failures, rules |
//! | `volume` | expansions of PVCs, and the replacement of a member's volumes |
//! | `data`, `content` | whether the data is gone, as the pods and as the backups show it |
//! | `inspection` | the problems that the database reports, and which versions can use its data |
//! | `home` | whose database it is and on which PVCs, and the StatefulSets whose place it has taken |
//! | `turn` | the turn of the StatefulSet in its group |
//! | `history` | the records for people |

mod content;
mod data;
mod episode;
mod failover;
mod former;
mod history;
mod holder;
mod home;
mod inspection;
mod lasting;
pub(crate) mod names;
mod overdue;
mod resize;
mod restart;
mod shutdown;
mod snapshot;
mod start;
mod state;
mod tick;
mod turn;
mod update;
mod volume;
mod window;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

pub use content::{Content, Fingerprint, GoodBackup, Load, Suspicion};
pub use data::{DataLoss, EarlierData, KnownData, MemberData};
pub use episode::{Episode, Run, Scope};
pub use failover::{Candidate, Failover, Outage, Setback, Stage};
pub use former::DepartedMember;
pub use history::{MAX_RECORD, MAX_RECORDS, Record, Verdict, failures};
pub use holder::Holder;
pub use home::{Home, Succession};
pub use inspection::{Inspection, Limit, Reported, Server};
pub use lasting::{Failure, Failures, Hold, Released, Shed, TriggeredRule};
pub use overdue::Overdue;
pub use resize::Resize;
pub use restart::{Answer, LetIn, Position, Restart};
pub use shutdown::Shutdown;
pub use snapshot::{Snapshot, VolumeSnapshot};
pub use start::{Start, Unfinished};
pub use state::{Adopted, GivenUp, State};
pub use tick::TaskRun;
pub use turn::Turn;
pub use update::Update;
pub use volume::{Expansion, Replacement};
pub use window::Window;

/// The format that this version reads and writes.
pub const FORMAT: u32 = 1;

/// Maximum bytes of `state` and `history` together: half of what the API server accepts for a ConfigMap (1 MiB), which leaves room
/// for metadata and other keys.
pub const MAX_BYTES: usize = 512 * 1024;

/// Maximum bytes of `state`. One ordinal takes at most 0.5 KiB at rest and 1.5 KiB during an episode, so 300 pods of a StatefulSet can fail at the
/// same time, and 64 KiB remain for the history.
pub const MAX_STATE: usize = MAX_BYTES - 64 * 1024;

/// Name of the ConfigMap: this prefix, followed by the name of the StatefulSet.
pub const NAME_PREFIX: &str = "guardian-ledger-";
/// Key of the ConfigMap that holds the state.
pub const STATE_KEY: &str = "state";
/// Key of the ConfigMap that holds the history.
pub const HISTORY_KEY: &str = "history";

/// Fields that a newer guardian wrote.
pub type Rest = BTreeMap<String, Value>;

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// Everything that is kept about a StatefulSet.
#[derive(Clone, Debug, PartialEq)]
pub struct Ledger {
    /// What decisions are based on.
    pub state: State,
    /// One JSON record per line, oldest first.
    history: Vec<String>,
}

/// Why a ledger cannot be used. Until that changes, nothing is done for its StatefulSet.
#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    /// Written by a newer guardian.
    #[error("the ledger has format {found}, but this guardian supports {FORMAT}: run the newer version that wrote it")]
    TooNew {
        /// The format found.
        found: u32,
    },
    /// No `state`.
    #[error("the ledger has no key {STATE_KEY}: delete the ConfigMap to start over; every pod then counts as never seen before")]
    Missing,
    /// Damaged.
    #[error(
        "the ledger cannot be read: fix it, or delete the ConfigMap to start over; every pod then counts as never seen \
             before"
    )]
    Unreadable(#[source] serde_json::Error),
    /// No room.
    #[error("the state of the StatefulSet takes {bytes} bytes, but at most {MAX_STATE} fit into its ledger")]
    Full {
        /// Size of the state.
        bytes: usize,
    },
    /// It cannot be written as JSON.
    #[error("the ledger cannot be written as JSON")]
    Unwritable(#[source] serde_json::Error),
}

/// Name of the ConfigMap that holds a StatefulSet's ledger. The name of a StatefulSet has at most 63 characters in practice, because its pods
/// have it in a label, so this stays below the 253 of a ConfigMap.
#[must_use]
pub fn name_for(set: &str) -> String {
    format!("{NAME_PREFIX}{set}")
}

impl Ledger {
    /// The ledger of a StatefulSet that is seen for the first time.
    #[must_use]
    pub fn new(set_uid: &str) -> Self {
        Self { state: State::new(set_uid), history: Vec::new() }
    }

    /// Reads the data of its ConfigMap.
    ///
    /// # Errors
    /// If it has a newer format, or is damaged.
    pub fn read(data: &BTreeMap<String, String>) -> Result<Self, LedgerError> {
        #[derive(Deserialize)]
        struct Format {
            format: u32,
        }
        let text = data.get(STATE_KEY).ok_or(LedgerError::Missing)?;
        let Format { format } = serde_json::from_str(text).map_err(LedgerError::Unreadable)?;
        if format > FORMAT {
            return Err(LedgerError::TooNew { found: format });
        }
        let history = data.get(HISTORY_KEY).map(String::as_str).unwrap_or_default();
        Ok(Self {
            state: serde_json::from_str(text).map_err(LedgerError::Unreadable)?,
            history: history.lines().map(str::to_owned).collect(),
        })
    }

    /// Writes it into the data of its ConfigMap, without changing other keys. If there is too little room, the oldest records are dropped.
    ///
    /// # Errors
    /// If the state alone exceeds [`MAX_STATE`].
    pub fn write(&self, data: &mut BTreeMap<String, String>) -> Result<(), LedgerError> {
        let state = serde_json::to_string(&self.state).map_err(LedgerError::Unwritable)?;
        if state.len() > MAX_STATE {
            return Err(LedgerError::Full { bytes: state.len() });
        }
        let room = MAX_BYTES - state.len();
        data.insert(HISTORY_KEY.to_owned(), history::join_newest(&self.history, room));
        data.insert(STATE_KEY.to_owned(), state);
        Ok(())
    }

    /// Adds a record. Beyond [`MAX_RECORDS`], the oldest one is dropped. Of the failures of a hook that is tried until it succeeds, the first one and the
    /// latest one stay.
    pub fn record(&mut self, record: &Record) {
        let repeated = self.repeated(record).filter(|(_, before)| self.repeated(before).is_some());
        if let Some((line, _)) = repeated {
            self.history.remove(line);
        }
        self.history.push(record.line());
        let surplus = self.history.len().saturating_sub(MAX_RECORDS);
        self.history.drain(..surplus);
    }

    /// Whether the record tells again what another one has told: that a hook still fails.
    #[must_use]
    pub fn repeats(&self, record: &Record) -> bool {
        self.repeated(record).is_some()
    }

    /// The line of the failure that this one repeats.
    fn repeated(&self, record: &Record) -> Option<(usize, Record)> {
        let records = self.history.iter().enumerate().filter(|_| record.may_repeat());
        let mut records = records.rev().filter_map(|(at, line)| Some((at, serde_json::from_str::<Record>(line).ok()?)));
        let is_earlier = |before: &Record| before.is_about_hook_of(record) && before.run != record.run;
        records.find(|(_, before)| is_earlier(before)).filter(|(_, before)| record.repeats(before))
    }

    /// The records that this version can read, oldest first.
    pub fn records(&self) -> impl Iterator<Item = Record> {
        self.history.iter().filter_map(|line| serde_json::from_str(line).ok())
    }
}

#[cfg(test)]
mod tests;
