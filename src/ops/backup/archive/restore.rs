//! A restore to a moment: onto the new volume of a StatefulSet, or into a pod beside it.

use std::time::Duration;

use guardian_core::backup::archive::Recovery;
use guardian_core::backup::archive::pods::{self, PLACEHOLDER, Template};
use guardian_core::kubernetes::{self, text};
use guardian_core::names;
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::replay::{self, Replayer};
use crate::ops::backup::restic::Restic;
use crate::ops::backup::step::{interruptible, unless_stopped};
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::set::Set;
use crate::ops::wait::{self, Found};

const LONGEST: Duration = Duration::from_hours(30 * 24);
/// The annotation of a StatefulSet with the moment to which it was restored.
const RESTORED_TO: &str = "stateful-guardian.io/restored-to";

/// What a user wants restored.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) namespace: &'a str,
    pub(crate) set: &'a str,
    pub(crate) moment: Timestamp,
    /// `NAMESPACE/SET` of the archive, if that is another StatefulSet.
    pub(crate) of: Option<&'a str>,
    /// The beginning of the UID of the StatefulSet that has stored it, or empty.
    pub(crate) installation: &'a str,
}

impl Request<'_> {
    /// Restores into a new pod that has a volume of its own. Returns a sentence about the result.
    pub(crate) async fn beside(&self, pod: &str) -> Result<String, Failure> {
        let Self { cluster, namespace, moment, .. } = *self;
        let (recovery, set) = (self.plan().await?, Set::open(cluster, namespace, self.set).await?);
        if cluster.find::<Pod>(namespace, pod).await?.is_some() {
            return Err(format!("there is already a pod {pod} in {namespace}: choose another name with --to").into());
        }
        let replay = Template::of(&set.object)?.on_own_volume(pod, &recovery.base, &cluster.claims(namespace).await?, None)?;
        let restored = interruptible("restore", LONGEST, async |stop| {
            Replayer { cluster, namespace, restic: &Restic::new(stop), recovery: &recovery, replay }.restore().await
        });
        let delete = format!("To delete the pod and its volume, run: kubectl delete pod -n {namespace} {pod}");
        restored.await.map_err(|error| format!("{error}\n{delete}"))?;
        let fetch = format!("To fetch a table, run: kubectl exec -n {namespace} {pod} -- pg_dump -t TABLE DATABASE");
        Ok(format!("The pod {pod} has the data as it was at {moment}.\n{fetch}\n{delete}"))
    }

    /// Restores onto the volume of the first pod, which cannot start meanwhile. It can be killed at any step, and repeated.
    pub(crate) async fn in_place(&self) -> Result<String, Failure> {
        let (Self { namespace, set, moment, .. }, recovery) = (*self, self.plan().await?);
        let placeholder = self.hold_first_pod().await?;
        let first = placeholder.name_any();
        let restored =
            interruptible("restore", LONGEST, async |stop| self.fill_volume(&Restic::new(stop), &recovery, &placeholder).await);
        let advice = format!(
            "The placeholder {first} still keeps the database from starting. Repeat this command, or let the database start with what \
             its volume has: kubectl delete pod -n {namespace} {first}"
        );
        restored.await.map_err(|error| format!("{error}\n{advice}"))?;
        self.release(&first).await?;
        Ok(format!("StatefulSet {set} starts with the data as it was at {moment}."))
    }

    async fn plan(&self) -> Result<Recovery, Failure> {
        let of = self.of.map_or_else(|| format!("{}/{}", self.namespace, self.set), str::to_owned);
        Ok(Restic::default().archive(&of).await?.recovery(self.moment, self.installation)?)
    }

    async fn find_set(&self) -> Result<Option<Set>, Failure> {
        match self.cluster.find::<StatefulSet>(self.namespace, self.set).await? {
            Some(_) => Set::open(self.cluster, self.namespace, self.set).await.map(Some),
            None => Ok(None),
        }
    }

    /// Returns the placeholder, which an earlier command may have created.
    async fn hold_first_pod(&self) -> Result<Pod, Failure> {
        let (Self { cluster, namespace, .. }, set) = (*self, self.find_set().await?);
        let name = names::pod(self.set, set.as_ref().map_or(0, |set| set.facts().ordinals.start));
        if cluster.find::<Pod>(namespace, &name).await?.is_none() {
            set.iter().try_for_each(|set| Template::of(&set.object)?.on_first_volume(&name).map(drop))?;
            let image = cluster.image().await.unwrap_or_else(|| PLACEHOLDER.to_owned());
            replay::create(cluster, namespace, &pods::placeholder(&name, &image)).await?;
        }
        let pod: Option<Pod> = cluster.find(namespace, &name).await?;
        pod.filter(|pod| pod.labels().get(pods::LABEL).is_some_and(|label| label == PLACEHOLDER)).ok_or_else(|| {
            format!(
                "the pod {name} exists, and a restore never overwrites data. Restore beside it with --to NAME, or into another namespace \
                 with --of. Or scale the StatefulSet to 0 and delete its PVCs, if you no longer need them"
            )
            .into()
        })
    }

    async fn fill_volume(&self, restic: &Restic, recovery: &Recovery, placeholder: &Pod) -> Result<(), Failure> {
        let Self { cluster, namespace, .. } = *self;
        let install =
            format!("Now install StatefulSet {} in {namespace} as usual. It starts when the restore has ended.", self.set);
        let look = async || Ok(self.find_set().await?.map_or_else(|| Found::Pending(install.clone()), Found::Done));
        let set = unless_stopped(&restic.stop, wait::follow(|why| say!("{why}"), look)).await?;
        let template = Template::of(&set.object)?;
        if names::pod(self.set, set.facts().ordinals.start) != placeholder.name_any() {
            return Err("the ordinals of the StatefulSet do not start at 0: install it with 0 replicas, and then restore".into());
        }
        let (replay, claims) = (template.on_first_volume(&format!("{}-restore", self.set))?, cluster.claims(namespace).await?);
        let since = placeholder.creation_timestamp().map(|time| time.0);
        let is_old = |claim| text(claim, "/metadata/creationTimestamp").parse::<Timestamp>().ok() < since;
        if let Some(old) = claims.iter().find(|claim| template.is_of_replica(kubernetes::name(claim)) && is_old(claim)) {
            let why = "is older than this restore, so its replica could not follow. Delete it, if you no longer need it";
            return Err(format!("the PVC {} {why}", kubernetes::name(old)).into());
        }
        for claim in template.claims() {
            cluster
                .create(namespace, &claim)
                .await
                .or_else(|error| if error.code() == Some(409) { Ok(()) } else { Err(error) })?;
        }
        let replayer = Replayer { cluster, namespace, restic, recovery, replay };
        replayer.remove().await?;
        let installed = match replayer.restore().await {
            Ok(()) => replayer.install().await,
            failed => failed,
        };
        installed.and(replayer.remove().await)
    }

    /// Kubernetes tries ever more rarely to create a pod whose name is taken. A change of the StatefulSet makes it try at once.
    async fn release(&self, placeholder: &str) -> Result<(), Failure> {
        let Self { cluster, namespace, set, .. } = *self;
        replay::delete(cluster, namespace, placeholder, PLACEHOLDER).await?;
        let change = Patch::Merge(json!({"metadata": {"annotations": {RESTORED_TO: self.moment}}}));
        let (sets, params) = (cluster.api::<StatefulSet>(namespace), PatchParams::default());
        if let Err(error) = call(format!("annotate StatefulSet {set}"), sets.patch(set, &params, &change)).await {
            say!("Warning: its first pod may take some minutes to appear: {error}");
        }
        if self.find_set().await?.is_some_and(|set| set.facts().replicas() == 0) {
            say!("Note: StatefulSet {set} has 0 replicas. Scale it up now");
        }
        Ok(())
    }
}
