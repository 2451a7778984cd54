//! What lives on after the command that has started it: daemons, as after `kubectl exec`. RabbitMQ's clients start `epmd` in this way, and the
//! server depends on it from then on.
//!
//! A daemon would become a child of the application's process 1, which may mistake it for one of its own: the postmaster of PostgreSQL restarts
//! all its backends if an unknown child is ended by a signal. So the runner works in a child process, which remains as the parent of the daemons
//! until the last of them has ended. Process 1 only gets that one, which exits with 0.

use alloc::format;
use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fd::OwnedFd;
use rustix::fs::{Mode, OFlags, fstat, open, stat};
use rustix::io::{Errno, read, write};
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{
    Pid, Resource, Signal, WaitOptions, getpid, getppid, getrlimit, kill_process, prlimit, set_parent_process_death_signal, wait,
    waitpid,
};
use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout};

use super::clock::timespec;
use super::fork::{Forked, split};
use super::proc::{self, FLAGS, SESSION};
use super::process::{end_with, has_children, is_orphaned};
use super::signals::{catch_signals, take_termination};

/// Flag of a process that is ending (`PF_EXITING`).
const EXITING: u64 = 4;
/// A signal interrupts the wait for the worker. One that arrives just before that wait is noticed after this many milliseconds.
const MISSED_SIGNAL_MS: u64 = 5_000;

/// Tells the daemons among the processes that a command has left behind.
pub(super) struct Daemons {
    /// The session of the command.
    session: u64,
    /// Identifies the pipes with its output.
    pipes: Vec<(u64, u64)>,
    /// Whether those count too that have stayed in its session, such as a program started with `nohup`.
    from_background: bool,
}

impl Daemons {
    /// Those of a command that has ended by itself.
    pub(super) fn of<'a>(command: Pid, pipes: impl Iterator<Item = &'a OwnedFd>, from_background: bool) -> Self {
        let pipes = pipes.filter_map(|pipe| fstat(pipe).ok()).map(|pipe| (pipe.st_dev, pipe.st_ino)).collect();
        Self { session: u64::try_from(command.as_raw_pid()).unwrap_or_default(), pipes, from_background }
    }

    /// Whether this process writes its output elsewhere, and has a session of its own.
    pub(super) fn contain(&self, pid: Pid) -> bool {
        let pid = pid.as_raw_pid();
        let writes_here = |fd: i32| {
            let target = stat(format!("/proc/{pid}/fd/{fd}"));
            target.is_ok_and(|target| self.pipes.contains(&(target.st_dev, target.st_ino)))
        };
        let is_apart = self.from_background || proc::stat("/proc", pid, SESSION) != Some(self.session);
        // One that is ending has closed its output before its children come to the runner. So this is asked last.
        let lives = || proc::stat("/proc", pid, FLAGS).is_some_and(|flags| flags & EXITING == 0);
        is_apart && !writes_here(1) && !writes_here(2) && lives()
    }
}

/// Lifts the limits that a command has, for all processes that it has left behind.
pub(super) fn lift_limits() {
    let own = proc::text("/proc/self/oom_score_adj").unwrap_or_default();
    let memory = getrlimit(Resource::Data);
    for pid in proc::descendants() {
        if let Ok(file) = open(format!("/proc/{pid}/oom_score_adj"), OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty()) {
            let _ = write(file, own.as_bytes());
        }
        let _ = prlimit(Pid::from_raw(pid), Resource::Data, memory);
    }
}

/// What the end of the runner means for its work.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AtRunnerEnd {
    /// It ends, too.
    Stop,
    /// It goes on. A container runtime kills what it has started for a kubelet that restarts.
    GoOn,
}

/// Does the work in a child process, and returns its exit status. The child process stays as long as the work has left daemons behind.
pub(super) fn outlive(at_end: AtRunnerEnd, work: impl FnOnce() -> u8) -> u8 {
    let Ok((reader, writer)) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK) else { return work() };
    let runner = getpid();
    match split() {
        Err(_) => work(),
        Ok(Forked::Parent(worker)) => {
            drop(writer);
            await_status(worker, &reader)
        }
        Ok(Forked::Child(child)) => {
            drop(reader);
            if at_end == AtRunnerEnd::Stop {
                end_with(runner);
                // If it was killed as well, what its command has started would go on.
                catch_signals();
                let _ = set_parent_process_death_signal(Some(Signal::TERM));
                if getppid() != Some(runner) {
                    child.leave(0);
                }
            }
            let status = work();
            if has_children() {
                let _ = set_parent_process_death_signal(None);
                release_streams();
                let _ = write(&writer, &[status]);
                drop(writer);
                while !matches!(wait(WaitOptions::empty()), Err(Errno::CHILD)) {}
                child.leave(0);
            }
            child.leave(status)
        }
    }
}

/// Closes the runner's output: its reader waits until no process has it open any more.
fn release_streams() {
    if let Ok(null) = open("/dev/null", OFlags::RDWR | OFlags::CLOEXEC, Mode::empty()) {
        let _ = dup2_stdin(&null).and_then(|()| dup2_stdout(&null)).and_then(|()| dup2_stderr(&null));
    }
}

/// Waits until the worker has ended or has sent its status, and passes requests to end on to it.
fn await_status(worker: Pid, reader: &OwnedFd) -> u8 {
    loop {
        // The worker has a worker of its own if a hook was started over a connection that was open. That one finishes.
        if take_termination() && !is_orphaned() {
            let _ = kill_process(worker, Signal::TERM);
        }
        let _ = poll(&mut [PollFd::new(reader, PollFlags::IN)], Some(&timespec(MISSED_SIGNAL_MS)));
        let mut status = [0];
        match read(reader, &mut status) {
            Ok(0) => break,
            Ok(_) => return status[0],
            Err(_) => {}
        }
    }
    loop {
        match waitpid(Some(worker), WaitOptions::empty()) {
            Err(Errno::INTR) => {}
            Ok(Some((_, status))) => return status.exit_status().and_then(|code| u8::try_from(code).ok()).unwrap_or(1),
            _ => return 1,
        }
    }
}
