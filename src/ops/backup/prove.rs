//! One proof: restores the newest backup or snapshot into an isolated copy, and checks it.

use std::collections::BTreeMap;
use std::ops::Deref;

use guardian_backup::copy::{Destination, OTHER_CLASS_FOR_PROOFS, Plan, Purpose, Request, Snapshot};
use guardian_backup::loss::review;
use guardian_backup::stored::{self, Backup, Hosts, Note};
use guardian_backup::timetable::ProofOptions;
use guardian_ledger::backup_steps::{self, BACKUP, PROOF, REPLAY};
use guardian_objects::{Object, names};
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

/// The statistics of a server may not count new rows yet, so a larger dump is proven all the same.
const EMPTY_DUMP: u64 = 1 << 20;

/// A proof that can run.
#[derive(Clone, Debug)]
pub(crate) struct Proof(pub(crate) ProofOptions);

impl Deref for Proof {
    type Target = ProofOptions;

    fn deref(&self) -> &ProofOptions {
        &self.0
    }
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
            let (backup, summary) = result.map_err(|error| self.with_advice_for_policy(error))?;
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
        if self.of_snapshot {
            ProofSite::for_snapshots(set)
        } else if self.shares_namespace {
            ProofSite::shared(set)
        } else {
            ProofSite::for_backups(set, self.stem.as_deref())
        }
    }

    /// Names the keys of a policy and of its repository in the place of the flags that their users do not have.
    fn with_advice_for_policy(&self, error: Failure) -> Failure {
        if !self.shares_namespace {
            return error;
        }
        let keys = [
            ("add --skip-isolation-test", "an administrator can set `proofs.skipIsolationTest` in the repository's definition"),
            ("--proof-storage-class", "`proofs.storageClass` of the repository's definition"),
            ("--without-volume", "`backup.withoutVolumes`:"),
        ];
        damage::quoting(&error, keys.into_iter().fold(error.to_string(), |text, (flag, key)| text.replace(flag, key)))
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
        let plan = self.plan(policy, site, snapshot, test).await?;
        if self.shares_namespace {
            self.refuse_retained_volumes(site.original, &plan.objects).await?;
            site.isolate(plan.network_policy).await?;
        }
        Runner::of(site.install(plan.objects, settings.timeout).await?).await
    }

    /// Kubernetes would keep the disks of each proof, with the real data on them.
    pub(super) async fn refuse_retained_volumes(&self, set: &Set, objects: &[Object]) -> Result<(), Failure> {
        if self.storage_class.is_some() {
            return Ok(());
        }
        let cluster = copy::storage_classes(&set.cluster).await;
        let Some(class) = objects.iter().flat_map(|object| cluster.retaining(object)).next() else { return Ok(()) };
        Err(format!(
            "StorageClass {class} has `reclaimPolicy: Retain`, so each proof would leave its disks behind, with a copy of the data. Name a class \
             with `Delete` in --proof-storage-class. If you delete those disks yourself, name {class} there"
        )
        .into())
    }
}

/// Whether the newest backup is that of a database without rows, which no proof can tell from a failed dump.
pub(crate) async fn is_newest_backup_empty(set: &Set) -> Result<bool, Failure> {
    let restic = Restic::default();
    let backups = restic.list(&Hosts::of(&set.full_name())).await?;
    let Some(newest) = stored::newest(&backups, set.uid()) else { return Ok(false) };
    Ok(newest.data.bytes < EMPTY_DUMP && !restic.inventory(newest).await?.has_rows())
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
