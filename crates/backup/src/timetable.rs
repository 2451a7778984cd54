//! When the CronJobs of a database run, and with which arguments. `guardian backup schedule` and the scheduler share this.

use std::time::Duration;

use guardian_ledger::announcement::Announcement;
use guardian_ledger::backup_steps::{self, BACKUP, LOG, PROOF};
use guardian_policy::Keep;

use crate::jobs::WEEKLY;
use crate::loss::SHRINK_LIMIT;
use crate::rights::Original;

/// The hours within which backups and proofs begin by default.
pub const USUAL_HOURS: [u8; 2] = [3, 5];
/// When a run looks whether a base backup is due, as after a gap in the log.
const LOOK_FOR_BASE: &str = "*/10 * * * *";
/// How long one Job stores the log once a minute. Each new Job has to download restic's lists of snapshots and of data first.
const LOG_JOB: Duration = Duration::from_mins(15);
/// The log is expected no more often than every so many minutes, because a prune or a check of the repository makes its runs wait.
const LOG_EXPECTED: u64 = 4;
/// How often a failed backup is tried again, as when the bucket was away.
const RETRIES: i32 = 3;

/// What a user has chosen for the backups of a database.
#[derive(Clone, Debug)]
pub struct Timetable<'a> {
    /// The database.
    pub original: Original<'a>,
    /// The cron expression of the dumps. There are none if only snapshots are proven.
    pub backup_at: Option<String>,
    /// The cron expression of the proofs, unless there are none.
    pub prove_at: Option<String>,
    /// The time zone of both.
    pub time_zone: &'a str,
    /// How long a backup or a proof may take.
    pub timeout: Duration,
    /// The percentage of an earlier backup's size below which a backup is suspect.
    pub shrink_limit: u8,
    /// The most bytes per second that a backup reads from the database.
    pub rate_limit: Option<u64>,
    /// The name by which people know the cluster.
    pub cluster_name: Option<String>,
    /// What is proven, and where.
    pub proof: &'a ProofOptions,
    /// How the write-ahead log is stored, if the proof has `point_in_time`.
    pub archiving: Archiving,
    /// The guardian's image.
    pub image: &'a str,
}

/// How often the write-ahead log and base backups are stored.
#[derive(Clone, Copy, Debug)]
pub struct Archiving {
    /// The minutes between two runs that store the log.
    pub interval: u64,
    /// How long such a run may take, and so keep the next ones from starting.
    pub timeout: Duration,
    /// Whether a base backup follows each dump, and not only one a week.
    pub has_daily_bases: bool,
}

impl Default for Archiving {
    fn default() -> Self {
        Self { interval: 1, timeout: Duration::from_mins(15), has_daily_bases: false }
    }
}

/// What is proven, and where.
#[derive(Clone, Debug, Default)]
pub struct ProofOptions {
    /// Whether it is a volume snapshot instead of a backup.
    pub of_snapshot: bool,
    /// The age from which a backup fails its proof.
    pub max_age: Option<Duration>,
    /// Which backups stay after a successful proof.
    pub keep: Keep,
    /// For how many days any moment can be restored, if the write-ahead log is archived.
    pub point_in_time: Option<u16>,
    /// Whether the copy starts only if it cannot reach the original.
    pub tests_isolation: bool,
    /// What replaces `NAMESPACE-SET` in the name of the copy's namespace.
    pub stem: Option<String>,
    /// Whether the copy runs in the namespace that an administrator has set up for all proofs of the database's namespace.
    pub shares_namespace: bool,
    /// The guardian's image, if it is not that of the installation.
    pub image: Option<String>,
    /// The StorageClass of the copy's volumes, if it is not that of the original.
    pub storage_class: Option<String>,
    /// The volumes in whose place the copy gets empty directories.
    pub without_volumes: Vec<String>,
}

/// What a CronJob does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// It stores a dump.
    Backup,
    /// It stores the write-ahead log.
    Log,
    /// It stores a base backup if one is due.
    Base,
    /// It proves the newest backup or snapshot.
    Proof,
}

impl Work {
    /// The end of the CronJob's name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Backup => BACKUP,
            Self::Log => "log",
            Self::Base => "base",
            Self::Proof => PROOF,
        }
    }

    /// How often a failed Job is tried again. The next run of the log or of the base backups is sooner than a retry would be useful.
    #[must_use]
    pub const fn retries(self) -> i32 {
        match self {
            Self::Backup => RETRIES,
            Self::Proof => 1,
            Self::Log | Self::Base => 0,
        }
    }

    /// The step in the ledger that becomes overdue if the CronJob does not run.
    const fn step(self) -> Option<&'static str> {
        match self {
            Self::Backup => Some(BACKUP),
            Self::Log => Some(LOG),
            Self::Proof => Some(PROOF),
            Self::Base => None,
        }
    }
}

/// One CronJob.
#[derive(Clone, Debug)]
pub struct Entry {
    /// What it does.
    pub work: Work,
    /// When it runs.
    pub cron: String,
    /// When the controller expects a success of it.
    pub expected: String,
    /// The arguments of `guardian`.
    pub arguments: Vec<String>,
    /// Variables that turn something on.
    pub switches: &'static [&'static str],
    /// After this time, Kubernetes ends a Job, also one whose pod has never started.
    pub deadline: Duration,
}

fn flag(name: &str, value: Option<impl ToString>) -> Option<String> {
    value.map(|value| format!("--{name}={}", value.to_string()))
}

impl Timetable<'_> {
    /// The CronJobs, in the order of [`Work`].
    #[must_use]
    pub fn entries(&self) -> Vec<Entry> {
        let expected = [("expect-backups", &self.backup_at), ("expect-proofs", &self.prove_at)];
        let expected = expected.into_iter().filter_map(|(name, cron)| flag(name, cron.as_deref().map(|cron| self.zoned(cron))));
        let shared = [self.bounds(), expected.collect()].concat();
        let mut entries = Vec::new();
        if let Some(cron) = &self.backup_at {
            let own = [flag("cluster-name", self.cluster_name.as_ref()), flag("rate-limit", self.rate_limit)];
            entries.push(self.entry(Work::Backup, cron, "create", shared.iter().cloned().chain(own.into_iter().flatten())));
            if self.proof.point_in_time.is_some() {
                entries.extend(self.archive(cron));
            }
        }
        if let Some(cron) = &self.prove_at {
            entries.push(self.entry(Work::Proof, cron, "prove", shared.into_iter().chain(self.proof.arguments(self.image))));
        }
        entries
    }

    /// A run of the log that hangs, or whose pod never starts, would keep the next ones from starting, so it has a shorter timeout.
    /// When a Job ends that has stayed for several runs, Kubernetes starts the next one at once, because that is overdue.
    fn archive(&self, dumps_at: &str) -> [Entry; 2] {
        let Archiving { interval, timeout, has_daily_bases } = self.archiving;
        let every = |minutes: u64| format!("*/{minutes} * * * *");
        let expected_cron = every(interval.max(LOG_EXPECTED));
        let expected = format!("--expect-log={}", self.zoned(&expected_cron));
        let stay = (interval == 1).then_some(LOG_JOB);
        let of_log = [expected.clone(), format!("--timeout={}s", timeout.as_secs())].into_iter();
        let log =
            self.entry(Work::Log, &every(interval), "log", of_log.chain(stay.map(|stay| format!("--for={}s", stay.as_secs()))));
        let of_base = [expected].into_iter().chain(self.bounds()).chain([format!("--if-due={}", self.zoned(dumps_at))]);
        let base = self.entry(Work::Base, LOOK_FOR_BASE, "base", of_base.chain(flag("rate-limit", self.rate_limit)));
        [
            Entry { expected: expected_cron, deadline: stay.unwrap_or_default() + timeout + Duration::from_mins(1), ..log },
            Entry { switches: if has_daily_bases { &[] } else { &[WEEKLY] }, ..base },
        ]
    }

    fn entry(&self, work: Work, cron: &str, verb: &str, flags: impl IntoIterator<Item = String>) -> Entry {
        let command = ["backup".to_owned(), verb.to_owned()].into_iter();
        let arguments = command.chain(self.original.arguments()).chain(flags).collect();
        Entry {
            work,
            cron: cron.to_owned(),
            expected: cron.to_owned(),
            arguments,
            switches: &[],
            deadline: self.timeout.saturating_mul(2),
        }
    }

    fn bounds(&self) -> Vec<String> {
        let limit = flag("shrink-limit", Some(self.shrink_limit).filter(|limit| *limit != SHRINK_LIMIT));
        [format!("--timeout={}s", self.timeout.as_secs())].into_iter().chain(limit).collect()
    }

    fn zoned(&self, cron: &str) -> String {
        format!("{cron} {}", self.time_zone)
    }
}

/// Tells the controller when these CronJobs are due.
#[must_use]
pub fn announcement(entries: &[Entry], time_zone: &str) -> Announcement {
    let schedule = |entry: &Entry| Some((entry.work.step()?.to_owned(), format!("{} {time_zone}", entry.expected)));
    Announcement {
        schedules: entries.iter().filter_map(schedule).collect(),
        generation: backup_steps::generation(),
        ..Announcement::default()
    }
}

impl ProofOptions {
    /// The flags of this proof for a CronJob, which may not read the installation's image.
    fn arguments(&self, image: &str) -> Vec<String> {
        let flags = [
            self.of_snapshot.then(|| "--snapshots".to_owned()),
            flag("max-age", self.max_age.map(|age| format!("{}s", age.as_secs()))),
            flag("keep-days", self.keep.days),
            flag("keep-daily", self.keep.daily),
            flag("keep-weekly", self.keep.weekly),
            flag("keep-monthly", self.keep.monthly),
            flag("point-in-time", self.point_in_time),
            flag("proof-storage-class", self.storage_class.as_ref()),
            flag("name", self.stem.as_ref()),
            self.shares_namespace.then(|| "--shared-namespace".to_owned()),
            Some(if self.tests_isolation { format!("--image={image}") } else { "--skip-isolation-test".to_owned() }),
        ];
        flags.into_iter().flatten().chain(self.without_volumes.iter().map(|name| format!("--without-volume={name}"))).collect()
    }
}
