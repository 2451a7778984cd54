use guardian_policy::reason::WaitReason;

use crate::tests::example::{Example, policy_of};
use crate::{GroupMember, Service, WriteReport, WriteResult};

/// Three pods, of which the first one is the primary and has just accepted a write.
fn cluster(on: &str) -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_of(&format!("role: {{command: [role]}}\nwrites: {{command: [check], {on}}}")));
    for (ordinal, pod) in &mut example.observed.pods {
        pod.role = Some(if *ordinal == 0 { "primary" } else { "replica" }.to_owned());
    }
    example.observed.writes = Some(WriteReport { accepted: example.now, ..WriteReport::default() });
    example.checked(0, WriteResult::Accepted);
    example
}

const IN_PRIMARY: &str = "on: 'role:primary'";

fn full_disk() -> WriteResult {
    WriteResult::Refused("the disk is full".to_owned())
}

impl Example {
    pub(crate) fn checked(&mut self, ordinal: u32, result: WriteResult) {
        let uid = self.observed.pods[&ordinal].uid.clone();
        self.observed.writes.get_or_insert_default().results.insert(uid, result);
    }

    fn outage_after(&mut self, seconds: i64) -> Option<String> {
        self.later(seconds);
        let held = self.decide().holds.into_iter().find(|held| held.reason == WaitReason::NoWrites)?;
        Some(held.why.strip_prefix("the database does not accept writes: ").unwrap().to_owned())
    }
}

#[test]
fn a_refusal_is_reported_with_its_reason_after_15_seconds_and_until_a_write_succeeds() {
    let mut example = cluster(IN_PRIMARY);
    example.checked(0, full_disk());
    assert_eq!(example.outage_after(14), None);
    assert_eq!(example.decide().wake.map(|wake| wake.duration_since(example.now).as_secs()), Some(1));
    assert_eq!(example.outage_after(1).as_deref(), Some("in pod redis-0, the disk is full"));
    example.checked(0, WriteResult::Accepted);
    assert_eq!(example.outage_after(0), None);
}

#[test]
fn an_outage_lasts_while_its_pod_cannot_be_asked() {
    let mut example = cluster(IN_PRIMARY);
    let why = "the database does not accept writes: the disk is full";
    let hold = serde_json::json!({"scenario": "writes", "reason": "NoWrites", "why": why, "since": example.now});
    example.ledger.state.holds = vec![serde_json::from_value(hold).unwrap()];
    example.observed.writes = Some(WriteReport { accepted: example.now, ..WriteReport::default() });
    assert!(example.outage_after(600).is_some());
    example.checked(0, WriteResult::Accepted);
    assert_eq!(example.outage_after(0), None);
}

#[test]
fn one_pod_that_accepts_writes_is_enough() {
    let mut example = cluster("");
    example.checked(0, full_disk());
    example.checked(2, WriteResult::Accepted);
    assert_eq!(example.outage_after(60), None);
}

#[test]
fn a_primary_that_does_not_run_or_is_missing_accepts_no_writes() {
    let mut example = cluster(IN_PRIMARY);
    example.observed.writes.as_mut().unwrap().results.clear();
    example.stop(0, "Error", 1);
    assert_eq!(example.outage_after(15).as_deref(), Some("pod redis-0 has the role primary, but does not run"));
    example.observed.pods.remove(&0);
    assert_eq!(example.outage_after(0).as_deref(), Some("no pod has the role primary"));
}

#[test]
fn nothing_is_claimed_about_a_running_pod_that_cannot_be_asked() {
    let mut example = cluster(IN_PRIMARY);
    example.observed.writes.as_mut().unwrap().results.clear();
    assert_eq!(example.outage_after(600), None);
}

#[test]
fn a_database_that_is_shut_down_has_no_outage() {
    let mut example = cluster(IN_PRIMARY);
    example.checked(0, full_disk());
    example.ask_replicas(0);
    assert_eq!(example.outage_after(60), None);
}

#[test]
fn a_service_that_is_pinned_to_a_replica_is_reported_unless_another_one_leads_to_the_primary() {
    let service = |name: &str, role: Option<&str>, pod: Option<&str>| Service {
        name: name.to_owned(),
        uid: name.to_owned(),
        version: "1".to_owned(),
        selects: true,
        asks: false,
        ours: false,
        names_pods: false,
        is_headless: false,
        role: role.map(str::to_owned),
        pod: pod.map(str::to_owned),
        moved_from: None,
        switch: None,
    };
    let mut example = cluster(IN_PRIMARY);
    example.observed.services = vec![service("all", None, None), service("write", None, Some("redis-1"))];
    assert!(example.outage_after(0).unwrap().starts_with("the Service write leads to pod redis-1, but the primary is redis-0"));
    for other in [service("first", None, Some("redis-0")), service("primary", Some("primary"), None)] {
        example.observed.services[0] = other;
        assert_eq!(example.outage_after(0), None);
    }
}

#[test]
fn a_refused_login_of_the_hooks_is_no_outage() {
    for (from, error) in [
        ("from: postgres-basic", "PostgreSQL cannot be asked: FATAL:  password authentication failed for user"),
        ("from: galera-basic", "the server cannot be asked: ERROR 1045 (28000): Access denied"),
        ("from: redis-basic", "Redis accepts no password that this container has"),
        ("writes: {command: [check]}", "the check cannot log in"),
    ] {
        let mut example = cluster("");
        example.policy = Some(policy_of(from));
        example.checked(0, WriteResult::Refused(error.to_owned()));
        example.later(60);
        assert!(
            example.held_by().contains(&WaitReason::LoginFailed) && !example.held_by().contains(&WaitReason::NoWrites),
            "{from}"
        );
    }
}

#[test]
fn a_server_without_a_free_connection_has_no_write_outage() {
    for error in [
        "FATAL:  sorry, too many clients already",
        "ERROR 1040 (HY000): Too many connections",
        "ERR max number of clients reached",
    ] {
        let mut example = cluster("");
        example.checked(0, WriteResult::Refused(format!("the server cannot be asked: {error}")));
        assert_eq!(example.outage_after(60), None);
        assert!(example.decide().holds.iter().any(|held| held.why.starts_with("all connections are in use")), "{error}");
    }
}

#[test]
fn replicas_of_a_primary_in_another_set_get_time_to_reconnect_and_claim_no_outage_of_the_database() {
    let mut example = cluster("");
    example.observed.pods.values_mut().for_each(|pod| pod.role = Some("replica".to_owned()));
    example.observed.group.others = vec![GroupMember { rank: (0, true), ..GroupMember::default() }];
    example.checked(0, WriteResult::Refused("it streams from no primary".to_owned()));
    assert_eq!(example.outage_after(119), None);
    example.later(1);
    assert!(example.decide().holds.iter().any(|held| held.why.starts_with("these replicas do not reach a primary")));
}
