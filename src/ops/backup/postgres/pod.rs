//! Creates and deletes the pods of a restore to a moment.

use std::time::Duration;

use guardian_backup::copy::first_look::{FirstLook, LookingPod};
use guardian_backup::copy::{self, Purpose, REPLAY, REPLAY_CONTAINER, Replay, Request, Running, Source};
use guardian_backup::jobs::Limits;
use guardian_backup::postgres::Recovery;
use guardian_backup::postgres::placeholder::{PLACEHOLDER, placeholder};
use guardian_objects::{Claim, Object, Pod, Refusal, named, names};
use serde_json::json;

use super::replay::Shell;
use crate::ops::backup::direct::Peer;
use crate::ops::backup::upload::Upload;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::copy::{new_seed, planned, storage_classes};
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::HelperPod;
use crate::plumbing::new_claims::NewClaims;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{self, Found};

/// How long a pod may take to start, or to go.
pub(super) const START: Duration = Duration::from_mins(30);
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

    pub(super) fn helper(&self) -> HelperPod<'_> {
        HelperPod { cluster: self.cluster, namespace: self.namespace, name: self.name() }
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
            self.within_quota(async || self.helper().create(&[&self.manifest]).await).await?;
        }
        self.helper().until_it_runs(START, |line| say!("{line}")).await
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
        self.helper().create(&[&self.manifest]).await?;
        let pod = self.helper().undisturbed().await?;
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
                HelperPod { cluster, namespace, name: &name }.delete((names::RESTORE, PLACEHOLDER), None).await?;
                Ok(Found::Pending(error.to_string()))
            }
            created => created.map(Found::Done),
        }
    }

    /// Deletes the pod, also one that an earlier restore has left, and waits until it is gone.
    pub(super) async fn remove(&self) -> Result<(), Failure> {
        self.helper().remove((names::RESTORE, REPLAY), START).await
    }
}

impl Shell for ReplayPod<'_> {
    fn name(&self) -> &str {
        self.manifest.name()
    }

    fn volumes(&self) -> Vec<&str> {
        copy::persistent_mounts(&self.manifest)
    }

    async fn start(&self, command: Vec<String>, input: Option<u64>) -> Result<Upload, Failure> {
        peer(self.cluster, self.namespace, self.name()).start(command, input).await
    }
}

/// The container in which a pod replays the log.
pub(crate) const fn peer<'a>(cluster: &'a Cluster, namespace: &'a str, pod: &'a str) -> Peer<'a> {
    Peer { cluster, namespace, pod, container: REPLAY_CONTAINER, folder: copy::SCRATCH, tools: "" }
}

/// A conflict in writing the status of a quota does not count, because it does not show that the quota is used up.
fn exceeds_quota(error: &Failure) -> bool {
    error.refusal() == Some(Refusal::Quota) && error.code() != Some(409)
}

/// Whether a pod belongs to a restore, and has this purpose there.
pub(super) fn is_for(pod: &Pod, purpose: &str) -> bool {
    pod.label(names::RESTORE) == Some(purpose)
}
