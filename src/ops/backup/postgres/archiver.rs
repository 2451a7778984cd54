//! Stores the write-ahead log and base backups of one server, and records nothing in the ledger.

use guardian_backup::postgres::{Archive, Base, Entry, Facts, Log, Merge, Position, replayable};
use tokio::io::{self, AsyncWrite, AsyncWriteExt as _, BufReader, BufWriter};
use tokio::net::UnixStream;
use tokio_util::sync::CancellationToken;

use super::files::{self, Framing};
use super::repository::{Repository, send_log};
use super::server::{Server, Step};
use super::{BUFFER, Unrestorable};
use crate::ops::backup::step::unless_stopped;
use crate::plumbing::failure::Failure;

/// A primary, and the archive of its StatefulSet.
pub(crate) struct Archiver<'a, R, S> {
    pub(crate) repository: &'a R,
    pub(crate) primary: S,
    /// The UID of the StatefulSet.
    pub(crate) installation: &'a str,
    /// The size of its largest PVC.
    pub(crate) volume: u64,
    /// The image of its server.
    pub(crate) image: &'a str,
}

impl<R: Repository, S: Server> Archiver<'_, R, S> {
    /// Adds the log that `archive` lacks, and returns it. If no replay could pass that, the log goes on after a gap. Only this case closes
    /// a segment, because each later run would meet the same record in it.
    pub(crate) async fn log(&self, archive: &mut Archive) -> Result<Log, Failure> {
        let stored = self.store_log(archive, self.mark(archive).await?).await;
        let Some(why) = stored.as_ref().err().and_then(Unrestorable::reason_for) else { return stored };
        unless_stopped(self.repository.stop(), self.primary.ask(Step::new("close_segment"))).await?;
        self.store_log(archive, self.mark(archive).await?.after_gap(why.to_owned())).await
    }

    /// Stores the log before and after the files, so that the archive has all that their recovery needs.
    pub(crate) async fn base(&self, archive: Archive) -> Result<Archive, Failure> {
        self.files(archive).await?;
        let mut archive = self.repository.archive().await?;
        self.log(&mut archive).await?;
        Ok(archive)
    }

    /// Stores the log, and then the files. They can be restored once the log after them is stored too.
    pub(super) async fn files(&self, mut archive: Archive) -> Result<(), Failure> {
        let history = self.log(&mut archive).await?.history;
        let catalogue = unless_stopped(self.repository.stop(), self.primary.ask(Step::new("catalogue"))).await;
        let catalogue = catalogue.inspect_err(|error| say!("Warning: the names of the tables are not stored: {error}")).ok();
        let files = Entry::Files { installation: self.installation.to_owned() };
        let stored = self.repository.store(&files, async |sink, stop| {
            let mut sink = BufWriter::with_capacity(BUFFER, sink);
            let copied = self.copy(Step::new("copy_base"), &mut sink, stop, |_| Ok(())).await?;
            files::finish(&mut sink).await?;
            Ok(copied)
        });
        let (id, (_, facts)) = stored.await?;
        let tree = self.repository.archive().await?.tree_of(&id).cloned();
        let base = Base::read(&facts, history, tree.ok_or("the repository does not list the base backup: run `restic check`")?)?;
        let description = format!("{}\n{}", facts.0, catalogue.map(|catalogue| catalogue.0).unwrap_or_default());
        let describe = async |sink: &mut UnixStream, _: &_| Ok(sink.write_all(description.as_bytes()).await?);
        self.repository.store(&Entry::Base(Base { image: self.image.to_owned(), ..base }), describe).await.map(drop)
    }

    /// Commits the transactions of a mark, and says where the server is.
    async fn mark(&self, archive: &Archive) -> Result<Position, Failure> {
        let step = Step::new("mark").with("GUARDIAN_TAILS", archive.tails_to_ask_for(self.installation));
        Ok(Position::read(&unless_stopped(self.repository.stop(), self.primary.ask(step)).await?, self.volume)?)
    }

    /// Reads the records on their way, and stores nothing if a replay could not pass one of them.
    async fn store_log(&self, archive: &mut Archive, position: Position) -> Result<Log, Failure> {
        let log = archive.next_log(self.installation, position);
        let (mut reader, mut obstacle) = (log.reader(), None);
        let inspect = |bytes: &[u8]| {
            reader.read(bytes, &mut |record| obstacle = obstacle.or(replayable::obstacle(&record)))?;
            obstacle.map_or(Ok(()), |why| Err(why.to_owned()))
        };
        let write = async |sink: &mut UnixStream, stop: &CancellationToken| {
            let end = (log.end() - log.mark.segment * log.history.segment_size).to_string();
            let step = Step::new("copy_log").with("GUARDIAN_RANGES", log.name_ranges()).with("GUARDIAN_END", end);
            let (copied, _) = self.copy(step, sink, stop, inspect).await?;
            files::finish_log(&log.mark.lineage, sink).await?;
            let is_complete = copied == log.names().len();
            is_complete.then_some(()).ok_or_else(|| "the server has recycled segments of its log before they were stored".into())
        };
        let (id, ()) = self.repository.store(&Entry::Log(log.clone()), write).await?;
        archive.add(id, log.clone());
        Ok(log)
    }

    /// Writes the files that a step sends into a tar archive. Returns their number, and the facts among them. `inspect` gets their data.
    async fn copy(
        &self,
        step: Step,
        to: &mut (impl AsyncWrite + Unpin),
        stop: &CancellationToken,
        mut inspect: impl FnMut(&[u8]) -> Result<(), String>,
    ) -> Result<(usize, Facts), Failure> {
        let ((mut sink, rows), mut refusal) = (io::duplex(BUFFER), None);
        let send = async move { self.primary.stream(step, &mut sink, stop).await };
        let inspect = |bytes: &[u8]| inspect(bytes).map_err(|why| io::Error::other(refusal.insert(why).clone()));
        let convert = async { files::to_tar(&mut BufReader::with_capacity(BUFFER, rows), &mut *to, inspect).await };
        let (sent, converted) = tokio::join!(send, convert);
        refusal.map_or(Ok(()), |why| Err(Unrestorable(why)))?;
        let is_complete = sent?;
        let (count, facts) = converted.map_err(|error| format!("cannot pass on the server's files: {error}"))?;
        if !is_complete {
            return Err("the copy was stopped".into());
        }
        Ok((count, Facts(facts)))
    }
}

/// Merges logs. Each snapshot is deleted only after the one that replaces it is stored.
pub(super) async fn merge(repository: &impl Repository, merges: &[Merge]) -> Result<(), Failure> {
    for Merge { log, pieces, .. } in merges {
        let write = async |sink: &mut UnixStream, stop: &CancellationToken| {
            send_log(repository, (&log.history, pieces), Framing::Tar, sink, stop).await?;
            Ok(files::finish_log(&log.mark.lineage, sink).await?)
        };
        repository.store(&Entry::Log(log.clone()), write).await?;
    }
    repository.delete(&Vec::from_iter(merges.iter().flat_map(|merge| merge.replaced.clone()))).await
}
