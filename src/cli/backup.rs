//! `guardian backup`: stores the output of the policy's task `dump` with restic, and proves that it restores.

pub(super) mod data;
mod list;
mod schedule;
mod transactions;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use std::{env, fs};

use guardian_backup::jobs::WEEKLY;
use guardian_backup::postgres::BaseSchedule;
use guardian_ledger::backup_steps::{self, BACKUP, BASE, LOG};

use crate::cli::flags::backup::{ClusterName, ProofFlags, RateLimit, StepFlags};
use crate::cli::flags::target::Target;
use crate::ops::backup::postgres::{runs, server, store};
use crate::ops::backup::step::Settings;
use crate::ops::backup::{self, create, direct, prove, restic};
use crate::plumbing::connection::{Connection, runtime};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::{isolation, new_claims};

/// Back up a database with restic, and prove that the backups restore
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:
  guardian backup schedule -n shop postgres --secret backups/restic | kubectl apply -f -
  guardian backup create -n shop postgres
  guardian backup list -n shop postgres
  guardian restore dump -n shop postgres --backup latest")]
pub(super) enum Command {
    Schedule(Box<schedule::Args>),
    /// Store one backup now
    ///
    /// Streams the output of the policy's task `dump` into restic, stores the database's inventory beside it, and records the result for `guardian status`.
    /// A dump that fails, is cut off or lacks a database is not stored, and is tried again in another pod, and finally in the primary.
    ///
    /// You need restic 0.17 or newer with its usual variables, such as RESTIC_REPOSITORY, and the permissions of `guardian run`.
    Create {
        #[command(flatten)]
        target: Target,
        /// Dump this pod as it is, even if it is behind its primary or has lost it. The backup carries a warning
        #[arg(long)]
        pod: Option<String>,
        #[command(flatten)]
        cluster_name: ClusterName,
        #[command(flatten)]
        rate_limit: RateLimit,
        #[command(flatten)]
        step: StepFlags,
    },
    /// Store PostgreSQL's write-ahead log now, for point-in-time recovery
    ///
    /// Stores the full segments that the repository lacks, and the open one as far as it is written. It also raises `wal_keep_size` in each pod to a
    /// fifth of its free disk. It fails if the present moment cannot be restored afterwards, as after a gap in the log.
    Log {
        #[command(flatten)]
        target: Target,
        /// Store it once a minute for this long, or until a run fails
        #[arg(long = "for", value_name = "DURATION", value_parser = super::flags::duration(24))]
        period: Option<Duration>,
        #[command(flatten)]
        step: StepFlags,
    },
    /// Store a base backup of PostgreSQL now, for point-in-time recovery
    ///
    /// Copies the primary's files, and stores the log that their recovery needs. Then it merges the log of each finished day into one snapshot.
    Base {
        #[command(flatten)]
        target: Target,
        /// Only if the log has a gap, or this schedule has been due at least 12 hours after the last base backup
        #[arg(long, value_name = "SCHEDULE", value_parser = backup_steps::schedule)]
        if_due: Option<String>,
        /// With --if-due: only if the last base backup is a week old, or the log since then is larger than it
        #[arg(long, env = WEEKLY, requires = "if_due")]
        weekly: bool,
        #[command(flatten)]
        rate_limit: RateLimit,
        #[command(flatten)]
        step: StepFlags,
    },
    /// Prove now that the latest backup or snapshot restores
    ///
    /// Starts an isolated copy of the StatefulSet, loads the latest backup, runs the policy's task `verify`, compares the copy with the backup's inventory,
    /// and deletes the copy. A backup that is empty, old, damaged, much smaller than before or of other data fails the proof. After a success, the repository
    /// is checked once a week, and expired backups are deleted.
    ///
    /// The output of `guardian backup schedule` must have been applied, because it prepares the place for the copy.
    Prove {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        proof: ProofFlags,
        /// Skip the backup of a database that has no rows yet, for the first proof that the scheduler starts
        #[arg(long, hide = true)]
        unless_empty: bool,
        #[command(flatten)]
        step: StepFlags,
    },
    List(list::Args),
    Transactions(transactions::Args),
    /// Stop expecting backups and proofs, after you have deleted their CronJobs, and reset `wal_keep_size`. No backup is deleted
    Unschedule(Target),
    /// Create the repository unless it exists, for the Job that an administrator starts
    #[command(hide = true)]
    Init,
    /// Reset `wal_keep_size`, after point-in-time recovery has left a policy
    #[command(hide = true)]
    ReleaseLog(Target),
    /// Copy this program to a file, from which the container with restic runs it
    #[command(hide = true)]
    Install {
        path: PathBuf,
    },
    /// Pass on the data that another process of the guardian sends to restic
    #[command(hide = true)]
    Relay {
        directory: PathBuf,
    },
    /// Run a step of a restore with the input that another process of the guardian sends from this address
    #[command(hide = true)]
    Receive {
        address: SocketAddr,
        certificate: String,
        #[arg(last = true, required = true)]
        step: Vec<String>,
    },
    /// Send what is written into a new named pipe to another process of the guardian at this address
    #[command(hide = true)]
    Send {
        address: SocketAddr,
        certificate: String,
        pipe: PathBuf,
    },
    /// Tell Kubernetes whether these folders have files
    #[command(hide = true)]
    FirstLook {
        folders: Vec<PathBuf>,
    },
    /// Fail if one of these addresses accepts connections
    #[command(hide = true)]
    Unreachable {
        addresses: Vec<SocketAddr>,
    },
}

/// Runs a step that needs the server, and prints its result.
async fn unless_shut_down(
    set: &Set,
    settings: &Settings,
    step: &str,
    work: impl Future<Output = Result<String, Failure>>,
) -> Result<(), Failure> {
    match settings.skip_if_shut_down(set, &[step]).await? {
        Some(why) => print(&why),
        None => print(&Box::pin(work).await?),
    }
    Ok(())
}

pub(super) fn run(command: &Command, connection: &Connection) -> Result<(), Failure> {
    match command {
        Command::Schedule(args) => schedule::run(args, connection),
        Command::Create { target, pod, cluster_name, rate_limit, step } => target.open(connection, async |set| {
            let cluster = cluster_name.of(&set.cluster);
            let settings = rate_limit.of(step);
            let work = create::create(&set, &settings, cluster.as_deref(), pod.as_deref());
            unless_shut_down(&set, &settings, BACKUP, work).await
        }),
        Command::Log { target, period, step } => target.open(connection, async |set| {
            let settings = step.settings();
            let run = async || {
                let set = set.reread().await?;
                unless_shut_down(&set, &settings, LOG, store::log(&set, &settings)).await
            };
            runs::each_minute(period.unwrap_or_default(), run).await
        }),
        Command::Base { target, if_due, weekly, rate_limit, step } => target.open(connection, async |set| {
            let schedule = if_due.as_deref().map(|times| BaseSchedule { times, is_weekly: *weekly });
            let settings = rate_limit.of(step);
            unless_shut_down(&set, &settings, BASE, store::base(&set, &settings, schedule)).await
        }),
        Command::Prove { target, proof, unless_empty, step } => target.open(connection, async |set| {
            // The proof records why the repository cannot be read.
            if *unless_empty && prove::is_newest_backup_empty(&set).await.unwrap_or_default() {
                print("the database has no rows yet, so its first proof is the scheduled one");
                return Ok(());
            }
            proof.proof().run(&set, &step.settings(), print).await
        }),
        Command::Init => {
            let is_new = runtime()?.block_on(restic::Restic::default().init())?;
            print(if is_new { "The repository is created." } else { "The repository exists already." });
            Ok(())
        }
        Command::ReleaseLog(target) => target.open(connection, async |set| server::release_log(&Runner::of(set).await?).await),
        Command::List(args) => list::run(args, connection),
        Command::Transactions(args) => transactions::run(args, connection),
        Command::Unschedule(target) => target.open(connection, async |set| {
            backup::unschedule(&set).await?;
            print(&format!("Backups of {} are no longer expected, until one of their CronJobs runs again.", set.full_name()));
            Ok(())
        }),
        Command::Install { path } => Ok(fs::copy(env::current_exe()?, path).map(drop)?),
        Command::Relay { directory } => restic::relay::run(directory),
        Command::Receive { address, certificate, step } => runtime()?.block_on(direct::receive(*address, certificate, step)),
        Command::Send { address, certificate, pipe } => runtime()?.block_on(direct::send(*address, certificate, pipe)),
        Command::FirstLook { folders } => new_claims::answer_for(folders),
        Command::Unreachable { addresses } => runtime()?.block_on(isolation::check(addresses)),
    }
}

fn print(result: &str) {
    anstream::println!("{}", printable(result));
}
