//! Keeps the pods of a StatefulSet from running without a change of the StatefulSet: a stopped pod with a finalizer keeps its name taken,
//! and a placeholder takes a name that is free.

use guardian_backup::exchange::{self, PodState, placeholder};
use guardian_objects::{Pod, StatefulSet, named, names};
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::{Value, json};

use super::Driver;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// Takes a conflict for a success, because the next look shows what has changed.
fn unless_outdated(result: Result<(), Failure>) -> Result<(), Failure> {
    result.or_else(|error| if matches!(error.code(), Some(404 | 409)) { Ok(()) } else { Err(error) })
}

impl Driver {
    pub(super) async fn hold(&self, names: &[String], pods: &[Pod]) -> Result<(), Failure> {
        for name in names {
            unless_outdated(match named(pods, name) {
                Some(pod) => {
                    let finalizers = Vec::from_iter(pod.finalizers().into_iter().chain([names::PARKED]));
                    self.change(pod, json!({"finalizers": finalizers})).await
                }
                None => self.create_placeholder(name).await,
            })?;
        }
        Ok(())
    }

    /// Each attempt of Kubernetes to create a pod whose name is taken is charged to the quota. That is counted anew when a pod is
    /// deleted, or gets a deadline. The second needs no room, but works only once for each pod.
    pub(super) async fn recount_quota(&self) -> Result<(), Failure> {
        let api = self.cluster.api_for::<Pod>(&self.namespace);
        let name = self.pod_name("recount");
        if self.create_placeholder(&name).await.is_ok() {
            return unless_outdated(call("delete a placeholder", api.delete(&name, &DeleteParams::default())).await.map(drop));
        }
        let pods = super::pods(&self.cluster, &self.namespace).await?;
        let is_placeholder =
            |pod: &&Pod| exchange::has_pod(&self.exchange, pod.name()) && PodState::of(pod) == PodState::Placeholder;
        let has_stopped = |pod: &&Pod| exchange::has_pod(&self.exchange, pod.name()) && pod.has_ended();
        let mut idle = pods.iter().filter(|pod| is_placeholder(pod) || has_stopped(pod));
        if let Some(pod) = idle.find(|pod| pod.spec().active_deadline_seconds().is_none()) {
            let never = Patch::Merge(json!({"spec": {"activeDeadlineSeconds": i32::MAX}}));
            drop(call("change a stopped pod", api.patch(pod.name(), &PatchParams::default(), &never)).await);
            tokio::time::sleep(super::SLOWLY).await;
        }
        Ok(())
    }

    async fn create_placeholder(&self, name: &str) -> Result<(), Failure> {
        self.cluster.create(&self.namespace, &placeholder(&self.exchange.id, name, &self.limits)).await
    }

    /// The mark changes the pod, so a release that the controller has decided on before fails.
    pub(super) async fn stop(&self, names: &[String], pods: &[Pod]) -> Result<(), Failure> {
        for pod in names.iter().filter_map(|name| named(pods, name)) {
            // Argo CD deletes a StatefulSet in the foreground. That would wait for this pod, so no rollback could create it again.
            let mut owners = pod.owners().to_vec();
            owners.iter_mut().for_each(|owner| owner.merge(&json!({"blockOwnerDeletion": false})));
            let mark = json!({"annotations": {(names::PARKED): self.exchange.id}, "ownerReferences": owners});
            match self.change(pod, mark).await {
                Ok(()) => self.cluster.delete_pod(pod, None).await?,
                failed => unless_outdated(failed)?,
            }
        }
        Ok(())
    }

    pub(super) async fn release(&self, names: &[String], pods: &[Pod]) -> Result<(), Failure> {
        for pod in names.iter().filter_map(|name| named(pods, name)) {
            let others = Vec::from_iter(pod.finalizers().into_iter().filter(|finalizer| *finalizer != names::PARKED));
            unless_outdated(match PodState::of(pod) {
                PodState::Placeholder => self.cluster.delete_pod(pod, None).await,
                _ => self.change(pod, json!({"finalizers": others, "annotations": {(names::PARKED): null}})).await,
            })?;
        }
        Ok(())
    }

    /// Kubernetes tries ever more rarely to create a pod whose name is taken. A change of the StatefulSet makes it try at once.
    pub(super) async fn wake_sets(&self) -> Result<(), Failure> {
        let sets = self.cluster.api_for::<StatefulSet>(&self.namespace);
        let params = PatchParams::default();
        for name in self.exchange.side(self.exchange.target).sets.iter().map(|layout| &layout.name) {
            for value in [json!(now()), Value::Null] {
                let change = Patch::Merge(json!({"metadata": {"annotations": {(names::EXCHANGE): value}}}));
                call(format!("annotate StatefulSet {name}"), sets.patch(name, &params, &change)).await?;
            }
        }
        Ok(())
    }

    /// Changes the metadata of a pod, unless it has changed since it was read.
    async fn change(&self, pod: &Pod, mut metadata: Value) -> Result<(), Failure> {
        json_patch::merge(&mut metadata, &json!({"resourceVersion": pod.resource_version()}));
        let change = json!({"metadata": metadata});
        let api = self.cluster.api_for::<Pod>(&self.namespace);
        let name = pod.name();
        call(format!("change the pod {name}"), api.patch_metadata(name, &PatchParams::default(), &Patch::Merge(change)))
            .await
            .map(drop)
    }
}
