//! Tests of ZooKeeper's scripts, with a stub for `zkCli.sh`. The file `/tmp/ensemble` is the ensemble's dynamic configuration.

use guardian_script_tests::Script;

const POLICY: &str = "zookeeper";
const DATA: &str = "/data/zookeeper";
const SNAPSHOT: &str = "/data/zookeeper/version-2/snapshot.1";
const CONFIG: &str = "/data/zookeeper/zoo.cfg";
const DYNAMIC: &str = "/data/zookeeper/zoo.cfg.dynamic.1";
const FIRST: &str = "/data/zookeeper/first";
const ENSEMBLE: &str = "/tmp/ensemble";

const SERVING: &str = "Zxid: 0x300000007\nMode: leader\n";
const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests\n";

const ZKCLI: &str = r#"
    [ ! -e /tmp/no-quorum ] || exit 1
    for last; do :; done
    case $* in
      *'reconfig -remove'*) grep -v "^server.$last=" /tmp/ensemble > /tmp/next; mv /tmp/next /tmp/ensemble;;
      *'reconfig -add'*) echo "$last" >> /tmp/ensemble;;
      *config) cat /tmp/ensemble; echo version=1;;
      *) unexpected;;
    esac"#;

/// Returns the lines of a dynamic configuration in which the pods with these ordinals vote.
fn voters(ordinals: &[u32]) -> String {
    let line = |n: &u32| format!("server.{}=zookeeper-{n}.zookeeper:2888:3888:participant;2181", n + 1);
    ordinals.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook).folder("/data").file(ENSEMBLE, &voters(&[0, 1, 2])).stub("zkCli.sh", ZKCLI)
}

/// The `init` hook on an empty volume, while no ensemble answers.
fn init(policy: &str, volume: &str) -> Script {
    script(policy, "configure.sh", "init")
        .volume(volume)
        .pods("GUARDIAN_READY_PEERS", &[])
        .file("/config/zoo.cfg", "tickTime=2000")
        .stub("hostname", "echo '10.0.0.5 '")
        .stub("getent", r#"echo "10.0.0.5        $2""#)
}

fn with_ensemble(script: Script) -> Script {
    script.server("zookeeper-client", 2181, &[""])
}

fn config(list: &str) -> String {
    format!("tickTime=2000\ndynamicConfigFile={list}")
}

/// Adds the data of a voting member.
fn with_data(script: Script) -> Script {
    let script = script.file(SNAPSHOT, "znodes").file("/data/zookeeper/myid", "2");
    script.file(CONFIG, &config(DYNAMIC)).file(DYNAMIC, &voters(&[0, 1, 2]))
}

fn with_data_of_the_original(script: Script) -> Script {
    with_data(script).file(DYNAMIC, &voters(&[0, 1, 2]).replace("zookeeper", "original"))
}

fn as_observer() -> String {
    format!("{}\nserver.2=zookeeper-1.zookeeper:2888:3888:observer;2181", voters(&[0, 2]))
}

#[test]
fn a_member_keeps_its_data_and_its_vote() {
    for volume in ["member/exists", "unknown/unknown"] {
        with_ensemble(with_data(init(POLICY, volume))).run().succeeds().keeps(DATA).keeps(ENSEMBLE).lacks(FIRST);
    }
}

#[test]
fn a_member_that_was_set_up_in_another_way_is_refused_and_kept() {
    for volume in ["member/exists", "unknown/unknown"] {
        let done = with_ensemble(init(POLICY, volume)).file(SNAPSHOT, "znodes").run();
        done.fails().says("was not set up by this script").keeps(DATA).keeps(ENSEMBLE);
    }
}

#[test]
fn the_first_pod_of_a_new_ensemble_is_its_only_voter() {
    let done = init(POLICY, "new/new").ordinal(0).run();
    done.succeeds().has(FIRST, &voters(&[0])).has("/data/zookeeper/myid", "1").has(CONFIG, &config(FIRST));
}

#[test]
fn no_other_empty_pod_founds_an_ensemble() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "unknown/unknown")] {
        init(POLICY, volume).ordinal(ordinal).run().keeps_waiting().lacks(DATA);
    }
}

#[test]
fn the_first_pod_of_a_copy_keeps_the_data_and_drops_the_members_of_the_original() {
    let done = with_data_of_the_original(init(POLICY, "copy/unknown")).ordinal(0).run();
    done.succeeds().keeps(SNAPSHOT).deletes(DYNAMIC).has(FIRST, &voters(&[0])).has(CONFIG, &config(FIRST));
}

#[test]
fn the_other_pods_of_a_copy_delete_the_data_and_join_as_observers() {
    let done = with_ensemble(with_data_of_the_original(init(POLICY, "copy/unknown"))).file(ENSEMBLE, &voters(&[0, 2])).run();
    done.succeeds().deletes(SNAPSHOT).has(FIRST, &as_observer()).never_calls("reconfig");
}

#[test]
fn a_member_whose_volume_is_lost_loses_its_vote_and_starts_as_an_observer() {
    let done = with_ensemble(init(POLICY, "new/exists")).run();
    done.succeeds().has(ENSEMBLE, &voters(&[0, 2])).has(FIRST, &as_observer()).has("/data/zookeeper/myid", "2");
}

#[test]
fn the_data_of_a_member_that_has_left_or_was_restored_is_deleted() {
    for volume in ["left/exists", "copy/exists"] {
        let done = with_ensemble(with_data(init(POLICY, volume))).run();
        done.succeeds().deletes(SNAPSHOT).has(ENSEMBLE, &voters(&[0, 2])).has(CONFIG, &config(FIRST));
    }
}

#[test]
fn no_data_is_deleted_while_the_ensemble_is_silent_or_has_no_quorum() {
    with_data(init(POLICY, "left/exists")).run().keeps_waiting().keeps(DATA);
    with_data(init(POLICY, "copy/exists")).run().keeps_waiting().keeps(DATA);
    with_ensemble(with_data(init(POLICY, "copy/exists"))).file("/tmp/no-quorum", "").run().keeps_waiting().keeps(DATA);
}

#[test]
fn a_restored_volume_says_how_to_start_without_a_quorum() {
    let done = with_data(init(POLICY, "copy/exists")).each_sleep_takes(60).run();
    done.fails().says("guardian adopt -n shop zookeeper --bootstrapped").keeps(DATA);
}

#[test]
fn a_member_whose_dynamic_configuration_cannot_be_read_keeps_its_data_and_its_vote() {
    for volume in ["member/exists", "unknown/unknown"] {
        let member = with_ensemble(with_data(init(POLICY, volume))).file(FIRST, &as_observer());
        let done = member.file(CONFIG, &config("/data/zookeeper/missing")).run();
        done.fails().says("Cannot read the member list").keeps(DATA).keeps(ENSEMBLE);
    }
}

#[test]
fn no_empty_server_starts_on_the_volume_of_a_member() {
    let empty = with_ensemble(init(POLICY, "member/exists"));
    let only_configured =
        empty.clone().file(CONFIG, &config(DYNAMIC)).file(DYNAMIC, &voters(&[0, 1, 2])).file(FIRST, &as_observer());
    for script in [empty, only_configured] {
        script.run().fails().says("/data/zookeeper/version-2 has no snapshot").says("delete the PVC").keeps(ENSEMBLE);
    }
}

#[test]
fn a_pod_that_is_adopted_while_it_joins_goes_on_joining() {
    let script = with_ensemble(init(POLICY, "member/exists")).file(FIRST, &as_observer());
    script.run().succeeds().has(CONFIG, &config(FIRST)).has(FIRST, &as_observer());
    with_data(script).file(DYNAMIC, &voters(&[0, 2])).run().succeeds().deletes(SNAPSHOT).has(CONFIG, &config(FIRST));
}

#[test]
fn the_first_pod_is_the_one_with_the_first_ordinal() {
    let from_one = |ordinal| init(POLICY, "new/new").ordinal(ordinal).env("GUARDIAN_FIRST_ORDINAL", "1").run();
    from_one(1).succeeds().has(FIRST, &voters(&[1]));
    from_one(2).keeps_waiting().lacks(DATA);
}

#[test]
fn the_first_pod_founds_no_ensemble_beside_a_ready_pod_that_it_cannot_reach() {
    let done = init(POLICY, "new/new").ordinal(0).pods("GUARDIAN_READY_PEERS", &[1]).each_sleep_takes(60).run();
    done.fails().says("These pods are ready: zookeeper-1.zookeeper").says("service mesh").lacks(DATA);
}

#[test]
fn the_first_pod_of_a_copy_founds_no_ensemble_without_data() {
    init(POLICY, "copy/unknown").ordinal(0).run().fails().says("has no data").lacks(DATA);
}

#[test]
fn the_ensemble_of_another_stateful_set_is_not_changed_or_joined() {
    let other = voters(&[0, 1, 2]).replace("zookeeper", "original");
    let done = with_ensemble(with_data(init(POLICY, "left/exists"))).file(ENSEMBLE, &other).run();
    done.fails().says("with.clientService").keeps(DATA).keeps(ENSEMBLE);
}

#[test]
fn data_is_not_replaced_while_old_transaction_logs_are_in_another_folder() {
    let script = with_ensemble(with_data(init(POLICY, "left/exists"))).file("/config/zoo.cfg", "dataLogDir=/var/lib/logs");
    script.run().succeeds().deletes(SNAPSHOT);
    script.file("/var/lib/logs/version-2/log.1", "old").run().fails().says("dataLogDir").keeps(DATA).keeps(ENSEMBLE);
}

#[test]
fn a_member_without_dns_stops_with_a_message() {
    let done = with_data(init(POLICY, "member/exists")).stub("getent", "exit 2").each_sleep_takes(60).run();
    done.fails().says("does not resolve to an address of this pod").keeps(DATA);
}

#[test]
fn a_pod_with_several_addresses_waits_until_dns_has_one_of_them() {
    let script = with_data(init(POLICY, "member/exists")).stub("hostname", "echo 'fd00::5 10.0.0.5 '");
    script.run().succeeds();
    // This is the address of the previous pod.
    script.stub("getent", "echo '10.0.0.50       zookeeper-1.zookeeper'").run().keeps_waiting();
}

fn vote(hook: &str, own_server: &str) -> Script {
    vote_of(POLICY, hook, own_server)
}

fn vote_of(policy: &str, hook: &str, own_server: &str) -> Script {
    let script = with_ensemble(with_data(script(policy, "vote.sh", hook)));
    script.file(ENSEMBLE, &voters(&[0, 2])).server("127.0.0.1", 2181, &[own_server])
}

#[test]
fn an_observer_that_serves_gets_its_vote() {
    vote("join", SERVING).run().succeeds().has(ENSEMBLE, &voters(&[0, 2, 1])).sends(b"srvr\n");
}

#[test]
fn an_observer_gets_no_vote_before_it_has_the_data() {
    vote("join", NOT_SERVING).run().keeps_waiting().keeps(ENSEMBLE);
}

#[test]
fn a_voter_rejoins_without_a_reconfiguration() {
    vote("rejoin", SERVING).run().succeeds().never_calls("zkCli.sh");
}

#[test]
fn a_voter_has_not_rejoined_before_it_follows_a_leader() {
    for answer in [NOT_SERVING, "", "Mode: read-only\n", "Mode: observer\n"] {
        vote("rejoin", answer).each_sleep_takes(30).run().fails().says("not a voting member that has synchronized");
    }
}

#[test]
fn the_rejoin_of_the_last_member_with_data_does_not_block_the_repair() {
    vote("rejoin", NOT_SERVING).pods("GUARDIAN_NEW_PEERS", &[0, 2]).run().succeeds();
    vote("rejoin", NOT_SERVING).pods("GUARDIAN_NEW_PEERS", &[0]).run().keeps_waiting();
}

/// The answer to a request for a session, with the timeout that the server grants.
fn session(timeout: u32) -> Vec<u8> {
    [36, 0, timeout, 0, 7, 16, 0, 0, 0, 0].into_iter().flat_map(u32::to_be_bytes).collect()
}

#[test]
fn the_check_of_writes_opens_a_session_and_closes_it() {
    let done = script(POLICY, "writes.sh", "role").server("127.0.0.1", 2181, &[SERVING.into(), session(10_000)]).run();
    let requests = [44, 0, 0, 0, 10_000, 0, 0, 16, 0, 0, 0, 0, 8, 1, -11];
    done.succeeds().sends(&requests.into_iter().flat_map(i32::to_be_bytes).collect::<Vec<_>>());
}

#[test]
fn the_check_of_writes_names_the_cause() {
    let writes = script(POLICY, "writes.sh", "role");
    writes.run().fails().says("ZooKeeper does not answer in zookeeper-1");
    for status in [NOT_SERVING, "Mode: read-only\n"] {
        writes.clone().server("127.0.0.1", 2181, &[status]).run().fails().says("ZooKeeper has no quorum");
    }
    for answer in [session(0), Vec::new()] {
        writes.clone().server("127.0.0.1", 2181, &[SERVING.into(), answer]).run().fails().says("has not committed a new session");
    }
}

#[test]
fn a_server_that_does_not_answer_has_no_value_for_serving() {
    let metric = script(POLICY, "serves.sh", "metrics.zookeeper_serves");
    metric.run().fails();
    metric.clone().server("127.0.0.1", 2181, &[SERVING]).run().prints("1");
    metric.server("127.0.0.1", 2181, &[NOT_SERVING]).run().prints("0");
}

fn leave() -> Script {
    script(POLICY, "remove.sh", "leave").env("GUARDIAN_ABOUT", "zookeeper-2").server("127.0.0.1", 2181, &[""])
}

#[test]
fn only_the_member_that_leaves_is_removed() {
    leave().run().succeeds().has(ENSEMBLE, &voters(&[0, 1]));
}

#[test]
fn nobody_is_removed_if_the_member_has_left_already() {
    leave().file(ENSEMBLE, &voters(&[0, 1])).run().succeeds().never_calls("reconfig");
}

#[test]
fn leaving_waits_for_a_quorum() {
    leave().file("/tmp/no-quorum", "").run().keeps_waiting().keeps(ENSEMBLE);
}

const PROPOSED: &str = "/data/zookeeper/zoo.cfg.dynamic.next";

fn go_on_alone(own_server: &str) -> Script {
    let script = with_data(script(POLICY, "go-on-alone.sh", "go-on-alone")).file(PROPOSED, &voters(&[0, 1]));
    script.pods("GUARDIAN_NEW_PEERS", &[0, 2]).server("127.0.0.1", 2181, &[own_server])
}

#[test]
fn the_last_member_with_data_becomes_the_only_voter() {
    let done = go_on_alone(NOT_SERVING).run();
    done.succeeds().has(FIRST, &voters(&[1])).has(CONFIG, &config(FIRST)).deletes(PROPOSED).keeps(SNAPSHOT).calls("kill 1");
}

#[test]
fn no_member_goes_on_alone_while_it_has_a_quorum() {
    go_on_alone(SERVING).run().succeeds().keeps(DATA).lacks(FIRST).never_calls("kill 1");
}

#[test]
fn no_member_goes_on_alone_because_its_server_is_silent() {
    go_on_alone("").run().fails().keeps(DATA).lacks(FIRST).never_calls("kill 1");
}

#[test]
fn no_member_goes_on_alone_while_another_one_may_have_data() {
    let script = || go_on_alone(NOT_SERVING);
    script().pods("GUARDIAN_NEW_PEERS", &[0]).run().fails().keeps(DATA).lacks(FIRST).never_calls("kill 1");
    script().pods("GUARDIAN_NEW_PEERS", &[]).pods("GUARDIAN_PEERS", &[]).run().fails().keeps(DATA);
    script().volume("unknown/unknown").run().fails().keeps(DATA);
}

#[test]
fn the_role_of_the_leader_has_its_epoch() {
    let role = |answer| script(POLICY, "role.sh", "role").server("127.0.0.1", 2181, &[answer]).run();
    role(SERVING).prints("leader 3");
    role("Zxid: 0x300000007\nMode: follower\n").prints("follower");
    role(NOT_SERVING).fails();
}

/// Pods keep the `init` of one version while the controller runs the hooks of the other.
mod beside_version_1 {
    use super::{CONFIG, DATA, ENSEMBLE, FIRST, SERVING, as_observer, config, init, vote_of, voters, with_data, with_ensemble};

    const VERSIONS: [&str; 3] = ["zookeeper@1", "zookeeper@2", "zookeeper"];

    #[test]
    fn both_versions_configure_an_observer_that_both_give_a_vote() {
        for policy in VERSIONS {
            with_ensemble(init(policy, "new/exists")).run().succeeds().has(FIRST, &as_observer()).has(CONFIG, &config(FIRST));
            for hook in ["join", "rejoin"] {
                let observer = vote_of(policy, hook, SERVING).file(FIRST, &as_observer()).file(CONFIG, &config(FIRST));
                observer.run().succeeds().has(ENSEMBLE, &voters(&[0, 2, 1]));
            }
        }
    }

    #[test]
    fn both_versions_start_a_member_that_has_gone_on_alone() {
        for policy in VERSIONS {
            let alone = with_data(init(policy, "member/exists")).file(FIRST, &voters(&[1])).file(CONFIG, &config(FIRST));
            alone.run().succeeds().keeps(DATA);
        }
    }
}
