//! The controller's process.

use prometheus::Registry;
use tokio_util::sync::CancellationToken;

use super::{Probes, Process, Retries};
use crate::controller::{self, Bounds, Clock, Config, Samples};
use crate::ops::failure::Failure;
use crate::server::probe::Probe;

/// Runs the controller until it is stopped or loses its Lease. `identity` is its name in the Lease and in Events.
pub(crate) fn run(process: &Process<'_>, identity: &str) -> Result<(), Failure> {
    super::run(process, Retries::Caller, |client, shutdown| control(client, process, identity, shutdown))
}

async fn control(
    client: kube::Client,
    process: &Process<'_>,
    identity: &str,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let registry = Registry::new();
    let samples = Samples::new(Clock::system());
    let config = Config {
        identity: identity.to_owned(),
        namespace: process.connection.installation.clone(),
        bounds: Bounds::default(),
        clock: Clock::system(),
        samples: samples.clone(),
        exec: None,
    };
    let probe = Probe::new(registry.clone()).also(move || samples.text());
    let probes = Probes::bind(process, &registry)?;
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
