//! One proof: restores the newest backup or snapshot into an isolated copy, and checks it.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_backup::copy::{Destination, OTHER_CLASS_FOR_PROOFS, Plan, Purpose, Request, Snapshot};
use guardian_backup::loss::review;
use guardian_backup::retention::Keep;
use guardian_backup::stored::{self, Backup, Hosts, Note};
use guardian_ledger::backup_steps::{self, BACKUP, PROOF, REPLAY};
use guardian_objects::names;
use guardian_policy::Policy;
use guardian_policy::tasks::{LOAD, VERIFY};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Container;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde::Deserialize;

use super::load::{self, Loader, Scope};
use super::restic::Restic;
use super::site::ProofSite;
use super::step::{Settings, unless_stopped};
use super::{damage, maintain, postgres, task};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::{copy, isolation, now};

/// What is proven, and where.
#[derive(Clone, Debug)]
pub(crate) struct Proof {
    /// Whether it is a volume snapshot instead of a backup.
    pub(crate) of_snapshot: bool,
    pub(crate) max_age: Option<Duration>,
    pub(crate) keep: Keep,
    /// For how many days any moment can be restored, if the write-ahead log is archived.
    pub(crate) point_in_time: Option<u16>,
    pub(crate) tests_isolation: bool,
    /// What replaces `NAMESPACE-SET` in the name of the copy's namespace.
    pub(crate) stem: Option<String>,
    /// The guardian's image, if it is not that of the installation.
    pub(crate) image: Option<String>,
    /// The StorageClass of the copy's volumes, if it is not that of the original.
    pub(crate) storage_class: Option<String>,
    /// The volumes in whose place the copy gets empty directories.
    pub(crate) without_volumes: Vec<String>,
}

impl Proof {
    /// Runs the proof, and after its success the repository's check and the retention. `report` gets a line about each result.
    pub(crate) async fn run(&self, set: &Set, settings: &Settings, report: impl Fn(&str)) -> Result<(), Failure> {
        // A database that is shut down gets no new backup, so its newest one would soon fail as too old.
        let may_skip = set.object.replicas() == 0 && !settings.schedules.is_empty() && !self.of_snapshot;
        if may_skip && !set.ledger().await?.state.has_unproven_backup() {
            settings.skip_if_shut_down(set, &[PROOF, REPLAY]).await?.iter().for_each(|why| report(why));
            return Ok(());
        }
        let (site, mut proven) = (self.site(set), None);
        let mut needs_check = false;
        let ended = settings.run(set, PROOF, async |stop| {
            let original = Runner::of(set.clone()).await?;
            if self.of_snapshot {
                return unless_stopped(stop, self.prove_snapshot(&original.policy, &site, settings)).await;
            }
            let restic = Restic::new(stop);
            let result = self.prove_backup(&original.policy, &site, settings, &restic).await;
            // Known damage is reported already, and needs a repair before any check.
            needs_check = restic.has_failed_to_read.get() && result.as_ref().is_err_and(|error| !damage::has_caused(error));
            let (backup, summary) = result?;
            Ok(format!("{} restores: {summary}", proven.insert(backup)))
        });
        let ended = ended.await.map(|summary| report(&summary));
        if needs_check {
            maintain::check(set, settings).await.unwrap_or_else(|error| say!("guardian: {error}"));
        }
        // The copy has the Secrets with which the image is pulled, so it stays until both proofs have ended.
        let mut replayed = Ok(());
        if self.point_in_time.is_some() {
            replayed = postgres::prove::run(&site, settings, self.storage_class.as_deref()).await.map(|summary| report(&summary));
        }
        if let (Err(_), Err(error)) = (&ended, &replayed) {
            say!("guardian: {error}");
        }
        ended.and(replayed).and(site.remove().await)?;
        let Some(proven) = proven else { return Ok(()) };
        maintain::check_if_due(set, settings)
            .await
            .map_err(|error| format!("{error}\nNo backup is deleted from this repository."))?;
        let deleted = maintain::delete_expired(set, settings, &proven, self.keep).await?;
        deleted.iter().for_each(|backup| report(&format!("deleted {backup}")));
        if let Some(days) = self.point_in_time {
            report(&postgres::prove::delete_expired(set, settings, days).await?);
        }
        Ok(())
    }

    pub(super) fn site<'s>(&self, set: &'s Set) -> ProofSite<'s> {
        if self.of_snapshot { ProofSite::for_snapshots(set) } else { ProofSite::for_backups(set, self.stem.as_deref()) }
    }

    /// Plans the copy, and fails for what would fail every proof. A snapshot without volumes is enough to find that out.
    pub(super) async fn plan(
        &self,
        policy: &Policy,
        site: &ProofSite<'_>,
        snapshot: &Snapshot,
        test: Option<Container>,
    ) -> Result<Plan, Failure> {
        let destination = if self.of_snapshot {
            task::own(policy, VERIFY)?;
            if policy.hooks.bootstrap.is_some() || policy.hooks.join.is_some() {
                let why = "has a `bootstrap` or `join` hook, so a copy of a snapshot would wait for `guardian adopt`";
                return Err(format!("policy {} {why}: make and prove backups instead", policy.name).into());
            }
            Destination::Beside { name: &site.set, snapshot }
        } else {
            task::newest(policy, LOAD).and(task::newest(policy, VERIFY))?;
            Destination::Namespace(&site.namespace)
        };
        let request = Request {
            purpose: Purpose::Proof,
            destination,
            network_policy: &site.name(),
            installation: &site.original.cluster.installation,
            without_volumes: &self.without_volumes,
            storage_class: self.storage_class.as_deref(),
            class_remedy: OTHER_CLASS_FOR_PROOFS,
            seed: &copy::new_seed(),
            isolation_test: test,
        };
        copy::plan(site.original, &request).await.inspect(copy::tell)
    }

    /// Returns the backup, and a sentence about what was checked.
    async fn prove_backup(
        &self,
        policy: &Policy,
        site: &ProofSite<'_>,
        settings: &Settings,
        restic: &Restic,
    ) -> Result<(Backup, String), Failure> {
        let (set, hosts) = (site.original, Hosts::of(&site.original.full_name()));
        let backups = restic.list(&hosts).await?;
        let backup = stored::newest(&backups, set.uid());
        let backup = backup.ok_or_else(|| format!("no backup of {} has been stored since it was installed", set.full_name()))?;
        let state = set.note(|ledger| review(&mut ledger.state.content, &backups, set.uid(), settings.shrink_limit)).await?.state;
        if let Some(advice) = state.advice_for_suspicion(&set.namespace, set.name()) {
            return Err(advice.into());
        }
        backup_steps::check_age(&backup.to_string(), backup.data.time, self.max_age, state.backups.get(BACKUP), now())?;
        let inventory = restic.inventory(backup).await?;
        super::soundness::require_sound(restic, policy, backup, &inventory, &Scope::default()).await?;
        let copy = unless_stopped(&restic.stop, self.install(policy, site, &Snapshot::default(), settings)).await?;
        let restore = async {
            let scope = Scope::default();
            let loader = Loader::new(&copy, restic, &scope)?;
            loader.load_into_copy(backup, loader.primary().await?).await?;
            loader.check(inventory).await
        };
        let (summary, _) = restore.await.map_err(|error| failed_in_copy(&backup.to_string(), site, &error))?;
        if !backup.is_proven {
            let noted = restic.note(&hosts, backup, Note::Proof, &format!("{summary}\n")).await;
            noted.unwrap_or_else(|error| say!("Warning: `guardian backup list` will not show this proof: {error}"));
        }
        Ok((backup.clone(), summary))
    }

    async fn prove_snapshot(&self, policy: &Policy, site: &ProofSite<'_>, settings: &Settings) -> Result<String, Failure> {
        let (set, state) = (site.original, site.original.ledger().await?.state);
        let (time, from) = newest_snapshot(set).await?;
        let schedules = policy.tasks.iter().filter(|(_, task)| task.snapshot).filter_map(|(name, _)| state.ticks.get(name));
        let snapshot = format!("snapshot {from}");
        backup_steps::check_age(&snapshot, time, self.max_age, schedules, now())?;
        let summary = load::verify(&self.install(policy, site, &copy::snapshot(set, &from).await?, settings).await?).await;
        Ok(format!("{snapshot} restores: {}", summary.map_err(|error| failed_in_copy(&snapshot, site, &error))?))
    }

    async fn install(
        &self,
        policy: &Policy,
        site: &ProofSite<'_>,
        snapshot: &Snapshot,
        settings: &Settings,
    ) -> Result<Runner, Failure> {
        let mut test = None;
        if self.tests_isolation {
            test = Some(isolation::init_container(site.original, &site.original.image(self.image.as_deref()).await?).await?);
        }
        Runner::of(site.install(self.plan(policy, site, snapshot, test).await?.objects, settings.timeout).await?).await
    }
}

/// This message is shown in the status of the original, whose pods may have the same names as those of the copy.
fn failed_in_copy(what: &str, site: &ProofSite<'_>, error: &Failure) -> Failure {
    let message = format!(
        "{what} is not proven. The database itself was not touched. In its temporary copy {}/{}, {error}",
        site.namespace, site.set
    );
    damage::quoting(error, message)
}

/// What a proof reads of this custom resource.
#[derive(Deserialize)]
struct VolumeSnapshot {
    status: VolumeSnapshotStatus,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct VolumeSnapshotStatus {
    ready_to_use: bool,
}

/// The time and name of the newest snapshot that has succeeded, and whose volumes are all still ready to use.
async fn newest_snapshot(set: &Set) -> Result<(Timestamp, String), Failure> {
    let mut snapshots: BTreeMap<String, Vec<DynamicObject>> = BTreeMap::new();
    for volume in copy::volume_snapshots_of(set).await? {
        let is_ready = VolumeSnapshot::deserialize(&volume.data).is_ok_and(|volume| volume.status.ready_to_use);
        if is_ready && volume.metadata.deletion_timestamp.is_none() {
            let name = volume.labels().get(names::SNAPSHOT).cloned().unwrap_or_default();
            snapshots.entry(name).or_default().push(volume);
        }
    }
    let ready = snapshots.into_iter().filter_map(|(name, volumes)| {
        let first = volumes.first()?;
        let expected: usize = first.annotations().get(names::SNAPSHOT_COMPLETE)?.parse().ok()?;
        (volumes.len() == expected).then_some((first.creation_timestamp()?.0, name))
    });
    ready.max().ok_or_else(|| format!("{} has no snapshot that is ready to use", set.full_name()).into())
}
