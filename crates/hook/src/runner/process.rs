//! The parent and the children of this process. [`proc`](super::proc) reads about any process.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicI32, Ordering};

use rustix::io::Errno;
use rustix::process::{Pid, WaitOptions, WaitStatus, getpid, getppid, wait};

use super::proc::{self, PARENT};

/// Longest wait for an event, in milliseconds. It limits the delay of a SIGTERM that arrives just before the wait, and the life of a zombie.
pub(super) const TICK_MS: u64 = 200;

/// The runner with which this process ends; 0 if there is none.
static RUNNER: AtomicI32 = AtomicI32::new(0);

/// Lets this process end with its parent, the runner.
pub(super) fn end_with(runner: Pid) {
    RUNNER.store(runner.as_raw_pid(), Ordering::Relaxed);
}

/// Whether that one was killed.
pub(super) fn is_orphaned() -> bool {
    let runner = RUNNER.load(Ordering::Relaxed);
    runner != 0 && getppid().is_none_or(|parent| parent.as_raw_pid() != runner)
}

/// Whether this process has children, dead or alive.
pub(super) fn has_children() -> bool {
    !matches!(reap(None), Reaped::None)
}

/// What has become of the children.
pub(super) enum Reaped {
    /// The process that was asked for has ended.
    Watched(WaitStatus),
    /// There are children, but none has ended.
    Alive,
    /// There are no children.
    None,
}

/// Reaps all children that have ended. As process 1, the runner also inherits those of other processes.
pub(super) fn reap_strays() {
    reap(None);
}

/// Reaps children that have ended, until it finds the watched one.
pub(super) fn reap(watched: Option<Pid>) -> Reaped {
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some((pid, status))) if Some(pid) == watched => return Reaped::Watched(status),
            Ok(Some(_)) | Err(Errno::INTR) => {}
            Ok(None) => return Reaped::Alive,
            Err(_) => return Reaped::None,
        }
    }
}

/// The processes whose parent is this one.
pub(super) fn children() -> Vec<Pid> {
    let own = u64::try_from(getpid().as_raw_pid()).ok();
    let is_child = |pid: &i32| proc::stat("/proc", *pid, PARENT) == own;
    proc::pids("/proc").into_iter().filter(is_child).filter_map(Pid::from_raw).collect()
}
