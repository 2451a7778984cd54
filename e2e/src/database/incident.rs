//! Causes the incidents that a database has to survive.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Database, Restored};
use crate::page::read;
use crate::{Failure, Outcome, Signal, eventually, guardian, installation, until_gone};

/// What a set of three members has to survive. The numbers are ordinals.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub enum Incident {
    /// The server is killed.
    Killed(u32),
    /// The pod is evicted, as by `kubectl drain`.
    Evicted(u32),
    /// The pod is evicted right after 50 MB were written, and while another member still lags.
    EvictedUnderLoad(u32),
    /// The pod is deleted right after 50 MB were written. Only its `preStop` can hand over.
    Deleted(u32),
    /// The primary's `switchover` is run by hand, and its pod lives on.
    SwitchedOver,
    /// The server keeps its sockets, and answers nothing.
    Hangs(u32),
    /// All pods are deleted at once.
    AllDeleted,
    /// The image changes, which starts an update.
    ImageChanged,
    /// The set is scaled to the fewest members that the policy allows, and back. If these are three, it is scaled to four.
    ScaledInAndOut,
    /// The set is scaled to zero, and back.
    ShutDownAndStarted,
    /// The volumes of these members are lost, and their pods are deleted.
    VolumesLost(Vec<u32>),
    /// All pods are deleted, and one has lost its volume.
    AllDeletedAndVolumeLost(u32),
    /// A snapshot takes the place of the volume of this member, while the others have gone on.
    VolumeRestored(u32),
}

impl Database<'_> {
    /// Causes an incident, and waits until the database is whole again.
    ///
    /// # Errors
    /// If it does not recover, or has lost a write.
    pub async fn survives(&self, incident: &Incident) -> Outcome {
        let recovered = async {
            Box::pin(self.suffer(incident)).await?;
            self.is_whole(3).await
        };
        recovered.await.map_err(|failure| failure.during(format!("after {incident:?}")))
    }

    async fn suffer(&self, incident: &Incident) -> Outcome {
        let Self { ns, engine, set, container, .. } = self;
        match *incident {
            Incident::Killed(ordinal) => ns.kill_server(&self.pod(ordinal)).await.map(drop),
            Incident::Deleted(ordinal) => {
                self.fill().await?;
                self.lose(&[], &[ordinal]).await
            }
            Incident::SwitchedOver => self.switch_over().await,
            Incident::Evicted(ordinal) => self.evict(&self.pod(ordinal)).await,
            Incident::EvictedUnderLoad(ordinal) => {
                self.fill_while_one_lags((ordinal + 1) % 3).await?;
                self.evict(&self.pod(ordinal)).await
            }
            Incident::Hangs(ordinal) => {
                let before = ns.api::<Pod>().get(&self.pod(ordinal)).await?;
                ns.signal(&before, Signal::Stop).await?;
                self.fails_over_from(&self.pod(ordinal)).await?;
                ns.replaced(&before).await.map(drop)
            }
            Incident::AllDeleted => self.lose(&[], &[0, 1, 2]).await,
            Incident::AllDeletedAndVolumeLost(ordinal) => self.lose(&[ordinal], &[0, 1, 2]).await,
            Incident::VolumesLost(ref ordinals) => self.lose(ordinals, ordinals).await,
            Incident::VolumeRestored(ordinal) => self.restore(&self.pod(ordinal)).await,
            Incident::ImageChanged => {
                let image = format!("{}={}", container.name, engine.settings.other_image);
                ns.kubectl.run(&["set", "image", &format!("statefulset/{set}"), &image]).await?.ok().map(drop)
            }
            Incident::ScaledInAndOut => self.scale_in_and_out().await,
            Incident::ShutDownAndStarted => {
                self.scale(0).await?;
                self.has(0).await?;
                self.scale(3).await
            }
        }
    }

    /// Waits until the history says that a replica was promoted in place of this pod.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn fails_over_from(&self, pod: &str) -> Outcome {
        let said = format!("has taken over from {pod}");
        let promoted = self.ns.until_ledger(&self.set, &said, |ledger| {
            let is_recorded = ledger.records().any(|record| record.message.contains(&said));
            if is_recorded { Ok(()) } else { Err(format!("{:?}", ledger.state.outage)) }
        });
        promoted.await.map(drop)
    }

    async fn evict(&self, pod: &str) -> Outcome {
        let before = self.ns.api::<Pod>().get(pod).await?;
        eventually("the pod is evicted", async || self.ns.evict(pod, "", &json!({})).await?.ok()).await?;
        self.ns.replaced(&before).await.map(drop)
    }

    /// Writes 50 MB. A database with a few rows hides faults, such as a checkpoint that takes minutes.
    async fn fill(&self) -> Outcome {
        eventually("fresh data is written", async || self.ask(&self.pod(0), "fill").await).await.map(drop)
    }

    async fn fill_while_one_lags(&self, lagging: u32) -> Outcome {
        if !self.engine.settings.pauses_replica {
            return self.fill().await;
        }
        let pod = self.ns.api::<Pod>().get(&self.pod(lagging)).await?;
        self.ns.signal(&pod, Signal::Stop).await?;
        self.fill().await?;
        self.ns.signal(&pod, Signal::Continue).await
    }

    async fn switch_over(&self) -> Outcome {
        let (before, _) = self.primary().await?;
        guardian(&["run", "-n", &self.ns.name, &self.set, "switchover"]).await?.ok()?;
        eventually("another pod is the primary", async || match self.primary().await? {
            (now, _) if now == before => Err(Failure::Unexpected(format!("it is still {}", self.pod(now)))),
            _ => Ok(()),
        })
        .await
    }

    async fn scale_in_and_out(&self) -> Outcome {
        let policy = read(&format!("engines/{}/policy.yaml", self.engine.name))?;
        if policy.contains("minReplicas: 3") {
            self.scale(4).await?;
            self.has(4).await?;
            self.ask(&self.pod(0), "use_new_member").await?;
            return self.scale(3).await;
        }
        let fewest = if policy.contains("minReplicas: 2") { 2 } else { 1 };
        if fewest > 1 && self.scale(1).await.is_ok() {
            return Err(Failure::Unexpected("one pod alone is left, which acknowledges no write".to_owned()));
        }
        self.scale(fewest).await?;
        self.is_whole(fewest).await?;
        self.scale(3).await
    }

    /// Deletes the PVCs of some members, and the pods of some.
    async fn lose(&self, volumes: &[u32], pods: &[u32]) -> Outcome {
        let api = self.ns.api::<Pod>();
        for ordinal in volumes {
            self.ns.delete_volume(&format!("data-{}", self.pod(*ordinal))).await?;
        }
        let names: Vec<String> = pods.iter().map(|ordinal| self.pod(*ordinal)).collect();
        let mut before = Vec::new();
        for name in &names {
            before.push(api.get(name).await?);
        }
        let delete = ["delete", "pod", "--wait=false"].into_iter().chain(names.iter().map(String::as_str));
        self.ns.kubectl.run(&delete.collect::<Vec<_>>()).await?.ok()?;
        for pod in &before {
            // Members come back one after the other, so this pod may have to wait for another one first.
            if self.ns.replaced(pod).await.is_err() {
                self.ns.replaced(pod).await?;
            }
        }
        Ok(())
    }

    /// Replaces the volume of a pod by a snapshot that is older than the last writes.
    async fn restore(&self, pod: &str) -> Outcome {
        let Self { ns, engine, set, .. } = self;
        let (at, claim) = (ns.name.as_str(), format!("data-{pod}"));
        guardian(&["snapshot", "-n", at, set, "--installation", &installation()]).await?.ok()?;
        let snapshots = ns.kubectl.run(&["get", "volumesnapshots", "-o", "json"]).await?.json()?;
        let of_claim = |snapshot: &&Value| snapshot["spec"]["source"]["persistentVolumeClaimName"] == claim.as_str();
        let snapshot = snapshots["items"].as_array().into_iter().flatten().find(of_claim);
        let source = json!({
            "apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": snapshot.map(|found| &found["metadata"]["name"]),
        });
        let mut spec = ns.kubectl.get("persistentvolumeclaim", &claim).await?["spec"].take();
        spec["dataSource"] = source;
        spec["volumeName"] = Value::Null;
        self.writer.goes_on(10).await?;
        // While the StatefulSet is there, its controller creates an empty volume first.
        ns.kubectl.run(&["delete", "statefulset", set, "--cascade=orphan"]).await?.ok()?;
        ns.delete_volume(&claim).await?;
        ns.kubectl.run(&["delete", "pod", pod]).await?.ok()?;
        until_gone(&ns.api::<PersistentVolumeClaim>(), &claim).await?;
        let restored = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": claim}, "spec": spec});
        ns.kubectl.apply_objects(&[restored]).await?;
        ns.kubectl.apply(&engine.manifests()).await?;
        if engine.settings.restored == Restored::OnceAdopted {
            // Its data is brought up to date before anybody is asked about it.
            ns.until_event(set, "Warning", "check the data").await?;
            guardian(&["adopt", "-n", at, set, "--bootstrapped", "--yes"]).await?.ok()?;
        }
        Ok(())
    }

    /// Asks for this number of replicas.
    ///
    /// # Errors
    /// If that is denied.
    pub async fn scale(&self, replicas: u32) -> Outcome {
        let count = format!("--replicas={replicas}");
        self.ns.kubectl.run(&["scale", "statefulset", &self.set, &count]).await?.ok().map(drop)
    }
}
