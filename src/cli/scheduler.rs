//! `guardian scheduler`.

use super::flags::process::ProcessFlags;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::servers::scheduler;

/// Keep the CronJobs of the backups that policies declare, and start the restores of empty databases
#[derive(Debug, clap::Args)]
#[command(after_help = "Example, outside a pod:\n  guardian scheduler --pod guardian-scheduler-7d9c5b6f4-x2x7k")]
pub(super) struct Args {
    #[command(flatten)]
    flags: ProcessFlags,
    /// The pod of this process, whose image the Jobs get
    #[arg(long, env = "GUARDIAN_IDENTITY", value_name = "NAME")]
    pod: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    scheduler::run(&args.flags.process(connection), &args.pod)
}
