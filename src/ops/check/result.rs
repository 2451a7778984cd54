//! The result of one check.

use serde::Serialize;

use crate::ops::failure::Failure;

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

impl Check {
    pub(super) fn ok(name: &'static str, subject: impl Into<String>, message: impl Into<String>) -> Self {
        Self { name, subject: subject.into(), state: State::Ok, message: message.into(), remedy: String::new() }
    }

    pub(super) fn failed(
        name: &'static str,
        subject: impl Into<String>,
        message: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { name, subject: subject.into(), state: State::Failed, message: message.into(), remedy: remedy.into() }
    }

    pub(super) fn skipped(
        name: &'static str,
        subject: impl Into<String>,
        message: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { state: State::Skipped, ..Self::failed(name, subject, message, remedy) }
    }

    /// The result if something could not be read. A missing permission of the caller is not a failure of the installation.
    pub(super) fn unread(name: &'static str, subject: impl Into<String>, error: &Failure) -> Self {
        match error.code() {
            Some(401 | 403) => Self::skipped(name, subject, error.to_string(), "ask somebody who has the permission to read it"),
            _ => {
                Self::failed(name, subject, error.to_string(), "check whether the API server responds: kubectl get --raw /readyz")
            }
        }
    }
}
