//! The scheduler's process. It keeps the CronJobs of the backups that the ledgers declare, as `guardian_backup::declared` plans them.
//!
//! It has its own ServiceAccount, so that the controller cannot reach the credentials of a repository. It creates no Role: all Jobs run
//! under the ServiceAccount that the administrator has set up. Each of its writes can be repeated, so it needs no leader.
//!
//! | module | what |
//! |---|---|
//! | `caches` | the watched objects |
//! | `round` | brings the objects of all repositories and databases up to date |
//! | `writer` | the requests that change something |
//! | `obstacles` | finds out why a backup or a proof cannot run |

mod caches;
mod obstacles;
mod round;
mod writer;

use std::time::Duration;

use futures::StreamExt as _;
use guardian_objects::Pod;
use guardian_webhook::server::probe::Probe;
use prometheus::Registry;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use self::caches::Caches;
use self::round::Scheduler;
use super::{Probes, Process, Retries};
use crate::ops::backup::definition;
use crate::plumbing::cluster::{Cluster, ClusterTitle};
use crate::plumbing::failure::Failure;

/// The pause after a round, in which changes come together.
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
/// Without a change, a failed Job still becomes due again, and a missing permission may be granted.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// Runs the scheduler until it is stopped. The Jobs get the image of `pod`, so an upgrade of the guardian reaches them.
pub(crate) fn run(process: &Process<'_>, pod: &str) -> Result<(), Failure> {
    super::run(process, Retries::Client, async |client, shutdown| {
        let cluster =
            Cluster { client, name: ClusterTitle::Address(String::new()), installation: process.connection.installation.clone() };
        let registry = Registry::new();
        let probes = Probes::bind(process, &registry)?;
        let image = own_image(&cluster, pod).await?;
        let id = definition::cluster_id(&cluster).await?;
        let work = shutdown.run_until_cancelled(Box::pin(schedule(&cluster, &image, &id)));
        tokio::join!(work, probes.serve(Probe::new(registry), shutdown.clone()));
        Ok(())
    })
}

async fn own_image(cluster: &Cluster, name: &str) -> Result<String, Failure> {
    let pod = cluster.read::<Pod>(&cluster.installation, name).await?.ok_or_else(|| format!("there is no pod {name}"))?;
    Ok(pod.spec().container("scheduler").image().to_owned())
}

async fn schedule(cluster: &Cluster, image: &str, id: &str) {
    let (caches, changes) = Caches::start(&cluster.client);
    let changed = Notify::new();
    let rounds = async {
        // Without all lists, each database would seem to be deleted.
        caches.until_listed().await;
        let mut scheduler = Scheduler::new(cluster, &caches, image, id);
        loop {
            scheduler.round().await;
            let _ = tokio::join!(timeout(LONGEST_PAUSE, changed.notified()), sleep(SHORTEST_PAUSE));
        }
    };
    tokio::join!(changes.for_each(async |()| changed.notify_one()), rounds);
}
