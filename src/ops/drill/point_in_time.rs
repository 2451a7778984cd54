//! Archives the copy during a drill, and restores it to a moment after the incidents.

use std::collections::BTreeSet;

use guardian_core::backup::archive::pods::Template;
use jiff::Timestamp;
use tempfile::TempDir;

use crate::ops::backup::archive::replay::Replayer;
use crate::ops::backup::archive::store::Archiver;
use crate::ops::backup::restic::Restic;
use crate::ops::failure::Failure;
use crate::ops::runner::Runner;
use crate::ops::set::Set;

/// The archive of a drill, in a temporary repository on this machine.
pub(super) struct Archive {
    runner: Runner,
    restic: Restic,
    _directory: TempDir,
}

impl Archive {
    /// Makes the base backup.
    pub(super) async fn begin(set: Set) -> Result<Self, Failure> {
        let directory = tempfile::Builder::new().prefix("guardian-drill-").tempdir()?;
        let archive =
            Self { runner: Runner::of(set).await?, restic: Restic::create(directory.path()).await?, _directory: directory };
        say!("Making a base backup.");
        archive.archiver().base().await?;
        Ok(archive)
    }

    /// Stores the log, and returns the moment of its mark.
    pub(super) async fn store_log(&self) -> Result<Timestamp, Failure> {
        Ok(self.archiver().log().await?.1.mark.time)
    }

    /// The numbers that the clients had written at this moment.
    pub(super) async fn numbers_at(&self, moment: Timestamp) -> Result<BTreeSet<u64>, Failure> {
        let (set @ Set { cluster, namespace, .. }, restic) = (&self.runner.set, &self.restic);
        let archive = restic.archive(&set.full_name()).await?;
        archive.growing_window(set.uid())?;
        let (recovery, claims) = (archive.recovery(moment, "")?, cluster.claims(namespace).await?);
        let replay = Template::of(&set.object)?.on_own_volume("guardian-point-in-time", &recovery.base, &claims, None)?;
        let replayer = Replayer { cluster, namespace, restic, recovery: &recovery, replay };
        replayer.restore().await?;
        Ok(replayer.query("select n from guardian_drill").await?.lines().flat_map(str::parse).collect())
    }

    const fn archiver(&self) -> Archiver<'_> {
        Archiver { runner: &self.runner, restic: &self.restic }
    }
}
