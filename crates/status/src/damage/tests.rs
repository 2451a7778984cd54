use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_objects::{StatefulSet, names};
use jiff::Timestamp;
use serde_json::json;

use crate::pod::Crash;
use crate::{Namespace, PodSummary, Policies, SetSummary, StoredLedger};

/// Two pods under a built-in policy. The second one keeps crashing, and the first one is the primary if it is up.
fn with_crashing_pod(from: &str, is_first_up: bool) -> SetSummary {
    let namespace = Namespace { name: "shop".to_owned(), enabled: true, hold: None, gitops: None, labels: BTreeMap::new() };
    let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nstatefulSets: [db]\nfrom: {from}\n");
    let policy = json!({"metadata": {"name": "p", "labels": {(names::POLICY): "true"}}, "data": {(names::POLICY_KEY): text}});
    let policies = Policies::of("shop", &[serde_json::from_value(policy).unwrap()], None, None);
    let object = StatefulSet::from_json(json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "s"},
        "spec": {"replicas": 2, "template": {"metadata": {}, "spec": {"containers": [{"name": "server", "image": "own"}]}}},
    }));
    let crash = Crash {
        container: "server".to_owned(),
        is_previous: true,
        at: Timestamp::UNIX_EPOCH,
        is_oom_kill: false,
        earlier_restarts: 3,
    };
    let first =
        PodSummary { name: "db-0".to_owned(), ready: is_first_up, role: Some("leader".to_owned()), ..PodSummary::default() };
    let second = PodSummary {
        name: "db-1".to_owned(),
        restarts: 3,
        stuck: Some("CrashLoopBackOff".to_owned()),
        crash: Some(crash),
        ..PodSummary::default()
    };
    let pods = BTreeMap::from([("s".to_owned(), vec![Arc::new(first), Arc::new(second)])]);
    let stored = json!({"data": {"state": json!({"format": 1, "setUid": "s"}).to_string(), "history": ""}});
    let ledger = StoredLedger::read(&serde_json::from_value(stored).unwrap());
    let guard = crate::guard(&object, &namespace, &policies, None);
    SetSummary::of(&namespace, &object, guard, &policies, &pods, Some(Arc::new(ledger)))
}

fn problem(set: &SetSummary) -> String {
    format!("{:?}", set.stuck(&set.pods[1]).unwrap())
}

#[test]
fn a_member_that_has_to_be_registered_is_not_sent_to_a_new_volume() {
    for (from, remedy) in
        [("etcd-basic", "etcdctl member remove"), ("openbao-basic", "remove-peer"), ("zookeeper-basic", "volume replace")]
    {
        let note = with_crashing_pod(from, true).note_about_damage().unwrap();
        assert!(note.contains(remedy) && note.contains("volume replace") == (from == "zookeeper-basic"), "{note}");
    }
}

#[test]
fn a_galera_cluster_that_is_down_gets_the_advice_to_bootstrap() {
    assert!(problem(&with_crashing_pod("galera-basic", false)).contains("grastate.dat"));
    assert!(!problem(&with_crashing_pod("galera-basic", true)).contains("grastate.dat"));
}

#[test]
fn a_damaged_append_only_file_gets_a_pod_for_its_repair() {
    let mut set = with_crashing_pod("redis-basic", false);
    assert!(!problem(&set).contains("--copy-to"));
    set.last_logs.insert("db-1".to_owned(), "Bad file format, then use ./redis-check-aof --fix <filename.manifest>".to_owned());
    assert!(problem(&set).contains("kubectl -n shop debug db-1 -it --copy-to=repair-db-1 --same-node --container=server -- sh"));
}
