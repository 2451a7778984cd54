//! `stop`: the pod's preStop.
//!
//! The kubelet discards the output of a preStop. So it is kept in `run/stop-LIFE.json` and copied to the container's log, through the standard
//! output of process 1 if that is a pipe. The exit status only makes the kubelet send the Event `FailedPreStopHook`; it stops the container in
//! any case.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use rustix::fd::{AsFd, BorrowedFd};
use rustix::fs::{FileType, Mode, OFlags, fstat, open};
use rustix::io::write;
use rustix::process::getpid;

use super::claim::{Claim, ClaimContent, Earlier, attach, await_runs_of, claim, forget_old, is_claimed};
use super::clock::{monotonic_ms, pause, realtime_ms};
use super::container_start::ContainerStart;
use super::daemons::{AtRunnerEnd, outlive};
use super::environment::Environment;
use super::exit::{FAULT, become_command, exit_status, in_words};
use super::facts::{self, StoredFacts};
use super::files::Durability;
use super::folder::{Pod, RunnerFolder, STOP};
use super::free_memory::FreeMemory;
use super::run::{outcome, record};
use super::spawn::Program;
use super::stdio::{complain, line, report_failure};
use super::supervise::{Output, supervise};
use crate::protocol::{ANSWER_AFTER_MS, Chained, InPodHook, Installed, MAX_TIMEOUT_MS, Outcome, RunResult, Tail};

/// Maximum age of a reason when preStop starts, in milliseconds. It is sent only to a pod that is being deleted, which cannot be undone, so it stays
/// valid for the longest stop: a kubelet that restarts in the meantime runs preStop again.
const FRESH_MS: u64 = MAX_TIMEOUT_MS;

/// Maximum bytes of each stream that are copied to the container's log; the outcome contains more.
const MAX_LOGGED: usize = 8 * 1024;

/// Longest line that is written to a pipe atomically, so that it does not mix with the application's output (`PIPE_BUF` minus the prefix).
const MAX_LINE: usize = 4000;

/// Lets a `switchover` end: cut off in the middle, it may leave no pod that accepts writes. Then waits for the reason, runs the hook unless the StatefulSet is
/// on hold, and executes the user's own preStop; or runs that first.
pub(super) fn stop(folder: &RunnerFolder, env: &Environment) -> u8 {
    let mut installed = match folder.hooks() {
        Ok(installed) => installed,
        Err(e) => {
            complain(&e.to_string());
            return FAULT;
        }
    };
    await_runs_of(folder, "switchover");
    let own = installed.chained.take();
    let (before, after) = if installed.own_first { (own, None) } else { (None, own) };
    let first = before.map_or(0, |own| run_first(&own, env));
    let status = match (installed.hooks.get("preStop"), folder.pod()) {
        (None, _) => 0,
        (Some(hook), Ok(pod)) => run_hook(folder, env, &pod, &installed, hook),
        (Some(_), Err(e)) => {
            complain(&e.to_string());
            FAULT
        }
    };
    match after {
        None => first.max(status),
        Some(Chained::Sleep { seconds }) => {
            pause(seconds.saturating_mul(1000));
            status
        }
        // Exactly as without the guardian, limited only by the grace period.
        Some(Chained::Exec(argv)) => become_command(&argv, env, "the preStop of the pod"),
    }
}

/// Runs the user's own preStop and waits for its end, limited only by the grace period.
fn run_first(own: &Chained, env: &Environment) -> u8 {
    match own {
        Chained::Sleep { seconds } => {
            pause(seconds.saturating_mul(1000));
            0
        }
        Chained::Exec(argv) => {
            exit_status(&supervise(Program::new(argv, env), None, MAX_TIMEOUT_MS, Output::Passed, &|| ()).result)
        }
    }
}

/// Runs the hook once in this life of the container: a kubelet or container runtime that restarts while the pod stops calls preStop again.
fn run_hook(folder: &RunnerFolder, env: &Environment, pod: &Pod, installed: &Installed, hook: &InPodHook) -> u8 {
    let life = ContainerStart::of(env).map(|life| life.id);
    // Without `/proc`, every call is a new one.
    let run_id = format!("stop-{}", life.as_ref().map_or_else(|| realtime_ms().to_string(), |life| life.replace('/', "-")));
    if is_claimed(folder, &run_id) {
        return earlier(folder, &run_id, hook);
    }
    let oldest = realtime_ms().saturating_sub(FRESH_MS);
    let known = facts::wait_for(folder, &folder.file(STOP), installed.reason_wait_ms, |known| known.at_ms >= oldest);
    let known = known.unwrap_or_default();
    if known.on_hold {
        log(env, &[format!("preStop ({}) is not run: the set is on hold", known.reason())]);
        return 0;
    }
    let note = ClaimContent {
        hook: "preStop".into(),
        pid: getpid().as_raw_pid(),
        claimed_ms: realtime_ms(),
        timeout_ms: hook.timeout_ms,
        life,
    };
    // Not synced to disk: the user's own preStop may follow, and a slow disk must not use up the grace period.
    let held = match claim(folder, &run_id, &line(&note), Durability::Cached) {
        Ok(Claim::Taken) => return earlier(folder, &run_id, hook),
        Ok(Claim::Ours(held)) => Some(held),
        Err(e) => {
            complain(&e.to_string());
            None
        }
    };
    outlive(AtRunnerEnd::GoOn, || {
        let ended = carry_out(folder, env, pod, hook, &run_id, &known);
        forget_old(folder);
        if let Err(e) = record(folder, &run_id, &line(&ended), Durability::Cached) {
            complain(&e);
        }
        drop(held);
        let status = exit_status(&ended.result);
        if status != 0 {
            let what = format!("preStop ({}) {}", known.reason(), in_words(&ended.result));
            report_failure(env, &what, [&ended.stdout, &ended.stderr]);
        }
        log_outcome(env, known.reason(), &ended);
        status
    })
}

fn carry_out(
    folder: &RunnerFolder,
    env: &Environment,
    pod: &Pod,
    hook: &InPodHook,
    run_id: &str,
    known: &StoredFacts,
) -> Outcome {
    let mut env = pod.environment(env, "preStop", hook);
    known.set_variables(&mut env);
    let program = Program::new(&folder.argv(hook), &env);
    outcome(run_id, supervise(program, FreeMemory::of(&env), hook.timeout_ms, Output::Kept, &|| ()))
}

/// Waits for the end of the call that runs the hook, and returns its exit status.
fn earlier(folder: &RunnerFolder, run_id: &str, hook: &InPodHook) -> u8 {
    let end = monotonic_ms() + hook.timeout_ms + ANSWER_AFTER_MS;
    let outcome = match attach(folder, run_id, end) {
        Earlier::Outcome(bytes) => serde_json::from_slice::<Outcome>(&bytes).ok(),
        Earlier::Interrupted | Earlier::Alive => None,
    };
    let result = outcome.map_or(RunResult::Interrupted, |outcome| outcome.result);
    complain(&format!("preStop was started by an earlier call, and {}", in_words(&result)));
    exit_status(&result)
}

/// Reports to the kubelet, which shows this if the exit status is not 0, and to the container's log.
fn log_outcome(env: &Environment, reason: &str, ended: &Outcome) {
    let mut lines = Vec::new();
    lines.push(format!("preStop ({reason}) {} after {} ms", in_words(&ended.result), ended.duration_ms));
    for (name, tail) in [("stdout", &ended.stdout), ("stderr", &ended.stderr)] {
        let text = last_of(tail);
        lines.extend(text.lines().map(|l| format!("preStop {name}: {}", l.chars().take(MAX_LINE / 4).collect::<String>())));
    }
    log(env, &lines);
}

/// Writes to standard error and to the container's log.
fn log(env: &Environment, lines: &[String]) {
    let log = container_log(env);
    for text in lines {
        complain(text);
        if let Some(log) = &log {
            // A single write, which may fail: a full log must not delay the stop.
            let _ = write(log, format!("guardian-hook: {text}\n").as_bytes());
        }
    }
}

fn last_of(tail: &Tail) -> &str {
    let mut from = tail.text.len().saturating_sub(MAX_LOGGED);
    while !tail.text.is_char_boundary(from) {
        from += 1;
    }
    tail.text.get(from..).unwrap_or_default()
}

/// The standard output of process 1, if it is a pipe to the container runtime. A file would belong to the application. `GUARDIAN_LOG` names
/// another pipe for tests.
fn container_log(env: &Environment) -> Option<rustix::fd::OwnedFd> {
    let path = env.get(&b"GUARDIAN_LOG"[..]).map_or(&b"/proc/1/fd/1"[..], Vec::as_slice);
    let fd = open(path, OFlags::WRONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty()).ok()?;
    is_pipe(fd.as_fd()).then_some(fd)
}

fn is_pipe(fd: BorrowedFd<'_>) -> bool {
    fstat(fd).is_ok_and(|s| FileType::from_raw_mode(s.st_mode) == FileType::Fifo)
}
