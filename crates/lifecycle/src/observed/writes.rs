//! The results of a policy's write check.

use std::collections::BTreeMap;

use guardian_hook::protocol::{RunResult, Sample};
use guardian_policy::probe;
use jiff::Timestamp;

/// What this controller knows about the writes of one StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteReport {
    /// When the check last succeeded in any pod. Before its first success, this is when the controller began to ask.
    pub accepted: Timestamp,
    /// The latest result in each running pod that is asked, by the pod's UID. A pod that could not be asked has no entry.
    pub results: BTreeMap<String, WriteResult>,
}

/// The result of the write check in one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteResult {
    /// The database accepts writes through this pod.
    Accepted,
    /// It does not, for this reason.
    Refused(String),
}

impl WriteResult {
    /// Evaluates a run of the command. Returns `None` if the command did not start, because that says nothing about the database.
    #[must_use]
    pub fn of(answer: &Sample) -> Option<Self> {
        let Err(failure) = probe::output(answer) else { return Some(Self::Accepted) };
        let own_words = match answer.result {
            RunResult::Exited { .. } => probe::last_line(&answer.stderr.text),
            RunResult::TimedOut | RunResult::Signaled { .. } => None,
            _ => return None,
        };
        Some(Self::Refused(own_words.unwrap_or_else(|| format!("the command `writes` {}", failure.why))))
    }
}
