//! Reads and prints the replication position that the hooks `position` and `fence` report.

use super::view::View;
use crate::ledger::Position;
use crate::lifecycle::observed::RunEnd;

/// Maximum bytes that a hook may print as its replication position: with UUIDs, some 20 lineages.
const MAX_POSITION: usize = 1000;

/// Reads what a hook has printed: a [`Position`], or `none`. An error is a clause to append to the message of the record.
pub(crate) fn said(view: &View<'_>, run_id: &str) -> Result<Option<Position>, String> {
    let Some(RunEnd::Outcome(outcome)) = view.observed.ends.get(run_id) else {
        return Err(", and its output is lost".to_owned());
    };
    let text = outcome.stdout.text.trim();
    if text.len() > MAX_POSITION {
        return Err(format!(", but has printed more than {MAX_POSITION} bytes"));
    }
    match Position::parse(text) {
        _ if text == "none" => Ok(None),
        position @ Some(_) => Ok(position),
        None => {
            let start: String = text.chars().take(80).map(|c| if c.is_control() { ' ' } else { c }).collect();
            Err(format!(", but has to print `LINEAGE INTEGER` or `none`, not {start:?}"))
        }
    }
}

/// Formats a replication position for a message.
pub(crate) fn in_words(position: Option<&Position>) -> String {
    position.map_or_else(|| "none".to_owned(), ToString::to_string)
}
