//! The pods that a command creates for an exchange. Their names have its ID, and a command that takes over deletes them all.

use std::time::Duration;

use guardian_backup::exchange::migration::{self, StartFailure};
use guardian_backup::exchange::{DiskUsage, idle_grace_seconds};
use guardian_objects::{ContainerStatus, Pod, Refusal, StatefulSet};
use guardian_policy::Program;
use kube::api::LogParams;

use super::templates::Templates;
use super::{Driver, QUICKLY, pods};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::exec::{ExecError, has_unknown_outcome};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Excerpt, printable};
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{Found, Wait};

/// How long a pod may take to start, or to go.
const START: Wait = Wait::within(Duration::from_mins(30)).every(QUICKLY);
/// How long a step on the volumes may take.
const STEP: Duration = Duration::from_hours(1);
/// The purpose of the hidden pod that loads a dump.
pub(crate) const NEW_SERVER: &str = "new";
/// How many lines of the log of a failed container are shown.
const LOG_LINES: i64 = 8;

/// A failure that says nothing about the data, such as an evicted pod, so the step is repeated.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Disturbed(String);

/// Whether a step can be repeated after this failure. Its pods have to be gone first, because a command may still run in them.
pub(super) fn is_worth_new_pods(error: &Failure) -> bool {
    error.is_passing() || error.cause::<Disturbed>().is_some() || has_unknown_outcome(error)
}

/// A running pod of an exchange.
pub(crate) struct Worker<'d> {
    pub(crate) driver: &'d Driver,
    pub(crate) manifest: Pod,
}

impl Driver {
    /// The name of this command's pod for a purpose. Scripts take the last part of a name for the ordinal.
    pub(crate) fn pod_name(&self, purpose: &str) -> String {
        format!("{}-{}-{purpose}-0", self.object_name(), self.exchange.driver)
    }

    /// The beginning of the names of all objects of the exchange.
    pub(super) fn object_name(&self) -> String {
        format!("guardian-{}", self.exchange.id)
    }

    /// Waits for something that takes seconds if all is well.
    pub(crate) async fn until<T>(&self, what: &str, look: impl AsyncFnMut() -> Result<Found<T>, Failure>) -> Result<T, Failure> {
        let found = START.poll(|why| self.tell(&format!("Waiting for {what}: {why}")), look).await?;
        found.or_fail(|why| format!("gave up waiting for {what}: {why}"))
    }

    /// Creates a pod, and waits until its containers run.
    pub(crate) async fn start(&self, mut manifest: Pod) -> Result<Worker<'_>, Failure> {
        let name = manifest.name().to_owned();
        self.until(&format!("room for the pod {name}"), async || self.create(&mut manifest).await).await?;
        // A command that has taken over before this moment has not seen the pod.
        let worker = Worker { driver: self, manifest };
        if let Err(error) = self.require_own().await {
            return worker.stop().await.and(Err(error));
        }
        self.until(&format!("the pod {name}"), async || worker.look().await).await?;
        Ok(worker)
    }

    async fn create(&self, manifest: &mut Pod) -> Result<Found<()>, Failure> {
        let Err(error) = self.cluster.create(&self.namespace, manifest).await else { return Ok(Found::Done(())) };
        let refusal = error.refusal();
        if refusal == Some(Refusal::ServiceAccount) {
            // The upgrade has deleted that of the old release.
            manifest.use_default_account();
            return Ok(Found::when(false));
        }
        if refusal == Some(Refusal::Quota) {
            self.recount_quota().await?;
            return Ok(Found::Pending(format!(
                "{error}. If no pod uses that room, Kubernetes notices it within five minutes. Raising the quota ends the wait at once"
            )));
        }
        if refusal == Some(Refusal::Exists) { Ok(Found::Done(())) } else { Err(error) }
    }

    /// Deletes the pods of this command and of earlier ones, and waits until they are gone.
    pub(super) async fn remove_workers(&self) -> Result<(), Failure> {
        let prefix = format!("{}-", self.object_name());
        self.until("the end of the hidden pods", async || {
            let mut all = pods(&self.cluster, &self.namespace).await?;
            all.retain(|pod| pod.name().starts_with(&prefix));
            self.require_own().await?;
            for pod in all.iter().filter(|pod| !pod.is_deleted()) {
                // Its files are of no use any more, and the script of a first start may ignore the signal to stop.
                let is_abandoned = pod.name().ends_with(&format!("-{NEW_SERVER}-0"));
                self.delete(pod, is_abandoned.then_some(1)).await?;
            }
            Ok(Found::when(all.is_empty()))
        })
        .await
    }
}

impl Worker<'_> {
    pub(crate) fn name(&self) -> &str {
        self.manifest.name()
    }

    /// Whether all its containers run. It fails if they never will.
    pub(crate) async fn look(&self) -> Result<Found<()>, Failure> {
        let pod = self.undisturbed().await?;
        let failed_init = pod.init_statuses().iter().find(|status| status.exit_code().is_some_and(|code| code != 0));
        if let Some(status) = pod.statuses().iter().find(|status| status.exit_code().is_some()).or(failed_init) {
            return Err(self.ended(status).await);
        }
        let waiting = pod.init_statuses().iter().chain(pod.statuses()).map(ContainerStatus::waiting_message);
        let why = waiting.chain(pod.why_unschedulable()).find(|why| !why.is_empty()).unwrap_or_default();
        let runs = pod.spec().containers().iter().all(|container| pod.runs(container.name()));
        Ok(if runs { Found::Done(()) } else { Found::Pending(printable(why)) })
    }

    /// Whether a container has ended. It fails if it has done so with an error.
    pub(crate) async fn has_succeeded(&self, container: &str) -> Result<bool, Failure> {
        let pod = self.undisturbed().await?;
        match pod.statuses().iter().find(|status| status.name() == container && status.exit_code().is_some()) {
            Some(status) if status.exit_code() != Some(0) => Err(self.ended(status).await),
            ended => Ok(ended.is_some()),
        }
    }

    async fn ended(&self, status: &ContainerStatus) -> Failure {
        let container = status.name();
        format!("container {container} of {} has ended ({}): {}", self.name(), status.end_reason(), self.log(container).await)
            .into()
    }

    async fn undisturbed(&self) -> Result<Pod, Failure> {
        let Driver { cluster, namespace, .. } = self.driver;
        let pod = cluster.read::<Pod>(namespace, self.name()).await?;
        let pod = pod.filter(|pod| !pod.is_deleted() && !pod.is_evicted());
        Ok(pod.ok_or_else(|| Disturbed(format!("the pod {} was deleted or evicted", self.name())))?)
    }

    async fn log(&self, container: &str) -> String {
        let last_lines = LogParams { container: Some(container.to_owned()), tail_lines: Some(LOG_LINES), ..LogParams::default() };
        let pods = self.driver.cluster.api_for::<Pod>(&self.driver.namespace);
        let mut excerpt = Excerpt::default();
        let log = call("read the log of a hidden pod", pods.logs(self.name(), &last_lines)).await.unwrap_or_default();
        log.lines().for_each(|line| excerpt.push(&printable(line.trim())));
        excerpt.to_string()
    }

    /// Replaces the error of a command by its cause, if the pod has ended meanwhile.
    pub(crate) async fn explain(&self, error: Failure) -> Failure {
        self.look().await.err().unwrap_or(error)
    }

    /// Turns the error of a command in this pod into a failure. One without an exit code counts as [`Disturbed`].
    pub(crate) async fn explain_exec(&self, what: &str, error: &ExecError) -> Failure {
        let why = format!("{what} in {} has failed: {error}", self.name());
        self.explain(if error.has_exited { why.into() } else { Disturbed(why).into() }).await
    }

    /// Deletes a pod in which no server runs, and does not wait for its end.
    pub(crate) async fn stop(&self) -> Result<(), Failure> {
        self.delete(Pod::has_only_ended_containers).await
    }

    /// Deletes a pod whose containers only sleep, after the last command in it has ended.
    pub(super) async fn dismiss(&self) -> Result<(), Failure> {
        self.delete(|_| true).await
    }

    async fn delete(&self, is_idle: impl Fn(&Pod) -> bool) -> Result<(), Failure> {
        let Driver { cluster, namespace, .. } = self.driver;
        let Some(pod) = cluster.read::<Pod>(namespace, self.name()).await? else { return Ok(()) };
        let grace_seconds = if is_idle(&pod) {
            let Templates { old, new } = self.driver.templates().await?;
            idle_grace_seconds(&[old, new].concat())
        } else {
            1
        };
        self.driver.delete(&pod, Some(grace_seconds)).await
    }
}

/// Runs a step of the script for the volumes in any pod of a namespace, and returns what it has found.
pub(crate) async fn on_volumes(
    cluster: &Cluster,
    (namespace, pod, container): (&str, &str, &str),
    words: Vec<String>,
) -> Result<Vec<DiskUsage>, ExecError> {
    let set =
        Set { cluster: cluster.clone(), namespace: namespace.to_owned(), object: StatefulSet::default(), is_dry_run: false };
    let program = Program::Command(words);
    Ok(DiskUsage::parse(&set.run(&Script::tool("exchange", &program, Some(container), STEP), pod).await?))
}

/// Fails if the first pod of a primary's StatefulSet keeps crashing. A replica may do that until its primary runs.
pub(super) fn require_starting(view: &View, namespace: &str) -> Result<(), Failure> {
    let first = view.pods.values().next();
    match first.and_then(migration::start_failure) {
        Some(StartFailure::Crashes(why, container)) => {
            let pod = guardian_objects::names::pod(view.set.name(), view.set.first_ordinal());
            Err(format!("{why}. `kubectl logs -n {namespace} {pod} -c {container}` says why").into())
        }
        _ => Ok(()),
    }
}
