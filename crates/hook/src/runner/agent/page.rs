//! The pages that are served, in pieces, so that no page is in memory as a whole.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::agenda::{Schedule, ScheduledProbe};
use crate::metric::{Text, UP};
use crate::protocol::{COLLECT_PATH, Collected, METRICS_PATH, Working};
use crate::runner::folder::Pod;
use crate::runner::stdio::line;

/// A page that is being sent.
pub(super) struct Page {
    kind: Kind,
    /// The number of its agenda.
    taken: u64,
    /// Index of the next piece.
    next: usize,
}

#[derive(Clone, Copy)]
enum Kind {
    Collect,
    Metrics,
}

/// The next piece of a page.
pub(super) enum Piece {
    Bytes(Vec<u8>),
    End,
    /// The page is no longer valid, because there is a new agenda.
    Gone,
}

impl Page {
    pub(super) fn at(path: &str, schedule: &Schedule) -> Option<Self> {
        let kind = match path {
            COLLECT_PATH => Kind::Collect,
            METRICS_PATH => Kind::Metrics,
            _ => return None,
        };
        Some(Self { kind, taken: schedule.taken, next: 0 })
    }

    pub(super) const fn content_type(&self) -> &'static str {
        match self.kind {
            Kind::Collect => "application/x-ndjson",
            Kind::Metrics => "text/plain; version=0.0.4; charset=utf-8",
        }
    }

    /// The next piece; never empty.
    pub(super) fn next(&mut self, schedule: &Schedule, pod: Option<&Pod>, now: u64) -> Piece {
        if self.taken != schedule.taken {
            return Piece::Gone;
        }
        loop {
            let at = self.next;
            self.next += 1;
            let piece = match (self.kind, at.checked_sub(1).map(|n| schedule.questions().get(n))) {
                (Kind::Collect, None) => {
                    let pod_uid = pod.map(|pod| pod.uid.clone()).unwrap_or_default();
                    line(&Collected::Agent(Working { pod_uid, revision: schedule.revision.clone() }))
                }
                (Kind::Collect, Some(Some(question))) => answer_line(question, now),
                (Kind::Metrics, None) => up_series(schedule, pod, now).into_bytes(),
                (Kind::Metrics, Some(Some(question))) => question.text(now).unwrap_or_default().to_vec(),
                (_, Some(None)) => return Piece::End,
            };
            if !piece.is_empty() {
                return Piece::Bytes(piece);
            }
        }
    }
}

fn answer_line(question: &ScheduledProbe, now: u64) -> Vec<u8> {
    match question.last(now) {
        // The line is a JSON object that already has members.
        Some((json, age)) => {
            let mut line = json.strip_suffix(b"}").unwrap_or(json).to_vec();
            line.extend_from_slice(format!(",\"ageMs\":{age}}}\n").as_bytes());
            line
        }
        None => line(&Collected::Waits { name: question.asked().probe.name.clone(), age_ms: question.waits_for(now) }),
    }
}

fn up_series(schedule: &Schedule, pod: Option<&Pod>, now: u64) -> String {
    let mut text = Text::default();
    for question in schedule.questions() {
        if let (Some(family), Some(_), Some(pod)) = (&question.asked().metric, question.last(now), pod) {
            let labels = pod.labels().into_iter().chain([("metric", family.name.as_str())]);
            text.add(UP, labels, u8::from(question.is_up(now)));
        }
    }
    text.finish()
}
