//! `guardian run`: runs a task or a hook of the policy on demand.

mod report;

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use guardian_policy::MAX_TIMEOUT;

use super::flags::duration;
use super::flags::target::Target;
use super::output::Output;
use crate::ops::run::direct::DirectRun;
use crate::ops::run::{self, Done, Run};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Run a task or hook of the policy now, and return its output and exit code
///
/// Runs in the pod that its `target` selects, or in --pod; with `target: all` in one pod after another, up to the first failure. It runs once, without
/// `retries`, and with GUARDIAN_REASON=Requested. `guardian history` records who ran it. While it runs, the guardian starts nothing else in that pod.
/// It is refused if the guardian is already running something there, or if the StatefulSet is on hold.
///
/// A task named `dump` without a `target` runs in a replica that has caught up, has the primary's tables and is not shed by a rule, or
/// else in the primary. If it exits with code 75 and no standard output, the next pod is tried.
///
/// The task `store-password` is refused while a password in the pod differs from that in its Secret. That check needs permission to read
/// the Secret.
///
/// A check, and with -f any command in a StatefulSet that is not guarded yet, runs through a plain exec. Its output comes at its end,
/// it lacks the variables that only the controller knows, and it keeps running after its timeout.
///
/// Interrupting `guardian run` does not stop the command: it continues in the pod until it ends or its timeout is reached.
///
/// You need permission to exec into the pods, to read the StatefulSet, its pods, the policies and their approvals, and to write ConfigMaps in the
/// namespace.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes: that of the command; 128 + N if signal N ended it; 124 if it reached its timeout;
126 if it cannot be executed; 127 if it does not exist; 130 or 143 if `guardian run` itself was
interrupted; 1 if its standard output is incomplete, and for other failures; 2 for usage errors.
Messages of `guardian run` on standard error begin with `guardian:`. With -o json, `exit` is the
exit code of the command.

Examples:
  guardian run -n shop redis nightly
  guardian run -n shop redis rejoin --pod redis-1
  guardian run -n shop redis metrics.redis_keys -f policy.yaml
  guardian run -n shop redis dump --timeout 1h > dump.rdb
  guardian run -n shop redis nightly --dry-run")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// Task or hook of its policy; `tasks.NAME` or `hooks.NAME` if both exist. Or a check: `role`, `identity`, `inspect`, `metrics.NAME`,
    /// `drill.list` or `drill.members`
    #[arg(value_name = "TASK|HOOK")]
    name: String,
    /// Try the command of the policy in this file, which need not be applied. The run is real. It is not recorded, so the guardian
    /// does not wait for its end
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Run in this pod, overriding the target
    #[arg(long)]
    pod: Option<String>,
    /// Override the policy's timeout
    #[arg(long, value_name = "DURATION", value_parser = duration(MAX_TIMEOUT.as_secs() / 3600))]
    timeout: Option<Duration>,
    /// Only show what would run, and where
    #[arg(long)]
    dry_run: bool,
    /// Output format; by default, the command's output is passed on as it is written
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

/// Returns the exit code.
pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    args.target.open(connection, async |set| {
        let is_trial = !args.files.is_empty();
        let runner = run::runner(set, &args.files).await?;
        if let Some(direct) = DirectRun::find(&runner, &args.name, args.pod.as_deref(), is_trial).await? {
            return run_directly(args, &direct).await;
        }
        let run = Run::find(runner, &args.name, args.pod.as_deref(), args.timeout, is_trial).await?;
        if args.dry_run {
            report::rehearsed(args, &run, &run.plan().await?)?;
            return Ok(0);
        }
        let mut done = Vec::new();
        let ended = |one: Done| {
            report::complain(&run, &one);
            done.push(one);
        };
        let interrupted = run.carry_out(args.output == Output::Table, ended).await;
        // The results of the commands that ran are printed even if there was an error afterwards.
        report::print(args, &run, &done)?;
        Ok(interrupted?.unwrap_or_else(|| done.last().map_or(1, Done::exit_code)))
    })
}

async fn run_directly(args: &Args, direct: &DirectRun<'_>) -> Result<u8, Failure> {
    let name = &direct.name;
    if args.output != Output::Table {
        return Err(Failure::usage(format!("-o is for tasks and hooks in guarded pods: leave it out to run {name}")));
    }
    if args.dry_run {
        anstream::println!("{name} would run in pod {}", direct.pod_name());
        return Ok(0);
    }
    let ended = direct.carry_out(args.timeout).await?;
    drop(io::stderr().write_all(ended.stderr.as_bytes()));
    let written = io::stdout().write_all(&ended.stdout).and_then(|()| io::stdout().flush());
    // The output may be the purpose of the command. After a failure, its own exit code says more.
    if ended.code == 0 {
        written?;
    }
    match direct.format.and_then(|format| format.fault(&String::from_utf8_lossy(&ended.stdout))) {
        Some(fault) if ended.code == 0 => Err(format!("the output of {name} is invalid: {fault}").into()),
        _ => Ok(ended.code),
    }
}
