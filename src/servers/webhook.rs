//! The webhook's process.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use guardian_admission::Settings;
use guardian_webhook::Webhook;
use guardian_webhook::audit::Audit;
use guardian_webhook::configured::Configured;
use guardian_webhook::paths::Paths;
use guardian_webhook::server;
use guardian_webhook::server::clients::Clients;
use guardian_webhook::server::probe::Probe;
use guardian_webhook::server::tls::{self, Certificates, Oldest};
use guardian_webhook::store::Store;
use prometheus::Registry;
use tokio_util::sync::CancellationToken;

use super::{Probes, Process, Retries};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// Time for which requests are still served after SIGTERM, because API servers send them until they have noticed that this endpoint is gone.
const LINGER: Duration = Duration::from_secs(3);

/// The settings of the webhook. Its flags describe them.
pub(crate) struct Config<'a> {
    pub(crate) listen: SocketAddr,
    pub(crate) webhooks: &'a str,
    pub(crate) certificates: &'a Path,
    pub(crate) server_name: Option<&'a str>,
    pub(crate) client_ca: Option<&'a Path>,
    pub(crate) client_names: &'a [String],
    pub(crate) oldest: Oldest,
    pub(crate) image: &'a str,
}

pub(crate) fn run(process: &Process<'_>, config: &Config<'_>) -> Result<(), Failure> {
    super::run(process, Retries::Client, |client, shutdown| serve(client, process, config, shutdown))
}

async fn serve(
    client: kube::Client,
    process: &Process<'_>,
    config: &Config<'_>,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let (registry, installation) = (Registry::new(), &process.connection.installation);
    let probes = Probes::bind(process, &registry)?;
    let paths = Arc::new(Paths::new(client.clone(), config.webhooks));
    let configured = Configured::new(client.clone(), config.webhooks, installation, &registry)?;
    let store = Store::new(client, installation, &registry)?;
    let audit = Audit::start(std::io::stdout(), &registry)?;
    let settings = Settings { image: config.image.to_owned() };
    let handler = Arc::new(Webhook::new(Arc::clone(&paths), Arc::clone(&store), settings, audit, now, &registry)?);

    let name = config.server_name.map_or_else(|| format!("guardian-webhook.{installation}.svc"), str::to_owned);
    let certificates = Certificates::new(config.certificates, &[name], &registry)?;
    let clients = config.client_ca.map(|file| Clients::new(file, config.client_names));
    let tls = tls::config(Arc::clone(&certificates), config.oldest, clients.clone())?;
    let listener = server::bind(config.listen)?;
    tracing::info!(listen = %config.listen, image = config.image, "serving admission");

    let probe = {
        let (store, certificates, shutdown) = (Arc::clone(&store), Arc::clone(&certificates), shutdown.clone());
        let (clients, paths) = (clients.clone(), Arc::clone(&paths));
        Probe::new(registry.clone())
            .check("store", move || store.ready())
            .check("certificate", move || certificates.ready(now()))
            .check("paths", move || paths.ready())
            .check("clients", move || clients.as_ref().map_or(Ok(()), |clients| clients.ready()))
            .check("running", move || if shutdown.is_cancelled() { Err("shutting down".to_owned()) } else { Ok(()) })
    };
    let metrics = server::Metrics::new(&registry, "webhook")?;
    // Everything keeps running until no API server uses this endpoint any more.
    let stop = CancellationToken::new();
    let linger = async {
        shutdown.cancelled().await;
        tokio::time::sleep(LINGER).await;
        stop.cancel();
    };
    let clients = async {
        if let Some(clients) = clients {
            stop.run_until_cancelled(clients.watch(tls::POLL)).await;
        }
    };
    tokio::join!(
        linger,
        clients,
        stop.run_until_cancelled(paths.learn()),
        stop.run_until_cancelled(configured.watch()),
        stop.run_until_cancelled(store.watch()),
        stop.run_until_cancelled(store.sweep(now)),
        stop.run_until_cancelled(certificates.watch(tls::POLL, now)),
        handler.serve(listener, tls, metrics, stop.clone()),
        probes.serve(probe, stop.clone()),
    );
    Ok(())
}
