//! The timeline: a lane for each pod, with a mark for each record and a bar for each operation in progress. The history table below shows the
//! same as text.

use std::collections::BTreeSet;

use guardian_ledger::{Episode, Record, Verdict};
use guardian_status::{SetSummary, StoredLedger};
use jiff::{SignedDuration, Timestamp};
use maud::{Html, html};

use super::{table, words};

/// The possible periods, as text and in minutes.
const SPANS: [(&str, i64); 6] =
    [("hour", 60), ("6 hours", 360), ("24 hours", 1_440), ("7 days", 10_080), ("30 days", 43_200), ("year", 525_600)];
/// The timeline covers the shortest period that contains this many of the newest records.
const NEWEST: usize = 20;
/// Maximum number of lanes.
const LANES: usize = 24;
/// The end of the timeline moves in steps of this many seconds, so that it is not sent again every second without a change.
const STEP: i64 = 60;

/// The section of the page.
pub(super) fn section(set: &SetSummary, now: Timestamp) -> Html {
    let Some(ledger) = set.ledger().filter(|ledger| !(ledger.records.is_empty() && ledger.state.episodes.is_empty())) else {
        return html! {};
    };
    let span = Span::of(ledger, now);
    let shown: Vec<&Record> = ledger.records.iter().filter(|record| span.position(record.at).is_some()).collect();
    let pods: BTreeSet<(usize, &str)> = shown
        .iter()
        .map(|record| record.pod.as_str())
        .chain(ledger.state.episodes.values().map(|episode| episode.pod.as_str()))
        .map(|pod| (pod.len(), pod))
        .collect();
    let content = html! {
        p.sub { "The last " (span.words) ": " (shown.len()) " of " (ledger.records.len()) " records." }
        div.timeline {
            @for (_, pod) in pods.iter().take(LANES) { (lane(pod, &shown, ledger, &span)) }
            @if pods.len() > LANES { p.sub { "and " (pods.len() - LANES) " more pods, see the history" } }
            (axis(&span))
        }
        (legend())
    };
    table::section("timeline-h", "Timeline", &content)
}

/// The period that is shown.
struct Span {
    words: &'static str,
    from: Timestamp,
    to: Timestamp,
}

impl Span {
    fn of(ledger: &StoredLedger, now: Timestamp) -> Self {
        let to = Timestamp::from_second((now.as_second() / STEP + 1) * STEP).unwrap_or(now);
        let oldest = ledger.records.iter().rev().take(NEWEST).map(|record| record.at).min().unwrap_or(to);
        let (words, minutes) = SPANS
            .into_iter()
            .find(|(_, minutes)| to.duration_since(oldest) <= SignedDuration::from_mins(*minutes))
            .unwrap_or(("year", 525_600));
        Self { words, from: to.saturating_sub(SignedDuration::from_mins(minutes)).unwrap_or(Timestamp::MIN), to }
    }

    /// The position of a time in percent of the width. `None` if it is outside the period.
    fn position(&self, at: Timestamp) -> Option<f64> {
        let whole = self.to.duration_since(self.from).as_secs_f64();
        let part = at.duration_since(self.from).as_secs_f64() / whole * 100.0;
        (0.0..=100.0).contains(&part).then_some(part)
    }
}

fn lane(pod: &str, shown: &[&Record], ledger: &StoredLedger, span: &Span) -> Html {
    let mut records: Vec<&&Record> = shown.iter().filter(|record| record.pod == pod).collect();
    // More important records are drawn over less important ones.
    records.sort_by_key(|record| words::verdict(record.verdict));
    let open: Vec<&Episode> = ledger.state.episodes.values().filter(|episode| episode.pod == pod).collect();
    let name = if pod.is_empty() { "StatefulSet" } else { pod };
    let failed = records.iter().filter(|record| record.verdict == Verdict::Failed).count();
    let label = format!("{name}: {} records, {failed} of them failed, {} in progress", records.len(), open.len());
    html! {
        div.lane {
            span.lane-name { (name) }
            svg width="100%" height="22" role="img" aria-label=(label) {
                line.base x1="0" y1="11" x2="100%" y2="11" {}
                @for episode in &open { (bar(episode, span)) }
                @for record in &records { @if let Some(x) = span.position(record.at) { (point(record, x)) } }
            }
        }
    }
}

/// A bar from the start of an operation in progress to the right edge.
fn bar(episode: &Episode, span: &Span) -> Html {
    let from = span.position(episode.opened).unwrap_or(0.0);
    let width = format!("{:.2}%", (100.0 - from).max(0.6));
    html! {
        rect.open x=(percent(from)) y="7" width=(width) height="8" rx="4" {
            title { "in progress: " (episode.hook) " (" (episode.reason) ") since " (words::text(episode.opened)) }
        }
    }
}

fn point(record: &Record, x: f64) -> Html {
    html! {
        svg x=(percent(x)) y="11" overflow="visible" class={ "point " (words::verdict(record.verdict).class()) } {
            title { (words::text(record.at)) " " (record.reason) ", " (record.hook) " " (record.verdict.as_str()) }
            (shape(record.verdict))
        }
    }
}

/// The shape for a verdict. `Skipped` looks like `Superseded`.
fn shape(verdict: Verdict) -> Html {
    html! {
        @match verdict {
            Verdict::Succeeded => circle cx="0" cy="0" r="4.5" {},
            Verdict::Failed => path.line d="M-4-4 4 4M4-4-4 4" {},
            Verdict::Retrying => path d="M0-5.5 5 4H-5Z" {},
            Verdict::Superseded | Verdict::Skipped => path d="M0-5 5 0 0 5-5 0Z" {},
            Verdict::Noted => circle cx="0" cy="0" r="2" {},
        }
    }
}

fn axis(span: &Span) -> Html {
    let whole = span.to.duration_since(span.from);
    let pattern = if whole <= SignedDuration::from_hours(24) { "%H:%M" } else { "%d %b" };
    html! {
        div.lane.axis aria-hidden="true" {
            span.lane-name {}
            svg width="100%" height="16" {
                @for quarter in 0..=4_i32 {
                    @let at = span.from + whole / 4 * quarter;
                    @let anchor = match quarter { 0 => "start", 4 => "end", _ => "middle" };
                    text x=(percent(f64::from(quarter) * 25.0)) y="12" text-anchor=(anchor) { (at.strftime(pattern)) }
                }
            }
        }
    }
}

fn legend() -> Html {
    let verdicts = [Verdict::Succeeded, Verdict::Retrying, Verdict::Failed, Verdict::Superseded, Verdict::Noted];
    html! {
        ul.legend aria-label="Legend" {
            @for verdict in verdicts {
                li {
                    svg viewBox="-6 -6 12 12" width="12" height="12" aria-hidden="true" class={ "point " (words::verdict(verdict).class()) } { (shape(verdict)) }
                    (verdict.as_str())
                }
            }
            li {
                svg viewBox="0 0 18 12" width="18" height="12" aria-hidden="true" { rect.open x="0" y="2" width="18" height="8" rx="4" {} }
                "In progress"
            }
        }
    }
}

fn percent(position: f64) -> String {
    format!("{position:.2}%")
}
