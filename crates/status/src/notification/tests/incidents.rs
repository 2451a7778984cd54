//! The whole chat of an incident, from the ledger and the pods of a StatefulSet. `UPDATE_EXPECT=1` rewrites the files.

use std::collections::BTreeMap;
use std::sync::Arc;

use expect_test::{ExpectFile, expect_file};
use guardian_ledger::PodUse;
use guardian_lifecycle::capacity::Shortage;
use guardian_objects::{Pod, StatefulSet, names};
use guardian_policy::Thresholds;
use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::Chat;
use crate::notification::Observed;
use crate::problem::Problem;
use crate::{Namespace, PodSummary, Policies, SetSummary, StoredLedger};

const ROUND: SignedDuration = SignedDuration::from_secs(15);
/// Stands for the output of a script, which no message may have.
const PRINTED: &str = "PRINTED";

/// A StatefulSet with two pods, and its chat so far.
struct Incident {
    set: Value,
    state: Value,
    ledger_created: Timestamp,
    records: Vec<Value>,
    pods: Vec<Value>,
    pod_uid: &'static str,
    has_policy: bool,
    now: Timestamp,
    chat: Chat,
    transcript: String,
}

impl Incident {
    fn new() -> Self {
        let template = json!({"metadata": {}, "spec": {"containers": [{"name": "postgres", "image": "postgres"}]}});
        let mut incident = Self {
            set: json!({
                "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "s"}, "status": {"replicas": 2},
                "spec": {"replicas": 2, "template": template, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]},
            }),
            state: json!({"format": 1, "setUid": "s"}),
            ledger_created: Timestamp::UNIX_EPOCH,
            records: Vec::new(),
            pods: vec![Value::Null; 2],
            pod_uid: "first",
            has_policy: true,
            now: "2027-01-04T03:00:00Z".parse().unwrap(),
            chat: Chat::new(),
            transcript: String::new(),
        };
        incident.pod(0, "primary", true, &json!({}));
        incident.pod(1, "replica", true, &json!({}));
        incident
    }

    fn pod(&mut self, ordinal: usize, role: &str, is_ready: bool, container: &Value) {
        let mut status = json!({"name": "postgres", "ready": is_ready, "restartCount": 0, "state": {"running": {}}});
        json_patch::merge(&mut status, container);
        let ready = json!({"type": "Ready", "status": if is_ready { "True" } else { "False" }});
        self.pods[ordinal] = json!({
            "metadata": {"name": format!("db-{ordinal}"), "uid": format!("{}-{ordinal}", self.pod_uid), "labels": {(names::ROLE): role}, "ownerReferences": [{"uid": "s", "controller": true}]},
            "status": {"phase": "Running", "conditions": [ready], "containerStatuses": [status]},
        });
    }

    fn ledger(&mut self, patch: &Value) {
        json_patch::merge(&mut self.state, patch);
    }

    fn hold(&mut self, reason: Option<&str>) {
        let hold = reason.map(|reason| json!({"scenario": "writes", "reason": reason, "why": PRINTED, "since": self.now}));
        self.ledger(&json!({"holds": Vec::from_iter(hold)}));
    }

    fn record(&mut self, hook: &str, reason: &str, pod: &str) {
        let record = json!({"at": self.now, "hook": hook, "reason": reason, "verdict": "Succeeded", "pod": pod, "podUid": "first-0", "message": PRINTED});
        self.records.push(record);
    }

    /// Stores a measurement of the first pod with the warnings that the controller finds in it.
    fn measure(&mut self, used: &Value) {
        let pod: PodUse = serde_json::from_value(used.clone()).unwrap();
        let warnings = Shortage::of(&pod, &["data".to_owned()], Thresholds::default(), |_| false).into_iter();
        let problems: Vec<Value> = warnings
            .map(|it| json!({"rule": it.shortage.rule(), "text": it.text, "volume": it.volume, "remedy": it.remedy, "pods": [0]}))
            .collect();
        self.state["capacity"] = json!({"pods": {"0": used}, "problems": problems});
    }

    fn summary(&self) -> SetSummary {
        let namespace = Namespace { name: "shop".to_owned(), enabled: true, hold: None, gitops: None, labels: BTreeMap::new() };
        let text = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nselector: {}\n";
        let policy = json!({"metadata": {"name": "p"}, "data": {(names::POLICY_KEY): text}});
        let policies = Policies::of("shop", &[serde_json::from_value(policy).unwrap()], None, None);
        let object = StatefulSet::from_json(self.set.clone());
        let mut guard = crate::guard(&object, &namespace, &policies, None);
        Arc::make_mut(&mut guard).state = guardian_admission::guard_status::State::Guarded;
        Arc::make_mut(&mut guard).policy.take_if(|_| !self.has_policy);
        let history: Vec<String> = self.records.iter().map(Value::to_string).collect();
        let data = BTreeMap::from([("state".to_owned(), self.state.to_string()), ("history".to_owned(), history.join("\n"))]);
        let ledger = StoredLedger::read(&ConfigMap { data: Some(data), ..ConfigMap::default() }).unwrap();
        let ledger = StoredLedger { created: Some(self.ledger_created), ..ledger };
        let pods = self.pods.iter().filter_map(|pod| PodSummary::of(Pod::from_json_ref(pod))).map(Arc::new);
        SetSummary::of(&namespace, &object, guard, &policies, &crate::by_set(pods, &BTreeMap::new()), Some(Arc::new(Ok(ledger))))
    }

    fn wait(&mut self, seconds: i64) {
        let summary = self.summary();
        let until = self.now + SignedDuration::from_secs(seconds);
        while self.now < until {
            let observation = summary.observe(self.now);
            for message in self.chat.round(&Vec::from_iter(observation.as_ref().map(|it| it as &dyn Observed)), self.now) {
                assert!(!serde_json::to_string(&message).unwrap().contains(PRINTED), "{message:?}");
                let ids =
                    message.problems.iter().map(|change| format!("{} {}", if change.has_ended { '-' } else { '+' }, change.id));
                self.transcript += &format!("=== {} [{}]\n{}\n\n", self.now, ids.collect::<Vec<_>>().join(", "), message.text);
            }
            self.now += if seconds > 7200 { ROUND * 4 } else { ROUND };
        }
    }

    fn has_the_chat(&self, expected: &ExpectFile) {
        expected.assert_eq(&self.transcript);
        assert_eq!(self.chat.stored, "{}");
    }
}

fn volume(percent: u64, reserve: &Value) -> Value {
    json!({"volumes": {"data": {"used": (percent << 30) / 10, "size": 10_u64 << 30}}, "reserve": reserve})
}

fn finding(rule: &str) -> Value {
    json!({"inspection": {"findings": [{"rule": rule, "text": PRINTED, "pods": [0]}]}})
}

#[test]
fn a_full_disk() {
    let mut incident = Incident::new();
    incident.measure(&volume(86, &Value::Null));
    incident.ledger(&finding("volume-contents"));
    incident.wait(600);
    incident.measure(&volume(100, &json!({"state": "released", "text": format!("PostgreSQL is read-only. {PRINTED}")})));
    incident.wait(15);
    incident.hold(Some("NoWrites"));
    incident.wait(600);
    incident.measure(&volume(40, &Value::Null));
    incident.hold(None);
    incident.wait(30);
    incident.ledger(&json!({"inspection": null}));
    incident.wait(600);
    incident.has_the_chat(&expect_file!["../testdata/full-disk.txt"]);
}

#[test]
fn repeated_kills_for_memory() {
    let mut incident = Incident::new();
    let memory = |mebibytes: u64| json!({"memory": {"used": mebibytes << 20, "limit": 512 << 20}});
    for restarts in 1..=4 {
        incident.measure(&memory(490));
        incident.wait(30);
        let killed = json!({"terminated": {"exitCode": 137, "reason": "OOMKilled", "finishedAt": incident.now}});
        incident.pod(0, "primary", true, &json!({"restartCount": restarts, "lastState": killed}));
        incident.record("rejoin", "OOMKilled", "db-0");
        incident.measure(&memory(100));
        incident.wait(90);
    }
    incident.wait(300);
    // The owner raises the limit, and the pod is replaced.
    incident.pod_uid = "second";
    incident.pod(0, "primary", false, &json!({}));
    incident.wait(120);
    incident.pod(0, "primary", true, &json!({}));
    incident.wait(2400);
    incident.has_the_chat(&expect_file!["../testdata/kills-for-memory.txt"]);
}

#[test]
fn a_failed_backup_after_a_failed_proof() {
    let mut incident = Incident::new();
    for (step, has_failed) in
        [("proof", true), ("backup", true), ("backup", false), ("backup", true), ("backup", false), ("proof", false)]
    {
        incident.ledger(&json!({"backups": {step: {"schedule": "", "at": incident.now, "failed": has_failed}}}));
        incident.wait(3600);
    }
    incident.has_the_chat(&expect_file!["../testdata/backup-after-proof.txt"]);
}

#[test]
fn a_failover() {
    let mut incident = Incident::new();
    incident.pod(0, "primary", false, &json!({}));
    incident.ledger(&json!({"outage": {"since": incident.now}}));
    incident.wait(15);
    incident.hold(Some("NoWrites"));
    incident.wait(15);
    let failover =
        json!({"role": "primary", "lost": 0, "version": 1, "opened": incident.now, "stage": "ask", "since": incident.now});
    incident.ledger(&json!({"outage": {"failover": failover}}));
    incident.wait(15);
    incident.ledger(&json!({"outage": null}));
    incident.record("failover", "Failover", "db-1");
    incident.pod(0, "replica", false, &json!({}));
    incident.pod(1, "primary", true, &json!({}));
    incident.hold(None);
    incident.wait(3600);
    incident.has_the_chat(&expect_file!["../testdata/failover.txt"]);
}

#[test]
fn lost_data() {
    let mut incident = Incident::new();
    let backup = json!({"id": "4f1c9a2e", "time": "2027-01-03T03:20:00Z"});
    incident.ledger(&json!({"data": {"loss": {"since": incident.now, "why": PRINTED}}, "content": {"lastGood": backup}}));
    incident.wait(25 * 3600);
    incident.ledger(&json!({"data": null}));
    incident.wait(600);
    incident.has_the_chat(&expect_file!["../testdata/lost-data.txt"]);
}

#[test]
fn neither_a_new_pod_nor_a_hold_nor_a_shutdown_resolves_an_outage() {
    let mut incident = Incident::new();
    incident.hold(Some("NoWrites"));
    incident.wait(120);
    incident.hold(None);
    (0..2).for_each(|ordinal| incident.pod(ordinal, "primary", false, &json!({})));
    incident.wait(600);
    incident.pod(0, "primary", true, &json!({}));
    incident.set["metadata"]["annotations"] = json!({(names::HOLD): "repair"});
    incident.wait(600);
    incident.set["metadata"]["annotations"] = json!({});
    incident.set["spec"]["replicas"] = json!(0);
    incident.wait(600);
    let transcript = &incident.transcript;
    assert!(!transcript.contains("Resolved") && transcript.contains("No longer watched `shop/db/NoWrites`"), "{transcript}");
}

#[test]
fn a_failed_restore_after_a_loss_is_posted_and_a_new_ledger_resolves_neither() {
    let mut incident = Incident::new();
    incident.ledger(&json!({"data": {"loss": {"since": incident.now, "why": PRINTED}}}));
    incident.wait(60);
    incident.ledger(&json!({"content": {"incomplete": {"backup": "4f1c9a2e"}}}));
    incident.wait(60);
    incident.ledger(&json!({"data": null, "content": null}));
    incident.ledger_created = incident.now;
    incident.wait(600);
    let transcript = &incident.transcript;
    assert!(
        transcript.contains("half loaded") && transcript.contains("was deleted") && !transcript.contains("esolved"),
        "{transcript}"
    );
}

#[test]
fn the_last_measurements_are_no_problems_without_a_policy() {
    let mut incident = Incident::new();
    incident.measure(&volume(90, &Value::Null));
    incident.ledger(&finding("connections-running-out"));
    incident.wait(120);
    incident.has_policy = false;
    incident.wait(120);
    assert!(!incident.summary().problems(incident.now).iter().any(Problem::is_open));
    assert_eq!(incident.transcript.matches("No longer watched").count(), 2, "{}", incident.transcript);
}

#[test]
fn a_pod_that_is_refused_is_an_outage_if_no_other_one_is_ready() {
    for (existing, expected) in [(1, Severity::Warning), (0, Severity::Error)] {
        let mut incident = Incident::new();
        incident.pods.truncate(existing);
        incident.set["status"]["replicas"] = json!(existing);
        let mut summary = incident.summary();
        summary.refused = Some("exceeded quota".to_owned());
        assert_eq!(summary.problems(incident.now)[0].severity, expected);
    }
}

#[test]
fn a_backup_is_overdue_only_if_the_database_has_run_since_its_deadline() {
    for (replicas, emptied, expected) in
        [(0, "2027-01-01T20:00:00Z", None), (0, "2027-01-03T20:00:00Z", Some(true)), (2, "2027-01-01T20:00:00Z", Some(true))]
    {
        let mut incident = Incident::new();
        incident.set["spec"]["replicas"] = json!(replicas);
        let last = "2027-01-01T03:00:05Z";
        let run = json!({"schedule": "0 3 * * * UTC", "at": last, "succeeded": last, "slept": last, "generation": u32::MAX});
        incident.ledger(&json!({"emptied": emptied, "backups": {"backup": run}}));
        let problems = incident.summary().problems(incident.now);
        assert_eq!(problems.first().map(|problem| problem.details.contains("`--backup-at`")), expected, "{problems:?}");
    }
}
