//! What the next run has to store. It adds to a history only if the server shows that it has written the stored log.
//!
//! The names of segments prove nothing: a server whose volume was put back to a snapshot writes other records under the same names.
//! So each mark has a digest of the last bytes before it, and the next run asks the server for the digest of the same bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use super::chain::{Archive, Chain};
use super::entry::{History, Log, Mark, Needs, Tail};
use super::facts::Facts;
use super::timeline::{Lineage, Segment};

/// For how many of the last marks the server is asked. After a failover, it may lack the newest ones.
const ASKED: usize = 15;

/// Where a primary is, after it has made a mark.
#[derive(Clone, Debug)]
pub struct Position {
    identity: String,
    segment_size: u64,
    mark: Mark,
    needs: Needs,
    /// The files in its `pg_wal`, including those that it has prepared for later.
    files: BTreeSet<Segment>,
    /// The digests of the bytes before earlier marks, by their [`place`].
    tails: BTreeMap<String, String>,
    /// Why the segments before the mark must not be stored.
    gap: Option<String>,
}

impl Position {
    /// Reads the server's answer. `volume` is the size of the largest PVC of its StatefulSet.
    ///
    /// # Errors
    /// If something is missing, or the server writes a log that cannot be replayed.
    pub fn read(facts: &Facts, volume: u64) -> Result<Self, String> {
        facts.get::<String>("obstacle").ok().map_or(Ok(()), Err)?;
        let segment_size = facts.get::<NonZeroU64>("segment-size")?.get();
        // The position is that at which the next record begins.
        let last_byte = facts.get::<u64>("position")?.saturating_sub(1);
        let mut mark = Mark {
            time: facts.get("time")?,
            before: facts.get("before")?,
            after: facts.get("after")?,
            segment: last_byte / segment_size,
            is_open: true,
            lineage: Lineage::read(facts.get("timeline")?, facts.all("history")),
            tail: None,
            last: None,
        };
        let tail = |line: &str| line.split_once(' ').map(|(place, digest)| (place.to_owned(), digest.to_owned()));
        let (tails, end) = (BTreeMap::from_iter(facts.all("tail").filter_map(tail)), last_byte % segment_size + 1);
        let own_place = place(&mark.lineage, mark.segment, end, segment_size);
        let digest = tails.get(&own_place).ok_or("the server has recycled the segment that it has just written")?;
        mark.tail = Some(Tail { end, digest: digest.clone() });
        let needs = Needs { prepared: facts.get("prepared")?, volume, used: facts.get::<u64>("used").unwrap_or_default() << 20 };
        let files = facts.all("file").filter_map(|name| Segment::parse(name, segment_size)).collect();
        Ok(Self { identity: facts.get("identity")?, segment_size, mark, needs, files, tails, gap: None })
    }

    /// Leaves out the segments before the mark, because no replay could pass them. A missing or incomplete segment is a gap.
    #[must_use]
    pub fn after_gap(self, why: String) -> Self {
        Self { files: BTreeSet::new(), gap: Some(why), ..self }
    }

    fn segment(&self, number: u64) -> Segment {
        self.mark.lineage.segment(number, self.segment_size)
    }

    /// Whether the server is further in the same database, as far as numbers tell.
    fn is_after(&self, earlier: &Log) -> bool {
        let own = &self.mark.lineage;
        let other = &earlier.mark.lineage;
        let is_further = own.timeline > other.timeline || own == other && self.mark.end(self.segment_size) > earlier.end();
        earlier.history.identity == self.identity && earlier.history.segment_size == self.segment_size && is_further
    }

    /// The stored marks that a failover has not abandoned, newest first.
    fn shared_marks<'c>(&self, chain: &'c Chain) -> impl Iterator<Item = &'c Mark> {
        chain.logs.iter().rev().map(|(_, log)| &log.mark).filter(|mark| mark.is_within(&self.mark.lineage, self.segment_size))
    }

    /// Whether what is stored of the segment with this number is what this server has.
    fn has_written(&self, chain: &Chain, number: u64) -> bool {
        let Some((_, Log { mark: last, .. })) = chain.logs.last() else { return false };
        // A standby may have been promoted before it had the last marks. Then the last mark before its timeline has to match.
        let is_promoted = self.mark.lineage.timeline > last.lineage.timeline;
        match self.shared_marks(chain).find(|mark| mark.segment == number || is_promoted && mark.segment < number) {
            Some(Mark { segment, tail: Some(Tail { end, digest }), .. }) => {
                self.tails.get(&place(&self.mark.lineage, *segment, *end, self.segment_size)) == Some(digest)
            }
            // An earlier guardian has recorded no digest, so only the numbers can be compared. The window says so.
            Some(_) => true,
            None => last.tail.is_none(),
        }
    }

    /// The first segment to add to a history, unless this server's log does not continue it.
    fn first_new_segment(&self, chain: &Chain) -> Option<u64> {
        let open = self.shared_marks(chain).next().filter(|mark| mark.is_open).map(|mark| mark.segment);
        for number in (0..=self.mark.segment).rev() {
            if chain.run(self.segment(number)).is_some() {
                return (number < self.mark.segment && self.has_written(chain, number)).then_some(number + 1);
            }
            if !self.files.contains(&self.segment(number)) {
                break;
            }
            if open == Some(number) {
                return self.has_written(chain, number).then_some(number);
            }
        }
        // After a gap, no base backup can use what the server still has, and the server is about to recycle it.
        Some(self.mark.segment)
    }
}

/// How a server names the bytes of a segment up to `end`. After a promotion, they can be in a file of its new timeline.
fn place(lineage: &Lineage, number: u64, end: u64, segment_size: u64) -> String {
    format!("{}:{end}", lineage.segment(number, segment_size).name(segment_size))
}

impl Archive {
    /// The places before the last marks of an installation, for which the server has to print digests. Spaces separate them.
    #[must_use]
    pub fn tails_to_ask_for(&self, installation: &str) -> String {
        let logs = self.present(installation).into_iter().flat_map(|(chain, _)| chain.logs.iter().rev().take(ASKED));
        let of_log = |(_, Log { history, mark, .. }): &(String, Log)| {
            Some(place(&mark.lineage, mark.segment, mark.tail.as_ref()?.end, history.segment_size))
        };
        Vec::from_iter(logs.filter_map(of_log)).join(" ")
    }

    /// What has to be stored from a primary at this position.
    #[must_use]
    pub fn next_log(&self, installation: &str, position: Position) -> Log {
        let present = self.present(installation);
        let continued = present
            .filter(|(_, last)| position.is_after(last))
            .and_then(|(chain, last)| Some((last.history.clone(), position.first_new_segment(chain)?)));
        let mut gap = position.gap.clone();
        let (history, first) = continued.unwrap_or_else(|| {
            if present.is_some_and(|(_, last)| last.history.identity == position.identity) {
                let why = "the server's log does not continue the stored one, as after a restore or on a volume from a snapshot";
                gap = Some(why.to_owned());
            }
            (self.new_history(installation, &position), position.mark.segment)
        });
        let segments = Vec::from_iter((first..=position.mark.segment).map(|number| position.segment(number)));
        Log { gap, needs: position.needs, ..Log::of(history, segments, position.mark) }
    }

    fn new_history(&self, installation: &str, position: &Position) -> History {
        let earlier = self.chains.keys().filter(|history| history.installation == installation);
        History {
            installation: installation.to_owned(),
            epoch: earlier.map(|history| history.epoch + 1).max().unwrap_or_default(),
            identity: position.identity.clone(),
            segment_size: position.segment_size,
        }
    }
}
