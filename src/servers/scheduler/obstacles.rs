//! Finds out why the Jobs of a database cannot run. A Job that runs records its own failure in the ledger.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_backup::declared::{self, Database, WORK};
use guardian_backup::definition::proofs_of;
use guardian_objects::{ContainerStatus, Pod};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Event;
use kube::api::{ListParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::now;

/// How long an answer of the API server about a permission or a Job is used.
const GRANTED_FOR: SignedDuration = SignedDuration::from_mins(5);
const ASKED_AGAIN_AFTER: SignedDuration = SignedDuration::from_secs(5);
/// How long a pod may take to start before the scheduler looks at it.
const USUAL_START: SignedDuration = SignedDuration::from_secs(30);
/// A step begins a moment after its Job was created, by the clock of another node.
const CLOCKS_DIFFER: SignedDuration = SignedDuration::from_secs(5);
const SET_UP: &str = "An administrator sets that up as docs/guide/kubectl.md shows";

pub(super) struct Obstacles<'a> {
    cluster: &'a Cluster,
    /// Whether a ServiceAccount may create a resource in a namespace, and until when that counts.
    permissions: BTreeMap<[String; 3], (bool, Timestamp)>,
    /// What is wrong with the Job of each UID, and until when that counts.
    troubles: BTreeMap<String, (Option<String>, Timestamp)>,
}

impl<'a> Obstacles<'a> {
    pub(super) const fn new(cluster: &'a Cluster) -> Self {
        Self { cluster, permissions: BTreeMap::new(), troubles: BTreeMap::new() }
    }

    /// Adds the remedy if the scheduler lacks its own RoleBinding in the namespace of a repository.
    pub(super) fn explain(error: Failure, home: &str) -> Failure {
        if error.code() != Some(403) || error.refusal().is_some() {
            return error;
        }
        format!("the scheduler needs the RoleBinding guardian-scheduler in {home}. {SET_UP}. The API server says: {error}").into()
    }

    pub(super) async fn of_backups(&mut self, database: &Database<'_>) -> Result<Option<String>, Failure> {
        let namespace = database.original.namespace;
        let is_allowed = self.may_create(database, namespace, ["", "pods", "exec"]).await?;
        Ok((!is_allowed)
            .then(|| format!("the Jobs of the repository need the RoleBinding guardian-backups in {namespace}. {SET_UP}")))
    }

    pub(super) async fn of_proofs(&mut self, database: &Database<'_>) -> Result<Option<String>, Failure> {
        let namespace = proofs_of(database.original.namespace);
        if database.declared.plan.skips_proofs || self.may_create(database, &namespace, ["apps", "statefulsets", ""]).await? {
            return Ok(None);
        }
        Ok(Some(format!(
            "no backup is proven or deleted without the namespace {namespace} and its RoleBinding guardian-proofs. {SET_UP}"
        )))
    }

    async fn may_create(
        &mut self,
        database: &Database<'_>,
        namespace: &str,
        [group, resource, subresource]: [&str; 3],
    ) -> Result<bool, Failure> {
        let definition = database.site.definition;
        let user = format!("system:serviceaccount:{}:{}", definition.namespace, definition.name);
        let question = [user.clone(), namespace.to_owned(), resource.to_owned()];
        if let Some((is_allowed, _)) = self.permissions.get(&question).filter(|(_, until)| now() < *until) {
            return Ok(*is_allowed);
        }
        let attributes =
            json!({"namespace": namespace, "verb": "create", "group": group, "resource": resource, "subresource": subresource});
        let groups = ["system:serviceaccounts".to_owned(), format!("system:serviceaccounts:{}", definition.namespace)];
        let review = serde_json::from_value(json!({"spec": {"user": user, "groups": groups, "resourceAttributes": attributes}}))?;
        let reviews = Api::<SubjectAccessReview>::all(self.cluster.client.clone());
        let answer = call("check the permissions of the Jobs", reviews.create(&PostParams::default(), &review)).await?;
        let is_allowed = answer.status.is_some_and(|status| status.allowed);
        self.permissions.retain(|_, (_, until)| now() < *until);
        self.permissions.insert(question, (is_allowed, now() + if is_allowed { GRANTED_FOR } else { ASKED_AGAIN_AFTER }));
        Ok(is_allowed)
    }

    /// Looks at the newest Job of each kind, if it does not start, or has failed without a word in the ledger.
    pub(super) async fn of_jobs(&mut self, database: &Database<'_>, jobs: &[Arc<Job>]) -> Result<Option<String>, Failure> {
        let home = &database.site.definition.namespace;
        let mut own = Vec::from_iter(jobs.iter().filter(|job| job.namespace().as_ref() == Some(home)));
        own.sort_by_key(|job| created(job));
        let newest = BTreeMap::from_iter(own.into_iter().filter_map(|job| Some((job.annotations().get(WORK)?, job))));
        for job in newest.into_values().filter(|job| is_silent(database, job)) {
            if let Some(why) = self.trouble(home, job).await? {
                return Ok(Some(format!("the Job {home}/{} {}", job.name_any(), printable(&why))));
            }
        }
        Ok(None)
    }

    /// What is wrong with a Job, as the end of a sentence about it.
    async fn trouble(&mut self, home: &str, job: &Job) -> Result<Option<String>, Failure> {
        let uid = job.uid().unwrap_or_default();
        self.troubles.retain(|_, (_, until)| now() < *until);
        if let Some((trouble, _)) = self.troubles.get(&uid) {
            return Ok(trouble.clone());
        }
        let of_job = ListParams::default().labels(&format!("batch.kubernetes.io/controller-uid={uid}"));
        let pods: Vec<Pod> = self.cluster.read_all("pods", home, &of_job).await?;
        let trouble = if declared::has_failed(job) {
            Some(format!("has failed{}", pods.iter().find_map(last_words).map(|words| format!(": {words}")).unwrap_or_default()))
        } else if let Some(pod) = pods.iter().find(|pod| !pod.has_ended()) {
            let waiting = pod.init_statuses().iter().chain(pod.statuses()).map(ContainerStatus::waiting_message);
            let why = waiting.chain(pod.why_unschedulable()).find(|why| !why.is_empty()).map(str::to_owned);
            let why = if why.is_some() { why } else { self.last_warning(home, pod.uid()).await? };
            why.map(|why| format!("does not start: {why}"))
        } else if pods.is_empty() {
            self.last_warning(home, &uid).await?.map(|why| format!("gets no pod: {why}"))
        } else {
            None
        };
        self.troubles.insert(uid, (trouble.clone(), now() + USUAL_START));
        Ok(trouble)
    }

    /// The message of the last Warning Event about an object.
    async fn last_warning(&self, namespace: &str, uid: &str) -> Result<Option<String>, Failure> {
        let about = ListParams::default().fields(&format!("involvedObject.uid={uid},type=Warning"));
        let events: Vec<Event> = self.cluster.list("Events", namespace, &about).await?;
        Ok(events.into_iter().filter_map(|event| event.message).next_back())
    }
}

fn created(job: &Job) -> Timestamp {
    job.creation_timestamp().map(|time| time.0).unwrap_or_default()
}

/// Whether a Job should have started, or has failed, and the ledger shows nothing of it.
fn is_silent(database: &Database<'_>, job: &Job) -> bool {
    let state = database.state;
    if !declared::is_finished(job) {
        let runs = job.status.as_ref().is_some_and(|status| status.ready > Some(0));
        return !runs && now().duration_since(created(job)) > USUAL_START;
    }
    let is_restore = job.annotations().get(WORK).is_some_and(|work| work == declared::RESTORE);
    let is_told = if is_restore {
        !state.needs_automatic_restore() || state.content.empty.as_ref().is_some_and(|empty| empty.obstacle.is_some())
    } else {
        state.backups.values().any(|run| (run.failed || run.succeeded.is_some()) && run.at >= created(job) - CLOCKS_DIFFER)
    };
    // The Jobs of an earlier StatefulSet with this name do not count.
    declared::has_failed(job) && !is_told && created(job) >= database.declared.since - CLOCKS_DIFFER
}

/// The last line of a container that has failed, or else how it has ended.
fn last_words(pod: &Pod) -> Option<String> {
    let failed =
        pod.init_statuses().iter().chain(pod.statuses()).find(|status| status.exit_code().is_some_and(|code| code != 0))?;
    let line = failed.termination()?.message().lines().next_back().filter(|_| failed.exit_code() == Some(1));
    Some(line.unwrap_or(failed.end_reason()).to_owned())
}
