//! What a scan finds.

use serde::Serialize;

/// How bad a risk is. The worst is the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The database can be lost, or does not work now.
    High,
    /// Recent writes can be lost, or the database can become unavailable.
    Medium,
    /// It makes an incident longer or more likely.
    Low,
}

impl Severity {
    /// All of them, the worst first.
    pub const ALL: [Self; 3] = [Self::High, Self::Medium, Self::Low];

    /// Its name in reports.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::High => "high",
            Self::Medium => "medium",
            Self::Low => "low",
        }
    }
}

/// A risk of one database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Risk {
    /// The name of its rule, which never changes.
    pub rule: &'static str,
    /// How bad it is.
    pub severity: Severity,
    /// What can happen, and why.
    pub consequence: String,
    /// What to do.
    pub remedy: String,
}

impl Risk {
    pub(super) fn new(rule: &'static str, severity: Severity, consequence: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { rule, severity, consequence: consequence.into(), remedy: remedy.into() }
    }
}
