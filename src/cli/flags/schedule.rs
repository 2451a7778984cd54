//! The flags from which the CronJobs of backups and proofs are written.

pub(in crate::cli) mod moved;

use std::time::Duration;

use guardian_backup::jobs::daily_within;
use guardian_backup::timetable::{Archiving, Timetable, USUAL_HOURS};
use guardian_ledger::backup_steps::{self, BACKUP};

use super::backup::{Bounds, ClusterName, ProofFlags, RateLimit};
use super::job::{self, Pod, Secret};
use super::network::NetworkFlags;
use super::target::new_name;
use crate::ops::backup::remote;
use crate::ops::backup::schedule::{self, Schedule};
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

const UTC: &str = "UTC";

fn minutes(text: &str) -> Result<u64, String> {
    let seconds = guardian_policy::duration(text)
        .map(|time| time.as_secs())
        .filter(|seconds| seconds % 60 == 0 && (60..=1800).contains(seconds));
    seconds.map(|seconds| seconds / 60).ok_or_else(|| "write whole minutes from 1m to 30m".to_owned())
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ScheduleFlags {
    /// The Secret with restic's variables, such as RESTIC_REPOSITORY and RESTIC_PASSWORD
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = job::secret, required_unless_present = "snapshots", conflicts_with = "snapshots")]
    secret: Option<Secret>,
    /// When backups are made (default: daily between 03:00 and 04:00, at a minute that depends on the name)
    #[arg(long, value_name = "CRON", conflicts_with = "snapshots")]
    backup_at: Option<String>,
    /// When the latest one is proven (default: two hours after the default time of backups)
    #[arg(long, value_name = "CRON")]
    prove_at: Option<String>,
    /// With --point-in-time: how often the write-ahead log is stored (default: 1m)
    #[arg(long, value_name = "DURATION", value_parser = minutes, requires = "point_in_time")]
    log_interval: Option<u64>,
    /// With --point-in-time: how long one such run may take (default: 15m). Raise it if the log that a server keeps needs longer to be stored
    #[arg(long, value_name = "DURATION", value_parser = super::duration(24), requires = "point_in_time")]
    log_timeout: Option<Duration>,
    /// With --point-in-time: make a base backup at each time of the dumps, but at most every 12 hours (default: weekly, and when the log has outgrown the last one)
    #[arg(long, requires = "point_in_time")]
    daily_base_backups: bool,
    #[command(flatten)]
    rate_limit: RateLimit,
    /// Time zone of both schedules
    #[arg(long, value_name = "ZONE", default_value = UTC)]
    time_zone: String,
    /// Only make backups, for a StatefulSet of which no copy can be started
    #[arg(long, conflicts_with_all = ["snapshots", "prove_at", "keep", "max_age", "proof_storage_class", "point_in_time"])]
    no_proof: bool,
    #[command(flatten)]
    bounds: Bounds,
    #[command(flatten)]
    cluster_name: ClusterName,
    #[command(flatten)]
    pod: Pod,
    #[command(flatten)]
    network: NetworkFlags,
    #[command(flatten)]
    proof: ProofFlags,
}

impl ScheduleFlags {
    /// Daily backups and proofs, as `backup schedule` writes them by default.
    pub(in crate::cli) fn daily(secret: Secret, pod: Pod, network: NetworkFlags, skip_isolation_test: bool) -> Self {
        Self {
            secret: Some(secret),
            backup_at: None,
            prove_at: None,
            log_interval: None,
            log_timeout: None,
            daily_base_backups: false,
            rate_limit: RateLimit::default(),
            time_zone: UTC.to_owned(),
            no_proof: false,
            bounds: Bounds::default(),
            cluster_name: ClusterName::default(),
            pod,
            network,
            proof: ProofFlags::skipping_isolation_test(skip_isolation_test),
        }
    }

    /// Fails for a time or a time zone that cannot be read.
    pub(in crate::cli) fn check(&self) -> Result<(), Failure> {
        let check = |cron| backup_steps::schedule(&format!("{cron} {}", self.time_zone)).map(drop);
        self.times("").into_iter().flatten().try_for_each(check).map_err(Failure::usage)
    }

    /// The cron expressions of the backups and of the proofs, if they are wanted.
    fn times(&self, name: &str) -> [Option<String>; 2] {
        let at = |named: &Option<String>, hour| named.clone().unwrap_or_else(|| daily_within(hour, name));
        let [of_backups, of_proofs] = USUAL_HOURS;
        [self.secret.is_some().then(|| at(&self.backup_at, of_backups)), (!self.no_proof).then(|| at(&self.prove_at, of_proofs))]
    }

    pub(in crate::cli) async fn schedule(&self, set: &Set) -> Result<Schedule, Failure> {
        let stem = schedule::stem(set, self.proof.name.as_deref());
        let too_long = |_| Failure::usage(format!("{stem}-{BACKUP} cannot be the name of a CronJob: choose a short --name"));
        new_name(&format!("{stem}-{BACKUP}")).map_err(too_long)?;
        self.check()?;
        let image = set.image(self.proof.image.as_deref()).await?;
        let [backup_at, prove_at] = self.times(&set.full_name());
        let proof = self.proof.proof();
        let usual = Archiving::default();
        let timetable = Timetable {
            original: remote::original(set),
            backup_at,
            prove_at,
            time_zone: &self.time_zone,
            timeout: self.bounds.timeout,
            shrink_limit: self.bounds.shrink_limit,
            rate_limit: self.rate_limit.bytes(),
            cluster_name: self.cluster_name.of(&set.cluster),
            proof: &proof,
            archiving: Archiving {
                interval: self.log_interval.unwrap_or(usual.interval),
                timeout: self.log_timeout.unwrap_or(usual.timeout),
                has_daily_bases: self.daily_base_backups,
            },
            image: &image,
        };
        let entries = timetable.entries();
        let access = match &self.secret {
            Some(secret) => Some(self.pod.access(&set.cluster, secret, &self.network).await?),
            None => None,
        };
        Ok(Schedule {
            home: self.secret.as_ref().map_or(&set.namespace, |(namespace, _)| namespace).clone(),
            stem,
            egress_ports: access.as_ref().map_or_else(|| self.network.egress_ports(), |access| access.egress_ports.clone()),
            limits: access.as_ref().map_or_else(|| self.pod.limits(), |access| access.limits),
            restic: access.map(|access| access.restic),
            time_zone: self.time_zone.clone(),
            entries,
            proof,
            image,
        })
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};
    use guardian_backup::jobs::{Limits, Restic, WEEKLY, Worker};
    use guardian_backup::rescheduling;

    use super::*;

    #[test]
    fn the_flags_that_are_read_from_cron_jobs_are_accepted() {
        let cron_job = |cron: &str, words: &str| {
            let restic =
                Some(Restic { image: "restic:1".to_owned(), secret: "restic".to_owned(), storage: 3 << 30, placement: None });
            let arguments =
                words.replace("SET", "db --namespace=shop --installation=own").split(' ').map(str::to_owned).collect();
            let worker = Worker {
                namespace: "backups".into(),
                name: "n".into(),
                image: "i".into(),
                restic,
                limits: Limits::SMALL,
                arguments,
                switches: if cron == "weekly" { &[WEEKLY] } else { &[] },
                egress_ports: Some(vec![9000, 22]),
            };
            guardian_objects::CronJob::from_json(serde_json::json!(worker.cron_job(
                cron,
                "Asia/Tokyo",
                0,
                Duration::from_mins(15)
            )))
        };
        let all = [
            cron_job("1 2 * * *", "backup create SET --timeout=99s --expect-backups=x --cluster-name=east --rate-limit=2000000"),
            cron_job("3 4 * * *", "backup prove SET --timeout=99s --keep-days=9 --point-in-time=30 --name=own --image=i"),
            cron_job("*/7 * * * *", "backup log SET --timeout=600s"),
            cron_job("*/10 * * * *", "backup base SET --timeout=99s --if-due=x"),
        ];
        assert!(all.iter().all(|one| rescheduling::is_for(one, "shop", "db") && !rescheduling::is_for(one, "other", "db")));
        let words = [String::new()].into_iter().chain(rescheduling::flags(&all));
        let read = ScheduleFlags::from_arg_matches(&ScheduleFlags::augment_args(clap::Command::new("")).get_matches_from(words))
            .unwrap();
        assert_eq!(read.times("").map(Option::unwrap), ["1 2 * * *", "3 4 * * *"]);
        assert_eq!(
            (read.log_interval, read.log_timeout, read.bounds.timeout.as_secs()),
            (Some(7), Some(Duration::from_mins(10)), 99)
        );
        assert_eq!((read.proof.point_in_time, read.proof.name, read.pod.limits()), (Some(30), None, Limits::SMALL));
        assert_eq!((read.daily_base_backups, read.rate_limit.bytes()), (true, Some(2_000_000)));
        assert_eq!(read.network.egress_ports(), Some(vec![9000, 22]));
        assert!(rescheduling::flags(&all).contains(&"--ephemeral-storage=3Gi".to_owned()));
        let weekly = cron_job("weekly", "backup base SET --if-due=x");
        assert!(!rescheduling::flags(&[weekly]).concat().contains("base"));
        assert_eq!((read.secret, read.time_zone.as_str()), (job::secret("backups/restic").ok(), "Asia/Tokyo"));
    }

    #[test]
    fn the_daily_schedule_is_that_of_the_flags_defaults() {
        let matches = ScheduleFlags::augment_args(clap::Command::new("")).get_matches_from(["", "--secret=backups/restic"]);
        let parsed = ScheduleFlags::from_arg_matches(&matches).unwrap();
        let daily =
            ScheduleFlags::daily(job::secret("backups/restic").unwrap(), parsed.pod.clone(), NetworkFlags::default(), false);
        assert_eq!(format!("{daily:?}"), format!("{parsed:?}"));
    }
}
