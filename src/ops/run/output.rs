//! Passes on the command's output as if it ran locally: standard output to standard output, standard error to standard error.

use std::io::{self, Write};
use std::time::Instant;

use guardian_backup::contents::Scanner;
use guardian_backup::inventory::Inventory;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Outcome, RunResult, Streamed, Tail};
use guardian_lifecycle::command::DUMP;

use super::done::End;
use crate::plumbing::messages::{Progress, printable};
use crate::plumbing::runner::Listener;

/// Passes on the output of one run.
pub(super) struct Relay {
    /// False if the output is part of a document that is printed at the end.
    is_on: bool,
    what: String,
    began: Instant,
    /// A status line on a terminal, until the command itself writes something.
    progress: Option<Progress>,
    /// Bytes of standard output and standard error that have been passed on or reported as missing.
    seen: [u64; 2],
    has_streamed: bool,
    was_lost: bool,
    /// Why standard output is not what the command has written.
    damage: Option<String>,
    /// Whether a write to standard output has failed. Nothing more is written then, so that the output has no hole.
    is_closed: bool,
    /// Reads standard output if that is a dump.
    scanner: Option<Scanner>,
}

impl Relay {
    pub(super) fn new(is_on: bool, name: &str, order: &Order, is_one_of_several: bool) -> Self {
        if is_on && is_one_of_several {
            say!("guardian: {name} in pod {}:", order.pod);
        }
        let what = format!("{name} is running in pod {}, timeout {} s", order.pod, order.request.timeout_ms.div_ceil(1000));
        Self {
            is_on,
            what,
            began: Instant::now(),
            progress: Some(Progress::start()),
            seen: [0; 2],
            has_streamed: false,
            was_lost: false,
            damage: None,
            is_closed: false,
            scanner: (name == DUMP).then(Scanner::default),
        }
    }

    /// The run has ended. Returns why standard output is incomplete, if it is.
    pub(super) fn end(&mut self, end: &End) -> Option<String> {
        self.progress = None;
        if let End::Ended(outcome) = end {
            self.complete_from(outcome);
            if outcome.result == (RunResult::Exited { code: 0 }) {
                self.check_dump();
            }
        }
        self.damage.take()
    }

    fn check_dump(&mut self) {
        let Some(contents) = self.scanner.take().and_then(Scanner::finish) else { return };
        if let Err(defect) = contents.require_whole(&Inventory::default(), None) {
            self.damaged(printable(&format!("it {defect}")));
        }
    }

    /// Output that did not arrive while the command ran is taken from the outcome, as far as it is there.
    fn complete_from(&mut self, outcome: &Outcome) {
        let tails = [&outcome.stdout, &outcome.stderr];
        let has_output = tails.iter().any(|tail| !tail.text.is_empty());
        if !self.is_on || !has_output || self.has_streamed && !self.was_lost {
            return;
        }
        if !self.was_lost {
            say!("guardian: the runner in this pod is an older version, which returns output only at the end");
        }
        let [(lost_out, out), (lost_err, err)] = [rest(&outcome.stdout, self.seen[0]), rest(&outcome.stderr, self.seen[1])];
        self.missing([lost_out, lost_err], "only the last part is kept");
        if outcome.stdout.text.contains(char::REPLACEMENT_CHARACTER) {
            self.damaged("its end was kept as text, which has changed the bytes that are not UTF-8".to_owned());
        }
        self.pass_on(false, out.as_bytes());
        self.pass_on(true, err.as_bytes());
    }

    fn damaged(&mut self, why: String) {
        self.damage.get_or_insert(why);
    }

    fn missing(&mut self, bytes: [u64; 2], why: &str) {
        let [stdout, _] = bytes;
        if stdout > 0 {
            self.damaged("bytes are missing".to_owned());
        }
        for ((name, bytes), seen) in ["output", "error"].into_iter().zip(bytes).zip(&mut self.seen) {
            *seen += bytes;
            if bytes > 0 && self.is_on {
                say!("guardian: {bytes} bytes of standard {name} are missing here, because {why}");
            }
        }
    }

    /// If the output cannot be written, the command is still waited for, so that its outcome is recorded.
    fn pass_on(&mut self, is_stderr: bool, bytes: &[u8]) {
        if bytes.is_empty() || !self.is_on {
            return;
        }
        self.progress = None;
        let [out, err] = &mut self.seen;
        *(if is_stderr { err } else { out }) += bytes.len() as u64;
        if !is_stderr && let Some(scanner) = &mut self.scanner {
            scanner.take(bytes);
        }
        if is_stderr {
            let _ = write(io::stderr(), bytes);
        } else if !self.is_closed
            && let Err(error) = write(io::stdout(), bytes)
        {
            self.is_closed = true;
            self.damaged(format!("it could not be written: {error}"));
        }
    }
}

impl Listener for Relay {
    fn tick(&mut self) {
        let seconds = self.began.elapsed().as_secs();
        if let Some(progress) = &mut self.progress {
            progress.say(&format!("{} ({seconds} s)", self.what));
        }
    }

    fn take(&mut self, streamed: &Streamed) {
        self.has_streamed = true;
        if let Streamed::Dropped { stdout, stderr } = streamed {
            self.missing([*stdout, *stderr], "it was not read in time");
        }
        match streamed.bytes() {
            Some((is_stderr, bytes)) => self.pass_on(is_stderr, &bytes),
            None if matches!(streamed, Streamed::Stdout { .. }) => self.damaged("a part of it was garbled".to_owned()),
            None => {}
        }
    }

    fn take_raw(&mut self, bytes: &[u8]) {
        self.has_streamed = true;
        self.pass_on(false, bytes);
    }

    fn lost(&mut self, why: &str) {
        self.was_lost = true;
        if self.is_on {
            self.progress = None;
            say!("guardian: {why}; reconnecting");
        }
    }
}

fn write(mut to: impl Write, bytes: &[u8]) -> io::Result<()> {
    to.write_all(bytes)?;
    to.flush()
}

/// What is left of a stream after its first `seen` bytes: the number of lost bytes, and the text. If invalid UTF-8 was replaced, positions in
/// the text are not exact; then only the part beyond `seen` is certain to be new.
fn rest(tail: &Tail, seen: u64) -> (u64, &str) {
    let lost = tail.dropped.saturating_sub(seen);
    let skip = usize::try_from(seen.saturating_sub(tail.dropped)).unwrap_or(usize::MAX).min(tail.text.len());
    (lost, tail.text.get(tail.text.ceil_char_boundary(skip)..).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_passed_on_before_a_connection_was_lost_is_not_told_twice() {
        let tail = |text: &str, dropped| Tail { text: text.into(), dropped };
        let rows = [
            (tail("abc", 0), 0, (0, "abc")),
            (tail("abc", 0), 2, (0, "c")),
            (tail("abc", 0), 3, (0, "")),
            (tail("abc", 10), 4, (6, "abc")),
            (tail("abc", 10), 12, (0, "c")),
            (tail("abc", 10), 99, (0, "")),
            (tail("äb", 0), 1, (0, "b")),
        ];
        for (tail, seen, expected) in rows {
            assert_eq!(rest(&tail, seen), expected, "{tail:?} {seen}");
        }
    }
}
