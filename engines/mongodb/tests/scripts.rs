//! Tests of MongoDB's scripts. Node.js runs their JavaScript against the replica set of `crates/testing/scripts/stubs/mongosh.js`.

use guardian_script_tests::Script;

const POLICY: &str = "mongodb";
const COLLECTION: &str = "/data/db/collection-0.wt";
const STORAGE_ENGINE: &str = "/data/db/WiredTiger";
const MEMBERS: &str = "/tmp/members";
const PRIMARY: &str = "/tmp/primary";
const USERS: &str = "/tmp/users";

fn hosts(ordinals: &[u32]) -> String {
    ordinals.iter().map(|n| format!("mongodb-{n}.mongodb.shop.svc:27017")).collect::<Vec<_>>().join("\n")
}

/// A script in mongodb-1, before the replica set exists.
fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook)
        .folder("/data/db")
        .folder("/guardian")
        .env("MONGO_INITDB_ROOT_USERNAME", "root")
        .env("MONGO_INITDB_ROOT_PASSWORD", "secret")
        .tool("node")
        .file("/tmp/mongosh.js", include_str!("../../../crates/testing/scripts/stubs/mongosh.js"))
        .stub("mongosh", r#"exec node /tmp/mongosh.js "$@""#)
}

/// Adds a replica set of three members, whose primary is mongodb-2.
fn with_replica_set(script: Script) -> Script {
    script.file(MEMBERS, &hosts(&[0, 1, 2])).file(PRIMARY, "mongodb-2").file(USERS, "root")
}

fn empty_init(policy: &str, volume: &str) -> Script {
    with_replica_set(script(policy, "forget.sh", "init")).volume(volume)
}

fn init(policy: &str, volume: &str) -> Script {
    empty_init(policy, volume).file(COLLECTION, "documents").file(STORAGE_ENGINE, "WiredTiger")
}

fn member(hook: &str) -> Script {
    with_replica_set(script(POLICY, "member.sh", hook))
}

#[test]
fn the_data_of_a_member_that_has_left_or_was_restored_is_deleted_except_for_lost_and_found() {
    for volume in ["left/exists", "copy/exists"] {
        let done = init(POLICY, volume).file("/data/db/journal/log.1", "journal").file("/data/db/lost+found/7", "").run();
        done.succeeds().deletes(COLLECTION).deletes(STORAGE_ENGINE).lacks("/data/db/journal");
        done.keeps("/data/db/lost+found").has(MEMBERS, &hosts(&[0, 2]));
    }
}

#[test]
fn outdated_data_stays_until_a_primary_answers() {
    for volume in ["left/exists", "copy/exists"] {
        let script = init(POLICY, volume).file(PRIMARY, "").each_sleep_takes(50);
        for script in [script.clone(), script.pods("GUARDIAN_NEW_PEERS", &[0])] {
            let done = script.run();
            done.fails().says("has no primary").says("guardian adopt -n shop mongodb --bootstrapped");
            done.keeps("/data/db").keeps(MEMBERS);
        }
    }
}

#[test]
fn outdated_data_stays_if_the_primary_rejects_the_password() {
    let done = init(POLICY, "copy/exists").env("MONGO_INITDB_ROOT_PASSWORD", "outdated").run();
    done.fails().says("rejects the user root").keeps("/data/db").keeps(MEMBERS).never_calls("outdated");
}

#[test]
fn the_data_of_a_former_member_stays_if_no_other_pod_has_any() {
    init(POLICY, "left/new").run().fails().says("may be the last copy").keeps("/data/db");
}

#[test]
fn an_init_without_network_names_the_cause_and_keeps_the_data() {
    let done = init(POLICY, "copy/exists").file("/tmp/down", "mongodb-0\nmongodb-2").each_sleep_takes(50).run();
    done.fails().says("let init containers connect").keeps("/data/db");
}

#[test]
fn no_empty_server_starts_on_the_volume_of_a_member() {
    empty_init(POLICY, "member/exists").run().fails().says("/data/db has no database").says("dataFolder").keeps(MEMBERS);
    let elsewhere = empty_init(POLICY, "member/exists").env("DATA_FOLDER", "/data/other");
    elsewhere.file("/data/other/WiredTiger", "WiredTiger").run().succeeds();
}

#[test]
fn an_empty_server_with_an_unknown_history_starts_only_without_a_vote() {
    empty_init(POLICY, "unknown/unknown").run().succeeds().has(MEMBERS, &hosts(&[0, 2]));
    empty_init(POLICY, "unknown/unknown").file(PRIMARY, "").run().keeps_waiting();
    empty_init(POLICY, "unknown/unknown").env("GUARDIAN_PEERS", "").run().fails().says("controller");
}

#[test]
fn the_pods_of_a_new_replica_set_start_without_asking_each_other() {
    empty_init(POLICY, "new/new").run().succeeds().never_calls("mongosh");
}

#[test]
fn a_member_keeps_its_data_and_its_vote() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown", "new/new"] {
        init(POLICY, volume).run().succeeds().keeps(COLLECTION).keeps(MEMBERS);
    }
}

#[test]
fn a_member_with_a_new_volume_loses_its_vote_but_not_what_it_has_copied() {
    let done = init(POLICY, "new/exists").file(MEMBERS, &hosts(&[0, 1, 2, 10])).run();
    done.succeeds().has(MEMBERS, &hosts(&[0, 2, 10])).keeps(COLLECTION);
    empty_init(POLICY, "new/exists").run().succeeds().has(MEMBERS, &hosts(&[0, 2]));
}

#[test]
fn a_pod_that_is_no_member_causes_no_reconfiguration() {
    init(POLICY, "new/exists").file(MEMBERS, &hosts(&[0, 2])).run().succeeds().never_calls("replSetReconfig");
}

#[test]
fn a_member_is_not_removed_if_the_others_with_data_are_no_majority() {
    init(POLICY, "new/exists").pods("GUARDIAN_NEW_PEERS", &[0]).run().succeeds().keeps(MEMBERS);
}

#[test]
fn a_member_with_a_new_volume_waits_for_a_primary() {
    init(POLICY, "new/exists").file(PRIMARY, "").run().keeps_waiting().keeps(MEMBERS);
}

#[test]
fn bootstrap_initiates_the_replica_set_under_the_dns_name_and_creates_the_user() {
    let done = script(POLICY, "member.sh", "bootstrap").ordinal(0).run();
    done.succeeds().has(MEMBERS, &hosts(&[0])).has(PRIMARY, "mongodb-0").has(USERS, "root");
}

#[test]
fn a_repeated_bootstrap_neither_initiates_nor_creates_the_user_again() {
    let done = member("bootstrap").file(MEMBERS, &hosts(&[1])).file(PRIMARY, "mongodb-1").run();
    done.succeeds().keeps(MEMBERS).keeps(USERS).never_calls("replSetInitiate");
}

#[test]
fn bootstrap_keeps_the_members_of_an_existing_replica_set() {
    member("bootstrap").ordinal(2).run().succeeds().keeps(MEMBERS);
    member("bootstrap").ordinal(0).run().succeeds().keeps(MEMBERS);
}

#[test]
fn bootstrap_initiates_no_second_replica_set() {
    let done = member("bootstrap").file(MEMBERS, &hosts(&[0, 2])).run();
    done.succeeds().never_calls("replSetInitiate").has(MEMBERS, &hosts(&[0, 2, 1]));
}

#[test]
fn a_waiting_hook_keeps_one_client_for_each_host() {
    member("rejoin").file(PRIMARY, "").run().keeps_waiting().says("elect a primary").never_calls("another client");
    init(POLICY, "new/exists").file(PRIMARY, "").run().keeps_waiting().never_calls("another client");
}

#[test]
fn the_password_can_be_in_a_file() {
    let script =
        member("rejoin").env("MONGO_INITDB_ROOT_PASSWORD", "").env("MONGO_INITDB_ROOT_PASSWORD_FILE", "/config/password");
    script.clone().file("/config/password", "secret").run().succeeds().never_calls("secret");
    script.file("/config/password", "outdated").run().fails().says("rejects the user root");
}

#[test]
fn mongosh_writes_to_the_volume_of_the_guardian_and_leaves_nothing_behind() {
    let script = member("rejoin").stub("mongosh", r#"record "home $HOME"; touch "$HOME/log"; ln -s "$HOME/log" /tmp/log"#);
    script.run().succeeds().calls("home /guardian/mongosh.").lacks("/tmp/log");
}

#[test]
fn a_joining_pod_initiates_no_replica_set_although_it_finds_no_primary() {
    for hook in ["join", "rejoin"] {
        script(POLICY, "member.sh", hook).run().keeps_waiting().lacks(MEMBERS).lacks(USERS);
    }
}

#[test]
fn a_joining_pod_is_added() {
    member("join").file(MEMBERS, &hosts(&[0, 2])).run().succeeds().has(MEMBERS, &hosts(&[0, 2, 1]));
}

#[test]
fn a_member_is_not_added_twice() {
    member("rejoin").run().succeeds().keeps(MEMBERS).never_calls("replSetReconfig");
}

#[test]
fn a_member_has_not_rejoined_while_it_lacks_the_last_write() {
    member("rejoin").file("/tmp/lagging", "").run().keeps_waiting();
}

#[test]
fn a_member_of_an_idle_replica_set_has_not_rejoined_while_it_does_not_replicate() {
    member("rejoin").file("/tmp/cut-off", "").run().keeps_waiting().says("catch up");
}

/// The `init` of one version runs in the pod, and the controller runs the `join` of the other.
#[test]
fn each_version_adds_the_member_that_the_other_has_removed() {
    for (in_pod, in_controller) in [("mongodb@1", POLICY), (POLICY, "mongodb@1")] {
        let remaining = hosts(&[0, 2]);
        init(in_pod, "copy/exists").run().succeeds().deletes("/data/db").has(MEMBERS, &remaining);
        let join = with_replica_set(script(in_controller, "member.sh", "join")).file(MEMBERS, &remaining);
        join.run().succeeds().has(MEMBERS, &hosts(&[0, 2, 1]));
    }
}

#[test]
fn only_the_member_that_leaves_is_removed() {
    let done = member("leave").ordinal(0).env("GUARDIAN_ABOUT", "mongodb-1").file(MEMBERS, &hosts(&[0, 1, 2, 10])).run();
    done.succeeds().has(MEMBERS, &hosts(&[0, 2, 10])).keeps(PRIMARY);
}

#[test]
fn a_primary_steps_down_before_it_is_removed() {
    member("leave").env("GUARDIAN_ABOUT", "mongodb-2").run().succeeds().has(PRIMARY, "mongodb-0").has(MEMBERS, &hosts(&[0, 1]));
}

#[test]
fn nobody_is_removed_if_the_member_has_left_already() {
    member("leave").env("GUARDIAN_ABOUT", "mongodb-3").run().succeeds().keeps(MEMBERS);
}

#[test]
fn only_the_primary_steps_down_in_a_switchover() {
    member("switchover").ordinal(2).run().succeeds().has(PRIMARY, "mongodb-0");
    member("switchover").run().succeeds().keeps(PRIMARY);
}

#[test]
fn a_primary_waits_a_limited_time_for_fresh_heartbeats_in_each_member_before_it_steps_down() {
    for script in [member("switchover").ordinal(2), member("leave").env("GUARDIAN_ABOUT", "mongodb-2")] {
        for pod in ["mongodb-0", "mongodb-2"] {
            let fresh = format!("{pod} has fresh heartbeats");
            let outdated =
                |count| script.clone().file("/tmp/old-heartbeats", &format!("{pod}\n{count}")).each_sleep_takes(3).run();
            outdated(4).succeeds().calls_in_order(&[&fresh, "replSetStepDown"]);
            outdated(1000).succeeds().never_calls(&fresh).has(PRIMARY, "mongodb-0");
        }
    }
}

#[test]
fn a_switchover_does_not_wait_for_a_member_that_is_down() {
    member("switchover").ordinal(2).file("/tmp/down", "mongodb-1").run().succeeds().never_calls("sleep 0.5");
}

#[test]
fn a_switchover_fails_if_the_same_member_is_elected_again() {
    member("switchover").file(MEMBERS, &hosts(&[1])).file(PRIMARY, "mongodb-1").run().fails().says("elected again");
}

/// Returns a response to `hello` with these BSON elements. The scripts search for their names, and ignore the header.
fn response(elements: &[&[u8]]) -> Vec<u8> {
    let body = [&[0; 21], elements.concat().as_slice(), b"\x01ok\0\0\0\0\0\0\0\xf0\x3f\0"].concat();
    [&(body.len() as u32 + 4).to_le_bytes(), body.as_slice()].concat()
}

fn hello(hook: &str, elements: &[&[u8]]) -> Script {
    Script::of(POLICY, "hello.sh", hook).server("127.0.0.1", 27017, &[response(elements)])
}

#[test]
fn a_truncated_response_gives_no_role() {
    let mut answer = response(&[b"\x08isWritablePrimary\0\0", b"\x08secondary\0\x01"]);
    answer.truncate(40);
    Script::of(POLICY, "hello.sh", "role").server("127.0.0.1", 27017, &[answer]).run().fails().says("does not answer");
}

const SET_NAME: &[u8] = b"\x02setName\0\x04\0\0\0rs0\0";
const KNOWS_PRIMARY: &[u8] = b"\x02primary\0\x02\0\0\0a\0";
const IS_PRIMARY: &[u8] = b"\x08isWritablePrimary\0\x01";

/// The check for writes in a server whose last write with a majority is so many seconds old.
fn writes(age: i64, elements: &[&[u8]]) -> Script {
    let (now, then) = (1_700_000_000_000_i64, 1_700_000_000_000 - age * 1000);
    let dates = [b"\x09majorityWriteDate\0".as_slice(), &then.to_le_bytes(), b"\x09localTime\0", &now.to_le_bytes()].concat();
    Script::of(POLICY, "writes.sh", "writes").server("127.0.0.1", 27017, &[response(&[&elements.concat(), &dates])])
}

#[test]
fn only_a_primary_whose_writes_reach_a_majority_accepts_writes() {
    writes(20, &[SET_NAME, KNOWS_PRIMARY, IS_PRIMARY]).run().succeeds();
    writes(26, &[SET_NAME, KNOWS_PRIMARY, IS_PRIMARY]).run().fails().says("No write has reached a majority");
    writes(0, &[SET_NAME, KNOWS_PRIMARY]).run().fails().says("is not the primary");
    writes(0, &[SET_NAME]).run().fails().says("knows no primary");
    writes(0, &[]).run().fails().says("no member of a replica set");
    Script::of(POLICY, "writes.sh", "writes").run().fails().says("does not answer");
}

#[test]
fn the_role_of_the_primary_has_its_election_term() {
    let election = b"\x07electionId\0\x7f\xff\xff\xff\0\0\0\0\0\0\x01\x02";
    hello("role", &[b"\x08isWritablePrimary\0\x01", b"\x08secondary\0\0", election]).run().prints("primary 258");
    hello("role", &[b"\x08isWritablePrimary\0\0", b"\x08secondary\0\x01"]).run().prints("secondary");
    hello("role", &[b"\x08isWritablePrimary\0\0", b"\x08secondary\0\0"]).run().prints("other");
}

#[test]
fn the_metric_is_the_time_of_the_last_write_in_seconds() {
    let date = 1_700_000_000_123_i64.to_le_bytes();
    hello("metrics.mongodb_last_write_timestamp_seconds", &[b"\x09lastWriteDate\0", &date]).run().prints("1700000000");
}
