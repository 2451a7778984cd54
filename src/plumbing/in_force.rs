//! Which policies of a namespace are approved, also for a tenant who may not read the approvals of the whole cluster.

use guardian_admission::guard_status;
use guardian_objects::StatefulSet;
use guardian_policy::{Approvals, Policy};
use guardian_restart::{first_restart, leaving};
use kube::ResourceExt as _;

use super::cluster::Cluster;
use super::failure::Failure;
use super::now;

/// The approvals that count in a namespace.
pub(crate) async fn approvals(cluster: &Cluster, namespace: &str) -> Result<Approvals, Failure> {
    match cluster.known_approvals().await {
        Err(error) if error.code() == Some(403) => as_the_webhook_acts(cluster, namespace).await.map_err(|_| error),
        known => known,
    }
}

/// The webhook writes only an approved revision into a template, so a dry run of a restart shows which one that is.
async fn as_the_webhook_acts(cluster: &Cluster, namespace: &str) -> Result<Approvals, Failure> {
    let maps = cluster.policy_maps(namespace).await?;
    let stored: Vec<Policy> =
        maps.iter().filter_map(|map| guardian_policy::parse(&map.name_any(), map.data.as_ref()?).ok()).collect();
    let sets: Vec<StatefulSet> = cluster.sets(namespace).await?;
    let mut approved = Vec::new();
    for policy in &stored {
        let applies = |set: &&StatefulSet| {
            Policy::choose_for(&stored, &leaving::without_exclusion(set)).is_some_and(|(chosen, _)| chosen.name == policy.name)
        };
        let Some(set) = sets.iter().find(applies) else { continue };
        let restart = first_restart::trial_restart(&now().to_string());
        let restarted: StatefulSet = cluster.merge(namespace, set.name(), &restart, true).await?;
        if guard_status::record(&restarted)
            .is_some_and(|record| record.policy == policy.name && record.revision == policy.revision)
        {
            approved.push(policy.digest.as_str());
        }
    }
    // If the webhook is down, a dry run shows nothing.
    if approved.is_empty() && !stored.is_empty() {
        return Err("no policy is seen to be approved".into());
    }
    Ok(Approvals::of(namespace, approved))
}
