//! One problem.

use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;
use serde::Serializer;
use std::borrow::Borrow;

use super::kind::Kind;
use super::patience::AFTER_RESTART;

/// Each pod on the disk of a node is measured within this time.
const ALL_PODS_MEASURED: SignedDuration = SignedDuration::from_secs(75);

/// One thing that is wrong. Only `details` may have the output of a script or a line of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// Its name is the last part of the problem's ID.
    pub kind: Kind,
    /// What has the problem.
    pub subject: Subject,
    /// It is an error if the application is affected or data is at risk, and otherwise a warning.
    #[serde(serialize_with = "severity_word")]
    pub severity: Severity,
    /// Whether it is still there.
    pub state: State,
    /// What is wrong.
    pub facts: String,
    /// All that is known about it, with the remedy.
    pub details: String,
    /// What it means for the application.
    pub impact: Option<&'static str>,
    /// What the guardian has done about it.
    pub done: Option<String>,
    /// What a person can do, if that can be said without the details.
    pub remedy: Option<String>,
    /// The kind of the problem that explains this one.
    pub cause: Option<Kind>,
    /// When it last happened, if it is an event that can happen again, such as a kill.
    pub happened: Option<Timestamp>,
    /// Whether the guardian has made the database read-only.
    pub is_read_only: bool,
}

/// What has a problem. If it names nothing, that is the whole StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Subject {
    /// The pods.
    pub pods: Vec<String>,
    /// The volume, the hook, the check or the step of the backups.
    pub part: Option<String>,
    /// The node, if the problem is that of its disk.
    pub node: Option<String>,
}

/// What is known about a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum State {
    /// It is there.
    Open,
    /// An observation shows that it is over.
    Ended,
    /// Nothing shows whether it is still there.
    NotObserved,
}

fn severity_word<S: Serializer>(severity: impl Borrow<Severity>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(if *severity.borrow() == Severity::Error { "critical" } else { "warning" })
}

impl Problem {
    /// A problem whose text has only the guardian's own words.
    pub fn new(kind: Kind, text: impl Into<String>) -> Self {
        let details = text.into();
        Self { facts: sentence(&details), ..Self::quoting(kind, details) }
    }

    /// A problem whose details may quote a script or a log. Its facts are those of its kind.
    pub fn quoting(kind: Kind, details: impl Into<String>) -> Self {
        Self {
            subject: Subject::default(),
            severity: kind.severity(),
            state: State::Open,
            facts: kind.facts(),
            details: details.into(),
            impact: kind.impact(),
            done: None,
            remedy: None,
            cause: None,
            happened: None,
            is_read_only: false,
            kind,
        }
    }

    pub(crate) fn in_pods(mut self, pods: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.subject.pods = pods.into_iter().map(Into::into).collect();
        self
    }

    pub(crate) fn of_part(mut self, part: &str) -> Self {
        self.subject.part = Some(part.to_owned());
        self
    }

    pub(crate) fn with_facts(self, facts: &str) -> Self {
        Self { facts: sentence(facts), ..self }
    }

    /// Says what a person can do.
    #[must_use]
    pub fn with_remedy(self, remedy: &str) -> Self {
        Self { remedy: Some(sentence(remedy)), ..self }
    }

    /// How long it has to last before it is posted.
    pub(crate) fn patience(&self) -> Option<SignedDuration> {
        match (self.severity, &self.kind) {
            (Severity::Warning, _) if self.subject.node.is_some() => Some(ALL_PODS_MEASURED),
            (Severity::Error, Kind::PodMissing | Kind::PodStuck) => Some(2 * AFTER_RESTART),
            (_, kind) => kind.patience(),
        }
    }

    /// Whether it is there.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.state == State::Open
    }

    /// Its facts behind the names of its pods.
    #[must_use]
    pub fn summary(&self) -> String {
        const NAMED: usize = 5;
        let pods = &self.subject.pods;
        match pods.split_at_checked(NAMED) {
            _ if pods.is_empty() => self.facts.clone(),
            Some((named, others @ [_, ..])) => format!("{} and {} more: {}", named.join(", "), others.len(), self.facts),
            _ => format!("{}: {}", pods.join(", "), self.facts),
        }
    }
}

/// A text with a capital letter at its beginning and a full stop at its end. A name with a digit or a hyphen keeps its spelling.
fn sentence(text: &str) -> String {
    let mut sentence = format!("{}.", text.trim_end().trim_end_matches('.'));
    let begins_with_word = sentence.split(' ').next().is_some_and(|word| word.bytes().all(|letter| letter.is_ascii_lowercase()));
    if let Some(first) = sentence.get_mut(..1).filter(|_| begins_with_word) {
        first.make_ascii_uppercase();
    }
    sentence
}
