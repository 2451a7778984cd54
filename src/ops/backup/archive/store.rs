//! Stores the write-ahead log and base backups.

use guardian_core::backup::archive::{self, Archive, BASE_FILE, Base, Entry, LOG_FILE, Log, Merge, Piece, Position};
use guardian_core::backup::steps::{self, BASE, LOG};
use guardian_core::backup::stored::NOTE_FILE;
use guardian_core::quantity::counted;
use guardian_core::reason;
use tokio::io::{self, AsyncWrite, AsyncWriteExt as _, BufReader, BufWriter};

use super::files::{self, Framing};
use super::server::{self, Primary};
use crate::ops::backup::restic::Restic;
use crate::ops::backup::step::{self, Settings, unless_stopped};
use crate::ops::failure::Failure;
use crate::ops::now;
use crate::ops::runner::Runner;
use crate::ops::set::Set;

const BUFFER: usize = 256 << 10;

/// Stores the log that the repository lacks, and records the window. It fails unless that window has grown.
pub(crate) async fn log(set: &Set, settings: &Settings) -> Result<String, Failure> {
    let (began, mut window) = (now(), None);
    let ended = step::interruptible(LOG, settings.timeout, async |stop| {
        let runner = Runner::of(set.clone()).await?;
        unless_stopped(stop, server::keep_log(&runner)).await?;
        let (archive, log) = Archiver { runner: &runner, restic: &Restic::new(stop) }.log().await?;
        window = Some(archive.last_window(set.uid()));
        let grown = archive.growing_window(set.uid()).map_err(|why| format!("the log is stored, but {why}"))?;
        Ok(format!("stored {}: the database can be restored {grown}", counted(log.names().len(), "segment")))
    });
    let ended = ended.await;
    let record = step::record(LOG, reason::Start::Scheduled, &ended);
    let recorded = set.note(|ledger| {
        settings.schedules.iter().for_each(|(step, at)| ledger.state.expect_step(step, at, steps::generation(), began));
        ledger.end_log(began, window.clone(), &record);
    });
    recorded.await.and(ended)
}

/// Makes a base backup, unless `schedule` says that none is due. Then it merges the log of finished days.
pub(crate) async fn base(set: &Set, settings: &Settings, schedule: Option<&str>) -> Result<String, Failure> {
    if let Some(schedule) = schedule
        && !Restic::default().archive(&set.full_name()).await?.is_base_due(set.uid(), schedule, now())
    {
        return Ok("no base backup is due".to_owned());
    }
    let made = settings.run(set, BASE, async |stop| {
        let (runner, restic) = (Runner::of(set.clone()).await?, Restic::new(stop));
        let archiver = Archiver { runner: &runner, restic: &restic };
        let archive = archiver.base().await?;
        let window = archive.growing_window(set.uid()).map_err(|why| format!("the base backup is useless, because {why}"))?;
        set.note(|ledger| ledger.state.restorable = Some(window.clone())).await?;
        let merged = archiver.merge(&archive.merges(set.uid(), now())).await;
        merged.map_err(|error| format!("the base backup is stored, but the log of earlier days was not merged: {error}"))?;
        Ok(format!("stored a base backup: the database can be restored {window}"))
    });
    made.await
}

/// Stores the files of one StatefulSet, and records nothing.
pub(crate) struct Archiver<'a> {
    pub(crate) runner: &'a Runner,
    pub(crate) restic: &'a Restic,
}

impl Archiver<'_> {
    /// Returns the archive, and the log that is new in it.
    pub(crate) async fn log(&self) -> Result<(Archive, Log), Failure> {
        let set = &self.runner.set;
        // While the repository does not answer, no segment is closed, so that the kept log lasts longer.
        let mut archive = self.restic.archive(&set.full_name()).await?;
        let primary = Primary::find(self.runner).await?;
        let log = archive.next_log(set.uid(), Position::read(&unless_stopped(&self.restic.stop, primary.mark()).await?)?);
        let (host, tag) = (self.host(), Entry::Log(log.clone()).tag());
        let stored = self.restic.store_file(&host, tag, LOG_FILE, async |sink, stop| {
            primary.copy_log((log.name_ranges(), log.names().len()), sink, stop).await
        });
        archive.add(stored.await?.0, log.clone());
        Ok((archive, log))
    }

    /// Stores the log before and after the files, so that the archive has all that their recovery needs.
    pub(crate) async fn base(&self) -> Result<Archive, Failure> {
        let (set, host) = (&self.runner.set, self.host());
        unless_stopped(&self.restic.stop, server::keep_log(self.runner)).await?;
        let (history, primary) = (self.log().await?.1.history, Primary::find(self.runner).await?);
        let tag = Entry::Files { installation: set.uid().to_owned() }.tag();
        let stored = self.restic.store_file(&host, tag, BASE_FILE, async |sink, stop| {
            primary.copy_base(&mut BufWriter::with_capacity(BUFFER, sink), stop).await
        });
        let (id, facts) = stored.await?;
        let tree = self.restic.archive(&set.full_name()).await?.tree_of(&id).cloned();
        let base = Base::read(&facts, history, tree.ok_or("the repository does not list the base backup: run `restic check`")?)?;
        let describe = async |sink: &mut tokio::net::UnixStream, _: &_| Ok(sink.write_all(facts.0.as_bytes()).await?);
        self.restic.store_file(&host, Entry::Base(base).tag(), NOTE_FILE, describe).await?;
        Ok(self.log().await?.0)
    }

    /// Each snapshot is deleted only after the one that replaces it is stored.
    async fn merge(&self, merges: &[Merge]) -> Result<(), Failure> {
        let host = self.host();
        for Merge { log, pieces, .. } in merges {
            let stored = self.restic.store_file(&host, Entry::Log(log.clone()).tag(), LOG_FILE, async |sink, stop| {
                send_log(&self.restic.until(stop), pieces, Framing::Tar, sink).await?;
                Ok(files::finish(sink).await?)
            });
            stored.await?;
        }
        let replaced: Vec<&str> = merges.iter().flat_map(|merge| &merge.replaced).map(String::as_str).collect();
        if replaced.is_empty() { Ok(()) } else { self.restic.forget(&[&host], &replaced).await }
    }

    fn host(&self) -> String {
        archive::host(&self.runner.set.full_name())
    }
}

/// Reads segments from the repository, and writes them in their order.
pub(super) async fn send_log(
    restic: &Restic,
    pieces: &[Piece],
    framing: Framing,
    to: &mut (impl AsyncWrite + Unpin),
) -> Result<(), Failure> {
    for Piece { id, names } in pieces {
        let (mut sink, tar) = io::duplex(BUFFER);
        let read = async move { restic.read_to(id, LOG_FILE, &mut sink).await };
        let select = async { files::select(&mut BufReader::with_capacity(BUFFER, tar), names, framing, &mut *to).await };
        let (read, selected) = tokio::join!(read, select);
        read?;
        selected.map_err(|error| format!("cannot pass on the log in snapshot {id:.8}: {error}"))?;
    }
    Ok(())
}
