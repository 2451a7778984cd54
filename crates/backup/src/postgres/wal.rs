//! Reads PostgreSQL's write-ahead log, in the format of the versions 13 to 18 on little-endian machines.
//!
//! It checks the address of each page and the link from each record to the one before it, but checksums only on request: restic has its
//! own, and a replay checks those of PostgreSQL.

mod record;

use crc32c::crc32c_append;

pub use record::{Commit, Event, File, Record};

const SHORT_HEADER: usize = 24;
/// The length of the header of a segment's first page, which has the size of a page.
const LONG_HEADER: usize = 40;
/// The flag of a page that begins with the rest of a record.
const CONTINUES: u16 = 1;
const IS_LONG: u16 = 2;
const ALIGNMENT: usize = 8;

/// Turns consecutive segments into records. It keeps one page, and the beginning of one record.
#[derive(Clone, Debug)]
pub struct Reader {
    segment_size: u64,
    /// The position of the page that is being received.
    position: u64,
    page: Vec<u8>,
    page_size: Option<usize>,
    /// After a switch, the rest of a segment is unused.
    unused_until: u64,
    open: Option<OpenRecord>,
    /// The position of the last complete record.
    previous: Option<u64>,
    /// The position from which on no record begins.
    end: u64,
    has_checksums: bool,
}

/// A record that continues on the next page.
#[derive(Clone, Debug)]
struct OpenRecord {
    position: u64,
    missing: usize,
    bytes: Vec<u8>,
    /// The CRC-32C of what has followed its header so far.
    checksum: u32,
}

impl Reader {
    /// A reader for the segments from this number on.
    #[must_use]
    pub const fn new(first: u64, segment_size: u64) -> Self {
        let position = first * segment_size;
        Self {
            segment_size,
            position,
            page: Vec::new(),
            page_size: None,
            unused_until: 0,
            open: None,
            previous: None,
            end: u64::MAX,
            has_checksums: false,
        }
    }

    /// Ends the log with the last record that begins before this position. An open segment has no record that marks its end.
    #[must_use]
    pub(super) const fn until(mut self, end: u64) -> Self {
        self.end = end;
        self
    }

    /// Also checks the checksum of each record, for a log that may be why its server does not start.
    pub(super) const fn with_checksums(mut self) -> Self {
        self.has_checksums = true;
        self
    }

    /// The position of the page that is being read.
    pub(super) const fn position(&self) -> u64 {
        self.position
    }

    /// The number of the segment that is being read.
    #[must_use]
    pub const fn segment(&self) -> u64 {
        self.position / self.segment_size
    }

    /// Takes the next bytes of the log, and passes on each record that they complete and that the guardian understands.
    ///
    /// # Errors
    /// If the bytes do not continue the log, so that a replay would end there.
    pub fn read(&mut self, mut bytes: &[u8], take: &mut impl FnMut(Record)) -> Result<(), String> {
        while !bytes.is_empty() {
            let unused = usize::try_from(self.unused_until.saturating_sub(self.position)).unwrap_or(usize::MAX).min(bytes.len());
            self.position += unused as u64;
            let wanted = self.page_size.unwrap_or(LONG_HEADER) - self.page.len();
            let rest = bytes.get(unused..).unwrap_or_default();
            let (part, later) = rest.split_at(wanted.min(rest.len()));
            self.page.extend_from_slice(part);
            bytes = later;
            if part.len() < wanted {
                break;
            }
            let mut page = std::mem::take(&mut self.page);
            if self.page_size.is_none() {
                let size =
                    Bytes(&page).skip(36).and_then(Bytes::length).filter(|size| size.is_power_of_two() && *size > LONG_HEADER);
                self.page_size = Some(size.filter(|size| *size <= 1 << 16).ok_or_else(|| self.damaged())?);
            } else {
                self.read_page(&page, take).ok_or_else(|| self.damaged())?;
                self.position += page.len() as u64;
                page.clear();
            }
            self.page = page;
        }
        Ok(())
    }

    fn damaged(&self) -> String {
        format!("the page at {} of the log does not continue the one before it", position_text(self.position))
    }

    fn read_page(&mut self, page: &[u8], take: &mut impl FnMut(Record)) -> Option<()> {
        let mut header = Bytes(page);
        let (magic, flags, _timeline) = (header.u16()?, header.u16()?, header.u32()?);
        (header.u64()? == self.position).then_some(())?;
        let mut offset = if flags & IS_LONG == 0 { SHORT_HEADER } else { LONG_HEADER };
        if flags & CONTINUES == 0 {
            // A crash has cut the record off, and the server has written on from this page.
            self.open = None;
        } else if self.open.is_none() {
            // Only the first pages may have the rest of a record that has begun before them.
            self.previous.is_none().then_some(())?;
            offset += header.length()?;
        }
        while offset.next_multiple_of(ALIGNMENT) < page.len() && self.unused_until <= self.position {
            offset = offset.next_multiple_of(ALIGNMENT);
            if self.has_ended_at(offset) {
                break;
            }
            let rest = page.get(offset..)?;
            let mut open = match self.open.take() {
                Some(open) => open,
                None => OpenRecord {
                    position: self.position + offset as u64,
                    missing: Bytes(rest).length()?,
                    bytes: Vec::new(),
                    checksum: 0,
                },
            };
            let part = rest.get(..open.missing.min(rest.len()))?;
            if self.has_checksums {
                let body = part.get(record::HEADER.saturating_sub(open.bytes.len())..).unwrap_or_default();
                open.checksum = crc32c_append(open.checksum, body);
            }
            open.bytes.extend_from_slice(part.get(..record::wanted(&open.bytes, part))?);
            (open.missing, offset) = (open.missing - part.len(), offset + part.len());
            if open.missing > 0 {
                self.open = Some(open);
            } else {
                self.complete(&open, magic, take)?;
            }
        }
        if self.has_ended_at(page.len()) {
            self.unused_until = u64::MAX;
        }
        Some(())
    }

    /// Whether nothing has to be read from this offset in the present page on.
    const fn has_ended_at(&self, offset: usize) -> bool {
        self.open.is_none() && self.position + offset as u64 >= self.end
    }

    fn complete(
        &mut self,
        OpenRecord { position, bytes, checksum, .. }: &OpenRecord,
        magic: u16,
        take: &mut impl FnMut(Record),
    ) -> Option<()> {
        let header = record::Header::read(bytes)?;
        // The header ends with the checksum, which covers the rest of the header last.
        let (covered, expected) = bytes.get(..record::HEADER)?.split_last_chunk()?;
        (!self.has_checksums || crc32c_append(*checksum, covered) == u32::from_le_bytes(*expected)).then_some(())?;
        self.previous.replace(*position).is_none_or(|previous| previous == header.previous).then_some(())?;
        if header.is_switch() {
            self.unused_until = (self.position + 1).next_multiple_of(self.segment_size);
        }
        let record = |event| Record { position: *position, transaction: header.transaction, event };
        header.event(bytes, magic).map(record).into_iter().for_each(take);
        Some(())
    }
}

/// A position in the log as PostgreSQL writes it.
#[must_use]
pub fn position_text(position: u64) -> String {
    format!("{:X}/{:X}", position >> 32, position & 0xFFFF_FFFF)
}

/// The bytes that have not been read yet.
#[derive(Clone, Copy)]
struct Bytes<'b>(&'b [u8]);

impl Bytes<'_> {
    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    fn skip(&mut self, count: usize) -> Option<&mut Self> {
        self.0 = self.0.get(count..)?;
        Some(self)
    }

    fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_le_bytes)
    }

    fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    fn length(&mut self) -> Option<usize> {
        self.u32()?.try_into().ok()
    }

    /// Reads a count, and then so many items.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.u32()?).map(|_| item(self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PAGE: usize = 1024;
    const SEGMENT: usize = 4 * PAGE;

    /// Writes a log from the second segment on. Each record is the commit of a transaction, or a switch if its padding is `None`.
    fn log(paddings: &[Option<usize>]) -> Vec<u8> {
        let (mut log, mut previous) = (Vec::new(), 0_u64);
        let header = |log: &mut Vec<u8>, missing: usize| {
            if log.len().is_multiple_of(PAGE) {
                let (start, is_long) = (log.len(), log.len().is_multiple_of(SEGMENT));
                log.extend([0xD110, u16::from(missing > 0) | u16::from(is_long) << 1, 1, 0].map(u16::to_le_bytes).concat());
                log.extend([(SEGMENT + start) as u64, missing as u64].map(u64::to_le_bytes).concat());
                log.extend([0, 0, SEGMENT as u32, PAGE as u32].map(u32::to_le_bytes).concat().iter().filter(|_| is_long));
            }
        };
        for (transaction, padding) in (1_u32..).zip(paddings.iter().chain([&None])) {
            header(&mut log, 0);
            let body = padding.map(|padding| [&[254][..], &(8 + padding as u32).to_le_bytes(), &vec![0; 8 + padding]].concat());
            let (kind, body) = body.map_or(([0x40, 0], Vec::new()), |body| ([0, 1], body));
            let numbers = [24 + body.len() as u32, transaction].map(u32::to_le_bytes).concat();
            let record = [&numbers, &previous.to_le_bytes()[..], &kind, &[0; 6], &body].concat();
            previous = (SEGMENT + log.len()) as u64;
            for (written, byte) in record.iter().enumerate() {
                header(&mut log, record.len() - written);
                log.push(*byte);
            }
            log.resize(log.len().next_multiple_of(if padding.is_some() { ALIGNMENT } else { SEGMENT }), 0);
        }
        log
    }

    fn commits(first: u64, log: &[u8], piece: usize) -> Result<Vec<u32>, String> {
        let (mut reader, mut found) = (Reader::new(first, SEGMENT as u64), Vec::new());
        log.chunks(piece).try_for_each(|bytes| reader.read(bytes, &mut |record| found.push(record.transaction)))?;
        Ok(found)
    }

    proptest! {
        #[test]
        fn every_record_is_found_across_pages_segments_and_switches_from_any_segment_on(
            paddings in prop::collection::vec(prop::option::weighted(0.9, prop_oneof![0..99_usize, 0..9000_usize]), 1..40),
            piece in 1..9000_usize,
        ) {
            let log = log(&paddings);
            let all = Vec::from_iter((1..).zip(&paddings).filter_map(|(transaction, padding)| padding.map(|_| transaction)));
            prop_assert_eq!(commits(1, &log, piece), Ok(all.clone()));
            let later = commits(2, &log[SEGMENT..], piece);
            // The rest of a switch may be all that a segment has.
            prop_assert!(later.as_ref().map_or_else(|_| log[SEGMENT + 16] > 0, |later| all.ends_with(later)), "{:?}", later);
        }

        #[test]
        fn a_log_that_is_cut_before_any_record_and_filled_with_zeros_has_the_records_before_the_cut(
            paddings in prop::collection::vec(prop_oneof![0..99_usize, 0..9000_usize].prop_map(Some), 1..40),
        ) {
            let whole = log(&paddings);
            let mut starts = Vec::new();
            Reader::new(1, SEGMENT as u64).read(&whole, &mut |record| starts.push(record.position)).unwrap();
            for (count, end) in starts.into_iter().enumerate() {
                let mut cut = whole[..end as usize - SEGMENT].to_vec();
                cut.resize(cut.len().next_multiple_of(SEGMENT), 0);
                let mut found = 0;
                prop_assert_eq!(Reader::new(1, SEGMENT as u64).until(end).read(&cut, &mut |_| found += 1), Ok(()));
                prop_assert_eq!(found, count);
            }
        }

        #[test]
        fn no_damage_makes_the_reader_panic(changes in prop::collection::vec((0..2 * SEGMENT, any::<u8>()), 1..9)) {
            let mut log = log(&[Some(3), Some(1500), Some(40), Some(3000), Some(0)]);
            changes.into_iter().for_each(|(at, byte)| log[at] = byte);
            drop(commits(1, &log, 100));
        }
    }

    #[test]
    fn a_segment_of_another_log_or_with_another_number_is_refused() {
        let (ours, other) = (log(&[Some(1), None, Some(1)]), log(&[Some(99), None, Some(1)]));
        assert!(commits(1, &[&ours[..SEGMENT], &other[SEGMENT..]].concat(), 512).unwrap_err().contains("at 0/2000 "));
        assert!(commits(2, &ours, 512).is_err() && commits(1, &[0; SEGMENT], 512).is_err());
    }
}
