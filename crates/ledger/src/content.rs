//! What backups and restores have found out about the content of the database.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;
use super::window::Window;

/// Which data a database had at one time, and how much.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Fingerprint {
    /// When the database had this data.
    pub time: Timestamp,
    /// The size of its dump, or 0 if that is unknown.
    pub bytes: u64,
    /// The UID of the StatefulSet.
    pub installation: String,
    /// The identity that all members share, such as PostgreSQL's system identifier.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
    /// The [short form](Self::short) of the UID of each member's PVC.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub volumes: BTreeSet<String>,
}

impl Fingerprint {
    /// The first characters of a UID, which are enough to tell those of one database apart.
    #[must_use]
    pub fn short(uid: &str) -> String {
        uid.chars().take(8).collect()
    }

    /// Why this is not the data of `earlier`, if it is not. The best evidence that both have decides.
    #[must_use]
    pub fn difference(&self, earlier: &Self) -> Option<String> {
        if let Some((now, before)) = self.identity.as_ref().zip(earlier.identity.as_ref()) {
            return (now != before).then(|| format!("its identity is {now} instead of {before}"));
        }
        if !self.volumes.is_empty() && !earlier.volumes.is_empty() {
            return self.volumes.is_disjoint(&earlier.volumes).then(|| "all of its volumes are new".to_owned());
        }
        (self.installation != earlier.installation).then(|| "its StatefulSet was created again".to_owned())
    }
}

/// What backups and restores have found out. The controller only reports it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Content {
    /// The backups suggest that data was lost, and nobody has accepted that yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspicion: Option<Suspicion>,
    /// The data that a person has accepted or restored last. Later backups are compared with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<Fingerprint>,
    /// The newest backup that was not suspect when it was stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_good: Option<GoodBackup>,
    /// The newest snapshot that has succeeded while the data was not in doubt. Its name is the ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_snapshot: Option<GoodBackup>,
    /// The newest times to which the archive restores other data than the database has now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier_window: Option<Window>,
    /// The first warnings of the newest backup that its policy has not accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omissions: Vec<String>,
    /// What the newest backup has found that could keep it from being restored.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// The UID of the StatefulSet from whose backups the present data was restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restored_from: Option<String>,
    /// The database has no data, and its pods wait for a restore.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub empty: Option<EmptyDatabase>,
    /// A load has begun, and has not succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incomplete: Option<Load>,
    /// When the repository was found to be damaged, unless a check of all its data has succeeded since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A database whose pods wait in their init containers, because they have no data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct EmptyDatabase {
    /// When the controller noticed that.
    pub since: Timestamp,
    /// Whether the ledger knew of data then. The lost data may be newer than any backup, so a person decides.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub had_data: bool,
    /// Whether the controller wants the newest backup to be restored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub wants_restore: bool,
    /// Why the last attempt has restored nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Content {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// A person says that the present data is right. Returns whether there was a doubt about it.
    pub fn accept(&mut self) -> bool {
        let (suspicion, incomplete) = (self.suspicion.take(), self.incomplete.take());
        let had_doubt = suspicion.is_some() || incomplete.is_some();
        self.accepted = suspicion.map(|suspicion| suspicion.newest).or(self.accepted.take());
        had_doubt
    }
}

/// A backup that the ledger can name without reading the repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GoodBackup {
    /// Its short ID.
    pub id: String,
    /// When its dump began.
    pub time: Timestamp,
}

/// A backup that has shrunk sharply, or is of other data than the one before it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Suspicion {
    /// A sentence that names the backup and the evidence.
    pub why: String,
    /// The short ID of the last backup before it.
    pub last_good: Option<String>,
    /// The newest backup. A person who accepts the loss accepts this data.
    pub newest: Fingerprint,
}

/// A load of a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Load {
    /// The short ID of the backup.
    pub backup: String,
    /// The one database that is loaded, or `None` for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    /// When the load began, and into which volumes.
    pub into: Fingerprint,
}
