//! The pipes between the programs through which a backup passes.

use std::os::fd::AsFd;

/// Enlarges a pipe where the system allows that. With the usual 64 KiB, its two programs spend much of their time on waking each other.
pub(super) fn enlarge(pipe: &impl AsFd) {
    #[cfg(target_os = "linux")]
    let _ = rustix::pipe::fcntl_setpipe_size(pipe, 1 << 20);
    let _ = pipe;
}
