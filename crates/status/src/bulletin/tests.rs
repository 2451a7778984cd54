use std::sync::Arc;

use guardian_objects::{StatefulSet, names};
use serde_json::Value;

use super::*;
use crate::{Namespace, Policies, StoredLedger};

const START: Timestamp = Timestamp::constant(1_800_000_000, 0);

/// A guarded StatefulSet whose ledger has these parts of a state.
fn set_with(mut state: Value) -> SetSummary {
    let namespace = Namespace { name: "shop".to_owned(), enabled: true, hold: None, gitops: None, labels: BTreeMap::new() };
    let text = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nstatefulSets: [db]\n";
    let policy = json!({"metadata": {"name": "p", "labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): text}});
    let policies = Policies::of("shop", &[serde_json::from_value(policy).unwrap()], None, None);
    let object = StatefulSet::from_json(json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "s", "annotations": {(names::IN_PLACE): "p"}},
        "spec": {"replicas": 1, "template": {"metadata": {}, "spec": {"containers": [{"name": "server", "image": "own"}]}}},
        "status": {"replicas": 1, "readyReplicas": 1},
    }));
    state["format"] = json!(1);
    state["setUid"] = json!("s");
    let ledger = StoredLedger::read(&serde_json::from_value(json!({"data": {"state": state.to_string()}})).unwrap());
    let guard = crate::guard(&object, &namespace, &policies, None);
    SetSummary::of(&namespace, &object, guard, &policies, &BTreeMap::new(), Some(Arc::new(ledger)))
}

fn waiting(reason: &str) -> SetSummary {
    set_with(json!({"holds": [{"scenario": "test", "reason": reason, "why": "it waits", "since": START}]}))
}

/// The minutes of the first hour at which a Warning is created.
fn minutes_with_warning(set: &SetSummary) -> Vec<i64> {
    let mut bulletin = Bulletin::default();
    let is_warned = |minute: &i64| {
        let now = START + SignedDuration::from_mins(*minute);
        let due = bulletin.update(set, now);
        due.warnings.iter().for_each(|warning| bulletin.warned(warning, now));
        !due.warnings.is_empty()
    };
    (0..=60).filter(is_warned).collect()
}

#[test]
fn lost_data_is_shown_at_once_and_again_before_its_event_expires() {
    let set = set_with(json!({"data": {"loss": {"since": START, "why": "it is empty"}}}));
    assert_eq!(minutes_with_warning(&set), [0, 30, 60]);
    let health = Bulletin::default().update(&set, START).health;
    let doubt = set.ledger().unwrap().state.doubt_id().unwrap();
    assert_eq!(
        health,
        Some(format!(r#"{{"doubt":"{doubt}","health":"critical","lastBackup":null,"problems":["data-in-doubt"]}}"#))
    );
}

#[test]
fn a_wait_of_routine_work_is_a_warning_only_if_it_lasts() {
    assert_eq!(minutes_with_warning(&waiting("HeldBy")), [30, 60]);
    assert_eq!(minutes_with_warning(&waiting("RoleOutdated")), [1, 31]);
    assert_eq!(minutes_with_warning(&waiting("OnHold")), [0; 0]);
}

#[test]
fn a_warning_stays_due_until_its_event_has_been_created() {
    let set = set_with(json!({"data": {"loss": {"since": START, "why": "it is empty"}}}));
    let mut bulletin = Bulletin::default();
    bulletin.update(&set, START);
    assert_eq!(bulletin.update(&set, START).warnings.len(), 1);
}

#[test]
fn a_healthy_database_shows_its_last_backup() {
    let set = set_with(json!({"backups": {"backup": {"schedule": "", "at": START, "succeeded": START}}}));
    let health = Bulletin::default().update(&set, START).health;
    assert_eq!(health.as_deref(), Some(r#"{"health":"ok","lastBackup":"2027-01-15T08:00:00Z","problems":[]}"#));
}
