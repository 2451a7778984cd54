//! The runner's own standard streams.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fd::{AsRawFd, BorrowedFd, IntoRawFd};
use rustix::fs::{Mode, OFlags, open};
use rustix::io::{Errno, write};
use serde::Serialize;

use super::clock::{monotonic_ms, timespec};
use super::environment::Environment;
use crate::protocol::{FAILED, Tail};

/// Maximum number of characters of the last output in a termination message, which has at most 4 KiB.
const MAX_LAST: usize = 512;

/// How long to wait for a reader, in milliseconds. The outcome is on disk by then, and the runner must not wait forever.
const UNREAD_MS: u64 = 10_000;

/// The number of bytes that a pipe accepts without blocking when it is writable (`PIPE_BUF`).
pub(super) const PIECE: usize = 4096;

/// Opens `/dev/null` for each standard stream that is closed, so that no other file gets its number.
pub(super) fn open_missing_streams() {
    while let Ok(fd) = open("/dev/null", OFlags::RDWR, Mode::empty()) {
        if fd.as_raw_fd() > 2 {
            return;
        }
        let _ = fd.into_raw_fd();
    }
}

/// Standard input.
pub(super) fn stdin() -> BorrowedFd<'static> {
    standard(0)
}

/// Standard output.
pub(super) fn stdout() -> BorrowedFd<'static> {
    standard(1)
}

/// Standard error.
pub(super) fn stderr() -> BorrowedFd<'static> {
    standard(2)
}

#[expect(unsafe_code, reason = "a standard stream is a number")]
fn standard(number: i32) -> BorrowedFd<'static> {
    // SAFETY: `open_missing_streams` has opened all three, and nothing closes them.
    unsafe { BorrowedFd::borrow_raw(number) }
}

/// A message as one line of JSON.
pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    // Cannot fail: only strings and numbers are serialised. Readers treat an empty line as an unknown outcome.
    let mut bytes = serde_json::to_vec(message).unwrap_or_default();
    bytes.push(b'\n');
    bytes
}

/// Writes to standard output. It is not an error if the reader is gone.
pub(super) fn print(bytes: &[u8]) {
    let _ = write_all(stdout(), bytes);
}

/// Writes to standard output, and waits for the reader until `deadline`, but for at least [`UNREAD_MS`].
pub(super) fn print_until(bytes: &[u8], deadline: u64) -> Result<(), Errno> {
    write_until(stdout(), bytes, deadline)
}

/// Writes a line to standard error.
pub fn complain(message: &str) {
    let _ = write_all(stderr(), format!("guardian-hook: {message}\n").as_bytes());
}

/// Adds the failure of a hook that the pod runs by itself to the container's termination message. The kubelet puts that into the status of the pod,
/// where the controller and `kubectl describe` find it. `GUARDIAN_TERMINATION_LOG` replaces its file for tests.
pub(super) fn report_failure(env: &Environment, what: &str, said: [&Tail; 2]) {
    let path = env.get(&b"GUARDIAN_TERMINATION_LOG"[..]).map_or(&b"/dev/termination-log"[..], Vec::as_slice);
    let Ok(file) = open(path, OFlags::WRONLY | OFlags::APPEND | OFlags::CLOEXEC, Mode::empty()) else { return };
    let last = said.into_iter().rev().find_map(|tail| tail.text.lines().rfind(|line| !line.trim_ascii().is_empty()));
    let last: String = last.unwrap_or("none").chars().take(MAX_LAST).collect();
    let _ = write(&file, format!("{FAILED}{what}, last output: {last}\n").as_bytes());
}

/// Writes everything without blocking, within [`UNREAD_MS`].
pub(super) fn write_all(fd: BorrowedFd<'_>, bytes: &[u8]) -> Result<(), Errno> {
    write_until(fd, bytes, 0)
}

fn write_until(fd: BorrowedFd<'_>, mut bytes: &[u8], deadline: u64) -> Result<(), Errno> {
    let end = deadline.max(monotonic_ms() + UNREAD_MS);
    while !bytes.is_empty() {
        let left = end.saturating_sub(monotonic_ms());
        match poll(&mut [PollFd::from_borrowed_fd(fd, PollFlags::OUT)], Some(&timespec(left))) {
            Ok(0) => return Err(Errno::TIMEDOUT),
            Ok(_) | Err(Errno::INTR) => {}
            Err(e) => return Err(e),
        }
        match write(fd, bytes.get(..PIECE).unwrap_or(bytes)) {
            Ok(n) => bytes = bytes.get(n..).unwrap_or_default(),
            Err(Errno::INTR | Errno::AGAIN) => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}
