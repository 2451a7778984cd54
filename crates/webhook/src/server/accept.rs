//! The accept loop: limits the number of connections, and serves each one in its own task. All of them end with the loop.

use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use super::connection::Connection;
use super::connection_limit::ConnectionLimit;
use super::{Bounds, Metrics};

/// Wait before the next attempt if the process has no file descriptors or memory left, because nothing reports when it has some again.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// How long a new connection waits for a slot before another one is asked to close: the first may have got a request at that moment.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Accepts connections until `shutdown`, serves each one with `connect`, then drains.
pub(super) async fn run<F, Fut>(listener: TcpListener, bounds: Bounds, metrics: Metrics, shutdown: CancellationToken, connect: F)
where
    F: Fn(TcpStream, Connection) -> Fut,
    Fut: Future<Output = ()> + Send + 'static,
{
    let drain = bounds.drain;
    let slots = Arc::new(Semaphore::new(bounds.connections));
    let others = Arc::new(ConnectionLimit::new(bounds.grace));
    let connection = Connection::new(bounds, metrics.clone(), Arc::clone(&others), shutdown.clone());
    let mut tasks = JoinSet::new();
    {
        let mut next = std::pin::pin!(next(&listener, &slots, &others));
        loop {
            tokio::select! {
                () = shutdown.cancelled() => break,
                Some(ended) = tasks.join_next() => report(ended),
                (stream, slot) = &mut next => {
                    next.set(self::next(&listener, &slots, &others));
                    let open = Open::new(slot, &metrics);
                    let serve = connect(stream, connection.clone());
                    tasks.spawn(async move {
                        let _open = open;
                        serve.await;
                    });
                }
            }
        }
    }
    drop(listener);
    let drained = tokio::time::timeout(drain, async {
        while let Some(ended) = tasks.join_next().await {
            report(ended);
        }
    });
    if drained.await.is_err() {
        tracing::warn!(connections = tasks.len(), "requests still in flight at the end of the drain are cut off");
        tasks.shutdown().await;
    }
}

/// Returns the next connection with a slot for it. If there is no free slot, another connection is asked to close. If all
/// are busy, the new one waits, at most until a request has reached its limits.
async fn next(listener: &TcpListener, slots: &Arc<Semaphore>, others: &ConnectionLimit) -> (TcpStream, OwnedSemaphorePermit) {
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            // The client has disconnected before the connection was accepted.
            Err(error) if error.kind() == std::io::ErrorKind::ConnectionAborted => continue,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_RETRY).await;
                continue;
            }
        };
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!(%error, "the connection is gone already");
            continue;
        }
        loop {
            if slots.available_permits() == 0 {
                others.close_one();
            }
            if let Ok(Ok(slot)) = tokio::time::timeout(ASK_AGAIN, Arc::clone(slots).acquire_owned()).await {
                return (stream, slot);
            }
        }
    }
}

/// Holds a slot and counts in the gauge until the connection ends, for whatever reason.
struct Open {
    _slot: OwnedSemaphorePermit,
    connections: prometheus::IntGauge,
}

impl Open {
    fn new(slot: OwnedSemaphorePermit, metrics: &Metrics) -> Self {
        metrics.connections.inc();
        Self { _slot: slot, connections: metrics.connections.clone() }
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.connections.dec();
    }
}

fn report(ended: Result<(), JoinError>) {
    if let Err(error) = ended {
        tracing::error!(%error, "a connection ended in a panic; other connections are not affected");
    }
}
