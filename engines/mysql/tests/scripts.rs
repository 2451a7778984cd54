//! Tests of MySQL's scripts, with stubs for `mysqld` and for a client that simulates group replication.

use guardian_script_tests::Script;

const POLICY: &str = "mysql";
const FIRST_VERSION: &str = "mysql@1";
const DATA: &str = "/var/lib/mysql/data";
const TABLES: &str = "/var/lib/mysql/data/mysql/tables";
const APP: &str = "/var/lib/mysql/data/app/rows";
const FIRST_START: &str = "/var/lib/mysql/data/guardian-first-start";
const FORCE: &str = "/guardian/start-group";
const LONG_PASSWORD: &str = "123456789012345678901234567890123";
/// The stub writes `bootstrapped` or `joined` into this file when group replication starts.
const GROUP: &str = "/tmp/group";
const NAME: &str = "5f0c6c1e-8d1a-4b6e-9a57-3c2f1e7d4b90";
/// The source of the GTIDs that record a restart of the group by mysql-1, at the time when a test begins.
const RECORD: &str = "5f0c6c1e-8d1a-4b6e-9a57-6553f1000001";

fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook).folder("/var/lib/mysql").folder("/guardian").env("MYSQL_ROOT_PASSWORD", "secret")
}

/// The `init` hook with MySQL 8.4, while no other server answers.
fn init(policy: &str, volume: &str) -> Script {
    let mysqld = r#"
        [ "$1" != --version ] || { echo 'mysqld  Ver 8.4.2 for Linux on x86_64'; exit; }
        [ -z "$(ls -A "${2#*=}" 2> /dev/null)" ] || exit 1
        put "${2#*=}/mysql/tables" empty; record "$(cat "${3#*=}")""#;
    script(policy, "create.sh", "init").volume(volume).stub("mysqld", mysqld).stub("mysql", "exit 1")
}

fn init_with_data(policy: &str, volume: &str) -> Script {
    init(policy, volume).file(TABLES, "own").file(APP, "own")
}

/// The other servers print this version if they are ONLINE.
fn with_donor(script: Script, version: &str) -> Script {
    script.stub("mysql", &format!("cat > /dev/null; echo {version}"))
}

#[test]
fn a_new_volume_is_initialized_without_a_transaction() {
    for volume in ["new/new", "new/exists", "left/exists"] {
        let done = init(POLICY, volume).file("/var/lib/mysql/data.new/half", "half").run();
        done.succeeds().has(TABLES, "empty").lacks("/var/lib/mysql/data.new").calls_in_order(&["sql_log_bin = 0", "create user"]);
    }
}

#[test]
fn the_password_is_only_in_a_file_of_the_guardians_volume_and_is_removed() {
    let done = init(POLICY, "new/new").run();
    done.succeeds().calls("--init-file=/guardian/mysql-root.sql --tmpdir=/guardian").lacks("/guardian/mysql-root.sql");
}

#[test]
fn existing_data_is_neither_deleted_nor_initialized() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown", "new/new", "left/exists"] {
        with_donor(init_with_data(POLICY, volume), "8.4.2").run().succeeds().keeps(DATA).never_calls("mysqld");
    }
}

#[test]
fn no_database_is_created_on_the_volume_of_a_member() {
    let member = with_donor(init(POLICY, "member/exists"), "8.4.2");
    member.run().fails().says("/var/lib/mysql/data is empty or missing").says("delete the PVC").lacks(DATA);
    member.folder(DATA).run().fails().never_calls("--initialize");
}

#[test]
fn an_unknown_volume_gets_a_database_only_for_a_clone() {
    init(POLICY, "unknown/unknown").run().fails().says("guardian status").lacks(DATA);
    with_donor(init(POLICY, "unknown/exists"), "8.4.0").run().succeeds().has(TABLES, "empty");
}

#[test]
fn a_restored_volume_is_emptied_for_a_clone() {
    let done = with_donor(init_with_data(POLICY, "copy/exists"), "8.4.0").run();
    done.succeeds().deletes(APP).has(TABLES, "empty").lacks("/var/lib/mysql/data.old");
}

#[test]
fn a_restored_volume_is_kept_while_no_clone_is_possible() {
    let restored = || init_with_data(POLICY, "copy/exists");
    restored().run().fails().says("no member that it could clone").keeps(DATA);
    with_donor(restored(), "").run().fails().keeps(DATA);
    with_donor(restored(), "9.6.0").run().fails().says("runs MySQL 9.6").keeps(DATA);
    let broken = r#"[ "$1" = --version ] && echo 'mysqld  Ver 8.4.2 for Linux'"#;
    with_donor(restored(), "8.4.2").stub("mysqld", broken).run().fails().calls("--initialize").keeps(DATA);
}

#[test]
fn other_data_is_neither_overwritten_nor_hidden() {
    init(POLICY, "new/exists").file(APP, "own").run().fails().says("no system tables").keeps(DATA);
    init(POLICY, "new/new").file("/var/lib/mysql/mysql.ibd", "own").run().fails().says("but one in /var/lib/mysql.").lacks(DATA);
}

/// The data folder is the mount point of its volume.
fn in_volume_root(script: Script) -> Script {
    script.file("/proc/self/mountinfo", &format!("2 1 8:1 / {DATA} rw")).file(&format!("{DATA}/lost+found/file"), "own")
}

#[test]
fn the_root_of_a_volume_is_initialized_only_if_it_is_new_and_empty() {
    let done = in_volume_root(init(POLICY, "new/new")).run();
    done.succeeds().has(TABLES, "empty").keeps(&format!("{DATA}/lost+found")).lacks(&format!("{DATA}/guardian-init.new"));
    in_volume_root(init(POLICY, "member/exists")).run().fails().keeps(DATA).never_calls("--initialize");
    in_volume_root(init(POLICY, "new/new")).file(APP, "own").run().fails().says("no system tables").keeps(DATA);
    in_volume_root(init_with_data(POLICY, "member/exists")).run().succeeds().keeps(DATA).never_calls("mysqld");
}

#[test]
fn a_restored_root_of_a_volume_is_emptied_only_for_a_clone() {
    let restored = || in_volume_root(init_with_data(POLICY, "copy/exists"));
    with_donor(restored(), "8.4.0").run().succeeds().deletes(APP).has(TABLES, "empty").keeps(&format!("{DATA}/lost+found"));
    restored().run().fails().keeps(DATA);
}

#[test]
fn the_preflight_reports_each_assumption() {
    let client = r#"
        sql=$(cat)
        case "$2 $sql" in *"${FAILS:-nothing}"*) echo 0; exit "${STATUS:-0}";; *datadir*) echo /var/lib/mysql/data/;; *) echo 1;; esac"#;
    let pod = || {
        script(POLICY, "preflight.sh", "preflight")
            .stub("mysql", client)
            .file("/proc/self/mountinfo", "2 1 8:1 / /var/lib/mysql rw")
    };
    let cases = [
        (pod(), "ok: A new member can clone this one."),
        (pod().env("MYSQL_ROOT_PASSWORD", ""), "error: The password of root is unknown"),
        (pod().env("MYSQL_ROOT_PASSWORD", LONG_PASSWORD), "error: The password of root has 33 bytes"),
        (pod().env("FAILS", "127.0.0.1").env("STATUS", "1"), "error: The hooks cannot log in"),
        (pod().env("FAILS", "mysql-1").env("STATUS", "1"), "error: Other members cannot log in"),
        (pod().env("DATA_FOLDER", "/data"), "Set with.dataFolder to /var/lib/mysql/data."),
        (pod().env("FAILS", "replication_group_members"), "use the policy mysql-basic"),
        (pod().env("FAILS", "start_on_boot"), "error: The policy starts the group itself"),
    ];
    for (pod, line) in cases {
        pod.run().succeeds().says(line);
    }
}

#[test]
fn a_failed_initialization_leaves_no_data_directory() {
    init(POLICY, "new/new").stub("mysqld", r#"put "${2#*=}/mysql/tables" half; exit 1"#).run().fails().lacks(DATA);
}

#[test]
fn the_password_is_quoted_for_sql() {
    let done = init(POLICY, "new/new").env("MYSQL_ROOT_PASSWORD", "it's&\\\n").run();
    done.succeeds().calls(r"identified by 'it\'s&\\\n';");
}

#[test]
fn the_password_may_be_in_a_file() {
    let script = init(POLICY, "new/new").env("MYSQL_ROOT_PASSWORD", "");
    script.run().fails().says("MYSQL_ROOT_PASSWORD_FILE").lacks(DATA);
    script.env("MYSQL_ROOT_PASSWORD_FILE", "/config/root").file("/config/root", "filed").run().succeeds().calls("by 'filed';");
}

#[test]
fn a_password_that_group_replication_refuses_is_reported_before_it_is_used() {
    init(POLICY, "new/new").env("MYSQL_ROOT_PASSWORD", LONG_PASSWORD).run().fails().says("at most 32").lacks(DATA);
    init(POLICY, "new/new").env("MYSQL_ROOT_PASSWORD", &"x".repeat(32)).run().succeeds();
    let done = group(POLICY, "bootstrap", ["alone"; 3]).env("MYSQL_ROOT_PASSWORD", LONG_PASSWORD).run();
    done.fails().says("at most 32").lacks(GROUP);
}

/// `/tmp/servers/HOST` has what a server says about its group and its GTIDs. A server without that file does not answer, and one
/// with `denied` refuses the password. `/tmp/role` is the role of this pod. Each source in a GTID set has the numbers from 1 on.
const MYSQL: &str = r#"
    host=${2#*=} sql=$(cat)
    server=/tmp/servers/${host%%.*}
    [ -e "$server" ] || { echo "ERROR 2003: Can't connect" >&2; exit 1; }
    [ "$(cat "$server")" != denied ] || { echo 'ERROR 1045: Access denied' >&2; exit 1; }
    is_subset() {
      for own in $(echo "$1" | tr , ' '); do
        other=$(echo "$2" | tr , '\n' | grep "^${own%:*}:") && [ "${own##*[:-]}" -le "${other##*[:-]}" ] || return 1
      done
    }
    case $sql in
      'select 1') echo 1;;
      'select @@server_uuid') echo uuid-1;;
      'select @@group_replication_group_name') echo "$NAME";;
      'select @@server_uuid, '*) printf 'uuid-1\t%s\t%s\n' "$NAME" /var/lib/mysql/data/;;
      'select @@super_read_only') echo 0;;
      'select @@read_only, '*) echo "${OBSTACLES:-0 0 0}" /var/lib/mysql/data/;;
      'select ifnull((select lower'*) cat /tmp/role;;
      'select member_state from'*) if [ -e /tmp/group ]; then echo ONLINE; else echo OFFLINE; fi;;
      'select member_id, '*) echo "${SUCCESSOR-uuid-2 0}";;
      'select if(member_id'*) echo 127.0.0.1;;
      'select substring_index(@@version'*) if [ "$host" = 127.0.0.1 ]; then echo 8.4; else echo "${DONOR_SERIES:-8.4}"; fi;;
      'select count(*) from information_schema'*) if [ -n "${DROPPED:-}" ]; then echo 1; else echo 0; fi;;
      'select count(*) from'*) echo "${NOT_ONLINE:-0}";;
      'select forced, '*) echo "$DROPPED";;
      'select case'*) tr ' ' '\t' < "$server";;
      'select gtid_subset'*) if is_subset "$(echo "$sql" | cut -d\' -f2)" "$(echo "$sql" | cut -d\' -f4)"; then echo 1; else echo 0; fi;;
      *'start group_replication'*)
        record "$sql"
        case $sql in *'bootstrap_group = on'*) put /tmp/bootstrap-flag on;; esac
        [ -z "${START_FAILS:-}" ] || exit 1
        case $sql in
          *'bootstrap_group = on'*) put /tmp/group bootstrapped; put /tmp/role primary;;
          *) put /tmp/group joined; put /tmp/role "${JOINS_AS:-secondary}";;
        esac;;
      *'bootstrap_group = off') put /tmp/bootstrap-flag off;;
      'stop group_replication') record "$sql"; put /tmp/role offline;;
      *broken*) exit 1;;
      'create '* | 'set '* | 'insert '* | *set_as_primary*) record "$sql";;
      *) unexpected;;
    esac"#;

/// A script in mysql-1, which is in no group. `servers` has the answers of mysql-0 to mysql-2, and an empty one is silent.
/// In them, `group` and `record` stand for the two kinds of sources.
fn with_servers(script: Script, servers: [&str; 3]) -> Script {
    let script = script.stub("mysql", MYSQL).env("NAME", NAME).env("GUARDIAN_READY_PEERS", "").file(TABLES, "own");
    let script = script.file("/tmp/role", "offline").each_sleep_takes(121);
    let answering = ["mysql-0", "127", "mysql-2"].into_iter().zip(servers).filter(|(_, answer)| !answer.is_empty());
    answering.fold(script, |script, (host, answer)| {
        let answer = answer.replace("group:", &format!("{NAME}:")).replace("record:", &format!("{RECORD}:"));
        script.file(&format!("/tmp/servers/{host}"), &answer)
    })
}

fn group(policy: &str, hook: &str, servers: [&str; 3]) -> Script {
    with_servers(script(policy, "group.sh", hook), servers)
}

fn rejoin(servers: [&str; 3]) -> Script {
    group(POLICY, "rejoin", servers)
}

fn bootstrap() -> Script {
    group(POLICY, "bootstrap", ["alone"; 3])
}

#[test]
fn bootstrap_starts_the_group_and_creates_the_database_and_its_user() {
    let done = bootstrap().env("MYSQL_USER", "app").env("MYSQL_PASSWORD", "word").run();
    done.succeeds().has(GROUP, "bootstrapped").has("/tmp/bootstrap-flag", "off").never_calls("group_starts");
    done.calls_in_order(&["create database if not exists `app`", "create user if not exists 'app' identified by 'word'"]);
}

#[test]
fn a_repeated_bootstrap_starts_no_second_group_and_no_user_is_created_unasked() {
    bootstrap().file("/tmp/role", "primary").run().succeeds().lacks(GROUP).never_calls("create user");
}

#[test]
fn bootstrap_joins_a_group_that_runs_and_creates_nothing() {
    let done = group(POLICY, "bootstrap", ["grouped group:1-9", "alone", "primary group:1-9"]).run();
    done.succeeds().has(GROUP, "joined").never_calls("create database");
}

#[test]
fn bootstrap_starts_no_group_while_a_peer_is_silent_or_has_data() {
    group(POLICY, "bootstrap", ["", "alone", "alone"]).run().fails().says("an answer of mysql-0").lacks(GROUP);
    group(POLICY, "bootstrap", ["alone", "alone", "alone group:1-9"]).run().fails().says("other transactions").lacks(GROUP);
}

#[test]
fn a_failed_start_resets_the_bootstrap_flag_and_is_not_recorded() {
    bootstrap().env("START_FAILS", "yes").run().fails().has("/tmp/bootstrap-flag", "off");
    let done = rejoin(["alone", "alone group:1-9", "alone"]).env("START_FAILS", "yes").run();
    done.fails().has("/tmp/bootstrap-flag", "off").lacks(&format!("{DATA}/guardian-start-{RECORD}"));
}

#[test]
fn a_wrong_password_ends_the_hook() {
    rejoin(["alone", "denied", "alone"]).run().fails().says("refuses the password of root").never_calls("sleep");
}

fn with_init_files(script: Script) -> Script {
    script
        .file("/docker-entrypoint-initdb.d/1.sql", "create table one")
        .file("/docker-entrypoint-initdb.d/2.sh", "echo create table two | docker_process_sql")
        .folder("/usr/share/zoneinfo")
        .stub("mysql_tzinfo_to_sql", "echo insert into time_zone")
}

#[test]
fn bootstrap_loads_the_time_zones_and_runs_the_init_scripts() {
    let done = with_init_files(bootstrap()).env("MYSQL_DATABASE", "shop").run();
    done.succeeds().lacks(FIRST_START);
    done.calls_in_order(&["exists `shop`", "insert into time_zone", "--database=shop", "create table one", "create table two"]);
    with_init_files(bootstrap()).env("MYSQL_INITDB_SKIP_TZINFO", "1").run().succeeds().never_calls("time_zone");
}

#[test]
fn a_failed_init_script_fails_bootstrap_and_the_next_attempt_goes_on_with_it() {
    let done = with_init_files(bootstrap()).file("/docker-entrypoint-initdb.d/1b.sql", "broken").run();
    let completed = "the import of time zones\n/docker-entrypoint-initdb.d/1.sql";
    done.fails().has(FIRST_START, completed).never_calls("create table two");
    let again = with_init_files(bootstrap()).file("/tmp/role", "primary").file(FIRST_START, completed).run();
    again.succeeds().calls("create table two").never_calls("create table one").never_calls("time_zone");
}

#[test]
fn init_scripts_do_not_run_on_existing_data() {
    let done = with_init_files(group(POLICY, "bootstrap", ["alone group:1-9"; 3])).run();
    done.succeeds().has(GROUP, "bootstrapped").never_calls("create table");
}

/// The server evaluates the threshold, so the test can only show the statement.
#[test]
fn a_member_joins_a_running_group_and_clones_only_if_it_has_no_transaction() {
    let done = group(POLICY, "join", ["primary group:1-9", "alone", ""]).run();
    done.succeeds().has(GROUP, "joined").never_calls("create database").never_calls("clone instance");
    done.calls("group_replication_clone_threshold = if(@@gtid_executed = '', 1, 9223372036854775807)");
}

#[test]
fn the_port_comes_from_the_environment() {
    let done = rejoin(["primary group:1-9", "alone", ""]).env("MYSQL_TCP_PORT", "3307").run();
    done.succeeds().calls("mysql-2.mysql.shop.svc:3307").never_calls("3306");
}

#[test]
fn the_member_with_all_transactions_starts_the_group_and_records_that() {
    let done = rejoin(["alone group:1-8", "alone group:1-9", "alone group:1-9"]).run();
    done.succeeds()
        .has(GROUP, "bootstrapped")
        .calls_in_order(&["start group_replication", &format!("('{RECORD}', 0, '{NAME}:1-9,')")]);
}

#[test]
fn a_record_that_a_crash_has_interrupted_is_completed() {
    let note = format!("{DATA}/guardian-start-{RECORD}");
    let done = rejoin(["primary group:1-9", "alone group:1-9", ""]).file(&note, "1 older").run();
    done.succeeds().calls(&format!("values ('{RECORD}', 1, 'older')")).deletes(&note);
}

#[test]
fn a_member_that_lacks_transactions_starts_no_group() {
    rejoin(["alone group:1-8", "alone group:1-9", "alone group:1-10"]).run().fails().says("has other transactions").lacks(GROUP);
}

#[test]
fn of_members_with_the_same_transactions_only_the_first_starts_the_group() {
    rejoin(["alone group:1-9"; 3]).run().fails().says("mysql-0, which has the same transactions").lacks(GROUP);
    rejoin(["", "alone group:1-9", "alone group:1-9"]).pods("GUARDIAN_PEERS", &[2]).run().succeeds().has(GROUP, "bootstrapped");
}

#[test]
fn a_member_without_data_starts_no_group() {
    group(POLICY, "join", ["", "alone", ""]).file(FORCE, "").run().fails().says("a member with data").lacks(GROUP);
}

#[test]
fn no_group_is_started_or_joined_while_a_peer_is_silent_or_in_a_group_with_unreachable_members() {
    rejoin(["alone group:1-8", "alone group:1-9", ""]).run().fails().says("an answer of mysql-2").says(FORCE).lacks(GROUP);
    rejoin(["grouped group:1-8", "alone group:1-9", "alone"]).run().fails().says("the group of mysql-0").lacks(GROUP);
}

/// The second file is the one of the first version.
#[test]
fn an_administrator_can_start_the_group_without_a_silent_peer_once() {
    for file in [FORCE, "/tmp/start-group"] {
        let done = rejoin(["alone group:1-8", "alone group:1-9", ""]).file(file, "").run();
        done.succeeds().has(GROUP, "bootstrapped").deletes(file).calls(&format!(", 1, '{NAME}:1-9,')"));
    }
}

#[test]
fn a_peer_that_is_ready_or_refuses_the_password_is_never_left_out() {
    let forced = |answer| rejoin(["alone group:1-8", "alone group:1-9", answer]).file(FORCE, "");
    forced("denied").run().fails().says("refuses the password").lacks(GROUP);
    forced("").pods("GUARDIAN_READY_PEERS", &[2]).run().fails().says("ready but cannot be reached").lacks(GROUP);
}

/// The group has started from 100, and has used the numbers of this member's last ten transactions again.
fn left_out(forced: u8) -> Script {
    rejoin(["primary group:1-120,record:1-3", "alone group:1-110", ""]).env("DROPPED", &format!("{forced}\t{NAME}:101-110"))
}

#[test]
fn a_member_with_transactions_that_a_forced_start_has_dropped_is_cloned() {
    left_out(1).run().fails().says(":101-110").calls("clone instance from 'root'@'mysql-0.").lacks(GROUP);
}

#[test]
fn such_a_member_keeps_its_data_if_nobody_forced_the_start_or_the_clone_cannot_work() {
    left_out(0).run().fails().says("Save them with mysqlbinlog").never_calls("clone instance").lacks(GROUP);
    left_out(1).env("DONOR_SERIES", "9.6").run().fails().says("the same image").never_calls("clone instance").lacks(GROUP);
}

#[test]
fn a_member_with_more_transactions_than_the_group_does_not_join() {
    let done = rejoin(["primary group:1-100", "alone group:1-110", ""]).run();
    done.fails().says("lacks transactions that this member has").never_calls("clone instance").lacks(GROUP);
}

#[test]
fn a_member_that_has_missed_a_restart_does_not_start_the_group_whatever_its_numbers() {
    let (missed, restarted) = ("alone group:1-110", "alone group:1-105,record:1-3");
    rejoin([restarted, missed, restarted]).run().fails().says("restarted without this member").lacks(GROUP);
    rejoin([missed, restarted, restarted]).run().succeeds().has(GROUP, "bootstrapped");
}

#[test]
fn a_member_in_the_state_error_stops_group_replication_and_joins_again_once() {
    let failed = rejoin(["primary group:1-9", "alone group:1-8", ""]).file("/tmp/role", "error");
    failed.run().succeeds().calls("stop group_replication").has(GROUP, "joined");
    failed.env("JOINS_AS", "error").run().fails().says("ERROR again");
}

#[test]
fn rejoin_does_not_succeed_in_a_member_that_recovers_or_has_no_majority() {
    let with_role = |role| rejoin(["primary group:1-9"; 3]).file("/tmp/role", role).run();
    with_role("recovering").keeps_waiting().lacks(GROUP).never_calls("stop group_replication");
    with_role("minority").fails().says("a majority of its group").lacks(GROUP);
}

fn primary(name: &str, hook: &str) -> Script {
    let script = with_servers(script(POLICY, name, hook), ["grouped group:1-9", "primary group:1-9", "primary group:1-9"]);
    script.file("/tmp/role", "primary").env("GUARDIAN_REASON", "Drained")
}

#[test]
fn the_member_that_is_scaled_away_leaves_the_group() {
    primary("group.sh", "leave").run().succeeds().has("/tmp/role", "offline");
}

#[test]
fn a_member_that_acts_for_another_one_stays_in_the_group() {
    primary("group.sh", "leave").env("GUARDIAN_ABOUT", "mysql-2").run().succeeds().keeps("/tmp/role");
}

fn switchover() -> Script {
    primary("group.sh", "switchover")
}

#[test]
fn a_switchover_appoints_a_secondary_and_disconnects_the_clients_of_a_pod_that_stays() {
    switchover().run().succeeds().calls("set_as_primary('uuid-2', 10)").keeps("/tmp/role").never_calls("offline_mode");
    switchover().env("GUARDIAN_REASON", "Requested").run().succeeds().calls_in_order(&["set_as_primary", "offline_mode = on"]);
}

#[test]
fn a_switchover_appoints_nobody_in_a_secondary_or_without_one() {
    switchover().file("/tmp/role", "secondary").run().succeeds().never_calls("set_as_primary");
    switchover().env("SUCCESSOR", "").run().fails().says("no other member is online").never_calls("set_as_primary");
}

#[test]
fn the_last_member_with_an_older_version_leaves_so_that_the_others_elect_a_primary() {
    let oldest = switchover().env("SUCCESSOR", "uuid-2 1");
    oldest.run().succeeds().has("/tmp/role", "offline").says("mysql-2.mysql.shop.svc was elected").never_calls("set_as_primary");
    oldest.file("/tmp/servers/mysql-2", "grouped").run().fails().says("no other member reports that it is the primary");
}

#[test]
fn that_member_stays_if_its_pod_does_or_another_member_is_not_online() {
    let oldest = || switchover().env("SUCCESSOR", "uuid-2 1");
    oldest().env("GUARDIAN_REASON", "Requested").run().fails().says("Finish the update").keeps("/tmp/role");
    oldest().env("NOT_ONLINE", "1").run().fails().says("until all members are ONLINE").keeps("/tmp/role");
}

fn writes(free: u32) -> Script {
    primary("writes.sh", "writes").stub("df", &format!("echo Filesystem; echo 'disk 2097152 2000000 {free} 99% /var/lib/mysql'"))
}

#[test]
fn the_check_of_writes_names_what_prevents_them() {
    writes(5000).run().prints("");
    writes(12).run().fails().says("no space left");
    writes(5000).file("/tmp/role", "minority").run().fails().says("no quorum");
    writes(5000).file("/tmp/role", "secondary").run().fails().says("not the primary");
    writes(5000).file("/tmp/servers/127", "denied").run().fails().says("cannot be asked: ERROR 1045");
    for (obstacles, reason) in [("1 0 0", "is read-only"), ("0 1 0", "offline mode"), ("0 0 2", "SHOW PROCESSLIST")] {
        writes(5000).env("OBSTACLES", obstacles).run().fails().says(reason);
    }
}

#[test]
fn a_member_disconnects_its_clients_before_it_stops() {
    primary("close.sh", "preStop").run().succeeds().calls_in_order(&["offline_mode = on", "sleep"]);
    primary("close.sh", "preStop").stub("mysql", "exit 1").run().succeeds().never_calls("sleep");
}

mod beside_the_first_version {
    use super::{DATA, FIRST_START, FIRST_VERSION, GROUP, POLICY, RECORD, group, init, init_with_data};

    /// The hooks of both versions log in with these accounts.
    #[test]
    fn both_create_the_same_accounts() {
        for policy in [FIRST_VERSION, POLICY] {
            let accounts =
                ["root@localhost identified by 'secret'", "create user root identified by 'secret'", "grant all on *.*"];
            init(policy, "new/exists").run().succeeds().calls_in_order(&accounts);
        }
    }

    #[test]
    fn its_init_keeps_the_files_of_the_second_version() {
        let script = init_with_data(FIRST_VERSION, "member/exists").file(FIRST_START, "");
        script.file(&format!("{DATA}/guardian-start-{RECORD}"), "0 set").run().succeeds().keeps(DATA);
    }

    #[test]
    fn its_rejoin_compares_members_that_have_a_record_of_a_restart() {
        let (older, newer) = ("alone group:1-8,record:1-3", "alone group:1-9,record:1-3");
        group(FIRST_VERSION, "rejoin", [older, newer, older]).run().succeeds().has(GROUP, "bootstrapped");
        group(FIRST_VERSION, "rejoin", [older, older, newer]).run().fails().lacks(GROUP);
    }

    #[test]
    fn a_member_joins_a_group_that_has_no_table_of_restarts() {
        let done = group(POLICY, "rejoin", ["primary group:1-9", "alone group:1-8", ""]).run();
        done.succeeds().has(GROUP, "joined").never_calls("group_starts");
    }
}
