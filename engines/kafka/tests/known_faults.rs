//! What `kafka@1` does wrong. Each test asserts the faulty result, and its comment has the right one.

use super::protocol::metadata;
use super::{KAFKA_0, LOGS, PLAN, in_sync, init, leave, script};

const POLICY: &str = "kafka@1";

/// The script should refuse. With eligible leader replicas, the default since Kafka 4.1, the ISR becomes empty when its last
/// member fails, and the last known leader is elected even if it has no data.
#[test]
fn the_logs_are_deleted_although_no_replica_is_in_sync() {
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[in_sync(&[])]).run().succeeds().deletes(LOGS);
}

/// The restored log should stay, because no other broker has this partition.
#[test]
fn the_only_copy_of_a_partition_without_replication_is_deleted() {
    let answer = metadata(&[("orders", &[1], &[1])]);
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[answer]).run().succeeds().deletes(LOGS);
}

/// The script should refuse if the answer lacks topics that the volume has. ACLs hide topics from an anonymous client.
#[test]
fn the_logs_are_deleted_if_the_metadata_hides_their_topic() {
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[metadata(&[])]).run().succeeds().deletes(LOGS);
}

/// A response that is shorter than its size field should count as no answer. The whole one names this broker as the last in sync.
#[test]
fn a_truncated_response_counts_as_a_cluster_without_partitions() {
    let mut answer = in_sync(&[1]);
    answer.truncate(12);
    init(POLICY, "copy/exists").server(KAFKA_0, 9092, &[answer]).run().succeeds().deletes(LOGS);
}

/// The script should refuse, because the empty broker becomes the leader and the others truncate their logs.
#[test]
fn the_last_in_sync_replica_starts_empty_on_a_volume_that_is_not_known_to_be_new() {
    for volume in ["member/exists", "unknown/unknown"] {
        script(POLICY, "init").volume(volume).server(KAFKA_0, 9092, &[in_sync(&[1])]).run().succeeds();
    }
}

/// The script should fail if `node.id` is not the ordinal, because it has checked the partitions of another broker.
#[test]
fn the_logs_of_the_last_in_sync_replica_are_deleted_if_node_id_is_not_the_ordinal() {
    let script = init(POLICY, "copy/exists").file(&format!("{LOGS}/meta.properties"), "node.id=2");
    script.server(KAFKA_0, 9092, &[in_sync(&[2])]).run().succeeds().deletes(LOGS);
}

/// The script should make another plan for the new topic.
#[test]
fn leaving_waits_for_ever_for_a_topic_that_was_created_after_the_plan() {
    leave(POLICY, &[metadata(&[]), metadata(&[("late", &[3], &[3])])]).run().keeps_waiting().lacks(PLAN);
}
