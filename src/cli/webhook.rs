//! `guardian webhook`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use guardian_core::admission::Settings;
use prometheus::Registry;
use tokio_util::sync::CancellationToken;

use super::connection::Connection;
use super::process::{self, Flags, Probes, Retries};
use crate::ops::failure::Failure;
use crate::ops::now;
use crate::server::clients::Clients;
use crate::server::tls::{self, Certificates, Oldest};
use crate::server::{self, Bounds, probe::Probe};
use crate::webhook::Webhook;
use crate::webhook::audit::Audit;
use crate::webhook::configured::Configured;
use crate::webhook::paths::Paths;
use crate::webhook::store::Store;

/// Time for which requests are still served after SIGTERM, because API servers send them until they have noticed that this endpoint is gone.
const LINGER: Duration = Duration::from_secs(3);

/// Run the admission webhook: rewrite StatefulSets, check policies
#[derive(Debug, clap::Args)]
#[command(after_help = "Example, outside of a pod, with a certificate of your own:
  guardian webhook --certificates ./certs --listen 127.0.0.1:8443 --image stateful-guardian:dev

The audit trail goes to standard output, one JSON line per decision; the log goes to standard error.")]
pub(super) struct Args {
    #[command(flatten)]
    flags: Flags,
    /// Address for HTTPS
    #[arg(long, default_value = "[::]:8443", value_name = "ADDRESS")]
    listen: SocketAddr,
    /// The MutatingWebhookConfiguration and ValidatingWebhookConfiguration that name the paths to serve
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
    /// Directory with tls.crt and tls.key, which are reloaded when they change
    #[arg(long, default_value = "/certificates", value_name = "DIRECTORY")]
    certificates: PathBuf,
    /// DNS name that the certificate must have (default: that of the Service)
    #[arg(long, value_name = "NAME")]
    server_name: Option<String>,
    /// Accept only clients with a certificate from a CA in this file, which is reloaded when it changes
    #[arg(long, value_name = "FILE")]
    client_ca: Option<PathBuf>,
    /// With --client-ca, accept only certificates with this common name or DNS name; repeatable
    #[arg(long, value_name = "NAME", requires = "client_ca")]
    client_name: Vec<String>,
    /// Also accept TLS 1.2
    #[arg(long)]
    tls12: bool,
    /// Image of the init container guardian-init
    #[arg(long, env = "GUARDIAN_IMAGE")]
    image: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    process::run(&args.flags, connection, Retries::Client, |client, shutdown| serve(client, args, shutdown))
}

async fn serve(client: kube::Client, args: &Args, shutdown: CancellationToken) -> Result<(), Failure> {
    let registry = Registry::new();
    let probes = Probes::bind(&args.flags, &registry)?;
    let paths = Arc::new(Paths::new(client.clone(), &args.webhooks));
    let configured = Configured::new(client.clone(), &args.webhooks, &args.flags.installation, &registry)?;
    let store = Store::new(client, &args.flags.installation, &registry)?;
    let audit = Audit::start(std::io::stdout(), &registry)?;
    let settings = Settings { image: args.image.clone() };
    let handler = Arc::new(Webhook::new(Arc::clone(&paths), Arc::clone(&store), settings, audit, now, &registry)?);

    let name = args.server_name.clone().unwrap_or_else(|| format!("guardian-webhook.{}.svc", args.flags.installation));
    let certificates = Certificates::new(&args.certificates, &[name], &registry)?;
    let oldest = if args.tls12 { Oldest::Tls12 } else { Oldest::Tls13 };
    let clients = args.client_ca.as_ref().map(|file| Clients::new(file, &args.client_name));
    let tls = tls::config(Arc::clone(&certificates), oldest, clients.clone())?;
    let listener = server::bind(args.listen)?;
    tracing::info!(listen = %args.listen, image = args.image, "serving admission");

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
        server::serve(listener, tls, handler, Bounds::default(), metrics, stop.clone()),
        probes.serve(probe, stop.clone()),
    );
    Ok(())
}
