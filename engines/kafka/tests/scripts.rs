//! Tests of each branch of Kafka's script, with loopback listeners for the brokers and stubs for Kafka's tools.

mod known_faults;
mod protocol;

use guardian_script_tests::Script;
use protocol::{METADATA_REQUEST, metadata, quorum};

const POLICY: &str = "kafka";
const LOGS: &str = "/var/lib/kafka/data/logs";
const KAFKA_0: &str = "kafka-0.kafka.shop.svc";
const KAFKA_2: &str = "kafka-2.kafka.shop.svc";
/// The stub of `kafka-reassign-partitions.sh` copies the plan that it executes into this file.
const PLAN: &str = "/tmp/executed.json";

/// A hook in the broker with id 1. The image has bash and GNU coreutils, but the awk of BusyBox.
fn script(policy: &str, hook: &str) -> Script {
    Script::of(policy, "broker.sh", hook).applet("awk").folder("/var/lib/kafka/data").stub("kafka-cluster.sh", "unexpected")
}

/// A hook whose own broker gives these answers, one for each request.
fn asking(hook: &str, answers: &[Vec<u8>]) -> Script {
    script(POLICY, hook).server("127.0.0.1", 9092, answers)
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

#[test]
fn the_logs_of_a_new_or_restored_or_former_broker_are_deleted_if_others_are_in_sync() {
    for volume in ["new/exists", "left/exists", "copy/exists"] {
        let done = init(POLICY, volume).server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run();
        done.succeeds().deletes(LOGS).creates(LOGS).sends(METADATA_REQUEST);
    }
}

#[test]
fn the_logs_stay_in_every_other_state() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown", "new/new"] {
        init(POLICY, volume).server(KAFKA_0, 9092, &[in_sync(&[0, 2])]).run().succeeds().keeps(LOGS);
    }
}

#[test]
fn the_logs_stay_while_no_broker_answers() {
    init(POLICY, "copy/exists").run().keeps_waiting().keeps(LOGS);
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[""]).run().keeps_waiting().keeps(LOGS);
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
fn broker_11_is_not_mistaken_for_broker_1() {
    let answer = metadata(&[("orders", &[1, 11], &[11])]);
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[answer]).run().succeeds().deletes(LOGS);
}

#[test]
fn an_empty_broker_waits_only_for_empty_brokers_with_lower_ids() {
    let new = |empty, answering| {
        init(POLICY, "new/exists").pods("GUARDIAN_NEW_PEERS", &[empty]).server(answering, 9092, &[in_sync(&[0])])
    };
    new(0, KAFKA_2).run().keeps_waiting().keeps(LOGS);
    new(0, KAFKA_0).run().succeeds();
    new(2, KAFKA_0).run().succeeds();
}

#[test]
fn the_data_folder_can_be_set() {
    let script = init(POLICY, "left/exists").env("DATA_FOLDER", "/data/kafka").file("/data/kafka/orders-0/0.log", "messages");
    script.server(KAFKA_0, 9092, &[in_sync(&[0])]).run().succeeds().deletes("/data/kafka").keeps(LOGS);
}

#[test]
fn the_leader_of_the_controller_quorum_prints_its_epoch() {
    asking("role", &[quorum(1, 300)]).run().prints("controller 300");
    asking("role", &[quorum(0, 300)]).run().prints("broker");
}

#[test]
fn an_error_response_does_not_make_broker_0_the_controller() {
    asking("role", &[b"\0\0\0\x09\0\0\0\x01\0\0\x1f\x01\0".to_vec()]).ordinal(0).run().prints("broker");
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
    let script = script(policy, "leave").env("GUARDIAN_ABOUT", "kafka-3").server("127.0.0.1", 9092, answers);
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
    script(POLICY, "afterLeave").env("GUARDIAN_ABOUT", "kafka-3").stub("kafka-cluster.sh", tool)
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
    after_leave("echo 'Timed out' >&2; exit 1").run().fails().says("Timed out");
}
