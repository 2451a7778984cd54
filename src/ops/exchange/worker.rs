//! The pods that a command creates for an exchange. Their names have its own word, and a command that takes over deletes them all.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_core::exchange::Hidden;
use guardian_core::kubernetes::{self, list, name_of, text};
use guardian_core::migration::{self, StartFailure};
use guardian_core::policy::Program;
use k8s_openapi::api::core::v1::Pod;
use kube::api::LogParams;
use serde_json::{Value, json};

use super::{Driver, QUICKLY, pods};
use crate::ops::cluster::call;
use crate::ops::exec::{Direct, ExecError};
use crate::ops::failure::Failure;
use crate::ops::messages::{Excerpt, printable};
use crate::ops::set::Set;
use crate::ops::settled::View;
use crate::ops::wait::{Found, Wait};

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

/// A running pod of an exchange.
pub(crate) struct Worker<'d> {
    pub(crate) driver: &'d Driver,
    pub(crate) manifest: Value,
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

    /// Creates a pod, and waits until its containers run.
    pub(crate) async fn start(&self, mut manifest: Value) -> Result<Worker<'_>, Failure> {
        let name = kubernetes::name(&manifest).to_owned();
        until(&format!("room for the pod {name}"), async || self.create(&mut manifest).await).await?;
        // A command that has taken over before this moment has not seen the pod.
        let worker = Worker { driver: self, manifest };
        if let Err(error) = self.require_own().await {
            return worker.stop().await.and(Err(error));
        }
        until(&format!("the pod {name}"), async || worker.look().await).await?;
        Ok(worker)
    }

    async fn create(&self, manifest: &mut Value) -> Result<Found<()>, Failure> {
        let Err(error) = self.cluster.create(&self.namespace, manifest).await else { return Ok(Found::Done(())) };
        let why = error.to_string();
        if why.contains("serviceaccount \"") {
            // The upgrade has deleted that of the old release.
            json_patch::merge(manifest, &json!({"spec": {"serviceAccountName": null, "serviceAccount": null}}));
            return Ok(Found::when(false));
        }
        if why.contains("exceeded quota") {
            // Each attempt of Kubernetes to create a parked pod is charged to the quota, until the deletion of any pod has it counted again.
            let name = self.pod_name("recount");
            drop(self.create_placeholder(&name).await);
            self.cluster
                .delete(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": self.namespace, "name": name}}))
                .await?;
            return Ok(Found::Pending(why));
        }
        if error.code() == Some(409) { Ok(Found::Done(())) } else { Err(error) }
    }

    /// Deletes the pods of this command and of earlier ones, and waits until they are gone.
    pub(super) async fn remove_workers(&self) -> Result<(), Failure> {
        let prefix = format!("{}-", self.object_name());
        until("the end of the hidden pods", async || {
            let mut all = pods(&self.cluster, &self.namespace).await?;
            all.retain(|pod| kubernetes::name(pod).starts_with(&prefix));
            self.require_own().await?;
            for pod in all.iter().filter(|pod| text(pod, "/metadata/deletionTimestamp").is_empty()) {
                // Its files are of no use any more, and the script of a first start may ignore the signal to stop.
                let is_abandoned = kubernetes::name(pod).ends_with(&format!("-{NEW_SERVER}-0"));
                self.delete(pod, is_abandoned.then_some(1)).await?;
            }
            Ok(Found::when(all.is_empty()))
        })
        .await
    }
}

impl Worker<'_> {
    pub(crate) fn name(&self) -> &str {
        kubernetes::name(&self.manifest)
    }

    /// Whether all its containers run. It fails if they never will.
    pub(crate) async fn look(&self) -> Result<Found<()>, Failure> {
        let pod = self.undisturbed().await?;
        let (inits, own) = (list(&pod, "/status/initContainerStatuses"), list(&pod, "/status/containerStatuses"));
        let code = |status: &Value| status.pointer("/state/terminated/exitCode").and_then(Value::as_i64);
        let failed_init = inits.iter().find(|status| code(status).is_some_and(|code| code != 0));
        if let Some(status) = own.iter().find(|status| code(status).is_some()).or(failed_init) {
            let (container, reason) = (name_of(status), text(status, "/state/terminated/reason"));
            return Err(
                format!("container {container} of {} has ended ({reason}): {}", self.name(), self.log(container).await).into()
            );
        }
        let waiting = inits.iter().chain(own).map(|status| text(status, "/state/waiting/message"));
        let unscheduled = list(&pod, "/status/conditions").iter().filter(|one| text(one, "/type") == "PodScheduled");
        let why = waiting.chain(unscheduled.map(|one| text(one, "/message"))).find(|why| !why.is_empty()).unwrap_or_default();
        let runs = !own.is_empty() && own.iter().all(|status| status.pointer("/state/running").is_some());
        Ok(if runs { Found::Done(()) } else { Found::Pending(printable(why)) })
    }

    async fn undisturbed(&self) -> Result<Value, Failure> {
        let Driver { cluster, namespace, .. } = self.driver;
        let pod: Option<Pod> = cluster.find(namespace, self.name()).await?;
        let is_evicted = |pod: &Pod| pod.status.as_ref().is_some_and(|status| status.reason.is_some());
        let pod = pod.filter(|pod| pod.metadata.deletion_timestamp.is_none() && !is_evicted(pod));
        Ok(json!(pod.ok_or_else(|| Disturbed(format!("the pod {} was deleted or evicted", self.name())))?))
    }

    async fn log(&self, container: &str) -> String {
        let last_lines = LogParams { container: Some(container.to_owned()), tail_lines: Some(LOG_LINES), ..LogParams::default() };
        let (pods, mut excerpt) = (self.driver.cluster.api::<Pod>(&self.driver.namespace), Excerpt::default());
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

    /// Runs a step of the script for the volumes, which `words` begins with, on the first `places` that the pod mounts.
    pub(crate) async fn on_volumes(&self, container: &str, what: &str, words: Vec<String>, places: usize) -> Result<(), Failure> {
        let Driver { cluster, namespace, .. } = self.driver;
        let set = Set { cluster: cluster.clone(), namespace: namespace.clone(), object: Value::Null, is_dry_run: false };
        match on_volumes(&set, (self.name(), container), words, (0..places).map(Hidden::mount_path)).await {
            Ok(_) => Ok(()),
            Err(error) => Err(self.explain_exec(&format!("the step `{what}`"), &error).await),
        }
    }

    /// Deletes the pod, and does not wait for its end.
    pub(crate) async fn stop(&self) -> Result<(), Failure> {
        let Driver { cluster, namespace, .. } = self.driver;
        cluster
            .delete(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": namespace, "name": self.name()}}))
            .await
    }
}

/// Runs a step of the script for the volumes in any pod of a namespace, and returns its output.
pub(crate) async fn on_volumes(
    set: &Set,
    (pod, container): (&str, &str),
    mut words: Vec<String>,
    paths: impl Iterator<Item = String>,
) -> Result<String, ExecError> {
    words.extend(paths);
    let command = Direct { name: "exchange", program: &Program::Command(words), container, env: &BTreeMap::new(), timeout: STEP };
    command.run(set, pod, None).await
}

/// Waits for something that takes seconds if all is well.
pub(crate) async fn until<T>(what: &str, look: impl AsyncFnMut() -> Result<Found<T>, Failure>) -> Result<T, Failure> {
    let found = START.poll(|why| say!("Waiting for {what}: {why}"), look).await?;
    found.or_fail(|why| format!("gave up waiting for {what}: {why}"))
}

/// Fails if the first pod of a primary's StatefulSet keeps crashing. A replica may do that until its primary runs.
pub(super) fn require_starting(view: &View, namespace: &str, has_primary: bool) -> Result<(), Failure> {
    let first = view.pods.values().next().filter(|_| !has_primary);
    match first.and_then(|pod| migration::start_failure(&json!(pod))) {
        Some(StartFailure::Crashes(why, container)) => {
            let pod = guardian_core::names::pod(&view.set.name, view.set.ordinals.start);
            Err(format!("{why}. `kubectl logs -n {namespace} {pod} -c {container}` says why").into())
        }
        _ => Ok(()),
    }
}
