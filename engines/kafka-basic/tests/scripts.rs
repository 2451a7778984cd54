//! Tests of the basic policy for Kafka. The pod with the ordinal 1 has the node id 2.

#![expect(clippy::expect_used, reason = "a test ends where its fixture is wrong")]

use guardian_script_tests::Script;

use crate::server::with_server;

const PLAIN: &str = "listeners=CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093
listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
sasl.enabled.mechanisms=PLAIN
listener.name.client.plain.sasl.jaas.config=PlainLoginModule required user_app=\"other\";
listener.name.internal.plain.sasl.jaas.config=PlainLoginModule required \\\n  username=\"broker\" password=\"secret\";";

fn script(name: &str, hook: &str, more: &str) -> Script {
    let settings = format!("process.roles=broker,controller\nnode.id=2\nlog.dirs=/data/logs\n{more}");
    let script = Script::of("kafka-basic", name, hook).file("/config/server.properties", &settings);
    with_server(script, "java", &["kafka.Kafka", "/config/server.properties"])
}

fn int32(number: usize) -> Vec<u8> {
    u32::try_from(number).expect("a small number").to_be_bytes().to_vec()
}

/// A response with its size and its correlation id.
fn response(body: &[u8]) -> Vec<u8> {
    [int32(4 + body.len()), int32(1), body.to_vec()].concat()
}

/// A Metadata response, version 4, with the broker 2 and one partition of the topic `t`, whose replicas are 1, 2 and 3.
fn metadata(in_sync: &[usize]) -> Vec<u8> {
    let ids = |ids: &[usize]| [int32(ids.len()), ids.iter().copied().flat_map(int32).collect()].concat();
    let brokers = [int32(0), int32(1), int32(2), b"\0\x01h".to_vec(), int32(9092), vec![255; 4], int32(2)].concat();
    let topic = [int32(1), b"\0\0\0\x01t\0".to_vec(), int32(1), vec![0; 2], int32(0), int32(3)].concat();
    response(&[brokers, topic, ids(&[1, 2, 3]), ids(in_sync)].concat())
}

/// The responses to the two requests of a login, of which the second has this error code.
fn login(error: u8) -> Vec<u8> {
    [response(&[0; 6]), response(&[0, error, 255, 255, 0, 0, 0, 0])].concat()
}

fn in_sync(hook: &str, ids: &[usize]) -> Script {
    script("in-sync.sh", hook, "").server("127.0.0.1", 9092, &[metadata(ids)])
}

#[test]
fn the_role_comes_from_the_last_election() {
    let state = "/data/logs/__cluster_metadata-0/quorum-state";
    let role = script("role.sh", "role", "");
    role.clone().file(state, r#"{"leaderId":2,"leaderEpoch":7}"#).run().prints("controller 7");
    role.file(state, r#"{"leaderId":21,"leaderEpoch":7}"#).run().prints("broker");
    script("role.sh", "role", "process.roles=controller").run().prints("standby");
}

#[test]
fn rejoin_waits_for_the_node_id_and_not_for_the_ordinal() {
    in_sync("rejoin", &[2, 3]).run().succeeds();
    in_sync("rejoin", &[1, 3]).run().keeps_waiting().says("not in sync with the partition t-0");
    script("in-sync.sh", "rejoin", "").run().keeps_waiting().says("does not answer");
}

#[test]
fn an_update_waits_only_while_a_partition_needs_this_broker() {
    in_sync("beforeUpdate", &[2, 3]).run().keeps_waiting().says("needs this broker");
    in_sync("beforeUpdate", &[1, 3]).run().succeeds();
    in_sync("beforeUpdate", &[1, 2, 3]).run().succeeds();
    script("in-sync.sh", "beforeUpdate", "").run().succeeds();
}

#[test]
fn the_hooks_log_in_as_the_brokers_do() {
    let handshake = b"\0\0\0\x11\0\x11\0\x01\0\0\0\x01\xff\xff\0\x05PLAIN";
    let authenticate = b"\0\0\0\x1c\0\x24\0\0\0\0\0\x01\xff\xff\0\0\0\x0e\0broker\0secret";
    let all_topics = b"\0\0\0\x0f\0\x03\0\x04\0\0\0\x01\xff\xff\xff\xff\xff\xff\0";
    let done = script("in-sync.sh", "rejoin", PLAIN).server("127.0.0.1", 9094, &[[login(0), metadata(&[2])].concat()]).run();
    done.succeeds().sends(&[&handshake[..], authenticate, all_topics].concat());
}

#[test]
fn a_login_that_cannot_work_ends_the_hook() {
    script("in-sync.sh", "rejoin", PLAIN).server("127.0.0.1", 9094, &[login(58)]).run().fails().says("rejects the user broker");
    let only_scram = format!("{PLAIN}\nsasl.enabled.mechanisms=SCRAM-SHA-512");
    script("in-sync.sh", "rejoin", &only_scram).run().fails().says("offer the mechanism PLAIN");
    script("preflight.sh", "preflight", &only_scram)
        .run()
        .succeeds()
        .says("error: Each listener demands")
        .says("127.0.0.1. [not-checked]");
}

#[test]
fn a_controller_waits_until_the_leader_has_sent_it_the_metadata_log() {
    let settings =
        "process.roles=controller\nlisteners=C://:9093\ncontroller.listener.names=C\ncontroller.quorum.voters=1@one:9093";
    let quorum = |offset: u64| {
        let leader = [&b"\0\0\0\x02\x13__cluster_metadata\x02"[..], &[0; 14], &90_u64.to_be_bytes()].concat();
        response(&[&leader[..], &[2], &int32(2), &offset.to_be_bytes(), &[0]].concat())
    };
    script("in-sync.sh", "rejoin", settings).server("one", 9093, &[quorum(90)]).run().succeeds();
    script("in-sync.sh", "rejoin", settings).server("one", 9093, &[quorum(89)]).run().keeps_waiting().says("offset 90");
}

/// With one replica, the drill would compare no other broker with the acknowledged writes.
#[test]
fn the_drill_waits_for_further_brokers_before_it_creates_its_topic() {
    let write = |brokers: usize| {
        let broker = [int32(2), b"\0\x01h".to_vec(), int32(9092), vec![255; 2]].concat();
        let no_topic = response(&[int32(0), int32(brokers), broker.repeat(brokers), vec![255; 2], int32(2), int32(0)].concat());
        let script = Script::of("kafka-basic", "drill.sh", "drill.write").folder("/guardian").env("GUARDIAN_HOST", "kafka");
        script.server("kafka", 9092, &[no_topic])
    };
    write(2).run().fails().says("Waiting for three brokers");
    write(3).run().fails().says("does not exist yet");
    write(1).file("/guardian/first-answer", "1").run().fails().says("does not exist yet");
}

#[test]
fn a_broker_is_a_shard_until_its_partitions_have_moved() {
    let broker =
        || script("inspect.sh", "inspect", "").folder("/data/logs/__cluster_metadata-0").folder("/data/logs/orders-1.0a-delete");
    broker().run().succeeds().never_says("shard:");
    broker().folder("/data/logs/orders-0").run().says("shard: it has partitions");
}
