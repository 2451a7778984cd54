//! `init`: runs the pod's own hook before the application starts. Its output is the log of the init container.
//!
//! What the controller knows counts for one run of the container: if the hook fails and the kubelet starts it again, the cluster may have changed.

use alloc::format;
use alloc::string::ToString;

use super::clock::{duration_ms, monotonic_ms};
use super::container_start::ContainerStart;
use super::environment::Environment;
use super::exit::{FAULT, exit_status, in_words};
use super::facts::{self, StoredFacts};
use super::folder::{CLOSED, Pod, RunnerFolder, START};
use super::signals;
use super::spawn::Program;
use super::stdio::{complain, report_failure};
use super::supervise::{Ended, Output, supervise};
use crate::protocol::{ALIVE, EXIT_IF_EMPTY, FOREVER, FOUND_NO_DATA, InPodHook, Installed, OnFailure, RunResult};

/// Exit status after a SIGTERM.
const TERMINATED: u8 = 128 + 15;

/// How long a controller has to come before the pod finds out by itself whether its cluster is up, and the pause before it does so again.
const ALIVE_EVERY_MS: u64 = 5_000;

/// The exit code of a hook that has found no data.
const EMPTY: u8 = 75;

/// When the pod waits for the controller.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Waits {
    /// Before the hook, which needs what the controller knows.
    First,
    /// After the hook, if that has found no data.
    IfEmpty,
}

/// `wait` is the longest time to wait for the controller, as policies write it; empty if the hook needs nothing of it.
pub(super) fn init(folder: &RunnerFolder, env: &Environment, wait: &[u8], waits: Waits) -> u8 {
    let wait_ms = match wait {
        b"" => Some(0),
        _ if wait == FOREVER.as_bytes() => Some(u64::MAX),
        _ => duration_ms(wait),
    };
    let Some(wait_ms) = wait_ms else {
        complain("--wait takes a time of at most a day, such as 60s or 1m30s, or `forever`");
        return FAULT;
    };
    let (pod, installed) = match (folder.pod(), folder.hooks()) {
        (Ok(pod), Ok(installed)) => (pod, installed),
        (Err(e), _) | (_, Err(e)) => {
            complain(&e.to_string());
            return FAULT;
        }
    };
    signals::catch_stop_signals();
    if wait_ms > 0 {
        signals::catch_signals();
    }
    if wait_ms > 0 && waits == Waits::First {
        complain("init waits for the guardian's controller. If this lasts, run `guardian check`");
    }
    let wait = |wait_ms| wait_to_start(folder, env, (&pod, &installed), wait_ms);
    let known = if waits == Waits::First { wait(wait_ms) } else { Some(StoredFacts::default()) };
    let Some(known) = known else { return TERMINATED };
    let Some(hook) = installed.hooks.get("init") else { return 0 };
    let mut env = pod.environment(env, "init", hook);
    known.set_variables(&mut env);
    if waits == Waits::IfEmpty {
        env.insert(EXIT_IF_EMPTY.into(), EMPTY.to_string().into());
    }
    let ended = run(folder, hook, &env);
    let status = exit_status(&ended.result);
    if waits == Waits::IfEmpty && status == EMPTY {
        complain(FOUND_NO_DATA);
        return wait(wait_ms).map_or(TERMINATED, |_| 0);
    }
    if status == 0 {
        return 0;
    }
    let cannot_run = matches!(ended.result, RunResult::NotFound { .. } | RunResult::NotExecutable { .. });
    let (follows, status) = match hook.on_failure {
        _ if hook.only_checks && cannot_run => ("the pod starts with unchecked data. Add inject.shell to the policy", 0),
        _ if hook.only_checks && matches!(ended.result, RunResult::TimedOut) => ("the pod starts with unchecked data", 0),
        OnFailure::Block => ("onFailure is block, so the pod does not start", status),
        OnFailure::Continue => ("onFailure is continue, so the pod goes on", 0),
    };
    let what = format!("init {}; {follows}", in_words(&ended.result));
    complain(&what);
    report_failure(&env, &what, [&ended.stdout, &ended.stderr]);
    status
}

/// What the controller knows, as soon as it comes, but for at most `wait_ms`. If the pod can tell that its cluster is up, it goes on without. Neither
/// holds once it was told of a failover. `None` after a SIGTERM.
fn wait_to_start(
    folder: &RunnerFolder,
    env: &Environment,
    (pod, installed): (&Pod, &Installed),
    wait_ms: u64,
) -> Option<StoredFacts> {
    let life = ContainerStart::of(env).map(|life| life.id);
    let alive = installed.hooks.get(ALIVE);
    let end = monotonic_ms().saturating_add(wait_ms);
    loop {
        let left = end.saturating_sub(monotonic_ms());
        let pause = alive.map_or(left, |_| left.min(ALIVE_EVERY_MS));
        let wait_for = |file, wait_ms| facts::wait_for(folder, &folder.file(file), wait_ms, |known| known.life == life);
        let known = wait_for(START, pause)?;
        if known.at_ms == 0 && wait_for(CLOSED, 0)?.at_ms != 0 {
            return wait_for(START, u64::MAX);
        }
        let Some(hook) = alive.filter(|_| known.at_ms == 0 && pause < left) else { return Some(known) };
        match exit_status(&run(folder, hook, &pod.environment(env, ALIVE, hook)).result) {
            0 => return Some(known),
            TERMINATED => return None,
            _ => {}
        }
    }
}

fn run(folder: &RunnerFolder, hook: &InPodHook, env: &Environment) -> Ended {
    supervise(Program::new(&folder.argv(hook), env), None, hook.timeout_ms, Output::Passed, &|| ())
}
