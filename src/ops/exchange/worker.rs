//! The pods that a command creates for an exchange. Their names have its ID, and a command that takes over deletes them all.

use std::time::Duration;

use guardian_backup::exchange::migration::{self, StartFailure};
use guardian_backup::exchange::{DiskUsage, idle_grace_seconds};
use guardian_objects::{Pod, Refusal, StatefulSet};
use guardian_policy::Program;

use super::templates::Templates;
use super::{Driver, QUICKLY, pods};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::exec::{ExecError, has_unknown_outcome};
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::{Disturbed, HelperPod};
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::settled::View;
use crate::plumbing::wait::{Found, Wait};

/// How long a pod may take to start, or to go.
const LONGEST_START: Duration = Duration::from_mins(30);
/// How long a step on the volumes may take.
const STEP: Duration = Duration::from_hours(1);
/// The purpose of the hidden pod that loads a dump.
pub(crate) const NEW_SERVER: &str = "new";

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
        let found =
            Wait::within(LONGEST_START).every(QUICKLY).poll(|why| self.tell(&format!("Waiting for {what}: {why}")), look).await?;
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
        worker.helper().until_it_runs(LONGEST_START, |line| self.tell(line)).await?;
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
                self.cluster.delete_pod(pod, is_abandoned.then_some(1)).await?;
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

    pub(crate) fn helper(&self) -> HelperPod<'_> {
        HelperPod { cluster: &self.driver.cluster, namespace: &self.driver.namespace, name: self.name() }
    }

    /// Turns the error of a command in this pod into a failure. One without an exit code counts as [`Disturbed`].
    pub(crate) async fn explain_exec(&self, what: &str, error: &ExecError) -> Failure {
        let why = format!("{what} in {} has failed: {error}", self.name());
        self.helper().explain(if error.has_exited { why.into() } else { Disturbed(why).into() }).await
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
        let Some(pod) = self.helper().read().await? else { return Ok(()) };
        let grace_seconds = if is_idle(&pod) {
            let Templates { old, new } = self.driver.templates().await?;
            idle_grace_seconds(&[old, new].concat())
        } else {
            1
        };
        self.driver.cluster.delete_pod(&pod, Some(grace_seconds)).await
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
