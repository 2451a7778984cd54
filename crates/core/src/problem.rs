//! The problems of a StatefulSet. `guardian status`, the dashboard and the chat only render this list, which
//! [`SetSummary::problems`](crate::known::SetSummary::problems) computes.
//!
//! | module | what |
//! |---|---|
//! | `kind` | the kinds of problems, with their names, severities and effects |
//! | `holds`, `rules` | the words for the guardian's holds, and for the findings of the built-in policies |
//! | `causes` | which problem explains which other one |

mod causes;
mod holds;
mod kind;
mod rules;

pub(crate) use causes::link;
use jiff::Timestamp;
pub use kind::{AFTER_REPAIR, AFTER_RESTART, AFTER_WAIT, Kind};
use serde::{Deserialize, Serialize};

/// One thing that is wrong. Only `details` may have the output of a script or a line of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// Its name is the last part of the problem's ID.
    pub kind: Kind,
    /// What has the problem.
    pub subject: Subject,
    /// How urgent it is.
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

/// How urgent a problem is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    /// The application works, but somebody has to act.
    #[default]
    Warning,
    /// The application is affected, or data is at risk.
    Critical,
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

/// The open problems of one kind that nothing explains, and those that they explain.
#[derive(Debug)]
pub struct Entry<'p> {
    /// Their kind.
    pub kind: &'p Kind,
    /// The problems of that kind. There is at least one.
    pub causes: Vec<&'p Problem>,
    /// The problems that follow from them.
    pub consequences: Vec<&'p Problem>,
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

impl<'p> Entry<'p> {
    /// Groups the open problems, in their order.
    pub fn all(problems: impl IntoIterator<Item = &'p Problem>) -> Vec<Self> {
        let open: Vec<&Problem> = problems.into_iter().filter(|problem| problem.is_open()).collect();
        let is_listed = |kind: &&Kind| open.iter().any(|other| other.kind == **kind && other.cause.is_none());
        let mut entries: Vec<Self> = Vec::new();
        for problem in &open {
            let cause = problem.cause.as_ref().filter(is_listed);
            let kind = cause.unwrap_or(&problem.kind);
            if entries.iter().all(|entry| entry.kind != kind) {
                entries.push(Self { kind, causes: Vec::new(), consequences: Vec::new() });
            }
            for entry in entries.iter_mut().filter(|entry| entry.kind == kind) {
                if cause.is_some() { &mut entry.consequences } else { &mut entry.causes }.push(problem);
            }
        }
        entries
    }

    /// Its problems, the causes first.
    pub fn problems(&self) -> impl Iterator<Item = &'p Problem> {
        self.causes.iter().chain(&self.consequences).copied()
    }

    /// The severity of its worst problem.
    #[must_use]
    pub fn severity(&self) -> Severity {
        self.problems().map(|problem| problem.severity).max().unwrap_or_default()
    }

    /// What its worst problem means for the application.
    #[must_use]
    pub fn impact(&self) -> Option<&'static str> {
        let worst = self.problems().filter(|problem| problem.severity == self.severity());
        worst.chain(self.problems()).find_map(|problem| problem.impact)
    }

    /// What it means for the application and what the guardian has done, in one paragraph.
    #[must_use]
    pub fn meaning(&self) -> Option<String> {
        let sentences: Vec<&str> = self.impact().into_iter().chain(self.done()).collect();
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// What the guardian has done about it.
    #[must_use]
    pub fn done(&self) -> Option<&'p str> {
        let read_only = self.problems().filter(|problem| problem.is_read_only);
        read_only.chain(self.problems()).find_map(|problem| problem.done.as_deref())
    }
}

/// A text with a capital letter at its beginning and a full stop at its end. A name with a digit or a hyphen keeps its spelling.
pub(crate) fn sentence(text: &str) -> String {
    let mut sentence = format!("{}.", text.trim_end().trim_end_matches('.'));
    let begins_with_word = sentence.split(' ').next().is_some_and(|word| word.bytes().all(|letter| letter.is_ascii_lowercase()));
    if let Some(first) = sentence.get_mut(..1).filter(|_| begins_with_word) {
        first.make_ascii_uppercase();
    }
    sentence
}
