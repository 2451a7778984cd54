//! What a dump really has, according to its own bytes.
//!
//! A script can exit with 0 and print its end mark although it has left out every database. So a [`Scanner`] reads each dump while it is
//! made, and again before it replaces data. It knows the built-in formats of PostgreSQL, MySQL, MariaDB and MongoDB.

mod archive;
mod sql;

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead as _;

use archive::Prelude;
use guardian_policy::tasks::DUMP_HEADER as HEADER;
use sql::{Mysql, Postgres};

use super::inventory::{Inventory, some_of};

/// Only so many bytes of a line are read. That is enough for every name.
const LINE_START: usize = 512;
/// The tables of a dump are not compared if it has more than this number, which bounds the memory.
const MOST_TABLES: usize = 200_000;

/// The databases and tables of a dump.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// The databases that the dump lists at its start.
    announced: BTreeSet<String>,
    /// The databases that have arrived, each with its tables.
    databases: BTreeMap<String, BTreeSet<String>>,
    table_count: usize,
    /// Whether even an empty server has a database.
    needs_database: bool,
    lacks_end_mark: bool,
}

/// Why a dump must be neither stored nor loaded. The text continues a sentence about the dump.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    /// It ends too early.
    #[error("is truncated")]
    Truncated,
    /// It has no database at all, although its server must have had one.
    #[error("has no database at all")]
    Empty,
    /// It lacks these databases.
    #[error("lacks these databases of its server: {}", some_of(.0.clone()))]
    Lacks(Vec<String>),
}

impl Contents {
    /// Checks that the dump has each database that it lists itself, and each one of the inventory. `only` limits that to one database.
    ///
    /// # Errors
    /// With what the dump lacks.
    pub fn require_whole(&self, inventory: &Inventory, only: Option<&str>) -> Result<(), Defect> {
        if self.lacks_end_mark {
            return Err(Defect::Truncated);
        }
        if self.needs_database && self.databases.is_empty() {
            return Err(Defect::Empty);
        }
        let expected = BTreeSet::from_iter(self.announced.iter().chain(inventory.names()));
        let wanted = expected.into_iter().filter(|name| only.is_none_or(|only| only == *name));
        let missing = Vec::from_iter(wanted.filter(|name| !self.databases.contains_key(*name)).cloned());
        if missing.is_empty() { Ok(()) } else { Err(Defect::Lacks(missing)) }
    }

    /// The databases of an inventory that the dump lacks.
    #[must_use]
    pub fn missing_databases(&self, inventory: &Inventory) -> Vec<String> {
        inventory.names().filter(|name| !self.databases.contains_key(*name)).cloned().collect()
    }

    /// Names the tables of an inventory that the dump lacks. This is only a warning, because an application that keeps dropping and
    /// creating tables would otherwise fail every dump.
    #[must_use]
    pub fn warning_about_tables(&self, inventory: &Inventory) -> Option<String> {
        if self.table_count > MOST_TABLES {
            return None;
        }
        let mut missing = Vec::new();
        for (database, table) in inventory.tables() {
            // An inventory converts the encoding of a name and replaces its line breaks, and a dump does not.
            let is_comparable = table.chars().all(|c| c.is_ascii_graphic());
            let is_dumped = self.databases.get(database).is_some_and(|tables| tables.contains(&without_quotes(table)));
            if is_comparable && !is_dumped {
                missing.push(format!("{table} in {database}"));
            }
        }
        (!missing.is_empty())
            .then(|| format!("The dump lacks these tables, which the server had before and after it: {}.", some_of(missing)))
    }

    fn add_database(&mut self, name: &str) {
        self.databases.entry(name.to_owned()).or_default();
    }

    fn add_table(&mut self, database: &str, table: &str) {
        self.table_count += 1;
        if self.table_count <= MOST_TABLES
            && let Some(tables) = self.databases.get_mut(database)
        {
            tables.insert(without_quotes(table));
        }
    }
}

/// A dump quotes every name, and an inventory only some.
fn without_quotes(name: &str) -> String {
    name.replace('"', "")
}

/// A name as an inventory prints it.
fn on_one_line(name: &[u8]) -> String {
    String::from_utf8_lossy(name).replace(['\t', '\n', '\r'], " ")
}

/// Reads a dump in pieces of any size, and keeps none of its data.
#[derive(Debug, Default)]
pub struct Scanner {
    format: Format,
    /// The start of the current line.
    line: Vec<u8>,
}

#[derive(Debug, Default)]
enum Format {
    /// The first line is not complete yet.
    #[default]
    Undecided,
    Postgres(Postgres),
    Mysql(Mysql),
    Mongodb(Prelude),
    Unknown,
}

impl Format {
    fn of(first_line: &[u8]) -> Self {
        let line = String::from_utf8_lossy(first_line);
        let Some(rest) = line.strip_prefix(HEADER) else { return Self::Unknown };
        match Vec::from_iter(rest.split_whitespace()).as_slice() {
            ["postgresql"] => Self::Postgres(Postgres::new(None)),
            ["postgresql", key] => Self::Postgres(Postgres::new(Some(key))),
            ["mysql" | "mariadb"] => Self::Mysql(Mysql::new()),
            ["mongodb", ..] => Self::Mongodb(Prelude::default()),
            _ => Self::Unknown,
        }
    }
}

impl Scanner {
    /// Reads the next bytes of the dump.
    pub fn take(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            match &mut self.format {
                Format::Unknown => return,
                Format::Mongodb(prelude) => return prelude.take(bytes),
                Format::Undecided | Format::Postgres(_) | Format::Mysql(_) => self.take_up_to_line_break(&mut bytes),
            }
        }
    }

    fn take_up_to_line_break(&mut self, bytes: &mut &[u8]) {
        let all = *bytes;
        // This search is several times faster than `position`, and cannot fail in a slice.
        let length = bytes.skip_until(b'\n').unwrap_or_default();
        let piece = all.get(..length).unwrap_or_default();
        let text = piece.strip_suffix(b"\n").unwrap_or(piece);
        let room = LINE_START - self.line.len();
        self.line.extend_from_slice(text.get(..room).unwrap_or(text));
        if text.len() < piece.len() {
            self.end_line();
        }
    }

    fn end_line(&mut self) {
        match &mut self.format {
            Format::Undecided => self.format = Format::of(&self.line),
            Format::Postgres(dump) => dump.read(&self.line),
            Format::Mysql(dump) => dump.read(&self.line),
            Format::Mongodb(_) | Format::Unknown => {}
        }
        self.line.clear();
    }

    /// What the dump has, or `None` if its format is unknown.
    #[must_use]
    pub fn finish(mut self) -> Option<Contents> {
        self.end_line();
        match self.format {
            Format::Postgres(dump) => Some(dump.finish()),
            Format::Mysql(dump) => Some(dump.contents),
            Format::Mongodb(prelude) => prelude.finish(),
            Format::Undecided | Format::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests;
