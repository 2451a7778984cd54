//! Tests of MySQL's scripts, with stubs for `mysqld` and for a client that simulates group replication.

use guardian_script_tests::Script;

const POLICY: &str = "mysql";
const DATA: &str = "/var/lib/mysql/data";
const TABLES: &str = "/var/lib/mysql/data/mysql/tables";
const APP: &str = "/var/lib/mysql/data/app/rows";
/// The stub writes `bootstrapped` or `joined` into this file when group replication starts.
const GROUP: &str = "/tmp/group";

fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook).folder("/var/lib/mysql").env("MYSQL_ROOT_PASSWORD", "secret")
}

fn init(policy: &str, volume: &str) -> Script {
    let mysqld = r#"[ ! -e "${2#*=}" ] || exit 1; put "${2#*=}/mysql/tables" empty; record "$(cat "${3#*=}")""#;
    script(policy, "create.sh", "init").volume(volume).stub("mysqld", mysqld)
}

fn init_with_data(policy: &str, volume: &str) -> Script {
    init(policy, volume).file(TABLES, "own").file(APP, "own")
}

#[test]
fn a_new_volume_is_initialized_without_a_transaction() {
    for volume in ["new/new", "new/exists"] {
        let done = init(POLICY, volume).file("/var/lib/mysql/data.new/half", "half").run();
        done.succeeds().has(TABLES, "empty").lacks("/var/lib/mysql/data.new").calls_in_order(&["sql_log_bin = 0", "create user"]);
    }
}

#[test]
fn existing_data_is_neither_deleted_nor_initialized() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown", "new/new"] {
        init_with_data(POLICY, volume).run().succeeds().keeps(DATA).never_calls("mysqld");
    }
}

#[test]
fn a_restored_volume_is_emptied_for_a_clone() {
    init_with_data(POLICY, "copy/exists").run().succeeds().deletes(APP).has(TABLES, "empty");
}

#[test]
fn a_data_directory_without_system_tables_is_not_overwritten() {
    init(POLICY, "member/exists").file(APP, "own").run().fails().keeps(DATA);
}

#[test]
fn a_failed_initialization_leaves_no_data_directory() {
    init(POLICY, "new/new").stub("mysqld", r#"put "${2#*=}/mysql/tables" half; exit 1"#).run().fails().lacks(DATA);
}

#[test]
fn the_password_is_quoted_for_sql() {
    init(POLICY, "new/new").env("MYSQL_ROOT_PASSWORD", r"it's\").run().succeeds().calls(r"identified by 'it\'s\\';");
}

/// `/tmp/servers/HOST` has what a server says about its group and its GTIDs, and a server without that file does not answer.
/// A GTID set is `group:1-N`. `/tmp/state` is the `member_state` of this pod.
const MYSQL: &str = r#"
    host=${2#*=} sql=$(cat)
    [ -e "/tmp/servers/${host%%.*}" ] || exit 1
    case $sql in
      'select @@server_uuid') echo uuid-1;;
      'select @@group_replication_group_name') echo group;;
      'select @@super_read_only') echo 0;;
      'select member_state from'*) cat /tmp/state;;
      'select member_role from'*) echo "${ROLE:-PRIMARY}";;
      'select member_id from'*) echo "${SECONDARY-uuid-2}";;
      'select case when'*) tr ' ' '\t' < "/tmp/servers/${host%%.*}";;
      'select gtid_subset'*)
        last() { set -- "${1##*-}"; set -- "${1%,}"; echo "${1:-0}"; }
        IFS="'"; set -- $sql
        echo $(($(last "$2") <= $(last "$4")));;
      *'start group_replication'*)
        record "$sql"
        case $sql in *'bootstrap_group = on'*) put /tmp/group bootstrapped;; *) put /tmp/group joined;; esac
        put /tmp/state ONLINE;;
      'stop group_replication') record "$sql"; put /tmp/state OFFLINE;;
      'create '* | *set_as_primary*) record "$sql";;
      *) unexpected;;
    esac"#;

/// A hook in mysql-1, which is in no group. `servers` has the answers of mysql-0 to mysql-2, and an empty one is silent.
fn group(policy: &str, hook: &str, servers: [&str; 3]) -> Script {
    let script = script(policy, "group.sh", hook).stub("mysql", MYSQL).file("/tmp/state", "OFFLINE").each_sleep_takes(121);
    let answering = ["mysql-0", "127", "mysql-2"].into_iter().zip(servers).filter(|(_, answer)| !answer.is_empty());
    answering.fold(script, |script, (host, answer)| script.file(&format!("/tmp/servers/{host}"), answer))
}

fn rejoin(servers: [&str; 3]) -> Script {
    group(POLICY, "rejoin", servers)
}

#[test]
fn bootstrap_starts_the_group_and_creates_the_database_and_its_user() {
    let done = group(POLICY, "bootstrap", ["alone"; 3]).env("MYSQL_USER", "app").env("MYSQL_PASSWORD", "word").run();
    done.succeeds().has(GROUP, "bootstrapped");
    done.calls_in_order(&["bootstrap_group = off", "create database if not exists `app`", "create user if not exists 'app'"]);
}

#[test]
fn a_repeated_bootstrap_starts_no_second_group_and_no_user_is_created_unasked() {
    let done = group(POLICY, "bootstrap", ["alone"; 3]).file("/tmp/state", "ONLINE").run();
    done.succeeds().lacks(GROUP).never_calls("create user");
}

/// The server evaluates the threshold, so the test can only show the statement.
#[test]
fn a_member_joins_a_running_group_and_clones_only_if_it_has_no_transaction() {
    let done = group(POLICY, "join", ["whole group:1-9", "alone", ""]).run();
    done.succeeds().has(GROUP, "joined").never_calls("create database").never_calls("stop group_replication");
    done.calls("group_replication_clone_threshold = if(@@gtid_executed = '', 1, 9223372036854775807)");
}

#[test]
fn the_member_with_all_transactions_starts_the_group() {
    rejoin(["alone group:1-8", "alone group:1-9", "alone group:1-9"]).run().succeeds().has(GROUP, "bootstrapped");
}

#[test]
fn a_member_that_lacks_transactions_starts_no_group() {
    rejoin(["alone group:1-8", "alone group:1-9", "alone group:1-10"]).run().fails().says("has other transactions").lacks(GROUP);
}

#[test]
fn of_members_with_the_same_transactions_only_the_first_starts_the_group() {
    rejoin(["alone group:1-9"; 3]).run().fails().says("mysql-0, which has the same transactions").lacks(GROUP);
}

#[test]
fn a_member_without_data_starts_no_group() {
    group(POLICY, "join", ["", "alone", ""]).file("/tmp/start-group", "").run().fails().says("a member with data").lacks(GROUP);
}

#[test]
fn no_group_is_started_or_joined_while_a_peer_is_silent_or_in_a_group_with_unreachable_members() {
    rejoin(["alone group:1-8", "alone group:1-9", ""]).run().fails().says("an answer of mysql-2").lacks(GROUP);
    rejoin(["busy group:1-8", "alone group:1-9", "alone"]).run().fails().says("the group of mysql-0").lacks(GROUP);
}

#[test]
fn an_administrator_can_start_the_group_without_a_silent_peer_once() {
    let done = rejoin(["alone group:1-8", "alone group:1-9", ""]).file("/tmp/start-group", "").run();
    done.succeeds().has(GROUP, "bootstrapped").deletes("/tmp/start-group");
}

#[test]
fn a_member_in_the_state_error_stops_group_replication_and_joins_again() {
    let done = rejoin(["whole group:1-9", "alone group:1-8", ""]).file("/tmp/state", "ERROR").run();
    done.succeeds().calls("stop group_replication").has(GROUP, "joined");
}

#[test]
fn a_member_that_recovers_is_left_alone() {
    let done = rejoin(["whole group:1-9"; 3]).file("/tmp/state", "RECOVERING").run();
    done.keeps_waiting().lacks(GROUP).never_calls("stop group_replication");
}

fn online(hook: &str) -> Script {
    group(POLICY, hook, ["whole group:1-9"; 3]).file("/tmp/state", "ONLINE")
}

#[test]
fn the_member_that_is_scaled_away_leaves_the_group() {
    online("leave").run().succeeds().has("/tmp/state", "OFFLINE");
}

#[test]
fn a_member_that_acts_for_another_one_stays_in_the_group() {
    online("leave").env("GUARDIAN_ABOUT", "mysql-2").run().succeeds().keeps("/tmp/state");
}

#[test]
fn a_switchover_appoints_a_secondary() {
    online("switchover").run().succeeds().calls("group_replication_set_as_primary('uuid-2', 10)");
}

#[test]
fn a_switchover_appoints_nobody_in_a_secondary_or_without_one() {
    online("switchover").env("ROLE", "SECONDARY").run().succeeds().never_calls("set_as_primary");
    online("switchover").env("SECONDARY", "").run().fails().says("no other member is online").never_calls("set_as_primary");
}

mod known_faults {
    use super::{APP, GROUP, TABLES, group, init, init_with_data};

    const POLICY: &str = "mysql@1";

    /// The script should fail, because a missing data directory on a member's volume may be a wrong path or a wrong mount.
    #[test]
    fn an_empty_database_is_created_on_the_volume_of_a_member() {
        init(POLICY, "member/exists").run().succeeds().has(TABLES, "empty");
    }

    /// The script should create nothing until the guardian knows whose volume this is.
    #[test]
    fn an_empty_database_is_created_on_an_unknown_volume() {
        init(POLICY, "unknown/unknown").run().succeeds().has(TABLES, "empty");
    }

    /// The data should stay until a donor for the clone answers.
    #[test]
    fn a_restored_volume_is_emptied_although_no_donor_answers() {
        init_with_data(POLICY, "copy/exists").stub("mysql", "exit 1").run().succeeds().deletes(APP);
    }

    /// The member should join the group that runs, or the hook should fail.
    #[test]
    fn bootstrap_starts_a_second_group_beside_one_that_runs() {
        group(POLICY, "bootstrap", ["whole group:1-9", "alone", "whole group:1-9"]).run().succeeds().has(GROUP, "bootstrapped");
    }

    /// The flag should be switched off by a call of its own, because the client ends at the first error. While it is on, a later
    /// `start group_replication` founds a second group.
    #[test]
    fn a_failed_start_leaves_the_bootstrap_flag_on() {
        let mysql = r#"
            sql=$(cat)
            case $sql in
              *'bootstrap_group = on'*) put /tmp/bootstrap-flag on; exit 1;;
              *'bootstrap_group = off'*) put /tmp/bootstrap-flag off;;
            esac"#;
        group(POLICY, "bootstrap", ["alone"; 3]).stub("mysql", mysql).run().fails().has("/tmp/bootstrap-flag", "on");
    }
}
