//! Signals that the runner handles, and those that it ignores.

use core::sync::atomic::{AtomicBool, Ordering};

/// Whether SIGTERM was received.
static TERMINATED: AtomicBool = AtomicBool::new(false);

extern "C" fn note_termination(_: libc::c_int) {
    TERMINATED.store(true, Ordering::Relaxed);
}

/// Ignores SIGHUP and SIGPIPE, so that the runner survives its client, and stores SIGTERM for [`take_termination`]. In an init container the
/// runner is process 1, which receives only signals that it handles.
pub(super) fn catch_signals() {
    set_signal(libc::SIGHUP, libc::SIG_IGN);
    set_signal(libc::SIGPIPE, libc::SIG_IGN);
    // If the parent ignores SIGCHLD, this is inherited, and exit codes of children would be lost.
    set_signal(libc::SIGCHLD, libc::SIG_DFL);
    set_signal(libc::SIGTERM, note_termination as *const () as libc::sighandler_t);
}

/// The same for the other signals that images name to stop their server (`STOPSIGNAL`), such as SIGINT for PostgreSQL.
pub(super) fn catch_stop_signals() {
    for signal in STOP_SIGNALS {
        set_signal(signal, note_termination as *const () as libc::sighandler_t);
    }
}

/// What images use as their `STOPSIGNAL`, besides SIGTERM.
pub(super) const STOP_SIGNALS: [libc::c_int; 6] = [
    libc::SIGINT,
    libc::SIGQUIT,
    libc::SIGUSR1,
    libc::SIGUSR2,
    libc::SIGWINCH,
    // SIGRTMIN+3, which makes systemd halt.
    37,
];

/// Whether SIGTERM was received since the last call.
pub(super) fn take_termination() -> bool {
    TERMINATED.swap(false, Ordering::Relaxed)
}

/// Ignored signals stay ignored after exec, so restore the defaults for the program.
pub(super) fn default_signals() {
    for signal in [libc::SIGHUP, libc::SIGPIPE, libc::SIGTERM] {
        set_signal(signal, libc::SIG_DFL);
    }
}

#[expect(unsafe_code, reason = "signal takes a pointer to a function")]
pub(super) fn set_signal(signal: libc::c_int, disposition: libc::sighandler_t) {
    // SAFETY: the disposition is one of the two constants, or a handler that is safe to run in a signal handler.
    unsafe {
        libc::signal(signal, disposition);
    }
}
