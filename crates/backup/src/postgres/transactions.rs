//! Finds the transactions in the log that may have been an accident, so that a user can choose the moment to restore.

mod selection;

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::ops::RangeInclusive;

use guardian_objects::quantity::counted;
use jiff::Timestamp;
use selection::Selection;
use serde::Serialize;

use super::facts::Facts;
use super::wal::{Commit, Event, File, Record};

/// The files of PostgreSQL's own catalogues have lower numbers.
const FIRST_OWN_FILE: u32 = 16384;
/// The file of the catalogue `pg_attribute`, until a `VACUUM FULL` rewrites that.
const COLUMNS_FILE: u32 = 1249;

/// What no list has.
pub const UNSEEN: &str = "The list cannot show inserts, unlogged tables, or changes of views, functions, sequences, constraints, roles and \
                          privileges. It does not know the table of a dropped column, and misses those after a VACUUM FULL of pg_attribute.";

/// The names of databases and tables. The log has only their numbers.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    databases: BTreeMap<u32, String>,
    /// The OID and the name of each file's relation. Only a user's table has a name here.
    files: BTreeMap<File, (u32, Option<String>)>,
}

impl Catalogue {
    /// Adds what a server has listed. A later name replaces an earlier one.
    pub fn add(&mut self, facts: &Facts) {
        let database = |line: &str| line.split_once(' ').and_then(|(id, name)| Some((id.parse().ok()?, name.to_owned())));
        self.databases.extend(facts.all("database").filter_map(database));
        self.files.extend(facts.all("file").filter_map(|line| {
            let mut words = line.splitn(4, ' ');
            let mut number = || words.next()?.parse().ok();
            let (file, id) = (File { database: number()?, number: number()? }, number()?);
            Some((file, (id, words.next().map(str::to_owned))))
        }));
    }

    fn database(&self, id: u32) -> String {
        self.databases.get(&id).cloned().unwrap_or_else(|| id.to_string())
    }

    /// A change of a file, unless that is known to be no table of the user's.
    fn change(&self, action: Action, file: File, rows: Option<u64>) -> Option<Change> {
        if file.number == COLUMNS_FILE && action == Action::Update {
            return Some(Change {
                action: Action::AlterColumn,
                database: self.database(file.database),
                table: None,
                file: None,
                rows: None,
            });
        }
        let table = match self.files.get(&file) {
            Some((_, name)) => Some(name.clone()?),
            None => (file.number >= FIRST_OWN_FILE).then_some(None)?,
        };
        Some(Change { action, database: self.database(file.database), table, file: Some(file.number), rows })
    }
}

/// What a transaction has done to a table or a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// It has dropped it.
    Drop,
    /// It has given the table a new file, by `TRUNCATE`, `VACUUM FULL`, `CLUSTER` or some forms of `ALTER TABLE`.
    TruncateOrRewrite,
    /// It has done one of the two, and the log does not say which.
    DropOrTruncate,
    /// It has dropped a column, or has changed the definition of one.
    AlterColumn,
    /// It has deleted rows.
    Delete,
    /// It has updated rows.
    Update,
}

/// One thing that a transaction has done.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Change {
    action: Action,
    /// The name of the database, or its OID.
    database: String,
    table: Option<String>,
    /// The `relfilenode`, unless the whole database is meant.
    file: Option<u32>,
    rows: Option<u64>,
}

impl Display for Change {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let rows = counted(self.rows.unwrap_or_default(), "row");
        match self.action {
            Action::Drop => write!(f, "dropped"),
            Action::TruncateOrRewrite => write!(f, "truncated or rewrote"),
            Action::DropOrTruncate => write!(f, "dropped, truncated or rewrote"),
            Action::AlterColumn => write!(f, "dropped or altered a column in"),
            Action::Delete => write!(f, "deleted {rows} of"),
            Action::Update => write!(f, "updated {rows} of"),
        }?;
        match (&self.table, self.file) {
            (Some(table), _) => write!(f, " {table} in {}", self.database),
            (None, Some(file)) => write!(f, " the relation with the file {file} in {}", self.database),
            (None, None) => write!(f, " the database {}", self.database),
        }
    }
}

/// A committed transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Transaction {
    /// The time of its commit.
    pub time: Timestamp,
    /// Its ID, as `pg_current_xact_id()` gives it.
    pub id: u64,
    /// What it has done, the most harmful first.
    pub changes: Vec<Change>,
    /// The burst that it has begun. The changes are then those of the whole burst.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub burst: Option<Burst>,
}

/// Many similar transactions in quick succession, as from a loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Burst {
    /// Their number.
    pub transactions: u64,
    /// The time of the last commit.
    pub until: Timestamp,
}

/// What a transaction has written so far.
#[derive(Clone, Debug, Default)]
struct Open {
    rows: BTreeMap<(Action, File), u64>,
    dropped_databases: Vec<u32>,
    has_created_files: bool,
}

/// Collects the transactions of a period. Its memory grows only with the limit, and with the number of open transactions.
#[derive(Clone, Debug)]
pub struct Finder<'c> {
    catalogue: &'c Catalogue,
    period: RangeInclusive<Timestamp>,
    open: BTreeMap<u32, Open>,
    selection: Selection,
}

impl<'c> Finder<'c> {
    /// `limit` counts for each kind: drops and truncations, changes of columns, bursts, and the other transactions.
    #[must_use]
    pub fn new(catalogue: &'c Catalogue, period: RangeInclusive<Timestamp>, limit: usize) -> Self {
        Self { catalogue, period, open: BTreeMap::new(), selection: Selection::new(limit) }
    }

    /// Forgets the open transactions, because the next record does not follow the last one.
    pub fn begin_anew(&mut self) {
        self.open.clear();
    }

    /// Takes the next record of the log. `near` is the whole ID of any transaction of about that time.
    pub fn take(&mut self, Record { transaction, event, .. }: Record, near: u64) {
        match event {
            Event::RowDeleted(file) => self.count(transaction, Action::Delete, file),
            Event::RowUpdated(file) => self.count(transaction, Action::Update, file),
            Event::FileCreated => self.open.entry(transaction).or_default().has_created_files = true,
            Event::DatabaseRemoved(database) => self.open.entry(transaction).or_default().dropped_databases.push(database),
            Event::RolledBack(ids) => ids.iter().for_each(|id| drop(self.open.remove(id))),
            Event::Committed(commit) => self.commit(&commit, whole_id(commit.id, near)),
            Event::Restarted | Event::LevelMinimal | Event::TablespaceChanged => {}
        }
    }

    fn count(&mut self, transaction: u32, action: Action, file: File) {
        *self.open.entry(transaction).or_default().rows.entry((action, file)).or_default() += 1;
    }

    fn commit(&mut self, commit: &Commit, id: u64) {
        let mut all = Open::default();
        for part in commit.children.iter().chain([&commit.id]).filter_map(|id| self.open.remove(id)) {
            part.rows.into_iter().for_each(|(key, rows)| *all.rows.entry(key).or_default() += rows);
            all.dropped_databases.extend(part.dropped_databases);
            all.has_created_files |= part.has_created_files;
        }
        if !self.period.contains(&commit.time) {
            return;
        }
        let changes = self.changes(commit, all);
        self.selection.add(Transaction { time: commit.time, id, changes, burst: None });
    }

    fn changes(&self, commit: &Commit, all: Open) -> Vec<Change> {
        let catalogue = self.catalogue;
        let database =
            |id| Change { action: Action::Drop, database: catalogue.database(id), table: None, file: None, rows: None };
        let action = |file| match commit.dropped.as_ref().zip(catalogue.files.get(file)) {
            _ if !all.has_created_files => Action::Drop,
            Some((dropped, (id, _))) if dropped.contains(id) => Action::Drop,
            Some(_) => Action::TruncateOrRewrite,
            None => Action::DropOrTruncate,
        };
        let removed = commit.removed_files.iter().filter_map(|file| catalogue.change(action(file), *file, None));
        let rows = all.rows.iter().filter_map(|((action, file), rows)| catalogue.change(*action, *file, Some(*rows)));
        let mut changes = Vec::from_iter(all.dropped_databases.into_iter().map(database).chain(removed).chain(rows));
        changes.sort_by_key(|change| (change.rows.map(std::cmp::Reverse), change.table.is_none(), change.action));
        changes
    }

    /// The transactions by their time, and a sentence about each kind of which the limit has left some out.
    #[must_use]
    pub fn found(self) -> (Vec<Transaction>, Vec<String>) {
        self.selection.finish()
    }
}

/// The whole ID of a transaction. The log has only its lower half, which wraps around.
#[must_use]
pub const fn whole_id(lower_half: u32, near: u64) -> u64 {
    near.wrapping_add_signed(lower_half.wrapping_sub(near as u32).cast_signed() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn file(number: u32) -> File {
        File { database: 5, number }
    }

    fn commit(id: u32, children: &[u32], removed: &[u32], dropped: &[u32]) -> (u32, Event) {
        let (time, removed_files) = (Timestamp::from_second(id.into()).unwrap(), removed.iter().copied().map(file).collect());
        (id, Event::Committed(Commit { time, id, children: children.into(), removed_files, dropped: Some(dropped.into()) }))
    }

    fn found(limit: usize, log: Vec<(u32, Event)>) -> (Vec<String>, Vec<String>) {
        let mut catalogue = Catalogue::default();
        catalogue.add(&Facts("database 5 shop\nfile 5 20000 17000 public.\"my orders\"\nfile 5 20001 17001\n".to_owned()));
        let mut finder = Finder::new(&catalogue, Timestamp::from_second(2).unwrap()..=Timestamp::MAX, limit);
        log.into_iter().for_each(|(transaction, event)| finder.take(Record { position: 0, transaction, event }, 0));
        let (all, omitted) = finder.found();
        let line =
            |one: &Transaction| format!("{}: {}", one.id, Vec::from_iter(one.changes.iter().map(Change::to_string)).join("; "));
        (all.iter().map(line).collect(), omitted)
    }

    #[test]
    fn only_committed_changes_of_tables_in_the_period_count_and_an_unknown_file_has_its_number() {
        let deleted = |id, number| (id, Event::RowDeleted(file(number)));
        let log = vec![
            deleted(1, 20000),
            commit(1, &[], &[], &[]),
            deleted(2, 20000),
            deleted(3, 20000),
            deleted(4, 20000),
            (4, Event::RolledBack(vec![4])),
            deleted(2, 20001),
            deleted(2, 1259),
            (2, Event::RowUpdated(file(30000))),
            commit(2, &[3], &[], &[]),
            (5, Event::FileCreated),
            commit(5, &[], &[20000, 20001], &[]),
            (6, Event::FileCreated),
            commit(6, &[], &[20000], &[17000]),
            (7, Event::DatabaseRemoved(9)),
            commit(7, &[], &[], &[]),
            deleted(8, 20000),
            commit(8, &[], &[], &[]),
        ];
        let expected = [
            r#"2: deleted 2 rows of public."my orders" in shop; updated 1 row of the relation with the file 30000 in shop"#,
            r#"5: truncated or rewrote public."my orders" in shop"#,
            r#"6: dropped public."my orders" in shop"#,
            "7: dropped the database 9",
            r#"8: deleted 1 row of public."my orders" in shop"#,
        ];
        assert_eq!(found(9, log.clone()), (expected.map(str::to_owned).into(), Vec::new()));
        let (listed, notes) = found(1, log);
        assert_eq!(listed, [expected[0], expected[3]]);
        assert!(notes[0].contains("2 more") && notes[0].contains("transaction 5 ") && notes[1].contains("1 more"), "{notes:?}");
    }

    fn deletion(id: u32, rows: usize) -> Vec<(u32, Event)> {
        [vec![(id, Event::RowDeleted(file(20000))); rows], vec![commit(id, &[], &[], &[])]].concat()
    }

    #[test]
    fn a_burst_is_one_entry_with_its_first_transaction_and_hides_no_large_one() {
        let small = (10..310).chain([400, 401]).flat_map(|id| deletion(id, if id == 50 { 99 } else { 1 }));
        let batches = (500..530).flat_map(|id| deletion(id, 1000));
        let (listed, notes) = found(3, small.chain(batches).collect());
        let beginnings = Vec::from_iter(listed.iter().filter_map(|line| line.split(" row").next()));
        assert_eq!(beginnings, ["10: deleted 299", "50: deleted 99", "400: deleted 1", "401: deleted 1", "500: deleted 30000"]);
        assert!(notes.is_empty(), "{notes:?}");
    }

    #[test]
    fn refreshes_of_a_view_push_neither_a_dropped_table_nor_a_dropped_column_off_the_list() {
        let mut log =
            vec![commit(2, &[], &[20000], &[17000]), (3, Event::RowUpdated(file(COLUMNS_FILE))), commit(3, &[], &[], &[])];
        log.extend((10..35).flat_map(|id| [(id, Event::FileCreated), commit(id, &[], &[30000 + id], &[])]));
        let (listed, notes) = found(20, log);
        assert_eq!(
            listed[..2],
            [r#"2: dropped public."my orders" in shop"#, "3: dropped or altered a column in the database shop"]
        );
        assert!(notes[0].contains("6 more"), "{notes:?}");
    }

    #[test]
    fn an_id_keeps_its_epoch_across_a_wraparound() {
        assert_eq!([whole_id(u32::MAX, (3 << 32) + 5), whole_id(7, (3 << 32) - 5)], [(3 << 32) - 1, (3 << 32) + 7]);
    }
}
