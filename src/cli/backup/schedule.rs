//! `guardian backup schedule`: prints the manifests of the CronJobs that make and prove backups.

use guardian_core::backup::jobs::daily_within;
use guardian_core::backup::steps::{self, BACKUP};

use super::flags::{Bounds, ClusterName, ProofFlags};
use crate::cli::flags::job::{self, Pod, Secret};
use crate::cli::flags::target::{self, Target, new_name};
use crate::cli::output::print_manifests;
use crate::ops::backup::schedule::{self, Entry, Schedule};
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;
use crate::ops::set::Set;

/// Write the CronJobs that make backups and prove that they restore
///
/// Prints two CronJobs, their ServiceAccounts and permissions, an isolated namespace for the copy in which backups are restored, and a ConfigMap that tells the
/// guardian when they are due. It changes nothing: apply the output, or commit it. With --snapshots, there is only a CronJob for proofs, because the policy has
/// the schedule of snapshots.
///
/// The CronJobs run in the namespace of the Secret. Choose one that is not enabled, so that the controller cannot reach the bucket's credentials.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup schedule -n shop postgres --secret backups/restic --keep-daily 7 --keep-weekly 4 --keep-monthly 6 > backups.yaml
  guardian backup schedule -n shop postgres --secret backups/restic --backup-at '0 * * * *' --prove-at '30 5 * * 0'
  guardian backup schedule -n shop postgres --snapshots")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    /// The Secret with restic's variables, such as RESTIC_REPOSITORY and RESTIC_PASSWORD
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = job::secret, required_unless_present = "snapshots", conflicts_with = "snapshots")]
    secret: Option<Secret>,
    /// When backups are made (default: daily between 03:00 and 04:00, at a minute that depends on the name)
    #[arg(long, value_name = "CRON", conflicts_with = "snapshots")]
    backup_at: Option<String>,
    /// When the latest one is proven (default: two hours after the default time of backups)
    #[arg(long, value_name = "CRON")]
    prove_at: Option<String>,
    /// Time zone of both schedules
    #[arg(long, value_name = "ZONE", default_value = "UTC")]
    time_zone: String,
    /// Only make backups, for a StatefulSet of which no copy can be started
    #[arg(long, conflicts_with_all = ["snapshots", "prove_at", "keep", "max_age", "proof_storage_class"])]
    no_proof: bool,
    #[command(flatten)]
    bounds: Bounds,
    #[command(flatten)]
    cluster_name: ClusterName,
    #[command(flatten)]
    pod: Pod,
    #[command(flatten)]
    proof: ProofFlags,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.expectations(&args.times("")).map_err(Failure::usage)?;
    args.target.open(connection, async |set| {
        let schedule = args.schedule(&set).await?;
        print_manifests(&schedule.manifests(&set).await?)?;
        let (home, first) =
            (&schedule.home, format!("{}-{}", schedule.stem, if args.secret.is_some() { BACKUP } else { steps::PROOF }));
        say!("After applying this, start the first run with: kubectl create job -n {home} --from=cronjob/{first} {first}-first");
        Ok(())
    })
}

impl Args {
    /// The cron expressions of the backups and of the proofs, if they are wanted.
    fn times(&self, name: &str) -> [Option<String>; 2] {
        let at = |named: &Option<String>, hour| named.clone().unwrap_or_else(|| daily_within(hour, name));
        [self.secret.is_some().then(|| at(&self.backup_at, 3)), (!self.no_proof).then(|| at(&self.prove_at, 5))]
    }

    /// The flags with which both CronJobs record these times.
    fn expectations(&self, times: &[Option<String>; 2]) -> Result<Vec<String>, String> {
        let wanted = ["backups", "proofs"].into_iter().zip(times).filter_map(|(what, cron)| Some((what, cron.as_ref()?)));
        wanted
            .map(|(what, cron)| Ok(format!("--expect-{what}={}", steps::schedule(&format!("{cron} {}", self.time_zone))?)))
            .collect()
    }

    async fn schedule(&self, set: &Set) -> Result<Schedule, Failure> {
        let stem = schedule::stem(set, self.proof.name.as_deref());
        let too_long = |_| Failure::usage(format!("{stem}-{BACKUP} cannot be the name of a CronJob: choose a short --name"));
        new_name(&format!("{stem}-{BACKUP}")).map_err(too_long)?;
        let (image, times) = (set.image(self.proof.image.as_deref()).await?, self.times(&set.full_name()));
        let shared = [target::arguments(set), self.bounds.flags(), self.expectations(&times)?].concat();
        let entry = |cron, verb: &str, own: Vec<String>| Entry {
            cron,
            arguments: [vec!["backup".to_owned(), verb.to_owned()], shared.clone(), own].concat(),
        };
        let cluster_name = Vec::from_iter(self.cluster_name.of(&set.cluster).map(|name| format!("--cluster-name={name}")));
        let [backups, proofs] = times;
        Ok(Schedule {
            home: self.secret.as_ref().map_or(&set.namespace, |(namespace, _)| namespace).clone(),
            stem,
            restic: self.secret.as_ref().map(|secret| self.pod.restic(secret)),
            limits: self.pod.limits(),
            time_zone: self.time_zone.clone(),
            timeout: self.bounds.timeout,
            backups: backups.map(|cron| entry(cron, "create", cluster_name)),
            proofs: proofs.map(|cron| (entry(cron, "prove", self.proof.flags(&image)), self.proof.proof())),
            image,
        })
    }
}
