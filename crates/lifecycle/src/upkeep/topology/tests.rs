use guardian_ledger::{RememberedSet, Server};
use guardian_policy::reason::WaitReason;

use crate::Service;
use crate::tests::example::{Example, policy_of};

fn with_roles(from: &str, roles: &[&str]) -> Example {
    let mut example = Example::at_rest(roles.len().try_into().unwrap());
    example.policy = Some(policy_of(&format!("from: {from}")));
    example.ledger.state.data.remembered = Some(RememberedSet::default());
    example.ledger.state.inspection.server = Some(Server::default());
    example.observed.services = vec![Service { name: "clients".into(), selects: true, ..Service::default() }];
    for (pod, role) in example.observed.pods.values_mut().zip(roles) {
        pod.role = Some((*role).to_owned());
    }
    example.later(60);
    example
}

fn is_reported(example: &Example) -> bool {
    example.decide().holds.iter().any(|hold| hold.reason == WaitReason::SeparateDatabases)
}

#[test]
fn two_primaries_are_reported_if_they_have_the_same_clients() {
    for from in ["mysql-basic", "redis-basic", "redis-sentinel", "mongodb-basic"] {
        let example = with_roles(from, &["primary", "primary"]);
        assert!(is_reported(&example) && !is_reported(&with_roles(from, &["primary", "replica"])), "{from}");
        let harmless: [fn(&mut Example); 4] = [
            |example| example.observed.services[0].is_headless = true,
            |example| example.observed.services[0].pod = Some("redis-0".into()),
            |example| example.ledger.state.inspection.server.as_mut().unwrap().has_several_primaries = true,
            |example| example.container(1).running_since = Some(example.now),
        ];
        for (at, change) in harmless.into_iter().enumerate() {
            let mut changed = example.clone();
            change(&mut changed);
            assert!(!is_reported(&changed), "{from}, change {at}");
        }
    }
}

#[test]
fn a_replica_that_has_become_a_second_primary_is_reported_without_any_service() {
    let mut example = with_roles("redis-basic", &["primary", "replica"]);
    example.pass();
    assert_eq!(example.ledger.state.data.topology.shared_service.as_deref(), Some("clients"));
    example.observed.services.clear();
    example.observed.pods.get_mut(&1).unwrap().role = Some("primary".into());
    example.pass();
    assert!(is_reported(&example) && example.ledger.state.data.topology.has_lost_its_services());
}

#[test]
fn a_headless_service_does_not_replace_the_one_that_clients_have_used() {
    let mut example = with_roles("redis-basic", &["primary"]);
    example.pass();
    example.observed.services[0].is_headless = true;
    example.pass();
    assert!(example.ledger.state.data.topology.has_lost_its_services());
}

#[test]
fn a_member_is_remembered_after_a_scale_in_unless_it_had_left_its_cluster() {
    for (role, last) in [("secondary", 2), ("other", 1)] {
        let mut example = with_roles("mongodb-basic", &["primary", "secondary", role]);
        example.pass();
        example.observed.set.ordinals = 0..2;
        example.observed.pods.remove(&2);
        example.pass();
        assert_eq!(example.ledger.state.data.topology.last_member, Some(last));
    }
}

#[test]
fn two_leaders_of_a_database_that_elects_are_reported() {
    for (from, leader) in [
        ("kafka-basic", "controller"),
        ("nats-basic", "leader"),
        ("openbao-basic", "active"),
        ("opensearch-basic", "manager"),
        ("zookeeper-basic", "leader"),
    ] {
        for (other, is_split) in [(leader, true), ("follower", false)] {
            let mut example = with_roles(from, &[leader, other]);
            example.ledger.state.inspection.server = None;
            assert_eq!(is_reported(&example), is_split, "{from}");
        }
    }
}
