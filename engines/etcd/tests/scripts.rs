//! Tests of etcd's scripts, with stubs for its programs. The file `/tmp/members` is the member list of the cluster.

use guardian_script_tests::Script;

const POLICY: &str = "etcd";
const DATA: &str = "/var/lib/etcd/data";
const DB: &str = "/var/lib/etcd/data/member/snap/db";
const WAL: &str = "/var/lib/etcd/data/member/wal/0.wal";
const JOINING: &str = "/var/lib/etcd/data.new";
const NO_QUORUM: &str = "/tmp/no-quorum";
const MEMBERS: &str = "/tmp/members";

const ETCD_0: &str = "a0, started, etcd-0, http://etcd-0.etcd:2380, http://etcd-0.etcd:2379, false";
const ETCD_1: &str = "a1, started, etcd-1, http://etcd-1.etcd:2380, http://etcd-1.etcd:2379, false";
const ETCD_10: &str = "a10, started, etcd-10, http://etcd-10.etcd:2380, http://etcd-10.etcd:2379, false";
const LEARNER: &str = "b1, unstarted, , http://etcd-1.etcd:2380, , true";

/// The cluster has a quorum while the file `/tmp/no-quorum` is missing, and the member in this pod runs while `/tmp/down` is. As in
/// etcd, a learner refuses linearizable reads, and a flag is refused if its variable is set.
const ETCDCTL: &str = r#"
    case $* in *--endpoints*) [ -z "${ETCDCTL_ENDPOINTS:-}" ] || { echo 'conflicting environment variable' >&2; exit 1; };; esac
    case ${ETCDCTL_ENDPOINTS:-} in *127.0.0.1*) is_local=yes;; *) is_local=;; esac
    if [ -n "$is_local" ] && [ -e /tmp/down ]; then exit 1; fi
    case $* in
      'snapshot save '*) cp "$ETCD_DATA_DIR/member/snap/db" "$3"; exit;;
      'snapshot restore '*)
        source=$3
        while [ "$1" != --data-dir ]; do shift; done
        if [ -e "$2" ] || [ -e /tmp/restore-fails ]; then exit 1; fi
        put "$2/member/snap/db" "restored: $(cat "$source")"
        put "$2/member/wal/1.wal" restored
        exit;;
      'endpoint status')
        if [ "$GUARDIAN_HOOK" = init ]; then await_server; exit; fi
        if grep -q 'etcd-1.etcd.*true$' /tmp/members; then learner=true; else learner=false; fi
        if [ -e /tmp/no-quorum ]; then errors='etcdserver: no leader'; fi
        echo "127.0.0.1:2379, a1, 3.4.23, 20 kB, false, $learner, 2, 9, 9, ${errors:-}"
        exit;;
    esac
    [ ! -e /tmp/no-quorum ] || exit 1
    if [ -n "$is_local" ] && grep -q "$ETCD_NAME.etcd.*true$" /tmp/members; then exit 1; fi
    case $* in
      'get '*) [ ! -e /tmp/lagging ];;
      *move-leader*) ;;
      'alarm list') [ ! -e /tmp/lagging ] && { [ ! -e /tmp/alarms ] || cat /tmp/alarms; };;
      'member list') cat /tmp/members;;
      'member remove '*) sed -i "\\,^$3\\,,d" /tmp/members;;
      'member add '*)
        if grep -qF "${5#*=}" /tmp/members; then echo 'Peer URLs already exists' >&2; exit 1; fi
        echo "b1, unstarted, , ${5#*=}, , true" >> /tmp/members
        echo "ETCD_INITIAL_CLUSTER=\"etcd-0=http://etcd-0.etcd:2380,$3=${5#*=}\""
        echo 'ETCD_INITIAL_CLUSTER_STATE="existing"';;
      *'member promote '?1) sed -i 's,true$,false,' /tmp/members;;
      *) unexpected;;
    esac"#;

const ETCD: &str = r#"
    record "with the members $ETCD_INITIAL_CLUSTER"
    put "$ETCD_DATA_DIR/member/snap/db" "joined an $ETCD_INITIAL_CLUSTER_STATE cluster"
    put "$ETCD_DATA_DIR/member/wal/1.wal" joined
    serve"#;
const JOINED: &str = "joined an existing cluster";

fn script(policy: &str, name: &str, hook: &str, ordinal: u32) -> Script {
    let pod = format!("etcd-{ordinal}");
    Script::of(policy, name, hook)
        .ordinal(ordinal)
        .folder("/var/lib/etcd")
        .folder("/guardian")
        .env("POD_NAME", &pod)
        .env("ETCD_NAME", &pod)
        .env("ETCD_DATA_DIR", DATA)
        .env("ETCD_INITIAL_ADVERTISE_PEER_URLS", &format!("http://{pod}.etcd:2380"))
        .file(MEMBERS, &[ETCD_0, ETCD_1, ETCD_10].join("\n"))
        .stub("etcdctl", ETCDCTL)
        .stub("etcd", ETCD)
}

fn init(policy: &str, ordinal: u32, volume: &str) -> Script {
    script(policy, "add.sh", "init", ordinal).volume(volume).pods("GUARDIAN_READY_PEERS", &[])
}

/// Adds data whose member list names this host.
fn with_data_of(host: &str, script: Script) -> Script {
    script.file(DB, &format!("keys of http://{host}:2380")).file(WAL, "WAL")
}

fn init_with_data(policy: &str, volume: &str) -> Script {
    with_data_of("etcd-1.etcd", init(policy, 1, volume))
}

fn init_with_foreign_data(ordinal: u32, volume: &str) -> Script {
    with_data_of("original-0.original", init(POLICY, ordinal, volume))
}

#[test]
fn a_member_keeps_its_data_and_its_place() {
    for volume in ["member/exists", "unknown/unknown", "new/exists"] {
        init_with_data(POLICY, volume).run().succeeds().keeps(DATA).keeps(MEMBERS).never_calls("member add");
    }
}

#[test]
fn the_data_of_a_member_that_has_left_is_replaced() {
    let done = init_with_data(POLICY, "left/exists").file(MEMBERS, ETCD_0).run();
    done.succeeds().deletes(WAL).has(DB, JOINED).has(MEMBERS, &[ETCD_0, LEARNER].join("\n"));
}

#[test]
fn a_restored_volume_is_replaced_while_the_cluster_has_a_quorum() {
    init_with_data(POLICY, "copy/exists").run().succeeds().deletes(WAL).has(DB, JOINED);
}

#[test]
fn a_restored_volume_neither_starts_nor_is_deleted_without_a_quorum() {
    let script = init_with_data(POLICY, "copy/exists").file(NO_QUORUM, "");
    script.run().keeps_waiting().keeps(DATA);
    script.each_sleep_takes(60).run().fails().says("guardian adopt -n shop etcd --bootstrapped").keeps(DATA);
}

#[test]
fn the_data_of_a_member_that_has_left_stays_without_a_quorum() {
    init_with_data(POLICY, "left/exists").file(NO_QUORUM, "").run().keeps_waiting().keeps(DATA);
}

#[test]
fn the_other_pods_of_a_copy_keep_the_data_until_a_cluster_exists() {
    init_with_foreign_data(1, "copy/unknown").file(NO_QUORUM, "").run().keeps_waiting().keeps(DATA).creates(JOINING);
}

#[test]
fn a_backend_file_that_cannot_be_read_stops_the_pod() {
    init(POLICY, 1, "copy/unknown").file(WAL, "WAL").run().fails().says("Cannot read").keeps(DATA).keeps(MEMBERS);
}

#[test]
fn no_empty_etcd_starts_on_the_volume_of_a_member() {
    let missing = init(POLICY, 0, "member/exists");
    for script in [missing.clone(), missing.clone().folder(DATA), missing.file(DB, "keys without a WAL")] {
        script.run().fails().says("/var/lib/etcd/data has no write-ahead log").says("delete the PVC").never_calls("etcd");
    }
}

#[test]
fn a_pod_that_is_adopted_while_it_joins_goes_on_joining() {
    init(POLICY, 1, "member/exists").folder(JOINING).run().succeeds().has(DB, JOINED);
    init_with_foreign_data(1, "member/exists").folder(JOINING).run().succeeds().has(DB, JOINED);
}

#[test]
fn a_restored_volume_that_is_adopted_starts_with_its_data() {
    init_with_data(POLICY, "member/exists").folder(JOINING).run().succeeds().keeps(DATA).lacks(JOINING);
}

#[test]
fn an_init_without_network_names_the_ready_pods_that_it_cannot_reach() {
    let script = init_with_data(POLICY, "left/exists").pods("GUARDIAN_READY_PEERS", &[0]).file(NO_QUORUM, "");
    script.each_sleep_takes(60).run().fails().says("These pods are ready: etcd-0.etcd").says("service mesh").keeps(DATA);
}

#[test]
fn a_data_folder_that_is_a_mount_point_is_not_emptied() {
    let script = init_with_data(POLICY, "left/exists").stub("stat", "case $3 in *..) echo 1;; *) echo 2;; esac");
    script.run().fails().says("is the mount point").keeps(DATA).keeps(MEMBERS);
}

#[test]
fn a_member_with_a_separate_wal_folder_starts_but_is_not_replaced() {
    let script = |volume| {
        init(POLICY, 1, volume).env("ETCD_WAL_DIR", "/var/lib/wal").file("/var/lib/wal/0.wal", "WAL").file(DB, "keys").run()
    };
    script("member/exists").succeeds().keeps(DATA);
    script("left/exists").fails().says("ETCD_WAL_DIR is set").keeps(DATA);
}

#[test]
fn the_first_pod_of_a_copy_makes_a_cluster_of_its_own_from_the_data() {
    let done = init_with_foreign_data(0, "copy/unknown").file("/var/lib/etcd/data.own.new/half", "half").run();
    done.succeeds().has(DB, "restored: keys of http://original-0.original:2380").deletes(WAL).keeps(MEMBERS);
    done.lacks("/var/lib/etcd/data.own")
        .lacks("/var/lib/etcd/data.own.new")
        .calls("--initial-cluster etcd-0=http://etcd-0.etcd:2380");
}

#[test]
fn the_first_pod_restores_foreign_data_only_if_no_cluster_exists() {
    init_with_foreign_data(0, "new/new").run().succeeds().has(DB, "restored: keys of http://original-0.original:2380");
    init_with_foreign_data(0, "new/exists").run().succeeds().has(DB, JOINED).never_calls("snapshot restore");
}

/// Since etcd 3.6, only `etcdutl` can restore a snapshot.
#[test]
fn etcdutl_restores_the_data_if_the_image_has_it() {
    let done = init_with_foreign_data(0, "copy/unknown").stub("etcdutl", ETCDCTL).run();
    done.succeeds().calls("etcdutl snapshot restore").never_calls("etcdctl snapshot");
}

#[test]
fn a_failed_restore_leaves_the_data() {
    init_with_foreign_data(0, "copy/unknown").file("/tmp/restore-fails", "").run().fails().keeps(DATA);
}

#[test]
fn a_complete_restore_is_put_in_place_after_an_interruption() {
    let restored = "restored for http://etcd-0.etcd:2380";
    let script = init_with_foreign_data(0, "copy/unknown").file("/var/lib/etcd/data.own/member/snap/db", restored);
    let done = script.file("/var/lib/etcd/data.own/member/wal/1.wal", "restored").run();
    done.succeeds().has(DB, restored).deletes(WAL).never_calls("snapshot restore");
}

#[test]
fn the_other_pods_of_a_copy_delete_the_data_and_join() {
    init_with_foreign_data(1, "copy/unknown").run().succeeds().deletes(WAL).has(DB, JOINED).never_calls("snapshot restore");
}

#[test]
fn the_data_of_another_cluster_stays_while_its_origin_is_unknown() {
    for ordinal in [0, 1] {
        init_with_foreign_data(ordinal, "unknown/unknown").run().fails().says("data of another cluster").keeps(DATA);
    }
}

#[test]
fn the_data_of_a_member_stays_whatever_names_it_contains() {
    init_with_foreign_data(1, "member/exists").run().succeeds().keeps(DATA);
}

#[test]
fn the_data_of_a_learner_that_the_cluster_does_not_list_is_replaced() {
    init_with_data(POLICY, "new/exists").file(MEMBERS, ETCD_0).run().succeeds().deletes(WAL).has(DB, JOINED);
}

#[test]
fn the_data_of_a_member_stays_although_the_peers_do_not_list_it() {
    for volume in ["member/exists", "unknown/unknown"] {
        init_with_data(POLICY, volume).file(MEMBERS, ETCD_0).run().succeeds().keeps(DATA);
    }
}

#[test]
fn the_data_of_a_learner_stays_if_the_member_list_cannot_be_read() {
    init_with_data(POLICY, "new/exists").file(NO_QUORUM, "").run().succeeds().keeps(DATA);
}

#[test]
fn the_first_pod_of_a_new_cluster_lets_etcd_bootstrap() {
    init(POLICY, 0, "new/new").run().succeeds().lacks(DATA).never_calls("etcdctl");
}

#[test]
fn the_first_pod_is_the_one_with_the_first_ordinal() {
    let from_one = |script: Script| script.env("GUARDIAN_FIRST_ORDINAL", "1").file(NO_QUORUM, "").run();
    from_one(init(POLICY, 1, "new/new")).succeeds().lacks(DATA);
    from_one(init(POLICY, 2, "new/new")).keeps_waiting();
    from_one(init_with_foreign_data(1, "copy/unknown")).succeeds().calls("snapshot restore");
}

#[test]
fn the_first_pod_joins_if_another_one_is_ready() {
    init(POLICY, 0, "new/new").pods("GUARDIAN_READY_PEERS", &[1]).run().succeeds().has(DB, JOINED);
}

#[test]
fn the_first_pod_refuses_an_initial_cluster_that_names_other_members() {
    let first = |members| init(POLICY, 0, "new/new").env("ETCD_INITIAL_CLUSTER", members).run();
    first("etcd-0=http://etcd-0.etcd:2380").succeeds();
    for members in ["etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380", "etcd-1=http://etcd-1.etcd:2380"] {
        first(members).fails().says("Set it to etcd-0=http://etcd-0.etcd:2380");
    }
}

#[test]
fn no_other_empty_pod_lets_etcd_bootstrap() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "copy/unknown"), (0, "unknown/unknown")] {
        init(POLICY, ordinal, volume).file(NO_QUORUM, "").run().keeps_waiting().lacks(DATA);
    }
}

#[test]
fn an_empty_pod_fails_while_its_peers_are_unknown() {
    init(POLICY, 0, "unknown/unknown").env("GUARDIAN_PEERS", "").run().fails().says("not known yet").lacks(DATA).keeps(MEMBERS);
}

#[test]
fn a_member_whose_volume_is_lost_is_replaced_by_a_learner() {
    let done = init(POLICY, 1, "new/exists").file("/var/lib/etcd/data.new/half", "half").run();
    done.succeeds().has(MEMBERS, &[ETCD_0, ETCD_10, LEARNER].join("\n")).calls("member add etcd-1 --learner");
    done.has(DB, JOINED).lacks("/var/lib/etcd/data/half").lacks(JOINING);
    done.calls("with the members etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380");
    // The root file system may be read-only.
    done.creates("/guardian/etcd-learner.log");
}

#[test]
fn a_learner_that_crashes_leaves_no_data_directory() {
    let etcd = r#"put "$ETCD_DATA_DIR/member/snap/db" half; echo 'cannot fetch cluster info'; crash"#;
    init(POLICY, 1, "new/exists").stub("etcd", etcd).run().fails().says("cannot fetch cluster info").lacks(DATA);
}

fn as_learner(script: Script) -> Script {
    script.file(MEMBERS, &[ETCD_0, LEARNER].join("\n"))
}

fn rejoin() -> Script {
    script(POLICY, "promote.sh", "rejoin", 1)
}

#[test]
fn a_learner_is_promoted() {
    let done = as_learner(script(POLICY, "promote.sh", "join", 1)).run();
    done.succeeds().calls_in_order(&["member promote b1", "get"]);
}

#[test]
fn a_member_whose_peer_url_was_updated_rejoins() {
    rejoin().file(MEMBERS, &ETCD_1.replace("etcd:2380", "etcd.shop.svc:2380")).run().succeeds();
}

#[test]
fn the_endpoints_of_the_container_do_not_disturb_a_promotion() {
    as_learner(rejoin()).env("ETCDCTL_ENDPOINTS", "http://etcd-client:2379").run().succeeds().calls("member promote b1");
}

#[test]
fn a_member_has_not_rejoined_before_it_has_caught_up_with_a_leader() {
    for obstacle in [NO_QUORUM, "/tmp/lagging", "/tmp/down"] {
        rejoin().file(obstacle, "").each_sleep_takes(30).run().fails().says("not a voting member that has caught up");
    }
}

#[test]
fn the_rejoin_of_the_last_member_with_data_does_not_block_the_repair() {
    let without_quorum = |new: &[u32]| rejoin().file(NO_QUORUM, "").pods("GUARDIAN_NEW_PEERS", new).run();
    without_quorum(&[0, 2]).succeeds();
    without_quorum(&[0]).keeps_waiting();
}

#[test]
fn the_check_of_writes_names_the_cause() {
    let writes = || script(POLICY, "writes.sh", "role", 1);
    writes().run().succeeds();
    writes().file(NO_QUORUM, "").run().fails().says("etcd has no quorum");
    writes().file("/tmp/down", "").run().fails().says("etcd does not answer in etcd-1");
    writes().file("/tmp/lagging", "").run().fails().says("has not committed");
    writes().file("/tmp/alarms", "memberID:1 alarm:NOSPACE").run().fails().says("space quota");
    writes().file("/tmp/alarms", "memberID:1 alarm:CORRUPT").run().fails().says("alarm CORRUPT");
}

#[test]
fn a_member_that_does_not_answer_has_no_value_for_its_leader() {
    let metric = || script(POLICY, "has-leader.sh", "metrics.etcd_has_leader", 1);
    metric().run().prints("1");
    metric().file(NO_QUORUM, "").run().prints("0");
    metric().file("/tmp/down", "").run().fails();
}

#[test]
fn a_voting_member_is_not_promoted() {
    script(POLICY, "promote.sh", "rejoin", 1).run().succeeds().never_calls("member promote");
}

fn leave() -> Script {
    script(POLICY, "remove.sh", "leave", 0).env("GUARDIAN_ABOUT", "etcd-1")
}

#[test]
fn only_the_member_that_leaves_is_removed_after_it_has_handed_over() {
    leave().run().succeeds().has(MEMBERS, &[ETCD_0, ETCD_10].join("\n")).calls_in_order(&["move-leader a0", "member remove"]);
}

#[test]
fn nobody_is_removed_if_the_member_has_left_already() {
    leave().file(MEMBERS, &[ETCD_0, ETCD_10].join("\n")).run().succeeds().keeps(MEMBERS).never_calls("member remove");
}

#[test]
fn leaving_fails_without_a_quorum() {
    leave().file(NO_QUORUM, "").run().fails().keeps(MEMBERS);
}

fn go_on_alone() -> Script {
    with_a_leader(POLICY).file(NO_QUORUM, "")
}

/// The task in the only member with data.
fn with_a_leader(policy: &str) -> Script {
    with_data_of("etcd-1.etcd", script(policy, "go-on-alone.sh", "go-on-alone", 1)).pods("GUARDIAN_NEW_PEERS", &[0, 2])
}

#[test]
fn no_member_goes_on_alone_unless_it_says_that_it_has_no_leader() {
    with_a_leader(POLICY).run().succeeds().keeps(DATA).never_calls("kill 1");
    go_on_alone().file("/tmp/down", "").run().fails().keeps(DATA).never_calls("kill 1");
}

#[test]
fn the_last_member_with_data_becomes_a_cluster_and_keeps_its_old_data_aside() {
    let done = go_on_alone().file("/var/lib/etcd/alone/half", "half").run();
    done.succeeds()
        .has(DB, "restored: keys of http://etcd-1.etcd:2380")
        .calls("--initial-cluster etcd-1=http://etcd-1.etcd:2380");
    done.has("/var/lib/etcd/data.1700000000/member/wal/0.wal", "WAL").lacks("/var/lib/etcd/alone.db").calls("kill 1");
}

#[test]
fn no_member_goes_on_alone_while_another_one_may_have_data() {
    go_on_alone().pods("GUARDIAN_NEW_PEERS", &[0]).run().fails().keeps(DATA).never_calls("kill 1");
    go_on_alone().pods("GUARDIAN_NEW_PEERS", &[]).pods("GUARDIAN_PEERS", &[]).run().fails().keeps(DATA);
    go_on_alone().volume("unknown/unknown").run().fails().keeps(DATA);
}

#[test]
fn the_last_member_keeps_its_data_in_place_if_the_restore_fails() {
    go_on_alone().file("/tmp/restore-fails", "").run().fails().keeps(DATA).never_calls("kill 1");
}

/// Pods keep the `init` of one version while the controller runs the hooks of the other.
mod beside_version_1 {
    use super::{DATA, DB, JOINED, JOINING, LEARNER, MEMBERS, as_learner, init, init_with_data, script};

    const VERSIONS: [&str; 3] = ["etcd@1", "etcd@3", "etcd"];

    #[test]
    fn both_versions_leave_a_learner_that_both_promote() {
        for policy in VERSIONS {
            init(policy, 1, "new/exists")
                .file(MEMBERS, "")
                .run()
                .succeeds()
                .has(MEMBERS, &format!("\n{LEARNER}"))
                .has(DB, JOINED);
            as_learner(script(policy, "promote.sh", "join", 1)).run().succeeds().calls("member promote");
        }
    }

    #[test]
    fn both_versions_finish_an_interrupted_join() {
        for policy in VERSIONS {
            let done = init(policy, 1, "member/exists").file(&format!("{JOINING}/half"), "half").run();
            done.succeeds().has(DB, JOINED).lacks(&format!("{DATA}/half"));
        }
    }

    #[test]
    fn both_versions_start_a_member_beside_what_an_interruption_has_left() {
        for policy in VERSIONS {
            let script = init_with_data(policy, "member/exists").folder(JOINING).file("/var/lib/etcd/data.old/rest", "rest");
            script.run().succeeds().keeps(DATA).keeps(MEMBERS);
        }
    }
}
