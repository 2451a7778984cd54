//! `guardian backup schedule`: prints the manifests of the CronJobs that make and prove backups.

use guardian_backup::timetable::Work;
use guardian_ledger::backup_steps::{BACKUP, PROOF};
use guardian_objects::Object;

use crate::cli::flags::schedule::ScheduleFlags;
use crate::cli::flags::target::Target;
use crate::cli::output::print_manifests;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Write the CronJobs that make backups and prove that they restore
///
/// Prints two CronJobs, their ServiceAccounts and permissions, an isolated namespace for the copy in which backups are restored, and a ConfigMap that tells the
/// guardian when they are due. It changes nothing: apply the output, or commit it. With --snapshots, there is only a CronJob for proofs, because the policy has
/// the schedule of snapshots. With --point-in-time, two more CronJobs store PostgreSQL's write-ahead log and base backups.
///
/// Use this if you want to own the manifests. The key `backup` of a policy has the guardian keep them.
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
    /// Print only one part of the manifests, for a team that may apply objects only in its own namespaces
    #[arg(long, value_enum)]
    only: Option<Part>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// The objects in the namespaces of the database and of the Secret
    Team,
    /// The others: permissions in the guardian's namespace and for StorageClasses, and the namespace for proofs with its contents
    Admin,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.flags.check()?;
    args.target.open(connection, async |set| {
        let schedule = args.flags.schedule(&set).await?;
        let policy = set.policy(&set.observe().await?).await?;
        let is_own = |namespace: &str| namespace == set.namespace || namespace == schedule.home;
        let part = |object: &Object| if is_own(object.namespace()) { Part::Team } else { Part::Admin };
        let mut manifests = schedule.manifests(&set, &policy).await?;
        manifests.retain(|object| args.only.is_none_or(|only| only == part(object)));
        print_manifests(&manifests)?;
        match (args.only, set.object.gitops()) {
            (Some(Part::Admin), _) => return Ok(()),
            (Some(Part::Team), _) => {
                say!("Note: the CronJobs fail until an administrator has applied the output of --only admin");
            }
            (None, Some(tool)) => {
                say!("Note: if {tool} may write only to your own namespaces, split this with --only team and --only admin");
            }
            (None, None) => {}
        }
        let first_steps = schedule
            .has(Work::Base)
            .then_some(Work::Base.name())
            .into_iter()
            .chain([if schedule.has(Work::Backup) { BACKUP } else { PROOF }]);
        let command = |first| format!("kubectl create job -n {} --from=cronjob/{first} {first}-first", schedule.home);
        let commands = Vec::from_iter(first_steps.map(|step| command(schedule.name(step))));
        say!("After applying this, start the first run with: {}", commands.join(" && "));
        Ok(())
    })
}
