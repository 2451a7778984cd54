//! The ledger of a StatefulSet: what the guardian has answered, what it is doing, and what it has done.
//!
//! It is stored in the ConfigMap `guardian-ledger-<set>`, with two keys. `state` is one JSON document, on which decisions are based. `history`
//! has one JSON record per line, for people; no decision reads it. Whatever a newer guardian with the same format has added is kept when this one
//! writes the ledger. A newer format is not touched.
//!
//! | module | what it has |
//! |---|---|
//! | `episode`, `names` | what is in progress, with the claimed attempts of hooks |
//! | `start`, `overdue` | answered starts, and hooks that are still due |
//! | `members` | what starts and hooks change |
//! | `former`, `holder` | members that have left, and pods with roles |
//! | `failover`, `restart`, `shutdown`, `update` | the same about the whole StatefulSet |
//! | `tick`, `snapshot` | tasks on a schedule, and the latest snapshot |
//! | `resize`, `lasting` | the next size of a container, and what lasts for a time: holds, failures, rules |
//! | `volume` | expansions of PVCs, and the replacement of a member's volumes |
//! | `data`, `content` | whether the data is gone, as the pods and as the backups show it |
//! | `inspection` | the problems that the database reports, and which versions can use its data |
//! | `remembered` | whose database it is and on which PVCs, and the StatefulSets whose place it has taken |
//! | `exchange` | restores and migrations that replace the data, and the files that they have set aside |
//! | `turn` | the turn of the StatefulSet in its group |
//! | `history` | the records for people |
//! | `backup_steps`, `announcement` | the schedules of the backups, their results, and when a backup is too old |
//! | `declared`, `request` | what the controller asks of the scheduler, and what people have asked for by annotations |
//! | `loading`, `doubt`, `omissions` | when a dump or a load may start, whether data may be lost, and what a backup has left out |
//! | `exclusion` | which operations may run beside each other |
//! | `inspected`, `pending`, `wait` | the answer of the command `inspect`, why a pod does not start, and a reported wait |
//! | `copied_runners` | the record in a pod of the runners that were copied into it |
//! | `stored_sentences`, `version` | sentences that later code reads again, and the guardian's version as a number |

pub mod announcement;
pub mod backup_steps;
mod capacity;
mod content;
pub mod copied_runners;
mod data;
mod declared;
mod doubt;
mod episode;
pub mod exchange;
pub mod exclusion;
mod failover;
mod former;
mod history;
mod holder;
pub mod inspected;
mod inspection;
mod lasting;
pub mod loading;
mod members;
pub mod names;
mod omissions;
mod overdue;
pub mod pending;
mod remembered;
mod request;
mod resize;
mod restart;
mod shutdown;
mod snapshot;
mod start;
pub mod stored_sentences;
mod task_run;
mod tick;
mod topology;
mod turn;
mod update;
pub mod version;
mod volume;
mod wait;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use capacity::{Capacity, MemoryUse, Place, PodUse, Reserve, ReserveState, VolumeUse};
pub use content::{Content, EmptyDatabase, Fingerprint, GoodBackup, Load, Suspicion};
pub use data::{DataLoss, EarlierData, KnownData, MemberData};
pub use declared::DeclaredBackups;
pub use episode::{Episode, Run, Scope};
pub use exchange::kind::{ExchangeKind, RestoreRequest};
pub use exchange::messages::advice_to_set_aside;
pub use exchange::{DataFolders, Exchange, ExchangeStage, Rehearsed, Replay, RestoredBackup, SetLayout, Side, SideName};
pub use failover::{Candidate, Failover, Outage, Setback, Stage};
pub use former::DepartedMember;
pub use history::{MAX_RECORD, MAX_RECORDS, Record, Verdict, failures};
pub use holder::Holder;
pub use inspected::Inspected;
pub use inspection::{Inspection, Limit, Reported, Server};
pub use lasting::{Failure, Failures, Released, Shed, StoredWait, TriggeredRule};
pub use overdue::{GivenUp, Overdue};
pub use remembered::{RememberedSet, Succession};
pub use request::AnsweredRequest;
pub use resize::Resize;
pub use restart::{Answer, LetIn, Position, Restart};
pub use shutdown::Shutdown;
pub use snapshot::{Snapshot, VolumeSnapshot};
pub use start::{Start, Unfinished};
pub use tick::TaskRun;
pub use topology::Topology;
pub use turn::Turn;
pub use update::Update;
pub use volume::{Expansion, Replacement};
pub use wait::ReportedWait;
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

/// What decisions are based on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct State {
    /// [`FORMAT`].
    pub format: u32,
    /// `metadata.uid` of the StatefulSet that was seen last.
    pub set_uid: String,
    /// Whether a cluster exists on these volumes: the `bootstrap` hook has run, or there were members before there was such a hook.
    #[serde(default)]
    pub bootstrapped: bool,
    /// What a person has said about volumes with an unknown history, by `metadata.uid` of the PVC, or of the StatefulSet if it has no volumes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub volumes: BTreeMap<String, Adopted>,
    /// The ordinal after the last one that was seen: a start from there on is a scale-out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<u32>,
    /// Ordinals before that one that were added by a scale-out, and whose first start is not answered yet.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub scaled_out: BTreeSet<u32>,
    /// When it was last seen without replicas: pods created after that are all back at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub emptied: Option<Timestamp>,
    /// What was tried without success, by scenario.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub given_up: BTreeMap<String, GivenUp>,
    /// How often pods were recreated because their hook failed, by ordinal, since it last succeeded.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub recreated: BTreeMap<u32, u32>,
    /// Hand-overs whose hook has ended, by `metadata.uid` of the pod, with the time when each of them started.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub handed_over: BTreeMap<String, Timestamp>,
    /// Pods of lost nodes whose `fence` hook did not prove that they cannot write, by `metadata.uid`, with the time when it ended.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unfenced: BTreeMap<String, Timestamp>,
    /// Pods of lost nodes that were deleted once they were fenced, by ordinal.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub released: BTreeMap<u32, Released>,
    /// The members that have left the cluster, by ordinal, until another pod is a member there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub former: BTreeMap<u32, DepartedMember>,
    /// The restart of the whole cluster that is in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<Restart>,
    /// The silence of the primary, and the failover that is in progress.
    #[serde(default, skip_serializing_if = "Outage::is_empty")]
    pub outage: Outage,
    /// The shutdown from which the StatefulSet is not back yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shutdown: Option<Shutdown>,
    /// What a person has said about updates of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub update: Option<Update>,
    /// The latest snapshot of its volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Snapshot>,
    /// The revision whose update has got the snapshot that `update.snapshot` asks for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshotted_for: Option<String>,
    /// The pods that have the roles that only one pod has at a time, or had them last, by role.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub holders: BTreeMap<String, Holder>,
    /// Pods that are taken out of the Services in `traffic`, by `metadata.uid`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sheds: BTreeMap<String, Shed>,
    /// The last start of each ordinal that needs nothing more. A start needs an answer if and only if it differs from this.
    #[serde(default)]
    pub answered: BTreeMap<u32, Start>,
    /// What is in progress, by id.
    #[serde(default)]
    pub episodes: BTreeMap<String, Episode>,
    /// Claimed attempts whose outcome is unknown, by run id.
    #[serde(default)]
    pub runs: BTreeMap<String, Run>,
    /// The rules that are triggered and not undone yet, by `RULE/POD UID`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub rules: BTreeMap<String, TriggeredRule>,
    /// The failures that rules by cause count, by ordinal.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failures: BTreeMap<u32, Failures>,
    /// When each rule with a budget was triggered, and when rules recreated each pod (`recreate/POD`), as long as that counts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub budgets: BTreeMap<String, Vec<Timestamp>>,
    /// The tasks that run on a schedule, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ticks: BTreeMap<String, TaskRun>,
    /// The `backup` and its `proof`, as `guardian backup` has recorded them. The controller only reports them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub backups: BTreeMap<String, TaskRun>,
    /// The digest of the announcement from which the schedules in `backups` were last taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub announced: Option<String>,
    /// `NAMESPACE/NAME` of the Secret that this announcement has named, for the advice on restores.
    #[serde(default, rename = "backupSecret", skip_serializing_if = "Option::is_none")]
    pub backup_secret: Option<String>,
    /// The backups that its policy declares.
    #[serde(default, rename = "declaredBackups", skip_serializing_if = "Option::is_none")]
    pub declared: Option<DeclaredBackups>,
    /// Whether a policy in force has ended the declared backups. A ledger that is merely new does not say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub declines_backups: bool,
    /// The requests that have been answered, by their annotation.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub requests: BTreeMap<String, AnsweredRequest>,
    /// The newest times to which the archived log restores the database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restorable: Option<Window>,
    /// What backups and restores have found out about the data.
    #[serde(default, skip_serializing_if = "Content::is_empty")]
    pub content: Content,
    /// What the pods and their volumes have shown of the data.
    #[serde(default, skip_serializing_if = "KnownData::is_empty")]
    pub data: KnownData,
    /// What the policy's command `inspect` has found.
    #[serde(default, skip_serializing_if = "Inspection::is_empty")]
    pub inspection: Inspection,
    /// How much disk space and memory the pods use.
    #[serde(default, skip_serializing_if = "Capacity::is_empty")]
    pub capacity: Capacity,
    /// Whether its last policy had `protect.namespace`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protects_namespace: bool,
    /// Its latest request for the turn in its group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turn: Option<Turn>,
    /// The latest expansion of each PVC, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub expansions: BTreeMap<String, Expansion>,
    /// The replacement of a member's volumes that is in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacement: Option<Replacement>,
    /// The exchanges of the data whose files are kept, oldest first. Only the last one can be in progress.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exchanges: Vec<Exchange>,
    /// When `unguard` or `disable --eject` has begun, until that command ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leaving: Option<Timestamp>,
    /// What is due but not done, for users. No decision is based on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holds: Vec<StoredWait>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// What a person has said about a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Adopted {
    /// It holds the data of a member of the cluster.
    Member,
    /// It holds nothing that matters.
    New,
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

impl State {
    /// The state when nothing is known about the StatefulSet yet.
    #[must_use]
    pub fn new(set_uid: &str) -> Self {
        Self { format: FORMAT, set_uid: set_uid.to_owned(), ..Self::default() }
    }

    /// Forgets what was known about older data under the same name, and what was in progress with it. What a person has said about volumes stays,
    /// because some of them may be the new ones.
    pub fn begin_anew(&mut self) {
        let (volumes, rest) = (std::mem::take(&mut self.volumes), std::mem::take(&mut self.rest));
        let mut new = Self { volumes, rest, exchanges: std::mem::take(&mut self.exchanges), ..Self::new(&self.set_uid) };
        new.declared = self.declared.take();
        new.requests = std::mem::take(&mut self.requests);
        // The older data is not forgotten while it is missed.
        if self.data.loss.is_some()
            && self.data.succession.as_ref().is_some_and(|succession| succession.successor == self.set_uid)
        {
            new.data = std::mem::take(&mut self.data);
            (new.content.last_good, new.content.earlier_window) = (self.content.last_good.take(), self.restorable.take());
        }
        *self = new;
    }
}

#[cfg(test)]
mod tests;
