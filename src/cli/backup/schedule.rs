//! `guardian backup schedule`: prints the manifests of the CronJobs that make and prove backups.

use guardian_core::backup::steps::{BACKUP, PROOF};

use crate::cli::flags::schedule::ScheduleFlags;
use crate::cli::flags::target::Target;
use crate::cli::output::print_manifests;
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;

/// Write the CronJobs that make backups and prove that they restore
///
/// Prints two CronJobs, their ServiceAccounts and permissions, an isolated namespace for the copy in which backups are restored, and a ConfigMap that tells the
/// guardian when they are due. It changes nothing: apply the output, or commit it. With --snapshots, there is only a CronJob for proofs, because the policy has
/// the schedule of snapshots. With --point-in-time, two more CronJobs store PostgreSQL's write-ahead log and base backups.
///
/// The CronJobs run in the namespace of the Secret. Choose one that is not enabled, so that the controller cannot reach the bucket's credentials.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup schedule -n shop postgres --secret backups/restic --keep-daily 7 --keep-weekly 4 --keep-monthly 6 > backups.yaml
  guardian backup schedule -n shop postgres --secret backups/restic --backup-at '0 * * * *' --prove-at '30 5 * * 0'
  guardian backup schedule -n shop postgres --secret backups/restic --point-in-time
  guardian backup schedule -n shop postgres --snapshots")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    flags: ScheduleFlags,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.flags.check()?;
    args.target.open(connection, async |set| {
        let schedule = args.flags.schedule(&set).await?;
        let policy = set.policy(&set.observe().await?).await?;
        print_manifests(&schedule.manifests(&set, &policy).await?)?;
        let first_steps =
            schedule.archive.iter().map(|_| "base").chain([if schedule.backups.is_some() { BACKUP } else { PROOF }]);
        let command = |first| format!("kubectl create job -n {} --from=cronjob/{first} {first}-first", schedule.home);
        let commands = Vec::from_iter(first_steps.map(|step| command(schedule.name(step))));
        say!("After applying this, start the first run with: {}", commands.join(" && "));
        Ok(())
    })
}
