//! Tests of RabbitMQ's scripts, with stubs for its programs. The cluster is simulated by files: `/tmp/members/POD` exists for
//! each cluster node, and `/tmp/replicas/POD` for each node that has replicas of quorum queues.

use guardian_script_tests::Script;

const POLICY: &str = "rabbitmq";
const DATA: &str = "/var/lib/rabbitmq/mnesia/data";
const NODE: &str = "/var/lib/rabbitmq/mnesia/data/rabbit@rabbitmq-1.rabbitmq.shop.svc";
const JOINED: &str = "/var/lib/rabbitmq/mnesia/data/joined";

const RABBITMQCTL: &str = r#"
    for last; do :; done
    pod=${last#*rabbit@}; pod=${pod%%.*}
    case $* in
      *shrink_all*)
        if [ -e /tmp/no-quorum ]; then echo '[{queue,{error,2,timeout}}]'
        elif [ -e "/tmp/replicas/$pod" ]; then rm "/tmp/replicas/$pod"; echo '[{queue,{ok,2}}]'
        else echo '[]'; fi;;
      *'state of replication'*) record "$last"; cat /tmp/replication;;
      *lists:member*) forget_server; [ ! -e /tmp/status-fails ] && if [ -e "/tmp/members/$pod" ]; then echo true; else echo false; fi;;
      *stop_app) [ ! -e /tmp/node-is-down ] || exit 69;;
      *forget_cluster_node*) [ ! -e /tmp/forgetting-fails ] && rm "/tmp/members/$pod";;
      *cluster_status)
        [ ! -e /tmp/status-fails ] && for pod in $(ls /tmp/members); do echo "rabbit@$pod.rabbitmq.shop.svc"; done;;
      force_boot) put "$RABBITMQ_MNESIA_DIR/force_load" '';;
      *) unexpected;;
    esac"#;

const SERVER: &str = r#"
    record "$RABBITMQ_SERVER_START_ARGS"
    put "$RABBITMQ_MNESIA_BASE/joined" yes
    [ -e /tmp/boots-alone ] || put /tmp/members/rabbitmq-1 joined
    serve"#;

/// A script in rabbitmq-1, in a cluster of three nodes that all have replicas.
fn script(policy: &str, name: &str, hook: &str) -> Script {
    let script = Script::of(policy, name, hook)
        .folder("/var/lib/rabbitmq/mnesia")
        .folder("/guardian")
        .file("/tmp/replication", "ok")
        .env("RABBITMQ_NODENAME", "rabbit@rabbitmq-1.rabbitmq.shop.svc")
        .env("RABBITMQ_MNESIA_BASE", DATA)
        .stub("rabbitmqctl", RABBITMQCTL);
    (0..3).fold(script, |script, n| script.file(&member(n), "").file(&replicas(n), ""))
}

fn member(ordinal: u32) -> String {
    format!("/tmp/members/rabbitmq-{ordinal}")
}

fn replicas(ordinal: u32) -> String {
    format!("/tmp/replicas/rabbitmq-{ordinal}")
}

/// The `init` hook on an empty volume, while no other node answers.
fn init(policy: &str, volume: &str) -> Script {
    script(policy, "add.sh", "init")
        .volume(volume)
        .pods("GUARDIAN_READY_PEERS", &[])
        .stub("rabbitmq-server", SERVER)
        .stub("connect", r#"case $1 in 127.*) await_server || refuse_connection;; esac; route "$1""#)
        .server("127.0.0.1", 5672, &[""])
}

fn with_cluster(script: Script) -> Script {
    script.server("rabbitmq-client", 5672, &[""]).server("rabbitmq-2.rabbitmq.shop.svc", 5672, &[""])
}

fn with_data(script: Script) -> Script {
    script.file(&format!("{NODE}/queues"), "own")
}

#[test]
fn a_member_keeps_its_data_and_its_replicas() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown"] {
        with_cluster(with_data(init(POLICY, volume))).run().succeeds().keeps(DATA).keeps("/tmp/members").keeps("/tmp/replicas");
    }
}

#[test]
fn the_data_of_a_member_that_has_left_or_was_restored_is_replaced() {
    for volume in ["left/exists", "copy/exists"] {
        with_cluster(with_data(init(POLICY, volume))).run().succeeds().deletes(NODE).creates(JOINED);
    }
}

#[test]
fn data_neither_starts_nor_is_deleted_while_no_node_answers() {
    for volume in ["left/exists", "copy/exists"] {
        with_data(init(POLICY, volume)).run().keeps_waiting().keeps(DATA);
    }
}

#[test]
fn a_restored_volume_stays_while_a_queue_has_no_majority_without_it() {
    let done = with_cluster(with_data(init(POLICY, "copy/exists"))).file("/tmp/no-quorum", "").each_sleep_takes(150).run();
    done.fails()
        .says("needs a majority")
        .says("guardian adopt -n shop rabbitmq --bootstrapped")
        .keeps(DATA)
        .keeps("/tmp/members");
}

#[test]
fn no_empty_node_starts_on_the_volume_of_a_member() {
    let missing = with_cluster(init(POLICY, "member/exists"));
    for script in [missing.clone(), missing.clone().folder(DATA), missing.folder(NODE)] {
        script.run().fails().says(&format!("{NODE} is empty or missing")).says("delete the PVC").never_calls("rabbitmq");
    }
}

#[test]
fn an_empty_folder_of_unknown_origin_does_not_replace_a_member() {
    let script = with_cluster(init(POLICY, "unknown/unknown"));
    script.run().fails().says("the cluster lists rabbit@rabbitmq-1").keeps("/tmp/replicas").keeps("/tmp/members");
    script.file("/tmp/status-fails", "").run().keeps_waiting().keeps("/tmp/replicas");
}

#[test]
fn a_pod_that_is_adopted_while_it_joins_goes_on_joining() {
    with_cluster(init(POLICY, "member/exists")).folder(&format!("{DATA}.new")).run().succeeds().creates(JOINED);
}

#[test]
fn the_first_pod_is_the_one_with_the_first_ordinal() {
    let from_one = |ordinal| init(POLICY, "new/new").ordinal(ordinal).env("GUARDIAN_FIRST_ORDINAL", "1").run();
    from_one(1).succeeds().lacks(DATA);
    from_one(2).keeps_waiting();
}

#[test]
fn the_first_pod_does_not_start_alone_beside_a_ready_pod_that_it_cannot_reach() {
    let done = init(POLICY, "new/new").ordinal(0).pods("GUARDIAN_READY_PEERS", &[1]).each_sleep_takes(150).run();
    done.fails().says("cannot be reached: rabbitmq-1.rabbitmq").says("service mesh").lacks(DATA);
}

#[test]
fn a_data_folder_that_is_a_mount_point_is_not_emptied() {
    let script = with_cluster(with_data(init(POLICY, "left/exists"))).stub("stat", "case $3 in *..) echo 1;; *) echo 2;; esac");
    script.run().fails().says("is the mount point").keeps(DATA).keeps("/tmp/replicas");
}

#[test]
fn a_node_that_has_booted_outside_of_the_cluster_leaves_no_data_directory() {
    with_cluster(init(POLICY, "new/exists")).file("/tmp/boots-alone", "").run().keeps_waiting().lacks(DATA);
}

#[test]
fn no_blank_node_boots_while_the_cluster_still_lists_its_name() {
    let done = with_cluster(init(POLICY, "new/exists")).file("/tmp/forgetting-fails", "").run();
    done.keeps_waiting().never_calls("rabbitmq-server");
}

#[test]
fn data_under_another_node_name_is_refused_and_kept() {
    for volume in ["copy/unknown", "member/exists", "unknown/unknown"] {
        let done = with_cluster(init(POLICY, volume)).file(&format!("{DATA}/rabbit@original-1/queues"), "own").run();
        done.fails().says("but it has: rabbit@original-1").keeps(DATA).keeps("/tmp/replicas");
    }
}

#[test]
fn the_first_pod_of_a_new_cluster_starts_alone() {
    init(POLICY, "new/new").ordinal(0).run().succeeds().lacks(DATA).never_calls("rabbitmq-server");
}

#[test]
fn no_other_empty_pod_starts_alone() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "copy/unknown"), (0, "unknown/unknown")] {
        init(POLICY, volume).ordinal(ordinal).run().keeps_waiting().lacks(DATA).never_calls("rabbitmq-server");
    }
}

#[test]
fn a_node_whose_volume_is_lost_is_forgotten_and_joins_again() {
    let done = with_cluster(init(POLICY, "new/exists")).file(&format!("{DATA}.new/half"), "half").run();
    done.succeeds().deletes(&replicas(1)).has(&member(1), "joined").keeps(&replicas(2)).keeps(&member(2));
    done.calls_in_order(&["shrink_all", "forget_cluster_node", "rabbitmq-server", "'rabbit@rabbitmq-2.rabbitmq.shop.svc']"]);
    done.creates(JOINED).lacks(&format!("{DATA}/half")).lacks(&format!("{DATA}.new"));
    // The root file system may be read-only.
    done.creates("/guardian/rabbitmq-join.log");
}

#[test]
fn a_node_is_not_forgotten_while_its_replicas_cannot_be_removed() {
    let done = with_cluster(init(POLICY, "new/exists")).file("/tmp/no-quorum", "").run();
    done.keeps_waiting().keeps("/tmp/members").lacks(DATA).never_calls("rabbitmq-server");
}

#[test]
fn a_server_that_fails_to_join_leaves_no_data_directory() {
    let server = r#"put "$RABBITMQ_MNESIA_BASE/half" half; echo 'BOOT FAILED'; crash"#;
    with_cluster(init(POLICY, "new/exists"))
        .stub("rabbitmq-server", server)
        .run()
        .keeps_waiting()
        .says("BOOT FAILED")
        .lacks(DATA);
}

#[test]
fn a_node_waits_for_the_newest_data_only_with_mnesia() {
    let alive = script(POLICY, "alive.sh", "position");
    let mnesia = with_data(alive.clone()).file(&format!("{NODE}/schema.DAT"), "");
    // With Khepri, the members start together.
    with_data(alive.clone()).run().succeeds();
    mnesia.run().fails();
    with_cluster(mnesia).run().succeeds();
    // A member that has lost its data copies it from the others.
    alive.run().fails();
}

#[test]
fn the_node_that_stopped_last_is_forced_to_boot() {
    with_data(script(POLICY, "first.sh", "restart")).run().succeeds().creates(&format!("{NODE}/force_load")).keeps(DATA);
}

#[test]
fn an_empty_node_is_not_forced_to_boot() {
    script(POLICY, "first.sh", "restart").run().fails().never_calls("force_boot");
}

#[test]
fn a_member_that_cannot_tell_its_position_does_not_count_as_empty() {
    let position = script(POLICY, "position.sh", "position");
    position.run().fails().says("is empty or missing");
    let mnesia = position.file(&format!("{NODE}/schema.DAT"), "");
    mnesia.run().fails().says("missing or incomplete");
    mnesia.file(&format!("{NODE}/nodes_running_at_shutdown"), "").run().fails().says("missing or incomplete");
}

#[test]
fn the_position_is_lower_the_more_nodes_were_running_and_forces_no_boot() {
    let position = script(POLICY, "position.sh", "position");
    position.clone().volume("new/exists").run().prints("none");
    let done = position.file(&format!("{NODE}/nodes_running_at_shutdown"), "[rabbit@a,rabbit@b].").run();
    done.prints("rabbitmq -2").lacks(&format!("{NODE}/force_load"));
}

fn leave(policy: &str) -> Script {
    script(policy, "remove.sh", "leave").env("GUARDIAN_ABOUT", "rabbitmq-2")
}

#[test]
fn a_node_that_leaves_loses_its_replicas_and_is_stopped_and_forgotten() {
    let done = leave(POLICY).run();
    done.succeeds().deletes(&replicas(2)).deletes(&member(2)).keeps(&replicas(1)).keeps(&member(1));
    done.calls_in_order(&["shrink_all", "-n rabbit@rabbitmq-2.rabbitmq.shop.svc stop_app", "forget_cluster_node"]);
}

/// Since 4.3, `rabbitmq-queues shrink` refuses a member that does not run.
#[test]
fn a_node_that_does_not_run_is_removed() {
    leave(POLICY).file("/tmp/node-is-down", "").stub("rabbitmq-queues", "exit 70").run().succeeds().deletes(&member(2));
}

#[test]
fn a_node_that_still_has_replicas_is_neither_stopped_nor_forgotten() {
    leave(POLICY).file("/tmp/no-quorum", "").run().fails().keeps("/tmp/members").never_calls("stop_app");
}

#[test]
fn leaving_succeeds_only_if_the_node_is_no_member_any_more() {
    leave(POLICY).file("/tmp/forgetting-fails", "").run().fails();
    leave(POLICY).file("/tmp/forgetting-fails", "").file("/tmp/status-fails", "").run().fails();
    leave(POLICY).env("GUARDIAN_ABOUT", "rabbitmq-3").run().succeeds().keeps("/tmp/members");
}

#[test]
fn queues_grow_until_each_has_a_replica_here() {
    let done = script(POLICY, "grow.sh", "join").stub("rabbitmq-queues", "after 2 rounds || echo 'queue ok'").run();
    done.succeeds().calls_in_order(&["grow rabbit@rabbitmq-1.rabbitmq.shop.svc all"; 3]);
}

#[test]
fn joining_fails_if_a_queue_does_not_grow() {
    script(POLICY, "grow.sh", "join").stub("rabbitmq-queues", "echo 'queue error'").run().fails().says("queue error");
}

#[test]
fn a_node_has_not_rejoined_before_its_replicas_have_caught_up_in_the_cluster_of_the_ready_pods() {
    let rejoin = |state| script(POLICY, "grow.sh", "rejoin").stub("rabbitmq-queues", "").file("/tmp/replication", state).run();
    rejoin("ok").succeeds().calls("Ready = ['rabbit@rabbitmq-0.rabbitmq.shop.svc','rabbit@rabbitmq-2.rabbitmq.shop.svc']");
    rejoin("{resource,orders}").fails().says("The replica of {resource,orders}");
    rejoin("not_clustered").fails().says("not in the same cluster");
    rejoin("").fails();
}

fn before_update(quorum_check: &str) -> Script {
    let script = script(POLICY, "spread.sh", "beforeUpdate").stub("rabbitmq-diagnostics", quorum_check);
    script.stub("rabbitmq-queues", "").stub("rabbitmq-upgrade", "")
}

#[test]
fn queues_grow_onto_all_nodes_before_a_quorum_critical_one_is_updated() {
    let order = ["grow rabbit@rabbitmq-1.", "grow rabbit@rabbitmq-0.", "grow rabbit@rabbitmq-2.", "await_online_quorum_plus_one"];
    before_update("exit 69").run().succeeds().calls_in_order(&order);
}

#[test]
fn queues_do_not_grow_if_they_can_do_without_the_node() {
    before_update("").run().succeeds().never_calls("grow");
}

/// Pods keep the `init` and `alive` of one version while the controller runs the hooks of another.
mod beside_earlier_versions {
    use super::{DATA, JOINED, NODE, init, script, with_cluster, with_data};

    const VERSIONS: [&str; 3] = ["rabbitmq@1", "rabbitmq@3", "rabbitmq"];

    #[test]
    fn all_versions_finish_an_interrupted_join() {
        for policy in VERSIONS {
            let done = with_cluster(init(policy, "member/exists")).file(&format!("{DATA}.new/half"), "half").run();
            done.succeeds().creates(JOINED).lacks(&format!("{DATA}/half"));
        }
    }

    #[test]
    fn all_versions_take_the_same_steps_after_an_outage() {
        let running = format!("{NODE}/nodes_running_at_shutdown");
        for policy in VERSIONS {
            let stopped = |script| with_data(script).file(&format!("{NODE}/schema.DAT"), "").file(&running, "[rabbit@a].");
            stopped(script(policy, "alive.sh", "position")).run().fails();
            stopped(script(policy, "position.sh", "position")).run().prints("rabbitmq -1");
            stopped(script(policy, "first.sh", "restart")).run().succeeds().creates(&format!("{NODE}/force_load"));
            stopped(init(policy, "member/exists")).file(&format!("{NODE}/force_load"), "").run().succeeds().keeps(DATA);
        }
    }
}
