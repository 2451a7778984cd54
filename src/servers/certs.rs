//! The process that keeps the webhook's certificate and its secret paths.

use guardian_webhook::server::probe::Probe;
use prometheus::Registry;
use tokio_util::sync::CancellationToken;
use webhook_certs::{Config, Published};

use super::{Probes, Process, Retries};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// What the process does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// It keeps the certificate and the paths until it is stopped.
    Everything,
    /// It keeps only the paths, because another tool issues the certificate.
    OnlyPaths,
    /// It checks and renews once.
    Once,
}

pub(crate) fn run(process: &Process<'_>, config: Config, work: Work) -> Result<(), Failure> {
    super::run(process, Retries::Client, |client, shutdown| keep(client, process, config, work, shutdown))
}

async fn keep(
    client: kube::Client,
    process: &Process<'_>,
    config: Config,
    work: Work,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    if work != Work::OnlyPaths {
        config.lives.check()?;
    }
    if work == Work::Once {
        return once(client, config).await;
    }
    let registry = Registry::new();
    let probes = Probes::bind(process, &registry)?.serve(Probe::new(registry), shutdown.clone());
    if work == Work::OnlyPaths {
        tokio::join!(webhook_certs::keep_paths(client, &config.mutating, &config.validating, shutdown), probes);
    } else {
        tokio::join!(webhook_certs::run(client, config, now, shutdown), probes);
    }
    Ok(())
}

async fn once(client: kube::Client, config: Config) -> Result<(), Failure> {
    let (mutating, validating) = (config.mutating.clone(), config.validating.clone());
    let pass = webhook_certs::ensure_once(client, config, now()).await?;
    let both = [(pass.mutating, "mutating", mutating), (pass.validating, "validating", validating)];
    if let Some((_, which, name)) = both.into_iter().find(|(published, ..)| *published == Published::Missing) {
        return Err(format!("there is no {which} webhook configuration {name}: install the manifests first").into());
    }
    tracing::info!(not_after = %pass.not_after, renewed = ?pass.renewed, "the certificate is in order");
    Ok(())
}
