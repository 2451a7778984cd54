//! The key `backup` as it is written.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::written::value::{Scalar, Spanned, Time};

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Backup {
    /// Namespace and name of a [repository](repositories.md) that an administrator has set up, such as `backups/restic`
    pub(crate) repository: Spanned<String>,
    /// When dumps are made, as in a CronJob. Default: daily between 03:00 and 04:00
    pub(crate) schedule: Option<Spanned<String>>,
    /// When the newest backup is [proven](backups.md#how-a-backup-is-proven). Default: daily between 05:00 and 06:00
    pub(crate) proof_schedule: Option<Spanned<String>>,
    /// Time zone of both schedules. Default: UTC
    pub(crate) time_zone: Option<Spanned<String>>,
    /// If `false`, no backup is proven, and none is deleted. It excludes `keep` and `pointInTime`. Use it if no copy of the StatefulSet can start
    pub(crate) prove: Option<Spanned<bool>>,
    /// Which backups [stay](backups.md#retention). Default: all
    pub(crate) keep: Option<Spanned<Keep>>,
    /// For PostgreSQL: the days within which [any moment](point-in-time.md) can be restored, such as `7d`
    pub(crate) point_in_time: Option<Spanned<Scalar>>,
    /// If `true`, a database without data [waits for its newest backup](guide/kubectl.md#come-back-after-a-loss) instead of starting empty
    pub(crate) restore_if_empty: Option<Spanned<bool>>,
    /// How long a backup or a proof may take. Default: 6h
    pub(crate) timeout: Option<Spanned<Time>>,
    /// A backup with less than this share of the last one's size is [suspect](backups.md#suspect-backups). `0%` suits a queue. Default: 50%
    pub(crate) shrink_limit: Option<Spanned<Scalar>>,
    /// The most bytes per second that a backup reads from the database, such as `20Mi`. Default: no limit
    pub(crate) rate_limit: Option<Spanned<Scalar>>,
    /// Volumes of the pods that have no data of the database. A proof gets empty directories in their place, and a restore leaves them alone
    pub(crate) without_volumes: Option<Vec<Spanned<String>>>,
    /// Further volumes whose files are all the database's, such as one for its logs. A restore replaces them too
    pub(crate) data_volumes: Option<Vec<Spanned<String>>>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Keep {
    /// Keeps all backups of this many days
    pub(crate) days: Option<Spanned<u32>>,
    /// Keeps one backup for each of this many days
    pub(crate) daily: Option<Spanned<u32>>,
    /// Keeps one backup for each of this many weeks
    pub(crate) weekly: Option<Spanned<u32>>,
    /// Keeps one backup for each of this many months
    pub(crate) monthly: Option<Spanned<u32>>,
}
