//! Runs a process: reads its output, kills it at its timeout or when it takes the last memory, and leaves none of its
//! descendants behind, except for [`daemons`](super::daemons).
//!
//! The runner is a child subreaper: a descendant that loses its parent becomes a child of the runner, even after `setsid`, instead of the
//! application's process 1, which might mistake it for one of its own.

use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fd::{AsFd, OwnedFd};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::io::{Errno, read};
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{
    Pid, PidfdFlags, Signal, WaitId, WaitIdOptions, WaitStatus, getpid, kill_process, kill_process_group, pidfd_open,
    set_child_subreaper, waitid,
};

use super::clock::{monotonic_ms, pause, timespec};
use super::daemons::{Daemons, lift_limits};
use super::files::errno_in_words;
use super::free_memory::FreeMemory;
use super::process::{Reaped, TICK_MS, children, has_children, is_orphaned, reap};
use super::signals::{catch_signals, take_termination};
use super::spawn::Program;
use super::stdio::{self, write_all};
use super::stream::Stream;
use super::tail::TailBuffer;
use crate::protocol::{RunResult, Tail};

/// The same for kernels without pidfd (before 5.3), where the end of a process has to be polled.
const BLIND_TICK_MS: u64 = 10;

/// How long to keep killing remaining processes, in milliseconds. A killed process ends within microseconds, unless it is blocked in the kernel (a
/// dead disk), belongs to another user, or is one of thousands.
pub(super) const KILL_MS: u64 = 5_000;

/// How many reads the remaining output of a pipe may take. A pipe holds at most 1 MiB, and only a surviving process could write more. A limit
/// in time would lose the end of the output when the runner is throttled.
const DRAIN_READS: usize = 128;

/// How long a process may take to undo what it holds, in milliseconds.
const UNDO_MS: u64 = 5_000;

/// How long a process that a command leaves behind may take to become a daemon, in milliseconds: some programs return before that.
const DETACH_MS: u64 = 200;

/// The default size of a pipe, so that one read empties it.
const PIECE: usize = 64 * 1024;

/// The same for streamed output, where each read becomes a line of 22 KiB.
const STREAMED_PIECE: usize = 16 * 1024;

/// Where the output goes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Output {
    /// To the tails, and to the runner's own streams as it comes.
    Passed,
    /// To the tails.
    Kept,
    /// To the tails, and to the client while the process runs ([`Stream`]).
    Streamed,
    /// Like `Streamed`, with standard output in large pieces that are not encoded.
    Raw {
        /// Whether the process ends as soon as the client is gone.
        ends_with_client: bool,
        /// Whether the client confirms what it has read.
        receipts: bool,
    },
    /// Like `Streamed`, but the process ends as soon as the client lets it go or is gone.
    Held,
    /// To tails of limited size, only for the client: the process is killed if the client is gone ([`caller_is_gone`]).
    Asked {
        /// Maximum bytes of standard output.
        stdout: usize,
        /// Maximum bytes of standard error.
        stderr: usize,
    },
}

/// How a process ended.
pub(super) struct Ended {
    pub(super) result: RunResult,
    pub(super) duration_ms: u64,
    pub(super) stdout: Tail,
    pub(super) stderr: Tail,
    /// Number of descendants that could not be killed.
    pub(super) survivors: u32,
    /// Lines that the client has not read yet.
    pub(super) unsent: Vec<u8>,
}

impl Ended {
    /// The result if no process was started.
    pub(super) fn unstarted(result: RunResult) -> Self {
        let (stdout, stderr) = (Tail::default(), Tail::default());
        Self { result, duration_ms: 0, stdout, stderr, survivors: 0, unsent: Vec::new() }
    }
}

/// Runs a program until it ends, but for at most `timeout_ms`, and as long as there is room for it. It calls `meanwhile` several times a second.
pub(super) fn supervise(
    program: Result<Program, RunResult>,
    room: Option<FreeMemory>,
    timeout_ms: u64,
    output: Output,
    meanwhile: &dyn Fn(),
) -> Ended {
    catch_signals();
    let started = monotonic_ms();
    // Every kernel since 3.4 supports this. If it fails, orphans go to process 1, which cannot be prevented.
    let _ = set_child_subreaper(Some(getpid()));
    // The monitor, and the daemons that earlier commands of this runner have left.
    let earlier = if has_children() { children() } else { Vec::new() };
    match program.and_then(|program| start(&program, output)) {
        Err(result) => Ended::unstarted(result),
        Ok(mut child) => {
            child.room = room;
            let result = child.attend(started.saturating_add(timeout_ms), output, meanwhile);
            if output == Output::Held && !matches!(result, RunResult::Exited { .. } | RunResult::Signaled { .. }) {
                child.ask_to_end();
            }
            if result == RunResult::Interrupted && matches!(output, Output::Raw { ends_with_client: true, .. }) {
                // A shell runs its trap only after its present command has ended.
                let _ = kill_process_group(child.pid, Signal::TERM);
                child.await_undoing();
            }
            let daemons = child.daemons(&result, output);
            let survivors = kill_descendants(daemons.as_ref(), &earlier);
            child.drain();
            child.complain();
            let unsent = child.stream.take().map(Stream::into_rest).unwrap_or_default();
            let [stdout, stderr] = child.pipes.map(|p| p.keep.tail());
            Ended { result, duration_ms: monotonic_ms() - started, stdout, stderr, survivors, unsent }
        }
    }
}

fn start(program: &Program, output: Output) -> Result<Child, RunResult> {
    let keeps = match output {
        Output::Passed | Output::Kept | Output::Streamed | Output::Raw { .. } | Output::Held => {
            [TailBuffer::default(), TailBuffer::default()]
        }
        Output::Asked { stdout, stderr } => [TailBuffer::last(stdout), TailBuffer::last(stderr)],
    };
    let pipe = || {
        let (reader, writer) = pipe_with(PipeFlags::CLOEXEC)?;
        fcntl_setfl(&reader, OFlags::NONBLOCK)?;
        Ok((reader, writer))
    };
    let failed = |e| RunResult::NotStarted { message: errno_in_words(e) };
    let (out, out_writer) = pipe().map_err(failed)?;
    let (err, err_writer) = pipe().map_err(failed)?;
    let pid = program.spawn([None, Some(out_writer.as_fd()), Some(err_writer.as_fd())])?;
    let child = Child { passes: output == Output::Passed, ..Child::new(pid, [out, err], keeps) };
    Ok(match output {
        Output::Streamed => child.streamed(Stream::lossless()),
        Output::Raw { receipts, .. } => Child { stream: Some(Stream::raw(receipts)), ..child },
        Output::Held => child.streamed(Stream::of_hold()),
        _ => child,
    })
}

struct Child {
    pid: Pid,
    /// Becomes readable when the process has ended.
    pidfd: Option<OwnedFd>,
    pipes: [Pipe; 2],
    piece: Vec<u8>,
    stream: Option<Stream>,
    /// Whether the output also goes to the runner's own streams.
    passes: bool,
    /// The memory of its container, if that is limited.
    room: Option<FreeMemory>,
    /// Whether it was killed because it took the last of it.
    starved: bool,
}

struct Pipe {
    /// `None` at the end of the stream.
    fd: Option<OwnedFd>,
    keep: TailBuffer,
}

impl Child {
    fn new(pid: Pid, [out, err]: [OwnedFd; 2], [out_keep, err_keep]: [TailBuffer; 2]) -> Self {
        Self {
            pid,
            pidfd: pidfd_open(pid, PidfdFlags::empty()).ok(),
            pipes: [Pipe { fd: Some(out), keep: out_keep }, Pipe { fd: Some(err), keep: err_keep }],
            piece: alloc::vec![0; PIECE],
            stream: None,
            passes: false,
            room: None,
            starved: false,
        }
    }

    fn streamed(self, stream: Stream) -> Self {
        Self { piece: alloc::vec![0; STREAMED_PIECE], stream: Some(stream), ..self }
    }

    /// Lets the process undo what it holds before it is killed.
    fn ask_to_end(&self) {
        let _ = kill_process(self.pid, Signal::TERM);
        self.await_undoing();
    }

    fn await_undoing(&self) {
        if let Some(pidfd) = &self.pidfd {
            let _ = poll(&mut [PollFd::new(pidfd, PollFlags::IN)], Some(&timespec(UNDO_MS)));
            return;
        }
        let end = monotonic_ms() + UNDO_MS;
        let ended = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        while monotonic_ms() < end && matches!(waitid(WaitId::Pid(self.pid), ended), Ok(None)) {
            pause(BLIND_TICK_MS);
        }
    }

    /// Waits until the process ends, its deadline has passed, or the client lets it go or is gone.
    fn attend(&mut self, deadline: u64, output: Output, meanwhile: &dyn Fn()) -> RunResult {
        let asked = match output {
            Output::Asked { .. } | Output::Raw { ends_with_client: true, .. } => Some(PollFlags::empty()),
            Output::Held => Some(PollFlags::IN),
            _ => None,
        };
        loop {
            if let Reaped::Watched(status) = reap(Some(self.pid)) {
                return ended(status);
            }
            if take_termination() {
                if is_orphaned() {
                    return RunResult::Interrupted;
                }
                let _ = kill_process(self.pid, Signal::TERM);
            }
            let left = deadline.saturating_sub(monotonic_ms());
            if left == 0 {
                return RunResult::TimedOut;
            }
            if let Some(left) = asked.and_then(left_by_caller) {
                return left;
            }
            if !self.starved && self.room.as_mut().is_some_and(FreeMemory::is_exhausted) {
                // All at once: those of a pipeline go on while they are killed one by one.
                let _ = kill_process_group(self.pid, Signal::KILL);
                self.starved = true;
            }
            let tick = if self.pidfd.is_some() { TICK_MS } else { BLIND_TICK_MS };
            let tick = self.room.as_ref().map_or(tick, |room| room.lasts_ms().min(tick));
            meanwhile();
            self.wait(left.min(tick), asked);
            for which in 0..self.pipes.len() {
                if self.stream.as_ref().is_none_or(Stream::has_room) {
                    self.read(which);
                }
            }
            if let Some(stream) = &mut self.stream {
                stream.flush();
            }
        }
    }

    /// What may live on: nothing of a command that was killed.
    fn daemons(&self, result: &RunResult, output: Output) -> Option<Daemons> {
        let RunResult::Exited { code } = result else { return None };
        let is_probe = matches!(output, Output::Asked { .. });
        let pipes = self.pipes.iter().filter_map(|pipe| pipe.fd.as_ref());
        (!self.starved).then(|| Daemons::of(self.pid, pipes, *code == 0 && !is_probe))
    }

    /// Gives the reason if it was killed because of its memory, as its last words.
    fn complain(&mut self) {
        let Some(complaint) = self.room.as_ref().filter(|_| self.starved).map(FreeMemory::complaint) else { return };
        let [_, stderr] = &mut self.pipes;
        stderr.keep.push(complaint.as_bytes());
        if let Some(stream) = &mut self.stream {
            stream.push(true, complaint.as_bytes());
        }
    }

    fn wait(&self, ms: u64, asked: Option<PollFlags>) {
        let is_read = self.stream.as_ref().is_none_or(Stream::has_room);
        let open = self.pipes.iter().filter_map(|p| p.fd.as_ref()).filter(|_| is_read);
        let mut fds: Vec<_> = open.chain(&self.pidfd).map(|fd| PollFd::new(fd, PollFlags::IN)).collect();
        if self.stream.as_ref().is_some_and(Stream::is_waiting) {
            fds.push(PollFd::from_borrowed_fd(stdio::stdout(), PollFlags::OUT));
        }
        if self.stream.as_ref().is_some_and(Stream::awaits_receipts) {
            fds.push(PollFd::from_borrowed_fd(stdio::stdin(), PollFlags::IN));
        }
        if let Some(flags) = asked {
            fds.extend(caller(flags));
        }
        let _ = poll(&mut fds, Some(&timespec(ms)));
    }

    /// Reads from one of the pipes, and returns whether there was something to read.
    fn read(&mut self, which: usize) -> bool {
        let Some(pipe) = self.pipes.get_mut(which) else { return false };
        let Some(n) = pipe.read(&mut self.piece) else { return false };
        if self.passes {
            let own = if which == 1 { stdio::stderr() } else { stdio::stdout() };
            let _ = write_all(own, self.piece.get(..n).unwrap_or_default());
        }
        if let Some(stream) = &mut self.stream {
            stream.push(which == 1, self.piece.get(..n).unwrap_or_default());
        }
        true
    }

    /// Reads the remaining output. Since all writers are dead, an empty pipe is finished, even if an unrelated process still has it open.
    fn drain(&mut self) {
        self.stream.as_mut().into_iter().for_each(Stream::takes_the_last);
        for which in 0..self.pipes.len() {
            for _ in 0..DRAIN_READS {
                if !self.read(which) {
                    break;
                }
            }
        }
    }
}

impl Pipe {
    /// The number of bytes that were read; `None` if the pipe is empty, 0 at its end.
    fn read(&mut self, piece: &mut [u8]) -> Option<usize> {
        match read(self.fd.as_ref()?, &mut *piece) {
            Ok(n @ 1..) => {
                self.keep.push(piece.get(..n).unwrap_or_default());
                return Some(n);
            }
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => return None,
            Ok(_) | Err(_) => self.fd = None,
        }
        Some(0)
    }
}

/// Whether the client has closed standard input or stopped reading standard output. This cannot be detected if they are neither pipes nor sockets.
pub(super) fn caller_is_gone() -> bool {
    left_by_caller(PollFlags::empty()).is_some()
}

/// How a process ends because of its client; `None` if it goes on. With `IN`, more input lets it go.
fn left_by_caller(flags: PollFlags) -> Option<RunResult> {
    let mut fds = caller(flags);
    match poll(&mut fds, Some(&timespec(0))) {
        _ if is_gone(&fds) => Some(RunResult::Interrupted),
        Ok(1..) => Some(RunResult::Released),
        _ => None,
    }
}

/// Waits until the client lets go what is held or is gone, or the deadline has passed.
pub(super) fn held(deadline: u64) -> RunResult {
    if another_comes(deadline.saturating_sub(monotonic_ms())) {
        return RunResult::Released;
    }
    if monotonic_ms() < deadline { RunResult::Interrupted } else { RunResult::TimedOut }
}

/// Waits for at most `ms` milliseconds, and returns whether there is more to read on standard input.
pub(super) fn another_comes(ms: u64) -> bool {
    let end = monotonic_ms() + ms;
    loop {
        let mut fds = caller(PollFlags::IN);
        let left = end.saturating_sub(monotonic_ms());
        match poll(&mut fds, Some(&timespec(left))) {
            _ if is_gone(&fds) || take_termination() || is_orphaned() => return false,
            Err(Errno::INTR) => {}
            ready => return ready.is_ok_and(|n| n > 0),
        }
    }
}

fn is_gone(caller: &[PollFd<'_>; 2]) -> bool {
    caller.iter().any(|fd| fd.revents().intersects(PollFlags::HUP | PollFlags::ERR))
}

/// The standard streams: input is polled with these flags, output without any. Errors and hang-ups are always reported.
fn caller(flags: PollFlags) -> [PollFd<'static>; 2] {
    [PollFd::from_borrowed_fd(stdio::stdin(), flags), PollFd::from_borrowed_fd(stdio::stdout(), PollFlags::empty())]
}

fn ended(status: WaitStatus) -> RunResult {
    match (status.exit_status(), status.terminating_signal()) {
        (Some(code), _) => RunResult::Exited { code },
        (_, Some(signal)) => RunResult::Signaled { signal },
        _ => RunResult::Unknown,
    }
}

/// Kills and reaps until no child is left except for daemons, and returns the number of survivors.
///
/// Only direct children are killed, because their process IDs cannot be reused before they are reaped here. When they die, their own children
/// become children of the runner, so each round kills one generation.
fn kill_descendants(daemons: Option<&Daemons>, earlier: &[Pid]) -> u32 {
    let begun = monotonic_ms();
    let (detached, end) = (begun + DETACH_MS, begun + KILL_MS);
    loop {
        if !has_children() {
            return 0;
        }
        let mut children = children();
        children.retain(|pid| !earlier.contains(pid));
        if children.is_empty() && !earlier.is_empty() {
            return 0;
        }
        if let Some(daemons) = daemons.filter(|_| !children.is_empty()) {
            children.retain(|pid| !daemons.contain(*pid));
            if children.is_empty() {
                lift_limits();
                return 0;
            }
            if monotonic_ms() < detached {
                await_end(children.first().copied());
                continue;
            }
        }
        if monotonic_ms() >= end {
            return u32::try_from(children.len()).unwrap_or(u32::MAX).max(1);
        }
        for pid in &children {
            let _ = kill_process(*pid, Signal::KILL);
        }
        await_end(children.first().copied());
    }
}

/// Waits briefly, or until the process has ended.
pub(super) fn await_end(pid: Option<Pid>) {
    match pid.and_then(|pid| pidfd_open(pid, PidfdFlags::empty()).ok()) {
        Some(fd) => {
            let _ = poll(&mut [PollFd::new(&fd, PollFlags::IN)], Some(&timespec(BLIND_TICK_MS)));
        }
        None => pause(1),
    }
}
