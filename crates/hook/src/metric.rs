//! Metrics of the application as text: parses the output of a command into a [`Reading`], and writes the text format of Prometheus.
//!
//! The controller and the runner's `agent` share this code. Numbers remain text here: parsing and formatting floats would take 30 KiB of code, a
//! thirtieth of a runner.

mod parse;
mod text;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

pub use parse::{Malformed, parse};
pub use text::{Family, Text};

use crate::protocol::MAX_ANSWER;
pub use crate::protocol::MetricKind;

/// Maximum bytes of an output. As JSON it takes at most 31 KiB: six bytes for each byte of it and of 1 KiB of standard error, and the names.
pub const MAX_OUTPUT: usize = MAX_ANSWER;
/// Maximum number of series of an output; further ones are dropped and counted.
pub const MAX_SERIES: usize = 100;

/// Whether a metric is being measured successfully.
pub const UP: Family<'static> = (
    "guardian_metric_up",
    MetricKind::Gauge,
    "1 if the last run of a metric's command in a pod succeeded and its values are current and exported, else 0",
);

/// What the output of a command should contain.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'m> {
    /// Name of the metric.
    pub name: &'m str,
    /// Its type.
    pub kind: MetricKind,
    /// Names of its labels.
    pub labels: &'m [String],
}

/// The parsed output of one run of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reading<'t> {
    /// Values by the values of their labels, in the order in which the labels are declared. A value is a decimal number below 1e308, as it was
    /// printed.
    pub series: BTreeMap<Vec<String>, &'t str>,
    /// Number of series beyond [`MAX_SERIES`].
    pub dropped: usize,
}
