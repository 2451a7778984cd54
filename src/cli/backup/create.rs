//! `guardian backup create`: one backup.

use std::env;

use super::database::{DUMP, Database, Target};
use super::job::{BACKUP, Job};
use super::restic;
use crate::cli::connection::Connection;
use crate::cli::failure::Failure;

/// Store one backup now
///
/// Streams the output of the policy's task `dump` into restic, and records the result for `guardian status`. A dump that fails, is cut off or is empty is
/// not stored.
///
/// You need restic 0.17 or newer with its usual variables, such as RESTIC_REPOSITORY, and the permissions of `guardian run`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    job: Job,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |database| args.job.run(database, BACKUP, create(database, connection)).await)
}

async fn create(database: &Database, connection: &Connection) -> Result<String, Failure> {
    database.policy_with(&[DUMP]).await?;
    let program = env::current_exe().map_err(|error| format!("cannot find this program's file: {error}"))?;
    let run = vec![program.display().to_string(), "run".to_owned()];
    let dump = [run, database.arguments(), vec![format!("tasks.{DUMP}")], connection.flags()].concat();
    let backup = restic::store(&database.full_name(), database.uid(), &dump).await?;
    Ok(format!("stored {backup}"))
}
