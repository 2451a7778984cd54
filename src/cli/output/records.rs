//! The records of a history as a table.

use std::io::{self, Write};

use guardian_ledger::Record;
use guardian_status::time;

use super::table::{self, or_dash};

pub(in crate::cli) const HEADINGS: [&str; 7] = ["TIME", "POD", "REASON", "HOOK", "ATTEMPT", "VERDICT", "MESSAGE"];

pub(in crate::cli) fn write(out: &mut impl Write, records: &[Record]) -> io::Result<()> {
    table::write(out, HEADINGS, &records.iter().map(cells).collect::<Vec<_>>())
}

pub(in crate::cli) fn cells(record: &Record) -> [String; 7] {
    [
        time(record.at),
        record.pod.clone(),
        record.reason.clone(),
        record.hook.clone(),
        or_dash(record.attempt),
        record.verdict.as_str().to_owned(),
        record.message.clone(),
    ]
}
