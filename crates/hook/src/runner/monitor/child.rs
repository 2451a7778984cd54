//! The process of a monitor, and the lines that it reads and prints.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fd::{AsFd, OwnedFd};
use rustix::fs::{FlockOperation, Mode, OFlags, fcntl_setfl, flock, open, unlink};
use rustix::io::{Errno, read, write};
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{Pid, Signal, getpid, kill_process, set_child_subreaper};

use crate::protocol::{MAX_COMPLAINT, MAX_PROBE_MEMORY, Monitor, Probe, Tail};
use crate::runner::clock::{monotonic_ms, timespec};
use crate::runner::environment::{self, Environment};
use crate::runner::files::{Durability, READABLE, nanos, put};
use crate::runner::folder::RunnerFolder;
use crate::runner::proc::{self, SESSION};
use crate::runner::process::{TICK_MS, children, has_children, is_orphaned};
use crate::runner::run::prepare;
use crate::runner::stdio::line;
use crate::runner::supervise::{KILL_MS, await_end, caller_is_gone};

/// The file with the beginning of the standard error of the last monitor.
const ERROR_FILE: &str = "monitor-errors";
/// The beginning of the last line of each reply.
const LAST_LINE: &str = "monitor: ";
/// The most bytes of that line.
const LONGEST_LAST_LINE: usize = 64 * 1024;
/// How long a monitor may take to log out when its input has ended, in milliseconds. A hook may wait for that.
const LOGOUT_MS: u64 = 100;

/// What a monitor says about a probe.
pub(super) enum Reply {
    /// The probe has succeeded with this output.
    Output(Tail),
    /// The probe has failed with this message.
    Failure(String),
    /// The output of the probe stays the same as long as this text does.
    State(String),
    /// The probe's own program has to run.
    Run,
    /// The probe's time has passed.
    TimedOut,
    /// The monitor has ended, or does not keep to the protocol.
    Gone,
}

/// A running monitor. Dropping it ends all of its processes.
pub(super) struct Child {
    pub(super) monitor: Monitor,
    session: Pid,
    input: Option<OwnedFd>,
    output: OwnedFd,
    errors: OwnedFd,
    script: String,
    error_file: String,
    /// Keeps other connections from starting a second monitor in this pod.
    _lock: OwnedFd,
}

impl Child {
    pub(super) fn start(folder: &RunnerFolder, env: &Environment, monitor: &Monitor) -> Option<Self> {
        let lock = open(folder.directory(), OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty()).ok()?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive).ok()?;
        let mut env = env.clone();
        environment::set(&mut env, &monitor.env);
        let (its_input, input) = pipe_with(PipeFlags::CLOEXEC).ok()?;
        let (output, its_output) = pipe_with(PipeFlags::CLOEXEC).ok()?;
        // Nobody reads this pipe before the end, so what does not fit is lost.
        let (errors, its_errors) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK).ok()?;
        let error_file = folder.file(ERROR_FILE);
        fcntl_setfl(&input, OFlags::NONBLOCK).ok()?;
        fcntl_setfl(&output, OFlags::NONBLOCK).ok()?;
        set_child_subreaper(Some(getpid())).ok()?;
        let script = folder.run_script(&format!("probe-{}-{}", getpid().as_raw_pid(), nanos()));
        let program = prepare(&script, &env, &monitor.program).map(|program| program.limited_to(Some(MAX_PROBE_MEMORY)));
        match program.and_then(|program| program.spawn([&its_input, &its_output, &its_errors].map(|end| Some(end.as_fd())))) {
            Ok(session) => Some(Self {
                monitor: monitor.clone(),
                session,
                input: Some(input),
                output,
                errors,
                script,
                error_file,
                _lock: lock,
            }),
            Err(result) => {
                let _ = put(&error_file, &line(&result), READABLE, Durability::Cached);
                let _ = unlink(&*script);
                None
            }
        }
    }

    /// Sends a line, and returns whether the monitor still reads.
    pub(super) fn send(&self, text: &str) -> bool {
        let line = format!("{text}\n");
        self.input.as_ref().is_some_and(|input| write(input, line.as_bytes()) == Ok(line.len()))
    }

    pub(super) fn ask(&self, probe: &Probe, deadline: u64) -> Reply {
        let mut piece = [0; 4096];
        // Output for which nobody has asked would be taken for the answer to this probe.
        if read(&self.output, &mut piece) != Err(Errno::AGAIN) || !self.send(&probe.name) {
            return Reply::Gone;
        }
        let mut printed = Vec::new();
        while printed.len() <= probe.max_output + LONGEST_LAST_LINE {
            let left = deadline.saturating_sub(monotonic_ms());
            if left == 0 || caller_is_gone() || is_orphaned() {
                return Reply::TimedOut;
            }
            let _ = poll(&mut [PollFd::new(&self.output, PollFlags::IN)], Some(&timespec(left.min(TICK_MS))));
            match read(&self.output, &mut piece) {
                Ok(length @ 1..) => printed.extend_from_slice(piece.get(..length).unwrap_or_default()),
                Err(Errno::AGAIN | Errno::INTR) => continue,
                Ok(_) | Err(_) => break,
            }
            if let Some(reply) = parse(&String::from_utf8_lossy(&printed), probe.max_output) {
                // The interpreter has the file open by now. It must not remain when the container is killed.
                let _ = unlink(&*self.script);
                return reply;
            }
        }
        Reply::Gone
    }

    /// Its processes whose parent is the runner. Only their IDs cannot be given to another process meanwhile.
    fn processes(&self) -> Vec<Pid> {
        let session = u64::try_from(self.session.as_raw_pid()).ok();
        let mut processes = if has_children() { children() } else { Vec::new() };
        processes.retain(|pid| proc::stat("/proc", pid.as_raw_pid(), SESSION) == session);
        processes
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.input = None;
        let begun = monotonic_ms();
        while monotonic_ms() < begun + KILL_MS {
            let Some(pid) = self.processes().pop() else { break };
            if monotonic_ms() >= begun + LOGOUT_MS {
                let _ = kill_process(pid, Signal::KILL);
            }
            await_end(Some(pid));
        }
        let _ = unlink(&*self.script);
        let mut errors = [0; 4096];
        let length = read(&self.errors, &mut errors).unwrap_or_default();
        let _ = put(&self.error_file, errors.get(..length).unwrap_or_default(), READABLE, Durability::Cached);
    }
}

/// The reply, once its last line is complete.
fn parse(printed: &str, max_output: usize) -> Option<Reply> {
    let lines = printed.strip_suffix('\n')?;
    let (output, last) = lines.split_at_checked(lines.rfind('\n').map_or(0, |end| end + 1))?;
    let verdict = last.strip_prefix(LAST_LINE)?;
    Some(match verdict.split_once(' ').unwrap_or((verdict, "")) {
        _ if output.split('\n').any(|line| line.starts_with(LAST_LINE)) => Reply::Gone,
        ("ok", "") if output.len() <= max_output => Reply::Output(Tail { text: output.into(), dropped: 0 }),
        ("failed", message) if message.len() <= MAX_COMPLAINT => Reply::Failure(message.into()),
        ("state", state) if !state.is_empty() => Reply::State(state.into()),
        _ => Reply::Run,
    })
}
