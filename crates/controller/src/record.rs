//! The only place that reports what happens: as Events of the pod and the StatefulSet, in the log, and in metrics. The ledger's history has
//! the same records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::{Record, ReportedWait, Verdict};
use guardian_lifecycle::{Observed, RunEnd};
use guardian_policy::reason;

use super::events::{EventContent, Events, Sent, hash, object, sent};
use super::metrics::Metrics;
use super::queue_delays::ReportedDelay;
use super::runs::Bounds;

/// Sends Events, writes log lines and updates metrics.
pub(super) struct Recorder {
    clock: Clock,
    events: Events,
    pub(super) metrics: Metrics,
    /// The current holds that have been reported.
    reported: Mutex<BTreeMap<SetKey, BTreeSet<(reason::WaitReason, String)>>>,
}

/// The reason of an Event about a failed hook or task, by which a user can select it, such as `PreStopFailed`.
fn failure_of(hook: &str) -> String {
    let name = if hook.starts_with("tasks.") {
        "task"
    } else {
        hook.split(|letter: char| !letter.is_ascii_alphabetic()).next().unwrap_or(hook)
    };
    let (initial, rest) = name.split_at_checked(1).unwrap_or_default();
    format!("{}{rest}Failed", initial.to_ascii_uppercase())
}

impl Recorder {
    pub(super) fn new(clock: Clock, events: Events, metrics: Metrics) -> Self {
        Self { clock, events, metrics, reported: Mutex::default() }
    }

    /// Sends the Events of records before the ledger is written. Their names are derived from the record, so a controller that is restarted
    /// in between does not send them twice. If they take too long, the ledger is written without waiting for them.
    pub(super) async fn announce(&self, observed: &Observed, records: impl Iterator<Item = &Record>) {
        sent(records.flat_map(|record| self.events_of(observed, record)).collect()).await;
    }

    fn events_of(&self, observed: &Observed, record: &Record) -> Vec<Sent> {
        if matches!(record.verdict, Verdict::Noted | Verdict::Skipped) {
            return Vec::new();
        }
        let has_failed = matches!(record.verdict, Verdict::Failed | Verdict::Retrying);
        let reason = if has_failed { failure_of(&record.hook) } else { record.reason.clone() };
        let content = EventContent {
            warning: has_failed,
            reason: &reason,
            action: &record.hook,
            note: &record.message,
            id: hash(&(&record.pod_uid, &record.run, &record.reason, record.verdict.as_str(), record.attempt)),
        };
        if record.pod.is_empty() {
            return vec![self.send(&observed.namespace, &observed.set.name, &observed.set.uid, &content)];
        }
        let of_pod = self.events.send(&observed.namespace, &object("v1", "Pod", &record.pod, &record.pod_uid), &content);
        if record.verdict == Verdict::Retrying {
            return vec![of_pod];
        }
        let note = format!("{}: {}", record.pod, record.message);
        vec![
            of_pod,
            self.send(&observed.namespace, &observed.set.name, &observed.set.uid, &EventContent { note: &note, ..content }),
        ]
    }

    /// Sends an Event about a StatefulSet.
    fn send(&self, namespace: &str, name: &str, uid: &str, content: &EventContent<'_>) -> Sent {
        self.events.send(namespace, &object("apps/v1", "StatefulSet", name, uid), content)
    }

    /// Writes the log line and the metrics of a record that is in the ledger.
    pub(super) fn written(&self, set: &SetKey, observed: &Observed, record: &Record) {
        let took = record.run.as_ref().and_then(|run| match observed.ends.get(run)? {
            RunEnd::Outcome(outcome) => Some(Duration::from_millis(outcome.duration_ms)),
            RunEnd::Snapshots(_) | RunEnd::Lost { .. } => None,
        });
        self.metrics.written(set, record, took);
        tracing::info!(
            namespace = set.namespace,
            set = set.name,
            pod = record.pod,
            pod_uid = record.pod_uid,
            hook = record.hook,
            reason = record.reason,
            verdict = record.verdict.as_str(),
            run = record.run,
            attempt = record.attempt,
            message = record.message,
        );
    }

    /// Reports what is due but waits: each hold once, and again if it ends and returns.
    pub(super) fn held(&self, set: &SetKey, observed: &Observed, holds: &[ReportedWait]) {
        let now: BTreeSet<_> = holds.iter().map(|held| (held.reason, held.subject().to_owned())).collect();
        let fresh: Vec<_> = {
            let mut reported = self.reported.lock();
            let before = if now.is_empty() { reported.remove(set) } else { reported.insert(set.clone(), now.clone()) };
            now.difference(&before.unwrap_or_default()).cloned().collect()
        };
        let words = |(reason, _): &(reason::WaitReason, String)| reason.as_str();
        self.metrics.held(set, now.iter().map(words), fresh.iter().map(words));
        // `Braked` is reported once per namespace, not for each StatefulSet.
        for (reason, subject) in fresh.into_iter().filter(|(reason, _)| *reason != reason::WaitReason::Braked) {
            let why =
                holds.iter().find(|held| held.reason == reason && held.subject() == subject).map_or(&subject, |held| &held.why);
            tracing::warn!(namespace = set.namespace, set = set.name, reason = reason.as_str(), why, "held");
            let id = hash(&(&observed.set.uid, reason.as_str(), &subject));
            let content = EventContent { warning: !reason.is_routine(), reason: reason.as_str(), action: "hold", note: why, id };
            drop(self.send(&observed.namespace, &observed.set.name, &observed.set.uid, &content));
        }
    }

    /// Reports that more hooks are due in a namespace than may run at a time, or that this is over, on the StatefulSet that was the first to
    /// wait, if it still exists.
    pub(super) fn braked(&self, said: &ReportedDelay, set_uid: Option<&str>, bounds: Bounds) {
        let SetKey { namespace, name } = &said.set;
        let Bounds { global, per_namespace } = bounds;
        let note = match said.lasted {
            None => format!(
                "more hooks are due in namespace {namespace} than can run at a time ({per_namespace}, and {global} in total), \
                 so some are waiting; other namespaces are not affected"
            ),
            Some(lasted) => {
                format!(
                    "hooks in namespace {namespace} are no longer waiting for each other, as they did for {} s",
                    lasted.as_secs()
                )
            }
        };
        let warning = said.lasted.is_none();
        if warning {
            tracing::warn!(namespace, set = name, why = note, "braked");
        } else {
            tracing::info!(namespace, set = name, why = note, "no longer braked");
        }
        let Some(set_uid) = set_uid else { return };
        let action = if warning { "hold" } else { "release" };
        let id = hash(&(set_uid, action, self.clock.now().as_second()));
        let content = EventContent { warning, reason: reason::WaitReason::Braked.as_str(), action, note: &note, id };
        drop(self.send(namespace, name, set_uid, &content));
    }

    /// Forgets the holds of a StatefulSet that has no pods or is gone.
    pub(super) fn rest(&self, set: &SetKey) {
        self.metrics.rests(set);
        self.reported.lock().remove(set);
    }

    /// Forgets a StatefulSet that is gone.
    pub(super) fn forget(&self, set: &SetKey) {
        self.metrics.forget(set);
    }
}
