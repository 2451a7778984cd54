//! Tests that hold for both Redis policies. Each of them includes this file, and names itself in `POLICY`.

use guardian_script_tests::Script;

use super::POLICY;
use crate::engines::redis::servers::{Servers as _, fact, host, script, server};

/// The master of a server that is held back.
pub(super) const NOBODY: &str = "127.0.0.1";

fn rejoin(policy: &str) -> Script {
    script(policy, "follow.sh", "rejoin").env("NEEDS_REPLICA", "yes").each_sleep_takes(40)
}

#[test]
fn a_new_pod_copies_the_primary() {
    rejoin(POLICY).master(0, 0, 1).empty(1).run().succeeds().has(&fact(1, "keys"), "of 0").keeps(&server(0));
}

#[test]
fn a_former_primary_discards_its_data_for_that_of_a_later_epoch() {
    let done = rejoin(POLICY).master(0, 0, 1).master(1, 1, 2).master(2, 2, 3).run();
    done.succeeds().has(&fact(1, "keys"), "of 2").has(&fact(1, "master"), &host(2)).keeps(&server(2));
}

#[test]
fn the_primary_of_the_latest_epoch_keeps_its_data() {
    rejoin(POLICY)
        .pods("GUARDIAN_PRIMARY", &[1])
        .master(0, 0, 1)
        .master(1, 1, 2)
        .run()
        .succeeds()
        .keeps(&server(1))
        .lacks(&fact(1, "master"));
}

#[test]
fn a_replica_that_the_data_names_as_the_primary_is_promoted() {
    let done = rejoin(POLICY).pods("GUARDIAN_PRIMARY", &[1]).master(1, 1, 2).file(&fact(1, "master"), &host(0)).run();
    done.succeeds().deletes(&fact(1, "master")).keeps(&fact(1, "keys"));
}

#[test]
fn a_replica_does_not_copy_a_primary_that_has_lost_its_data() {
    rejoin(POLICY).empty(0).master(1, 0, 1).run().fails().says("no pod with data is the primary").keeps(&fact(1, "keys"));
}

#[test]
fn an_adopted_replica_waits_for_the_restart_of_its_primary_and_names_it() {
    let replica = || {
        let pod = rejoin(POLICY).env("GUARDIAN_DATA", "member").pods("GUARDIAN_PRIMARY", &[]).each_sleep_takes(10);
        pod.file(&fact(1, "keys"), "of 0").file(&fact(1, "master"), &host(0))
    };
    replica().run().keeps_waiting();
    replica().file(&fact(0, "keys"), "of 0").run().succeeds().has(&fact(0, "primary"), "redis-sts-0");
}

#[test]
fn a_restored_copy_does_not_follow_the_original() {
    let done = rejoin(POLICY).master(1, 0, 1).file(&fact(1, "primary"), "original-0").run();
    done.fails().keeps(&fact(1, "keys")).has(&fact(1, "master"), NOBODY);
}

#[test]
fn a_promotion_by_hand_is_followed_and_written_into_the_data() {
    let done = rejoin(POLICY).master(1, 1, 1).promoted(2, 1, 1).run();
    done.succeeds().has(&fact(1, "keys"), "of 2").has(&fact(2, "primary"), "redis-sts-2").has(&fact(2, "epoch"), "2");
}

#[test]
fn a_pod_that_restarted_right_after_its_promotion_stays_the_primary() {
    let restarted = rejoin(POLICY).pods("GUARDIAN_PRIMARY", &[1]).master(0, 0, 1).master(1, 0, 1);
    for pod in [restarted.clone(), restarted.env("FORBIDS_CONFIG", "yes")] {
        let done = pod.run();
        done.succeeds().keeps(&fact(1, "keys")).has(&fact(1, "primary"), "redis-sts-1").has(&fact(1, "epoch"), "2");
        done.lacks(&fact(1, "writes-alone"));
    }
}

#[test]
fn no_pod_goes_back_to_the_former_primary_while_its_restarted_successor_is_not_named_yet() {
    for former in [0, 1] {
        let pod = rejoin(POLICY).pods("GUARDIAN_PRIMARY", &[2]).master(0, former, 1).master(1, former, 1).master(2, former, 1);
        pod.run().fails().keeps(&fact(1, "keys")).has(&fact(1, "master"), NOBODY).never_calls("replicaof no one");
    }
}

#[test]
fn the_named_primary_resumes_if_the_guardian_has_missed_a_switchover_to_it() {
    let done = rejoin(POLICY).pods("GUARDIAN_PRIMARY", &[0]).replica(0, 1, 2).master(1, 1, 2).run();
    done.succeeds().keeps(&fact(1, "keys")).lacks(&fact(1, "master")).has(&fact(1, "epoch"), "2");
}

#[test]
fn a_pod_that_restarted_right_after_its_promotion_yields_if_the_named_pod_has_taken_over() {
    rejoin(POLICY)
        .pods("GUARDIAN_PRIMARY", &[1])
        .promoted(0, 0, 1)
        .master(1, 0, 1)
        .run()
        .succeeds()
        .has(&fact(1, "keys"), "of 0");
}

#[test]
fn an_older_first_pod_that_starts_alone_lets_nobody_copy_it() {
    let first = || rejoin(POLICY).ordinal(0);
    let alone = [
        first().pods("GUARDIAN_PRIMARY", &[1]).master(0, 0, 1),
        first().pods("GUARDIAN_PRIMARY", &[1]).master(0, 1, 2),
        first().master(0, 0, 1),
        first().volume("new/exists").empty(0),
    ];
    for pod in alone {
        pod.run().fails().has(&fact(0, "master"), NOBODY).never_calls("replicaof no one");
    }
}

/// The primary redis-sts-1, which its start script has made a replica of the first pod. Its data has this heartbeat.
fn restarted_as_replica(heartbeat: &str) -> Script {
    let pod = rejoin(POLICY).pods("GUARDIAN_PRIMARY", &[1]).master(1, 1, 2).file(&fact(1, "master"), &host(9));
    pod.file(&fact(1, "heartbeat"), heartbeat).replica(0, 1, 2).file(&fact(0, "heartbeat"), "50 history 0")
}

#[test]
fn a_primary_that_restarts_as_a_replica_resumes_unless_a_peer_has_newer_data() {
    restarted_as_replica("50 history 0").run().succeeds().deletes(&fact(1, "master")).keeps(&fact(1, "keys"));
    let done = restarted_as_replica("20 history 0").run();
    done.succeeds().has(&fact(1, "keys"), "of 0").has(&fact(0, "primary"), "redis-sts-0").has(&fact(0, "epoch"), "3");
}

#[test]
fn the_master_of_a_running_database_is_named_only_if_no_member_has_had_a_name() {
    let running = rejoin(POLICY).file(&fact(0, "keys"), "of 0").file(&fact(1, "master"), &host(0)).empty(2);
    running.run().succeeds().has(&fact(0, "primary"), "redis-sts-0").keeps(&fact(0, "keys"));
    running.clone().file("/data/guardian-epoch", "3").run().fails().never_calls("hset");
    running.volume("new/exists").run().fails().never_calls("hset");
}

#[test]
fn the_role_notes_the_epoch_on_the_volume() {
    role().replica(1, 0, 3).run().prints("replica").has("/data/guardian-epoch", "3");
    role().empty(1).run().prints("replica").lacks("/data/guardian-epoch");
}

fn role() -> Script {
    script(POLICY, "role.sh", "role")
}

#[test]
fn a_master_is_the_primary_only_if_the_data_names_it_or_it_was_promoted() {
    role().master(1, 1, 3).run().prints("primary 3").keeps(&server(1));
    role().promoted(1, 0, 3).run().prints("primary 4");
    role().master(1, 0, 3).run().prints("replica").keeps(&server(1));
}

#[test]
fn a_primary_names_itself_again_after_flushall() {
    let done = role().file(&fact(1, "flushed"), "").replica(0, 1, 1).run();
    done.prints("primary 1700000000").has(&fact(1, "primary"), "redis-sts-1");
}

#[test]
fn a_server_on_a_new_volume_does_not_name_itself_although_replicas_follow_it() {
    role().empty(1).replica(0, 1, 1).run().prints("replica").lacks(&fact(1, "primary"));
}

/// The `init` hook on a new volume.
pub(super) fn init(policy: &str) -> Script {
    script(policy, "new-volume.sh", "init").volume("new/exists")
}

#[test]
fn the_replicas_of_a_lost_primary_follow_its_successor() {
    let done = init(POLICY).replica(0, 1, 1).promoted(2, 1, 1).run();
    done.succeeds().has(&fact(0, "keys"), "of 2").has(&fact(0, "master"), &host(2)).keeps(&server(2));
}

#[test]
fn the_replicas_of_a_restored_primary_follow_its_successor() {
    let done = init(POLICY).volume("copy/exists").file("/data/dump.rdb", "old").replica(0, 1, 1).promoted(2, 1, 1).run();
    done.succeeds().has(&fact(0, "master"), &host(2));
}

#[test]
fn a_primary_that_has_its_data_keeps_its_replicas() {
    for file in ["/data/dump.rdb", "/data/appendonlydir/1.aof"] {
        let done = init(POLICY).volume("member/exists").file(file, "own").replica(0, 1, 1).replica(2, 1, 1).run();
        done.succeeds().keeps("/data").keeps("/tmp/servers");
    }
}

#[test]
fn a_new_volume_of_a_replica_changes_nothing() {
    init(POLICY).master(0, 0, 1).replica(2, 0, 1).run().succeeds().keeps("/tmp/servers").never_calls("replicaof");
}

#[test]
fn an_empty_pod_does_not_start_while_a_ready_peer_is_silent() {
    init(POLICY).replica(0, 1, 1).run().fails().says("redis-sts-2 does not answer").keeps("/tmp/servers");
}

#[test]
fn a_replica_keeps_its_data_while_the_primary_does_not_answer() {
    let done = rejoin(POLICY).master(1, 0, 1).run();
    done.fails().says("redis-sts-0 does not answer").keeps(&fact(1, "keys")).has(&fact(1, "master"), NOBODY);
}

#[test]
fn a_replica_has_not_joined_while_it_still_copies() {
    rejoin(POLICY).master(0, 0, 1).file(&fact(1, "slow"), "").run().keeps_waiting();
}

#[test]
fn only_a_former_primary_disconnects_its_clients() {
    rejoin(POLICY).master(1, 1, 1).master(2, 2, 2).run().succeeds().calls_in_order(&["replicaof", "client kill type normal"]);
    rejoin(POLICY).master(1, 2, 2).master(2, 2, 2).run().succeeds().never_calls("client kill");
}

#[test]
fn an_empty_pod_starts_only_if_no_unreachable_peer_may_replicate_it() {
    let unready = || init(POLICY).pods("GUARDIAN_READY_PEERS", &[]);
    unready().env("SILENCE", "No route to host").run().fails().says("cannot be reached");
    unready().env("SILENCE", "No route to host").master(0, 0, 1).run().succeeds();
    unready().env("SILENCE", "Name does not resolve").run().succeeds();
}

#[test]
fn every_peer_is_asked_whatever_its_ordinal() {
    let pod = init(POLICY).pods("GUARDIAN_PEERS", &[9, 10]).pods("GUARDIAN_READY_PEERS", &[9, 10]);
    pod.replica(9, 1, 1).promoted(10, 1, 1).run().succeeds().has(&fact(9, "master"), &host(10));
}

#[test]
fn a_data_folder_that_does_not_exist_is_an_error() {
    init(POLICY).env("DATA_FOLDER", "/data/elsewhere").run().fails().says("with.dataFolder").never_calls("redis-cli");
}

#[test]
fn the_init_of_version_1_finds_the_primary_beside_the_heartbeat() {
    let servers = init(&format!("{POLICY}@1")).replica(0, 1, 1).promoted(2, 1, 1).file(&fact(2, "heartbeat"), "1 history 0");
    servers.run().succeeds().has(&fact(0, "master"), &host(2));
}

fn write_check() -> Script {
    script(POLICY, "writes.sh", "writes").master(1, 1, 1).file(&fact(1, "offset"), "42")
}

#[test]
fn the_heartbeat_has_the_offset_and_never_goes_back() {
    write_check().run().succeeds().has(&fact(1, "heartbeat"), "1700000000 history 42");
    write_check().file(&fact(1, "heartbeat"), "1700000009 history 1").run().has(&fact(1, "heartbeat"), "1700000010 history 42");
}

#[test]
fn the_write_check_says_why_redis_refuses() {
    for (refusal, said) in [("NOREPLICAS Not enough", "no replica is connected"), ("MISCONF Errors: No space left", "Enlarge")] {
        write_check().env("REFUSAL", refusal).run().fails().says(said);
    }
}

const SAVED_TIMEOUT: &str = "/guardian/redis-repl-timeout";

/// `role` in a replica whose primary does not answer. `link` is the state that ROLE reports.
fn disconnected_replica(link: &str, timeout: &str) -> Script {
    script(POLICY, "role.sh", "role").replica(1, 0, 1).env("LINK_STATE", link).file(&fact(1, "repl-timeout"), timeout)
}

#[test]
fn a_replica_soon_gives_up_an_address_that_does_not_answer() {
    for pod in [disconnected_replica("connecting", "90"), disconnected_replica("connecting", "2").file(SAVED_TIMEOUT, "90")] {
        pod.run().prints("replica").has(&fact(1, "repl-timeout"), "2").has(SAVED_TIMEOUT, "90").never_calls("replicaof");
    }
}

#[test]
fn repl_timeout_is_restored_however_the_wait_ends() {
    let promoted = script(POLICY, "role.sh", "role").promoted(1, 0, 1);
    let connected = disconnected_replica("connected", "2").master(0, 0, 1);
    for pod in [disconnected_replica("connect", "2"), disconnected_replica("sync", "2"), connected, promoted] {
        pod.file(SAVED_TIMEOUT, "90").run().succeeds().has(&fact(1, "repl-timeout"), "90").deletes(SAVED_TIMEOUT);
    }
}

#[test]
fn repl_timeout_is_not_changed_during_a_copy_or_if_it_cannot_be_read() {
    for pod in [disconnected_replica("sync", "90"), disconnected_replica("connecting", "90").env("FORBIDS_CONFIG", "yes")] {
        pod.run().prints("replica").never_calls("config set");
    }
}

#[test]
fn a_primary_whose_name_was_evicted_names_itself_again_with_its_epoch() {
    let nameless = || role().empty(1).file("/data/guardian-epoch", "3");
    nameless().replica(0, 1, 3).run().prints("primary 3").has(&fact(1, "primary"), "redis-sts-1");
    nameless().run().prints("replica").lacks(&fact(1, "primary"));
}

#[test]
fn an_adoption_names_only_a_master_that_has_replicas_and_no_name() {
    let adopt = || script(POLICY, "adopt.sh", "adopt");
    adopt().empty(1).file(&fact(0, "master"), &host(1)).run().succeeds().has(&fact(1, "primary"), "redis-sts-1");
    adopt().empty(1).run().succeeds().lacks(&fact(1, "primary"));
    adopt().master(1, 2, 5).replica(0, 1, 5).run().succeeds().keeps(&server(1));
}
