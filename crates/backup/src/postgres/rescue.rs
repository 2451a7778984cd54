//! What is saved from the volume of a server that does not run, and when that counts.
//!
//! No server can say where the log ends, so the records are read, from the last stored segment on. If that is open, the volume has to
//! have the bytes of its tail. If it is closed, the volume's next record has to name its last one. The rescued log ends with the last commit.

mod pod;

use std::collections::BTreeSet;

pub use pod::{as_reader, pod_name};

use super::chain::{Archive, Chain};
use super::entry::{Base, Log, Mark, Tail};
use super::facts::Facts;
use super::recovery::Piece;
use super::replayable::obstacle;
use super::timeline::Lineage;
use super::transactions::whole_id;
use super::wal::{Event, Reader, position_text};

/// The smallest page with which PostgreSQL can be built.
const SMALLEST_PAGE: usize = 1024;

/// The search for the end of the log on one volume.
#[derive(Clone, Debug)]
pub struct Rescue {
    /// The last stored log that the volume can continue.
    pub stored: Log,
    /// Where its last segment is, if that is closed. It has to be read first.
    pub pieces: Vec<Piece>,
    /// The files on the volume that may follow it. The last ones can be prepared for later.
    pub names: Vec<String>,
    reader: Reader,
    /// The last commit so far.
    mark: Mark,
    has_ended: bool,
    /// The position of the next byte.
    position: u64,
    /// The bytes since the last multiple of [`SMALLEST_PAGE`].
    piece: Vec<u8>,
    /// The bytes that the volume has in the place of the stored tail.
    tail: Vec<u8>,
    /// The position of the last page that the server is known to have written.
    written: u64,
}

impl Archive {
    /// The newest base backup that leads to the last log of an installation.
    #[must_use]
    pub fn present_base(&self, installation: &str) -> Option<&Base> {
        let (chain, log) = self.present(installation)?;
        chain.bases_for(log).next_back()
    }

    /// Begins the search on a volume with these files, unless it has no log, or that of another timeline.
    #[must_use]
    pub fn rescue(&self, installation: &str, volume: &Facts) -> Option<Rescue> {
        let (chain, newest) = self.present(installation)?;
        let size = newest.history.segment_size;
        let lineage = Lineage::read(volume.get("timeline").ok()?, volume.all("history"));
        // The last writes of a former primary were abandoned by the failover.
        if lineage.timeline < newest.mark.lineage.timeline {
            return None;
        }
        let stored = chain.logs.iter().map(|(_, log)| log).rfind(|log| log.mark.is_within(&lineage, size))?.clone();
        let files = BTreeSet::from_iter(volume.all("file"));
        let following = (stored.end() / size..).map(|number| lineage.segment(number, size).name(size));
        let names = Vec::from_iter(following.take_while(|name| files.contains(name.as_str())));
        let written = |line: &str| {
            let (name, position) = line.split_once(' ')?;
            position.parse::<u64>().ok().filter(|position| lineage.segment(position / size, size).name(size) == name)
        };
        Some(Rescue {
            pieces: chain.pieces(stored.segments().last().filter(|_| stored.mark.is_closed()), stored.end())?,
            names,
            reader: Reader::new(stored.mark.segment, size).with_checksums(),
            position: stored.mark.segment * size,
            piece: Vec::new(),
            tail: Vec::new(),
            written: volume.all("begins").filter_map(written).max().unwrap_or_default(),
            mark: Mark { lineage, is_open: false, tail: None, ..stored.mark.clone() },
            stored,
            has_ended: false,
        })
    }

    /// Whether a rescued log goes further than all stored ones. A newer timeline does, even if a former primary has written later.
    #[must_use]
    pub fn lacks(&self, new: &Log) -> bool {
        let progress = |log: &Log| (log.mark.lineage.timeline, log.mark.time);
        let mut stored = self.chains.get(&new.history).into_iter().flat_map(|chain| chain.logs.iter().chain(&chain.rescued));
        stored.all(|(_, log)| progress(log) < progress(new))
    }

    /// The archive for a restore. It also has each rescued log that no later one has overtaken.
    #[must_use]
    pub fn with_rescued_logs(mut self) -> Self {
        let counting = Vec::from_iter(self.chains.values_mut().flat_map(Chain::take_rescued));
        counting.into_iter().for_each(|(id, log)| self.add(id, log));
        self
    }
}

impl Chain {
    fn take_rescued(&mut self) -> Vec<(String, Log)> {
        let rescued = std::mem::take(&mut self.rescued);
        let is_overtaken = |own: &Log| {
            let open = own.segments().last();
            let mut later = self.logs.iter().chain(&rescued).map(|(_, log)| log).filter(|log| log.mark.time > own.mark.time);
            later.any(|log| Some(log.mark.lineage.segment(own.mark.segment, own.history.segment_size)) == open)
        };
        let is_abandoned = |own: &Mark| {
            rescued.iter().any(|(_, log)| log.mark.lineage.timeline > own.lineage.timeline && log.mark.time <= own.time)
        };
        rescued.iter().filter(|(_, log)| !is_overtaken(log) && !is_abandoned(&log.mark)).cloned().collect()
    }
}

impl Rescue {
    /// Takes the next bytes of the stored segment, and then of the files. Returns whether the log may go on.
    pub fn read(&mut self, mut bytes: &[u8]) -> bool {
        while !bytes.is_empty() {
            let (part, later) = bytes.split_at(bytes.len().min(SMALLEST_PAGE - self.piece.len()));
            self.piece.extend_from_slice(part);
            bytes = later;
            if self.piece.len() == SMALLEST_PAGE {
                self.read_piece();
                self.position += SMALLEST_PAGE as u64;
                self.piece.clear();
            }
        }
        !self.has_ended
    }

    /// Collects the bytes in the place of an open segment's tail. Returns whether they are complete with this piece, and differ.
    fn contradicts_tail(&mut self) -> bool {
        let Some(tail) = self.stored.mark.tail.as_ref().filter(|_| self.stored.mark.is_open) else { return false };
        let end = self.stored.end();
        let place = end - tail.end.min(Tail::LENGTH)..end;
        let next = self.position + SMALLEST_PAGE as u64;
        if next <= place.start || self.position >= end {
            return false;
        }
        self.tail.extend((self.position..).zip(&self.piece).filter(|(at, _)| place.contains(at)).map(|(_, byte)| byte));
        next >= end && !tail.has(&self.tail)
    }

    fn read_piece(&mut self) {
        self.has_ended = self.has_ended || self.contradicts_tail();
        if self.has_ended {
            if self.piece.get(8..16) == Some(&self.position.to_le_bytes()) {
                self.written = self.written.max(self.position);
            }
            return;
        }
        let stored_end = self.stored.end();
        let read = self.reader.read(&self.piece, &mut |record| {
            if record.position < stored_end {
                return;
            }
            self.has_ended |= obstacle(&record).is_some();
            if let Event::Committed(commit) = record.event
                && !self.has_ended
            {
                self.mark.time = self.mark.time.max(commit.time);
                self.mark.after = self.mark.after.max(whole_id(commit.id, self.mark.after));
                self.mark.segment = self.position / self.stored.history.segment_size;
                self.mark.last = Some(record.position);
            }
        });
        self.has_ended |= read.is_err();
    }

    /// What has to be stored, if the volume has a commit after the stored log.
    #[must_use]
    pub fn log(&self) -> Option<Log> {
        let Self { stored, mark, .. } = self;
        let size = stored.history.segment_size;
        let segments = (stored.end() / size..=mark.segment).map(|number| mark.lineage.segment(number, size));
        mark.last.is_some().then(|| Log { needs: stored.needs, ..Log::of(stored.history.clone(), segments, mark.clone()) })
    }

    /// Checks that the reading has reached the end of what the server has written.
    ///
    /// # Errors
    /// With the position at which a part is missing, is damaged, or cannot be replayed.
    pub fn require_complete(&self) -> Result<(), String> {
        let end = self.reader.position();
        if self.written > end {
            return Err(format!("it has a gap or damage at {}, and no replay can reach the log after that", position_text(end)));
        }
        Ok(())
    }
}
