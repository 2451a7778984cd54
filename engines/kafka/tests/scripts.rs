//! Tests of each branch of Kafka's scripts, with loopback listeners for the brokers and stubs for Kafka's tools.

mod protocol;

use guardian_script_tests::Script;
use protocol::{METADATA_REQUEST, metadata, metadata_of, min_insync_replicas, quorum, quorum_error, topic_error};

const POLICY: &str = "kafka";
const LOGS: &str = "/var/lib/kafka/data/logs";
const KAFKA_0: &str = "kafka-0.kafka.shop.svc";
const KAFKA_2: &str = "kafka-2.kafka.shop.svc";
/// The stub of `kafka-reassign-partitions.sh` copies the plan that it executes into this file.
const PLAN: &str = "/tmp/executed.json";
const UNKNOWN_TOPIC: i16 = 3;
const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
const CLUSTER_AUTHORIZATION_FAILED: i16 = 31;

/// A hook in the broker with id 1. The image has bash and GNU coreutils, but the awk of BusyBox.
fn script(policy: &str, hook: &str) -> Script {
    let script = Script::of(policy, "broker.sh", hook).applet("awk").folder("/var/lib/kafka/data").folder("/guardian");
    script.stub("kafka-cluster.sh", "unexpected")
}

/// Puts an answer before the others, for the request with which a hook first checks node ids and ACLs.
fn after_inspection(answers: &[Vec<u8>]) -> Vec<Vec<u8>> {
    [&[topic_error("any-topic", UNKNOWN_TOPIC)], answers].concat()
}

/// A hook whose own broker passes the inspection, and then gives these answers, one for each request.
fn asking(hook: &str, answers: &[Vec<u8>]) -> Script {
    script(POLICY, hook).server("127.0.0.1", 9092, &after_inspection(answers))
}

/// Returns the metadata of a partition that has a replica in each of the three brokers.
fn in_sync(ids: &[i32]) -> Vec<u8> {
    metadata(&[("orders", &[0, 1, 2], ids)])
}

/// The `init` hook on a volume with a log segment, while no broker answers.
fn init(policy: &str, volume: &str) -> Script {
    let script = script(policy, "init").volume(volume);
    script.file(&format!("{LOGS}/orders-0/0.log"), "messages").file(&format!("{LOGS}/meta.properties"), "node.id=1")
}

/// The `init` hook on an empty volume, while no broker answers.
fn empty_init(volume: &str) -> Script {
    script(POLICY, "init").volume(volume)
}

#[test]
fn the_logs_of_a_restored_or_former_broker_are_deleted_if_others_are_in_sync() {
    for volume in ["left/exists", "copy/exists"] {
        let done = init(POLICY, volume).server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run();
        done.succeeds().deletes(LOGS).creates(LOGS).sends(METADATA_REQUEST);
    }
}

#[test]
fn the_logs_stay_in_every_other_state() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown", "new/new", "new/exists"] {
        init(POLICY, volume).server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run().succeeds().keeps(LOGS);
    }
}

#[test]
fn the_logs_stay_while_no_broker_answers() {
    init(POLICY, "copy/exists").run().keeps_waiting().keeps(LOGS);
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[""]).run().keeps_waiting().keeps(LOGS);
}

#[test]
fn an_init_without_network_names_the_cause_and_keeps_the_logs() {
    init(POLICY, "copy/exists").each_sleep_takes(100).run().fails().says("let init containers connect").keeps(LOGS);
}

#[test]
fn a_truncated_response_is_no_answer() {
    let whole = in_sync(&[0, 2]);
    for length in [12, whole.len() - 1] {
        let mut answer = whole.clone();
        answer.truncate(length);
        let script = init(POLICY, "copy/exists").server(KAFKA_0, 9092, &after_inspection(&[answer]));
        script.each_sleep_takes(100).run().fails().keeps(LOGS);
    }
}

#[test]
fn the_next_broker_is_asked_if_the_first_does_not_answer() {
    init(POLICY, "copy/exists").server(KAFKA_2, 9092, &[in_sync(&[2])]).run().succeeds().deletes(LOGS);
}

#[test]
fn the_last_in_sync_replica_does_not_start_empty() {
    let answer = metadata(&[("orders", &[0, 1], &[0, 1]), ("orders", &[1, 2], &[1])]);
    let done = init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[answer]).run();
    done.fails().says("only this broker was in sync with orders-1").says("--election-type unclean").keeps(LOGS);
}

#[test]
fn no_broker_starts_empty_while_a_partition_of_it_has_no_replica_in_sync() {
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[in_sync(&[])]).run().fails().keeps(LOGS);
    empty_init("new/exists").server(KAFKA_0, 9092, &[in_sync(&[])]).run().fails().says("no replica is in sync with orders-0");
    empty_init("new/exists").server(KAFKA_0, 9092, &[metadata(&[("orders", &[0, 2], &[])])]).run().succeeds();
}

#[test]
fn one_broker_with_outdated_metadata_is_not_enough() {
    let script = empty_init("new/exists").server(KAFKA_0, 9092, &[in_sync(&[0, 1, 2])]);
    script.clone().run().succeeds();
    script.server(KAFKA_2, 9092, &[in_sync(&[1])]).run().fails();
}

#[test]
fn a_broker_that_counts_as_in_sync_waits_for_another_such_broker_to_answer() {
    let script = empty_init("new/exists").server(KAFKA_0, 9092, &[in_sync(&[1, 2])]).each_sleep_takes(100);
    script.clone().run().fails().says("no broker that answers is in sync with orders-0");
    script.server(KAFKA_2, 9092, &[in_sync(&[1, 2])]).run().succeeds();
}

#[test]
fn an_in_sync_replica_that_is_down_protects_old_logs_but_delays_no_empty_broker() {
    let answers = [in_sync(&[2])];
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &answers).each_sleep_takes(100).run().fails().keeps(LOGS);
    empty_init("new/exists").server(KAFKA_0, 9092, &answers).run().succeeds();
}

#[test]
fn a_partition_without_another_replica_is_kept() {
    let answer = metadata(&[("orders", &[1], &[1]), ("orders", &[0, 1], &[0])]);
    let script = init(POLICY, "copy/exists").file(&format!("{LOGS}/orders-1/0.log"), "messages");
    let done = script.server(KAFKA_0, 9092, &[answer]).run();
    done.succeeds().keeps(&format!("{LOGS}/orders-0"));
    done.deletes(&format!("{LOGS}/orders-1")).deletes(&format!("{LOGS}/meta.properties"));
}

#[test]
fn the_logs_stay_if_acls_hide_their_topic_but_not_if_it_was_deleted() {
    let answering = |error| init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[topic_error("orders", error), metadata(&[])]);
    let done = answering(TOPIC_AUTHORIZATION_FAILED).run();
    done.fails().says("ACLs hide topics such as orders").keeps(LOGS);
    done.sends(b"\0\0\0\x22\0\x03\0\x04\0\0\0\x01\xff\xff\0\0\0\x02\0\x09any-topic\0\x06orders\0");
    answering(UNKNOWN_TOPIC).run().succeeds().deletes(LOGS);
}

const HOOKS_OF_A_RUNNING_BROKER: [&str; 6] = ["join", "rejoin", "beforeUpdate", "preStop", "leave", "afterLeave"];

#[test]
fn no_hook_passes_if_acls_hide_topics() {
    for hook in HOOKS_OF_A_RUNNING_BROKER.into_iter().chain(["metrics.kafka_under_replicated_partitions"]) {
        let answers = [topic_error("any-topic", TOPIC_AUTHORIZATION_FAILED), metadata(&[])];
        script(POLICY, hook).server("127.0.0.1", 9092, &answers).run().fails().says("User:ANONYMOUS");
    }
}

#[test]
fn no_hook_passes_if_the_node_id_on_the_volume_is_not_the_ordinal() {
    let properties = format!("{LOGS}/meta.properties");
    for hook in HOOKS_OF_A_RUNNING_BROKER {
        asking(hook, &[in_sync(&[0, 1, 2])]).file(&properties, "node.id=2").run().fails().says("node.id=2");
    }
    let restored = init(POLICY, "copy/exists").file(&properties, "node.id=2");
    restored.server(KAFKA_0, 9092, &[in_sync(&[0])]).run().fails().says("node.id=2").keeps(LOGS);
}

#[test]
fn no_broker_starts_empty_if_the_ids_of_the_others_are_not_their_ordinals() {
    let answer = metadata_of(&[(1, "kafka-0.kafka", None)], &[]);
    empty_init("new/exists").server(KAFKA_0, 9092, &[answer]).run().fails().says("kafka-0 has node.id=1");
}

#[test]
fn no_empty_broker_starts_on_the_volume_of_a_member() {
    let done = empty_init("member/exists").server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run();
    done.fails().says(&format!("{LOGS} has no meta.properties")).says("delete the PVC");
}

#[test]
fn an_empty_broker_with_an_unknown_history_is_checked_like_a_new_one() {
    empty_init("unknown/unknown").server(KAFKA_0, 9092, &[in_sync(&[1])]).run().fails();
    empty_init("unknown/unknown").server(KAFKA_0, 9092, &[in_sync(&[0])]).run().succeeds();
    empty_init("unknown/unknown").run().keeps_waiting().says("guardian adopt -n shop kafka --new");
    empty_init("unknown/unknown").env("GUARDIAN_PEERS", "").run().fails().says("controller");
}

#[test]
fn the_brokers_of_a_new_cluster_start_without_asking_each_other() {
    empty_init("new/new").run().succeeds();
}

#[test]
fn a_person_can_start_an_empty_broker_but_cannot_have_logs_deleted() {
    empty_init("new/exists").run().keeps_waiting().says("touch /guardian/start-empty");
    empty_init("new/exists").file("/guardian/start-empty", "").run().succeeds();
    init(POLICY, "copy/exists").file("/guardian/start-empty", "").run().keeps_waiting().keeps(LOGS);
}

/// The versions share no files of their own. Each finds a volume as the other's `init` and the broker have left it.
#[test]
fn each_version_works_on_the_volume_that_the_other_has_prepared() {
    for (in_pod, in_controller) in [("kafka@1", POLICY), (POLICY, "kafka@1")] {
        init(in_pod, "copy/exists").server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run().succeeds().deletes(LOGS);
        init(in_pod, "member/exists").run().succeeds().keeps(LOGS);
        let join = script(in_controller, "join").file(&format!("{LOGS}/meta.properties"), "node.id=1");
        join.server("127.0.0.1", 9092, &[in_sync(&[0, 2]), in_sync(&[0, 1, 2])]).run().succeeds();
    }
}

#[test]
fn broker_11_is_not_mistaken_for_broker_1() {
    let answer = metadata(&[("orders", &[1, 11], &[11])]);
    empty_init("new/exists").server(KAFKA_0, 9092, &[answer]).run().succeeds();
}

#[test]
fn an_empty_broker_waits_only_for_empty_brokers_with_lower_ids() {
    let new = |empty, answering| {
        empty_init("new/exists").pods("GUARDIAN_NEW_PEERS", &[empty]).server(answering, 9092, &[in_sync(&[0])])
    };
    new(0, KAFKA_2).run().keeps_waiting().says("kafka-0 has no data either");
    new(0, KAFKA_0).run().succeeds();
    new(2, KAFKA_0).run().succeeds();
}

#[test]
fn the_data_folder_can_be_set() {
    let script = init(POLICY, "left/exists").env("DATA_FOLDER", "/data/kafka").file("/data/kafka/orders-0/0.log", "messages");
    let script = script.file("/data/kafka/meta.properties", "node.id=1");
    script.server(KAFKA_0, 9092, &[in_sync(&[0])]).run().succeeds().deletes("/data/kafka").keeps(LOGS);
}

#[test]
fn the_leader_of_the_controller_quorum_prints_its_epoch() {
    let role = |answer| script(POLICY, "role").server("127.0.0.1", 9092, &[answer]).run();
    role(quorum(1, 300)).prints("controller 300");
    role(quorum(0, 300)).prints("broker");
}

#[test]
fn an_error_response_does_not_make_broker_0_the_controller() {
    let answer = quorum_error(CLUSTER_AUTHORIZATION_FAILED);
    script(POLICY, "role").server("127.0.0.1", 9092, &[answer]).ordinal(0).run().prints("broker");
}

#[test]
fn the_role_and_the_metric_fail_if_the_broker_is_down() {
    script(POLICY, "role").run().fails();
    script(POLICY, "metrics.kafka_under_replicated_partitions").run().fails();
}

#[test]
fn the_metric_counts_under_replicated_partitions() {
    let metric = |answer| asking("metrics.kafka_under_replicated_partitions", &[answer]).run();
    metric(metadata(&[("a", &[0, 1], &[0]), ("a", &[0, 1], &[1, 0]), ("b", &[0, 1, 2], &[2])])).prints("2");
    metric(metadata(&[])).prints("0");
}

#[test]
fn a_broker_has_joined_once_its_own_replicas_are_in_sync() {
    for hook in ["join", "rejoin"] {
        asking(hook, &[in_sync(&[0, 2])]).run().keeps_waiting();
        asking(hook, &[Vec::new(), in_sync(&[0]), in_sync(&[0, 1])]).run().succeeds().calls_in_order(&["sleep"; 2]);
    }
}

#[test]
fn a_fenced_broker_has_not_joined_even_without_replicas() {
    asking("join", &[metadata_of(&[(0, "kafka-0", None)], &[])]).run().keeps_waiting().says("has not admitted");
    asking("join", &[metadata(&[])]).run().succeeds();
}

#[test]
fn an_update_waits_until_no_partition_is_under_replicated() {
    asking("beforeUpdate", &[in_sync(&[0, 1])]).run().keeps_waiting();
    asking("beforeUpdate", &[in_sync(&[0, 1]), in_sync(&[0, 1, 2])]).run().succeeds();
    script(POLICY, "beforeUpdate").run().keeps_waiting();
}

/// Returns a member list in which the pod with this ordinal is stopping.
fn members_with_stopping(stopping: u32) -> String {
    let state = |ordinal| if ordinal == stopping { "stopping" } else { "ready" };
    let line = |ordinal| format!(r#" {{"ordinal":{ordinal},"pod":"kafka-{ordinal}","state":"{}"}}"#, state(ordinal));
    format!("{{\"format\":1,\"members\":[\n{}]}}", (0..3).map(line).collect::<Vec<_>>().join(",\n"))
}

fn pre_stop(answers: &[Vec<u8>], stopping: u32) -> Script {
    asking("preStop", answers).env("GUARDIAN_REASON", "Drain").file("/guardian/members.json", &members_with_stopping(stopping))
}

#[test]
fn a_broker_does_not_stop_while_an_under_replicated_partition_needs_it() {
    pre_stop(&[in_sync(&[0, 1])], 1).run().keeps_waiting();
    pre_stop(&[in_sync(&[0, 1]), in_sync(&[0, 1, 2])], 1).run().succeeds();
    pre_stop(&[in_sync(&[0, 2])], 1).run().succeeds();
}

#[test]
fn brokers_that_are_deleted_together_stop_in_the_order_of_their_ids() {
    pre_stop(&[in_sync(&[0, 1, 2])], 0).run().keeps_waiting();
    pre_stop(&[in_sync(&[0, 1, 2])], 2).run().succeeds();
}

#[test]
fn a_broker_stops_at_once_in_a_shutdown_or_a_scale_in() {
    for reason in ["Shutdown", "ScaleIn"] {
        pre_stop(&[in_sync(&[1])], 0).env("GUARDIAN_REASON", reason).run().succeeds().never_calls("sleep");
    }
}

#[test]
fn a_broker_stops_if_it_is_down_or_has_no_member_list() {
    script(POLICY, "preStop").run().succeeds();
    asking("preStop", &[in_sync(&[0, 1, 2])]).run().succeeds();
}

const REASSIGN: &str = r#"
    record "heap $KAFKA_HEAP_OPTS, JMX port ${JMX_PORT:-none}, options ${KAFKA_OPTS:-none}"
    case $1 in
      --list)
        if after "${ROUNDS_OF_AN_EARLIER_MOVE:-0}" rounds; then echo 'No partition reassignments found.'
        else echo moving; fi;;
      --execute) cp "$4" /tmp/executed.json;;
      *) unexpected;;
    esac"#;

/// The `leave` hook about the broker with id 3.
fn leave(policy: &str, answers: &[Vec<u8>]) -> Script {
    let answers = if policy == POLICY { after_inspection(answers) } else { answers.to_vec() };
    let script = script(policy, "leave").env("GUARDIAN_ABOUT", "kafka-3").server("127.0.0.1", 9092, &answers);
    script.stub("kafka-reassign-partitions.sh", REASSIGN)
}

fn on_broker_3() -> Vec<u8> {
    metadata(&[("orders", &[0, 3], &[0, 3])])
}

#[test]
fn the_replicas_of_a_leaving_broker_move_to_the_brokers_with_the_fewest() {
    let before = metadata(&[("a", &[3, 0], &[3, 0]), ("a", &[0, 1], &[0, 1]), ("b", &[3], &[3]), ("b", &[2, 3], &[2, 3])]);
    let moves = [
        r#"{"topic":"a","partition":0,"replicas":[1,0]}"#,
        r#"{"topic":"b","partition":0,"replicas":[2]}"#,
        r#"{"topic":"b","partition":1,"replicas":[2,0]}"#,
    ];
    let done = leave(POLICY, &[before, in_sync(&[0, 1, 2])]).run();
    done.succeeds().has(PLAN, &format!(r#"{{"version":1,"partitions":[{}]}}"#, moves.join(",")));
}

fn plan(topic: &str, replicas: &str) -> String {
    format!(r#"{{"version":1,"partitions":[{{"topic":"{topic}","partition":0,"replicas":[{replicas}]}}]}}"#)
}

#[test]
fn a_replica_moves_to_a_broker_that_runs_in_another_rack() {
    let moved = |brokers| leave(POLICY, &[metadata_of(brokers, &[("orders", &[0, 3], &[0, 3])]), metadata(&[])]).run();
    let brokers = [(0, "a", Some("east")), (1, "b", Some("east")), (2, "c", Some("west")), (3, "d", Some("west"))];
    moved(&brokers).succeeds().has(PLAN, &plan("orders", "0,2"));
    moved(&[(0, "a", None), (2, "c", None)]).succeeds().has(PLAN, &plan("orders", "0,2"));
}

#[test]
fn no_replica_moves_below_the_first_ordinal() {
    let script = leave(POLICY, &[metadata_of(&[], &[("orders", &[3], &[3])]), metadata(&[])]);
    script.env("GUARDIAN_FIRST_ORDINAL", "1").run().succeeds().has(PLAN, &plan("orders", "1"));
}

#[test]
fn a_topic_that_was_created_after_the_first_plan_moves_too() {
    let answers = [on_broker_3(), metadata(&[("late", &[3], &[3])]), metadata(&[])];
    leave(POLICY, &answers).run().succeeds().has(PLAN, &plan("late", "0"));
}

#[test]
fn nothing_moves_if_the_leaving_broker_has_no_replica() {
    leave(POLICY, &[in_sync(&[0, 1, 2])]).run().succeeds().lacks(PLAN);
}

#[test]
fn a_broker_has_not_left_while_it_has_a_replica() {
    leave(POLICY, &[on_broker_3()]).run().keeps_waiting().creates(PLAN);
}

#[test]
fn nothing_moves_if_a_topic_has_more_replicas_than_brokers_stay() {
    let answer = metadata(&[("orders", &[0, 3], &[0, 3]), ("wide", &[0, 1, 2, 3], &[0, 1, 2, 3])]);
    leave(POLICY, &[answer]).run().fails().says("wide has more replicas than brokers stay").lacks(PLAN);
}

#[test]
fn nothing_moves_before_an_earlier_reassignment_has_ended() {
    let script = leave(POLICY, &[on_broker_3(), in_sync(&[0, 1, 2])]);
    script.clone().env("ROUNDS_OF_AN_EARLIER_MOVE", "99").run().keeps_waiting().lacks(PLAN);
    script.env("ROUNDS_OF_AN_EARLIER_MOVE", "2").run().succeeds().creates(PLAN);
}

#[test]
fn leaving_fails_if_the_broker_does_not_answer() {
    leave(POLICY, &[Vec::new()]).run().fails().lacks(PLAN);
}

#[test]
fn the_tools_get_a_small_heap_and_not_the_ports_of_the_server() {
    let script = leave(POLICY, &[in_sync(&[0, 1, 2])]).env("KAFKA_HEAP_OPTS", "-Xmx8g").env("JMX_PORT", "9999");
    script.env("KAFKA_OPTS", "-javaagent:exporter.jar").run().calls("heap -Xmx128m, JMX port none, options none");
}

fn after_leave(tool: &str) -> Script {
    asking("afterLeave", &[]).env("GUARDIAN_ABOUT", "kafka-3").stub("kafka-cluster.sh", tool)
}

#[test]
fn a_broker_that_is_gone_is_unregistered() {
    after_leave("").run().succeeds().calls("kafka-cluster.sh unregister --id 3 --bootstrap-server 127.0.0.1:9092");
}

#[test]
fn a_broker_is_not_unregistered_while_its_pod_exists() {
    leave(POLICY, &[in_sync(&[0, 1, 2])]).run().succeeds().never_calls("unregister");
    asking("preStop", &[in_sync(&[0, 1, 2])]).env("GUARDIAN_REASON", "ScaleIn").run().succeeds().never_calls("unregister");
}

#[test]
fn unregistering_may_fail_only_if_the_broker_is_not_registered() {
    after_leave("echo 'The given broker ID was not registered.' >&2; exit 1").run().succeeds();
    after_leave("echo 'BrokerIdNotRegisteredException: Broker ID 3 is not currently registered'; exit 1").run().succeeds();
    after_leave("echo 'Timed out' >&2; exit 1").run().fails().says("Timed out");
}

fn writes(answers: &[Vec<u8>]) -> Script {
    Script::of(POLICY, "writes.sh", "writes").applet("awk").server("127.0.0.1", 9092, answers)
}

#[test]
fn writes_need_as_many_in_sync_replicas_as_the_topic_demands() {
    writes(&[in_sync(&[0, 1, 2]), quorum(0, 1)]).run().succeeds();
    writes(&[in_sync(&[0, 1]), quorum(0, 1), min_insync_replicas("orders", "2")]).run().succeeds();
    let done = writes(&[in_sync(&[0]), quorum(0, 1), min_insync_replicas("orders", "2")]).run();
    done.fails().says("orders-0 refuses writes with acks=all");
}

#[test]
fn writes_need_a_broker_and_a_leader_and_a_quorum_of_controllers() {
    writes(&[Vec::new()]).run().fails().says("does not answer");
    writes(&[in_sync(&[]), quorum(0, 1), min_insync_replicas("orders", "2")]).run().fails().says("orders-0 has no leader");
    for no_quorum in [Vec::new(), quorum(-1, 1)] {
        writes(&[in_sync(&[0, 1, 2]), no_quorum]).run().fails().says("no quorum");
    }
    writes(&[in_sync(&[0, 1, 2]), quorum_error(CLUSTER_AUTHORIZATION_FAILED)]).run().succeeds();
}

#[test]
fn the_check_for_writes_reads_no_long_list_of_partitions() {
    let offline = metadata(&vec![("orders", [0, 1, 2].as_slice(), [].as_slice()); 2000]);
    writes(&[offline.clone(), quorum(0, 1)]).run().succeeds();
    writes(&[offline, Vec::new()]).run().fails().says("no quorum");
}
