//! The smallest elements: times, marks and badges. Each mark has its own shape, so that it can be recognised without colours.

use guardian_admission::guard_status::State;
use guardian_ledger::Verdict;
use guardian_policy::finding::Severity;
use guardian_status::problem::Entry;
use guardian_status::{Phase, PodSummary, SetSummary};
use jiff::Timestamp;
use maud::{Html, html};

/// How good or bad something is, least important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tone {
    /// Neutral.
    Idle,
    /// Good.
    Good,
    /// Waiting or in progress.
    Wait,
    /// Failed.
    Bad,
}

impl Tone {
    pub(super) const fn class(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Wait => "wait",
            Self::Bad => "bad",
            Self::Idle => "idle",
        }
    }
}

/// A tick, a clock, a cross or a dash.
pub(super) fn mark(tone: Tone) -> Html {
    let path = match tone {
        Tone::Good => "M3.2 6.3 5.2 8.3 8.9 3.9",
        Tone::Wait => "M6 3.2V6.2L8 7.4",
        Tone::Bad => "M4 4 8 8M8 4 4 8",
        Tone::Idle => "M3.6 6H8.4",
    };
    html! {
        svg class={ "mark " (tone.class()) } viewBox="0 0 12 12" width="12" height="12" aria-hidden="true" focusable="false" {
            @if tone != Tone::Good { circle cx="6" cy="6" r="5.2" {} } @else { circle.full cx="6" cy="6" r="6" {} }
            path d=(path) {}
        }
    }
}

/// A mark with a text.
pub(super) fn badge(tone: Tone, word: &str) -> Html {
    html! { span class={ "badge " (tone.class()) } { (mark(tone)) (word) } }
}

/// The state of a StatefulSet, and whether none of its pods is ready.
pub(super) fn state(set: &SetSummary) -> Html {
    let tone = match set.guard.state {
        State::Guarded | State::InPlace => Tone::Good,
        State::Pending | State::Unguarded | State::AwaitsApproval | State::Leaving => Tone::Wait,
        State::NotApplicable | State::Unreadable => Tone::Bad,
        State::NotEnabled | State::NoPolicy => Tone::Idle,
    };
    let is_down = set.object.replicas() > 0 && set.object.ready_replicas() == 0;
    // A green badge alone would say that all is well.
    let tone = if is_down && tone == Tone::Good { Tone::Idle } else { tone };
    html! { @if is_down { (badge(Tone::Bad, "Down")) } (badge(tone, &format!("{:?}", set.guard.state))) }
}

/// The kind of a problem, in the tone of its severity.
pub(super) fn problem(entry: &Entry<'_>) -> Html {
    badge(severity(entry.severity()), entry.kind.name())
}

/// The tone for the severity of a problem.
pub(super) const fn severity(severity: Severity) -> Tone {
    match severity {
        Severity::Warning | Severity::Note | Severity::Ok => Tone::Wait,
        Severity::Error => Tone::Bad,
    }
}

/// The tone for a verdict.
pub(super) const fn verdict(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Succeeded => Tone::Good,
        Verdict::Retrying => Tone::Wait,
        Verdict::Failed => Tone::Bad,
        Verdict::Superseded | Verdict::Skipped | Verdict::Noted => Tone::Idle,
    }
}

/// The tone for an operation.
pub(super) const fn phase(phase: Phase) -> Tone {
    match phase {
        Phase::Going | Phase::Held => Tone::Wait,
        Phase::Stopped => Tone::Bad,
        Phase::Done => Tone::Idle,
    }
}

/// The number of ready pods and replicas, highlighted if some are not ready.
pub(super) fn ready(set: &SetSummary) -> Html {
    let ready = set.object.ready_replicas();
    let replicas = set.object.replicas();
    let class = if ready >= replicas { "num" } else { "num lacking" };
    html! { span class=(class) { (ready) "/" (replicas) } @if ready < replicas { span.hidden { " not all are ready" } } }
}

/// A pod with its ordinal and its role.
pub(super) fn chip(pod: &PodSummary) -> Html {
    let word = match (pod.stopping, pod.ready) {
        (true, _) => "stopping",
        (_, true) => "ready",
        _ => "not ready",
    };
    let class = if pod.ready && !pod.stopping { "chip" } else { "chip lacking" };
    html! {
        span class=(class) title={ (pod.name) ": " (word) } {
            svg.dot viewBox="0 0 8 8" width="8" height="8" aria-hidden="true" focusable="false" {
                @if pod.stopping { path d="M1 4H7" {} } @else if pod.ready { circle.full cx="4" cy="4" r="3.5" {} }
                @else { circle cx="4" cy="4" r="3" {} }
            }
            "pod " (pod.ordinal())
            @if let Some(role) = &pod.role { ": " b { (role) } }
            span.hidden { " " (word) }
        }
    }
}

/// A revision, shortened. The tooltip shows all of it.
pub(super) fn revision(revision: &str) -> Html {
    let short: String = revision.chars().take(8).collect();
    html! { code.revision title=(revision) { (short) } }
}

/// A time that the script shows as an age.
pub(super) fn age(at: Timestamp) -> Html {
    html! { time.age datetime=(guardian_status::time(at)) { (text(at)) } }
}

/// A time.
pub(super) fn time(at: Timestamp) -> Html {
    html! { time datetime=(guardian_status::time(at)) { (text(at)) } }
}

pub(super) fn text(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d %H:%M:%S").to_string()
}

/// A sentence with commands in backquotes. Those of the guardian and of kubectl get a line of their own, from which they can be copied.
pub(super) fn prose(text: &str) -> Html {
    let parts: Vec<&str> = text.split('`').collect();
    let is_command = |part: &str| ["guardian ", "kubectl "].iter().any(|program| part.starts_with(program));
    html! {
        @for (n, part) in parts.iter().enumerate() {
            // Without a quote at its end, it was cut.
            @if n % 2 == 0 || n + 1 == parts.len() { (part) }
            @else if is_command(part) { span.command { code { (part) } button.copy type="button" aria-label={ "Copy " (part) } { "Copy" } } }
            @else { code { (part) } }
        }
    }
}
