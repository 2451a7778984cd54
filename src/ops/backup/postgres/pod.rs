//! Creates and deletes the pods of a restore to a moment.

use std::time::Duration;

use guardian_backup::copy::first_look::{FirstLook, LookingPod};
use guardian_backup::copy::{self, Purpose, REPLAY, REPLAY_CONTAINER, Replay, Request, Running, Source};
use guardian_backup::jobs::Limits;
use guardian_backup::postgres::Recovery;
use guardian_backup::postgres::placeholder::{PLACEHOLDER, placeholder};
use guardian_cluster::if_unchanged;
use guardian_objects::{Claim, Condition, ContainerStatus, Object, Pod, Refusal, named, names};
use serde_json::json;
use tokio::time::Instant;

use super::replay::Shell;
use crate::ops::backup::upload::Upload;
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::copy::{new_seed, planned, storage_classes};
use crate::plumbing::failure::Failure;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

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
    pub(crate) manifest: Pod,
    /// Its own PVC, unless it mounts those of the original.
    pub(super) claim: Option<Claim>,
    class_remedy: String,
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
        let replay = Replay { namespace, name, user: &recovery.base.user, least_size: recovery.needs.volume };
        Self::of_request(set, namespace, &Request { seed: &new_seed(), ..Request::for_replay(purpose, replay, class) }).await
    }

    pub(super) async fn of_request(set: &'a Set, namespace: &'a str, request: &Request<'_>) -> Result<Self, Failure> {
        let running =
            Running { set: set.object.clone(), claims: set.cluster.claims(&set.namespace).await?, ..Running::default() };
        let classes =
            if request.purpose == Purpose::Recovery { copy::ClusterInfo::default() } else { storage_classes(&set.cluster).await };
        let mut plan = planned(&Source::of_running(&set.namespace, running), request, &classes)?;
        let manifest = plan.objects.pop().and_then(Object::into_kind).unwrap_or_default();
        let claim = plan.objects.pop().and_then(Object::into_kind);
        let class_remedy = request.class_remedy.to_owned();
        Ok(Self { cluster: &set.cluster, namespace, purpose: request.purpose, manifest, claim, class_remedy })
    }

    pub(super) fn use_image(&mut self, image: &str) {
        self.manifest.spec_mut().or_create().edit_all_containers(|container| {
            if container.name() != names::INIT_SHELL {
                container.image_mut().set(image);
            }
        });
    }

    /// Creates the pod, and waits until it runs.
    pub(crate) async fn create(&self) -> Result<(), Failure> {
        if let Some(claim) = &self.claim {
            let created = Box::pin(self.create_on(claim)).await;
            if created.is_err() {
                self.new_claims().abandon(&self.looking_pod(), |other| other == claim.name()).await;
            }
            created?;
        } else {
            self.within_quota(async || create(self.cluster, self.namespace, &self.manifest).await).await?;
        }
        self.until_it_runs(START).await
    }

    /// Creates a PVC, and the pod if that is empty. The PVC then ends with the pod.
    async fn create_on(&self, claim: &Claim) -> Result<(), Failure> {
        let Self { cluster, namespace, .. } = *self;
        wait::until("the end of an earlier restore's PVC", RECOUNT, async || {
            Ok(match named(&cluster.claims(namespace).await?, claim.name()) {
                Some(earlier) if earlier.has_foreign_files() => return Err(self.new_claims().refusal(earlier)),
                Some(earlier) if earlier.is_deleted() || !earlier.is_unchecked() => {
                    Found::Pending(format!("{} exists", earlier.name()))
                }
                _ => Found::Done(()),
            })
        })
        .await?;
        let empty = self.new_claims().create(&FirstLook::with_one_pod(vec![claim.clone()], self.looking_pod())).await?;
        create(cluster, namespace, &self.manifest).await?;
        let pod: Pod = cluster.read(namespace, self.name()).await?.ok_or("the pod of the restore was deleted")?;
        let owner = json!({"apiVersion": "v1", "kind": "Pod", "name": pod.name(), "uid": pod.uid()});
        for claim in &empty {
            self.new_claims().release(claim, json!({"ownerReferences": [owner]})).await?;
        }
        Ok(())
    }

    pub(super) fn new_claims(&self) -> NewClaims<'_> {
        NewClaims { cluster: self.cluster, namespace: self.namespace, name: self.name(), remedy: &self.class_remedy }
    }

    pub(super) fn looking_pod(&self) -> LookingPod {
        LookingPod::like(self.manifest.spec())
    }

    pub(super) async fn until_it_runs(&self, within: Duration) -> Result<(), Failure> {
        let began = Instant::now();
        let name = self.name();
        wait::until(&format!("the pod {name}"), within, async || {
            let pod: Pod = self.cluster.read(self.namespace, name).await?.ok_or("the pod of the restore was deleted")?;
            let status = pod.status_of(REPLAY_CONTAINER).unwrap_or(ContainerStatus::absent());
            if status.termination().is_some() || pod.phase() == "Failed" {
                let why = pod.status_message().unwrap_or("Its image needs sh and sleep");
                return Err(format!("the pod {name} has ended. {why}").into());
            }
            if status.is_running() {
                return Ok(Found::Done(()));
            }
            let why = match status.waiting_message() {
                "" if began.elapsed() > USUAL_START => {
                    pod.condition("PodScheduled").and_then(Condition::message).unwrap_or_default()
                }
                of_kubelet => of_kubelet,
            };
            Ok(Found::Pending(why.to_owned()))
        })
        .await
    }

    /// Repeats something that creates a pod, until the ResourceQuota has room for that.
    pub(super) async fn within_quota<T>(&self, attempt: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
        wait::until("the ResourceQuota", RECOUNT, async || self.recount_if_refused(attempt().await).await).await
    }

    /// A ResourceQuota is charged for each attempt of Kubernetes to create the first pod, although the placeholder makes it fail. The
    /// deletion of any pod has the quota counted again, so a refusal is answered with a pod that takes nothing and is deleted at once.
    async fn recount_if_refused<T>(&self, attempt: Result<T, Failure>) -> Result<Found<T>, Failure> {
        let Self { cluster, namespace, .. } = *self;
        match attempt {
            Err(error) if self.purpose == Purpose::Recovery && exceeds_quota(&error) => {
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
        let is_stopping = |pod: Pod| pod.is_deleted();
        match self.cluster.read::<Pod>(self.namespace, self.name()).await.map(|pod| pod.is_none_or(is_stopping)) {
            Ok(true) => format!("the pod {} was deleted during the restore", self.name()).into(),
            _ => error,
        }
    }
}

impl Shell for ReplayPod<'_> {
    fn name(&self) -> &str {
        self.manifest.name()
    }

    fn volumes(&self) -> Vec<&str> {
        copy::persistent_mounts(&self.manifest)
    }

    async fn start(&self, command: Vec<String>, has_input: bool) -> Result<Upload, Failure> {
        Upload::start(self.cluster, (self.namespace, self.name(), REPLAY_CONTAINER), command, has_input).await
    }
}

/// A conflict in writing the status of a quota does not count, because it does not show that the quota is used up.
fn exceeds_quota(error: &Failure) -> bool {
    error.refusal() == Some(Refusal::Quota) && error.code() != Some(409)
}

/// Kubernetes refuses pods until their ServiceAccount exists.
pub(super) async fn create(cluster: &Cluster, namespace: &str, pod: &Pod) -> Result<(), Failure> {
    wait::until("the pod's ServiceAccount", Duration::from_mins(2), async || match cluster.create(namespace, pod).await {
        Err(error) if error.refusal() == Some(Refusal::ServiceAccount) => Ok(Found::Pending(error.to_string())),
        created => created.map(Found::Done),
    })
    .await
}

/// Whether a pod belongs to a restore, and has this purpose there.
pub(super) fn is_for(pod: &Pod, purpose: &str) -> bool {
    pod.label(names::RESTORE) == Some(purpose)
}

/// Deletes a pod of a restore that has this purpose, and no other pod. It is done once the pod is gone.
pub(super) async fn delete(cluster: &Cluster, namespace: &str, name: &str, purpose: &str) -> Result<Found<()>, Failure> {
    let Some(pod) = cluster.read::<Pod>(namespace, name).await? else { return Ok(Found::Done(())) };
    if !is_for(&pod, purpose) {
        return Err(format!("the pod {name} in {namespace} does not belong to a restore, and is left alone").into());
    }
    let api = cluster.api_for::<Pod>(namespace);
    let only_this = if_unchanged(Some(pod.uid().to_owned()), None);
    match call(format!("delete the pod {name}"), api.delete(name, &only_this)).await {
        Err(error) if !matches!(error.code(), Some(404 | 409)) => Err(error),
        _ => Ok(Found::when(false)),
    }
}
