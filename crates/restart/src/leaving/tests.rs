use super::*;

fn set(replicas: u32, container: &Value) -> StatefulSet {
    let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [container]}});
    let status = json!({"updateRevision": "new"});
    StatefulSet::from_json(
        json!({"metadata": {"name": "db"}, "spec": {"replicas": replicas, "template": template}, "status": status}),
    )
}

fn service(selector: &Value, annotations: &Value) -> Service {
    Service::from_json(json!({"metadata": {"name": "writers", "annotations": annotations}, "spec": {"selector": selector}}))
}

#[test]
fn only_a_role_that_the_user_selects_in_this_database_is_a_dependence() {
    let moved = json!({names::PINNED: format!("{}=db-0", names::POD_NAME)});
    let switching = json!({names::SWITCHING: "primary db-1 2026-11-21T12:00:00Z"});
    for (selector, annotations, depends, pinned) in [
        (json!({"app": "db", names::ROLE: "primary"}), json!({}), true, &[][..]),
        (json!({"app": "db", names::POD_NAME: "db-1"}), switching, true, &[]),
        (json!({"app": "db", names::ROLE: "primary"}), moved, false, &["db-0"]),
        (json!({"app": "other", names::ROLE: "primary"}), json!({}), false, &[]),
        (json!({"app": "db", names::POD_NAME: "db-1"}), json!({}), false, &["db-1"]),
        (json!({"app": "db"}), json!({}), false, &[]),
    ] {
        let services = [service(&selector, &annotations)];
        let set = set(2, &json!({}));
        assert_eq!(!dependences(&set, None, &services, Some("db-1")).is_empty(), depends, "{selector}");
        assert_eq!(pinned_pods(&set, &services), pinned, "{selector}");
    }
}

#[test]
fn a_service_has_to_name_the_present_primary() {
    let services = [service(&json!({"app": "db", names::POD_NAME: "db-1"}), &json!({}))];
    let is_misdirected = |primary| misdirected(&set(2, &json!({})), &services, primary).is_some();
    assert_eq!(["db-0", "db-1"].map(is_misdirected), [true, false]);
}

#[test]
fn a_command_line_can_depend_on_the_guardian() {
    for (replicas, line, depends) in [
        (3, "redis-server --min-replicas-to-write 1", true),
        (3, "redis-server --min-replicas-to-write 0", false),
        (3, "redis-server --min-replicas-to-write 1 --replicaof db-primary 6379", false),
        (1, "redis-server --min-replicas-to-write 1", false),
        (1, "mysqld --defaults-extra-file=/guardian/cluster.cnf", true),
        (3, "mysqld --super-read-only=ON --group-replication-start-on-boot=OFF", true),
        (3, "[ ! -e /run/mysqld/first ] || set -- --wsrep-new-cluster", true),
        (1, "server --log /var/guardian/log", false),
    ] {
        let set = set(replicas, &json!({"args": Vec::from_iter(line.split(' '))}));
        assert_eq!(!dependences(&set, None, &[], None).is_empty(), depends, "{line}");
    }
}

#[test]
fn guard_removes_only_an_exclusion_that_a_command_has_written() {
    for (own, stays_out) in [(json!({}), false), (json!({names::INJECT: "false"}), true)] {
        let mut set = set(1, &json!({}));
        set.merge(&json!({"metadata": {"annotations": own}}));
        set.merge(&begin(&set, "first"));
        assert!(opt_out::is_out(&set.annotations()));
        set.merge(&first_restart::end(&set));
        set.merge(&first_restart::begin(&set, "second"));
        assert_eq!(opt_out::is_out(&set.annotations()), stays_out);
        assert_eq!(set.annotation(names::UNGUARDED), None);
    }
}

/// Plays the StatefulSet controller with `podManagementPolicy: Parallel`, which replaces each outdated pod from the partition upwards.
#[test]
fn no_running_pod_stops_while_another_is_down_and_the_strategy_ends_as_it_was() {
    let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0, "maxUnavailable": 2}});
    for mut down in [vec![], vec![0], vec![1], vec![2], vec![0, 2], vec![0, 1, 2]] {
        let mut set = set(3, &json!({}));
        set.merge(&json!({"spec": {"updateStrategy": strategy}}));
        set.merge(&begin(&set, "now"));
        let mut updated = Vec::new();
        loop {
            let facts = |ordinal| first_restart::Pod {
                is_updated: updated.contains(&ordinal),
                is_primary: false,
                unsettled: down.contains(&ordinal).then(|| "is not ready".to_owned()),
            };
            let pods = BTreeMap::from([0, 1, 2].map(|ordinal| (ordinal, facts(ordinal))));
            let mut stopped = Vec::new();
            match next(&set, &pods, &down) {
                Step::Lower { partition, .. } => {
                    set.merge(&first_restart::with_partition(&set, partition));
                    stopped.extend((partition..3).filter(|ordinal| !updated.contains(ordinal)));
                }
                Step::TakeOver => set.merge(&first_restart::on_delete(&set)),
                Step::Delete(ordinal) => stopped.push(ordinal),
                Step::Wait(why) => panic!("{why}"),
                Step::End => break,
            }
            let running = stopped.iter().filter(|ordinal| !down.contains(ordinal)).count();
            assert!(running <= usize::from(down.is_empty()), "{stopped:?} stop while {down:?} are down");
            down.retain(|ordinal| !stopped.contains(ordinal));
            updated.extend(stopped);
        }
        set.merge(&first_restart::end(&set));
        assert_eq!((updated.len(), set.strategy()), (3, Some(&strategy)));
        assert_eq!(set.annotation(names::OWN_STRATEGY), None);
    }
}

#[test]
fn a_partition_of_the_user_that_holds_a_guarded_pod_is_refused() {
    let mut set = set(2, &json!({}));
    set.partition_mut().set(1);
    for (labels, is_refused) in [(json!({names::GUARDED: "true"}), true), (json!({}), false)] {
        let pods = BTreeMap::from([(0, Pod::from_json(json!({"metadata": {"name": "db-0", "labels": labels}})))]);
        assert_eq!(held_by_partition(&set, &pods).is_some(), is_refused);
    }
}

#[test]
fn a_restart_may_neither_lose_the_primary_nor_multiply_it() {
    let pods = |count| Vec::from_iter((0..count).map(|ordinal| format!("db-{ordinal}")));
    for (before, now, is_broken) in [(1, 1, false), (1, 0, true), (1, 3, true), (3, 3, false), (0, 0, false), (0, 1, false)] {
        assert_eq!(broken_roles(&pods(before), &pods(now)).is_some(), is_broken, "{before} {now}");
    }
}
