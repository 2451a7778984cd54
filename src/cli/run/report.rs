//! Reports runs, before they start or after they have ended: as text, as a document, and as an exit code.

use std::io::{self, Write as _};

use guardian_core::lifecycle::command::DECLINED;
use guardian_core::lifecycle::in_words;
use guardian_core::names;
use guardian_hook::protocol::{EMPTY_COMMAND, Outcome, Program, RunResult};
use serde_json::{Value, json};

use super::super::table::Output;
use super::Caller;
use crate::controller::Order;
use crate::ops::failure::Failure;

/// A run and how it ended.
pub(super) struct Done {
    pub(super) order: Order,
    pub(super) end: End,
    /// Why the command's standard output has not arrived completely.
    pub(super) damage: Option<String>,
}

/// How a run ended.
pub(super) enum End {
    /// The runner has reported the outcome.
    Ended(Outcome),
    /// It may have been started, but its outcome is unknown here.
    Lost(String),
    /// This signal ended the wait.
    Interrupted(u8),
}

impl Done {
    /// Exit code of the command, or the code that stands for its outcome. `None` if that is unknown.
    pub(super) fn exit(&self) -> Option<u8> {
        match &self.end {
            End::Ended(outcome) => Some(exit(&outcome.result)),
            End::Lost(_) | End::Interrupted(_) => None,
        }
    }

    /// Whether the command has left the work to another pod, before it wrote any standard output.
    pub(super) fn has_declined(&self) -> bool {
        self.exit() == Some(DECLINED) && matches!(&self.end, End::Ended(outcome) if outcome.stdout.text.is_empty())
    }

    /// Exit code of `guardian run`.
    pub(super) fn exit_code(&self) -> u8 {
        match self.end {
            End::Interrupted(signal) => 128 + signal,
            _ if self.exit() == Some(0) && self.damage.is_some() => 1,
            _ => self.exit().unwrap_or(1),
        }
    }
}

/// The exit code that a shell would return.
fn exit(result: &RunResult) -> u8 {
    match result {
        RunResult::Exited { code } => u8::try_from(*code).unwrap_or(u8::MAX),
        RunResult::Signaled { signal } => 128_u8.saturating_add(u8::try_from(*signal).unwrap_or(u8::MAX)),
        RunResult::TimedOut => 124,
        RunResult::NotExecutable { .. } => 126,
        // The guardian's runner is missing, not the command.
        RunResult::NotFound { what } if what == names::RUNNER || what == EMPTY_COMMAND => 1,
        RunResult::NotFound { .. } => 127,
        _ => 1,
    }
}

/// Prints what the command's own output does not say. `closed`: whether the controller recreates the pod, or why the outcome could not be recorded.
pub(super) fn complain(caller: &Caller<'_>, done: &Done, closed: &Result<bool, Failure>) {
    let Order { pod, request, .. } = &done.order;
    let history = format!("guardian history -n {} {}", caller.runner.set.namespace, caller.args.set);
    match &done.end {
        End::Ended(outcome) => {
            if outcome.result != (RunResult::Exited { code: 0 }) {
                say!("guardian: pod {pod}: {}", in_words(&caller.command.name, outcome));
            }
        }
        End::Lost(why) => say!(
            "guardian: {why}: the outcome of {} in pod {pod} is unknown. It may still be running there, for at most {} s; the \
             controller records the outcome: `{history}`",
            caller.command.name,
            request.timeout_ms.div_ceil(1000)
        ),
        End::Interrupted(_) => say!(
            "guardian: interrupted. {} continues in pod {pod} as run {}, for at most {} s; the controller records the outcome: \
             `{history}`",
            caller.command.name,
            request.run_id,
            request.timeout_ms.div_ceil(1000)
        ),
    }
    if let Some(why) = &done.damage {
        say!("guardian: the output of {} is incomplete, so discard it and run the command again: {why}", caller.command.name);
    }
    match closed {
        Ok(false) => {}
        Ok(true) => say!("guardian: pod {pod} is being recreated, as `onFailure` says: see `{history}`"),
        Err(error) => say!("guardian: the outcome is not in the history yet ({error}): the controller will record it"),
    }
}

/// Prints the document, if the output format is one.
pub(super) fn print(caller: &Caller<'_>, done: &[Done]) -> io::Result<()> {
    if caller.args.output == Output::Table {
        return Ok(());
    }
    let runs = done.iter().map(|done| run(&done.order, true, Some(done))).collect::<Vec<_>>();
    write(caller, &document(caller, done.last().and_then(Done::exit), &runs))
}

/// Prints what would run.
pub(super) fn rehearsed(caller: &Caller<'_>, orders: &[Order]) -> io::Result<()> {
    if caller.args.output != Output::Table {
        return write(caller, &document(caller, None, &orders.iter().map(|order| run(order, false, None)).collect::<Vec<_>>()));
    }
    let mut out = anstream::AutoStream::auto(io::stdout().lock());
    for order in orders {
        let what = match &order.request.program {
            Program::Script { name, .. } => format!("script {name}"),
            Program::Command(argv) => format!("command {}", json!(argv)),
        };
        let (name, pod, container) = (&caller.command.name, &order.pod, &order.container);
        let seconds = order.request.timeout_ms.div_ceil(1000);
        writeln!(out, "{name} would run in pod {pod}, container {container}, for at most {seconds} s: {what} (dry run)")?;
    }
    Ok(())
}

fn write(caller: &Caller<'_>, document: &Value) -> io::Result<()> {
    let mut out = anstream::AutoStream::auto(io::stdout().lock());
    caller.args.output.document(&mut out, document)
}

fn document(caller: &Caller<'_>, exit: Option<u8>, runs: &[Value]) -> Value {
    json!({
        "namespace": caller.runner.set.namespace,
        "set": caller.args.set,
        "name": caller.command.name,
        "policy": caller.runner.policy.name,
        "revision": caller.runner.policy.revision,
        "dryRun": caller.args.dry_run,
        "exit": exit,
        "runs": runs,
    })
}

fn run(order: &Order, is_claimed: bool, done: Option<&Done>) -> Value {
    let (command, script) = match &order.request.program {
        Program::Command(argv) => (Some(argv), None),
        Program::Script { name, .. } => (None, Some(name)),
    };
    let outcome = done.and_then(|done| match &done.end {
        End::Ended(outcome) => Some(outcome),
        End::Lost(_) | End::Interrupted(_) => None,
    });
    json!({
        "pod": order.pod,
        "container": order.container,
        "command": command,
        "script": script,
        "timeoutMs": order.request.timeout_ms,
        "runId": is_claimed.then_some(&order.request.run_id),
        "result": outcome.map(|outcome| &outcome.result),
        "exit": done.and_then(Done::exit),
        "durationMs": outcome.map(|outcome| outcome.duration_ms),
        "stdout": outcome.map(|outcome| &outcome.stdout.text),
        "stdoutDropped": outcome.map(|outcome| outcome.stdout.dropped),
        "stderr": outcome.map(|outcome| &outcome.stderr.text),
        "stderrDropped": outcome.map(|outcome| outcome.stderr.dropped),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_is_passed_on_as_a_shell_would() {
        let rows = [
            (RunResult::Exited { code: 0 }, 0),
            (RunResult::Exited { code: 255 }, 255),
            (RunResult::Signaled { signal: 9 }, 137),
            (RunResult::TimedOut, 124),
            (RunResult::NotExecutable { what: "x".into() }, 126),
            (RunResult::NotFound { what: "x in PATH".into() }, 127),
            (RunResult::NotFound { what: names::RUNNER.into() }, 1),
            (RunResult::NotFound { what: EMPTY_COMMAND.into() }, 1),
            (RunResult::NotStarted { message: "x".into() }, 1),
            (RunResult::Interrupted, 1),
            (RunResult::Unknown, 1),
        ];
        for (result, code) in rows {
            assert_eq!(exit(&result), code, "{result:?}");
        }
    }
}
