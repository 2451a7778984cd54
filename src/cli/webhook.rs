//! `guardian webhook`.

use std::net::SocketAddr;
use std::path::PathBuf;

use guardian_webhook::server::tls::Oldest;

use super::flags::process::ProcessFlags;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::servers::webhook::{self, Config};

/// Run the admission webhook: rewrite StatefulSets, check policies
#[derive(Debug, clap::Args)]
#[command(after_help = "Example, outside of a pod, with a certificate of your own:
  guardian webhook --certificates ./certs --listen 127.0.0.1:8443 --image stateful-guardian:dev

The audit trail goes to standard output, one JSON line per decision; the log goes to standard error.")]
pub(super) struct Args {
    #[command(flatten)]
    flags: ProcessFlags,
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
    let config = Config {
        listen: args.listen,
        webhooks: &args.webhooks,
        certificates: &args.certificates,
        server_name: args.server_name.as_deref(),
        client_ca: args.client_ca.as_deref(),
        client_names: &args.client_name,
        oldest: if args.tls12 { Oldest::Tls12 } else { Oldest::Tls13 },
        image: &args.image,
    };
    webhook::run(&args.flags.process(connection), &config)
}
