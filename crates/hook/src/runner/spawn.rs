//! Starts a program, in a child process or in place of this one.
//!
//! Between fork and exec, the child must not allocate, so everything that it needs is prepared before.

use alloc::ffi::CString;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ffi::CStr;
use core::ptr;

use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::fs::{Access, Mode, OFlags, access, open};
use rustix::io::Errno;
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{
    Pid, Resource, Rlimit, Signal, WaitOptions, getpid, getppid, getrlimit, set_child_subreaper, set_parent_process_death_signal,
    setrlimit, setsid, waitpid,
};
use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout};

use super::environment::Environment;
use super::files::errno_in_words;
use super::fork::{Forked, last_error, split};
use super::shell::{DEFAULT_PATH, Shell, interpreter_line};
use super::signals::default_signals;
use crate::protocol::{EMPTY_COMMAND, RunResult};

/// A program with its arguments and environment, in the kernel's format.
pub(super) struct Program {
    /// The paths to try: one, or one for each directory in `PATH`.
    candidates: Vec<CString>,
    argv: Vec<CString>,
    env: Vec<CString>,
    /// Maximum bytes of memory that each of its processes may allocate.
    memory: Option<u64>,
}

impl Program {
    /// # Errors
    /// If the command is empty, or a string contains a zero byte.
    pub(super) fn new(argv: &[impl AsRef<[u8]>], env: &Environment) -> Result<Self, RunResult> {
        Self::with_shell(&argv.iter().map(AsRef::as_ref).collect::<Vec<_>>(), env)
    }

    fn with_shell(argv: &[&[u8]], env: &Environment) -> Result<Self, RunResult> {
        let Some(shell) = Shell::of(env) else { return Self::prepare(argv, env) };
        let interpreter = shell.interpreter_for(argv.first().copied().unwrap_or_default());
        let words = interpreter.iter().map(String::as_bytes).chain(argv.iter().copied());
        Self::prepare(&words.collect::<Vec<_>>(), &shell.added_to(env))
    }

    fn prepare(argv: &[&[u8]], env: &Environment) -> Result<Self, RunResult> {
        let zero = |_| RunResult::NotExecutable { what: "a zero byte in an argument or in the environment".into() };
        let name = argv.first().copied().unwrap_or_default();
        if name.is_empty() {
            return Err(RunResult::NotFound { what: EMPTY_COMMAND.into() });
        }
        let join = |parts: [&[u8]; 3]| CString::new(parts.concat()).map_err(zero);
        let candidates = if name.contains(&b'/') {
            [join([name, b"", b""])].into_iter().collect()
        } else {
            let path = env.get(&b"PATH"[..]).map_or(DEFAULT_PATH, Vec::as_slice);
            path.split(|b| *b == b':')
                .map(|dir| join([if dir.is_empty() { b"." } else { dir }, b"/", name]))
                .collect::<Result<_, _>>()
        };
        Ok(Self {
            candidates: candidates?,
            argv: argv.iter().map(|a| join([a, b"", b""])).collect::<Result<_, _>>()?,
            env: env.iter().map(|(k, v)| join([k, b"=", v])).collect::<Result<_, _>>()?,
            memory: None,
        })
    }

    /// Limits each of its processes to this many bytes of memory.
    pub(super) fn limited_to(self, memory: Option<u64>) -> Self {
        Self { memory, ..self }
    }

    /// Starts it in a session of its own, with these standard streams, and `/dev/null` for the missing ones. The kernel kills it if the runner dies.
    ///
    /// # Errors
    /// The result to report, if no process could be started or the program cannot be executed.
    pub(super) fn spawn(&self, streams: [Option<BorrowedFd<'_>>; 3]) -> Result<Pid, RunResult> {
        let failed = |what: &str, e| RunResult::NotStarted { message: format!("{what}: {}", errno_in_words(e)) };
        let null = open("/dev/null", OFlags::RDWR | OFlags::CLOEXEC, Mode::empty()).map_err(|e| failed("/dev/null", e))?;
        let (reader, writer) = pipe_with(PipeFlags::CLOEXEC).map_err(|e| failed("pipe", e))?;
        let (argv, env) = (pointers(&self.argv), pointers(&self.env));
        let streams = streams.map(|stream| stream.unwrap_or(null.as_fd()));
        let runner = getpid();
        match split().map_err(|e| failed("fork", e))? {
            Forked::Child(child) => {
                report(writer.as_fd(), self.become_child(runner, streams, &argv, &env));
                child.leave(127)
            }
            Forked::Parent(pid) => {
                drop(writer);
                match read_failure(&reader) {
                    None => Ok(pid),
                    Some((index, errno)) => {
                        // The child is about to exit. If the runner ended first, the application's process 1 would inherit it.
                        while matches!(waitpid(Some(pid), WaitOptions::empty()), Err(Errno::INTR)) {}
                        Err(self.failure(index, errno))
                    }
                }
            }
        }
    }

    /// Replaces the runner by the program, with the signal handling of a normal process. Returns only on failure.
    pub(super) fn replace(&self) -> RunResult {
        let _ = set_child_subreaper(None);
        default_signals();
        let (index, errno) = self.exec(&pointers(&self.argv), &pointers(&self.env));
        self.failure(index, errno)
    }

    /// Runs in the child. Returns only on failure.
    fn become_child(
        &self,
        runner: Pid,
        [stdin, stdout, stderr]: [BorrowedFd<'_>; 3],
        argv: &[*const libc::c_char],
        env: &[*const libc::c_char],
    ) -> (usize, Errno) {
        default_signals();
        let prepared = setsid()
            .and_then(|_| set_parent_process_death_signal(Some(Signal::KILL)))
            .and_then(|()| self.memory.map_or(Ok(()), limit_memory))
            .and_then(|()| dup2_stdin(stdin))
            .and_then(|()| dup2_stdout(stdout))
            .and_then(|()| dup2_stderr(stderr));
        offer_to_the_kernel();
        match prepared {
            Err(e) => (0, e),
            // The runner died before the death signal was set.
            Ok(()) if getppid() != Some(runner) => (0, Errno::CHILD),
            Ok(()) => self.exec(argv, env),
        }
    }

    /// Tries the candidates as `execvp` does: skips missing ones, and remembers if one was not permitted.
    fn exec(&self, argv: &[*const libc::c_char], env: &[*const libc::c_char]) -> (usize, Errno) {
        let mut failure = (0, Errno::NOENT);
        for (index, path) in self.candidates.iter().enumerate() {
            match (execve(path, argv, env), failure.1) {
                (Errno::NOENT | Errno::NOTDIR, _) | (Errno::ACCESS, Errno::ACCESS) => {}
                (Errno::ACCESS, _) => failure = (index, Errno::ACCESS),
                (other, _) => return (index, other),
            }
        }
        failure
    }

    /// The result for a failed exec of a candidate. The kernel returns ENOENT for a missing interpreter, too.
    fn failure(&self, index: usize, errno: Errno) -> RunResult {
        let text = |path: &CStr| String::from_utf8_lossy(path.to_bytes()).into_owned();
        if errno == Errno::NOENT {
            let there = self.candidates.iter().find(|c| access(c.as_c_str(), Access::EXISTS).is_ok());
            let name = self.argv.first().map(|a| text(a)).unwrap_or_default();
            return RunResult::NotFound {
                what: match there {
                    None if self.candidates.len() > 1 => format!("{name} in PATH"),
                    None => name,
                    Some(path) => format!("{}, the interpreter of {}", interpreter(path), text(path)),
                },
            };
        }
        let path = self.candidates.get(index).map(|c| text(c)).unwrap_or_default();
        RunResult::NotExecutable { what: format!("{path}: {}", errno_in_words(errno)) }
    }
}

/// Lowers the memory limit, but never raises it. The hard limit stays, so that the soft one can be raised again for a daemon.
fn limit_memory(bytes: u64) -> Result<(), Errno> {
    let now = getrlimit(Resource::Data);
    setrlimit(Resource::Data, Rlimit { current: Some(now.current.map_or(bytes, |limit| limit.min(bytes))), ..now })
}

/// If the container runs out of memory all the same, the kernel kills this process rather than the application. This helps with cgroup v1, and if
/// the application is protected, as in Guaranteed pods. Where the kernel kills all of a container at once, as kubelets have it do with cgroup v2, this would only
/// make the application the first to go when its node runs out of memory.
fn offer_to_the_kernel() {
    let mut group = [0];
    if let Ok(file) = open(c"/sys/fs/cgroup/memory.oom.group", OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty())
        && rustix::io::read(&file, &mut group).is_ok()
        && group == *b"1"
    {
        return;
    }
    if let Ok(file) = open(c"/proc/self/oom_score_adj", OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty()) {
        let _ = rustix::io::write(&file, b"1000");
    }
}

/// The interpreter in the first line of a script. For a dynamic program it is the loader, whose name is not read here.
fn interpreter(path: &CStr) -> String {
    interpreter_line(path.to_bytes()).unwrap_or_else(|| "the loader".into())
}

fn pointers(strings: &[CString]) -> Vec<*const libc::c_char> {
    strings.iter().map(|s| s.as_ptr()).chain([ptr::null()]).collect()
}

#[expect(unsafe_code, reason = "execve takes pointers")]
fn execve(path: &CStr, argv: &[*const libc::c_char], env: &[*const libc::c_char]) -> Errno {
    // SAFETY: both arrays come from `pointers`: they end with null, and their strings belong to the caller's `Program`.
    unsafe {
        libc::execve(path.as_ptr(), argv.as_ptr(), env.as_ptr());
    }
    last_error()
}

/// Reports a failed exec through a pipe that a successful one closes: eight bytes with the index of the candidate and the error.
fn report(writer: BorrowedFd<'_>, (index, errno): (usize, Errno)) {
    let mut report = [0; 8];
    let (at, what) = report.split_at_mut(4);
    at.copy_from_slice(&u32::try_from(index).unwrap_or(0).to_ne_bytes());
    what.copy_from_slice(&errno.raw_os_error().to_ne_bytes());
    let _ = rustix::io::write(writer, &report);
}

fn read_failure(reader: &OwnedFd) -> Option<(usize, Errno)> {
    let mut report = [0; 8];
    let n = loop {
        match rustix::io::read(reader, &mut report) {
            Err(Errno::INTR) => {}
            other => break other.unwrap_or(0),
        }
    };
    let [a, b, c, d, e, f, g, h] = report;
    let index = u32::from_ne_bytes([a, b, c, d]) as usize;
    (n == report.len()).then(|| (index, Errno::from_raw_os_error(i32::from_ne_bytes([e, f, g, h]))))
}
