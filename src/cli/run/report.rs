//! Reports runs, before they start or after they have ended, as text or as a document.

use std::io::{self, Write as _};

use guardian_cluster::runner::Order;
use guardian_hook::protocol::{Program, RunResult};
use guardian_lifecycle::in_words;
use serde_json::{Value, json};

use super::Args;
use crate::cli::output::{Output, stdout};
use crate::ops::run::{Done, End, Run};

/// Prints what the command's own output does not say.
pub(super) fn complain(run: &Run, done: &Done) {
    let Order { pod, request, .. } = &done.order;
    let history = format!("guardian history -n {} {}", run.runner.set.namespace, run.runner.set.name());
    match &done.end {
        End::Ended(outcome) => {
            if outcome.result != (RunResult::Exited { code: 0 }) {
                say!("guardian: pod {pod}: {}", in_words(&run.command.name, outcome));
            }
        }
        End::Lost(why) => say!(
            "guardian: {why}: the outcome of {} in pod {pod} is unknown. It may still be running there, for at most {} s; the \
             controller records the outcome: `{history}`",
            run.command.name,
            request.timeout_ms.div_ceil(1000)
        ),
        End::Interrupted(_) => say!(
            "guardian: interrupted. {} continues in pod {pod} as run {}, for at most {} s; the controller records the outcome: \
             `{history}`",
            run.command.name,
            request.run_id,
            request.timeout_ms.div_ceil(1000)
        ),
    }
    if let Some(why) = &done.damage {
        say!("guardian: the output of {} is incomplete, so discard it and run the command again: {why}", run.command.name);
    }
    match &done.closed {
        Ok(false) => {}
        Ok(true) => say!("guardian: pod {pod} is being recreated, as `onFailure` says: see `{history}`"),
        Err(error) => say!("guardian: the outcome is not in the history yet ({error}): the controller will record it"),
    }
}

/// Prints the document, if the output format is one.
pub(super) fn print(args: &Args, run: &Run, done: &[Done]) -> io::Result<()> {
    if args.output == Output::Table {
        return Ok(());
    }
    let runs = done.iter().map(|done| item(&done.order, true, Some(done))).collect::<Vec<_>>();
    write(args, &document(args, run, done.last().and_then(Done::exit), &runs))
}

/// Prints what would run.
pub(super) fn rehearsed(args: &Args, run: &Run, orders: &[Order]) -> io::Result<()> {
    if args.output != Output::Table {
        return write(args, &document(args, run, None, &orders.iter().map(|order| item(order, false, None)).collect::<Vec<_>>()));
    }
    let mut out = stdout::styled();
    for order in orders {
        let what = match &order.request.program {
            Program::Script { name, .. } => format!("script {name}"),
            Program::Command(argv) => format!("command {}", json!(argv)),
        };
        let (name, pod, container) = (&run.command.name, &order.pod, &order.container);
        let seconds = order.request.timeout_ms.div_ceil(1000);
        writeln!(out, "{name} would run in pod {pod}, container {container}, for at most {seconds} s: {what} (dry run)")?;
    }
    Ok(())
}

fn write(args: &Args, document: &Value) -> io::Result<()> {
    let mut out = stdout::styled();
    args.output.document(&mut out, document)
}

fn document(args: &Args, run: &Run, exit: Option<u8>, runs: &[Value]) -> Value {
    json!({
        "namespace": run.runner.set.namespace,
        "set": run.runner.set.name(),
        "name": run.command.name,
        "policy": run.runner.policy.name,
        "revision": run.runner.policy.revision,
        "dryRun": args.dry_run,
        "exit": exit,
        "runs": runs,
    })
}

fn item(order: &Order, is_claimed: bool, done: Option<&Done>) -> Value {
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
