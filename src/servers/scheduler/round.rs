//! One round of the scheduler: the objects of each repository, those of each database, and the removal of all others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use guardian_backup::declared::{self, Database, Site};
use guardian_backup::definition::Definition;
use guardian_backup::rights::Original;
use guardian_ledger::announcement::{self, Announcement};
use guardian_ledger::{DeclaredBackups, Ledger, NAME_PREFIX, State, backup_steps};
use guardian_objects::names;
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use super::caches::{Caches, get};
use super::obstacles::Obstacles;
use super::writer::{Key, Writer, key};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

pub(super) struct Scheduler<'a> {
    caches: &'a Caches,
    installation: &'a str,
    image: &'a str,
    cluster_id: &'a str,
    writer: Writer<'a>,
    obstacles: Obstacles<'a>,
    /// The failures of the last round, so that each is logged once.
    failures: BTreeSet<String>,
}

/// What a round has found.
#[derive(Default)]
struct Round {
    /// The repositories by `NAMESPACE/NAME`, or why they cannot be used.
    definitions: BTreeMap<String, Result<Arc<Definition>, String>>,
    /// The Jobs by the database for which they run.
    jobs: BTreeMap<String, Vec<Arc<Job>>>,
    /// The CronJobs that are wanted.
    cron_jobs: BTreeSet<Key>,
    /// The databases of which all wanted CronJobs are known. Those of the others stay, because a mistake must not end their backups.
    decided: BTreeSet<String>,
    /// The databases that want point-in-time recovery.
    archived: BTreeSet<String>,
    /// The databases whose policies have ended their backups.
    declined: BTreeSet<String>,
    failures: BTreeSet<String>,
}

impl Round {
    fn note(&mut self, result: Result<(), Failure>) {
        self.failures.extend(result.err().map(|error| error.to_string()));
    }
}

impl<'a> Scheduler<'a> {
    pub(super) fn new(cluster: &'a Cluster, caches: &'a Caches, image: &'a str, cluster_id: &'a str) -> Self {
        Self {
            caches,
            installation: &cluster.installation,
            image,
            cluster_id,
            writer: Writer::new(cluster, caches),
            obstacles: Obstacles::new(cluster),
            failures: BTreeSet::new(),
        }
    }

    pub(super) async fn round(&mut self) {
        let mut round = Round::default();
        for job in self.caches.jobs.state() {
            round.jobs.entry(declared::owner(&job.metadata).unwrap_or_default().to_owned()).or_default().push(job);
        }
        for map in self.caches.repositories.state() {
            let definition = self.keep_repository(&map, &mut round).await;
            round.definitions.insert(format!("{}/{}", map.namespace().unwrap_or_default(), map.name_any()), definition);
        }
        for ledger in self.caches.ledgers.state() {
            self.keep_database(&ledger, &mut round).await;
        }
        self.remove_unwanted(&mut round).await;
        round.failures.difference(&self.failures).for_each(|why| tracing::warn!(why, "backups are not scheduled as declared"));
        self.failures = round.failures;
    }

    fn is_enabled(&self, namespace: &str) -> bool {
        self.caches.namespaces.get(&ObjectRef::new(namespace)).is_some_and(|found| found.metadata.deletion_timestamp.is_none())
    }

    const fn site<'d>(&self, definition: &'d Definition) -> Site<'d>
    where
        'a: 'd,
    {
        Site { definition, cluster: self.cluster_id, image: self.image }
    }

    async fn keep_repository(&mut self, map: &ConfigMap, round: &mut Round) -> Result<Arc<Definition>, String> {
        let (namespace, name) = key(map);
        if self.is_enabled(&namespace) {
            return Err(format!(
                "the guardian is enabled in the namespace of the repository {namespace}/{name}, so its controller could reach the \
                 credentials. An administrator has to move the repository to a namespace without the label {}",
                names::ENABLED
            ));
        }
        let definition = Definition::read(&namespace, &name, map.data.as_ref().unwrap_or(&BTreeMap::new()));
        let definition = definition.inspect_err(|why| round.failures.extend([why.clone()]))?;
        let site = self.site(&definition);
        let template = site.init_template();
        round.cron_jobs.insert(key(&template));
        round.note(self.writer.cron_job(&template).await);
        if let Some(network_policy) = site.network_policy() {
            round.note(self.writer.network_policy(network_policy.into()).await);
        }
        Ok(Arc::new(definition))
    }

    async fn keep_database(&mut self, ledger: &ConfigMap, round: &mut Round) {
        let (namespace, name) = key(ledger);
        let Some(set) = name.strip_prefix(NAME_PREFIX).filter(|set| get(&self.caches.sets, &namespace, set).is_some()) else {
            return;
        };
        let Some(data) = ledger.data.as_ref().filter(|data| !data.is_empty() && self.is_enabled(&namespace)) else { return };
        let [map, _] = announcement::names(set);
        let Ok(state) = Ledger::read(data).map(|ledger| ledger.state) else { return };
        let Some(declared) = &state.declared else {
            return round.declined.extend(state.declines_backups.then(|| format!("{namespace}/{set}")));
        };
        // The controller reports that the database also has the manifests of `guardian backup schedule`.
        if get(&self.caches.announcements, &namespace, &map).is_some_and(|stored| !is_of_scheduler(&stored)) {
            round.decided.insert(format!("{namespace}/{set}"));
            return;
        }
        let original = Original { namespace: &namespace, set, installation: self.installation };
        let answer = self.schedule(original, &state, declared, round).await;
        round.note(self.writer.announcement(&answer.manifest(&namespace, set)).await);
    }

    /// Returns what the controller is told.
    async fn schedule(
        &mut self,
        original: Original<'_>,
        state: &State,
        declared: &DeclaredBackups,
        round: &mut Round,
    ) -> Announcement {
        let Original { namespace, set, .. } = original;
        let repository = &declared.plan.repository;
        let refusal = |why| Announcement {
            generation: backup_steps::generation(),
            repository: Some(repository.clone()),
            problem: Some(why),
            ..Announcement::default()
        };
        if declared.plan.point_in_time.is_some() {
            round.archived.insert(format!("{namespace}/{set}"));
        }
        let missing =
            || Err(format!("there is no repository {repository}. An administrator sets it up as docs/guide/kubectl.md shows"));
        let definition = match round.definitions.get(repository).cloned().unwrap_or_else(missing) {
            Ok(definition) => definition,
            Err(why) => return refusal(why),
        };
        if !definition.settings.namespaces.contains(namespace) {
            return refusal(format!(
                "the namespace {namespace} may not use the repository {repository}. An administrator has to add it to `namespaces` in that ConfigMap"
            ));
        }
        let database = Database { original, state, declared, site: self.site(&definition) };
        let problem = self.keep_jobs(&database, round).await.unwrap_or_else(|error| Some(error.to_string()));
        Announcement { problem, ..database.announcement() }
    }

    /// Returns what keeps the Jobs from running.
    async fn keep_jobs(&mut self, database: &Database<'_>, round: &mut Round) -> Result<Option<String>, Failure> {
        let home = &database.site.definition.namespace;
        let stored = |name: &str| get(&self.caches.cron_jobs, home, name);
        let wanted = database.cron_jobs(|name| stored(name).is_some());
        let suspension = wanted.iter().find_map(|cron_job| declared::suspension(&*stored(&cron_job.name_any())?));
        round.cron_jobs.extend(wanted.iter().map(key));
        for cron_job in &wanted {
            self.writer.cron_job(cron_job).await.map_err(|error| Obstacles::explain(error, home))?;
        }
        round.decided.insert(database.full_name());
        if let Some(why) = self.obstacles.of_backups(database).await? {
            return Ok(Some(why));
        }
        let of_proofs = self.obstacles.of_proofs(database).await?;
        for run in database.runs(now()).iter().filter(|run| of_proofs.is_none() || !run.is_proof()) {
            self.writer.run(run).await?;
        }
        let jobs = round.jobs.get(&database.full_name()).map(Vec::as_slice).unwrap_or_default();
        Ok(self.obstacles.of_jobs(database, jobs).await?.or(suspension).or(of_proofs))
    }

    async fn remove_unwanted(&mut self, round: &mut Round) {
        for cron_job in self.caches.cron_jobs.state() {
            let owner = declared::owner(&cron_job.metadata).unwrap_or_default();
            if !round.cron_jobs.contains(&key(&*cron_job)) && self.may_remove(&cron_job, round) {
                let removed = self.remove(&cron_job, round.archived.contains(owner)).await;
                round.note(removed);
            }
        }
        for map in self.caches.announcements.state() {
            let (namespace, name) = key(&*map);
            let has_ended = announcement::set_of(&name).is_some_and(|set| self.has_ended(&namespace, set, round));
            if is_of_scheduler(&map) && has_ended {
                round.note(self.writer.delete(&*map).await);
            }
        }
        self.writer.forget_all_but(&round.cron_jobs);
    }

    /// Whether the StatefulSet is gone, or its policy no longer declares backups.
    fn has_ended(&self, namespace: &str, set: &str, round: &Round) -> bool {
        get(&self.caches.sets, namespace, set).is_none() || round.declined.contains(&format!("{namespace}/{set}"))
    }

    /// Whether it is certain that a CronJob is not wanted, which this round has not applied.
    fn may_remove(&self, cron_job: &CronJob, round: &Round) -> bool {
        let owner = declared::owner(&cron_job.metadata).unwrap_or_default();
        let Some((namespace, set)) = owner.split_once('/') else { return true };
        let definition = declared::repository_of(cron_job).and_then(|name| round.definitions.get(&name)?.as_ref().ok());
        let is_forbidden = definition.is_some_and(|definition| !definition.settings.namespaces.contains(namespace));
        is_forbidden || round.decided.contains(owner) || self.has_ended(namespace, set, round)
    }

    async fn remove(&self, cron_job: &CronJob, is_still_archived: bool) -> Result<(), Failure> {
        let database = declared::owner(&cron_job.metadata).and_then(|owner| owner.split_once('/'));
        let has_server = database
            .is_some_and(|(namespace, set)| self.is_enabled(namespace) && get(&self.caches.sets, namespace, set).is_some());
        self.writer.delete(cron_job).await?;
        match declared::last_job_of(cron_job).filter(|_| has_server && !is_still_archived) {
            Some(job) => self.writer.create(&job).await,
            None => Ok(()),
        }
    }
}

fn is_of_scheduler(announcement: &ConfigMap) -> bool {
    announcement.data.as_ref().is_some_and(|data| data.contains_key(announcement::REPOSITORY))
}
