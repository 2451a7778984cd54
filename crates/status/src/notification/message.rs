//! Puts reports into messages that every chat accepts.

use guardian_objects::quantity::counted;

use super::format::{Change, Format, Message};
use super::tracked::{Effect, Key};

/// The most bytes of a message's text. Discord has the lowest limit, which is 2,000 characters.
const MOST_BYTES: usize = 1900;
/// The most messages at a time. If the reports do not fit, the last message has only their IDs, and then their number.
const MOST_MESSAGES: usize = 4;
/// The most characters of a cluster's name.
const LONGEST_NAME: usize = 100;

/// How the messages for a receiver are written.
#[derive(Clone, Debug, Default)]
pub struct Style {
    /// The format of the bodies.
    pub format: Format,
    /// The name that the user has given the cluster.
    pub cluster: Option<String>,
}

/// One entry of a message: an incident, or its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub(super) label: &'static str,
    pub(super) id: String,
    pub(super) text: String,
    pub(super) lines: Vec<String>,
    pub(super) is_critical: bool,
    pub(super) changes: Vec<Change>,
    pub(super) effects: Vec<(Key, Effect)>,
}

/// A message, and the reports that count as posted when the receiver has accepted it.
#[derive(Debug)]
pub struct Batch<'r> {
    /// The message.
    pub message: Message,
    /// Its reports.
    pub reports: &'r [Report],
}

impl Style {
    /// The message with which a person tests the receiver.
    #[must_use]
    pub fn test(&self) -> Message {
        self.plain(&format!("This is a test message from {}.", self.sender()))
    }

    /// The message that keeps a workflow of Teams from being turned off for lack of use.
    #[must_use]
    pub fn sign_of_life(&self) -> Message {
        self.plain(&format!("This monthly message from {} keeps this workflow turned on.", self.sender()))
    }

    /// Stands in for a report that the receiver has refused. It has no name of that report, because the name may be the reason.
    #[must_use]
    pub fn notice_of_refusal(&self) -> Message {
        let sender = self.sender();
        self.plain(&format!("This chat has refused a message from {sender} about a problem. Run `guardian status -A`."))
    }

    /// The messages with these reports.
    #[must_use]
    pub fn batches<'r>(&self, mut reports: &'r [Report]) -> Vec<Batch<'r>> {
        let mut batches = Vec::new();
        while !reports.is_empty() {
            let mut text = self.heading();
            let mut count = self.append(&mut text, reports, Report::whole, "\n\n");
            if count < reports.len() && batches.len() + 1 == MOST_MESSAGES {
                text = self.overview(reports);
                count = reports.len();
            }
            let (included, rest) = reports.split_at(count);
            let problems = included.iter().flat_map(|report| report.changes.clone()).collect();
            let is_critical = included.iter().any(|report| report.is_critical);
            batches.push(Batch { message: Message { text, problems, is_critical }, reports: included });
            reports = rest;
        }
        batches
    }

    fn overview(&self, reports: &[Report]) -> String {
        let mut text = self.heading();
        let named = self.append(&mut text, reports, Report::headline, "\n");
        let rest = if named < reports.len() {
            format!("There are {}. ", counted(reports.len() - named, "further report"))
        } else {
            String::new()
        };
        format!("{text}\n{}", self.format.as_text(&format!("{rest}See `guardian status -A`.")))
    }

    /// Appends as many reports as fit, and returns their number. The first one is cut if it does not fit.
    fn append(&self, text: &mut String, reports: &[Report], lines: fn(&Report) -> Vec<String>, separator: &str) -> usize {
        const LAST_LINE: usize = 70;
        for (count, report) in reports.iter().enumerate() {
            let lines: Vec<String> = lines(report).iter().map(|line| self.format.as_text(line)).collect();
            let addition = format!("{}{}", if count == 0 { "\n" } else { separator }, lines.join("\n"));
            if count > 0 && text.len() + addition.len() > MOST_BYTES - LAST_LINE {
                return count;
            }
            text.push_str(&addition);
            if text.len() > MOST_BYTES - LAST_LINE {
                text.truncate(text.floor_char_boundary(MOST_BYTES - LAST_LINE));
                text.push_str(" …");
            }
        }
        reports.len()
    }

    fn sender(&self) -> String {
        let Some(cluster) = &self.cluster else { return "stateful-guardian".to_owned() };
        let name: String = cluster.chars().filter(|letter| *letter != '`').take(LONGEST_NAME).collect();
        format!("stateful-guardian in the cluster `{name}`")
    }

    fn heading(&self) -> String {
        self.format.as_text(&format!("{} reports:", self.sender()))
    }

    fn plain(&self, text: &str) -> Message {
        Message { text: self.format.as_text(text), problems: Vec::new(), is_critical: false }
    }
}

/// The namespace in the name of a StatefulSet, or in the ID of its problem.
pub(super) fn namespace_of(name: &str) -> &str {
    name.split_once('/').map_or("", |(namespace, _)| namespace)
}

impl Report {
    /// The namespace that it is about.
    #[must_use]
    pub fn namespace(&self) -> &str {
        namespace_of(&self.id)
    }

    fn headline(&self) -> Vec<String> {
        vec![format!("{} `{}`{}", self.label, self.id, if self.is_critical { " (critical)" } else { "" })]
    }

    fn whole(&self) -> Vec<String> {
        let first = self.headline().into_iter().map(|headline| format!("{headline}: {}", self.text));
        first.chain(self.lines.iter().map(|line| format!("• {line}"))).collect()
    }
}
