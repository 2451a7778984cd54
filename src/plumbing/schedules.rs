//! Finds the CronJobs of backups, and those among them that cannot run, or whose proofs would delete their original.

use std::collections::BTreeSet;

use guardian_backup::copy::ClusterInfo;
use guardian_backup::copy::earlier_proofs::Proven;
use guardian_backup::rescheduling;
use guardian_ledger::backup_steps::BACKUP;
use guardian_objects::CronJob;
use guardian_recognition::rules::{Finding, rule};
use k8s_openapi::api::batch;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::cluster::Cluster;
use super::copy::storage_classes;
use super::failure::Failure;

/// The namespace and the name of each ServiceAccount of our Jobs that has a RoleBinding in this namespace.
pub(crate) async fn accounts_with_rights_in(cluster: &Cluster, namespace: &str) -> Result<Vec<(String, String)>, Failure> {
    let bindings: Vec<RoleBinding> = cluster.list("RoleBindings", namespace, &ListParams::default()).await?;
    let account = |binding: &RoleBinding| {
        let name = binding.name_any();
        let (home, account) = name.strip_prefix("guardian:")?.split_once(':')?;
        Some((home.to_owned(), account.to_owned()))
    };
    Ok(bindings.iter().filter_map(account).collect())
}

/// The CronJobs that may make backups in a namespace. Their RoleBindings tell in which namespaces they are.
pub(crate) async fn cron_jobs_for(cluster: &Cluster, namespace: &str) -> Result<Vec<CronJob>, Failure> {
    let all = ListParams::default();
    let accounts = accounts_with_rights_in(cluster, namespace).await?;
    let mut found = Vec::new();
    for home in BTreeSet::from_iter(accounts.into_iter().map(|(home, _)| home)) {
        found.extend(cluster.read_all::<CronJob>("CronJobs", &home, &all).await?);
    }
    Ok(found)
}

/// A warning if the CronJob for the dumps of a StatefulSet has lost its RoleBinding, as when the namespace was created again. Its Jobs
/// then fail, and cannot record that. Only the default name is looked for, and only as far as the caller may list CronJobs.
pub(crate) async fn without_rights(cluster: &Cluster, namespace: &str, set: &str) -> Option<String> {
    let name = format!("{namespace}-{set}-{BACKUP}");
    let by_name = ListParams::default().fields(&format!("metadata.name={name}"));
    let found = Api::<batch::v1::CronJob>::all(cluster.client.clone()).list(&by_name).await.ok()?;
    let cron_job = CronJob::from_json(json!(found.items.first()?));
    let account = (cron_job.namespace().to_owned(), name);
    let has_rights = accounts_with_rights_in(cluster, namespace).await.ok()?.contains(&account);
    (rescheduling::is_for(&cron_job, namespace, set) && !has_rights).then(|| {
        format!(
            "StatefulSet {set} is not backed up, because its CronJob {}/{} has no RoleBinding in {namespace}. Apply the manifests of the \
             backups again, or repeat `guardian guard` with --backup-secret",
            account.0, account.1
        )
    })
}

/// Reports the harmful proofs of one StatefulSet, or of all in these namespaces. What cannot be read becomes a note.
pub(crate) async fn harmful_proofs(cluster: &Cluster, namespaces: &[&str], set: Option<&str>) -> Vec<Finding> {
    let classes = storage_classes(cluster).await;
    let mut findings = Vec::new();
    for namespace in namespaces.iter().filter(|_| classes.has_folder_patterns() || classes.are_classes_unreadable) {
        match harmful_proofs_in(cluster, &classes, namespace, set).await {
            Ok(found) => findings.extend(found),
            Err(error) => findings.push(Finding::note(
                rule::PROOFS,
                *namespace,
                format!("it is not checked whether a proof shares a folder with its original: {error}"),
                "ask somebody who may list StorageClasses, RoleBindings and CronJobs",
            )),
        }
    }
    findings
}

async fn harmful_proofs_in(
    cluster: &Cluster,
    classes: &ClusterInfo,
    namespace: &str,
    only: Option<&str>,
) -> Result<Vec<Finding>, Failure> {
    let cron_jobs = cron_jobs_for(cluster, namespace).await?;
    if cron_jobs.is_empty() {
        return Ok(Vec::new());
    }
    if classes.are_classes_unreadable {
        return Err("the StorageClasses cannot be listed".into());
    }
    let (sets, claims) = tokio::try_join!(cluster.sets(namespace), cluster.claims(namespace))?;
    let mut findings = Vec::new();
    for set in sets.iter().filter(|set| only.is_none_or(|name| name == set.name())) {
        let proven = Proven { set, claims: &claims, cluster: classes };
        let own = cron_jobs.iter().filter(|job| rescheduling::is_for(job, namespace, set.name()));
        findings.extend(own.filter_map(|job| proven.judge(job)));
    }
    Ok(findings)
}
