//! Stores the log that is only on the volumes of servers that do not run. `guardian_backup::postgres::rescue` decides.

mod volumes;

use guardian_backup::postgres::rescue::Rescue;
use guardian_backup::postgres::{Entry, Facts, Log, scripts};
use jiff::Timestamp;
use tokio::io::{self, AsyncBufReadExt as _, AsyncReadExt as _, BufReader, DuplexStream};
use tokio::net::UnixStream;
use tokio_util::io::{InspectReader, InspectWriter};
use tokio_util::sync::CancellationToken;
pub(super) use volumes::from_volumes;

use super::BUFFER;
use super::files::{self, Framing};
use super::replay::Shell;
use super::repository::{Repository, send_log};
use crate::ops::backup::step::unless_stopped;
use crate::ops::backup::upload::Upload;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// So many segments are read with one command.
const AT_ONCE: usize = 4;

/// A data directory, and a place in which it can be read.
struct Volume<'a, S> {
    shell: &'a S,
    folder: &'a str,
}

/// Stores the commits that one volume has beyond the archive. Returns the time of the last one, if there are any.
///
/// It fails after storing them if the volume has further log that no replay can reach.
pub(super) async fn from_volume(
    repository: &impl Repository,
    installation: &str,
    shell: &impl Shell,
) -> Result<Option<Timestamp>, Failure> {
    let archive = repository.archive().await?.without_failed_replays();
    let volume = Volume { shell, folder: &archive.present_base(installation).ok_or("the log has no base backup")?.folder };
    let files = unless_stopped(repository.stop(), volume.list()).await?;
    let Some(mut rescue) = archive.rescue(installation, &files) else { return Ok(None) };
    let Rescue { stored, pieces, .. } = rescue.clone();
    let mut reader = InspectWriter::new(io::sink(), |bytes: &[u8]| _ = rescue.read(bytes));
    send_log(repository, (&stored.history, &pieces), Framing::Nothing, &mut reader, repository.stop()).await?;
    unless_stopped(repository.stop(), volume.find_end(&mut rescue)).await?;
    let log = rescue.log().filter(|log| archive.lacks(log));
    if let Some(log) = &log {
        let write = async |sink: &mut UnixStream, stop: &CancellationToken| unless_stopped(stop, volume.copy(log, sink)).await;
        repository.store(&Entry::Rescued(log.clone()), write).await?;
    }
    rescue.require_complete()?;
    Ok(log.map(|log| log.mark.time))
}

impl<S: Shell> Volume<'_, S> {
    async fn list(&self) -> Result<Facts, Failure> {
        let mut text = String::new();
        self.read(&[], async |mut output| output.read_to_string(&mut text).await.map(drop)).await?;
        Ok(Facts(text))
    }

    async fn find_end(&self, rescue: &mut Rescue) -> Result<(), Failure> {
        let mut goes_on = true;
        for names in rescue.names.clone().chunks(AT_ONCE) {
            let search = async |mut output: BufReader<DuplexStream>| {
                while let bytes @ [_, ..] = output.fill_buf().await? {
                    let length = bytes.len();
                    goes_on = rescue.read(bytes);
                    output.consume(length);
                }
                Ok(())
            };
            self.read(names, search).await?;
            if !goes_on {
                break;
            }
        }
        Ok(())
    }

    /// Reads the records again, because a server that has started meanwhile may have recycled a segment.
    async fn copy(&self, log: &Log, to: &mut UnixStream) -> Result<(), Failure> {
        let size = log.history.segment_size;
        let mut reader = log.reader();
        let mut is_whole = true;
        for names in log.names().chunks(AT_ONCE) {
            let pack = async |mut output: BufReader<DuplexStream>| {
                for name in names {
                    files::begin_segment(name, size, to).await?;
                    // A last segment that was cut off is filled up with zeros.
                    let segment = (&mut output).chain(io::repeat(0)).take(size);
                    let mut checked =
                        InspectReader::new(segment, |bytes: &[u8]| is_whole &= reader.read(bytes, &mut drop).is_ok());
                    io::copy(&mut checked, to).await?;
                }
                Ok(())
            };
            self.read(names, pack).await?;
        }
        if !is_whole {
            return Err("the log on the volume has changed while it was read".into());
        }
        Ok(files::finish_log(&log.mark.lineage, to).await?)
    }

    /// Runs the script with these names, and gives its output to `take`.
    async fn read(
        &self,
        names: &[String],
        take: impl AsyncFnOnce(BufReader<DuplexStream>) -> io::Result<()>,
    ) -> Result<(), Failure> {
        let command = ["sh", "-c", scripts::RESCUE, "sh", self.folder].map(str::to_owned);
        let Upload { stdout, mut stderr, has_succeeded, .. } = self.shell.start([&command, names].concat(), None).await?;
        let mut errors = String::new();
        let (taken, _, has_succeeded) =
            tokio::join!(take(BufReader::with_capacity(BUFFER, stdout)), stderr.read_to_string(&mut errors), has_succeeded);
        match has_succeeded {
            Some(true) => Ok(taken?),
            Some(false) => Err(format!("the log cannot be read: {}", printable(errors.trim())).into()),
            None => Err(format!(
                "the connection to {} has ended, so the end of the log is unknown. Repeat this command",
                self.shell.name()
            )
            .into()),
        }
    }
}
