//! Calls restic, which finds its repository, password and credentials in the environment.
//!
//! | module | what |
//! |---|---|
//! | `process` | one process of restic: its messages, and how it is ended without leaving a lock |
//! | `relay` | the way by which data reaches `restic backup` |

mod process;
pub(crate) mod relay;

use std::cell::Cell;
use std::time::Duration;

use guardian_core::backup::inventory::Inventory;
use guardian_core::backup::stored::{self, Backup, DUMP_FILE, Hosts, NOTE_FILE, Note, Snapshot};
use guardian_core::kubernetes::text;
use serde_json::Value;
use tokio::io::{self, AsyncBufReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, DuplexStream};
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::dump::NoDump;
use crate::ops::failure::Failure;
use process::{Problem, ResticError};
use relay::Relay;

/// How long a command waits for a locked repository. restic takes a lock for stale after 30 minutes.
const LOCKED: Duration = Duration::from_hours(1);
/// The pause between two tries grows to this. Each try derives the repository's key again, which takes half a second of processor time.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// The size of the pieces in which a backup is read.
const BUFFER: usize = 256 << 10;

/// A repository. Once `stop` is cancelled, each call ends restic and fails.
#[derive(Default)]
pub(crate) struct Restic {
    pub(super) stop: CancellationToken,
    /// Whether a lock could not be written. Finding that out takes as long as a failing request, so it is remembered.
    is_read_only: Cell<bool>,
}

/// The dump of a backup, as restic reads it.
pub(super) struct Download<'a> {
    pub(super) data: BufReader<DuplexStream>,
    /// At the end of the data, whether restic has succeeded.
    pub(super) is_complete: &'a Cell<bool>,
}

impl Restic {
    pub(crate) fn new(stop: &CancellationToken) -> Self {
        Self { stop: stop.clone(), ..Self::default() }
    }

    /// The backups of a StatefulSet, oldest first.
    pub(crate) async fn list(&self, hosts: &Hosts) -> Result<Vec<Backup>, Failure> {
        Ok(stored::backups(&self.snapshots(hosts).await?, hosts))
    }

    async fn snapshots(&self, Hosts { backups, replaced, notes }: &Hosts) -> Result<Vec<Snapshot>, Failure> {
        let mut output = Vec::new();
        let arguments = ["snapshots", "--no-lock", "--json", "--host", backups, "--host", replaced, "--host", notes];
        process::run(&arguments, &mut output, &self.stop).await?;
        Ok(serde_json::from_slice(&output).map_err(|error| format!("cannot read the output of `restic snapshots`: {error}"))?)
    }

    /// Stores what `write` writes as one file, unless it fails. Returns the ID of the snapshot, and the result of `write`.
    pub(super) async fn store<T>(
        &self,
        host: &str,
        tags: &[String],
        file: &str,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, NoDump>,
    ) -> Result<(String, T), NoDump> {
        let (relay, stop, mut output) = (Relay::new()?, self.stop.child_token(), Vec::new());
        let (tags, command) = (tags.join(","), relay.command()?);
        let flags = ["backup", "--quiet", "--json", "--force", "--host", host, "--tag", &tags, "--stdin-filename", file];
        let arguments: Vec<&str> =
            flags.into_iter().chain(["--stdin-from-command", "--"]).chain(command.iter().map(String::as_str)).collect();
        let restic = async {
            let _ends_the_writer = stop.drop_guard_ref();
            locking(&arguments, &mut output, &stop).await
        };
        let writer = async {
            let mut sink = stop.run_until_cancelled(relay.accept()).await?.ok()?;
            let mut written = write(&mut sink, &stop).await;
            if written.is_ok() {
                written = relay.finish(&mut sink).await.map_err(NoDump::from).and(written);
            }
            written.is_err().then(|| stop.cancel());
            // The relay must not see the end of incomplete data before restic has stopped.
            Some((written, sink))
        };
        match tokio::join!(restic, writer) {
            (Ok(()), Some((Ok(value), _))) => Ok((snapshot_id(&output)?, value)),
            (Ok(()) | Err(ResticError { problem: Problem::Stopped, .. }), Some((Err(error), _))) => Err(error),
            (Err(error), _) => Err(NoDump::Final(error.into())),
            (Ok(()), None) => Err(NoDump::Final("restic has ended without reading the data".into())),
        }
    }

    /// Stores a note about a backup.
    pub(super) async fn note(&self, hosts: &Hosts, backup: &Backup, note: Note, text: &str) -> Result<(), Failure> {
        let write = async |sink: &mut UnixStream, _: &CancellationToken| {
            Ok(sink.write_all(text.as_bytes()).await.map_err(Failure::from)?)
        };
        let stored = self.store(&hosts.notes, &note.tags(backup), NOTE_FILE, write).await;
        stored.map(drop).map_err(|(NoDump::Declined(error) | NoDump::Failed(error) | NoDump::Final(error))| error)
    }

    /// The inventory and the warnings of a backup. Both are empty if it has no description.
    pub(super) async fn inventory(&self, backup: &Backup) -> Result<Inventory, Failure> {
        let (Some(id), mut text) = (&backup.description, Vec::new()) else { return Ok(Inventory::default()) };
        self.read_file(id, NOTE_FILE, &mut text, &self.stop).await?;
        Ok(Inventory::parse(&String::from_utf8_lossy(&text)))
    }

    /// Calls `take` once the first bytes of a backup have arrived. restic fails if the data does not match its checksums.
    pub(super) async fn read(
        &self,
        backup: &Backup,
        take: impl AsyncFnOnce(Download<'_>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (stop, is_complete, (mut pipe, data)) = (self.stop.child_token(), Cell::new(false), io::duplex(BUFFER));
        let restic = async {
            let ended = self.read_file(&backup.id, DUMP_FILE, &mut pipe, &stop).await;
            is_complete.set(ended.is_ok());
            drop(pipe);
            ended
        };
        let reader = async {
            let (_ends_restic, mut data) = (stop.drop_guard_ref(), BufReader::with_capacity(BUFFER, data));
            if data.fill_buf().await?.is_empty() {
                return Err(format!("{backup} is empty").into());
            }
            take(Download { data, is_complete: &is_complete }).await
        };
        match tokio::join!(restic, reader) {
            (Ok(()) | Err(ResticError { problem: Problem::Stopped, .. }), taken) => taken,
            (Err(error), _) => Err(error.into()),
        }
    }

    /// The lock keeps a prune from moving the data meanwhile. Credentials that can only read get the file without it.
    async fn read_file(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), ResticError> {
        if !self.is_read_only.get() {
            match locking(&["dump", "--quiet", id, file], to, stop).await {
                Err(ResticError { problem: Problem::ReadOnly, .. }) => self.is_read_only.set(true),
                ended => return ended,
            }
            say!(
                "Warning: the repository cannot be locked, so it is read without a lock. A prune at the same time could end that."
            );
        }
        process::run(&["dump", "--quiet", "--no-lock", id, file], to, stop).await
    }

    /// Deletes backups with their notes, and then the data that no other backup needs.
    pub(super) async fn delete(&self, hosts: &Hosts, backups: &[&Backup]) -> Result<(), Failure> {
        let ids: Vec<&str> =
            backups.iter().flat_map(|backup| backup.notes.iter().chain([&backup.id])).map(String::as_str).collect();
        for some in ids.chunks(1000) {
            locking(&[&["forget", "--quiet"], some].concat(), &mut io::sink(), &self.stop).await?;
        }
        // Before 0.19, restic succeeds even if it could not delete a snapshot. With `--prune`, it would then delete that snapshot's data.
        if let Some(left) = self.snapshots(hosts).await?.iter().find(|snapshot| ids.contains(&snapshot.id.as_str())) {
            return Err(format!("restic could not delete snapshot {:.8}: the repository may be append-only", left.id).into());
        }
        Ok(locking(&["prune", "--quiet"], &mut io::sink(), &self.stop).await?)
    }

    /// Checks that the repository has every file that a backup needs.
    ///
    /// The first try takes no lock, so it holds up nobody and waits for nobody. A prune at the same time can make it fail, so only
    /// a second try with a lock counts as a failure.
    pub(super) async fn check(&self) -> Result<(), Failure> {
        if process::run(&["check", "--quiet", "--no-lock"], &mut io::sink(), &self.stop).await.is_ok() {
            return Ok(());
        }
        Ok(locking(&["check", "--quiet"], &mut io::sink(), &self.stop).await?)
    }
}

fn snapshot_id(output: &[u8]) -> Result<String, Failure> {
    let events = output.split(|byte| *byte == b'\n').flat_map(serde_json::from_slice::<Value>);
    let id = events.map(|event| text(&event, "/snapshot_id").to_owned()).rfind(|id| !id.is_empty());
    id.ok_or_else(|| "restic has succeeded, but has named no snapshot".into())
}

/// Runs a command that needs a lock. While it waits, it removes the locks that killed processes have left, as soon as they are stale.
async fn locking(
    arguments: &[&str],
    output: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<(), ResticError> {
    let (began, mut tries) = (Instant::now(), 0);
    loop {
        match process::run(arguments, output, stop).await {
            Err(error) if error.problem == Problem::Locked && began.elapsed() < LOCKED => {
                tries += 1;
                if tries == 2 {
                    say!(
                        "Waiting for the repository. The lock of a killed process is removed after 30 minutes. {}",
                        error.messages
                    );
                }
                if tries > 1 {
                    stop.run_until_cancelled(sleep(Duration::from_secs(tries).min(LONGEST_PAUSE))).await;
                }
                // If this fails, the next try says whether the lock is still there.
                drop(process::run(&["unlock", "--quiet"], &mut io::sink(), stop).await);
            }
            ended => return ended,
        }
    }
}
