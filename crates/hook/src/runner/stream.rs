//! Sends output to the client while the process runs, in limited memory.
//!
//! A slow reader slows the process down, as in any pipeline, and gets everything. Only if the reader is gone does the process continue without it.
//! A process that holds the data must not wait for long: if its reader takes nothing for [`STUCK_MS`], output that does not fit is dropped and
//! counted, and a line says where it is missing.

use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::io::{Errno, write};
use rustix::pipe::fcntl_setpipe_size;

use super::clock::{monotonic_ms, timespec};
use super::receipts::Receipts;
use super::stdio::{self, PIECE, line};
use crate::protocol::Streamed;

/// Maximum bytes that wait for the reader before reading from the process stops: the default size of a pipe.
const FULL: usize = 64 * 1024;

/// The size of the pipe to the reader of a raw stream. Several pieces fit into it, so that the runner seldom has to wait.
const RAW_PIPE: usize = 4 * FULL;

/// The limit after a process that holds the data has ended. Both of its pipes (64 KiB each) take 175 KiB in base64; together with what already waits, at
/// most 278 KiB.
const LAST: usize = 256 * 1024;

/// How long a reader may take nothing before a process that holds the data continues without it, in milliseconds.
const STUCK_MS: u64 = 5_000;

/// The line that says that something is held: output without any bytes.
pub(super) const BEGUN: &[u8] = b"{\"kind\":\"stdout\",\"data\":\"\"}\n";

/// Lines that wait to be written.
pub(super) struct Stream {
    lines: Vec<u8>,
    /// How many of these bytes are written.
    written: usize,
    limit: usize,
    /// Since when the reader has taken nothing.
    waits_since: Option<u64>,
    /// Whether output is dropped for a reader that is stuck.
    may_drop: bool,
    /// Whether standard output is sent as [`Streamed::Raw`].
    is_raw: bool,
    /// The most bytes that one write can take without blocking.
    piece: usize,
    /// Whether the reader is gone.
    gone: bool,
    dropped: [u64; 2],
    receipts: Option<Receipts>,
}

impl Stream {
    /// A stream that waits for its reader, however long that pauses.
    pub(super) fn lossless() -> Self {
        Self {
            lines: Vec::new(),
            written: 0,
            limit: FULL,
            waits_since: None,
            may_drop: false,
            is_raw: false,
            piece: PIECE,
            gone: false,
            dropped: [0; 2],
            receipts: None,
        }
    }

    /// A lossless stream for large output such as a dump. It makes the runner's standard output non-blocking, to write more at once.
    pub(super) fn raw(has_receipts: bool) -> Self {
        let _ = fcntl_setpipe_size(stdio::stdout(), RAW_PIPE);
        let piece = if fcntl_setfl(stdio::stdout(), OFlags::NONBLOCK).is_ok() { RAW_PIPE } else { PIECE };
        Self { is_raw: true, piece, receipts: has_receipts.then(Receipts::default), ..Self::lossless() }
    }

    /// The stream of a process that holds the data. It begins with [`BEGUN`].
    pub(super) fn of_hold() -> Self {
        Self { lines: BEGUN.to_vec(), may_drop: true, ..Self::lossless() }
    }

    /// Makes room for the remaining output of a process that has ended. Not if the reader is stuck, because it misses some output already.
    pub(super) fn takes_the_last(&mut self) {
        if !self.may_drop {
            // A pipe holds 1 MiB on kernels with pages of 64 KiB, or if the process has enlarged it.
            self.limit = usize::MAX;
        } else if !self.is_stuck() {
            self.limit = LAST;
        }
    }

    /// Whether to read more from the process. Also if the reader is stuck or gone: then the output is dropped.
    pub(super) fn has_room(&self) -> bool {
        self.waiting() < self.limit && !self.awaits_receipts() || self.gone || self.is_stuck()
    }

    /// Whether the reader has to confirm some output before it gets more.
    pub(super) fn awaits_receipts(&self) -> bool {
        !self.gone && self.receipts.as_ref().is_some_and(Receipts::are_awaited)
    }

    /// Whether there is something to write.
    pub(super) fn is_waiting(&self) -> bool {
        self.waiting() > 0
    }

    /// Adds output of the process.
    pub(super) fn push(&mut self, is_stderr: bool, bytes: &[u8]) {
        if self.gone || bytes.is_empty() {
            return;
        }
        if self.waiting() >= self.limit {
            let [stdout, stderr] = &mut self.dropped;
            *(if is_stderr { stderr } else { stdout }) += bytes.len() as u64;
            return;
        }
        self.tell_dropped();
        if self.is_raw && !is_stderr {
            self.lines.extend_from_slice(&line(&Streamed::Raw { length: bytes.len() as u64 }));
            self.lines.extend_from_slice(bytes);
        } else {
            self.lines.extend_from_slice(&line(&Streamed::of(is_stderr, bytes)));
        }
        if self.receipts.as_mut().is_some_and(|receipts| receipts.count(bytes.len())) {
            self.lines.extend_from_slice(&line(&Streamed::Receipt));
        }
    }

    /// Takes the receipts that are awaited, and writes as much as the reader accepts now.
    pub(super) fn flush(&mut self) {
        self.receipts.iter_mut().filter(|receipts| receipts.are_awaited()).for_each(Receipts::collect);
        let stdout = stdio::stdout();
        while self.is_waiting() {
            match poll(&mut [PollFd::from_borrowed_fd(stdout, PollFlags::OUT)], Some(&timespec(0))) {
                Ok(0) => {
                    self.waits_since.get_or_insert_with(monotonic_ms);
                    return;
                }
                Ok(_) => {}
                Err(Errno::INTR) => continue,
                Err(_) => return self.give_up(),
            }
            let rest = self.lines.get(self.written..).unwrap_or_default();
            match write(stdout, rest.get(..self.piece).unwrap_or(rest)) {
                Ok(n) => self.took(n),
                Err(Errno::INTR | Errno::AGAIN) => return,
                Err(_) => return self.give_up(),
            }
        }
    }

    /// The lines that are left, to be written later.
    pub(super) fn into_rest(mut self) -> Vec<u8> {
        self.tell_dropped();
        self.lines.drain(..self.written);
        self.lines
    }

    fn waiting(&self) -> usize {
        self.lines.len() - self.written
    }

    fn is_stuck(&self) -> bool {
        self.may_drop && self.waits_since.is_some_and(|since| monotonic_ms().saturating_sub(since) >= STUCK_MS)
    }

    fn took(&mut self, n: usize) {
        self.written += n;
        self.waits_since = None;
        // Move the remaining bytes only now and then.
        if self.written >= FULL || !self.is_waiting() {
            self.lines.drain(..self.written);
            self.written = 0;
        }
    }

    fn tell_dropped(&mut self) {
        let [stdout, stderr] = core::mem::take(&mut self.dropped);
        if (stdout, stderr) != (0, 0) {
            self.lines.extend_from_slice(&line(&Streamed::Dropped { stdout, stderr }));
        }
    }

    fn give_up(&mut self) {
        self.gone = true;
        self.lines = Vec::new();
        self.written = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(stream: Stream) -> Vec<Streamed> {
        let rest = stream.into_rest();
        rest.split(|b| *b == b'\n').filter(|l| !l.is_empty()).map(|l| serde_json::from_slice(l).unwrap()).collect()
    }

    #[test]
    fn what_has_no_room_is_counted_and_told_where_it_is_missing() {
        let mut stream = Stream::lossless();
        let piece = [b'a'; 16 * 1024];
        while stream.has_room() {
            stream.push(false, &piece);
        }
        assert!(stream.waiting() >= FULL && stream.waiting() < FULL + 23 * 1024, "{}", stream.waiting());
        stream.push(false, b"lost");
        stream.push(true, b"lost too");
        stream.took(stream.waiting());
        stream.push(true, b"seen");
        let last = told(stream);
        assert_eq!(last, [Streamed::Dropped { stdout: 4, stderr: 8 }, Streamed::of(true, b"seen")]);
    }

    #[test]
    fn the_last_of_both_pipes_has_room_behind_what_waits() {
        let mut stream = Stream::lossless();
        let piece = [0; 16 * 1024];
        while stream.has_room() {
            stream.push(false, &piece);
        }
        stream.takes_the_last();
        for _ in 0..8 {
            stream.push(true, &piece);
        }
        assert!(told(stream).iter().all(|line| line.bytes().is_some()), "nothing is dropped");
    }

    #[test]
    fn only_a_process_that_holds_the_data_goes_on_without_a_reader_that_pauses() {
        for (mut stream, goes_on) in [(Stream::lossless(), false), (Stream::of_hold(), true)] {
            while stream.has_room() {
                stream.push(false, &[0; 16 * 1024]);
            }
            stream.waits_since = Some(monotonic_ms().saturating_sub(STUCK_MS));
            assert_eq!(stream.has_room(), goes_on);
        }
    }

    #[test]
    fn whoever_is_gone_is_told_nothing() {
        let mut stream = Stream::lossless();
        stream.push(false, b"a");
        stream.give_up();
        stream.push(false, b"b");
        assert!(stream.has_room() && told(stream).is_empty());
    }
}
