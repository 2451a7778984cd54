//! `guardian restore`, with a subcommand for each kind of source. `released` has the spellings without one.

mod dump;
mod released;
mod snapshot;
mod time;

use clap::{ArgMatches, FromArgMatches as _, Subcommand};
pub(super) use released::Args;

use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

const NAME: &str = "restore";

#[derive(Debug, Subcommand)]
pub(super) enum Source {
    Dump(dump::Args),
    Time(time::Args),
    Snapshot(snapshot::Args),
}

/// Gives `restore` its subcommands, and hides the flags that it has without one.
pub(super) fn with_sources(guardian: clap::Command) -> clap::Command {
    guardian.mut_subcommand(NAME, |restore| Source::augment_subcommands(restore.mut_args(|flag| flag.hide(true))))
}

impl Source {
    /// Reads a command line that has one of those subcommands.
    pub(super) fn of(guardian: &ArgMatches) -> Option<Self> {
        Self::from_arg_matches(guardian.subcommand_matches(NAME)?).ok()
    }

    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        match self {
            Self::Dump(args) => args.run(connection),
            Self::Time(args) => args.run(connection),
            Self::Snapshot(args) => args.run(connection),
        }
    }
}
