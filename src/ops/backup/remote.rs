//! Runs one command of the guardian as a Job beside the bucket's Secret, for users who have neither restic nor the credentials.

use std::time::Duration;

use futures::{AsyncBufReadExt as _, StreamExt as _};
use guardian_backup::jobs::{self, RESTIC, Worker};
use guardian_backup::network;
use guardian_backup::rights::{Original, Rights};
use guardian_objects::{ContainerStatus, LimitRange, NetworkPolicy, Object, Pod, Refusal, Texts, metadata};
use k8s_openapi::api::batch::v1::{CronJob, Job, JobSpec};
use k8s_openapi::api::core::v1::{self, PodSpec};
use kube::ResourceExt as _;
use kube::api::{ListParams, LogParams, ObjectMeta, PostParams};
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// How long the Job's pod may take to start.
const START: Duration = Duration::from_mins(10);
/// The Job's command has its own limits.
const LONGEST: Duration = Duration::from_hours(30 * 24);

pub(crate) fn original(set: &Set) -> Original<'_> {
    Original { namespace: &set.namespace, set: set.name(), installation: &set.cluster.installation }
}

/// The Job, after its permissions and its NetworkPolicy.
pub(crate) fn manifests(worker: &Worker, rights: &Rights) -> Vec<Object> {
    let network = Vec::from_iter(worker.network_policy().map(Object::from));
    [rights.for_worker(worker), network, vec![Object::from_json(json!(worker.job()))]].concat()
}

/// What is wrong with running this pod in its namespace, as far as the caller may find out.
pub(super) async fn warnings(cluster: &Cluster, worker: &Worker) -> Vec<String> {
    let home = &worker.namespace;
    let is_exposed = worker.restic.is_some() && cluster.namespace(home).await.is_ok_and(|namespace| namespace.enabled);
    let exposed = is_exposed
        .then(|| format!("{home} is enabled, so the controller may exec into the pods that have the bucket's credentials"));
    exposed.into_iter().chain(refusal(cluster, worker).await).chain(cut_off(cluster, worker).await).collect()
}

/// The ephemeral storage that a pod with restic requests in this namespace, as far as the caller may read its LimitRanges.
pub(crate) async fn default_storage(cluster: &Cluster, namespace: &str) -> u64 {
    let ranges: Vec<LimitRange> = cluster.read_all("LimitRanges", namespace, &ListParams::default()).await.unwrap_or_default();
    jobs::default_storage(&ranges)
}

async fn cut_off(cluster: &Cluster, worker: &Worker) -> Option<String> {
    if worker.egress_ports.is_some() {
        return None;
    }
    denial(cluster, &worker.namespace, &worker.labels()).await
}

/// Says which NetworkPolicy keeps a pod with these labels from connecting to anything, as far as the caller may find out.
async fn denial(cluster: &Cluster, namespace: &str, labels: &Texts) -> Option<String> {
    let policies: Vec<NetworkPolicy> = cluster.read_all("NetworkPolicies", namespace, &ListParams::default()).await.ok()?;
    let denying = network::denies_egress(&policies, labels)?;
    Some(format!(
        "NetworkPolicy {namespace}/{denying} keeps the Jobs from reaching the API server and the bucket. Add --network-policies, and \
         name the bucket's port in --egress-ports unless it is 443"
    ))
}

/// Why a quota, a LimitRange or an admission policy refuses the pod, according to a dry run.
async fn refusal(cluster: &Cluster, worker: &Worker) -> Option<String> {
    // Its own ServiceAccount does not exist yet.
    let spec = PodSpec { service_account_name: None, ..worker.pod() };
    let metadata = ObjectMeta { generate_name: Some("guardian-".to_owned()), ..worker.pod_metadata() };
    let pod = v1::Pod { metadata, spec: Some(spec), status: None };
    let pods = cluster.api_for::<Pod>(&worker.namespace);
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    let error = call(format!("create the pod in {}", worker.namespace), pods.create(&dry_run, &pod)).await.err()?;
    let is_about_the_caller = Refusal::is_about_an_account(&error.to_string());
    (matches!(error.code(), Some(400 | 403 | 422)) && !is_about_the_caller)
        .then(|| format!("{error}. --cpu and --memory set the pod's limits, and --ephemeral-storage its disk space"))
}

/// Creates the Job, passes on each line of its log, and deletes it with its permissions when it has ended.
pub(crate) async fn run(cluster: &Cluster, worker: &Worker, rights: &Rights, print: impl Fn(&str)) -> Result<(), Failure> {
    let Worker { namespace, name, .. } = worker;
    let objects = manifests(worker, rights);
    if let Some(refusal) = refusal(cluster, worker).await {
        return Err(refusal.into());
    }
    cut_off(cluster, worker).await.iter().for_each(|warning| say!("Warning: {warning}"));
    let logs = format!("kubectl logs -n {namespace} -f job/{name}");
    if let Some(earlier) = cluster.find::<Job>(namespace, name).await? {
        if result(&earlier).is_none() {
            let delete = format!("kubectl delete job -n {namespace} {name}");
            return Err(format!("the Job {name} is still running: follow it with `{logs}`, or end it with `{delete}`").into());
        }
        cluster.delete(&Object::from_json(json!(worker.job()))).await?;
    }
    let ended = async {
        for object in &objects {
            cluster.apply(object).await.or_else(|error| unless_optional(object, error))?;
        }
        say!("The Job {namespace}/{name} continues if you interrupt this command. Its log is in `{logs}`.");
        wait::until("the Job's pod", START, async || pod_of(cluster, namespace, name).await).await
    };
    let ended = match ended.await {
        // While the outcome is unknown, the Job must keep its permissions.
        Ok(pod) => follow(cluster, namespace, name, &pod, print)
            .await?
            .then_some(())
            .ok_or_else(|| format!("the Job {name} has failed").into()),
        Err(error) => Err(error),
    };
    for object in objects.iter().rev() {
        let deleted = cluster.delete(object).await.or_else(|error| unless_optional(object, error));
        deleted.unwrap_or_else(|error| say!("Warning: {error}"));
    }
    ended
}

/// A user who may not create ClusterRoles can still restore. The Job then says that it has not checked the StorageClasses.
fn unless_optional(object: &Object, error: Failure) -> Result<(), Failure> {
    if object.namespace().is_empty() && matches!(error.code(), Some(403 | 404)) { Ok(()) } else { Err(error) }
}

/// Runs a CronJob now, without retries, and passes on each line of the log. If an earlier call's Job still runs, it follows that one.
pub(crate) async fn run_now(cluster: &Cluster, cron_job: CronJob, print: impl Fn(&str)) -> Result<(), Failure> {
    let namespace = &cron_job.namespace().unwrap_or_default();
    let name = &format!("{}-first", cron_job.name_any());
    let spec = cron_job.spec.and_then(|spec| spec.job_template.spec).unwrap_or_default();
    let labels = spec.template.metadata.as_ref().and_then(|pod| pod.labels.clone()).unwrap_or_default();
    let spec = JobSpec { backoff_limit: Some(0), ttl_seconds_after_finished: Some(24 * 3600), ..spec };
    let job = Object::from_json(json!(Job { metadata: metadata(Some(namespace), name), spec: Some(spec), status: None }));
    let exists = async || Ok::<_, Failure>(cluster.find::<Job>(namespace, name).await?.map(|job| result(&job).is_none()));
    if exists().await? != Some(true) {
        cluster.delete(&job).await?;
        wait::until("the end of the earlier Job", START, async || Ok(Found::when(exists().await?.is_none()))).await?;
        cluster.create(namespace, &job).await?;
    }
    let pod = wait::until("the Job's pod", START, async || pod_of(cluster, namespace, name).await).await?;
    if follow(cluster, namespace, name, &pod, print).await? {
        return Ok(());
    }
    let cause = denial(cluster, namespace, &labels).await.map(|why| format!(". {why}")).unwrap_or_default();
    Err(format!("the Job {namespace}/{name} has failed{cause}").into())
}

/// Whether a Job has succeeded, once it has ended.
fn result(job: &Job) -> Option<bool> {
    let status = job.status.as_ref()?;
    (status.succeeded > Some(0) || status.failed > Some(0)).then_some(status.succeeded > Some(0))
}

/// The name of the Job's pod, once its command has started.
async fn pod_of(cluster: &Cluster, namespace: &str, name: &str) -> Result<Found<String>, Failure> {
    let job: Job = cluster.find(namespace, name).await?.ok_or_else(|| format!("the Job {name} was deleted"))?;
    let own = ListParams::default().labels(&format!("batch.kubernetes.io/controller-uid={}", job.uid().unwrap_or_default()));
    let pods: Vec<Pod> = cluster.read_all("pods", namespace, &own).await?;
    let pod = pods.first().unwrap_or(Pod::absent());
    match pod.status_of(RESTIC) {
        Some(status) if status.waiting().is_none() => Ok(Found::Done(pod.name().to_owned())),
        _ if result(&job).is_some() => Err(format!("the pod of the Job {name} has failed before its command started").into()),
        Some(_) => {
            let statuses = pod.init_statuses().iter().chain(pod.statuses());
            let why = statuses.map(ContainerStatus::waiting_message).find(|message| !message.is_empty());
            Ok(Found::Pending(why.unwrap_or("it is starting").to_owned()))
        }
        None => Ok(Found::Pending("it is starting".to_owned())),
    }
}

/// Passes on the pod's log, also across lost connections. Returns whether the Job has succeeded.
async fn follow(cluster: &Cluster, namespace: &str, name: &str, pod: &str, print: impl Fn(&str)) -> Result<bool, Failure> {
    let pods = cluster.api_for::<Pod>(namespace);
    let mut printed = 0;
    let whole_log = LogParams { container: Some(RESTIC.to_owned()), follow: true, ..LogParams::default() };
    wait::until("the Job", LONGEST, async || {
        let job: Job = cluster.find(namespace, name).await?.ok_or_else(|| format!("the Job {name} was deleted"))?;
        match call(format!("read the log of {pod}"), pods.log_stream(pod, &whole_log)).await {
            Ok(log) => {
                let mut lines = log.lines().skip(printed);
                while let Some(Ok(line)) = lines.next().await {
                    print(&printable(&line));
                    printed += 1;
                }
            }
            Err(error) if result(&job).is_none() => return Ok(Found::Pending(error.to_string())),
            Err(_) => {}
        }
        Ok(result(&job).map_or_else(|| Found::Pending(String::new()), Found::Done))
    })
    .await
}
