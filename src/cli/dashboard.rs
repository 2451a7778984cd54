//! `guardian dashboard`.

use std::io::{self, Write as _};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::connection::Connection;
use crate::controller::Clock;
use crate::dashboard::{self, Config, Scope, Secret};
use crate::ops::cluster::Cluster;
use crate::ops::failure::Failure;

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
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    installation: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| serve(args, cluster).await)
}

async fn serve(args: &Args, cluster: Cluster) -> Result<(), Failure> {
    let unheard = |error| format!("cannot watch for signals: {error}");
    let mut interrupted = signal(SignalKind::interrupt()).map_err(unheard)?;
    let mut terminated = signal(SignalKind::terminate()).map_err(unheard)?;
    let scope = scope(args, &cluster).await?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, args.port));
    let taken = |error| format!("cannot listen on {address}: {error}; --port 0 selects a free port");
    let listener = TcpListener::bind(address).await.map_err(taken)?;
    let secret = Secret::new()?;
    // No browser is opened: other users of the machine could read the address in the list of processes.
    let mut out = io::stdout().lock();
    writeln!(out, "http://{}/{}/", listener.local_addr()?, secret.as_str())?;
    out.flush()?;
    let config =
        Config { scope, installation: args.installation.clone(), every: Duration::from_secs(args.every), clock: Clock::system() };
    let shutdown = CancellationToken::new();
    let serving = dashboard::run(cluster.client, config, listener, secret, shutdown.clone());
    let ending = async {
        tokio::select! { _ = interrupted.recv() => {} _ = terminated.recv() => {} }
        shutdown.cancel();
    };
    tokio::join!(serving, ending);
    Ok(())
}

/// The namespaces to show. A missing namespace is probably a typing error, so it is reported; one that the caller may not read is accepted.
async fn scope(args: &Args, cluster: &Cluster) -> Result<Scope, Failure> {
    if args.all_namespaces {
        return Ok(Scope::Enabled);
    }
    let namespace = cluster.namespace_or_default(args.namespace.as_deref());
    match cluster.namespace(&namespace).await {
        Ok(_) => {}
        Err(error) if error.code() == Some(403) => {}
        Err(error) => return Err(error),
    }
    Ok(Scope::Namespace(namespace))
}
