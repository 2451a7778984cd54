//! `guardian restore`, with a subcommand for each kind of source.

mod dump;
mod job;
mod snapshot;
mod time;

use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Restore a dump, a moment of PostgreSQL, or a volume snapshot
///
/// `continue`, `undo` and `discard` follow a `restore dump --set-aside` or a `restore time --replace`.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:
  guardian restore dump -n shop postgres --backup latest
  guardian restore time -n shop postgres --to-time latest --replace
  guardian restore snapshot -n shop redis --from 20261121-120000 --to redis-copy")]
pub(super) enum Source {
    Dump(dump::Args),
    Time(time::Args),
    Snapshot(snapshot::Args),
    #[command(hide = true)]
    Job(job::Args),
}

impl Source {
    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        match self {
            Self::Dump(args) => args.run(connection),
            Self::Time(args) => args.run(connection),
            Self::Job(args) => args.run(connection),
            Self::Snapshot(args) => args.run(connection),
        }
    }
}
