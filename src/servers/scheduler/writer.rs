//! The scheduler's writes. It changes no object that it has not made for the same database or repository.

use std::collections::{BTreeMap, BTreeSet};

use guardian_backup::declared::{self, Next, Run};
use guardian_cluster::if_unchanged;
use guardian_objects::{Object, sha256};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams, PropagationPolicy};
use kube::{Resource, ResourceExt as _};
use serde_json::json;

use super::caches::{Caches, get};
use crate::plumbing::cluster::{Cluster, Namespaced, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// The namespace and the name of an object.
pub(super) type Key = (String, String);

pub(super) fn key(object: &impl Resource) -> Key {
    (object.namespace().unwrap_or_default(), object.name_any())
}

pub(super) struct Writer<'a> {
    cluster: &'a Cluster,
    caches: &'a Caches,
    /// The digest of the last manifest of each CronJob, and the UID and the generation that it has got.
    cron_jobs: BTreeMap<Key, (String, Version)>,
    /// The last manifest of each NetworkPolicy.
    network_policies: BTreeMap<Key, Object>,
}

type Version = (Option<String>, Option<i64>);

fn version(cron_job: &CronJob) -> Version {
    (cron_job.uid(), cron_job.metadata.generation)
}

impl<'a> Writer<'a> {
    pub(super) const fn new(cluster: &'a Cluster, caches: &'a Caches) -> Self {
        Self { cluster, caches, cron_jobs: BTreeMap::new(), network_policies: BTreeMap::new() }
    }

    /// Applies a CronJob, unless neither it nor the stored one has changed since the last time.
    pub(super) async fn cron_job(&mut self, wanted: &CronJob) -> Result<(), Failure> {
        let (namespace, name) = key(wanted);
        let digest = sha256::digits([json!(wanted).to_string()], 16);
        let cached = get(&self.caches.cron_jobs, &namespace, &name);
        if cached.is_some_and(|cached| self.cron_jobs.get(&key(wanted)) == Some(&(digest.clone(), version(&cached)))) {
            return Ok(());
        }
        require_own(self.cluster.find(&namespace, &name).await?.as_ref(), wanted)?;
        let api = self.cluster.api::<CronJob>(&namespace);
        let as_scheduler = PatchParams::apply("guardian-scheduler").force();
        let patch = Patch::Apply(wanted);
        let stored = call(format!("apply the CronJob {name} in {namespace}"), api.patch(&name, &as_scheduler, &patch));
        self.cron_jobs.insert(key(wanted), (digest, version(&stored.await?)));
        Ok(())
    }

    pub(super) async fn network_policy(&mut self, wanted: Object) -> Result<(), Failure> {
        let key = (wanted.namespace().to_owned(), wanted.name().to_owned());
        if self.network_policies.get(&key) != Some(&wanted) {
            self.cluster.apply(&wanted).await?;
            self.network_policies.insert(key, wanted);
        }
        Ok(())
    }

    pub(super) async fn run(&self, run: &Run) -> Result<(), Failure> {
        let (namespace, name) = key(&run.job);
        let stored = get(&self.caches.jobs, &namespace, &name);
        require_own(stored.as_deref(), &run.job)?;
        match (run.next(stored.as_deref(), now()), stored) {
            (Next::Create, _) => self.create(&run.job).await,
            (Next::Delete, Some(stored)) => self.delete(&*stored).await,
            _ => Ok(()),
        }
    }

    /// The cache may not have the Job yet that the last round has created.
    pub(super) async fn create(&self, job: &Job) -> Result<(), Failure> {
        let (namespace, name) = key(job);
        let api = self.cluster.api::<Job>(&namespace);
        match call(format!("create the Job {name} in {namespace}"), api.create(&PostParams::default(), job)).await {
            Err(error) if error.code() != Some(409) => return Err(error),
            Err(_) => {}
            Ok(created) => tracing::info!(namespace, job = created.name_any(), "a Job is started"),
        }
        Ok(())
    }

    /// Deletes this very object, with its Jobs or pods.
    pub(super) async fn delete<K: Namespaced>(&self, object: &K) -> Result<(), Failure> {
        let (namespace, name) = key(object);
        let only_this =
            DeleteParams { propagation_policy: Some(PropagationPolicy::Background), ..if_unchanged(object.uid(), None) };
        let api = self.cluster.api::<K>(&namespace);
        match call(format!("delete the {} {name} in {namespace}", K::kind(&())), api.delete(&name, &only_this)).await {
            Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Applies the ConfigMap from which the controller learns the schedules and their obstacle.
    pub(super) async fn announcement(&self, wanted: &Object) -> Result<(), Failure> {
        let stored: Option<std::sync::Arc<ConfigMap>> = get(&self.caches.announcements, wanted.namespace(), wanted.name());
        if stored.is_some_and(|stored| wanted.as_json().get("data") == Some(&json!(stored.data))) {
            return Ok(());
        }
        self.cluster.apply(wanted).await
    }

    pub(super) fn forget_all_but(&mut self, cron_jobs: &BTreeSet<Key>) {
        self.cron_jobs.retain(|key, _| cron_jobs.contains(key));
    }
}

fn require_own<K: Namespaced>(stored: Option<&K>, wanted: &K) -> Result<(), Failure> {
    if stored.is_none_or(|stored| declared::owner(stored.meta()) == declared::owner(wanted.meta())) {
        return Ok(());
    }
    let (namespace, name) = key(wanted);
    Err(format!(
        "the {} {namespace}/{name} exists, and the scheduler has not made it for this database. Delete or rename it",
        K::kind(&())
    )
    .into())
}
