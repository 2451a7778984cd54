//! The key `backup`: which backups a team wants of its database.

use serde::{Deserialize, Serialize};

use super::{Logic, Policy};

/// The backups that a policy declares. The controller stores this in the ledger, from which the scheduler writes the CronJobs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupPlan {
    /// `NAMESPACE/NAME` of the repository's definition.
    pub repository: String,
    /// When dumps are made, if that is not the default time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// When the newest backup is proven, if that is not the default time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof_schedule: Option<String>,
    /// The time zone of both schedules.
    pub time_zone: String,
    /// Whether no backup is proven.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skips_proofs: bool,
    /// Which backups stay.
    pub keep: Keep,
    /// For how many days any moment can be restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub point_in_time: Option<u16>,
    /// Whether a database without data waits for its newest backup.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub restore_if_empty: bool,
    /// How long a backup or a proof may take.
    pub timeout_seconds: u64,
    /// The percentage of an earlier backup's size below which a backup is suspect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrink_limit: Option<u8>,
    /// The most bytes per second that a backup reads from the database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate_limit: Option<u64>,
    /// The volumes of the pods that have no data of the database.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_volumes: Vec<String>,
    /// Further volumes whose files are all the database's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub data_volumes: Vec<String>,
}

/// Which backups are kept. A backup stays if any rule keeps it. Without a rule, all stay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Keep {
    /// All backups of this many days before the proven one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub days: Option<u16>,
    /// One backup for each of the last so many days that have one, in UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub daily: Option<u16>,
    /// One for each of the last so many weeks, which begin on Monday.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weekly: Option<u16>,
    /// One for each of the last so many months.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub monthly: Option<u16>,
}

impl Keep {
    /// The rules that keep what these keep, and what `least` keeps.
    #[must_use]
    pub fn at_least(self, least: Self) -> Self {
        if self == Self::default() {
            return self;
        }
        Self {
            days: self.days.max(least.days),
            daily: self.daily.max(least.daily),
            weekly: self.weekly.max(least.weekly),
            monthly: self.monthly.max(least.monthly),
        }
    }
}

impl Policy {
    /// Whether a database without data waits until its newest backup is restored.
    #[must_use]
    pub fn restores_if_empty(&self) -> bool {
        self.backup.as_ref().is_some_and(|backup| backup.restore_if_empty)
    }

    /// Whether its hook `init` waits for the controller if the volume is empty, so that a primary cannot start without its data.
    #[must_use]
    pub fn holds_empty_primary(&self) -> bool {
        // A replica set of two members needs the vote of the empty one to elect the other.
        let needs_empty_member = self.engine().is_some_and(|engine| engine.logic() == Some(Logic::MongoDb));
        self.role.is_some() && self.hooks.reports_empty_volume() && !needs_empty_member
    }
}
