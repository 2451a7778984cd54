//! A rule of `lint`, `scan` or `check`, and what it finds.

use guardian_policy::finding::Severity;

/// A command that applies rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// It judges manifests. `docs/lint.md` has a section for each of its rules.
    Lint,
    /// It judges the databases of a cluster that need not be guarded. `docs/scan.md` has a row for each of its rules.
    Scan,
    /// It judges the installation, and a policy against running pods.
    Check,
}

/// One row of the [table of rules](super::rule).
#[derive(Debug, PartialEq, Eq)]
pub struct Rule {
    /// Its name, which never changes.
    pub name: &'static str,
    /// How serious a breach is, unless the finding knows better.
    pub level: Severity,
    /// The commands that apply it.
    pub commands: &'static [Command],
    /// Why it matters.
    pub reason: &'static str,
    /// What to do about it. It is empty if that depends on the finding.
    pub remedy: &'static str,
}

impl Rule {
    /// The link to its section in the manual of `lint`, for readers with the repository.
    #[must_use]
    pub fn link(&self) -> String {
        format!("docs/lint.md#{}", self.name)
    }
}

/// What `lint`, `scan` or `check` has found. Each command prints it with its own keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding<Subject = String> {
    /// The rule that has found it.
    pub rule: &'static Rule,
    /// How serious it is.
    pub severity: Severity,
    /// What it is about.
    pub subject: Subject,
    /// What was found, with names and numbers.
    pub message: String,
    /// What to do about it. It is empty if nothing is wrong, or if the message says it.
    pub remedy: String,
}

impl Finding {
    /// Something is right.
    pub fn ok(rule: &'static Rule, subject: impl Into<String>, message: impl Into<String>) -> Self {
        Self { severity: Severity::Ok, ..Self::error(rule, subject, message, "") }
    }

    /// Something is wrong.
    pub fn error(rule: &'static Rule, subject: impl Into<String>, message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { rule, severity: Severity::Error, subject: subject.into(), message: message.into(), remedy: remedy.into() }
    }

    /// Something could not be checked.
    pub fn note(rule: &'static Rule, subject: impl Into<String>, message: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { severity: Severity::Note, ..Self::error(rule, subject, message, remedy) }
    }
}
