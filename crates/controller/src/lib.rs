//! The controller. A change in the cluster names a StatefulSet; the StatefulSet is observed; the core decides; its decision is written to the
//! ledger in one compare-and-swap and then carried out, and when that ends, the StatefulSet is reconciled again.
//!
//! | module | what it does |
//! |---|---|
//! | **a pass** | |
//! | `queue`, `due`, `retries` | which StatefulSet is reconciled next, and when again after a failure |
//! | `reconcile` | collects what is known about it, in an order that matters |
//! | `pass` | decides, writes the ledger, and acts |
//! | `successors`, `suspects` | notice a StatefulSet that has taken the place of another one without its data |
//! | `context` | what every pass uses |
//! | **what is known** | |
//! | `watch` | the watched state of the cluster, and which StatefulSet a change affects |
//! | `replaced` | policies that have just been deleted and may come back |
//! | `hand_over` | the evictions and scale-ins that the webhook keeps waiting |
//! | `toggles`, `departed` | how often the readiness of pods changes, and the last state of deleted pods |
//! | `own_hooks` | failures of the hooks that pods run by themselves |
//! | `evidence` | reasons of restarts that only Events contain |
//! | `ledger`, `prune` | the last known ledgers, and those that are no longer needed |
//! | **in the pods** | |
//! | `runs`, `queue_delays` | run hooks, a limited number at a time, and report long waits |
//! | `in_place`, `fits`, `copies` | label running pods whose template lacks the guardian's part, and copy the runner into them |
//! | `snapshots` | freezes the data of a pod while its volumes are snapshotted |
//! | `collect` | asks for roles and metrics, with limits, and keeps the answers |
//! | `starts`, `stops` | tell pods that start or stop what only the controller knows |
//! | **in the cluster** | |
//! | `action` | turns decisions into requests |
//! | `update_labels` | labels the pods that Kubernetes must leave to a guarded update |
//! | `parked` | releases the pods that an exchange of the data no longer needs to keep stopped |
//! | `record`, `events`, `metrics` | Events, logs and metrics |
//! | `lease` | leader election |

mod action;
mod collect;
mod context;
mod copies;
mod departed;
mod due;
pub mod events;
mod evidence;
mod fits;
mod group;
mod hand_over;
mod in_place;
mod lease;
mod ledger;
mod metrics;
mod own_hooks;
mod parked;
mod pass;
mod prune;
mod queue;
mod queue_delays;
mod reconcile;
mod record;
mod replaced;
mod retries;
mod runs;
mod snapshots;
mod starts;
mod stops;
mod successors;
mod suspects;
mod toggles;
mod update_labels;
mod watch;

use std::sync::Arc;

use action::Actions;
use collect::Collector;
pub use collect::Samples;
use context::Context;
use events::Events;
use evidence::Evidence;
use futures::StreamExt as _;
use futures::channel::mpsc;
use guardian_cluster::bounded;
use guardian_cluster::clock::Clock;
use guardian_cluster::observed::Stopping;
use guardian_cluster::policies::WatchedPolicies;
use guardian_cluster::runner::{Exec, PodExec};
use kube::Client;
use ledger::Ledgers;
use metrics::Metrics;
use prometheus::Registry;
use record::Recorder;
use retries::Retries;
pub use runs::Bounds;
use runs::{Finished, Runs};
use starts::Starts;
use tokio_util::sync::CancellationToken;
use watch::Cluster;

/// Capacity of the channels through which runs and queries name StatefulSets to reconcile: enough for many that end together.
const FINISHED: usize = 1024;

/// Settings of the controller.
#[derive(Clone)]
pub struct Config {
    /// Name of this process in the Lease and in Events: the name of its pod.
    pub identity: String,
    /// The guardian's own namespace, with the Lease and the approvals.
    pub namespace: String,
    /// How many hooks run at a time.
    pub bounds: Bounds,
    /// The clock.
    pub clock: Clock,
    /// The metrics of the applications. The caller serves them.
    pub samples: Samples,
    /// How hooks are run. `None`: with `pods/exec`.
    pub exec: Option<Arc<dyn Exec>>,
    /// The program of the runner, for the pods that are guarded in place.
    pub runner: Arc<[u8]>,
}

/// Why the controller stopped.
#[derive(Debug, thiserror::Error)]
pub enum ControllerError {
    /// Another process leads or may soon do so, so this one must not act.
    #[error("leadership lost: {0}")]
    LeadershipLost(String),
    /// The registry already contains metrics with these names.
    #[error("cannot register the controller's metrics")]
    Metrics(#[from] prometheus::Error),
    /// The stream of changes ended. This never happens.
    #[error("the watches ended")]
    WatchesEnded,
}

/// Waits for leadership, then runs until `shutdown`.
///
/// # Errors
/// If leadership is lost: the caller may stand by again with a new registry and new samples, because the old ones are out of date.
pub async fn run(
    client: Client,
    config: Config,
    registry: &Registry,
    shutdown: CancellationToken,
) -> Result<(), ControllerError> {
    let (policies, metrics) = (WatchedPolicies::new(registry)?, Metrics::new(registry)?);
    let client = bounded(client);
    let acquiring = lease::acquire(client.clone(), &config.namespace, &config.identity, config.clock.clone());
    let leadership = tokio::select! {
        leadership = acquiring => leadership,
        () = shutdown.cancelled() => return Ok(()),
    };
    let work = shutdown.run_until_cancelled(Box::pin(lead(client, config, policies, metrics)));
    match leadership.during(work).await.map_err(ControllerError::LeadershipLost)? {
        Some(()) => Err(ControllerError::WatchesEnded),
        None => Ok(()),
    }
}

/// Watches the cluster, decides and acts.
async fn lead(client: Client, config: Config, policies: WatchedPolicies, metrics: Metrics) {
    let events = Events::new(client.clone(), config.clock.clone(), config.identity, metrics.events.clone());
    let exec = config.exec.unwrap_or_else(|| Arc::new(PodExec::new(client.clone())));
    let (cluster, writers, stopping) = Cluster::new(policies, config.clock.clone());
    let (starts, starting, hurries) = Starts::new();
    let (copies, copy_jobs) = copies::Copies::new();
    let context = Arc::new(Context {
        cluster: Arc::new(cluster),
        collector: Collector::new(Arc::clone(&exec), config.clock.clone(), config.samples, metrics.clone()),
        runs: Runs::new(client.clone(), Arc::clone(&exec), config.clock.clone(), config.bounds, metrics.clone()),
        ledgers: Arc::new(Ledgers::new(client.clone())),
        evidence: Evidence::new(client.clone()),
        actions: Actions::new(client.clone(), &config.namespace),
        starts,
        recorder: Recorder::new(config.clock.clone(), events, metrics.clone()),
        clock: config.clock,
        retries: Retries::default(),
        suspects: suspects::Suspects::default(),
        fits: fits::Fits::default(),
        copies,
    });

    // All of these name StatefulSets that are due.
    let (finished, finishes) = mpsc::channel(FINISHED);
    let (begun, begins) = mpsc::channel(FINISHED);
    let (heard, news) = mpsc::channel(FINISHED);
    let hurried = Arc::clone(&context);
    let finishes = finishes.map(move |Finished { set, may_move_role }| {
        if may_move_role {
            hurried.collector.hurry(&set);
        }
        set
    });
    let changes = Arc::clone(&context.cluster).watch(&client, &config.namespace, writers);
    // A hook that `guardian run` has started may have moved a role, too. Its end is written into the ledger.
    let hurried = Arc::clone(&context);
    let written = Arc::clone(&context.ledgers).written_by_others().inspect(move |set| {
        if hurried.ledgers.had_hook_by_hand(set) {
            hurried.collector.hurry(set);
        }
    });
    let changes = futures::stream::select_all([changes.boxed(), finishes.boxed(), begins.boxed(), news.boxed(), written.boxed()]);

    let look = |pod: &Stopping| context.cluster.surroundings(pod, &context.runs, &context.ledgers);
    let (delayed, delays) = mpsc::unbounded();
    tokio::join!(
        context.runs.drive(finished, begun, delayed),
        context.collector.drive(heard),
        context.starts.drive(&exec, starting),
        context.copies.drive(copy_jobs, client.clone(), Arc::clone(&exec), context.clock.clone(), config.runner),
        reconcile::tell_starting(&context, hurries),
        stops::drive(client.clone(), Arc::clone(&exec), metrics.stops, stopping, look),
        context.cluster.watch_evictions(&client),
        delays.for_each(async |delay| context.report_delay(&delay)),
        prune::drive(&context, &client),
        parked::drive(&context, &client),
        queue::work(changes, Arc::clone(&context)),
    );
}
