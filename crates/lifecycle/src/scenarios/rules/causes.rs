//! Rules by cause: each failure of a pod is counted once, when it is first seen, and the count is a value like any other. It is kept by ordinal,
//! so a recreated pod continues the count of its predecessor.

use std::time::Duration;

use guardian_ledger::{Failure, Failures};
use guardian_policy::{Condition, MAX_FAILURES, Rule, reason};
use jiff::Timestamp;

use super::super::start;
use crate::driver::change::Change;
use crate::driver::data_origin;
use crate::driver::view::{Next, View, earlier, note};
use crate::observed::Pod;
use crate::observed::gauge::Gauge;

/// Counts the failures that are not counted yet. Does nothing if no rule needs them.
pub(super) fn counted(view: &View<'_>, rules: &[Rule]) -> Vec<Next> {
    if !rules.iter().any(|rule| matches!(rule.when, Condition::Cause { .. })) {
        return Vec::new();
    }
    view.observed.staying().filter_map(|(ordinal, pod)| count(view, ordinal, pod)).collect()
}

/// How often the pods of this ordinal have failed, for a rule that is triggered (`triggered`) or not.
pub(super) fn gauge(
    view: &View<'_>,
    rule: &str,
    (causes, times, within): (&[reason::Start], u32, Duration),
    ordinal: u32,
    triggered: bool,
) -> Option<Gauge> {
    let failures = view.ledger.failures.get(&ordinal)?;
    let begin = earlier(view.now, within);
    let is_recent = |at: Timestamp| at > begin && !view.is_far_ahead(at);
    let is_meant =
        |failure: &&Failure| is_recent(failure.at) && failure.reason.parse().is_ok_and(|reason| causes.contains(&reason));
    let recent: Vec<Timestamp> = failures.recent.iter().filter(is_meant).map(|failure| failure.at).collect();
    let fresh = recent.iter().filter(|at| failures.spent.get(rule).is_none_or(|spent| *at > spent)).count();
    let holds = triggered || fresh >= usize::try_from(times).unwrap_or(usize::MAX);
    let last = recent.last().copied();
    Some(Gauge {
        value: f64::from(u32::try_from(recent.len()).unwrap_or(u32::MAX)),
        limit: None,
        at: view.now,
        when_since: last.filter(|_| holds),
        until_since: last.is_none().then_some(view.now),
    })
}

/// Counts the latest start of a pod, unless that has been done.
fn count(view: &View<'_>, ordinal: u32, pod: &Pod) -> Option<Next> {
    let start = view.start(ordinal, pod).filter(|_| !pod.terminating())?;
    let known = view.ledger.failures.get(&ordinal);
    let is_known = |known: &Failures| known.pod_uid == start.pod_uid && known.container_id == start.container_id;
    let answered = view.ledger.answered.get(&ordinal);
    if known.is_some_and(is_known) || answered.is_some_and(|answered| start.is_older_than(answered)) {
        return None;
    }
    let mut recent = known.map(|known| known.recent.clone()).unwrap_or_default();
    // If a start was answered before counting began, it is unknown whether it was a failure.
    if known.is_some() || answered.is_none_or(|answered| !answered.is(&start)) {
        let same_pod = known.filter(|known| known.pod_uid == start.pod_uid);
        // Only the first start of a pod is about the pod before it.
        let restarted = same_pod.is_some() && answered.is_none_or(|answered| answered.pod_uid != start.pod_uid);
        let origin = data_origin::of(view, ordinal, pod);
        let reason = start::cause(view, ordinal, pod, (!restarted).then_some(&origin))?.reason;
        let times = same_pod.map_or(1, |known| start.restarts.saturating_sub(known.restarts).max(1));
        let failed = reason.is_failure().then(|| Failure { at: view.now, reason: reason.to_string() });
        let times = usize::try_from(times).unwrap_or(MAX_FAILURES).min(MAX_FAILURES);
        recent.extend(failed.into_iter().flat_map(|failure| vec![failure; times]));
        recent.drain(..recent.len().saturating_sub(MAX_FAILURES));
    }
    let failures = Failures {
        pod_uid: start.pod_uid,
        container_id: start.container_id,
        restarts: start.restarts,
        recent,
        spent: known.map(|known| known.spent.clone()).unwrap_or_default(),
        ..Failures::default()
    };
    Some(note(Change::Count { ordinal, failures: Box::new(failures) }, None))
}
