//! Tests of MongoDB's scripts. Node.js runs their JavaScript against the replica set of `testing/scripts/stubs/mongosh.js`.

use guardian_script_tests::Script;

const POLICY: &str = "mongodb";
const COLLECTION: &str = "/data/db/collection-0.wt";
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
        .env("MONGO_INITDB_ROOT_USERNAME", "root")
        .env("MONGO_INITDB_ROOT_PASSWORD", "secret")
        .tool("node")
        .file("/tmp/mongosh.js", include_str!("../../../testing/scripts/stubs/mongosh.js"))
        .stub("mongosh", r#"exec node /tmp/mongosh.js "$@""#)
}

/// Adds a replica set of three members, whose primary is mongodb-2.
fn with_replica_set(script: Script) -> Script {
    script.file(MEMBERS, &hosts(&[0, 1, 2])).file(PRIMARY, "mongodb-2").file(USERS, "root")
}

fn init(policy: &str, volume: &str) -> Script {
    with_replica_set(script(policy, "forget.sh", "init")).volume(volume).file(COLLECTION, "documents")
}

fn member(hook: &str) -> Script {
    with_replica_set(script(POLICY, "member.sh", hook))
}

#[test]
fn the_data_of_a_member_that_has_left_or_was_restored_is_deleted_except_for_lost_and_found() {
    for volume in ["left/exists", "copy/exists"] {
        let done = init(POLICY, volume).file("/data/db/journal/log.1", "journal").file("/data/db/lost+found/7", "").run();
        done.succeeds().deletes(COLLECTION).lacks("/data/db/journal").keeps("/data/db/lost+found").has(MEMBERS, &hosts(&[0, 2]));
    }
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

/// Returns a response to `hello` with these BSON elements. The script searches for their names, and ignores the header.
fn hello(hook: &str, elements: &[&[u8]]) -> Script {
    let body = [&[0; 21], elements.concat().as_slice(), b"\x01ok\0\0\0\0\0\0\0\xf0\x3f\0"].concat();
    let response = [&(body.len() as u32 + 4).to_le_bytes(), body.as_slice()].concat();
    Script::of(POLICY, "hello.sh", hook).server("127.0.0.1", 27017, &[response])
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

mod known_faults {
    use super::{COLLECTION, MEMBERS, PRIMARY, hosts, init, script, with_replica_set};

    const POLICY: &str = "mongodb@1";

    /// The data should stay until a primary answers, from which an initial sync can start.
    #[test]
    fn a_restored_volume_is_emptied_before_a_primary_answers() {
        init(POLICY, "copy/exists").file(PRIMARY, "").run().keeps_waiting().deletes(COLLECTION);
    }

    /// The data should stay. The emptied member keeps its vote, and can elect a primary that lacks acknowledged writes.
    #[test]
    fn a_restored_volume_is_emptied_and_keeps_its_vote_if_the_others_are_no_majority() {
        init(POLICY, "copy/exists").pods("GUARDIAN_NEW_PEERS", &[0]).run().succeeds().deletes(COLLECTION).keeps(MEMBERS);
    }

    /// The script should fail, because an empty server must not start with the vote of a member.
    #[test]
    fn an_empty_folder_on_the_volume_of_a_member_starts_with_its_vote() {
        with_replica_set(script(POLICY, "forget.sh", "init")).volume("member/exists").run().succeeds().keeps(MEMBERS);
    }

    /// The members of a replica set that exists should stay.
    #[test]
    fn bootstrap_in_the_primary_of_an_existing_replica_set_removes_all_other_members() {
        let primary = with_replica_set(script(POLICY, "member.sh", "bootstrap")).ordinal(0).file(PRIMARY, "mongodb-0");
        primary.file(MEMBERS, &hosts(&[0, 1])).run().succeeds().has(MEMBERS, &hosts(&[0]));
    }
}
