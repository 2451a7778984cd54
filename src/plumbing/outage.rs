//! Tells the user when the guardian's controller is down, or older than the command. Whoever may not read its Lease is told nothing.

use std::time::Duration;

use guardian_cluster::lease::holder;
use guardian_ledger::version;
use guardian_lifecycle::request::outage::Leadership;
use guardian_objects::names::LEASE;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use tokio::time::sleep;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;

/// How often a command that takes long looks at the Lease.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// The Lease, and the time of the API server.
async fn read(cluster: &Cluster) -> Option<(Leadership, Timestamp)> {
    let asked = crate::plumbing::now();
    let lease: Lease = cluster.find(&cluster.installation, LEASE).await.ok()??;
    let spec = lease.spec?;
    let leadership = Leadership { acquired: spec.acquire_time?.0, renewed: spec.renew_time?.0 };
    Some((leadership, asked.checked_add(cluster.ahead().await).ok()?))
}

/// A clause that says that the controller is down.
pub(crate) async fn present(cluster: &Cluster) -> Option<String> {
    let (leadership, now) = read(cluster).await?;
    leadership.outage(&cluster.installation, now)
}

/// A clause that says that the controller is down, or has been within this time.
pub(crate) async fn within(cluster: &Cluster, time: Duration) -> Option<String> {
    let (leadership, now) = read(cluster).await?;
    leadership.outage(&cluster.installation, now).or_else(|| leadership.interruption(now.checked_sub(time).ok()?))
}

/// Whether the leading controller is older than this command.
pub(crate) async fn has_older_controller(cluster: &Cluster) -> bool {
    let Ok(Some(lease)) = cluster.find::<Lease>(&cluster.installation, LEASE).await else { return false };
    let Some(holder) = holder(&lease).filter(|holder| !holder.is_empty()) else { return false };
    version::is_older_controller(holder, lease.annotations().get(version::ANNOTATION).map_or("", String::as_str))
}

/// Runs a command that depends on the controller. It warns when an outage begins, and again if the command fails during one.
pub(crate) async fn warn_during<T>(cluster: &Cluster, command: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let watch = async {
        let mut told = None;
        sleep(LOOK_EVERY).await;
        // The Job of a backup may not read the Lease, and must not fill the audit log of the API server with refusals.
        if cluster.find::<Lease>(&cluster.installation, LEASE).await.is_err_and(|failure| failure.code() == Some(403)) {
            std::future::pending::<()>().await;
        }
        loop {
            if let Some(outage) = present(cluster).await.filter(|outage| told.as_ref() != Some(outage)) {
                say!("Warning: {}.", told.insert(outage));
            }
            sleep(LOOK_EVERY).await;
        }
    };
    let result = tokio::select! {
        result = command => result,
        never = watch => never,
    };
    if result.as_ref().is_err_and(|failure| !failure.is_passing())
        && let Some(outage) = present(cluster).await
    {
        say!("Warning: {outage}.");
    }
    result
}
