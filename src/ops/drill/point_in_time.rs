//! Archives the copy during a drill, and restores it to a moment after the incidents.

use std::collections::BTreeSet;

use guardian_backup::copy::Purpose;
use jiff::Timestamp;
use tempfile::TempDir;

use crate::ops::backup::postgres::pod::ReplayPod;
use crate::ops::backup::postgres::replay::{Replayer, Target};
use crate::ops::backup::postgres::repository::{InRestic, Repository as _};
use crate::ops::backup::postgres::server::{self, InPod};
use crate::ops::backup::postgres::store;
use crate::ops::backup::restic::Restic;
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// The archive of a drill, in a temporary repository on this machine.
pub(super) struct Archive {
    runner: Runner,
    repository: InRestic,
    _directory: TempDir,
}

impl Archive {
    /// Makes the base backup.
    pub(super) async fn begin(set: Set) -> Result<Self, Failure> {
        let directory = tempfile::Builder::new().prefix("guardian-drill-").tempdir()?;
        let repository = InRestic { restic: Restic::create(directory.path()).await?, of: set.full_name() };
        let this = Self { runner: Runner::of(set).await?, repository, _directory: directory };
        say!("Making a base backup.");
        let primary = InPod::primary(&this.runner).await?;
        server::keep_log_in_standbys(&this.runner).await;
        let (archiver, archive) = store::begin(primary, &this.repository).await?;
        archiver.base(archive).await?;
        Ok(this)
    }

    /// Stores the log, and returns the moment of its mark.
    pub(super) async fn store_log(&self) -> Result<Timestamp, Failure> {
        let (archiver, mut archive) = store::begin(InPod::primary(&self.runner).await?, &self.repository).await?;
        Ok(archiver.log(&mut archive).await?.mark.time)
    }

    /// The numbers that the clients had written at this moment.
    pub(super) async fn numbers_at(&self, moment: Timestamp) -> Result<BTreeSet<u64>, Failure> {
        let (set, repository) = (&self.runner.set, &self.repository);
        let archive = repository.archive().await?;
        archive.growing_window(set.uid())?;
        let target = Target::find(repository, archive.recovery(moment, "")?).await?;
        let pod =
            ReplayPod::plan(set, Purpose::Drill, (&set.namespace, "guardian-point-in-time"), &target.recovery, None).await?;
        pod.create().await?;
        let replayer = Replayer { repository, shell: &pod, target: &target, keeps_subscriptions: false };
        replayer.restore().await?;
        Ok(replayer.query("select n from public.guardian_drill").await?.lines().flat_map(str::parse).collect())
    }
}
