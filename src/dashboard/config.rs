//! What is shown, and how.

use std::time::Duration;

use guardian_cluster::clock::Clock;

use crate::watched::Scope;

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
