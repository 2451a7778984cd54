//! `run`: request -> claim -> process -> outcome.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use rustix::fd::OwnedFd;
use rustix::fs::unlink;

use super::claim::{Claim, ClaimContent, Earlier, attach, claim, forget_old, is_claimed};
use super::clock::{monotonic_ms, pause, realtime_ms};
use super::container_start::ContainerStart;
use super::daemons::{AtRunnerEnd, outlive};
use super::environment::{self, Environment};
use super::files::{Durability, EXECUTABLE, READABLE, put};
use super::folder::RunnerFolder;
use super::free_memory::FreeMemory;
use super::receipts::read_input;
use super::request::receive;
use super::signals::catch_signals;
use super::spawn;
use super::stdio::{self, complain, line};
use super::stream::BEGUN;
use super::supervise::{Ended, Output, another_comes, held, supervise};
use crate::protocol::{ANSWER_AFTER_MS, Outcome, Program, Refusal, Request, RunResult};

/// How often a program is repeated that does not undo what is held. Those who wait for that may use up what it needs, such as connections.
const UNDO_RETRIES: u32 = 7;
/// The first pause before that, in milliseconds. Each one is twice as long as the one before, so all of them take 13 s.
const UNDO_PAUSE_MS: u64 = 100;

/// Answers on standard output. The exit status is 0 whenever there is an answer, which contains how the hook ended. `holds`: whether the hook ends with
/// its client.
pub(super) fn run(folder: &RunnerFolder, env: &Environment, holds: bool) -> u8 {
    // The client may disconnect at any time; the hook continues.
    catch_signals();
    let answer = match receive::<Request>(folder) {
        Err(why) => line(&refused("", why)),
        Ok(request) => match request.fault() {
            Some(message) => line(&refused(&request.run_id, Refusal::BadRequest { message })),
            None => return start_or_attach(folder, env, &request, holds),
        },
    };
    stdio::print(&answer);
    0
}

pub(super) fn start_or_attach(folder: &RunnerFolder, env: &Environment, request: &Request, holds: bool) -> u8 {
    let answer = match claim(folder, &request.run_id, &note(env, request), Durability::Synced) {
        // On a full disk, a claim cannot be written, but it may be there.
        Err(e) if !is_claimed(folder, &request.run_id) => {
            // Makes room for the next attempt.
            forget_old(folder);
            line(&refused(&request.run_id, Refusal::Unwritable { message: e.to_string() }))
        }
        Ok(Claim::Ours(held)) => {
            // What is held must be undone whatever becomes of this process.
            let at_end = if holds { AtRunnerEnd::GoOn } else { AtRunnerEnd::Stop };
            return outlive(at_end, || start(folder, env, request, holds, held));
        }
        Err(_) | Ok(Claim::Taken) => {
            let end = monotonic_ms() + request.timeout_ms + ANSWER_AFTER_MS;
            match attach(folder, &request.run_id, end) {
                Earlier::Outcome(answer) => answer,
                Earlier::Interrupted => line(&Outcome::of(&request.run_id, RunResult::Interrupted)),
                Earlier::Alive => line(&refused(&request.run_id, Refusal::StillRunning)),
            }
        }
    };
    stdio::print(&answer);
    0
}

fn start(folder: &RunnerFolder, env: &Environment, request: &Request, holds: bool, held: OwnedFd) -> u8 {
    // Only now: this id must not be forgotten before it is looked up.
    forget_old(folder);
    // A slow reader has as much time for the end of the output as the command had.
    let deadline = if request.stream { monotonic_ms() + request.timeout_ms } else { 0 };
    let (unsent, outcome) = carry_out(folder, env, request, holds);
    // A container runtime neither reads nor closes the output of a client that is gone.
    let deadline = if request.ends_with_client && outcome.result == RunResult::Interrupted { 0 } else { deadline };
    let answer = line(&outcome);
    drop(outcome);
    // The process has run, so the client gets the outcome even if it cannot be recorded.
    if let Err(e) = record(folder, &request.run_id, &answer, Durability::Synced) {
        complain(&e);
    }
    drop(held);
    // The outcome is recorded by now. If the reader is stuck in the middle of a line, it must not follow: clients get it when they ask again.
    if stdio::print_until(&unsent, deadline).is_ok() {
        drop(unsent);
        if stdio::print_until(&answer, deadline).is_ok() && request.raw {
            // The client closes the connection when everything has arrived. Until then, it may send receipts.
            let end = deadline.max(monotonic_ms()) + ANSWER_AFTER_MS;
            while another_comes(end.saturating_sub(monotonic_ms())) && request.receipts && read_input().is_some() {}
        }
    }
    0
}

fn carry_out(folder: &RunnerFolder, env: &Environment, request: &Request, holds: bool) -> (Vec<u8>, Outcome) {
    let mut env = env.clone();
    environment::set(&mut env, &request.env);
    let undo_script = folder.undo_script(&request.run_id);
    let undo = match request.undo.as_ref().filter(|_| holds) {
        Some(Program::Script { text, .. }) => {
            if let Err(e) = put(&undo_script, text.as_bytes(), EXECUTABLE, Durability::Cached) {
                return (Vec::new(), Outcome::of(&request.run_id, RunResult::NotStarted { message: e.to_string() }));
            }
            Some(Program::Command([undo_script.clone()].into()))
        }
        other => other.cloned(),
    };
    let output = match &undo {
        None if holds => Output::Held,
        None if request.stream && request.raw => {
            Output::Raw { ends_with_client: request.ends_with_client, receipts: request.receipts }
        }
        None if request.stream => Output::Streamed,
        _ => Output::Kept,
    };
    let script = folder.run_script(&request.run_id);
    let execute = |program, timeout_ms, output| execute(&script, &env, program, None, timeout_ms, output, &|| ());
    let mut ended = execute(&request.program, request.timeout_ms, output);
    if let Some(undo) = &undo {
        let timeout_ms = request.undo_timeout_ms.unwrap_or(request.timeout_ms);
        let has_begun = succeeded(&ended);
        if has_begun {
            stdio::print(BEGUN);
            let began = monotonic_ms().saturating_sub(ended.duration_ms);
            ended.result = held(began + request.timeout_ms);
            ended.duration_ms = monotonic_ms() - began;
        }
        let mut undone = execute(undo, timeout_ms, Output::Kept);
        for n in 0..UNDO_RETRIES {
            if succeeded(&undone) {
                break;
            }
            pause(UNDO_PAUSE_MS << n);
            undone = execute(undo, timeout_ms, Output::Kept);
        }
        if has_begun && !succeeded(&undone) {
            ended = undone;
        }
        let _ = unlink(&*undo_script);
    }
    (core::mem::take(&mut ended.unsent), outcome(&request.run_id, ended))
}

const fn succeeded(ended: &Ended) -> bool {
    matches!(ended.result, RunResult::Exited { code: 0 })
}

/// Runs a program to its end. A script is in the file `script` meanwhile. Each of its processes may allocate at most `memory` bytes.
///
/// Not inlined, because the size of the runner is limited.
#[inline(never)]
pub(super) fn execute(
    script: &str,
    env: &Environment,
    program: &Program,
    memory: Option<u64>,
    timeout_ms: u64,
    output: Output,
    meanwhile: &dyn Fn(),
) -> Ended {
    let limited = prepare(script, env, program).map(|program| program.limited_to(memory));
    let ended = supervise(limited, FreeMemory::of(env), timeout_ms, output, meanwhile);
    if matches!(program, Program::Script { .. }) {
        let _ = unlink(script);
    }
    ended
}

/// Makes a program ready to start. A script is written to the file `script`, which the caller removes.
pub(super) fn prepare(script: &str, env: &Environment, program: &Program) -> Result<spawn::Program, RunResult> {
    let argv: Vec<&[u8]> = match program {
        Program::Command(argv) => argv.iter().map(String::as_bytes).collect(),
        Program::Script { text, .. } => {
            let written = put(script, text.as_bytes(), EXECUTABLE, Durability::Cached);
            written.map_err(|error| RunResult::NotStarted { message: error.to_string() })?;
            [script.as_bytes()].into()
        }
    };
    spawn::Program::new(&argv, env)
}

/// The outcome of a process that has ended.
pub(super) fn outcome(run_id: &str, ended: Ended) -> Outcome {
    let Ended { result, duration_ms, stdout, stderr, survivors, .. } = ended;
    Outcome { duration_ms, stdout, stderr, survivors, ..Outcome::of(run_id, result) }
}

fn refused(run_id: &str, why: Refusal) -> Outcome {
    Outcome::of(run_id, RunResult::Refused { why })
}

/// Records an outcome for later requests.
pub(super) fn record(folder: &RunnerFolder, run_id: &str, outcome: &[u8], durability: Durability) -> Result<(), String> {
    put(&folder.outcome(run_id), outcome, READABLE, durability)
        .map_err(|e| format!("the outcome of {run_id} cannot be kept: {e}"))
}

fn note(env: &Environment, request: &Request) -> Vec<u8> {
    line(&ClaimContent {
        hook: request.hook.clone(),
        pid: rustix::process::getpid().as_raw_pid(),
        claimed_ms: realtime_ms(),
        timeout_ms: request.timeout_ms,
        life: ContainerStart::of(env).map(|life| life.id),
    })
}
