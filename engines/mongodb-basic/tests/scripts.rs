//! Tests of the basic policy for MongoDB.

#![expect(clippy::expect_used, reason = "a test ends where its fixture is wrong")]

use guardian_script_tests::Script;

use crate::server::with_server;

fn element(kind: u8, name: &str, value: &[u8]) -> Vec<u8> {
    [&[kind], name.as_bytes(), &[0], value].concat()
}

fn text(name: &str, value: &str) -> Vec<u8> {
    element(2, name, &[&[1, 0, 0, 0], value.as_bytes(), &[0]].concat())
}

/// A response to `hello` with these elements. The scripts read neither its header nor the lengths within it.
fn hello(is_primary: bool, elements: &[Vec<u8>]) -> Vec<u8> {
    let body = [element(8, "isWritablePrimary", &[is_primary.into()]), elements.concat(), vec![0]].concat();
    [u32::try_from(body.len() + 4).expect("a short response").to_le_bytes().to_vec(), body].concat()
}

/// A member whose last write was in this second.
fn member(is_primary: bool, second: u64) -> Vec<u8> {
    let elements = [
        text("setName", "rs0"),
        text("primary", "first:27017"),
        element(8, "secondary", &[(!is_primary).into()]),
        element(7, "electionId", &[127, 255, 255, 255, 0, 0, 0, 0, 0, 0, 1, 2]),
        element(0x11, "ts", &(second << 32).to_le_bytes()),
    ];
    hello(is_primary, &elements)
}

fn script(name: &str, hook: &str, answers: &[Vec<u8>]) -> Script {
    let script =
        Script::of("mongodb-basic", name, hook).file("/etc/mongod.conf", "net:\n  tls:\n    mode: disabled\n  port: 27117");
    with_server(script, "mongod", &["-f", "/etc/mongod.conf"]).server("127.0.0.1", 27117, answers)
}

#[test]
fn the_role_has_the_term_and_a_standalone_server_is_a_primary() {
    script("role.sh", "role", &[member(true, 1)]).run().prints("primary 258");
    script("role.sh", "role", &[member(false, 1)]).run().prints("secondary");
    script("role.sh", "role", &[hello(true, &[])]).run().prints("primary");
    script("role.sh", "role", &[hello(false, &[element(8, "isreplicaset", &[1])])]).run().prints("other");
}

#[test]
fn the_temporary_server_of_a_first_start_is_no_primary() {
    with_server(script("role.sh", "role", &[hello(true, &[])]), "mongod", &["--port", "27117", "--fork"]).run().prints("other");
}

#[test]
fn a_flag_wins_over_the_file() {
    let script = with_server(script("role.sh", "role", &[]), "mongod", &["--port=27217", "--config", "/etc/mongod.conf"]);
    script.server("127.0.0.1", 27217, &[member(false, 1)]).run().prints("secondary");
}

#[test]
fn rejoin_waits_for_the_writes_of_the_primary() {
    let rejoin = |own: &[Vec<u8>], primary: &[Vec<u8>]| script("caught-up.sh", "rejoin", own).server("first", 27017, primary);
    rejoin(&[member(false, 99)], &[member(true, 100)]).run().keeps_waiting().says("catch up");
    rejoin(&[member(false, 99), member(false, 100)], &[member(true, 100), member(true, 102)]).run().succeeds();
    rejoin(&[member(false, 99), member(false, 100)], &[member(true, 100), member(true, 200)]).run().keeps_waiting();
    rejoin(&[member(false, 100)], &[member(false, 100)]).run().keeps_waiting().says("a primary that answers");
}

#[test]
fn rejoin_does_not_take_the_temporary_server_of_a_first_start_for_the_member() {
    let standalone = script("caught-up.sh", "rejoin", &[hello(true, &[])]);
    standalone.run().succeeds();
    with_server(standalone, "mongod", &["--port", "27117", "--fork"]).run().keeps_waiting().says("first start");
}

#[test]
fn only_a_primary_with_secondaries_steps_down() {
    let switchover = |answers: &[Vec<u8>]| {
        let script = script("step-down.sh", "switchover", answers).stub("mongosh", r#"[ "$LOGIN_PASSWORD" = secret ]"#);
        script.env("MONGODB_ROOT_PASSWORD_FILE", "/run/password").file("/run/password", "secret")
    };
    switchover(&[member(true, 1), member(false, 1)]).run().succeeds().calls("mongosh").never_calls("secret");
    switchover(&[member(true, 1)]).file("/run/password", "outdated").run().fails().says("has not stepped down");
    switchover(&[member(true, 1)]).env("GUARDIAN_REPLICAS", "1").run().succeeds().never_calls("mongosh");
    switchover(&[member(false, 1)]).run().succeeds().never_calls("mongosh");
}

#[test]
fn a_primary_waits_for_fresh_heartbeats_before_it_steps_down() {
    let script = script("step-down.sh", "switchover", &[member(true, 1), member(false, 1)])
        .tool("node")
        .file("/tmp/mongosh.js", include_str!("../../../crates/testing/scripts/stubs/mongosh.js"))
        .stub("mongosh", r#"exec node /tmp/mongosh.js "$@""#)
        .file("/tmp/members", "mongodb-basic-0:27017\nmongodb-basic-1:27017")
        .file("/tmp/primary", "mongodb-basic-1")
        .file("/tmp/old-heartbeats", "mongodb-basic-0\n4");
    script.run().succeeds().calls_in_order(&["mongodb-basic-0 has fresh heartbeats", "replSetStepDown"]);
}

#[test]
fn the_write_check_needs_a_majority_unless_there_is_an_arbiter() {
    let date = |name, milliseconds: u64| element(9, name, &milliseconds.to_le_bytes());
    let stuck = [text("setName", "rs0"), text("primary", "a:1"), date("localTime", 60_000), date("majorityWriteDate", 30_000)];
    script("writes.sh", "writes", &[hello(true, &stuck)]).run().fails().says("reached a majority");
    script("writes.sh", "writes", &[hello(true, &[stuck.concat(), element(4, "arbiters", &[0])])]).run().succeeds();
}

#[test]
fn the_server_does_not_start_empty_beside_its_old_data() {
    let in_folder = |folder| {
        let pod = Script::of("mongodb-basic", "check-data.sh", "init")
            .file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw");
        pod.file("/data/old/WiredTiger", "x").file("/data/old/_mdb_catalog.wt", "x").env("GUARDIAN_FOLDER", folder).run()
    };
    in_folder("/data/new").fails().says("would start empty").keeps("/data");
    in_folder("/data/old").succeeds();
    in_folder("").succeeds();
}

#[test]
fn the_server_does_not_start_on_a_volume_whose_files_are_half_swapped() {
    let pod =
        Script::of("mongodb-basic", "check-data.sh", "init").file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw\n");
    pod.file("/data/.guardian-exchange/half-swapped", "").run().fails().says("guardian status").keeps("/data");
}

/// A server of this release. `document` has the fields of featureCompatibilityVersion, as pairs of a name and a value.
fn inspect(release: &str, document: &str) -> Script {
    script("inspect.sh", "inspect", &[member(true, 1)])
        .tool("sha256sum")
        .stub("timeout", r#"shift; exec "$@""#)
        .stub("mongod", &format!("echo 'db version v{release}.1'"))
        .stub("mongodump", &format!(r"printf '\002%s\000\004\000\000\000%s\000' {document}"))
}

#[test]
fn the_compatibility_version_bounds_the_releases_that_open_the_data() {
    let cases = [
        ("5.0", "version 4.4", "5.1", "4.4"),
        ("7.0", "version 6.0", "7.1", "6.0"),
        ("7.0", "version 7.0", "8.1", "7.0"),
        ("7.1", "version 7.1", "7.3", "7.1"),
        ("7.3", "version 7.3", "8.1", "7.3"),
        ("8.2", "version 8.0", "9.1", "8.0"),
        ("8.2", "version 8.2", "9.0", "8.2"),
        ("7.0", "version 6.0 targetVersion 7.0", "8.1", "7.0"),
        ("7.0", "version 6.0 targetVersion 6.0 previousVersion 7.0", "8.1", "7.0"),
    ];
    for (release, document, blocked, needed) in cases {
        let done = inspect(release, document).run();
        done.succeeds().says(&format!("version: MongoDB {release}.1\n"));
        done.says(&format!("blocks: {blocked} ")).says(&format!("needs: {needed} "));
    }
    inspect("6.0", "version 5.0").run().says(r#"{setFeatureCompatibilityVersion: "6.0"}"#);
    inspect("8.0", "version 7.0").run().says(r#"{setFeatureCompatibilityVersion: "8.0", confirm: true}"#);
    inspect("8.0", "").stub("mongodump", "exit 1").run().succeeds().says("to read it. [not-checked]\nlimits: unknown");
}

#[test]
fn a_server_without_the_data_of_its_replica_set_has_no_identity() {
    let identity = |answer| {
        script("inspect.sh", "identity", &[answer])
            .stub("timeout", r#"shift; exec "$@""#)
            .stub("mongodump", r#"echo '{"uuid":"0123456789abcdef0123456789abcdef"}'"#)
    };
    identity(member(false, 1)).run().prints("0123456789abcdef0123456789abcdef");
    identity(hello(false, &[element(8, "isreplicaset", &[1])])).run().prints("");
    with_server(identity(hello(true, &[])), "mongod", &["--port", "27117", "--fork"]).run().prints("");
    with_server(identity(hello(true, &[])), "mongos", &["--port", "27117"]).run().prints("");
}

#[test]
fn mongosh_starts_with_its_telemetry_turned_off() {
    let pod = script("step-down.sh", "switchover", &[member(true, 1), member(false, 1)]);
    let done = pod.stub("mongosh", r#"record "$(cat "$HOME/.mongodb/mongosh/config")""#).run();
    done.succeeds().calls(r#""enableTelemetry": false"#);
}
