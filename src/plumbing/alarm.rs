//! What the controller has stored about its notifications.

use guardian_recognition::rules::Finding;
use guardian_status::notification::Health;
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;

use super::cluster::Cluster;
use super::now;

/// The Lease in whose annotations the controller keeps the state of its notifications.
pub(crate) const LEASE: &str = "guardian-notifications";
pub(crate) const HEALTH: &str = "stateful-guardian.io/health";

pub(crate) fn health(lease: &Lease) -> Option<Health> {
    serde_json::from_str(lease.annotations().get(HEALTH)?).ok()
}

/// An error for a delivery that keeps failing, and for a webhook that is not reached. Whoever may not read the Lease is told nothing.
pub(crate) async fn findings(cluster: &Cluster) -> Vec<Finding> {
    let lease = cluster.find::<Lease>(&cluster.installation, LEASE).await.ok().flatten();
    let current = lease.as_ref().and_then(health).filter(|health| health.is_current(now()));
    current.map(|health| health.findings(&cluster.installation, now())).unwrap_or_default()
}
