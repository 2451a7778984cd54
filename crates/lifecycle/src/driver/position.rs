//! Reads and prints the replication position that the hooks `position` and `fence` report.

use guardian_ledger::Position;

use super::view::View;
use crate::observed::RunEnd;

/// Maximum bytes that a hook may print as its replication position: with UUIDs, some 20 lineages.
const MAX_POSITION: usize = 1000;

/// The first line with which `fence` says that the primary cannot write without its replicas.
const PROOF: &str = "fenced";

/// Reads what a hook has printed: a [`Position`], or `none`. An error is a clause to append to the message of the record.
pub(crate) fn said(view: &View<'_>, run_id: &str) -> Result<Option<Position>, String> {
    parse(output(view, run_id)?)
}

/// Reads the position that `fence` has printed, and whether its proof comes before that.
pub(crate) fn said_with_proof(view: &View<'_>, run_id: &str) -> Result<(Option<Position>, bool), String> {
    let text = output(view, run_id)?;
    let after_proof = text.split_once('\n').filter(|(first, _)| first.trim() == PROOF).map(|(_, rest)| rest.trim());
    Ok((parse(after_proof.unwrap_or(text))?, after_proof.is_some()))
}

fn output<'v>(view: &View<'v>, run_id: &str) -> Result<&'v str, String> {
    match view.observed.ends.get(run_id) {
        Some(RunEnd::Outcome(outcome)) => Ok(outcome.stdout.text.trim()),
        _ => Err(", and its output is lost".to_owned()),
    }
}

fn parse(text: &str) -> Result<Option<Position>, String> {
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
