//! Tests of the scripts of the policy `redis-failover`. No script deletes a file, but `REPLICAOF` discards a server's data set.

#[expect(clippy::duplicate_mod, reason = "these tests run once for each of the two Redis policies")]
#[path = "../../redis/tests/replication.rs"]
mod replication;

use guardian_script_tests::Script;
use replication::{NOBODY, init};

use crate::engines::redis::servers::{Servers as _, fact, host, script, server};

const POLICY: &str = "redis-failover";

fn bootstrap(policy: &str) -> Script {
    script(policy, "bootstrap.sh", "bootstrap").ordinal(0)
}

#[test]
fn bootstrap_makes_the_peers_replicas_and_names_this_pod_as_the_primary() {
    let done = bootstrap(POLICY).empty(0).empty(1).empty(2).run();
    done.succeeds().has(&fact(1, "master"), &host(0)).has(&fact(2, "master"), &host(0));
    done.has(&fact(0, "primary"), "redis-sts-0").has(&fact(0, "epoch"), "1").creates(&fact(0, "saved"));
}

#[test]
fn a_snapshot_waits_for_a_background_save_and_reports_any_other_error() {
    let hooks = || [bootstrap(POLICY), script(POLICY, "stop.sh", "preStop").ordinal(0).env("GUARDIAN_REASON", "Shutdown")];
    for hook in hooks().map(|hook| hook.empty(0).empty(1).empty(2)) {
        hook.file(&fact(0, "saves-in-background"), "").run().succeeds().creates(&fact(0, "saved"));
    }
    for hook in hooks().map(|hook| hook.empty(0).empty(1).empty(2)) {
        hook.file(&fact(0, "cannot-save"), "").run().fails().says("ERR");
    }
}

#[test]
fn bootstrap_changes_no_peer_before_its_own_server_answers() {
    bootstrap(POLICY).empty(1).empty(2).run().keeps_waiting().lacks(&fact(1, "master"));
}

#[test]
fn bootstrap_names_no_primary_before_every_peer_follows() {
    bootstrap(POLICY).empty(0).empty(1).run().keeps_waiting().lacks(&fact(0, "primary"));
}

#[test]
fn a_primary_that_has_lost_its_data_does_not_start_before_a_failover() {
    init(POLICY).replica(0, 1, 1).replica(2, 1, 1).run().fails().says("has to take over first").keeps("/tmp/servers");
}

#[test]
fn the_first_pod_of_a_new_set_starts_although_empty_replicas_wait_for_it() {
    let follows = |pod: Script, ordinal| pod.empty(ordinal).file(&fact(ordinal, "master"), &host(1));
    follows(follows(init(POLICY).volume("new/none"), 0), 2).run().succeeds();
    follows(init(POLICY), 0).replica(2, 1, 1).run().fails().says("has to take over first");
}

#[test]
fn replicas_do_not_copy_a_primary_of_an_earlier_epoch() {
    init(POLICY).master(0, 0, 1).replica(2, 1, 2).run().fails().keeps("/tmp/servers");
}

/// The `init` hook of a pod whose data is of epoch 2, after an outage of all pods.
fn init_with_data() -> Script {
    let pod = init(POLICY).volume("member/exists").pods("GUARDIAN_READY_PEERS", &[]).each_sleep_takes(20);
    pod.file("/data/dump.rdb", "own").file("/data/guardian-epoch", "2")
}

fn without_controller(pod: Script) -> Script {
    pod.volume("unknown/unknown").env("GUARDIAN_REPLICAS", "").env("GUARDIAN_PEERS", "")
}

#[test]
fn a_pod_with_data_does_not_start_while_the_first_pod_is_an_older_or_empty_master() {
    for pod in [init_with_data().pods("GUARDIAN_PRIMARY", &[1]), without_controller(init_with_data())] {
        for older in [pod.clone().master(0, 0, 1), pod.clone().master(0, 1, 2), pod.clone().empty(0)] {
            older.run().fails().says("is a master with older data");
        }
        pod.master(0, 0, 1).file(&fact(0, "master"), NOBODY).run().succeeds();
    }
}

#[test]
fn a_pod_with_data_starts_without_the_controller_only_if_it_cannot_be_overwritten() {
    without_controller(init_with_data()).master(0, 0, 2).run().succeeds();
    without_controller(init_with_data()).master(2, 2, 2).run().succeeds();
    without_controller(init_with_data()).run().fails().says("may start with older data");
    init_with_data().run().succeeds();
}

#[test]
fn a_first_pod_that_is_not_the_primary_is_not_copied_by_a_peer_that_waits_for_it() {
    let peer = || init_with_data().ordinal(0).replica(1, 0, 2);
    peer().file(&fact(1, "primary"), "redis-sts-1").run().succeeds().has(&fact(1, "master"), NOBODY);
    peer().run().succeeds().keeps("/tmp/servers");
}

#[test]
fn an_empty_primary_finds_its_replicas_without_the_controller() {
    without_controller(init(POLICY)).pods("GUARDIAN_READY_PEERS", &[]).replica(2, 1, 1).run().fails().says("take over first");
}

#[test]
fn a_switchover_finds_a_replica_that_announces_its_name() {
    let pods = switchover().replica(0, 1, 1).master(1, 1, 1).env("ANNOUNCES_NAMES", "yes");
    pods.run().succeeds().calls("failover to redis-sts-0.redis-service 6379").has(&fact(0, "primary"), "redis-sts-0");
}

#[test]
fn a_primary_that_answers_without_data_prevents_a_failover_only_while_it_is_a_master() {
    fence(POLICY).empty(0).replica(1, 0, 1).run().fails().says("redis-sts-0 answers");
    fence(POLICY).file(&fact(0, "master"), NOBODY).replica(1, 0, 1).run().succeeds();
}

fn switchover() -> Script {
    script(POLICY, "switchover.sh", "switchover").stub("sh", "")
}

#[test]
fn a_switchover_promotes_a_replica_which_all_others_follow() {
    let in_background = "case $2 in *'client kill type normal'*) record 'disconnects the clients';; esac";
    let done = switchover().replica(0, 1, 1).master(1, 1, 1).replica(2, 1, 1).stub("sh", in_background).run();
    done.succeeds().deletes(&fact(0, "master")).has(&fact(0, "primary"), "redis-sts-0").has(&fact(0, "epoch"), "2");
    done.calls("disconnects the clients").never_calls("setsid");
    for other in [1, 2] {
        done.has(&fact(other, "master"), "redis-sts-0.redis-service.shop.svc").has(&fact(other, "keys"), "of 0");
    }
}

#[test]
fn a_deleted_primary_hands_over_if_it_can_and_saves_its_data_in_any_case() {
    let stop = || script(POLICY, "stop.sh", "preStop").env("GUARDIAN_REASON", "Deleted").stub("sh", "");
    let primary = || stop().replica(0, 1, 1).master(1, 1, 1);
    primary().run().succeeds().has(&fact(0, "primary"), "redis-sts-0").calls_in_order(&["failover to", " save"]);
    primary().env("GIVES_UP", "yes").run().fails().calls(" save");
    let stays =
        [primary().env("GUARDIAN_REASON", "Shutdown"), primary().pods("GUARDIAN_READY_PEERS", &[]), stop().replica(1, 0, 1)];
    for pod in stays {
        pod.run().succeeds().never_calls("failover").calls(" save");
    }
}

#[test]
fn a_switchover_promotes_only_a_ready_pod_that_replicates() {
    // The only replica is not ready, and the only ready peer is no replica.
    let script = switchover().empty(0).master(1, 1, 1).replica(2, 1, 1).pods("GUARDIAN_READY_PEERS", &[0]);
    script.run().keeps_waiting().keeps("/tmp/servers").never_calls("failover");
}

#[test]
fn the_primary_keeps_its_data_and_its_replicas_if_redis_gives_up_the_failover() {
    let done = switchover().replica(0, 1, 1).master(1, 1, 1).replica(2, 1, 1).env("GIVES_UP", "yes").run();
    done.fails().says("still the primary").keeps("/tmp/servers").lacks(&fact(1, "master"));
}

#[test]
fn a_switchover_asks_the_successor_for_its_offset_instead_of_waiting() {
    let done = switchover().replica(0, 1, 1).master(1, 1, 1).replica(2, 1, 1).file("/tmp/servers/unacknowledged", "").run();
    done.succeeds().deletes("/tmp/servers/unacknowledged").never_calls("failover abort");
}

#[test]
fn a_switchover_does_nothing_in_a_replica() {
    switchover().master(0, 0, 1).replica(1, 0, 1).replica(2, 0, 1).run().succeeds().keeps("/tmp/servers");
}

#[test]
fn a_pod_that_does_not_run_may_leave_unless_it_is_the_primary() {
    let leave = || script(POLICY, "switchover.sh", "leave").env("GUARDIAN_ABOUT", "redis-sts-2");
    leave().master(1, 1, 1).replica(0, 1, 1).run().succeeds().keeps("/tmp/servers");
    leave().replica(1, 2, 1).run().fails().says("redis-sts-2 is the primary").keeps("/tmp/servers");
}

/// The `fence` hook about the primary redis-sts-0, whose node is lost.
fn fence(policy: &str) -> Script {
    script(policy, "let-go.sh", "fence")
        .env("GUARDIAN_ABOUT", "redis-sts-0")
        .env("GUARDIAN_NEW_IP", "10.0.0.0")
        .env("GUARDIAN_REASON", "NodeLost")
        .file("/proc/uptime", "1000.00 0.00")
}

#[test]
fn a_replica_stops_following_a_silent_primary_and_waits_until_that_refuses_writes() {
    let done = fence(POLICY).replica(1, 0, 1).file(&fact(1, "offset"), "42").run();
    done.prints("history 42").has(&fact(1, "master"), "127.0.0.1").keeps(&fact(1, "keys")).calls("sleep 5");
}

/// A fence in a replica that has heard nothing for `silent` seconds, and whose kernel has retransmitted a packet so many times.
fn fence_after(silent: u32, retransmissions: u32) -> Script {
    let socket = |ports: &str, count: u32| format!("   0: {ports} 01 000002E4:00000000 01:000004A1 {count:08X}   999 0 1\n");
    // The second socket belongs to another client of the primary.
    let sockets = socket("0100000A:9C40 0000000A:18EB", retransmissions) + &socket("0100000A:9C41 0000000A:18EB", 9);
    fence(POLICY).replica(1, 0, 1).env("SILENT_FOR", &silent.to_string()).file("/proc/net/tcp", &sockets)
}

#[test]
fn a_replica_does_not_wait_for_a_primary_that_has_had_no_acknowledgement_for_long() {
    for retransmissions in [5, 10, 16] {
        fence_after(20, retransmissions).run().succeeds().has(&fact(1, "master"), "127.0.0.1").calls("sleep 0");
    }
}

#[test]
fn a_replica_waits_if_its_acknowledgements_may_have_reached_the_primary() {
    for (silent, retransmissions) in [(20, 0), (20, 4), (16, 9)] {
        fence_after(silent, retransmissions).run().succeeds().calls("sleep 5");
    }
}

#[test]
fn the_first_run_prints_its_proof_only_if_the_primary_refuses_writes_already() {
    let first = |silent| fence_after(silent, 9).env("GUARDIAN_REASON", "Failover").file(&fact(1, "offset"), "42");
    first(20).run().prints("fenced\nhistory 42");
    first(16).run().prints("history 42");
    first(20).env("MIN_REPLICAS", "0").run().prints("history 42");
}

#[test]
fn a_replica_goes_on_following_a_primary_that_may_accept_writes() {
    fence(POLICY).master(0, 0, 1).replica(1, 0, 1).run().fails().says("redis-sts-0 answers").keeps(&server(1));
    fence(POLICY).replica(1, 0, 1).env("MIN_REPLICAS", "0").run().fails().says("may still accept writes").keeps(&server(1));
}

#[test]
fn a_primary_that_is_too_busy_to_answer_stays_as_long_as_its_writes_arrive() {
    let offset = fact(1, "offset");
    for (silent, bytes_each_second, stays) in [(0, 100, true), (4, 30, true), (0, 14, false), (4, 0, false), (5, 100, false)] {
        let second_passes = format!("read -r offset < {offset}; echo $((offset + {bytes_each_second})) > {offset}");
        let servers = fence(POLICY).master(0, 0, 1).replica(1, 0, 1).file(&fact(0, "overloaded"), "").file(&offset, "42\n");
        let done = servers.env("SILENT_FOR", &silent.to_string()).stub("sleep", &second_passes).run();
        if stays {
            done.fails().says("still sends its writes").keeps(&fact(1, "master"));
        } else {
            done.succeeds().has(&fact(1, "master"), "127.0.0.1");
        }
    }
}

#[test]
fn only_the_proof_of_a_fenced_replica_does_not_try_the_primary_again() {
    let fenced = || fence(POLICY).master(0, 0, 1).replica(1, 0, 1).file(&fact(1, "master"), "127.0.0.1");
    fenced().run().succeeds().never_calls("10.0.0.0").calls("sleep 5");
    fenced().env("MIN_REPLICAS", "0").run().fails().says("may still accept writes");
    fenced().env("GUARDIAN_REASON", "Failover").run().fails().says("redis-sts-0 answers");
}

#[test]
fn a_primary_is_not_made_a_replica_by_the_fence() {
    fence(POLICY).promoted(1, 0, 1).run().fails().says("this pod is a primary").lacks(&fact(1, "master"));
}

fn failover() -> Script {
    script(POLICY, "take-over.sh", "failover")
        .env("GUARDIAN_ABOUT", "redis-sts-0")
        .env("GUARDIAN_VERSION", "7")
        .replica(1, 0, 1)
        .stub("date", "echo noon")
}

#[test]
fn a_failover_promotes_the_chosen_replica_which_the_other_one_copies() {
    let done = failover().replica(2, 0, 1).run();
    done.succeeds().deletes(&fact(1, "master")).has(&fact(1, "primary"), "redis-sts-1").has(&fact(1, "epoch"), "7");
    done.keeps(&fact(1, "keys")).has(&fact(2, "keys"), "of 1");
}

#[test]
fn a_failover_changes_nothing_if_another_pod_was_promoted() {
    failover().promoted(2, 0, 1).run().fails().says("was promoted meanwhile").keeps("/tmp/servers");
}

#[test]
fn a_failover_overwrites_neither_the_former_primary_nor_a_server_that_is_no_replica() {
    failover().replica(0, 2, 1).master(2, 0, 1).run().succeeds().keeps(&server(0)).keeps(&server(2));
}

#[test]
fn bootstrap_does_not_discard_the_keys_of_a_peer() {
    bootstrap(POLICY).empty(0).master(1, 1, 5).empty(2).run().fails().says("has keys of its own").keeps("/tmp/servers");
}

#[test]
fn a_switchover_passes_over_a_replica_that_lags() {
    let offsets = switchover().file(&fact(1, "offset"), "9").file(&fact(2, "offset"), "9");
    offsets.replica(0, 1, 1).master(1, 1, 1).replica(2, 1, 1).run().succeeds().has(&fact(2, "primary"), "redis-sts-2");
}

#[test]
fn a_replica_leaves_only_when_one_that_stays_has_caught_up() {
    let leave = script(POLICY, "switchover.sh", "leave").ordinal(2).master(0, 0, 1).replica(1, 0, 1).replica(2, 0, 1);
    let leave = leave.file(&fact(0, "offset"), "9").each_sleep_takes(20);
    leave.run().fails().says("no other replica has caught up");
    leave.file(&fact(1, "offset"), "9").run().succeeds().keeps("/tmp/servers");
}

#[test]
fn a_replica_that_has_not_finished_its_first_copy_has_no_position_and_is_not_promoted() {
    let copying = |pod: Script| pod.file(&fact(1, "master"), &host(0)).file(&fact(1, "received"), "1").file(&fact(1, "slow"), "");
    copying(fence(POLICY)).run().prints("none");
    copying(failover()).file(&fact(1, "primary"), "").run().fails().keeps(&fact(1, "master"));
}

#[test]
fn the_position_is_the_last_heartbeat_and_counts_bytes_only_within_its_history() {
    let pod = |heartbeat| fence(POLICY).master(1, 0, 1).file(&fact(1, "offset"), "42").file(&fact(1, "heartbeat"), heartbeat);
    pod("7 history 40").run().prints(&format!("heartbeat {}", 7_u64 << 31 | 2));
    pod("8 before-the-restart 40").run().prints(&format!("heartbeat {}", 8_u64 << 31));
}

#[test]
fn without_config_the_fence_proves_nothing() {
    fence(POLICY).replica(1, 0, 1).env("FORBIDS_CONFIG", "yes").run().fails().says("CONFIG GET is not allowed").keeps(&server(1));
}

#[test]
fn a_failover_says_up_to_when_it_has_the_writes_and_restores_min_replicas() {
    let done = failover().file(&fact(1, "heartbeat"), "7 history 0").run();
    done.says("at least up to noon").calls_in_order(&["min-replicas-to-write 0", "hset", "min-replicas-to-write 1"]);
}
