//! `guardian dashboard`.

use std::io::{self, Write as _};
use std::time::Duration;

use crate::ops::dashboard;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Show `status` and `history` as a live web page on this machine
///
/// The page is read-only and uses your own permissions; what you may not read is missing, with a notice. It is served on 127.0.0.1 only, until Ctrl-C.
/// The printed address contains a secret: everyone with it sees what you see.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian dashboard -n shop
  guardian dashboard -A --port 8090
  ssh -L 8090:127.0.0.1:8090 jump-host guardian dashboard -n shop --port 8090")]
pub(super) struct Args {
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Every enabled namespace
    #[arg(short = 'A', long, conflicts_with = "namespace")]
    all_namespaces: bool,
    /// Port on 127.0.0.1; 0 selects a free one
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// Interval for reading metrics, in seconds; the last 60 values are shown
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..=60), value_name = "SECONDS")]
    every: u64,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = (!args.all_namespaces).then(|| cluster.namespace_or_default(args.namespace.as_deref()));
        // No browser is opened, because other users of the machine could read the address in the list of processes.
        let print = |address: &str| writeln!(io::stdout(), "{address}");
        dashboard::serve(cluster, namespace, args.port, Duration::from_secs(args.every), print).await
    })
}
