//! An exchange of the data: a restore that replaces it, or a migration. The ledger of each StatefulSet that takes part has a copy.

pub mod kind;
pub(crate) mod messages;
mod state;

use crate::stored_sentences::backups::image_in_layout;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// One exchange, from its preparation until a person has discarded the files that it has set aside.
///
/// An earlier controller keeps unknown fields only at this level, so new fields belong here, and not into the types below.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Exchange {
    /// A random ID. It names its folder on the volumes, and its objects.
    pub id: String,
    /// It grows with each write, so the newest copy can be told.
    pub version: u64,
    /// A random ID of the command that carries it out. A command that finds another ID here ends.
    pub driver: String,
    /// What is restored. A migration has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<Replay>,
    /// The dump that is restored in place of a log. `replay` then has its time, so that earlier releases see a restore, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<RestoredBackup>,
    /// The database before the exchange.
    pub old: Side,
    /// The database after the exchange.
    pub new: Side,
    /// The data that the pods get.
    #[serde(rename = "toward")]
    pub target: SideName,
    /// How far it has come.
    pub stage: ExchangeStage,
    /// When that stage began.
    pub since: Timestamp,
    /// Until when the command waits for the user's release.
    pub until: Timestamp,
    /// How often the creation of the new data has begun.
    pub fills: u32,
    /// Why the last one has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether a swap has begun, so that the old files may have left their place.
    pub has_renamed: bool,
    /// Whether the deletion of the files that are set aside has begun.
    pub is_discarded: bool,
    /// Whether the files of a failed attempt could not be removed. The record then stays until they are.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_copy: bool,
    /// When the new data was opened to clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opened: Option<Timestamp>,
    /// In an exchange without `data_folders`: the volumes that have no data of the database, and stay as they are.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The warnings of the task `dump` that the user has accepted. Version 0.2.0 also has its sentences about changed tables here.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub accepted: BTreeSet<String>,
    /// The tables whose content the load may change, with the number of rows that each may lose.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub accepted_changes: BTreeMap<String, u64>,
    /// The folders with the database's files, on either side. Version 0.2.0 has exchanged all files of each volume that is not in `without`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_folders: Option<DataFolders>,
    /// The PVCs that also have other files than the database's. No command deletes them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub shared_claims: BTreeSet<String>,
    /// The PVCs of replicas that had lost their old files when the exchange was undone.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub emptied_claims: BTreeSet<String>,
    /// The PVCs that the command has created for the new release.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub created_claims: BTreeSet<String>,
    /// The temporary PVC for the dump, if the database's volume has no room for that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dump_claim: Option<String>,
    /// The role of the primary, if the policy names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub primary_role: Option<String>,
    /// The pod that was the primary when the old database stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub old_primary: Option<String>,
    /// The transaction by which the user has named the moment of a restore.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before_transaction: Option<u64>,
    /// Whether the user has named that moment as `latest`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub to_latest: bool,
    /// Whether the scheduler has begun it, because the database was empty.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_automatic: bool,
    /// The UID of the StatefulSet whose backup is restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restored_from: Option<String>,
    /// What the rehearsal of a migration has seen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rehearsed: Option<Rehearsed>,
    /// For a database without an identity: a token that names the creation of each side's data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub creations: BTreeMap<SideName, String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// Paths from the top of a PVC, by the name of that PVC with `N` in the place of an ordinal. An empty path stands for the whole PVC.
pub type DataFolders = BTreeMap<String, BTreeSet<String>>;

/// What the real migration compares with its rehearsal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Rehearsed {
    /// A short hash of each difference that the rehearsal has shown.
    pub differences: BTreeSet<String>,
    /// Whether the old database had any table or sequence.
    pub has_digests: bool,
    /// The name of the first process of the new server's container, after the chart's first start had ended.
    pub first_process: Option<String>,
}

/// The arguments of a restore to a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Replay {
    /// The moment.
    pub moment: Timestamp,
    /// The mark that the restore leaves in the data directory.
    pub mark: String,
    /// `NAMESPACE/SET` of the archive, if that is another StatefulSet.
    pub of: Option<String>,
    /// The beginning of the UID of the StatefulSet that has stored it, or empty.
    pub installation: String,
    /// Whether subscriptions stay enabled.
    pub keeps_subscriptions: bool,
}

/// The backup that a restore loads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RestoredBackup {
    /// The ID of its snapshot.
    pub id: String,
    /// Whether its inventory counts any row, document or key.
    pub has_rows: bool,
}

/// The database before or after an exchange.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Side {
    /// Its StatefulSets. The first one has the primary.
    pub sets: Vec<SetLayout>,
    /// The identity of its data, if it has one.
    pub identity: Option<String>,
    /// The PVCs with its files.
    pub claims: BTreeSet<String>,
    /// The size of those files, when it served last.
    pub bytes: Option<u64>,
}

/// One StatefulSet of a [`Side`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct SetLayout {
    /// Its name.
    pub name: String,
    /// The name of the server's container.
    pub container: String,
    /// The ordinals of its pods.
    pub ordinals: Range<u32>,
    /// The image, user, data folder and mounts of the server, in words.
    pub layout: String,
    /// A digest of the server's command and variables.
    pub settings: String,
}

/// One of the two sides.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SideName {
    /// The restored or migrated data.
    #[default]
    New,
    /// The data from before.
    Old,
}

/// The stages of an exchange, in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ExchangeStage {
    /// The database serves, until the user applies the other release.
    #[default]
    Awaiting,
    /// The pods stop, and a finalizer keeps their names taken.
    Parking,
    /// Hidden pods create the new data in a folder of its own.
    Filling,
    /// Renames set the present files aside, and put the others in their place.
    Swapping,
    /// The files are in place. The pods wait until their templates fit them.
    Swapped,
    /// The pods start.
    Opening,
    /// The database serves, and the files of the other side are kept.
    Done,
}

impl SideName {
    /// The other side.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::New => Self::Old,
            Self::Old => Self::New,
        }
    }

    /// The name of the folder in which the files of this side wait.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Old => "old",
        }
    }
}

impl Side {
    /// Its StatefulSet with this name.
    #[must_use]
    pub fn layout_of(&self, set: &str) -> Option<&SetLayout> {
        self.sets.iter().find(|layout| layout.name == set)
    }

    /// The name of the StatefulSet with the primary.
    #[must_use]
    pub fn primary(&self) -> &str {
        self.sets.first().map_or("", |layout| &layout.name)
    }
}

impl Exchange {
    /// Returns a copy of this exchange that enters a stage now.
    #[must_use]
    pub fn at(&self, stage: ExchangeStage, now: Timestamp) -> Self {
        Self { stage, since: now, ..self.clone() }
    }

    /// One of its sides.
    #[must_use]
    pub const fn side(&self, side: SideName) -> &Side {
        match side {
            SideName::New => &self.new,
            SideName::Old => &self.old,
        }
    }

    /// The old or the new side, to change it.
    pub const fn side_mut(&mut self, side: SideName) -> &mut Side {
        match side {
            SideName::New => &mut self.new,
            SideName::Old => &mut self.old,
        }
    }

    /// Whose files the server would find if it started now.
    #[must_use]
    pub fn side_on_volumes(&self) -> SideName {
        if self.stage > ExchangeStage::Swapping {
            return self.target;
        }
        // Before the swap, an undo starts from the new files, and a first run from the old ones.
        if self.opened.is_some() { SideName::New } else { SideName::Old }
    }

    /// The names of all StatefulSets that take part. Their ledgers are written in this order.
    #[must_use]
    pub fn sets(&self) -> BTreeSet<&str> {
        self.old.sets.iter().chain(&self.new.sets).map(|layout| layout.name.as_str()).collect()
    }

    /// Whether it has not ended.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.stage != ExchangeStage::Done
    }

    /// Whether the pods have to stay stopped.
    #[must_use]
    pub fn parks(&self) -> bool {
        (ExchangeStage::Parking..=ExchangeStage::Swapped).contains(&self.stage)
    }
}

impl SetLayout {
    /// The word `image` with the name and the tag of the server's image.
    pub fn image(&self) -> &str {
        image_in_layout(&self.layout)
    }
}
