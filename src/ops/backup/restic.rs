//! Calls restic, which finds its repository, password and credentials in the environment.
//!
//! | module | what |
//! |---|---|
//! | `compression` | the level at which new data is compressed |
//! | `findings` | the check of the repository, and what is stored about damage |
//! | `process` | one process of restic: its messages, and how it is ended without leaving a lock |
//! | `relay` | the way by which data reaches `restic backup` |

mod compression;
mod findings;
mod process;
pub(crate) mod relay;

use std::cell::Cell;
use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use guardian_backup::damage::{self, Finding};
use guardian_backup::inventory::Inventory;
use guardian_backup::postgres::{self, Archive};
use guardian_backup::repository::Omission;
use guardian_backup::stored::{
    self, Backup, CLUSTER_VARIABLE, DUMP_FILE, Hosts, NOTE_FILE, Note, SOURCE_VARIABLE, Snapshot, Source,
};
use process::{Problem, ResticError};
use relay::Relay;
use serde_json::Value;
use tokio::io::{self, AsyncBufReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, DuplexStream};
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::no_dump::NoDump;
use crate::plumbing::failure::Failure;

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
    /// Whether the repository is known to be damaged, or `None` before the first listing.
    is_damaged: Cell<Option<bool>>,
    /// Whether a file could not be read, for whatever reason.
    pub(super) has_failed_to_read: Cell<bool>,
    /// Whether a list of snapshots has lacked one that could not be read.
    pub(crate) has_left_out_snapshot: Cell<bool>,
    /// A temporary repository on this machine, in place of the one that the environment names.
    local: Option<PathBuf>,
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

    /// Creates a temporary repository in this directory.
    pub(crate) async fn create(directory: &Path) -> Result<Self, Failure> {
        let restic = Self { local: Some(directory.to_owned()), ..Self::default() };
        restic.run(&["init", "--quiet"], &mut io::sink(), &restic.stop).await?;
        Ok(restic)
    }

    /// Creates the repository that the environment names, unless it exists. Returns whether it is new.
    pub(crate) async fn init(&self) -> Result<bool, Failure> {
        match self.run(&["cat", "config", "--no-lock"], &mut io::sink(), &self.stop).await {
            Ok(()) => return Ok(false),
            Err(ResticError { problem: Problem::NoRepository, .. }) => {}
            // restic reports a missing bucket as an ordinary failure. It never creates a repository over another one.
            Err(error) => say!("The repository cannot be opened: {error}"),
        }
        self.run(&["init", "--quiet"], &mut io::sink(), &self.stop).await?;
        Ok(true)
    }

    /// The backups of a StatefulSet, oldest first.
    pub(crate) async fn list(&self, hosts: &Hosts) -> Result<Vec<Backup>, Failure> {
        Ok(stored::backups(&self.snapshots(&hosts.all()).await?, hosts))
    }

    /// The base backups and the log of `NAMESPACE/SET`.
    pub(crate) async fn archive(&self, set: &str) -> Result<Archive, Failure> {
        Ok(Archive::of(&self.snapshots(&[&postgres::host(set)]).await?))
    }

    /// The bytes of a snapshot in the archive of `NAMESPACE/SET`, or 0 if restic has not recorded them.
    pub(crate) async fn size(&self, set: &str, id: &str) -> Result<u64, Failure> {
        Ok(self.snapshots(&[&postgres::host(set)]).await?.iter().find(|snapshot| snapshot.id == id).map_or(0, Snapshot::bytes))
    }

    /// The snapshots of these hosts and the findings about damage, or all snapshots if there is no host.
    pub(crate) async fn snapshots(&self, hosts: &[&str]) -> Result<Vec<Snapshot>, Failure> {
        let mut output = Vec::new();
        let mut arguments = vec!["snapshots", "--no-lock", "--json"];
        let of_findings = hosts.first().map(|_| &damage::HOST);
        arguments.extend(hosts.iter().chain(of_findings).flat_map(|host| ["--host", host]));
        // If a snapshot was replaced during the listing, both it and its successor are missing. A damaged one is missing each time.
        for is_last in [false, false, true] {
            output.clear();
            match self.run(&arguments, &mut output, &self.stop).await {
                Err(error) if error.problem != Problem::Omitted(Omission::One) => return Err(error.into()),
                Err(error) if is_last => {
                    self.has_left_out_snapshot.set(true);
                    say!("Warning: a snapshot is left out. Run `restic check`. {}", error.messages);
                }
                Err(_) => {}
                Ok(()) => break,
            }
        }
        let mut all: Vec<Snapshot> =
            serde_json::from_slice(&output).map_err(|error| format!("cannot read the output of `restic snapshots`: {error}"))?;
        self.is_damaged.set(self.is_damaged.get().max(Some(damage::mark(&mut all))));
        if let Some(source) = source() {
            // Damage concerns all sources.
            all.retain(|snapshot| damage::is_finding(snapshot) || source.sees(snapshot));
        }
        Ok(all)
    }

    /// Stores what `write` writes as one file, unless it fails. Returns the ID of the snapshot, and the result of `write`.
    pub(super) async fn store<T>(
        &self,
        host: &str,
        tags: &[String],
        file: &str,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, NoDump>,
    ) -> Result<(String, T), NoDump> {
        if !self.knows_damage().await? {
            return Box::pin(self.upload(host, tags, file, write)).await;
        }
        Box::pin(self.require_finding()).await?;
        let (id, value) = Box::pin(self.upload(host, &[tags, &[damage::UNREAD.to_owned()]].concat(), file, write)).await?;
        Box::pin(self.read_back(&id, file)).await?;
        Ok((id, value))
    }

    async fn upload<T>(
        &self,
        host: &str,
        tags: &[String],
        file: &str,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, NoDump>,
    ) -> Result<(String, T), NoDump> {
        let (relay, stop, mut output) = (Relay::new()?, self.stop.child_token(), Vec::new());
        let tags = Vec::from_iter(tags.iter().cloned().chain(source().iter().flat_map(Source::tags))).join(",");
        let command = relay.command()?;
        let flags = ["backup", "--quiet", "--json", "--force", "--host", host, "--tag", &tags, "--stdin-filename", file];
        let flags = flags.into_iter().chain(compression::flag().await).chain(["--stdin-from-command", "--"]);
        let arguments: Vec<&str> = flags.chain(command.iter().map(String::as_str)).collect();
        let restic = async {
            let _ends_the_writer = stop.drop_guard_ref();
            self.locking(&arguments, &mut output, &stop).await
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

    /// Like [`Self::store`], for data that only one pod can give.
    pub(super) async fn store_file<T>(
        &self,
        host: &str,
        tag: String,
        file: &str,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, Failure>,
    ) -> Result<(String, T), Failure> {
        let stored = self.store(host, &[tag], file, async |sink, stop| Ok(write(sink, stop).await?)).await;
        stored.map_err(NoDump::into_failure)
    }

    /// Stores a note about a backup.
    pub(super) async fn note(&self, hosts: &Hosts, backup: &Backup, note: Note, text: &str) -> Result<(), Failure> {
        let tags = note.tags(backup).join(",");
        self.store_file(&hosts.notes, tags, NOTE_FILE, async |sink, _| Ok(sink.write_all(text.as_bytes()).await?)).await.map(drop)
    }

    /// Writes the file of a snapshot. A writer that fails ends restic, and has to report that itself.
    pub(super) async fn read_to(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        match self.read_file(id, file, to, stop).await {
            Err(error) if error.problem != Problem::Stopped || stop.is_cancelled() => Err(error.into()),
            _ => Ok(()),
        }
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
        if backup.is_damaged || backup.earlier_id.is_some() {
            Box::pin(self.require_whole(backup)).await?;
        }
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

    async fn read_file(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), ResticError> {
        let ended = self.download(id, file, to, stop).await;
        if ended.as_ref().is_err_and(|error| error.problem != Problem::Stopped) {
            self.has_failed_to_read.set(true);
        }
        Box::pin(self.record_if_damaged(&ended, Finding::Damaged(id))).await;
        ended
    }

    /// The lock keeps a prune from moving the data meanwhile. Credentials that can only read get the file without it.
    async fn download(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), ResticError> {
        if !self.is_read_only.get() {
            match self.locking(&["dump", "--quiet", id, file], to, stop).await {
                Err(ResticError { problem: Problem::ReadOnly, .. }) => self.is_read_only.set(true),
                ended => return ended,
            }
            say!(
                "Warning: the repository cannot be locked, so it is read without a lock. A prune at the same time could end that."
            );
        }
        self.run(&["dump", "--quiet", "--no-lock", id, file], to, stop).await
    }

    /// Deletes backups with their notes, and then the data that no other backup needs.
    pub(super) async fn delete(&self, hosts: &Hosts, backups: &[&Backup]) -> Result<(), Failure> {
        let ids: Vec<&str> =
            backups.iter().flat_map(|backup| backup.notes.iter().chain([&backup.id])).map(String::as_str).collect();
        self.forget(&hosts.all(), &ids).await
    }

    /// Deletes snapshots of these hosts, and then the data that no other snapshot needs.
    pub(super) async fn forget(&self, hosts: &[&str], ids: &[&str]) -> Result<(), Failure> {
        for some in ids.chunks(1000) {
            self.locking(&[&["forget", "--quiet"], some].concat(), &mut io::sink(), &self.stop).await?;
        }
        // Before 0.19, restic succeeds even if it could not delete a snapshot. With `--prune`, it would then delete that snapshot's data.
        if let Some(left) = self.snapshots(hosts).await?.iter().find(|snapshot| ids.contains(&snapshot.id.as_str())) {
            return Err(format!("restic could not delete snapshot {:.8}: the repository may be append-only", left.id).into());
        }
        Ok(self.locking(&["prune", "--quiet"], &mut io::sink(), &self.stop).await?)
    }

    /// Runs a command that needs a lock. While it waits, it removes the locks that killed processes have left, as soon as they are stale.
    async fn locking(
        &self,
        arguments: &[&str],
        output: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), ResticError> {
        let (began, mut tries) = (Instant::now(), 0);
        loop {
            match self.run(arguments, output, stop).await {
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
                    drop(self.run(&["unlock", "--quiet"], &mut io::sink(), stop).await);
                }
                ended => return ended,
            }
        }
    }

    async fn run(
        &self,
        arguments: &[&str],
        output: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), ResticError> {
        process::run(self.local.as_deref(), arguments, output, stop).await
    }
}

/// The source that the definition of the repository has given this Job.
pub(crate) fn source() -> Option<Source> {
    Some(Source { name: env::var(SOURCE_VARIABLE).ok()?, cluster: env::var(CLUSTER_VARIABLE).unwrap_or_default() })
}

/// Whether this is a failure of restic.
pub(super) fn has_caused(error: &Failure) -> bool {
    error.cause::<ResticError>().is_some()
}

/// Whether restic has failed because stored data is missing or wrong.
pub(super) fn is_damage(error: &Failure) -> bool {
    error.cause().is_some_and(|error: &ResticError| error.problem == Problem::Damaged)
}

fn snapshot_id(output: &[u8]) -> Result<String, Failure> {
    let events = output.split(|byte| *byte == b'\n').flat_map(serde_json::from_slice::<Value>);
    let id = events.filter_map(|event| event.get("snapshot_id")?.as_str().map(str::to_owned)).rfind(|id| !id.is_empty());
    id.ok_or_else(|| "restic has succeeded, but has named no snapshot".into())
}
