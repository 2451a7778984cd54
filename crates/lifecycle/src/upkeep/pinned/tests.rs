use guardian_policy::reason::WaitReason;

use crate::Service;
use crate::tests::example::{Example, policy_of};

fn pinned(name: &str, pod: &str) -> Service {
    Service { name: name.to_owned(), uid: name.to_owned(), selects: true, pod: Some(pod.to_owned()), ..Service::default() }
}

fn moved() -> Service {
    Service { pod: None, role: Some("primary".to_owned()), moved_from: Some("redis-0".to_owned()), ..pinned("write", "") }
}

fn cluster(primary: Option<u32>, services: Vec<Service>) -> Example {
    let mut example = Example::at_rest(3);
    example.policy = Some(policy_of("role: {command: [role], pinned: move}"));
    (example.observed.set.guarded, example.observed.services) = (true, services);
    for (ordinal, pod) in &mut example.observed.pods {
        pod.role = Some(if Some(*ordinal) == primary { "primary" } else { "replica" }.to_owned());
    }
    example
}

/// The Services that change, each with what it selects then.
fn changes(example: &Example) -> Vec<String> {
    let pins = example.decide().upkeep.pins.into_iter();
    pins.map(|change| format!("{}: {}", change.service.name, change.role.as_deref().unwrap_or("its pod"))).collect()
}

#[test]
fn a_service_for_the_first_pod_is_moved_once_a_pod_is_the_primary_and_stays_while_none_is() {
    assert_eq!(changes(&cluster(None, vec![pinned("write", "redis-0")])), [""; 0]);
    assert_eq!(changes(&cluster(Some(0), vec![pinned("write", "redis-0")])), ["write: primary"]);
    for primary in [Some(0), Some(1), None] {
        assert_eq!(changes(&cluster(primary, vec![moved()])), [""; 0]);
    }
}

#[test]
fn a_pod_name_that_a_merge_has_put_back_is_removed_again() {
    assert_eq!(changes(&cluster(Some(1), vec![Service { pod: Some("redis-0".to_owned()), ..moved() }])), ["write: primary"]);
}

#[test]
fn services_for_single_pods_stay() {
    let services = vec![
        pinned("redis-0-debug", "redis-0"),
        pinned("outside0", "redis-0"),
        pinned("outside1", "redis-1"),
        Service { role: Some("replica".to_owned()), ..pinned("first-if-replica", "redis-0") },
        pinned("write", "redis-0"),
    ];
    assert_eq!(changes(&cluster(Some(1), services)), ["write: primary"]);
}

#[test]
fn a_service_that_its_owner_points_elsewhere_is_given_up() {
    for service in [Service { pod: Some("redis-2".to_owned()), ..moved() }, Service { role: None, ..moved() }] {
        assert_eq!(changes(&cluster(Some(1), vec![service])), ["write: its pod"]);
    }
}

#[test]
fn without_the_guardian_the_service_is_restored_unless_that_would_end_the_writes() {
    let removals: [fn(&mut Example); 3] = [
        |example| example.policy = None,
        |example| example.policy = Some(policy_of("role: {command: [role]}")),
        |example| example.observed.set.guarded = false,
    ];
    for remove in removals {
        for (primary, is_restored) in [(Some(0), true), (None, true), (Some(1), false)] {
            let mut example = cluster(primary, vec![moved(), pinned("other", "redis-0")]);
            remove(&mut example);
            assert_eq!(changes(&example), Vec::from_iter(is_restored.then_some("write: its pod")));
            assert_eq!(example.held_by().contains(&WaitReason::NotSelected), !is_restored);
        }
    }
}
