//! Starts a shell, and waits until it and all of its children have ended.

use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError, mpsc};
use std::time::Duration;
use std::{fs, io, thread};

use rustix::process::{Pid, Signal, geteuid, kill_process_group};

/// The stubs end every loop that calls them. This limit is only for a script that blocks without calling any.
const LAST_RESORT: Duration = Duration::from_secs(120);

/// A process that is forked while another thread writes a program inherits the open file, and the program then cannot be
/// started ("Text file busy"). So the two never happen together.
static FORK: Mutex<()> = Mutex::new(());

/// Returns the user and group `nobody` if the tests run as root. A path that a script computes can then do no harm either.
pub(crate) fn unprivileged_user() -> Option<u32> {
    geteuid().is_root().then_some(65534)
}

pub(crate) fn write_program(file: &Path, text: &str) {
    let _no_fork = FORK.lock().unwrap_or_else(PoisonError::into_inner);
    fs::write(file, text).expect("a stub is written");
    fs::set_permissions(file, fs::Permissions::from_mode(0o755)).expect("a stub is made executable");
}

pub(crate) fn spawn(command: &mut Command) -> Child {
    let _no_writing = FORK.lock().unwrap_or_else(PoisonError::into_inner);
    command.spawn().unwrap_or_else(|error| panic!("{:?} does not start: {error}", command.get_program()))
}

/// Runs the shell in a process group of its own. Its standard input closes when it has ended, which tells stub servers to end.
/// Its standard output is inherited by all its children, so the end of that pipe shows that none of them is left.
pub(crate) fn run_to_the_end(command: &mut Command) -> ExitStatus {
    if let Some(user) = unprivileged_user() {
        command.uid(user).gid(user);
    }
    let mut child = spawn(command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()));
    let group = Pid::from_child(&child);
    let (input, mut output) = (child.stdin.take(), child.stdout.take().expect("a pipe"));
    let (sender, ended) = mpsc::channel();
    thread::spawn(move || {
        let status = child.wait().expect("the shell ends");
        drop(input);
        io::copy(&mut output, &mut io::sink()).expect("the pipe is read");
        sender.send(status).ok();
    });
    ended.recv_timeout(LAST_RESORT).unwrap_or_else(|_| {
        kill_process_group(group, Signal::KILL).ok();
        panic!("the script, or a process that it has started, blocks without calling a stub");
    })
}
