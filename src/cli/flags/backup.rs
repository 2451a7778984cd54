//! The flags of backups and proofs, which `schedule` passes on to its CronJobs.

use std::num::NonZeroU64;
use std::time::Duration;

use guardian_backup::loss::SHRINK_LIMIT;
use guardian_backup::timetable::ProofOptions;
use guardian_ledger::backup_steps::{self, BACKUP, LOG, PROOF};
use guardian_objects::quantity;
use guardian_policy::{BACKUP_TIMEOUT, Keep};

use crate::cli::flags::duration;
use crate::cli::flags::target::{WithoutVolumes, new_name};
use crate::ops::backup::prove::Proof;
use crate::ops::backup::step::Settings;
use crate::plumbing::cluster::{Cluster, ClusterTitle};

/// The longest time that a flag takes, in hours.
const YEAR: u64 = 8760;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Bounds {
    /// How long a backup or a proof may take
    #[arg(long, value_name = "DURATION", value_parser = duration(YEAR), default_value = "6h")]
    pub(in crate::cli) timeout: Duration,
    /// Report a loss of data if a backup has less than this share of the last one's size; 0 never does, as for a cache or a queue
    #[arg(long, value_name = "PERCENT", default_value_t = SHRINK_LIMIT, value_parser = clap::value_parser!(u8).range(..100))]
    pub(super) shrink_limit: u8,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { timeout: BACKUP_TIMEOUT, shrink_limit: SHRINK_LIMIT }
    }
}

// Each CronJob passes both schedules, so that an alert also fires if the other one never starts.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct StepFlags {
    #[command(flatten)]
    bounds: Bounds,
    /// Record when backups are due, such as "0 3 * * * UTC", so that missing ones raise an alert
    #[arg(long, value_name = "SCHEDULE", value_parser = backup_steps::schedule)]
    expect_backups: Option<String>,
    /// Record when proofs are due
    #[arg(long, value_name = "SCHEDULE", value_parser = backup_steps::schedule)]
    expect_proofs: Option<String>,
    /// Record when the write-ahead log is due
    #[arg(long, value_name = "SCHEDULE", value_parser = backup_steps::schedule)]
    expect_log: Option<String>,
}

impl StepFlags {
    pub(in crate::cli) fn settings(&self) -> Settings {
        let schedules = [(BACKUP, &self.expect_backups), (PROOF, &self.expect_proofs), (LOG, &self.expect_log)];
        let schedules = schedules.into_iter().filter_map(|(step, schedule)| Some((step, schedule.clone()?))).collect();
        Settings { timeout: self.bounds.timeout, schedules, shrink_limit: self.bounds.shrink_limit, rate_limit: None }
    }
}

#[derive(Debug, Default, clap::Args)]
pub(in crate::cli) struct RateLimit {
    /// The most bytes per second that a dump or a base backup reads from the database, such as 20Mi, and at least 1M (default: no limit)
    #[arg(long, value_name = "QUANTITY", value_parser = rate)]
    rate_limit: Option<NonZeroU64>,
}

fn rate(text: &str) -> Result<NonZeroU64, String> {
    let bytes = quantity::parse_bytes(text).filter(|bytes| *bytes >= 1_000_000).and_then(NonZeroU64::new);
    bytes.ok_or_else(|| "write the bytes per second with their unit, such as 20Mi, and at least 1M".to_owned())
}

impl RateLimit {
    pub(in crate::cli) fn of(&self, step: &StepFlags) -> Settings {
        Settings { rate_limit: self.rate_limit, ..step.settings() }
    }

    pub(super) fn bytes(&self) -> Option<u64> {
        self.rate_limit.map(NonZeroU64::get)
    }
}

#[derive(Debug, Default, clap::Args)]
pub(in crate::cli) struct ClusterName {
    /// The name by which `guardian backup list` tells this cluster's backups from others (default: the kubeconfig's context)
    #[arg(long, value_name = "NAME")]
    cluster_name: Option<String>,
}

impl ClusterName {
    pub(in crate::cli) fn of(&self, cluster: &Cluster) -> Option<String> {
        let context = match &cluster.name {
            ClusterTitle::Context(name) => Some(name),
            ClusterTitle::Address(_) => None,
        };
        self.cluster_name.as_ref().or(context).filter(|name| !name.is_empty()).cloned()
    }
}

#[derive(Debug, Default, clap::Args)]
#[command(group = clap::ArgGroup::new("keep").multiple(true).conflicts_with("snapshots"))]
pub(in crate::cli) struct ProofFlags {
    /// Prove the latest volume snapshot instead of a backup
    #[arg(long)]
    pub(in crate::cli) snapshots: bool,
    /// Fail the proof if the backup is older (default: if its schedule has been due twice since, or 48h without a schedule)
    #[arg(long, value_name = "DURATION", value_parser = duration(YEAR))]
    max_age: Option<Duration>,
    /// After a successful proof, keep all backups of this many days before the proven one. Without any --keep flag, none is deleted
    #[arg(long, value_name = "N", group = "keep", value_parser = clap::value_parser!(u16).range(1..))]
    keep_days: Option<u16>,
    /// Keep one backup for each of the last N days
    #[arg(long, value_name = "N", group = "keep", value_parser = clap::value_parser!(u16).range(1..))]
    keep_daily: Option<u16>,
    /// Keep one backup for each of the last N weeks
    #[arg(long, value_name = "N", group = "keep", value_parser = clap::value_parser!(u16).range(1..))]
    keep_weekly: Option<u16>,
    /// Keep one backup for each of the last N months
    #[arg(long, value_name = "N", group = "keep", value_parser = clap::value_parser!(u16).range(1..))]
    keep_monthly: Option<u16>,
    /// For PostgreSQL: also store and prove base backups and the write-ahead log, so that any moment of the last DAYS can be restored (default: 7)
    #[arg(long, value_name = "DAYS", num_args = 0..=1, require_equals = true, default_missing_value = "7")]
    #[arg(conflicts_with = "snapshots", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) point_in_time: Option<u16>,
    /// Start the copy even if it can reach the original, as in a cluster that does not enforce NetworkPolicies
    #[arg(long)]
    skip_isolation_test: bool,
    /// The StorageClass of the copy's volumes (default: that of the original)
    #[arg(long, value_name = "CLASS")]
    proof_storage_class: Option<String>,
    /// Has no effect here. A guardian whose copy would get the folders of the original refuses this flag
    #[arg(long = "own-folders", hide = true)]
    _own_folders: bool,
    /// Run the copy in the namespace for all proofs of the database's namespace, as the scheduler's CronJobs do
    #[arg(long, hide = true, conflicts_with_all = ["snapshots", "name"])]
    shared_namespace: bool,
    #[command(flatten)]
    without: WithoutVolumes,
    /// Beginning of the names of the CronJobs and of the copy's namespace (default: NAMESPACE-SET)
    #[arg(long, value_parser = new_name)]
    pub(in crate::cli) name: Option<String>,
    /// The guardian's image (default: that of the installation)
    #[arg(long, value_parser = super::image_or_placeholder)]
    pub(in crate::cli) image: Option<String>,
}

impl ProofFlags {
    /// The defaults, except for this flag.
    pub(super) fn skipping_isolation_test(skip_isolation_test: bool) -> Self {
        Self { skip_isolation_test, ..Self::default() }
    }

    pub(in crate::cli) fn proof(&self) -> Proof {
        Proof(ProofOptions {
            shares_namespace: self.shared_namespace,
            of_snapshot: self.snapshots,
            max_age: self.max_age,
            keep: Keep { days: self.keep_days, daily: self.keep_daily, weekly: self.keep_weekly, monthly: self.keep_monthly },
            point_in_time: self.point_in_time,
            tests_isolation: !self.skip_isolation_test,
            stem: self.name.clone(),
            image: self.image.clone(),
            storage_class: self.proof_storage_class.clone(),
            without_volumes: self.without.volumes.clone(),
        })
    }
}
