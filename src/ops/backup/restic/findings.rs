//! Finds out whether a repository or a snapshot is whole, and stores the findings. `guardian_backup::damage` reads them.

use guardian_backup::contents::{Contents, Scanner};
use guardian_backup::damage::{self, Finding};
use guardian_backup::stored::{Backup, DUMP_FILE, NOTE_FILE};
use tokio::io::{self, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio_util::io::InspectWriter;

use super::Restic;
use super::process::{Problem, ResticError};
use crate::ops::backup::no_dump::NoDump;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::set::Set;

impl Restic {
    /// Shares what is known about damage between the repository and a ledger. A restore with credentials that can only read tells
    /// only the ledger, and one in another place tells only the repository.
    pub(crate) async fn share_damage(&self, set: &Set) -> Result<(), Failure> {
        if set.ledger().await?.state.content.damage.is_some() {
            self.is_damaged.set(Some(true));
        } else if self.knows_damage().await? {
            set.note(|ledger| ledger.state.content.damage = Some(now())).await?;
        }
        Ok(())
    }

    pub(super) async fn knows_damage(&self) -> Result<bool, Failure> {
        if self.is_damaged.get().is_none() {
            Box::pin(self.snapshots(&[damage::HOST])).await?;
        }
        Ok(self.is_damaged.get() == Some(true))
    }

    /// An unread snapshot is in doubt only if a finding is older. So damage that only a ledger knows of is recorded before an upload.
    pub(super) async fn require_finding(&self) -> Result<(), Failure> {
        let mut findings = self.snapshots(&[damage::HOST]).await?;
        if damage::mark(&mut findings) { Ok(()) } else { self.record(Finding::FailedCheck).await }
    }

    /// Lets a new snapshot count if it can be read.
    pub(super) async fn read_back(&self, id: &str, file: &str) -> Result<(), Failure> {
        self.read_file(id, file, &mut io::sink(), &self.stop).await?;
        self.record(Finding::Whole(id)).await
    }

    /// Reads a backup without loading it. `restic repair snapshots --forget` leaves no other sign that it has cut parts out.
    /// Returns what the dump has, if its format is known.
    pub(crate) async fn require_whole(&self, backup: &Backup) -> Result<Option<Contents>, Failure> {
        let mut scanner = Scanner::default();
        let mut bytes = 0;
        let mut counter = InspectWriter::new(io::sink(), |piece: &[u8]| {
            bytes += piece.len() as u64;
            scanner.take(piece);
        });
        self.read_file(&backup.id, DUMP_FILE, &mut counter, &self.stop).await?;
        if bytes < backup.data.bytes {
            return Err(
                format!("{backup} has only {bytes} bytes left, as after `restic repair snapshots`. Choose another one").into()
            );
        }
        Ok(scanner.finish())
    }

    /// Checks that the repository has every file that a backup needs. After damage, it also reads all data, and removes the findings.
    pub(crate) async fn check(&self) -> Result<(), Failure> {
        let mut findings = self.snapshots(&[damage::HOST]).await?;
        self.check_with(&["check", "--quiet"]).await?;
        if self.knows_damage().await? {
            self.check_with(&["check", "--quiet", "--read-data"]).await?;
        }
        if !damage::mark(&mut findings) {
            return Ok(());
        }
        let ids = Vec::from_iter(findings.iter().map(|finding| finding.id.as_str()));
        if let Err(error) = self.forget(&[damage::HOST], &ids).await {
            say!("Note: the findings about the damage stay in the repository, and are marked as repaired: {error}");
            self.record(Finding::repair_of(&findings)).await?;
        }
        Ok(())
    }

    /// The first try takes no lock, so it holds up nobody and waits for nobody. A prune at the same time can make it fail, so only
    /// a second try with a lock counts as a failure, unless damage is known already.
    async fn check_with(&self, arguments: &[&str]) -> Result<(), ResticError> {
        let unlocked = self.run(&[arguments, &["--no-lock"]].concat(), &mut io::sink(), &self.stop).await;
        if unlocked.is_ok() || self.is_damaged.get() == Some(true) {
            return unlocked;
        }
        let ended = self.locking(arguments, &mut io::sink(), &self.stop).await;
        self.record_if_damaged(&ended, Finding::FailedCheck).await;
        ended
    }

    pub(super) async fn record_if_damaged(&self, ended: &Result<(), ResticError>, finding: Finding<'_>) {
        if ended.as_ref().is_err_and(|error| error.problem == Problem::Damaged) && !self.is_read_only.get() {
            self.is_damaged.set(Some(true));
            self.record(finding)
                .await
                .unwrap_or_else(|error| say!("Warning: the damage is not recorded in the repository: {error}"));
        }
    }

    async fn record(&self, finding: Finding<'_>) -> Result<(), Failure> {
        let tag = finding.tag();
        let write = async |sink: &mut UnixStream, _: &_| Ok(sink.write_all(tag.as_bytes()).await.map_err(Failure::from)?);
        Box::pin(self.upload(damage::HOST, std::slice::from_ref(&tag), NOTE_FILE, write))
            .await
            .map(drop)
            .map_err(NoDump::into_failure)
    }
}
