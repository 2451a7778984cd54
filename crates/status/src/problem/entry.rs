//! A cause with its consequences, which people read as one entry.

use super::kind::Kind;
use super::one::Problem;
use guardian_policy::finding::Severity;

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
        self.problems().map(|problem| problem.severity).min().unwrap_or(Severity::Warning)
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
