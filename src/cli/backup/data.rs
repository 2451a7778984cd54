//! `guardian data accept`: ends a doubt about the data.

use crate::cli::flags::target::Target;
use crate::ops::backup;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// Accept the present data after the guardian has reported a loss
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:\n  guardian data accept -n shop postgres")]
pub(in crate::cli) enum Command {
    /// Say that the database's data is right, although the earlier data is gone, a backup has shrunk, or a restore has failed
    ///
    /// Backups are then proven and deleted again, so the backups with the earlier data will expire as usual.
    Accept(Target),
}

pub(in crate::cli) fn accept(target: &Target, connection: &Connection) -> Result<(), Failure> {
    target.open(connection, async |set| {
        let result = match backup::accept(&set).await? {
            Some(doubt) => format!("The data of {} is accepted. It was in doubt because {doubt}.", set.full_name()),
            None => format!("The data of {} is not in doubt.", set.full_name()),
        };
        anstream::println!("{}", printable(&result));
        Ok(())
    })
}
