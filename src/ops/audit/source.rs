//! The sources of audit lines: a replica's log, or a file.

use std::fs::File;
use std::io;
use std::path::Path;
use std::time::Duration;

use futures::AsyncBufReadExt as _;
use futures::io::{AllowStdIo, AsyncBufRead};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::LogParams;

use super::entry::{self, Entry, Filter, Read};
use crate::plumbing::cluster::{self, Cluster};
use crate::plumbing::failure::Failure;

/// Maximum length of a line in bytes. An audit line is shorter than 8 KiB: names of at most 253 bytes, a user of some hundred, and at most a
/// dozen warnings of 200 bytes each. So a longer line is not one.
const MAX_LINE: usize = 64 * 1024;
/// A log that is not followed arrives without pauses, so after this time without data the server is gone.
const SILENCE: Duration = Duration::from_secs(30);
/// Bytes that contain the time of a log's first line.
const STAMP: i64 = 64;

/// Lines in the order in which they were written.
pub(crate) struct Source {
    name: String,
    reader: Box<dyn AsyncBufRead + Unpin>,
    line: Vec<u8>,
    /// Whether it waits forever: for a log that is followed, and for files and standard input.
    patient: bool,
    /// Number of audit lines that could not be read.
    pub(super) malformed: u64,
    /// Only a log that is followed has this.
    followed: Option<Followed>,
}

/// What it takes to open a log again, because a load balancer closes its connection while nothing is logged.
struct Followed {
    pods: Api<Pod>,
    pod: String,
    /// The time of the newest entry so far, or else the time that the user has asked for.
    newest: Option<Timestamp>,
    /// Entries up to this time were read over an earlier connection.
    known: Option<Timestamp>,
}

impl Followed {
    async fn reopen(&mut self) -> Result<impl AsyncBufRead + use<>, Failure> {
        tokio::time::sleep(Duration::from_secs(1)).await;
        self.known = self.newest;
        let parameters = LogParams { follow: true, since_time: self.newest, ..LogParams::default() };
        cluster::call(format!("read the log of the pod {}", self.pod), self.pods.log_stream(&self.pod, &parameters)).await
    }

    fn is_new(&mut self, entry: &Entry) -> bool {
        self.newest = self.newest.max(Some(entry.time));
        Some(entry.time) > self.known
    }
}

fn unreadable(name: &str, error: &io::Error) -> String {
    format!("{name}: cannot be read: {error}")
}

/// Result of reading a line.
enum Next {
    Line,
    TooLong,
    End,
}

impl Source {
    /// A file, or standard input for `-`.
    pub(crate) fn file(path: &Path) -> Result<Self, Failure> {
        if path == Path::new("-") {
            return Ok(Self::new("standard input", AllowStdIo::new(io::stdin().lock()), true));
        }
        let name = path.display().to_string();
        let file = File::open(path).map_err(|error| unreadable(&name, &error))?;
        Ok(Self::new(&name, AllowStdIo::new(io::BufReader::new(file)), true))
    }

    /// The log of a replica.
    pub(super) async fn log(
        cluster: &Cluster,
        namespace: &str,
        pod: &str,
        since: Option<Timestamp>,
        follow: bool,
    ) -> Result<Self, Failure> {
        let parameters = LogParams { follow, since_time: since, ..LogParams::default() };
        let api: Api<Pod> = cluster.api(namespace);
        let reader = cluster::call(format!("read the log of the pod {pod}"), api.log_stream(pod, &parameters)).await?;
        let followed = follow.then(|| Followed { pods: api.clone(), pod: pod.to_owned(), newest: since, known: None });
        Ok(Self { followed, ..Self::new(&format!("the log of the pod {pod}"), Box::pin(reader), follow) })
    }

    /// The log of a replica's container before its last restart. `None` if it never restarted.
    pub(super) async fn previous(
        cluster: &Cluster,
        namespace: &str,
        pod: &str,
        since: Option<Timestamp>,
    ) -> Result<Option<Self>, Failure> {
        let parameters = LogParams { previous: true, since_time: since, ..LogParams::default() };
        let api: Api<Pod> = cluster.api(namespace);
        match cluster::call(format!("read the previous log of the pod {pod}"), api.log_stream(pod, &parameters)).await {
            Ok(reader) => Ok(Some(Self::new(&format!("the previous log of the pod {pod}"), Box::pin(reader), false))),
            Err(error) if !matches!(error.code(), Some(401 | 403)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// When the oldest line was written that a node still has of a replica's log. The API server returns only the newest file, which the
    /// kubelet replaces when it has grown to 10 MiB. `None` if there is no line.
    pub(super) async fn oldest(
        cluster: &Cluster,
        namespace: &str,
        pod: &str,
        previous: bool,
    ) -> Result<Option<Timestamp>, Failure> {
        let parameters = LogParams { previous, timestamps: true, limit_bytes: Some(STAMP), ..LogParams::default() };
        let api: Api<Pod> = cluster.api(namespace);
        let line = cluster::call(format!("read the log of the pod {pod}"), api.logs(pod, &parameters)).await?;
        Ok(line.split_whitespace().next().and_then(|time| time.parse().ok()))
    }

    fn new(name: &str, reader: impl AsyncBufRead + Unpin + 'static, patient: bool) -> Self {
        Self { name: name.to_owned(), reader: Box::new(reader), line: Vec::new(), patient, malformed: 0, followed: None }
    }

    /// The next entry that matches the filter. `None` at the end.
    pub(super) async fn next(&mut self, filter: &Filter) -> Result<Option<Entry>, Failure> {
        loop {
            let next = if self.patient {
                self.next_line().await
            } else {
                let next = tokio::time::timeout(SILENCE, self.next_line()).await;
                next.map_err(|_| format!("{}: no data for {} s", self.name, SILENCE.as_secs()))?
            };
            if let Some(followed) = self.followed.as_mut().filter(|_| next.is_err()) {
                self.reader = Box::new(Box::pin(followed.reopen().await?));
                continue;
            }
            match next.map_err(|error| unreadable(&self.name, &error))? {
                Next::End => return Ok(None),
                Next::TooLong => self.malformed += 1,
                Next::Line => match entry::read(&self.line) {
                    Read::Entry(entry) => {
                        if self.followed.as_mut().is_none_or(|followed| followed.is_new(&entry)) && filter.takes(&entry) {
                            return Ok(Some(*entry));
                        }
                    }
                    Read::Other => {}
                    Read::Malformed => self.malformed += 1,
                },
            }
        }
    }

    /// Reads the next line into [`Self::line`], or skips it if it is longer than [`MAX_LINE`].
    async fn next_line(&mut self) -> io::Result<Next> {
        self.line.clear();
        let (mut any, mut too_long) = (false, false);
        loop {
            let available = self.reader.fill_buf().await?;
            let end = available.iter().position(|byte| *byte == b'\n');
            let part = available.get(..end.unwrap_or(available.len())).unwrap_or_default();
            any |= !available.is_empty();
            too_long |= self.line.len() + part.len() > MAX_LINE;
            if !too_long {
                self.line.extend_from_slice(part);
            }
            let (taken, over) = (part.len() + usize::from(end.is_some()), end.is_some() || available.is_empty());
            self.reader.consume_unpin(taken);
            if over {
                return Ok(if too_long {
                    Next::TooLong
                } else if any {
                    Next::Line
                } else {
                    Next::End
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn next(source: &mut Source) -> Option<Entry> {
        crate::plumbing::connection::runtime().unwrap().block_on(source.next(&Filter::default())).unwrap()
    }

    fn source(text: impl Into<Vec<u8>>) -> Source {
        // A small buffer, so that lines arrive in several parts.
        let reader = io::BufReader::with_capacity(7, io::Cursor::new(text.into()));
        Source::new("test", AllowStdIo::new(reader), true)
    }

    fn line(second: u8, name: &str) -> String {
        format!(
            r#"{{"log":"audit","time":"2027-01-01T00:00:{second:02}Z","user":"u","operation":"CREATE","kind":"apps/v1/StatefulSet","namespace":"n","name":"{name}","decision":"allowed","reason":"NoPolicy"}}"#
        )
    }

    #[test]
    fn lines_of_any_length_and_kind_are_passed_over_and_only_broken_audit_lines_are_counted() {
        let long = "x".repeat(MAX_LINE + 1);
        let text = format!(
            "starting\n{long}\n{{\"level\":\"INFO\"}}\n{{\"log\":\"audit\",\n{{\"log\":\"audit\"}}\n\n[pod/a] {}\n\u{fffd}{}",
            line(1, "a"),
            line(2, "b")
        );
        let mut source = source(text);
        let mut times = Vec::new();
        while let Some(entry) = next(&mut source) {
            times.push(entry.time.as_second() % 60);
        }
        assert_eq!(times, [1, 2], "the last line needs no end");
        assert_eq!(source.malformed, 3, "one too long, one cut, one without its fields");
    }

    #[test]
    fn a_line_of_the_greatest_length_is_read() {
        let text = line(1, "a");
        let padded = format!("{text}{}", " ".repeat(MAX_LINE - text.len()));
        let mut source = source(padded);
        assert!(next(&mut source).is_some());
    }
}
