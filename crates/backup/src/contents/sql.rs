//! Finds the databases and tables in the lines of an SQL dump. The task `dump` of each database describes its format.

use super::{Contents, on_one_line};

const END_MARK: &[u8] = b"select 'stateful-guardian: end of dump';";

/// A dump of PostgreSQL.
#[derive(Debug)]
pub(super) struct Postgres {
    contents: Contents,
    /// What begins the lines for `load`. The first policy versions have no such lines, and print the output of `pg_dumpall`.
    key_prefix: Option<String>,
    database: String,
    /// Whether `pg_dump` has yet to print its last line for that database.
    is_open: bool,
}

impl Postgres {
    pub(super) fn new(key: Option<&str>) -> Self {
        Self {
            contents: Contents { needs_database: true, lacks_end_mark: true, ..Contents::default() },
            key_prefix: key.map(|key| format!("-- {key} ")),
            database: String::new(),
            is_open: false,
        }
    }

    pub(super) fn read(&mut self, line: &[u8]) {
        if line.starts_with(b"-- ") {
            self.read_comment(&on_one_line(line));
        } else if let Some(rest) = line.strip_prefix(b"CREATE TABLE ").or_else(|| line.strip_prefix(b"CREATE UNLOGGED TABLE ")) {
            let rest = on_one_line(rest);
            self.contents.add_table(&self.database, rest.split(' ').next().unwrap_or_default());
        } else if line == END_MARK {
            self.contents.lacks_end_mark = false;
        }
    }

    fn read_comment(&mut self, comment: &str) {
        if comment == "-- PostgreSQL database dump complete" {
            self.is_open = false;
        }
        let Some(prefix) = &self.key_prefix else { return self.read_comment_without_key(comment) };
        let Some(rest) = comment.strip_prefix(prefix) else { return };
        match Vec::from_iter(rest.split(' ')).as_slice() {
            ["database", id, ..] => drop(self.contents.announced.insert(name_of(id))),
            ["begin", id] => self.begin(name_of(id)),
            _ => {}
        }
    }

    /// A row can look like these comments, so they count only outside of a database.
    fn read_comment_without_key(&mut self, comment: &str) {
        if self.is_open {
            return;
        }
        if let Some(name) = comment.strip_prefix("-- Database \"").and_then(|rest| rest.strip_suffix("\" dump")) {
            self.begin(name.to_owned());
        }
    }

    fn begin(&mut self, database: String) {
        self.discard_unfinished_database();
        self.contents.add_database(&database);
        self.database = database;
        self.is_open = true;
    }

    fn discard_unfinished_database(&mut self) {
        if self.is_open {
            self.contents.databases.remove(&self.database);
        }
    }

    pub(super) fn finish(mut self) -> Contents {
        self.discard_unfinished_database();
        self.contents
    }
}

/// The ID of a database is its name in hexadecimal digits.
fn name_of(id: &str) -> String {
    let byte = |digits| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
    on_one_line(&Vec::from_iter(id.as_bytes().chunks(2).filter_map(byte)))
}

/// A dump of MySQL or MariaDB.
#[derive(Debug)]
pub(super) struct Mysql {
    pub(super) contents: Contents,
    database: String,
    /// The text of a stored program can look like any other line.
    is_in_program: bool,
}

impl Mysql {
    pub(super) fn new() -> Self {
        Self { contents: Contents { lacks_end_mark: true, ..Contents::default() }, database: String::new(), is_in_program: false }
    }

    pub(super) fn read(&mut self, line: &[u8]) {
        match line {
            b"DELIMITER ;;" => self.is_in_program = true,
            b"DELIMITER ;" => self.is_in_program = false,
            _ if self.is_in_program => {}
            END_MARK => self.contents.lacks_end_mark = false,
            _ if line.starts_with(b"CREATE DATABASE ") => {
                self.database = first_quoted_name(line);
                self.contents.add_database(&self.database);
            }
            _ if line.starts_with(b"CREATE TABLE ") => self.contents.add_table(&self.database, &first_quoted_name(line)),
            _ => {}
        }
    }
}

/// The first name in backticks. Two backticks in a row are a part of the name.
fn first_quoted_name(line: &[u8]) -> String {
    let mut rest = line.iter().copied().skip_while(|byte| *byte != b'`').skip(1);
    let mut name = Vec::new();
    while let Some(byte) = rest.next() {
        if byte == b'`' && rest.next() != Some(b'`') {
            break;
        }
        name.push(byte);
    }
    on_one_line(&name)
}
