//! Limits the output that is in transit to the client.
//!
//! Without receipts, a slow client leaves output in the buffers of the kubelet and the API server, and blocks their connection. Many managed
//! clusters send all such connections, and the calls of webhooks, through one tunnel, in which a blocked one delays the others.

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{Errno, read};

use super::clock::timespec;
use super::stdio::stdin;
use crate::protocol::{OPEN_RECEIPTS, RECEIPT_BYTES};

/// What the client has not confirmed yet.
#[derive(Default)]
pub(super) struct Receipts {
    open: usize,
    /// The bytes since the last request for a receipt.
    bytes: usize,
    /// Whether standard input has ended, so that no receipt can come.
    has_ended: bool,
}

impl Receipts {
    /// Counts output, and returns whether a receipt has to be requested after it.
    pub(super) const fn count(&mut self, bytes: usize) -> bool {
        self.bytes += bytes;
        let is_due = self.bytes >= RECEIPT_BYTES;
        if is_due {
            (self.open, self.bytes) = (self.open + 1, self.bytes - RECEIPT_BYTES);
        }
        is_due
    }

    /// Whether further output has to wait.
    pub(super) const fn are_awaited(&self) -> bool {
        self.open >= OPEN_RECEIPTS && !self.has_ended
    }

    /// Reads the receipts that have arrived.
    pub(super) fn collect(&mut self) {
        match read_input() {
            Some(count) => self.open = self.open.saturating_sub(count),
            None => self.has_ended = true,
        }
    }
}

/// Reads what standard input has now, and returns the number of bytes, or `None` at its end.
pub(super) fn read_input() -> Option<usize> {
    if !matches!(poll(&mut [PollFd::from_borrowed_fd(stdin(), PollFlags::IN)], Some(&timespec(0))), Ok(1..)) {
        return Some(0);
    }
    match read(stdin(), &mut [0; 64]) {
        Ok(count @ 1..) => Some(count),
        Err(Errno::INTR | Errno::AGAIN) => Some(0),
        Ok(_) | Err(_) => None,
    }
}
