//! Tests of Galera's scripts, with stubs for MariaDB's programs.

use guardian_script_tests::Script;

const POLICY: &str = "galera";
const FIRST_VERSION: &str = "galera@1";
const DATA: &str = "/var/lib/mysql/data";
const TABLES: &str = "/var/lib/mysql/data/mysql/tables";
const GRASTATE: &str = "/var/lib/mysql/data/grastate.dat";
const AWAITS_TRANSFER: &str = "/var/lib/mysql/data/guardian-awaits-transfer";
const VERSION: &str = "/var/lib/mysql/data/mysql_upgrade_info";
/// With this file, the StatefulSet starts the server with `--wsrep-new-cluster`.
const BOOTSTRAP: &str = "/run/mysqld/first";

/// MariaDB 10.11, whose recovery finds `POSITION`.
const MARIADBD: &str = r#"
    case $* in
      --version) echo 'mariadbd  Ver 10.11.6-MariaDB for debian-linux-gnu on x86_64';;
      *--wsrep-recover*) [ -z "$POSITION" ] || echo "2026-01-01 0 [Note] WSREP: Recovered position: $POSITION" >&2;;
      *--skip-networking*) trap 'exit 0' TERM; serve;;
      *) unexpected;;
    esac"#;

/// The client of `init`. The cluster answers only with `CLUSTER_ANSWERS`. Like the real one, it prints a statement that fails.
const INIT_CLIENT: &str = r#"
    case $* in
      --host=*) eval "${CLUSTER_ANSWERS:-false}";;
      *--execute=*) await_server;;
      *) sql=$(cat); case $sql in *broken*) echo "$sql"; echo 'ERROR 1064 near broken'; exit 1;; esac; record "$sql";;
    esac"#;

fn script(policy: &str, name: &str, hook: &str) -> Script {
    let script = Script::of(policy, name, hook).folder("/var/lib/mysql").folder("/run/mysqld").folder("/guardian");
    script.env("MYSQL_PWD", "secret").stub("id", "echo mysql").stub("mariadbd", MARIADBD)
}

/// The `init` hook on an empty volume, while no cluster answers.
fn init(policy: &str, ordinal: u32, volume: &str) -> Script {
    let script = script(policy, "create.sh", "init").ordinal(ordinal).volume(volume).env("GUARDIAN_READY_PEERS", "");
    script.each_sleep_takes(100).stub("mariadb", INIT_CLIENT).stub("mariadb-install-db", r#"put "${1#*=}/mysql/tables" empty"#)
}

fn founder() -> Script {
    init(POLICY, 0, "new/new")
}

fn beside_a_cluster(script: Script) -> Script {
    script.env("CLUSTER_ANSWERS", "true")
}

fn with_data(script: Script) -> Script {
    script.file(TABLES, "own").file(GRASTATE, "uuid: 5f0c-1\nsafe_to_bootstrap: 0")
}

#[test]
fn the_first_pod_of_a_new_cluster_creates_the_database_and_bootstraps() {
    let done = founder().folder(DATA).file("/var/lib/mysql/data.new/half", "half").run();
    done.succeeds().has(TABLES, "empty").creates(BOOTSTRAP).lacks("/var/lib/mysql/data/half").lacks("/var/lib/mysql/data.new");
    done.calls("create user app identified by 'secret'").never_calls("root@");
}

#[test]
fn the_first_pod_need_not_have_the_ordinal_0() {
    init(POLICY, 5, "new/new").env("GUARDIAN_FIRST_ORDINAL", "5").run().succeeds().has(TABLES, "empty").creates(BOOTSTRAP);
}

#[test]
fn no_other_pod_creates_a_database_or_bootstraps_although_no_cluster_answers() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "unknown/unknown")] {
        init(POLICY, ordinal, volume).run().fails().says("no member answers").lacks(DATA).lacks(BOOTSTRAP);
    }
}

#[test]
fn init_says_why_it_cannot_reach_a_cluster_that_runs() {
    let joiner = || init(POLICY, 1, "new/exists");
    joiner().pods("GUARDIAN_READY_PEERS", &[0]).run().fails().says("init containers have a network").lacks(DATA);
    joiner().env("CLUSTER_ANSWERS", "echo Access denied; false").run().fails().says("MYSQL_PWD must match").lacks(DATA);
}

#[test]
fn the_first_pod_does_not_create_the_database_twice() {
    with_data(founder()).run().succeeds().keeps(DATA).creates(BOOTSTRAP).never_calls("mariadb-install-db");
}

#[test]
fn the_first_pod_starts_no_cluster_on_an_incomplete_state_transfer() {
    founder().file(GRASTATE, "uuid: 00000000-0000").run().fails().says("incomplete state transfer").lacks(BOOTSTRAP);
}

#[test]
fn a_failed_installation_leaves_no_data_directory() {
    founder().stub("mariadb-install-db", r#"put "${1#*=}/half" half; exit 1"#).run().fails().lacks(DATA).lacks(BOOTSTRAP);
    founder().stub("mariadbd", "crash").run().fails().says("has ended").lacks(DATA).lacks(BOOTSTRAP);
    founder().file("/docker-entrypoint-initdb.d/1.sql", "broken").run().fails().lacks(DATA).lacks(BOOTSTRAP);
}

#[test]
fn the_password_is_quoted_for_sql() {
    founder().env("MYSQL_PWD", r"it's\").run().succeeds().calls(r"identified by 'it\'s\\';");
}

#[test]
fn an_error_is_reported_without_the_statement_that_has_the_password() {
    founder().env("MYSQL_PWD", "broken").run().fails().says("MariaDB refused to create the user app: ERROR 1064.");
}

#[test]
fn the_variables_and_init_scripts_of_the_official_image_are_used() {
    let script = founder().env("MARIADB_DATABASE", "shop").env("MYSQL_USER", "till").env("MARIADB_ROOT_PASSWORD", "top");
    let script = script.env("MARIADB_PASSWORD_FILE", "/config/till").file("/config/till", "filed");
    let script = script.folder("/usr/share/zoneinfo").stub("mariadb-tzinfo-to-sql", "echo insert into time_zone");
    script.file("/docker-entrypoint-initdb.d/1.sql", "create table one").run().succeeds().calls_in_order(&[
        "exists `shop`",
        "'till' identified by 'filed'",
        "root@'%' identified by 'top'",
        "insert into time_zone",
        "--database=shop",
        "create table one",
    ]);
}

#[test]
fn a_user_id_without_a_name_is_refused() {
    founder().stub("id", "exit 1").run().fails().says("Run the pod as the user mysql").lacks(DATA);
}

#[test]
fn a_member_keeps_its_data_and_does_not_bootstrap() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown"] {
        with_data(init(POLICY, 0, volume)).run().succeeds().keeps(DATA).lacks(BOOTSTRAP);
    }
}

#[test]
fn a_member_without_its_data_folder_does_not_start() {
    let member = beside_a_cluster(init(POLICY, 1, "member/exists"));
    member.run().fails().says("/var/lib/mysql/data is empty or missing").says("delete the PVC").lacks(DATA);
    member.folder(DATA).run().fails().lacks(AWAITS_TRANSFER);
}

#[test]
fn a_member_whose_state_transfer_was_interrupted_starts_again() {
    for file in [AWAITS_TRANSFER, GRASTATE, "/var/lib/mysql/data/sst_in_progress"] {
        init(POLICY, 1, "member/exists").file(file, "").run().succeeds().lacks(BOOTSTRAP);
    }
}

#[test]
fn other_data_is_neither_hidden_nor_left_to_a_state_transfer() {
    founder().file("/var/lib/mysql/ibdata1", "own").run().fails().says("but one in /var/lib/mysql.").lacks(DATA);
    let joiner = beside_a_cluster(init(POLICY, 1, "new/exists"));
    joiner.file("/var/lib/mysql/data/dump.sql", "own").run().fails().says("no system tables").keeps(DATA);
}

#[test]
fn an_older_series_does_not_touch_the_data() {
    let member = |version| with_data(init(POLICY, 1, "member/exists")).file(VERSION, version).run();
    member("11.4.2-MariaDB").fails().says("Go back to the newer image").keeps(DATA);
    member("10.11.9-MariaDB").succeeds();
    member("10.6.20-MariaDB").succeeds();
    with_data(position("5f0c-1:21")).file(VERSION, "11.4.2-MariaDB").run().fails().never_calls("--wsrep-recover");
}

#[test]
fn a_new_member_gets_a_folder_for_the_state_transfer_once_the_cluster_answers() {
    let done = init(POLICY, 1, "new/exists").stub("mariadb", "after 2 attempts").run();
    done.succeeds().creates(AWAITS_TRANSFER).lacks(TABLES).lacks(BOOTSTRAP);
}

fn restart(policy: &str) -> Script {
    script(policy, "first.sh", "restart")
}

#[test]
fn the_member_with_the_newest_data_is_marked_safe_to_bootstrap_and_keeps_its_history() {
    let done = with_data(restart(POLICY)).run();
    done.succeeds().has(GRASTATE, "uuid: 5f0c-1\nsafe_to_bootstrap: 1").creates(BOOTSTRAP).keeps(TABLES);
}

#[test]
fn a_new_history_begins_if_a_member_was_left_out() {
    let done = with_data(restart(POLICY)).env("GUARDIAN_WITHOUT", "galera-2").run();
    done.succeeds().deletes(GRASTATE).creates(BOOTSTRAP).keeps(TABLES);
}

#[test]
fn a_pod_without_a_database_does_not_start_the_cluster() {
    restart(POLICY).run().fails().says("no complete database").lacks(BOOTSTRAP);
}

fn position(recovered: &str) -> Script {
    script(POLICY, "position.sh", "position").env("POSITION", recovered)
}

#[test]
fn the_position_comes_from_the_recovery_and_marks_nothing_for_bootstrap() {
    with_data(position("5f0c-1:21")).run().prints("5f0c-1 43").keeps(DATA).lacks(BOOTSTRAP);
    with_data(position("5f0c-1:21,0-1-7")).run().prints("5f0c-1 43");
    with_data(position("5f0c-1:21")).file(GRASTATE, "uuid: 00000000-0000").run().prints("5f0c-1 42");
}

#[test]
fn a_new_volume_or_half_a_state_transfer_has_no_position() {
    position("5f0c-1:21").volume("new/exists").run().prints("none");
    position("00000000-0000:-1").file(TABLES, "never in a cluster").run().prints("none");
    with_data(position("00000000-0000:-1")).volume("new/exists").run().prints("none");
    with_data(position("5f0c-1:21")).file("/var/lib/mysql/data/sst_in_progress", "").run().prints("none");
}

#[test]
fn a_member_that_cannot_tell_its_position_does_not_count_as_empty() {
    position("5f0c-1:21").run().fails().says("is empty or missing");
    with_data(position("00000000-0000:-1")).run().fails().says("--without galera-1");
    with_data(position("")).run().fails().says("reported no position");
    with_data(position("")).stub("mariadbd", "echo InnoDB is corrupt; exit 1").run().fails().says("InnoDB is corrupt");
}

/// A server whose status variables are those of a member in sync, except for these.
fn with_status(script: Script, changed: &[(&str, &str)]) -> Script {
    let usual = [
        ("wsrep_cluster_status", "Primary"),
        ("wsrep_ready", "ON"),
        ("wsrep_local_state_comment", "Synced"),
        ("wsrep_incoming_addresses", "[fd00::5]:3306,[fd00::6]:3306"),
        ("datadir", DATA),
        ("read_only", "OFF"),
        ("wsrep_reject_queries", "NONE"),
    ];
    let lines = usual.map(|line| *changed.iter().find(|other| other.0 == line.0).unwrap_or(&line));
    let mariadb = r#"
        case $* in
          *processlist*) echo "${BLOCKED:-0}";;
          *'show global'*) cat /tmp/status;;
          *) grep "^$(echo "$*" | cut -d\' -f2)" /tmp/status;;
        esac"#;
    script.file("/tmp/status", &lines.map(|(name, value)| format!("{name}\t{value}")).join("\n")).stub("mariadb", mariadb)
}

fn fence(policy: &str, lost: &str, changed: &[(&str, &str)]) -> Script {
    let script = script(policy, "fence.sh", "fence").env("POD_IP", "fd00::5").env("GUARDIAN_NEW_IP", lost);
    with_status(script.env("GUARDIAN_ABOUT", "galera-2"), changed)
}

#[test]
fn members_are_known_by_their_ipv6_addresses() {
    fence(POLICY, "fd00::6", &[]).run().fails().says("galera-2 is still a member");
    fence(POLICY, "fd00::7", &[]).run().prints("");
}

#[test]
fn nothing_is_proved_outside_the_primary_component_or_without_addresses() {
    fence(POLICY, "fd00::7", &[("wsrep_cluster_status", "non-Primary")]).run().fails().says("not in the primary component");
    fence(POLICY, "fd00::7", &[("wsrep_incoming_addresses", "AUTO,AUTO")]).run().fails().says("POD_IP");
    fence(POLICY, "", &[]).run().fails().says("address of galera-2 is unknown");
}

#[test]
fn rejoin_ends_only_when_the_member_is_in_sync() {
    let rejoin = |changed: &[(&str, &str)]| with_status(script(POLICY, "synced.sh", "rejoin"), changed);
    rejoin(&[]).run().succeeds();
    rejoin(&[("wsrep_local_state_comment", "Donor/Desynced")]).run().succeeds();
    rejoin(&[("wsrep_local_state_comment", "Joined")]).run().keeps_waiting();
    rejoin(&[("wsrep_cluster_status", "non-Primary")]).run().keeps_waiting();
    rejoin(&[]).stub("mariadb", "exit 1").run().keeps_waiting();
    rejoin(&[]).stub("mariadb", "echo Access denied >&2; exit 1").run().fails().says("unix_socket");
}

#[test]
fn the_check_of_writes_names_what_prevents_them() {
    let df = r#"echo Filesystem; echo "disk 2097152 2000000 ${FREE:-5000} 99% /var/lib/mysql""#;
    let writes = |changed: &[(&str, &str)]| with_status(script(POLICY, "writes.sh", "writes"), changed).stub("df", df);
    writes(&[]).run().prints("");
    writes(&[]).env("FREE", "0").run().fails().says("no space left");
    writes(&[]).env("BLOCKED", "3").run().fails().says("SHOW PROCESSLIST");
    writes(&[("wsrep_cluster_status", "non-Primary")]).run().fails().says("no quorum");
    writes(&[("wsrep_ready", "OFF")]).run().fails().says("not caught up");
    writes(&[("read_only", "ON")]).run().fails().says("is read-only");
    writes(&[("wsrep_reject_queries", "ALL")]).run().fails().says("rejects all queries");
}

fn first_position(recovered: &str) -> Script {
    script(FIRST_VERSION, "position.sh", "position").stub("galera_recovery", &format!("echo --wsrep_start_position={recovered}"))
}

mod beside_the_first_version {
    use super::{AWAITS_TRANSFER, BOOTSTRAP, DATA, FIRST_VERSION, POLICY, first_position, init, position, restart, with_data};

    #[test]
    fn the_init_of_each_version_keeps_what_the_restart_of_the_other_has_written() {
        for policy in [FIRST_VERSION, POLICY] {
            with_data(restart(policy)).run().succeeds().creates(BOOTSTRAP);
            with_data(init(policy, 1, "member/exists")).file(BOOTSTRAP, "").run().succeeds().keeps(BOOTSTRAP).keeps(DATA);
        }
    }

    /// The policy may change while some members have answered and others have not.
    #[test]
    fn both_print_the_same_position() {
        with_data(first_position("5f0c-1:21")).run().prints("5f0c-1 43");
        with_data(position("5f0c-1:21")).run().prints("5f0c-1 43");
    }

    #[test]
    fn each_accepts_the_folder_that_the_other_has_made_for_a_state_transfer() {
        init(FIRST_VERSION, 1, "member/exists").file(AWAITS_TRANSFER, "").run().succeeds();
        first_position("5f0c-1:21").file(AWAITS_TRANSFER, "").run().prints("none");
        position("5f0c-1:21").volume("new/exists").folder(DATA).run().prints("none");
    }
}
