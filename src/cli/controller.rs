//! `guardian controller`.

use std::path::PathBuf;

use super::flags::process::ProcessFlags;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::servers::controller;

/// Run the controller: watch guarded pods, run hooks, record what was done
///
/// With several replicas, only the leader acts, which is the one that holds the Lease. A controller that loses the Lease stands by again.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example, outside a pod:\n  guardian controller --identity \"$HOSTNAME\"")]
pub(super) struct Args {
    #[command(flatten)]
    flags: ProcessFlags,
    /// Name of this process in the Lease and in Events
    #[arg(long, env = "GUARDIAN_IDENTITY", value_name = "NAME")]
    identity: String,
    /// Folder with the files `url`, `heartbeat-url`, `ca.crt` and `proxy`, for notifications. They begin when it has a file
    #[arg(long, value_name = "PATH", default_value = "/notifications")]
    notifications: PathBuf,
    /// The program that is copied into running pods to guard them without a restart
    #[arg(long, value_name = "PATH", default_value = "/guardian-hook")]
    runner: PathBuf,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    controller::run(&args.flags.process(connection), &args.identity, &args.notifications, &args.runner)
}
