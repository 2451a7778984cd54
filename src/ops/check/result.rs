//! The findings that several checks share.

use guardian_recognition::rules::{Finding, Rule};

use crate::plumbing::failure::Failure;

/// The remedy if the installation lacks a part, as it also does when it is older than this command.
pub(super) const APPLY: &str = "apply the manifests of this version with Helm, your overlay, or \
    `guardian install | kubectl apply -f -` (add --image if you build or mirror the image, and --namespace for another namespace)";

/// The finding if something could not be read. A missing permission of the caller is not a failure of the installation.
pub(super) fn unread(name: &'static Rule, subject: impl Into<String>, error: &Failure) -> Finding {
    match error.code() {
        Some(401 | 403) => Finding::note(name, subject, error.to_string(), "ask somebody who has the permission to read it"),
        _ => Finding::error(name, subject, error.to_string(), "check whether the API server responds: kubectl get --raw /readyz"),
    }
}
