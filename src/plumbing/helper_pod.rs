//! The life cycle of a pod that a command creates for its own work: its creation, its start, the reason for its end, and its removal.

use std::time::Duration;

use guardian_objects::{ContainerStatus, Object, Pod, Refusal};
use kube::api::LogParams;
use tokio::time::Instant;

use super::cluster::{Cluster, call};
use super::failure::Failure;
use super::messages::{Excerpt, printable};
use super::wait::{Found, Wait};

/// Kubernetes refuses pods until it has created the ServiceAccount of a new namespace.
const ACCOUNT_CREATED: Wait = Wait::within(Duration::from_mins(2)).every(Duration::from_millis(250));
/// For this long, the scheduler's complaints only say that a volume is still being created.
pub(crate) const USUAL_START: Duration = Duration::from_secs(30);
/// How many lines of the log of a failed container are shown.
const LOG_LINES: i64 = 8;

/// A failure that says nothing about the work of a pod, such as its eviction.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Disturbed(pub(crate) String);

/// A pod of a command, which need not exist yet.
#[derive(Clone, Copy)]
pub(crate) struct HelperPod<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    pub(crate) name: &'a str,
}

impl HelperPod<'_> {
    /// Creates the pod from the first of these manifests that the API server accepts. They differ in their resources, because a full
    /// ResourceQuota accepts only a pod that takes nothing, and a LimitRange may refuse that one. The error is that of the first manifest.
    pub(crate) async fn create(self, manifests: &[&Object]) -> Result<(), Failure> {
        first_accepted(manifests, async |manifest| self.cluster.create(self.namespace, manifest).await).await.map(drop)
    }

    /// The position of the manifest that [`Self::create`] would use, according to dry runs.
    pub(crate) async fn admit(self, manifests: &[&Object]) -> Result<usize, Failure> {
        first_accepted(manifests, async |manifest| self.cluster.admit(self.namespace, manifest).await.map(drop)).await
    }

    pub(crate) async fn read(self) -> Result<Option<Pod>, Failure> {
        self.cluster.read(self.namespace, self.name).await
    }

    /// Fails with [`Disturbed`] if the pod is gone or on its way out.
    pub(crate) async fn undisturbed(self) -> Result<Pod, Failure> {
        let pod = self.read().await?.filter(|pod| !pod.is_deleted() && !pod.is_evicted());
        Ok(pod.ok_or_else(|| Disturbed(format!("the pod {} was deleted or evicted", self.name)))?)
    }

    /// Fails if the pod is disturbed, if one of its containers has ended, or if it can no longer start.
    pub(crate) async fn require_alive(self) -> Result<Pod, Failure> {
        let pod = self.undisturbed().await?;
        let failed_init = pod.init_statuses().iter().find(|status| status.exit_code().is_some_and(|code| code != 0));
        if let Some(status) = pod.statuses().iter().find(|status| status.exit_code().is_some()).or(failed_init) {
            return Err(self.end_of(status).await);
        }
        if pod.has_ended() {
            return Err(
                format!("the pod {} has ended. {}", self.name, pod.status_message().unwrap_or("Its events say why")).into()
            );
        }
        Ok(pod)
    }

    /// Waits until all its containers run. `report` gets each line about what they wait for.
    pub(crate) async fn until_it_runs(self, within: Duration, mut report: impl FnMut(&str)) -> Result<(), Failure> {
        let began = Instant::now();
        let look = async || {
            let pod = self.require_alive().await?;
            if pod.spec().containers().iter().all(|container| pod.runs(container.name())) {
                return Ok(Found::Done(()));
            }
            let of_kubelet = pod.init_statuses().iter().chain(pod.statuses()).map(ContainerStatus::waiting_message);
            let of_scheduler = if began.elapsed() > USUAL_START { pod.why_unschedulable() } else { None };
            let why = of_kubelet.chain(of_scheduler).find(|why| !why.is_empty());
            Ok(Found::Pending(printable(why.unwrap_or_default())))
        };
        let name = self.name;
        let found = Wait::eagerly_within(within).poll(|why| report(&format!("Waiting for the pod {name}: {why}")), look).await?;
        found.or_fail(|why| format!("gave up waiting for the pod {name} after {} s: {why}", within.as_secs()))
    }

    /// Waits until `result` finds what the pod was created for. It is `None` if the pod has not got that far in time.
    pub(crate) async fn result<T>(self, within: Duration, result: impl Fn(&Pod) -> Option<T>) -> Result<Option<T>, Failure> {
        let look = async || Ok(self.read().await?.as_ref().and_then(&result).map_or(Found::Pending(String::new()), Found::Done));
        Ok(match Wait::eagerly_within(within).poll(|_| (), look).await? {
            Found::Done(found) => Some(found),
            Found::Pending(_) => None,
        })
    }

    /// Whether a container has ended. It fails if it has done so with an error.
    pub(crate) async fn has_succeeded(self, container: &str) -> Result<bool, Failure> {
        let pod = self.undisturbed().await?;
        match pod.statuses().iter().find(|status| status.name() == container && status.exit_code().is_some()) {
            Some(status) if status.exit_code() != Some(0) => Err(self.end_of(status).await),
            ended => Ok(ended.is_some()),
        }
    }

    /// A command that is killed with its pod prints nothing, so this replaces its error by the cause.
    pub(crate) async fn explain(self, error: Failure) -> Failure {
        let is_about_pod = |cause: &Failure| cause.code().is_none() && !cause.is_passing();
        self.require_alive().await.err().filter(is_about_pod).unwrap_or(error)
    }

    async fn end_of(self, status: &ContainerStatus) -> Failure {
        let container = status.name();
        let last_lines = LogParams { container: Some(container.to_owned()), tail_lines: Some(LOG_LINES), ..LogParams::default() };
        let pods = self.cluster.api_for::<Pod>(self.namespace);
        let log = call("read the log of a failed container", pods.logs(self.name, &last_lines)).await.unwrap_or_default();
        let mut excerpt = Excerpt::default();
        log.lines().for_each(|line| excerpt.push(&printable(line.trim())));
        format!("container {container} of {} has ended ({}): {excerpt}", self.name, status.end_reason()).into()
    }

    /// Deletes the pod, also one that an interrupted command has left, and waits until it is gone. A pod of this name that lacks the
    /// label is somebody else's, and is left alone.
    pub(crate) async fn remove(self, label: (&str, &str), within: Duration) -> Result<(), Failure> {
        let delete = async || Ok(Found::when(!self.delete(label, None).await?));
        let found = Wait::eagerly_within(within).poll(|_| (), delete).await?;
        found.or_fail(|_| format!("the pod {} in {} does not end", self.name, self.namespace))
    }

    /// Deletes the pod if it has the label, and does not wait for its end. Returns whether the pod existed.
    pub(crate) async fn delete(self, (key, value): (&str, &str), grace_seconds: Option<u32>) -> Result<bool, Failure> {
        let Some(pod) = self.read().await? else { return Ok(false) };
        if pod.label(key) != Some(value) {
            let Self { name, namespace, .. } = self;
            return Err(format!("the pod {name} in {namespace} does not belong to this command, and is left alone").into());
        }
        if !pod.is_deleted() || grace_seconds.is_some() {
            self.cluster.delete_pod(&pod, grace_seconds).await?;
        }
        Ok(true)
    }
}

async fn first_accepted(manifests: &[&Object], submit: impl AsyncFn(&Object) -> Result<(), Failure>) -> Result<usize, Failure> {
    let mut first_refusal = None;
    for (position, manifest) in manifests.iter().enumerate() {
        let attempt = async || match submit(manifest).await {
            Err(error) if error.refusal() == Some(Refusal::ServiceAccount) => Ok(Found::Pending(error.to_string())),
            Err(error) if error.is_passing() && error.refusal().is_none() => Err(error),
            answer => Ok(Found::Done(answer)),
        };
        match ACCOUNT_CREATED.poll(|_| (), attempt).await?.or_fail(|why| why)? {
            Ok(()) => return Ok(position),
            Err(refusal) => first_refusal = first_refusal.or(Some(refusal)),
        }
    }
    Err(first_refusal.unwrap_or_else(|| "there is no manifest for the pod".into()))
}
