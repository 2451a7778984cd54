//! A connection with one request and one answer: the necessary part of HTTP/1.1 (RFC 9112).

use alloc::format;
use alloc::vec::Vec;

use rustix::event::{PollFd, PollFlags};
use rustix::fd::OwnedFd;
use rustix::io::{Errno, read};
use rustix::net::{SendFlags, Shutdown, send, shutdown};

use super::agenda::Schedule;
use super::page::{Page, Piece};
use crate::runner::folder::Pod;

/// How long a connection may take in total, in milliseconds. The answers have only a few kilobytes.
pub(super) const WITHIN_MS: u64 = 5_000;

/// Maximum bytes of a request line with its header fields.
const MAX_HEAD: usize = 4 * 1024;

/// Bytes to discard at a time from a client that already has its answer. Closing with unread input would reset the connection, and the
/// client could lose the answer.
const DROPPED: usize = 4 * 1024;

/// A connection.
pub(super) struct Connection {
    socket: OwnedFd,
    ends: u64,
    /// The request, until it is complete.
    head: Vec<u8>,
    stage: Stage,
    /// The bytes to write next.
    out: Vec<u8>,
    written: usize,
}

enum Stage {
    /// Reading the request.
    Reads,
    /// Writing the answer, with the page if there is more to come, and whether it is chunked.
    Writes(Option<(Page, bool)>),
    /// Everything is written; waiting for the client to close.
    Lingers,
}

impl Connection {
    pub(super) fn new(socket: OwnedFd, now: u64) -> Self {
        Self { socket, ends: now + WITHIN_MS, head: Vec::new(), stage: Stage::Reads, out: Vec::new(), written: 0 }
    }

    /// When it ends at the latest.
    pub(super) const fn ends(&self) -> u64 {
        self.ends
    }

    /// Whether it can be closed for a new connection: it has no request yet, or already has its answer.
    pub(super) const fn gives_way(&self) -> bool {
        matches!(self.stage, Stage::Reads | Stage::Lingers)
    }

    /// The event that it waits for.
    pub(super) fn poll(&self) -> PollFd<'_> {
        let what = if matches!(self.stage, Stage::Writes(_)) { PollFlags::OUT } else { PollFlags::IN };
        PollFd::new(&self.socket, what)
    }

    /// Does everything that is possible without waiting, and returns whether the connection is still open.
    pub(super) fn go_on(&mut self, schedule: &Schedule, pod: Option<&Pod>, now: u64) -> bool {
        now < self.ends && self.read(schedule).and_then(|()| self.write(schedule, pod, now)).and_then(|()| self.linger()).is_ok()
    }

    /// Reads the request, and prepares the answer once it is complete.
    fn read(&mut self, schedule: &Schedule) -> Result<(), Closed> {
        let mut piece = [0; 1024];
        while matches!(self.stage, Stage::Reads) {
            match read(&self.socket, &mut piece) {
                Ok(0) => return Err(Closed),
                Ok(n) => self.head.extend_from_slice(piece.get(..n).unwrap_or_default()),
                Err(Errno::INTR) => continue,
                Err(Errno::AGAIN) => return Ok(()),
                Err(_) => return Err(Closed),
            }
            if is_whole(&self.head) {
                let head = core::mem::take(&mut self.head);
                self.answer(&head, schedule);
            } else if self.head.len() > MAX_HEAD {
                self.refuse("431 Request Header Fields Too Large", "");
            }
        }
        Ok(())
    }

    fn answer(&mut self, head: &[u8], schedule: &Schedule) {
        let Some((method, path, is_newer)) = request_line(head) else { return self.refuse("400 Bad Request", "") };
        if method != "GET" {
            return self.refuse("405 Method Not Allowed", "Allow: GET\r\n");
        }
        let Some(page) = Page::at(path, schedule) else { return self.refuse("404 Not Found", "") };
        // HTTP/1.0 has no chunked encoding.
        let chunks = if is_newer { "Transfer-Encoding: chunked\r\n" } else { "" };
        let kind = page.content_type();
        self.out = format!("HTTP/1.1 200 OK\r\nContent-Type: {kind}\r\n{chunks}Connection: close\r\n\r\n").into_bytes();
        self.stage = Stage::Writes(Some((page, is_newer)));
    }

    fn refuse(&mut self, status: &str, field: &str) {
        self.head = Vec::new();
        self.out = format!("HTTP/1.1 {status}\r\n{field}Content-Length: 0\r\nConnection: close\r\n\r\n").into_bytes();
        self.stage = Stage::Writes(None);
    }

    /// Writes the answer, piece by piece.
    fn write(&mut self, schedule: &Schedule, pod: Option<&Pod>, now: u64) -> Result<(), Closed> {
        while let Stage::Writes(page) = &mut self.stage {
            let rest = self.out.get(self.written..).unwrap_or_default();
            if rest.is_empty() {
                self.written = 0;
                match page.as_mut().map(|(page, chunked)| (page.next(schedule, pod, now), *chunked)) {
                    Some((Piece::Bytes(bytes), chunked)) => self.out = if chunked { chunk(&bytes) } else { bytes },
                    Some((Piece::End, true)) => {
                        self.out = b"0\r\n\r\n".to_vec();
                        *page = None;
                    }
                    Some((Piece::Gone, _)) => return Err(Closed),
                    Some((Piece::End, false)) | None => {
                        self.out = Vec::new();
                        self.stage = Stage::Lingers;
                        let _ = shutdown(&self.socket, Shutdown::Write);
                    }
                }
                continue;
            }
            match send(&self.socket, rest, SendFlags::NOSIGNAL) {
                Ok(n) => self.written += n,
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => return Ok(()),
                Err(_) => return Err(Closed),
            }
        }
        Ok(())
    }

    /// Waits until the client has closed its side.
    fn linger(&mut self) -> Result<(), Closed> {
        if !matches!(self.stage, Stage::Lingers) {
            return Ok(());
        }
        match read(&self.socket, &mut [0; DROPPED]) {
            Ok(1..) | Err(Errno::INTR | Errno::AGAIN) => Ok(()),
            Ok(_) | Err(_) => Err(Closed),
        }
    }
}

/// The connection is finished.
struct Closed;

fn chunk(bytes: &[u8]) -> Vec<u8> {
    let mut chunk = format!("{:x}\r\n", bytes.len()).into_bytes();
    chunk.extend_from_slice(bytes);
    chunk.extend_from_slice(b"\r\n");
    chunk
}

/// Whether the header ends with a blank line.
fn is_whole(head: &[u8]) -> bool {
    head.windows(4).any(|end| end == b"\r\n\r\n") || head.windows(2).any(|end| end == b"\n\n")
}

/// Method, path without query, and whether the version is HTTP/1.1.
fn request_line(head: &[u8]) -> Option<(&str, &str, bool)> {
    let line = head.split(|b| *b == b'\n').next()?;
    let line = core::str::from_utf8(line).ok()?.trim_end_matches('\r');
    let mut words = line.split(' ');
    let (method, target, version) = (words.next()?, words.next()?, words.next()?);
    let is_token = !method.is_empty() && method.bytes().all(|b| b.is_ascii_alphabetic());
    let is_newer = match version {
        "HTTP/1.1" => true,
        "HTTP/1.0" => false,
        _ => return None,
    };
    let path = target.split('?').next()?;
    (is_token && words.next().is_none() && path.starts_with('/')).then_some((method, path, is_newer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_line_is_a_method_a_path_and_a_version_and_nothing_else() {
        type Read = Option<(&'static str, &'static str, bool)>;
        let table: [(&[u8], Read); 9] = [
            (b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n", Some(("GET", "/metrics", true))),
            (b"GET /collect?x=1 HTTP/1.0\n\n", Some(("GET", "/collect", false))),
            (b"POST / HTTP/1.1\r\n\r\n", Some(("POST", "/", true))),
            (b"GET  /metrics HTTP/1.1\r\n\r\n", None),
            (b"GET /metrics HTTP/1.1 x\r\n\r\n", None),
            (b"GET metrics HTTP/1.1\r\n\r\n", None),
            (b"GET /metrics HTTP/2.0\r\n\r\n", None),
            (b"\x16\x03\x01\r\n\r\n", None),
            (b"\r\n\r\n", None),
        ];
        for (head, expected) in table {
            assert_eq!(request_line(head), expected, "{head:?}");
        }
    }
}
