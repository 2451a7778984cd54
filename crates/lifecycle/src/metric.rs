//! Metrics of the application: turns the output of the policy's commands into series for Prometheus.
//!
//! The output of a command is either [accepted](judge) as a whole or rejected as a whole. Accepted values are [kept and served](Served) until they
//! are stale or no longer measured. The limits:
//!
//! | what | limit | why |
//! |---|---|---|
//! | bytes of an output | [`MAX_OUTPUT`], 4 KiB | the outputs of one exec, 51 of at most 31 KiB as JSON, fit into the 2 MiB that are read |
//! | series of an output | [`MAX_SERIES`], 100 | 4 KiB are 100 lines of 40 bytes |
//! | series of a StatefulSet | [`MAX_SERIES_OF_SET`], 1,000 | a twentieth of the total |
//! | series of a namespace | [`MAX_SERIES_OF_NAMESPACE`], 5,000 | a quarter of the total, as for everything that namespaces share |
//! | series in total | [`MAX_SERIES_IN_ALL`], 20,000 | each takes about 150 bytes in memory (3 MB) and 200 as text (4 MB) |

mod exposed;
mod growth;
mod served;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use guardian_hook::metric::Expected;
use guardian_hook::protocol::Sample;
use guardian_policy::Metric;
use guardian_policy::probe::{self, End, Failure};

pub use guardian_hook::metric::{MAX_OUTPUT, MAX_SERIES, Malformed};
pub use served::{Place, Served, Wanted, WantedPod, windows};

/// Labels of every series of an application.
pub const OWN_LABELS: [&str; 3] = ["namespace", "set", "pod"];

/// Maximum number of series of one StatefulSet. Series beyond this limit and the next two are dropped and counted.
pub const MAX_SERIES_OF_SET: usize = 1_000;
/// Maximum number of series of one namespace.
pub const MAX_SERIES_OF_NAMESPACE: usize = 5_000;
/// Maximum number of series in total.
pub const MAX_SERIES_IN_ALL: usize = 20_000;

/// The result of one run of a metric's command.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reading {
    /// Values by the values of their labels, which are in the order of [`Metric::labels`].
    pub series: BTreeMap<Vec<String>, f64>,
    /// Number of series that were dropped because of a limit.
    pub dropped: usize,
}

/// Parses the standard output of a metric's command, see [`guardian_hook::metric::parse`].
///
/// # Errors
/// If any line is invalid: then the whole output is rejected.
pub fn parse(metric: &Metric, output: &str) -> Result<Reading, Malformed> {
    let Metric { name, kind, labels, .. } = metric;
    let read = guardian_hook::metric::parse(Expected { name, kind: *kind, labels }, output)?;
    // The parser has checked the numbers, so this drops none; infinite values would be dropped here.
    let series =
        read.series.into_iter().filter_map(|(labels, value)| Some((labels, value.parse().ok().filter(|v: &f64| v.is_finite())?)));
    Ok(Reading { series: series.collect(), dropped: read.dropped })
}

/// Evaluates the answer to a metric's command.
///
/// # Errors
/// If the command failed or its output was rejected.
pub fn judge(metric: &Metric, answer: &Sample) -> Result<Reading, Failure> {
    let text = probe::output(answer)?;
    let text = if answer.stdout.dropped > 0 { Err(Malformed::TooLong) } else { Ok(text) };
    let refused = |why: Malformed| Failure { end: End::Malformed, why: format!("is refused: {why}") };
    text.and_then(|text| parse(metric, text)).map_err(refused)
}
