//! Swaps the files on the volumes, checks the way back, and deletes the files that are set aside.

use std::slice;
use std::time::Duration;

use guardian_backup::exchange::{self, Swap, VolumeFiles, VolumeStep, removal};
use guardian_ledger::{Exchange, SideName};
use guardian_objects::{Claim, named, names};
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;
use tokio::time::timeout;

use super::templates::Templates;
use super::volumes::PodVolumes;
use super::worker::Worker;
use super::{Driver, archive, deadline, pods};
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

/// How long a pod may take to start beside the running database.
const START_BESIDE: Duration = Duration::from_mins(2);

/// The bytes that a few empty folders take.
const EMPTY_FOLDERS: u64 = 16 << 10;

/// The state of the database on the volumes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Database {
    Stopped,
    Running,
}

impl Driver {
    /// Puts the files of the target in place.
    pub(super) async fn swap(&mut self) -> Result<(), Failure> {
        match exchange::next_swap(&self.exchange) {
            Swap::Rename(steps) => self.rename(&steps).await?,
            Swap::RemoveCopy => {
                let removed = self.remove_new_files(Database::Stopped).await;
                if let Err(error) = &removed {
                    say!("Warning: the incomplete copy is not removed yet. That is tried again when the database runs: {error}");
                }
                self.exchange.keeps_copy = removed.is_err();
            }
            Swap::Nothing => {}
        }
        self.remove_workers().await
    }

    async fn rename(&mut self, steps: &[(VolumeStep, SideName)]) -> Result<(), Failure> {
        let target = self.exchange.target;
        let all = self.swap_pods(&self.templates().await?, target, false).await?;
        self.remove_workers().await?;
        self.start_swap_pods(&all).await?;
        let found = self.run_step(&all, VolumeStep::Find, target).await?;
        // Up to here, the way back needs none of these pods.
        self.record(exchange::renaming(&self.exchange, &found)?).await?;
        self.unmark_replicas(&all).await?;
        self.run_steps(&all, steps).await?;
        for volumes in all {
            Worker { driver: self, manifest: volumes.manifest }.dismiss().await?;
        }
        Ok(())
    }

    /// Removes what an unfinished attempt has created.
    pub(super) async fn remove_new_files(&self, database: Database) -> Result<(), Failure> {
        let mut all = self.swap_pods(&self.templates().await?, SideName::Old, database == Database::Running).await?;
        all.retain(|volumes| volumes.pod == exchange::first_pod(&self.exchange.new));
        self.remove_workers().await?;
        self.start_swap_pods(&all).await?;
        self.run_steps(&all, &removal(SideName::New)).await?;
        self.remove_workers().await
    }

    /// Removes the record of an exchange that has changed nothing, but only after its files.
    pub(super) async fn forget_failed_attempt(&self) -> Result<(), Failure> {
        if self.exchange.keeps_copy {
            let removed = timeout(START_BESIDE, self.remove_new_files(Database::Running)).await;
            self.remove_workers().await?;
            removed.map_err(|_| "no further pod can mount the volume of the running database")??;
        }
        self.forget().await
    }

    async fn run_steps(&self, all: &[PodVolumes], steps: &[(VolumeStep, SideName)]) -> Result<(), Failure> {
        for (step, side) in steps {
            self.run_step(all, *step, *side).await?;
        }
        Ok(())
    }

    /// The volume of a replica is empty after the swap, so it must not claim to have a member's data.
    async fn unmark_replicas(&self, all: &[PodVolumes]) -> Result<(), Failure> {
        let change = Patch::Merge(json!({"metadata": {"annotations": {(names::MEMBER): null, (names::MEMBER_CLAIM): null}}}));
        let api = self.cluster.api_for::<Claim>(&self.namespace);
        for mount in all
            .iter()
            .filter(|volumes| volumes.pod != exchange::first_pod(&self.exchange.new))
            .flat_map(|volumes| &volumes.mounts)
        {
            call(format!("change the PVC {}", mount.claim), api.patch_metadata(&mount.claim, &PatchParams::default(), &change))
                .await?;
        }
        Ok(())
    }

    /// Turns the exchange toward the old files, unless the database could not run on them. It then waits `within` for a rollback.
    pub(crate) async fn turn_back(&mut self, within: Duration) -> Result<(), Failure> {
        let mut undone = exchange::undone(&self.exchange, now())?;
        if exchange::is_about_to_leave_new_data(&undone) && self.exchange.target == SideName::New {
            let before = std::mem::replace(&mut self.exchange, undone);
            let checked = Box::pin(self.check_way_back()).await;
            undone = std::mem::replace(&mut self.exchange, before);
            checked.and(self.remove_workers().await).map_err(|error| format!("{error}. Nothing was changed"))?;
            archive::store_newest_log(self).await;
        }
        self.record(Exchange { until: deadline(within), ..undone }).await
    }

    async fn check_way_back(&mut self) -> Result<(), Failure> {
        let (sets, claims, templates) =
            tokio::try_join!(self.cluster.sets(&self.namespace), self.cluster.claims(&self.namespace), self.templates())?;
        exchange::require_old_claims(&self.exchange, &claims)?;
        exchange::follow_release(&mut self.exchange, &sets);
        self.check_namespace(&templates, Vec::new(), Vec::new()).await?;
        let mounted = exchange::first_data_mounts(&self.exchange, templates.server(&self.exchange, SideName::Old, 0)?);
        self.check_nodes(&templates, &Vec::from_iter(mounted.into_iter().map(|mount| mount.claim)), &[]).await?;
        let mut found = Vec::new();
        for volumes in self.swap_pods(&templates, SideName::New, true).await? {
            match self.look_beside(&volumes, SideName::Old).await {
                Ok(own) => found.extend(own),
                Err(error) if volumes.server.is_some() => return Err(error),
                // Its server does not run, which may be the reason for the undo.
                Err(error) => {
                    for claim in volumes.mounts.iter().filter_map(|mount| named(&claims, &mount.claim)) {
                        exchange::require_original_claim(&self.exchange, &volumes.pod, claim)?;
                    }
                    say!("Warning: the old files of {} are checked only after its stop: {error}", volumes.pod);
                    self.exchange.shared_claims.extend(volumes.mounts.into_iter().map(|mount| mount.claim));
                }
            }
        }
        exchange::note_files_in_place(&mut self.exchange, &found);
        exchange::require_old_files(&self.exchange, &found)?;
        let servers = [templates.server(&self.exchange, SideName::Old, 0)?, templates.server(&self.exchange, SideName::New, 0)?];
        Ok(exchange::require_open_to_old_user(&self.exchange, servers, &found)?)
    }

    pub(super) async fn look_beside(&self, volumes: &PodVolumes, side: SideName) -> Result<Vec<VolumeFiles>, Failure> {
        let late = |_| {
            format!(
                "no further pod can mount the volumes of {}. It needs room in the quota, and no `ReadWriteOncePod`",
                volumes.pod
            )
        };
        timeout(START_BESIDE, self.start_swap_pods(slice::from_ref(volumes))).await.map_err(late)??;
        self.run_step_on(volumes, VolumeStep::Look, side).await
    }

    /// Deletes the files that a finished exchange has set aside, if `confirm` accepts their list. It can be repeated.
    pub(crate) async fn discard(&mut self, confirm: impl Fn(&[String]) -> Result<(), Failure>) -> Result<(), Failure> {
        let deleted = Box::pin(self.delete_files(confirm)).await;
        deleted.and(self.remove_workers().await)?;
        self.forget().await
    }

    /// Deletes the folders that the restore of an empty database has set aside, unless they have anything that could be data.
    pub(crate) async fn discard_if_empty(&mut self) -> Result<(), Failure> {
        let mut bytes = 0;
        for volumes in self.swap_pods(&self.templates().await?, SideName::New, true).await? {
            let found = self.look_beside(&volumes, SideName::Old).await;
            self.remove_workers().await?;
            bytes += found?.iter().flat_map(|volume| &volume.usage.aside).map(|entry| entry.bytes).sum::<u64>();
        }
        if bytes > EMPTY_FOLDERS {
            return Ok(());
        }
        self.discard(|_| Ok(())).await
    }

    async fn delete_files(&mut self, confirm: impl Fn(&[String]) -> Result<(), Failure>) -> Result<(), Failure> {
        let Self { cluster, namespace, .. } = &*self;
        let (templates, claims, sets, pods) =
            tokio::try_join!(self.templates(), cluster.claims(namespace), cluster.sets(namespace), pods(cluster, namespace))?;
        let stored = self.exchange.clone();
        for server in [SideName::Old, SideName::New].into_iter().flat_map(|side| templates.servers(&stored, side)) {
            for volume in exchange::spare_further_volumes(&mut self.exchange, server) {
                say!(
                    "Note: the files of the volume {volume} may be yours, and are kept. If they were set aside, they are in .guardian-exchange/{} there.",
                    stored.id
                );
            }
        }
        let aside = stored.side_on_volumes().other();
        let unused = exchange::unused_claims(&stored, &claims, &sets, &pods);
        let on_unused = self.look_at_unused(&templates, &unused).await?;
        exchange::spare_claims_with_other_files(&mut self.exchange, &unused, &on_unused, &claims);
        let doomed: Vec<&String> = unused.iter().filter(|claim| !self.exchange.shared_claims.contains(*claim)).collect();
        let mut all = self.swap_pods(&templates, aside.other(), true).await?;
        all.retain(|volumes| volumes.mounts.iter().any(|mount| !doomed.contains(&&mount.claim)));
        let mut found = Vec::new();
        for volumes in &mut all {
            let mut own = self.look_beside(volumes, aside).await?;
            // The files may belong to another user than the running server's.
            if exchange::discarding(&self.exchange, &own).is_err() && volumes.server.take().is_some() {
                own = self.look_beside(volumes, aside).await?;
            }
            found.extend(own);
        }
        let discarding = exchange::discarding(&self.exchange, &found)?;
        confirm(&exchange::deletions(&self.exchange, &found, &unused, &on_unused))?;
        for claim in &doomed {
            self.require_deletable(claim).await?;
        }
        self.record(discarding).await?;
        self.run_steps(&all, &removal(aside)).await?;
        for claim in doomed {
            self.delete_claim(claim).await?;
        }
        Ok(())
    }

    /// Looks at the PVCs that would be deleted as a whole. Somebody may have stored files on them since the database has left.
    async fn look_at_unused(&self, templates: &Templates, unused: &[String]) -> Result<Vec<VolumeFiles>, Failure> {
        let present = self.exchange.side_on_volumes();
        let is_doomed = |claim: &String| unused.contains(claim) && !self.exchange.shared_claims.contains(claim);
        let all = self.pods_for_volumes_of(present.other(), templates, present, true).await?;
        let mut found = Vec::new();
        for volumes in all.iter().filter(|volumes| volumes.mounts.iter().any(|mount| is_doomed(&mount.claim))) {
            match self.look_beside(volumes, present.other()).await {
                Ok(own) => found.extend(own),
                Err(error) => say!("Warning: {error}."),
            }
            self.remove_workers().await?;
        }
        Ok(found)
    }

    async fn require_deletable(&self, claim: &str) -> Result<(), Failure> {
        let api = self.cluster.api_for::<Claim>(&self.namespace);
        call(format!("delete the PVC {claim}"), api.delete(claim, &DeleteParams::default().dry_run())).await.map(drop)
    }
}
