//! `guardian controller`.

use prometheus::Registry;
use tokio_util::sync::CancellationToken;

use super::connection::Connection;
use super::process::{self, Flags, Probes, Retries};
use crate::controller::{self, Bounds, Clock, Config, Samples};
use crate::ops::failure::Failure;
use crate::server::probe::Probe;

/// Run the controller: watch guarded pods, run hooks, record what was done
///
/// With several replicas, only the leader acts, which is the one that holds the Lease. A controller that loses the Lease exits.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example, outside a pod:\n  guardian controller --identity \"$HOSTNAME\"")]
pub(super) struct Args {
    #[command(flatten)]
    flags: Flags,
    /// Name of this process in the Lease and in Events
    #[arg(long, env = "GUARDIAN_IDENTITY", value_name = "NAME")]
    identity: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    process::run(&args.flags, connection, Retries::Caller, |client, shutdown| control(client, args, shutdown))
}

async fn control(client: kube::Client, args: &Args, shutdown: CancellationToken) -> Result<(), Failure> {
    let registry = Registry::new();
    let samples = Samples::new(Clock::system());
    let config = Config {
        identity: args.identity.clone(),
        namespace: args.flags.installation.clone(),
        bounds: Bounds::default(),
        clock: Clock::system(),
        samples: samples.clone(),
        exec: None,
    };
    let probe = Probe::new(registry.clone()).also(move || samples.text());
    let probes = Probes::bind(&args.flags, &registry)?;
    // When the controller ends, the probes end too. At a shutdown, each finishes by itself: the controller releases its Lease, and running
    // requests are answered.
    let stop = shutdown.child_token();
    let control = async {
        let ended = controller::run(client, config, &registry, stop.clone()).await;
        stop.cancel();
        ended.map_err(Failure::from)
    };
    let (ended, ()) = tokio::join!(control, probes.serve(probe, stop.clone()));
    ended
}
