//! Finds the CronJobs of backups, and those among them whose proofs would delete their original.

use std::collections::BTreeSet;

use guardian_backup::copy::ClusterInfo;
use guardian_backup::copy::earlier_proofs::Proven;
use guardian_backup::rescheduling;
use guardian_objects::CronJob;
use guardian_recognition::rules::{Finding, rule};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::ResourceExt as _;
use kube::api::ListParams;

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
