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
    with_data(init(POLICY, "copy/exists")).run().keeps(DATA);
    with_ensemble(with_data(init(POLICY, "copy/exists"))).file("/tmp/no-quorum", "").run().keeps_waiting().keeps(DATA);
}

#[test]
fn a_pod_with_several_addresses_waits_until_dns_has_one_of_them() {
    let script = with_data(init(POLICY, "member/exists")).stub("hostname", "echo 'fd00::5 10.0.0.5 '");
    script.run().succeeds();
    // This is the address of the previous pod.
    script.stub("getent", "echo '10.0.0.50       zookeeper-1.zookeeper'").run().keeps_waiting();
}

fn vote(hook: &str, own_server: &str) -> Script {
    with_data(script(POLICY, "vote.sh", hook)).file(ENSEMBLE, &voters(&[0, 2])).server("127.0.0.1", 2181, &[own_server])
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
    vote("rejoin", NOT_SERVING).run().succeeds().never_calls("zkCli.sh");
}

fn leave() -> Script {
    script(POLICY, "remove.sh", "leave").env("GUARDIAN_ABOUT", "zookeeper-2")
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

mod known_faults {
    use super::{CONFIG, DATA, ENSEMBLE, FIRST, SNAPSHOT, as_observer, config, init, voters, with_data, with_ensemble};

    const POLICY: &str = "zookeeper@1";

    /// The script should fail, because a list that cannot be read does not show that the member has no vote.
    #[test]
    fn a_member_loses_its_data_and_its_vote_if_its_dynamic_configuration_cannot_be_read() {
        let member = with_ensemble(with_data(init(POLICY, "member/exists"))).file(FIRST, &as_observer());
        let done = member.file(CONFIG, &config("/data/zookeeper/missing")).run();
        done.succeeds().deletes(SNAPSHOT).has(ENSEMBLE, &voters(&[0, 2]));
    }

    /// The pod should wait for the ensemble. With its old transaction log, it can elect a leader that lacks acknowledged writes.
    #[test]
    fn a_restored_volume_starts_with_its_vote_if_the_ensemble_does_not_answer() {
        with_data(init(POLICY, "copy/exists")).run().succeeds().keeps(DATA).keeps(ENSEMBLE);
    }
}
