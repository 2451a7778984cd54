//! `guardian backup`: stores the output of the policy's task `dump` with restic, and proves that it restores.
//!
//! All of this runs in the user's CronJobs or terminal. The controller only reports what these record in the ledger.
//!
//! | module | what |
//! |---|---|
//! | `schedule`, `container`, `rights` | the manifests of the CronJobs, with their containers and permissions |
//! | `database`, `job` | the StatefulSet, and how the result of a backup or proof is recorded for it |
//! | `create`, `restic` | one backup, and the calls of restic |
//! | `load`, `task` | a restore, and how its tasks get their standard input |
//! | `prove`, `source` | one proof, and the backup or snapshot that it restores |
//! | `live`, `place`, `unreachable` | the objects of its copy, their creation and deletion, and the test of their isolation |

mod container;
mod create;
pub(super) mod database;
mod job;
mod live;
pub(super) mod load;
mod place;
mod prove;
mod restic;
mod rights;
mod schedule;
mod source;
mod task;
mod unreachable;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::{env, fs};

use super::cluster;
use super::connection::Connection;
use super::failure::Failure;
use database::Target;

/// Back up a database with restic, and prove that the backups restore
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:
  guardian backup schedule -n shop postgres --secret backups/restic | kubectl apply -f -
  guardian backup create -n shop postgres
  guardian restore -n shop postgres --backup latest")]
pub(super) enum Command {
    Schedule(schedule::Args),
    Create(create::Args),
    Prove(prove::Args),
    /// Stop expecting backups and proofs, after you have deleted their CronJobs. No backup is deleted
    Unschedule(Target),
    /// Copy this program to a file, from which the container with restic runs it
    #[command(hide = true)]
    Install {
        path: PathBuf,
    },
    /// Fail if one of these addresses accepts connections
    #[command(hide = true)]
    Unreachable {
        addresses: Vec<SocketAddr>,
    },
}

pub(super) fn run(command: &Command, connection: &Connection) -> Result<(), Failure> {
    match command {
        Command::Schedule(args) => schedule::run(args, connection),
        Command::Create(args) => create::run(args, connection),
        Command::Prove(args) => prove::run(args, connection),
        Command::Unschedule(target) => target.open(connection, job::unschedule),
        Command::Install { path } => Ok(fs::copy(env::current_exe()?, path).map(drop)?),
        Command::Unreachable { addresses } => cluster::runtime()?.block_on(unreachable::check(addresses)),
    }
}
