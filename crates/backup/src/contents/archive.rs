//! Reads the list of collections at the start of an archive of `mongodump`.
//!
//! The archive begins with a magic number, a BSON document about itself, one for each collection, and a terminator.

use super::{Contents, on_one_line};

const MAGIC: u32 = 0x8199_e26d;
const TERMINATOR: u32 = u32::MAX;
const LARGEST_DOCUMENT: u32 = 17 << 20;

#[derive(Debug, Default)]
pub(super) struct Prelude {
    contents: Contents,
    /// The bytes of a document that is not complete yet.
    pending: Vec<u8>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Magic,
    Header,
    Collections,
    Ended,
    /// Another version of the tool may write another format, which says nothing against the dump.
    NotUnderstood,
}

impl Prelude {
    pub(super) fn take(&mut self, bytes: &[u8]) {
        if !self.is_reading() {
            return;
        }
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend_from_slice(bytes);
        let mut rest = pending.as_slice();
        while self.is_reading()
            && let Some(after) = self.read_item(rest)
        {
            rest = after;
        }
        self.pending = rest.to_vec();
    }

    const fn is_reading(&self) -> bool {
        !matches!(self.stage, Stage::Ended | Stage::NotUnderstood)
    }

    /// Returns the bytes after the next item, or `None` if that is not complete yet.
    fn read_item<'b>(&mut self, bytes: &'b [u8]) -> Option<&'b [u8]> {
        let (number, mut rest) = split_number(bytes)?;
        self.stage = match (self.stage, number) {
            (Stage::Magic, MAGIC) => Stage::Header,
            (Stage::Collections, TERMINATOR) => Stage::Ended,
            (Stage::Header | Stage::Collections, 5..=LARGEST_DOCUMENT) => {
                let (fields, after) = rest.split_at_checked(number as usize - 4)?;
                rest = after;
                let is_understood = self.stage == Stage::Header || self.read_collection(fields).is_some();
                if is_understood { Stage::Collections } else { Stage::NotUnderstood }
            }
            _ => Stage::NotUnderstood,
        };
        Some(rest)
    }

    fn read_collection(&mut self, fields: &[u8]) -> Option<()> {
        let (database, rest) = split_string(fields.strip_prefix(b"\x02db\0")?)?;
        let (collection, _) = split_string(rest.strip_prefix(b"\x02collection\0")?)?;
        self.contents.add_database(&database);
        self.contents.add_table(&database, &collection);
        Some(())
    }

    pub(super) fn finish(self) -> Option<Contents> {
        let lacks_end_mark = self.is_reading();
        (self.stage != Stage::NotUnderstood).then_some(Contents { lacks_end_mark, ..self.contents })
    }
}

fn split_number(bytes: &[u8]) -> Option<(u32, &[u8])> {
    let (number, rest) = bytes.split_first_chunk()?;
    Some((u32::from_le_bytes(*number), rest))
}

fn split_string(bytes: &[u8]) -> Option<(String, &[u8])> {
    let (length, rest) = split_number(bytes)?;
    let (text, rest) = rest.split_at_checked(length as usize)?;
    Some((on_one_line(text.strip_suffix(b"\0")?), rest))
}
