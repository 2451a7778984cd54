//! Tests of the scripts of the policy `opensearch-basic`.

use guardian_script_tests::Script;

/// A node that accepts only `$LOGIN`, if that is set, and only on `$SCHEME`. It recovers a shard for `$RECOVERING` requests.
const CURL: &str = r#"
read -r login || true
for url; do :; done
case $url in "${SCHEME:-https}"://*) ;; *) exit 35;; esac
[ -z "${LOGIN:-}" ] || [ "$login" = "user = \"$LOGIN\"" ] || { printf 'Unauthorized\n401'; exit; }
case $url in
  *filter_path=name*pretty=false) echo '{"name":"db-1"}';;
  *filter_path=cluster_uuid*pretty=false) echo "{\"cluster_uuid\":\"$UUID\"}";;
  *_cat/cluster_manager*) echo "$MANAGER";;
  *_cat/shards*) echo "$SHARDS" | tr , '\n';;
  *_cat/nodes*) echo "${VERSIONS:-3.5.0}" | tr , '\n';;
  *_cluster/health*)
    if after "${RECOVERING:-0}" health; then busy=0; else busy=1; fi
    echo "{\"status\":\"${HEALTH:-yellow}\",\"number_of_data_nodes\":$NODES,\"initializing_shards\":$busy,\"delayed_unassigned_shards\":0,\"number_of_in_flight_fetch\":0}";;
  *flat_settings*) echo "{\"persistent\":{${PERSISTENT:-}},\"transient\":{${TRANSIENT:-}}}";;
  *state/blocks*) echo "{\"description\":\"${BLOCK:-}\"}";;
  *_cluster/settings | *voting_config_exclusions*) ;;
  *) unexpected;;
esac
printf '\n200'
"#;

const EXCLUDED: &str = "cluster.routing.allocation.exclude._name";

/// The node `db-1` of three. `shards` are the lines of `_cat/shards`, separated by commas.
fn script(name: &str, hook: &str, shards: &str) -> Script {
    let script = Script::of("opensearch-basic", name, hook).set("db", "db").ordinal(1).stub("curl", CURL);
    script
        .env("SHARDS", shards)
        .env("NODES", "3")
        .env("GUARDIAN_REPLICAS", "3")
        .env("GUARDIAN_ABOUT", "db-1")
        .each_sleep_takes(100)
}

#[test]
fn the_elected_node_has_the_role_manager() {
    script("role.sh", "role", "").env("MANAGER", "db-1").run().prints("manager");
    script("role.sh", "role", "").env("MANAGER", "db-10").env("SCHEME", "http").run().prints("member");
}

#[test]
fn each_login_of_the_pod_is_tried_and_none_is_an_argument() {
    let role = || script("role.sh", "role", "").env("MANAGER", "db-1").env("OPENSEARCH_PASSWORD", "outdated");
    let secured = || role().env("LOGIN", r#"admin:se\"cr\\et"#);
    secured().env("OPENSEARCH_INITIAL_ADMIN_PASSWORD", r#"se"cr\et"#).run().prints("manager").never_calls("admin:");
    secured().run().fails().says("refuses each login");
}

#[test]
fn a_node_does_not_stop_while_another_copy_of_its_shards_is_missing() {
    let stop = |shards| script("may-stop.sh", "beforeUpdate", shards);
    let (alone, two_of_three) =
        ("logs 0 STARTED db-1,logs 0 UNASSIGNED", "logs 0 STARTED db-1,logs 0 STARTED db-0,logs 0 UNASSIGNED");
    stop(alone).run().fails().says("another copy of logs/0 is missing");
    stop(two_of_three).env("RECOVERING", "99").run().fails();
    stop(two_of_three).env("NODES", "2").run().fails();
    // With two pods, the only data node that is left is no single node.
    stop(alone).env("NODES", "1").env("GUARDIAN_REPLICAS", "2").run().fails();
    // All nodes are there, and nothing moves, so waiting would not end.
    stop(two_of_three).run().prints("");
    stop("logs 0 STARTED db-0,logs 0 UNASSIGNED,logs 1 RELOCATING db-1 -> 10.0.0.1 id db-2,logs 1 STARTED db-0").run().prints("");
}

#[test]
fn a_single_node_and_an_index_without_replicas_are_updated_with_a_warning() {
    let stop = |shards| script("may-stop.sh", "beforeUpdate", shards);
    let single = stop("logs 0 STARTED db-1,logs 0 UNASSIGNED").env("NODES", "1").env("GUARDIAN_REPLICAS", "1");
    for pod in [single, stop("logs 0 STARTED db-1")] {
        pod.run().succeeds().says("Warning: db-1 has the only copy of logs/0");
    }
}

#[test]
fn rejoin_waits_for_the_replicas_that_can_come_back() {
    let rejoin = |shards| script("rejoin.sh", "rejoin", shards);
    let (green, yellow) = ("logs 0 STARTED db-0,logs 0 STARTED db-1", "logs 0 STARTED db-0,logs 0 UNASSIGNED");
    rejoin(green).env("RECOVERING", "2").run().prints("").calls_in_order(&["health", "health", "health", "shards"]);
    rejoin(green).env("RECOVERING", "99").run().fails().says("still recovering");
    rejoin(yellow).run().fails().says("Only one node has logs/0");
    rejoin(yellow).env("VERSIONS", "3.5.0,3.4.0").run().succeeds().says("Warning");
    rejoin(yellow).env("NODES", "1").run().succeeds().says("Warning");
}

#[test]
fn leave_moves_the_shards_before_the_vote() {
    let leave = |shards| script("leave.sh", "leave", shards);
    let excludes = format!(r#"{{"persistent": {{"{EXCLUDED}": "db-1,guardian:db-1"}}}}"#);
    leave("logs 0 STARTED db-0").run().succeeds().calls_in_order(&[&excludes, "shards", "exclusions?node_names=db-1"]);
    leave("logs 0 STARTED db-1,logs 0 STARTED db-0").run().fails().says("still has logs/0").never_calls("exclusions");
    leave("logs 0 STARTED db-1").env("NODES", "1").run().fails().never_calls("exclusions");
    leave("logs 0 STARTED db-1,logs 0 STARTED db-0,logs 0 STARTED db-2").run().succeeds().says("too few nodes remain");
    leave("logs 0 UNASSIGNED").env("GUARDIAN_ABOUT", "db-2").run().fails().says("No running node has logs/0");
}

#[test]
fn the_exclusions_of_the_user_stay() {
    let list = |names: &str| format!(r#""{EXCLUDED}":"{names}""#);
    let set = |scope: &str, names: &str| format!(r#"{{"{scope}": {{"{EXCLUDED}": {names}}}}}"#);
    let leave = script("leave.sh", "leave", "").env("PERSISTENT", &list("a")).env("TRANSIENT", &list("old-*"));
    leave.run().succeeds().calls(&set("transient", r#""old-*,db-1,guardian:db-1""#));
    for (name, hook) in [("after-leave.sh", "afterLeave"), ("rejoin.sh", "rejoin")] {
        let with = |names| script(name, hook, "").env("PERSISTENT", &list(names)).run();
        with("a,db-1,guardian:db-1,b").succeeds().calls_in_order(&["DELETE", &set("persistent", r#""a,b""#)]);
        with("db-1,guardian:db-1").succeeds().calls(&set("persistent", "null"));
        with("db-1").succeeds().never_calls("PUT").never_calls("DELETE");
    }
}

#[test]
fn the_write_check_needs_a_manager_room_and_all_primary_shards() {
    let writes = || script("writes.sh", "writes", "");
    writes().run().succeeds();
    writes().env("BLOCK", "no cluster-manager").run().fails().says("no cluster manager");
    writes().env("BLOCK", "disk usage exceeded flood-stage watermark").run().fails().says("flood-stage");
    writes().env("HEALTH", "red").run().fails().says("is red");
}

#[test]
fn a_cluster_that_is_not_formed_yet_has_no_identity() {
    script("identity.sh", "identity", "").env("UUID", "5f8W").run().prints("5f8W");
    script("identity.sh", "identity", "").env("UUID", "_na_").run().prints("");
}
