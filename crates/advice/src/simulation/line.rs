//! The lines of a simulation.

use guardian_ledger::{Record, Verdict};
use guardian_policy::reason;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

/// Something that happens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    /// Simulated milliseconds since the start.
    pub at_ms: u64,
    /// The kind of line.
    pub what: What,
    /// Name of the pod; `None` if it is about the StatefulSet.
    pub pod: Option<String>,
    /// The hook or task that starts, or that a record is about.
    pub hook: Option<String>,
    /// The reason of a start or of a hold, as one word.
    pub reason: Option<String>,
    /// 1 for the first attempt, if there is one.
    pub attempt: Option<u32>,
    /// The result, for a record.
    pub verdict: Option<Verdict>,
    /// A sentence.
    pub message: String,
}

/// The kinds of lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum What {
    /// The cluster does something, with or without a guardian.
    Cluster,
    /// A hook starts.
    Run,
    /// A record, as in the history.
    Record,
    /// The guardian corrects something that it maintains: a label, a selector, a PodDisruptionBudget.
    Level,
    /// Something is due but not done.
    Hold,
    /// A hold has ended.
    Released,
}

impl Line {
    /// A line with only a message.
    pub(super) fn plain(what: What, pod: Option<&str>, message: String) -> Self {
        let pod = pod.map(str::to_owned);
        Self { at_ms: 0, what, pod, hook: None, reason: None, attempt: None, verdict: None, message }
    }

    pub(super) fn of_hold(what: What, reason: reason::WaitReason, why: String) -> Self {
        Self { reason: Some(reason.to_string()), ..Self::plain(what, None, why) }
    }

    pub(super) fn of_record(record: &Record) -> Self {
        Self {
            at_ms: 0,
            what: What::Record,
            pod: Some(record.pod.clone()).filter(|pod| !pod.is_empty()),
            hook: Some(record.hook.clone()),
            reason: Some(record.reason.clone()),
            attempt: record.attempt,
            verdict: Some(record.verdict),
            message: record.message.clone(),
        }
    }

    /// The line as text, without the time and the pod.
    #[must_use]
    pub fn sentence(&self) -> String {
        let text = |word: &Option<String>| word.clone().unwrap_or_default();
        match self.what {
            What::Cluster | What::Level | What::Run => self.message.clone(),
            What::Record => {
                let verdict = self.verdict.map_or("", Verdict::as_str);
                format!("{} {verdict} ({}): {}", text(&self.hook), text(&self.reason), self.message)
            }
            What::Hold => format!("HOLD {}: {}", text(&self.reason), self.message),
            What::Released => format!("no longer held: {}", text(&self.reason)),
        }
    }
}

/// Milliseconds from one time to another.
pub(super) fn millis(from: Timestamp, to: Timestamp) -> u64 {
    u64::try_from(to.duration_since(from).as_millis()).unwrap_or_default()
}

/// A duration as text, to a tenth of a second.
pub(super) fn seconds(time: SignedDuration) -> String {
    let tenths = time.as_millis() / 100;
    if tenths % 10 == 0 { format!("{} s", tenths / 10) } else { format!("{}.{} s", tenths / 10, tenths % 10) }
}
