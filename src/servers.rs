//! Starts the processes of an installation, each with its runtime, log, signals, client and probes.

pub(crate) mod certs;
mod client;
pub(crate) mod controller;
pub(crate) mod notify;
pub(crate) mod scheduler;
pub(crate) mod webhook;

use std::future::Future;
use std::io;
use std::net::SocketAddr;

use client::Retries;
use guardian_webhook::server::{self, probe};
use kube::Client;
use prometheus::Registry;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Maximum number of worker threads, however many processors a node has, because each may hold the tree of a review in memory.
const THREADS: usize = 4;

/// The settings of every long-running process.
pub(crate) struct Process<'a> {
    pub(crate) connection: &'a Connection,
    /// The address for probes and metrics.
    pub(crate) probe_listen: SocketAddr,
    /// The filter of the log.
    pub(crate) log: &'a str,
}

/// Runs `body` until it returns. SIGTERM and SIGINT cancel the token that it gets.
fn run<F>(process: &Process<'_>, retries: Retries, body: impl FnOnce(Client, CancellationToken) -> F) -> Result<(), Failure>
where
    F: Future<Output = Result<(), Failure>>,
{
    let filter = EnvFilter::try_new(process.log).map_err(|error| format!("invalid log filter: {error}"))?;
    let log = tracing_subscriber::fmt().json().flatten_event(true).with_env_filter(filter).with_writer(io::stderr);
    // Errors in writing the log would be reported on standard error too, and end the process if that is closed.
    log.log_internal_errors(false).init();
    let threads = std::thread::available_parallelism().map_or(1, |processors| processors.get().min(THREADS));
    let unable = |error: io::Error| format!("cannot start: {error}");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(unable)?;
    runtime.block_on(async {
        let client = client::client(process.connection, retries).await?;
        let shutdown = CancellationToken::new();
        let mut terminate = signal(SignalKind::terminate()).map_err(unable)?;
        let mut interrupt = signal(SignalKind::interrupt()).map_err(unable)?;
        let body = body(client, shutdown.clone());
        tokio::pin!(body);
        tokio::select! {
            result = &mut body => return result,
            _ = terminate.recv() => tracing::info!("SIGTERM: shutting down"),
            _ = interrupt.recv() => tracing::info!("SIGINT: shutting down"),
        }
        shutdown.cancel();
        body.await
    })
}

/// Serves probes and metrics. The port is bound before anything else starts, so that a process that cannot have it fails at once.
struct Probes {
    listener: TcpListener,
    metrics: server::Metrics,
}

impl Probes {
    /// # Errors
    /// If the address is in use, or a metric is already registered.
    fn bind(process: &Process<'_>, registry: &Registry) -> Result<Self, Failure> {
        Ok(Self { listener: server::bind(process.probe_listen)?, metrics: server::Metrics::new(registry, "probe")? })
    }

    /// Serves them until `shutdown`.
    async fn serve(self, probe: probe::Probe, shutdown: CancellationToken) {
        probe::serve(self.listener, probe, self.metrics, shutdown).await;
    }
}
