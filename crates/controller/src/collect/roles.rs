//! The roles that the pods report, kept as long as the pods exist.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{RunResult, Sample};
use guardian_policy::probe::{End, Failure};
use guardian_policy::role::{self, Claim, Fault, RoleReport, Silence};
use jiff::Timestamp;
use prometheus::IntCounterVec;

use super::query::{Container, ContainerQueries, Query};

/// The answers of all pods whose role is queried.
pub(crate) struct Roles {
    clock: Clock,
    answers: IntCounterVec,
    /// By StatefulSet, then by the pod's UID.
    reports: Mutex<BTreeMap<SetKey, BTreeMap<String, RoleReport>>>,
    /// The roles that pods of each StatefulSet have had, and since when none has them.
    had: Mutex<BTreeMap<SetKey, BTreeMap<String, Option<Timestamp>>>>,
}

impl Roles {
    pub(crate) fn new(clock: Clock, answers: IntCounterVec) -> Self {
        Self { clock, answers, reports: Mutex::default(), had: Mutex::default() }
    }

    /// Sets which pods of a StatefulSet are queried. Pods whose role is not queried are forgotten; pods whose container is not running count
    /// as silent.
    pub(crate) fn keep(&self, set: &SetKey, asked: &BTreeMap<Container, ContainerQueries>) {
        let now = self.clock.now();
        let of_role = asked.iter().filter(|(_, asking)| asking.queries.iter().any(Query::is_role));
        let pods: BTreeMap<&str, bool> = of_role.map(|(container, asking)| (container.pod_uid.as_str(), asking.runs)).collect();
        let mut all = self.reports.lock();
        if pods.is_empty() {
            all.remove(set);
            self.had.lock().remove(set);
            return;
        }
        let reports = all.entry(set.clone()).or_default();
        reports.retain(|uid, _| pods.contains_key(uid.as_str()));
        for (uid, runs) in pods {
            let report = reports.entry(uid.to_owned()).or_insert_with(|| unheard(now));
            if !runs {
                report.silence.get_or_insert(Silence { since: now, why: None, fault: Fault::Connection });
            }
        }
    }

    /// The answers of these pods of a StatefulSet, by ordinal.
    pub(crate) fn of(&self, set: &SetKey, pods: &BTreeMap<u32, guardian_lifecycle::Pod>) -> BTreeMap<u32, RoleReport> {
        let all = self.reports.lock();
        let Some(reports) = all.get(set) else { return BTreeMap::new() };
        pods.iter().filter_map(|(ordinal, pod)| Some((*ordinal, reports.get(&pod.uid)?.clone()))).collect()
    }

    /// The roles that a pod of this StatefulSet had before and none has now, with the time since when.
    pub(crate) fn vacant(&self, set: &SetKey, pods: &BTreeMap<u32, guardian_lifecycle::Pod>) -> BTreeMap<String, Timestamp> {
        if !self.reports.lock().contains_key(set) {
            return BTreeMap::new();
        }
        let (mut all, now) = (self.had.lock(), self.clock.now());
        let had = all.entry(set.clone()).or_default();
        had.values_mut().for_each(|since| *since = since.or(Some(now)));
        had.extend(pods.values().filter_map(|pod| Some((pod.role.clone()?, None))));
        had.iter().filter_map(|(role, since)| Some((role.clone(), (*since)?))).collect()
    }

    /// Stores the answer of a pod. Returns whether it changes anything. `follows_kill` says that the runner before it was killed.
    pub(crate) fn hear(&self, set: &SetKey, pod_uid: &str, answer: Result<&Sample, Failure>, follows_kill: bool) -> bool {
        let age_ms = answer.as_ref().ok().and_then(|sample| sample.age_ms);
        // Without memory, process IDs or disk space, the command cannot say anything.
        let has_run = answer.as_ref().is_ok_and(|sample| !matches!(sample.result, RunResult::NotStarted { .. }));
        let fault = |is_of_command| if is_of_command { Fault::Command } else { Fault::Connection };
        let (word, told) = match answer.map(role::judge) {
            Ok(Ok(claim)) => ("claim", Ok(claim)),
            Ok(Err(why)) => ("refused", Err((why, fault(has_run)))),
            Err(Failure { end: end @ End::Unreachable, why }) if follows_kill => (end.as_str(), Err((why, Fault::Container))),
            Err(Failure { end, why }) => (end.as_str(), Err((why, fault(end.is_of_command())))),
        };
        self.answers.with_label_values(&[word]).inc();
        let now = before(self.clock.now(), age_ms);
        let mut all = self.reports.lock();
        all.get_mut(set).and_then(|reports| reports.get_mut(pod_uid)).is_some_and(|report| record_answer(report, told, now))
    }

    /// Counts a pod as silent, because its answer has been awaited for this long. Returns whether that is new.
    pub(crate) fn miss(&self, set: &SetKey, pod_uid: &str, waited: Duration) -> bool {
        let mut all = self.reports.lock();
        let report = all.get_mut(set).and_then(|reports| reports.get_mut(pod_uid));
        let Some(report) = report.filter(|report| report.silence.is_none()) else { return false };
        let why = format!("the pod has not answered within {waited:?}");
        record_answer(report, Err((why, Fault::Connection)), self.clock.now())
    }

    /// Forgets what these pods have said, because they said it before their `join` or `rejoin` had ended.
    pub(crate) fn forget(&self, set: &SetKey, pods: &[String]) {
        let mut all = self.reports.lock();
        let Some(reports) = all.get_mut(set) else { return };
        for uid in pods {
            reports.entry(uid.clone()).and_modify(|report| *report = unheard(self.clock.now()));
        }
    }
}

/// A pod that has said nothing yet.
const fn unheard(now: Timestamp) -> RoleReport {
    RoleReport { since: now, claim: None, steady: now, silence: None }
}

/// The time at which an answer of this age was given.
pub(crate) fn before(now: Timestamp, age_ms: Option<u64>) -> Timestamp {
    let age = Duration::from_millis(age_ms.unwrap_or_default());
    now.checked_sub(age).unwrap_or(now)
}

/// Stores a pod's role, or why there is none and what is at fault. Returns whether anything but the time has changed.
fn record_answer(report: &mut RoleReport, told: Result<Claim, (String, Fault)>, now: Timestamp) -> bool {
    match told {
        Ok(claim) => {
            let same = report.claim.as_ref().is_some_and(|(before, _)| *before == claim);
            // An agent repeats what the pod said before it was asked directly.
            if !same && report.claim.as_ref().is_some_and(|(_, at)| *at > now) {
                return false;
            }
            if !same {
                report.steady = now;
            }
            report.claim = Some((claim, now));
            report.silence.take().is_some() || !same
        }
        Err((why, fault)) => match &mut report.silence {
            // Keeps the first reason, because otherwise every change of wording would count as a change. A failover has to know,
            // however, whether the latest query has reached the pod.
            Some(before @ Silence { why: Some(_), .. }) if before.fault == fault => false,
            Some(Silence { fault: Fault::Container, .. }) if fault == Fault::Connection => false,
            silence => {
                let since = silence.as_ref().map_or(now, |before| before.since);
                *silence = Some(Silence { since, why: Some(why), fault });
                true
            }
        },
    }
}
