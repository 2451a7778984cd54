//! The controller's process.

use std::path::Path;
use std::sync::Arc;

use arc_swap::ArcSwap;
use guardian_cluster::clock::Clock;
use guardian_controller::{Bounds, Config, ControllerError, Samples};
use guardian_webhook::server::probe::Probe;
use prometheus::{Registry, TextEncoder};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::{Probes, Process, Retries};
use crate::plumbing::cluster::{Cluster, ClusterTitle};
use crate::plumbing::failure::Failure;
use crate::servers::notify;

/// Runs the controller until it is stopped. `identity` is its name in the Lease and in Events.
/// `notifications` is the folder of the Secret with the addresses that are told of problems.
/// `runner` is the file of the runner. Without it, no pod is guarded in place, and `status` says so.
pub(crate) fn run(process: &Process<'_>, identity: &str, notifications: &Path, runner: &Path) -> Result<(), Failure> {
    let runner = Arc::<[u8]>::from(std::fs::read(runner).unwrap_or_default());
    let registry = Registry::new();
    let failing = notify::failing_metric(&registry).map_err(|error| error.to_string())?;
    super::run(process, Retries::Caller, async |client, shutdown| {
        let cluster = Cluster {
            client: client.clone(),
            name: ClusterTitle::Address(String::new()),
            installation: process.connection.installation.clone(),
        };
        let own_name = identity.to_owned();
        let secret = notifications.to_owned();
        let runtime = Handle::current();
        let stop = shutdown.child_token();
        // The thread has to end before the runtime does, which waits for its blocking tasks.
        let _stop_notifications = stop.clone().drop_guard();
        // Parsing all policies takes a while, and the runtime may have only one thread.
        tokio::task::spawn_blocking(move || {
            runtime.block_on(stop.run_until_cancelled(Box::pin(notify::run(cluster, own_name, secret, failing))))
        });
        control(client, process, identity, runner, registry, shutdown).await
    })
}

async fn control(
    client: kube::Client,
    process: &Process<'_>,
    identity: &str,
    runner: Arc<[u8]>,
    registry: Registry,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let term = Arc::new(ArcSwap::from_pointee(Term::new()));
    let served = Arc::clone(&term);
    let probe = Probe::new(registry.clone()).also(move || served.load().text());
    let probes = Probes::bind(process, &registry)?;
    // When the controller ends, the probes end too. At a shutdown, each finishes by itself: the controller releases its Lease, and running
    // requests are answered.
    let stop = shutdown.child_token();
    let control = async {
        let ended = take_turns(client, process, identity, runner, &term, &stop).await;
        stop.cancel();
        ended.map_err(Failure::from)
    };
    let (ended, ()) = tokio::join!(control, probes.serve(probe, stop.clone()));
    ended
}

/// Leads whenever it gets the Lease. If the process ended at each loss, the kubelet would wait ever longer before it starts it again.
async fn take_turns(
    client: kube::Client,
    process: &Process<'_>,
    identity: &str,
    runner: Arc<[u8]>,
    current: &ArcSwap<Term>,
    stop: &CancellationToken,
) -> Result<(), ControllerError> {
    loop {
        let term = current.load_full();
        let config = Config {
            identity: identity.to_owned(),
            namespace: process.connection.installation.clone(),
            bounds: Bounds::default(),
            clock: Clock::system(),
            samples: term.samples.clone(),
            exec: None,
            runner: Arc::clone(&runner),
        };
        match guardian_controller::run(client.clone(), config, &term.registry, stop.clone()).await {
            Err(ControllerError::LeadershipLost(why)) => tracing::warn!(why, "leadership lost: standing by"),
            ended => return ended,
        }
        current.store(Arc::new(Term::new()));
    }
}

/// The metrics of one period of standing by and leading. A former leader must not go on serving what it knew.
struct Term {
    registry: Registry,
    samples: Samples,
}

impl Term {
    fn new() -> Self {
        Self { registry: Registry::new(), samples: Samples::new(Clock::system()) }
    }

    fn text(&self) -> String {
        TextEncoder::new().encode_to_string(&self.registry.gather()).unwrap_or_default() + &self.samples.text()
    }
}
