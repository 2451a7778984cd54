//! Finds the objects of a StatefulSet's schedule in the cluster, so that they can be deleted.

use guardian_core::backup::rights::Rights;
use guardian_objects::{CronJob, Object, metadata, names};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::site::{PROOF_OF, ProofSite};
use crate::plumbing::set::Set;

/// The CronJobs with all that only they use. A second command finds a CronJob by its RoleBinding in the database's namespace, so those
/// two come last.
pub(crate) async fn objects(set: &Set, cron_jobs: &[CronJob]) -> Vec<Object> {
    let mut all = Vec::new();
    let mut bindings = Vec::new();
    for cron_job in cron_jobs {
        let home = cron_job.namespace();
        let (stem, step) = cron_job.name().rsplit_once('-').unwrap_or_default();
        if step == "proof" {
            all.extend(site_of_proofs(set, cron_job.name()).await);
        }
        if cron_job.annotation(names::EGRESS_PORTS).is_some() {
            all.push(network_policy(home, &format!("{stem}-jobs")));
        }
        for object in Rights::all_objects(home, cron_job.name(), &[&set.namespace, &set.cluster.installation]) {
            let leads_to_cron_job = object.kind() == "RoleBinding" && object.namespace() == set.namespace;
            if leads_to_cron_job { bindings.push(object) } else { all.push(object) }
        }
    }
    all.extend(cron_jobs.iter().cloned().map(Object::from));
    all.extend(bindings);
    all
}

/// The namespace with this name if it is for the proofs of this StatefulSet, or else the isolation of a snapshot's copy, unless that runs.
async fn site_of_proofs(set: &Set, name: &str) -> Option<Object> {
    let found = Api::<Namespace>::all(set.cluster.client.clone()).get_metadata_opt(name).await.ok().flatten();
    if found.is_some_and(|found| found.annotations().get(PROOF_OF) == Some(&set.full_name())) {
        return Some(Object::from_json(json!(Namespace { metadata: metadata(None, name), ..Namespace::default() })));
    }
    let beside = ProofSite::for_snapshots(set);
    let has_no_copy =
        set.cluster.sets(&set.namespace).await.is_ok_and(|sets| sets.iter().all(|other| other.name() != beside.set));
    has_no_copy.then(|| network_policy(&set.namespace, &beside.name()))
}

fn network_policy(namespace: &str, name: &str) -> Object {
    Object::from_json(json!(NetworkPolicy { metadata: metadata(Some(namespace), name), spec: None }))
}
