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
        assert_eq!(!dependences(&set, &services, Some("db-1")).is_empty(), depends, "{selector}");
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
        (1, "server --log /var/guardian/log", false),
    ] {
        let set = set(replicas, &json!({"args": Vec::from_iter(line.split(' '))}));
        assert_eq!(!dependences(&set, &[], None).is_empty(), depends, "{line}");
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

#[test]
fn a_pod_that_is_down_is_replaced_before_any_other_stops() {
    let mut set = set(3, &json!({}));
    set.merge(&begin(&set, "now"));
    let unsettled = |ordinal| (ordinal == 1).then(|| "is not ready".to_owned());
    let mut pods = BTreeMap::from(
        [0, 1, 2].map(|ordinal| (ordinal, first_restart::Pod { unsettled: unsettled(ordinal), ..Default::default() })),
    );
    assert_eq!(next(&set, &pods, &[1]), Step::Lower { partition: 1, ordinal: 1 });
    set.partition_mut().set(1);
    assert_eq!(next(&set, &pods, &[1]), Step::Delete(1));
    pods.entry(1).and_modify(|pod| pod.is_updated = true);
    assert!(matches!(next(&set, &pods, &[1]), Step::Wait(_)));
}
