//! A finding with the keys and words that `guardian check` prints.

use guardian_policy::finding::{Finding, Severity};
use serde::Serialize;

use crate::plumbing::failure::Failure;

/// The remedy if the installation lacks a part, as it also does when it is older than this command.
pub(super) const APPLY: &str = "apply the manifests of this version with Helm, your overlay, or \
    `guardian install | kubectl apply -f -` (add --image if you build or mirror the image, and --namespace for another namespace)";

/// Result of one check.
#[derive(Debug, Serialize)]
pub(crate) struct Check {
    /// Name of the check.
    pub(crate) name: &'static str,
    /// The object that was checked.
    pub(crate) subject: String,
    pub(crate) state: State,
    /// The finding.
    pub(crate) message: String,
    /// What to do about it. Empty if nothing is wrong.
    pub(crate) remedy: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
    Ok,
    /// It works, but data or availability is at risk.
    Warning,
    Failed,
    /// It could not be checked.
    Skipped,
}

impl From<Finding> for Check {
    fn from(Finding { rule, severity, subject, message, remedy }: Finding) -> Self {
        let state = match severity {
            Severity::Error => State::Failed,
            Severity::Warning => State::Warning,
            Severity::Note => State::Skipped,
            Severity::Ok => State::Ok,
        };
        Self { name: rule, subject, state, message, remedy }
    }
}

/// The finding if something could not be read. A missing permission of the caller is not a failure of the installation.
pub(super) fn unread(name: &'static str, subject: impl Into<String>, error: &Failure) -> Finding {
    match error.code() {
        Some(401 | 403) => Finding::note(name, subject, error.to_string(), "ask somebody who has the permission to read it"),
        _ => Finding::error(name, subject, error.to_string(), "check whether the API server responds: kubectl get --raw /readyz"),
    }
}
