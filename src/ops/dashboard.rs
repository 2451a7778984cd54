//! Serves the dashboard on this machine until a signal arrives.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use guardian_cluster::clock::Clock;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::dashboard::{self, Config, Secret};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::signals::Signals;
use crate::watched::Scope;

/// Shows one namespace, or every enabled one, and reads metrics at the interval `every`. `listening` gets the page's secret address.
pub(crate) async fn serve(
    cluster: Cluster,
    namespace: Option<String>,
    port: u16,
    every: Duration,
    listening: impl FnOnce(&str) -> io::Result<()>,
) -> Result<(), Failure> {
    let mut signals = Signals::new()?;
    // A missing namespace is probably a typing error, but one that the caller may not read is accepted.
    if let Some(namespace) = &namespace
        && let Err(error) = cluster.namespace(namespace).await
        && error.code() != Some(403)
    {
        return Err(error);
    }
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let taken = |error| format!("cannot listen on {address}: {error}; --port 0 selects a free port");
    let (listener, secret) = (TcpListener::bind(address).await.map_err(taken)?, Secret::new()?);
    listening(&format!("http://{}/{}/", listener.local_addr()?, secret.as_str()))?;
    let scope = namespace.map_or(Scope::Enabled, Scope::Namespace);
    let config = Config { scope, installation: cluster.installation, every, clock: Clock::system() };
    let shutdown = CancellationToken::new();
    let ending = async {
        signals.recv().await;
        shutdown.cancel();
    };
    tokio::join!(dashboard::run(cluster.client, config, listener, secret, shutdown.clone()), ending);
    Ok(())
}
