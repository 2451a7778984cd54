//! Child processes that continue with this program's code, and end without any clean-up. The runner has only one thread.

use rustix::fd::OwnedFd;
use rustix::io::Errno;
use rustix::process::Pid;
use rustix::stdio::{dup2_stdin, dup2_stdout};

use super::signals::{STOP_SIGNALS, set_signal};

/// Makes all signals that an image can use as its `STOPSIGNAL` end this process at once. As process 1 it would not receive them otherwise.
pub(super) fn leave_on_signals() {
    for signal in STOP_SIGNALS.into_iter().chain([libc::SIGTERM, libc::SIGHUP]) {
        set_signal(signal, leave_at_once as *const () as libc::sighandler_t);
    }
}

extern "C" fn leave_at_once(_: libc::c_int) {
    leave(0)
}

fn leave(status: u8) -> ! {
    #[expect(unsafe_code, reason = "to leave without any clean-up, from within a signal handler or a child")]
    // SAFETY: `_exit` takes a number and does not return; it may be called from a signal handler.
    unsafe {
        libc::_exit(status.into())
    }
}

/// Tells parent and child apart.
pub(super) enum Forked {
    /// The original process, with the ID of the new one.
    Parent(Pid),
    /// The new process.
    Child(Child),
}

/// The new process, which has a copy of the memory of the original one.
pub(super) struct Child(());

impl Child {
    /// Ends it with this exit status.
    pub(super) fn leave(self, status: u8) -> ! {
        leave(status)
    }
}

/// More file descriptors than a process has open here.
const MAX_FILES: i32 = 256;

/// Forks a process that has the same open files.
pub(super) fn split() -> Result<Forked, Errno> {
    #[expect(unsafe_code, reason = "fork has no safe form")]
    // SAFETY: the process has only one thread, so the child sees a consistent heap and no lock is held.
    let forked = unsafe { libc::fork() };
    match forked {
        0 => Ok(Forked::Child(Child(()))),
        1.. => Pid::from_raw(forked).map(Forked::Parent).ok_or(Errno::CHILD),
        _ => Err(last_error()),
    }
}

#[expect(unsafe_code, reason = "errno is behind a pointer")]
pub(super) fn last_error() -> Errno {
    // SAFETY: errno of this thread always exists.
    Errno::from_raw_os_error(unsafe { *libc::__errno_location() })
}

/// Forks a process that keeps no open files except standard error, and has `stream` as its standard input and output.
pub(super) fn fork(stream: &OwnedFd) -> Result<Forked, Errno> {
    let forked = split()?;
    if matches!(forked, Forked::Child(_)) {
        if dup2_stdin(stream).and_then(|()| dup2_stdout(stream)).is_err() {
            leave(0);
        }
        for fd in 3..MAX_FILES {
            #[expect(unsafe_code, reason = "files are closed that have owners")]
            // SAFETY: their owners are never used or dropped again, because this process ends with `leave`.
            unsafe {
                libc::close(fd);
            }
        }
    }
    Ok(forked)
}
