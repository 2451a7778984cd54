//! Shared by the long-running subcommands: runtime, log, signals, client and probes.

mod client;

use std::future::Future;
use std::io;
use std::net::SocketAddr;

use kube::Client;
use prometheus::Registry;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

pub(super) use client::Retries;

use super::connection::Connection;
use crate::ops::failure::Failure;
use crate::server::{self, probe};

/// Maximum number of worker threads, however many processors a node has, because each may hold the tree of a review in memory.
const THREADS: usize = 4;

/// Flags of every long-running subcommand.
#[derive(Debug, clap::Args)]
pub(super) struct Flags {
    /// Address for /healthz, /readyz and /metrics (HTTP)
    #[arg(long, default_value = "[::]:8080", value_name = "ADDRESS")]
    pub(super) probe_listen: SocketAddr,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    pub(super) installation: String,
    /// Log level (error, warn, info, debug, trace), or a filter by module
    #[arg(long, env = "GUARDIAN_LOG", default_value = "info", value_name = "FILTER", value_parser = filter)]
    log: String,
}

/// The parser of filters takes every unknown word for the name of a module, and then nothing else is logged.
fn filter(text: &str) -> Result<String, String> {
    let text = text.replace("warning", "warn");
    let is_known = |part: &str| part.contains('=') || (!part.is_empty() && part.parse::<LevelFilter>().is_ok());
    let wrong = "write error, warn, info, debug or trace, or a filter such as info,kube=debug";
    if text.split(',').all(is_known) { Ok(text) } else { Err(wrong.to_owned()) }
}

/// Runs `body` until it returns. SIGTERM and SIGINT cancel the token that it gets.
pub(super) fn run<F>(
    flags: &Flags,
    connection: &Connection,
    retries: Retries,
    body: impl FnOnce(Client, CancellationToken) -> F,
) -> Result<(), Failure>
where
    F: Future<Output = Result<(), Failure>>,
{
    let filter = EnvFilter::try_new(&flags.log).map_err(|error| format!("invalid log filter: {error}"))?;
    let log = tracing_subscriber::fmt().json().flatten_event(true).with_env_filter(filter).with_writer(io::stderr);
    // Errors in writing the log would be reported on standard error too, and end the process if that is closed.
    log.log_internal_errors(false).init();
    let threads = std::thread::available_parallelism().map_or(1, |processors| processors.get().min(THREADS));
    let unable = |error: io::Error| format!("cannot start: {error}");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(unable)?;
    runtime.block_on(async {
        let (config, _) = connection.open().await?;
        let client = client::client(config, retries).map_err(|error| format!("cannot connect to the API server: {error}"))?;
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
pub(super) struct Probes {
    listener: TcpListener,
    metrics: server::Metrics,
}

impl Probes {
    /// # Errors
    /// If the address is in use, or a metric is already registered.
    pub(super) fn bind(flags: &Flags, registry: &Registry) -> Result<Self, Failure> {
        Ok(Self { listener: server::bind(flags.probe_listen)?, metrics: server::Metrics::new(registry, "probe")? })
    }

    /// Serves them until `shutdown`.
    pub(super) async fn serve(self, probe: probe::Probe, shutdown: CancellationToken) {
        probe::serve(self.listener, probe, self.metrics, shutdown).await;
    }
}

#[cfg(test)]
mod tests {
    use super::filter;

    #[test]
    fn a_misspelt_level_is_an_error_instead_of_an_empty_log() {
        for (text, expected) in [("INFO", Some("INFO")), ("warning", Some("warn")), ("info,kube=debug", Some("info,kube=debug"))]
        {
            assert_eq!(filter(text).ok().as_deref(), expected, "{text}");
        }
        for wrong in ["debg", "verbose", "", "info,"] {
            assert!(filter(wrong).is_err(), "{wrong}");
        }
    }
}
