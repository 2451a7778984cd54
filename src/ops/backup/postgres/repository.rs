//! The archive of one StatefulSet in its repository, and the two ways in which its log is read: as files, and as records.

use guardian_backup::postgres::wal::Record;
use guardian_backup::postgres::{self, Archive, Entry, History, LOG_FILE, Piece, Stretch};
use tokio::io::{self, AsyncBufReadExt as _, AsyncWrite, BufReader};
use tokio::net::UnixStream;
use tokio_util::sync::CancellationToken;

use super::files::{self, Framing};
use super::{BUFFER, Unrestorable};
use crate::ops::backup::damage::Damage;
use crate::ops::backup::restic::{self, Restic};
use crate::plumbing::failure::Failure;

/// The snapshots of one archive.
pub(crate) trait Repository {
    /// Once this is cancelled, each call fails.
    fn stop(&self) -> &CancellationToken;

    async fn archive(&self) -> Result<Archive, Failure>;

    /// Stores what `write` writes, unless it fails. Returns the ID of the snapshot, and the result of `write`.
    async fn store<T>(
        &self,
        entry: &Entry,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, Failure>,
    ) -> Result<(String, T), Failure>;

    /// Writes the file of a snapshot. A writer that fails has to report that itself.
    async fn read(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), Failure>;

    async fn delete(&self, ids: &[String]) -> Result<(), Failure>;
}

/// The archive of `NAMESPACE/SET` in restic.
pub(crate) struct InRestic {
    pub(crate) restic: Restic,
    pub(crate) of: String,
}

impl InRestic {
    pub(crate) fn new(of: String, stop: &CancellationToken) -> Self {
        Self { restic: Restic::new(stop), of }
    }
}

impl Repository for InRestic {
    fn stop(&self) -> &CancellationToken {
        &self.restic.stop
    }

    async fn archive(&self) -> Result<Archive, Failure> {
        self.restic.archive(&self.of).await
    }

    async fn store<T>(
        &self,
        entry: &Entry,
        write: impl AsyncFnOnce(&mut UnixStream, &CancellationToken) -> Result<T, Failure>,
    ) -> Result<(String, T), Failure> {
        self.restic.store_file(&postgres::host(&self.of), entry.tag(), entry.file(), write).await.map_err(blaming_the_archive)
    }

    async fn read(
        &self,
        id: &str,
        file: &str,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
    ) -> Result<(), Failure> {
        self.restic.read_to(id, file, to, stop).await.map_err(blaming_the_archive)
    }

    async fn delete(&self, ids: &[String]) -> Result<(), Failure> {
        if ids.is_empty() {
            return Ok(());
        }
        self.restic.forget(&[&postgres::host(&self.of)], &Vec::from_iter(ids.iter().map(String::as_str))).await
    }
}

fn blaming_the_archive(error: Failure) -> Failure {
    if restic::is_damage(&error) { Damage::InArchive(error.to_string()).into() } else { error }
}

/// Writes segments in their order. If a merge has replaced a snapshot meanwhile, it reads the rest from the new ones.
pub(super) async fn send_log(
    repository: &impl Repository,
    (history, pieces): (&History, &[Piece]),
    framing: Framing,
    to: &mut (impl AsyncWrite + Unpin),
    stop: &CancellationToken,
) -> Result<(), Failure> {
    let (mut pieces, mut next) = (pieces.to_vec(), 0);
    while let Some(rest @ [Piece { id, names, .. }, ..]) = pieces.get(next..) {
        let ((mut sink, tar), mut has_begun) = (io::duplex(BUFFER), false);
        let read = async move { repository.read(id, LOG_FILE, &mut sink, stop).await };
        let select = async {
            let mut tar = BufReader::with_capacity(BUFFER, tar);
            has_begun = !tar.fill_buf().await?.is_empty();
            files::select(&mut tar, names, framing, &mut *to).await
        };
        let (read, selected) = tokio::join!(read, select);
        if read.is_err() && !has_begun && !stop.is_cancelled() {
            let now = repository.archive().await?.with_rescued_logs().relocate(history, rest);
            if let Some(moved) = now.filter(|now| now.first() != rest.first()) {
                (pieces, next) = (moved, 0);
                continue;
            }
        }
        read?;
        selected.map_err(|error| {
            let message = format!("cannot pass on the log in snapshot {id:.8}: {error}");
            if error.kind() == io::ErrorKind::InvalidData { Unrestorable(message).into() } else { Failure::from(message) }
        })?;
        next += 1;
    }
    Ok(())
}

/// Passes on the records of some log until `take` has a result. Returns that, or `None` at the end of the log.
pub(super) async fn find_in_log<T>(
    repository: &impl Repository,
    log: &Stretch,
    mut take: impl FnMut(Record) -> Option<T>,
) -> Result<Option<T>, Failure> {
    let ((mut sink, segments), stop) = (io::duplex(BUFFER), &repository.stop().child_token());
    let send = async move { send_log(repository, (&log.history, &log.pieces), Framing::Nothing, &mut sink, stop).await };
    let search = async {
        let (_ends_the_sender, mut segments) = (stop.drop_guard_ref(), BufReader::with_capacity(BUFFER, segments));
        let (mut reader, mut found) = (log.reader(), None);
        while found.is_none()
            && let bytes @ [_, ..] = segments.fill_buf().await?
        {
            let (length, read) = (bytes.len(), reader.read(bytes, &mut |record| found = found.take().or_else(|| take(record))));
            read.or_else(|why| found.as_ref().map(drop).ok_or(Unrestorable(why)))?;
            segments.consume(length);
        }
        Ok::<_, Failure>(found)
    };
    match tokio::join!(send, search) {
        (sent, Ok(None)) => sent.map(|()| None),
        (_, found) => found,
    }
}
