//! What is shown, and how.

use std::time::Duration;

use guardian_cluster::clock::Clock;

/// Settings of the dashboard.
pub(crate) struct Config {
    /// The namespaces to show.
    pub(crate) scope: Scope,
    /// Namespace in which the guardian is installed.
    pub(crate) installation: String,
    /// Interval at which the controller's metrics are read.
    pub(crate) every: Duration,
    /// The clock.
    pub(crate) clock: Clock,
}

/// The namespaces to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// One namespace.
    Namespace(String),
    /// Every enabled namespace.
    Enabled,
}

impl Scope {
    /// Whether it contains this namespace.
    pub(super) fn shows(&self, namespace: &str) -> bool {
        matches!(self, Self::Enabled) || matches!(self, Self::Namespace(name) if name == namespace)
    }
}

/// Namespace and name of a StatefulSet.
pub(super) type Key = (String, String);
