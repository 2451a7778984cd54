//! The conditions in the status of an object: whether a pod is ready, and what they say about a resize (KEP-1287).

use guardian_lifecycle::Resizing;
use jiff::Timestamp;
use serde::Deserialize;

/// Prefix of the conditions about a resize.
const RESIZE: &str = "PodResize";

/// One of `status.conditions`.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "the fields mirror those of Kubernetes")]
pub struct Condition {
    #[serde(rename = "type")]
    pub kind: String,
    pub status: String,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub last_transition_time: Option<Timestamp>,
    observed_generation: Option<i64>,
}

impl Condition {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        self.message = self.message.take().filter(|_| self.kind.starts_with(RESIZE));
    }

    /// Whether the condition is about the current generation of the pod, and not about an earlier change. Kubernetes before 1.34 does not say
    /// which one it is about.
    fn is_current(&self, generation: Option<i64>) -> bool {
        self.observed_generation.is_none_or(|seen| generation.is_none_or(|now| seen >= now))
    }
}

/// The condition of this kind, if it is true.
pub fn is_true<'c>(conditions: &'c [Condition], kind: &str) -> Option<&'c Condition> {
    conditions.iter().find(|condition| condition.kind == kind && condition.status == "True")
}

/// Whether a pod is ready, and since when. `None` if its kubelet has not said anything about it yet.
pub fn readiness(conditions: &[Condition]) -> Option<(bool, Option<Timestamp>)> {
    let ready = conditions.iter().find(|condition| condition.kind == "Ready")?;
    Some((ready.status == "True", ready.last_transition_time))
}

/// What the kubelet says about an unfinished resize of a pod with this generation. If one change is pending and another in progress, the
/// pending one is newer.
pub fn resizing(conditions: &[Condition], generation: Option<i64>) -> Option<Resizing> {
    let is_meant = |c: &&Condition| c.kind.starts_with(RESIZE) && c.status == "True" && c.is_current(generation);
    let find = |kind: &str| conditions.iter().filter(is_meant).find(|c| c.kind == kind);
    let message = |c: &Condition| c.message.clone().unwrap_or_default();
    if let Some(pending) = find("PodResizePending") {
        let is_for_good = pending.reason.as_deref() == Some("Infeasible");
        return Some(if is_for_good { Resizing::Infeasible(message(pending)) } else { Resizing::Deferred(message(pending)) });
    }
    find("PodResizeInProgress").map(|c| Resizing::InProgress(message(c)))
}
