//! Finds the tasks of a backup in the policy, and keeps what they print.

use guardian_backup::inventory::Inventory;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Outcome, RunResult, Streamed};
use guardian_ledger::loading::{BEGUN, UNCHANGED};
use guardian_lifecycle::command::Command;
use guardian_lifecycle::in_words;
use guardian_policy::{Hook, Policy};

use crate::plumbing::exec::WARNING;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Excerpt, printable};
use crate::plumbing::runner::{Listener, Runner};

const MOST_WARNINGS: usize = 100;
/// The most bytes of standard output that are kept. An inventory of 200,000 objects takes a third of this.
const MOST_OUTPUT: usize = 64 << 20;
/// The most bytes that are kept of one line of standard error.
const LONGEST_LINE: usize = 2000;

/// The task as the policy has it.
pub(super) fn own(policy: &Policy, name: &str) -> Result<Command, Failure> {
    command(policy, name, policy.tasks.get(name).filter(|task| !task.snapshot).map(|task| task.hook.clone()))
}

/// The task for a restore or a proof, which is the present built-in one if the policy has an older text.
pub(super) fn newest(policy: &Policy, name: &str) -> Result<Command, Failure> {
    command(policy, name, policy.newest_task(name))
}

fn command(policy: &Policy, name: &str, hook: Option<Hook>) -> Result<Command, Failure> {
    let hook = hook.ok_or_else(|| format!("policy {} has no task `{name}`: docs/backups.md says how to add one", policy.name))?;
    Ok(Command { name: format!("tasks.{name}"), hook })
}

/// Runs a task that only reads, and returns its standard output.
pub(super) async fn read(runner: &Runner, ordinal: u32, command: &Command) -> Result<String, Failure> {
    let (mut order, transcript) = (runner.unrecorded(ordinal, command).await?, Mutex::new(Transcript::default()));
    order.request.ends_with_client = true;
    let ended = runner.wait(&order, &transcript).await;
    let mut transcript = transcript.lock();
    transcript.end(&order, &ended)?;
    if transcript.is_damaged {
        return Err(format!("the output of `{}` in {} is incomplete, or over 64 MiB", name_of(&order), order.pod).into());
    }
    Ok(String::from_utf8_lossy(&transcript.output).into_owned())
}

pub(super) async fn inventory(runner: &Runner, ordinal: u32, command: &Command) -> Result<Inventory, Failure> {
    Ok(Inventory::parse(&read(runner, ordinal, command).await?))
}

fn name_of(order: &Order) -> &str {
    order.request.hook.trim_start_matches("tasks.")
}

/// What a task has printed.
#[derive(Default)]
pub(super) struct Transcript {
    /// Standard output that nobody has taken yet.
    pub(super) output: Vec<u8>,
    /// Whether standard output is incomplete.
    pub(super) is_damaged: bool,
    pub(super) warnings: Vec<String>,
    /// Whether a `load` has said that it begins to change the database, and not that it has undone that.
    pub(super) has_begun: bool,
    has_streamed: bool,
    line: Vec<u8>,
    errors: Excerpt,
}

impl Transcript {
    /// Takes what only the outcome has, and fails unless the task has succeeded.
    pub(super) fn end(&mut self, order: &Order, ended: &Result<Outcome, String>) -> Result<(), Failure> {
        let task = format!("`{}` in {}", name_of(order), order.pod);
        let outcome = ended.as_ref().map_err(|why| format!("the outcome of {task} is unknown: {why}"))?;
        // The runners of the first release return only the end of the output, as text.
        if !self.has_streamed {
            self.is_damaged |= outcome.stdout.dropped > 0 || outcome.stdout.text.contains(char::REPLACEMENT_CHARACTER);
            self.take_raw(outcome.stdout.text.as_bytes());
            self.take_errors(outcome.stderr.text.as_bytes());
        }
        self.take_errors(b"\n");
        self.has_begun |= outcome.stderr.dropped > 0 || outcome.stderr.text.contains(BEGUN);
        self.has_begun &= !outcome.stderr.text.trim_end().ends_with(UNCHANGED);
        match &outcome.result {
            RunResult::Exited { code: 0 } => Ok(()),
            RunResult::Exited { code } => Err(format!("{task} has failed with exit code {code}: {}", self.errors).into()),
            _ => Err(format!("{task} has failed ({}): {}", in_words(name_of(order), outcome), self.errors).into()),
        }
    }

    fn take_errors(&mut self, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend(piece.iter().take(LONGEST_LINE.saturating_sub(self.line.len())));
            if piece.ends_with(b"\n") {
                let line = printable(String::from_utf8_lossy(&std::mem::take(&mut self.line)).trim());
                self.take_line(&line);
            }
        }
    }

    fn take_line(&mut self, line: &str) {
        match line.strip_prefix(WARNING) {
            Some(warning) => {
                say!("{line}");
                self.warnings.extend((self.warnings.len() < MOST_WARNINGS).then(|| warning.to_owned()));
            }
            None if line == BEGUN => self.has_begun = true,
            None => self.errors.push(line),
        }
    }
}

impl Listener for Transcript {
    fn take(&mut self, streamed: &Streamed) {
        self.has_streamed = true;
        match (streamed.bytes(), streamed) {
            (Some((true, bytes)), _) => self.take_errors(&bytes),
            (Some((false, bytes)), _) => self.take_raw(&bytes),
            (None, Streamed::Stdout { .. } | Streamed::Dropped { stdout: 1.., .. }) => self.is_damaged = true,
            (None, _) => {}
        }
    }

    fn take_raw(&mut self, bytes: &[u8]) {
        self.has_streamed = true;
        if self.output.len() + bytes.len() > MOST_OUTPUT {
            self.is_damaged = true;
        } else {
            self.output.extend_from_slice(bytes);
        }
    }

    fn lost(&mut self, why: &str) {
        self.is_damaged = true;
        self.errors.push(&format!("the connection was lost: {why}"));
    }
}
