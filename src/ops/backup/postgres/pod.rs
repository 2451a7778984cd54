//! Creates and deletes the pods of a restore to a moment.

use std::time::Duration;

use guardian_core::backup::jobs::Limits;
use guardian_core::backup::postgres::Recovery;
use guardian_core::backup::postgres::placeholder::{PLACEHOLDER, placeholder};
use guardian_core::copy::{self, ClusterInfo, Purpose, REPLAY, REPLAY_CONTAINER, Replay, Request, Running, Source};
use guardian_core::kubernetes::{name, name_of};
use guardian_core::names;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::replay::Shell;
use crate::cluster::if_unchanged;
use crate::ops::backup::upload::Upload;
use crate::ops::cluster::{Cluster, call};
use crate::ops::copy::planned;
use crate::ops::failure::Failure;
use crate::ops::set::Set;
use crate::ops::settled::container_status;
use crate::ops::wait::{self, Found};

/// How long a pod may take to start, or to go.
pub(super) const START: Duration = Duration::from_mins(30);
/// For this long, the scheduler's complaints only say that the volume is still being created.
const USUAL_START: Duration = Duration::from_secs(30);
/// Kubernetes counts what a ResourceQuota has left every five minutes, at the latest.
const RECOUNT: Duration = Duration::from_mins(6);

/// A pod with the database's image, in which the log is replayed.
pub(crate) struct ReplayPod<'a> {
    cluster: &'a Cluster,
    namespace: &'a str,
    purpose: Purpose,
    pub(crate) manifest: Value,
}

impl<'a> ReplayPod<'a> {
    /// Plans a pod with this namespace and name, for a copy of a StatefulSet. `class` is another StorageClass for its own volume.
    pub(crate) async fn plan(
        set: &'a Set,
        purpose: Purpose,
        (namespace, name): (&'a str, &str),
        recovery: &Recovery,
        class: Option<&str>,
    ) -> Result<Self, Failure> {
        let replay = Replay { name, user: &recovery.base.user, least_size: recovery.needs.volume };
        Self::of_request(set, namespace, &Request::for_replay(purpose, replay, class)).await
    }

    pub(super) async fn of_request(set: &'a Set, namespace: &'a str, request: &Request<'_>) -> Result<Self, Failure> {
        let running =
            Running { set: set.object.clone(), claims: set.cluster.claims(&set.namespace).await?, ..Running::default() };
        let mut plan = planned(&Source::of_running(&set.namespace, running), request, &ClusterInfo::default())?;
        Ok(Self { cluster: &set.cluster, namespace, purpose: request.purpose, manifest: plan.objects.pop().unwrap_or_default() })
    }

    pub(super) fn use_image(&mut self, image: &str) {
        for containers in ["/spec/initContainers", "/spec/containers"] {
            for container in self.manifest.pointer_mut(containers).and_then(Value::as_array_mut).into_iter().flatten() {
                if name_of(container) != names::INIT_SHELL {
                    json_patch::merge(container, &json!({"image": image}));
                }
            }
        }
    }

    /// Creates the pod, and waits until it runs.
    pub(crate) async fn create(&self) -> Result<(), Failure> {
        wait::until("the ResourceQuota", RECOUNT, async || self.create_unless_quota_is_used_up().await).await?;
        self.until_it_runs(START).await
    }

    pub(super) async fn until_it_runs(&self, within: Duration) -> Result<(), Failure> {
        let (began, name) = (Instant::now(), self.name());
        wait::until(&format!("the pod {name}"), within, async || {
            let pod: Pod = self.cluster.find(self.namespace, name).await?.ok_or("the pod of the restore was deleted")?;
            let state = container_status(&pod, REPLAY_CONTAINER).and_then(|status| status.state.clone()).unwrap_or_default();
            let status = pod.status.unwrap_or_default();
            if state.terminated.is_some() || status.phase.as_deref() == Some("Failed") {
                let why = status.message.as_deref().unwrap_or("Its image needs sh and sleep");
                return Err(format!("the pod {name} has ended. {why}").into());
            }
            let unscheduled = status.conditions.into_iter().flatten().find(|one| one.type_ == "PodScheduled");
            let unscheduled = unscheduled.and_then(|one| one.message).filter(|_| began.elapsed() > USUAL_START);
            let why = state
                .waiting
                .and_then(|waiting| waiting.message)
                .or(unscheduled.map(|why| self.with_hint(why)))
                .unwrap_or_default();
            Ok(state.running.map_or(Found::Pending(why), |_| Found::Done(())))
        })
        .await
    }

    /// The scheduler does not know why a PVC is missing, and the Job of a restore may not read events.
    fn with_hint(&self, unscheduled: String) -> String {
        if !unscheduled.contains("waiting for ephemeral volume controller") {
            return unscheduled;
        }
        let describe = format!("kubectl describe pod -n {} {}", self.namespace, self.name());
        format!(
            "its PVC is not created. Usually a ResourceQuota refuses it, which `{describe}` shows. Raising that ends the wait"
        )
    }

    /// A ResourceQuota is charged for each attempt of Kubernetes to create the first pod, although the placeholder makes it fail. The
    /// deletion of any pod has the quota counted again, so a refusal is answered with a pod that takes nothing and is deleted at once.
    async fn create_unless_quota_is_used_up(&self) -> Result<Found<()>, Failure> {
        let Self { cluster, namespace, .. } = *self;
        match create(cluster, namespace, &self.manifest).await {
            Err(error) if self.purpose == Purpose::Recovery && error.to_string().contains("exceeded quota") => {
                let name = format!("{}-recount", self.name());
                drop(cluster.create(namespace, &placeholder(&name, PLACEHOLDER, Limits::NOTHING)).await);
                delete(cluster, namespace, &name, PLACEHOLDER).await?;
                Ok(Found::Pending(error.to_string()))
            }
            created => created.map(Found::Done),
        }
    }

    /// Deletes the pod, also one that an earlier restore has left, and waits until it is gone.
    pub(super) async fn remove(&self) -> Result<(), Failure> {
        wait::until("the end of the pod", START, async || delete(self.cluster, self.namespace, self.name(), REPLAY).await).await
    }

    /// A step that was killed with its pod prints nothing, so this names the cause.
    pub(super) async fn explain(&self, error: Failure) -> Failure {
        let is_stopping = |pod: Pod| pod.metadata.deletion_timestamp.is_some();
        match self.cluster.find::<Pod>(self.namespace, self.name()).await.map(|pod| pod.is_none_or(is_stopping)) {
            Ok(true) => format!("the pod {} was deleted during the restore", self.name()).into(),
            _ => error,
        }
    }
}

impl Shell for ReplayPod<'_> {
    fn name(&self) -> &str {
        name(&self.manifest)
    }

    fn volumes(&self) -> Vec<&str> {
        copy::persistent_mounts(&self.manifest)
    }

    async fn start(&self, command: Vec<String>, has_input: bool) -> Result<Upload, Failure> {
        Upload::start(self.cluster, (self.namespace, self.name(), REPLAY_CONTAINER), command, has_input).await
    }
}

/// Kubernetes refuses pods until their ServiceAccount exists.
pub(super) async fn create(cluster: &Cluster, namespace: &str, pod: &Value) -> Result<(), Failure> {
    wait::until("the pod's ServiceAccount", Duration::from_mins(2), async || match cluster.create(namespace, pod).await {
        Err(error) if error.to_string().contains("serviceaccount \"") => Ok(Found::Pending(error.to_string())),
        created => created.map(Found::Done),
    })
    .await
}

/// Whether a pod belongs to a restore, and has this purpose there.
pub(super) fn is_for(pod: &Pod, purpose: &str) -> bool {
    pod.labels().get(names::RESTORE).is_some_and(|label| label == purpose)
}

/// Deletes a pod of a restore that has this purpose, and no other pod. It is done once the pod is gone.
pub(super) async fn delete(cluster: &Cluster, namespace: &str, name: &str, purpose: &str) -> Result<Found<()>, Failure> {
    let Some(pod) = cluster.find::<Pod>(namespace, name).await? else { return Ok(Found::Done(())) };
    if !is_for(&pod, purpose) {
        return Err(format!("the pod {name} in {namespace} does not belong to a restore, and is left alone").into());
    }
    let (api, only_this) = (cluster.api::<Pod>(namespace), if_unchanged(pod.uid(), None));
    match call(format!("delete the pod {name}"), api.delete(name, &only_this)).await {
        Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
        _ => Ok(Found::when(false)),
    }
}
