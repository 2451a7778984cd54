//! `guardian certs`.

use jiff::SignedDuration;
use webhook_certs::{Config, Lives};

use super::flags::process::ProcessFlags;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::servers::certs::{self, Work};

/// Create and renew the webhook's certificate
///
/// Keeps the certificate and its CA in a Secret, and writes the CA into the `caBundle` of the webhook configurations. Renews both before they expire;
/// the previous CA stays trusted until no webhook uses it any more.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian certs                  # runs continuously, as the Deployment guardian-certs does
  guardian certs --once           # checks and renews once, for a pipeline
  guardian certs --leaf-life 720h --ca-life 4320h
  guardian certs --only-paths     # the certificate comes from cert-manager")]
pub(super) struct Args {
    #[command(flatten)]
    flags: ProcessFlags,
    /// Check and renew once, then exit
    #[arg(long)]
    once: bool,
    /// Maintain only the webhook's secret paths, because another tool, such as cert-manager, issues the certificate
    #[arg(long, conflicts_with = "once")]
    only_paths: bool,
    /// Secret for the certificate and its CA
    #[arg(long, default_value = "guardian-webhook-certificates", value_name = "NAME")]
    secret: String,
    /// Service for which the certificate is issued
    #[arg(long, default_value = "guardian-webhook", value_name = "NAME")]
    service: String,
    /// Name of the webhook configurations whose `caBundle` is maintained
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
    /// Lifetime of the certificate, which is renewed after two thirds of it
    #[arg(long, default_value = "2160h", value_name = "DURATION")]
    leaf_life: SignedDuration,
    /// Lifetime of the CA, at least three times that of the certificate
    #[arg(long, default_value = "8760h", value_name = "DURATION")]
    ca_life: SignedDuration,
    /// Time between the publication of a new CA and its first use
    #[arg(long, default_value = "10m", value_name = "DURATION")]
    settle: SignedDuration,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let config = Config {
        namespace: connection.installation.clone(),
        secret: args.secret.clone(),
        service: args.service.clone(),
        mutating: args.webhooks.clone(),
        validating: args.webhooks.clone(),
        lives: Lives { ca: args.ca_life, leaf: args.leaf_life, settle: args.settle },
    };
    let work = match (args.once, args.only_paths) {
        (true, _) => Work::Once,
        (false, true) => Work::OnlyPaths,
        (false, false) => Work::Everything,
    };
    certs::run(&args.flags.process(connection), config, work)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: Args,
    }

    #[test]
    fn default_lifetimes_are_those_of_the_library() {
        let Line { args } = Line::parse_from(["certs"]);
        let Lives { ca, leaf, settle } = Lives::default();
        assert_eq!((args.ca_life, args.leaf_life, args.settle), (ca, leaf, settle));
    }
}
