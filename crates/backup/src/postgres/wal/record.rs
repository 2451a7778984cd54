//! The records of the write-ahead log that matter for a restore, or that tell what a transaction has done.

use jiff::Timestamp;

use super::Bytes;

pub(super) const HEADER: usize = 24;
/// How much of a record is kept, unless it ends a transaction. That is enough for the headers before its first file or its main data.
const BEGINNING: usize = 128;

// PostgreSQL's resource managers.
const XLOG: u8 = 0;
const TRANSACTION: u8 = 1;
const STORAGE: u8 = 2;
const DATABASE: u8 = 4;
const TABLESPACE: u8 = 5;
const HEAP: u8 = 10;

// The first two bytes of a page in these versions of PostgreSQL. The number grows with each version.
const VERSION_15: u16 = 0xD110;
const VERSION_18: u16 = 0xD118;

/// The microseconds from 1970 to 2000, from which PostgreSQL counts.
const EPOCH: i64 = 946_684_800_000_000;

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The position of its first byte.
    pub position: u64,
    /// The lower half of the ID of the transaction or subtransaction that has written it, or 0.
    pub transaction: u32,
    /// What it says.
    pub event: Event,
}

/// What a record says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A transaction has committed.
    Committed(Commit),
    /// These transactions and subtransactions were rolled back.
    RolledBack(Vec<u32>),
    /// The server has stopped, has recovered from a crash, or was promoted. Only prepared transactions go on after that.
    Restarted,
    /// The files of the database with this OID are removed. That happens before the transaction commits, and cannot be undone.
    DatabaseRemoved(u32),
    /// The file of a table or an index was created.
    FileCreated,
    /// A row was deleted.
    RowDeleted(File),
    /// A row was updated.
    RowUpdated(File),
    /// The server has started with `wal_level` set to `minimal`.
    LevelMinimal,
    /// A tablespace was created or dropped.
    TablespaceChanged,
}

/// The file of a table or an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct File {
    /// The OID of its database.
    pub database: u32,
    /// Its `relfilenode`.
    pub number: u32,
}

/// The end of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    /// Its time, by the server's clock.
    pub time: Timestamp,
    /// The lower half of its ID.
    pub id: u32,
    /// The IDs of its subtransactions.
    pub children: Vec<u32>,
    /// The files of the relations that it has dropped, truncated or rewritten.
    pub removed_files: Vec<File>,
    /// The OIDs of the objects that it has dropped. PostgreSQL logs them from version 15 on.
    pub dropped: Option<Vec<u32>>,
}

/// How many of the next bytes of a record are worth keeping.
pub(super) fn wanted(so_far: &[u8], next: &[u8]) -> usize {
    match so_far.iter().chain(next).nth(17) {
        Some(&TRANSACTION) => next.len(),
        _ => BEGINNING.saturating_sub(so_far.len()).min(next.len()),
    }
}

pub(super) struct Header {
    pub(super) transaction: u32,
    /// The position of the record before it.
    pub(super) previous: u64,
    manager: u8,
    kind: u8,
}

/// What a record names first.
enum Subject<'r> {
    Block(File),
    MainData(Bytes<'r>),
}

impl Header {
    pub(super) fn read(record: &[u8]) -> Option<Self> {
        let mut bytes = Bytes(record.get(4..HEADER)?);
        Some(Self { transaction: bytes.u32()?, previous: bytes.u64()?, kind: bytes.u8()? & 0xF0, manager: bytes.u8()? })
    }

    pub(super) const fn is_switch(&self) -> bool {
        self.manager == XLOG && self.kind == 0x40
    }

    /// `magic` tells the version of PostgreSQL.
    pub(super) fn event(&self, record: &[u8], magic: u16) -> Option<Event> {
        let drop_database = if magic < VERSION_15 { 0x10 } else { 0x20 };
        let operation = if matches!(self.manager, TRANSACTION | HEAP) { self.kind & 0x70 } else { self.kind };
        Some(match (self.manager, operation, subject(record, magic)?) {
            (XLOG, 0x00 | 0x90, _) => Event::Restarted,
            // Five limits come before `wal_level`.
            (XLOG, 0x60, Subject::MainData(mut data)) => (data.skip(20)?.u32()? == 0).then_some(Event::LevelMinimal)?,
            (TRANSACTION, 0x00 | 0x30, Subject::MainData(data)) => Event::Committed(self.end_of_transaction(data, magic)?),
            (TRANSACTION, 0x20 | 0x40, Subject::MainData(data)) => {
                let Commit { id, children, .. } = self.end_of_transaction(data, magic)?;
                Event::RolledBack([vec![id], children].concat())
            }
            (STORAGE, 0x10, _) => Event::FileCreated,
            (DATABASE, _, Subject::MainData(mut data)) if operation == drop_database => Event::DatabaseRemoved(data.u32()?),
            (TABLESPACE, ..) => Event::TablespaceChanged,
            (HEAP, 0x10, Subject::Block(file)) => Event::RowDeleted(file),
            (HEAP, 0x20 | 0x40, Subject::Block(file)) => Event::RowUpdated(file),
            _ => return None,
        })
    }

    /// Commits and rollbacks have the same layout. Each bit of `parts` says that one of the optional parts is there.
    fn end_of_transaction(&self, mut data: Bytes<'_>, magic: u16) -> Option<Commit> {
        let time = Timestamp::from_microsecond(data.u64()?.cast_signed().checked_add(EPOCH)?).ok()?;
        let parts = if self.kind & 0x80 == 0 { 0 } else { data.u32()? };
        let has = |bit: u32| parts & (1 << bit) != 0;
        data.skip(if has(0) { 8 } else { 0 })?;
        let children = if has(1) { data.list(Bytes::u32)? } else { Vec::new() };
        let removed_files = if has(2) { data.list(file)? } else { Vec::new() };
        // Each item of the statistics has a kind, a database and an OID, which takes eight bytes from version 18 on.
        let object = |item: &mut Bytes<'_>| {
            let id = item.skip(8)?.u32()?;
            item.skip(if magic < VERSION_18 { 0 } else { 4 }).map(|_| id)
        };
        let dropped = if has(8) { data.list(object)? } else { Vec::new() };
        if has(3) {
            data.list(|invalidation| invalidation.skip(16).map(drop))?;
        }
        // The record of a prepared transaction is written by another one.
        let id = if has(4) { data.u32()? } else { self.transaction };
        Some(Commit { time, id, children, removed_files, dropped: (magic >= VERSION_15).then_some(dropped) })
    }
}

fn subject(record: &[u8], magic: u16) -> Option<Subject<'_>> {
    let mut bytes = Bytes(record.get(HEADER..)?);
    loop {
        match bytes.u8()? {
            // The main data follows its length at once if the record has no blocks.
            255 => return Some(Subject::MainData(*bytes.skip(1)?)),
            254 => return Some(Subject::MainData(*bytes.skip(4)?)),
            // These are the replication origin, and the ID of the top-level transaction.
            253 => bytes.skip(2)?,
            252 => bytes.skip(4)?,
            _ => return block(bytes, magic).map(Subject::Block),
        };
    }
}

/// Reads the header of a record's first block, which may describe an image of the page before it names the file.
fn block(mut bytes: Bytes<'_>, magic: u16) -> Option<File> {
    let has_image = bytes.u8()? & 0x10 != 0;
    bytes.skip(2)?;
    if has_image {
        let flags = bytes.skip(4)?.u8()?;
        let (has_hole, is_compressed) = (flags & 1 != 0, flags & if magic < VERSION_15 { 0x02 } else { 0x1C } != 0);
        bytes.skip(if has_hole && is_compressed { 2 } else { 0 })?;
    }
    file(&mut bytes)
}

fn file(bytes: &mut Bytes<'_>) -> Option<File> {
    // The OID of the tablespace comes first.
    Some(File { database: bytes.skip(4)?.u32()?, number: bytes.u32()? })
}
