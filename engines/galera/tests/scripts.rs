//! Tests of Galera's scripts, with stubs for MariaDB's programs.

use guardian_script_tests::Script;

const POLICY: &str = "galera";
const DATA: &str = "/var/lib/mysql/data";
const TABLES: &str = "/var/lib/mysql/data/mysql/tables";
const GRASTATE: &str = "/var/lib/mysql/data/grastate.dat";
/// With this file, the StatefulSet starts the server with `--wsrep-new-cluster`.
const BOOTSTRAP: &str = "/run/mysqld/first";

fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook).folder("/var/lib/mysql").folder("/run/mysqld").env("MYSQL_PWD", "secret")
}

/// The `init` hook on an empty volume, while no cluster answers.
fn init(policy: &str, ordinal: u32, volume: &str) -> Script {
    script(policy, "create.sh", "init")
        .ordinal(ordinal)
        .volume(volume)
        .stub("mariadb", "exit 1")
        .stub("mariadb-install-db", r#"put "${1#*=}/mysql/tables" empty; record "$(cat "${4#*=}")""#)
}

fn with_data(script: Script) -> Script {
    script.file(TABLES, "own").file(GRASTATE, "uuid: 5f0c-1\nsafe_to_bootstrap: 0")
}

#[test]
fn the_first_pod_of_a_new_cluster_creates_the_database_and_bootstraps() {
    let done = init(POLICY, 0, "new/new").file("/var/lib/mysql/data.new/half", "half").run();
    done.succeeds().has(TABLES, "empty").creates(BOOTSTRAP).lacks("/var/lib/mysql/data/half").lacks("/var/lib/mysql/data.new");
}

#[test]
fn no_other_pod_creates_a_database_or_bootstraps_although_no_cluster_answers() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "member/exists"), (0, "unknown/unknown")] {
        init(POLICY, ordinal, volume).run().keeps_waiting().lacks(DATA).lacks(BOOTSTRAP).never_calls("mariadb-install-db");
    }
}

#[test]
fn the_first_pod_does_not_create_the_database_twice() {
    with_data(init(POLICY, 0, "new/new")).run().succeeds().keeps(DATA).creates(BOOTSTRAP).never_calls("mariadb-install-db");
}

#[test]
fn a_failed_installation_leaves_no_data_directory() {
    init(POLICY, 0, "new/new").stub("mariadb-install-db", r#"put "${1#*=}/half" half; exit 1"#).run().fails().lacks(DATA);
}

#[test]
fn the_password_is_quoted_for_sql() {
    init(POLICY, 0, "new/new").env("MYSQL_PWD", r"it's\").run().succeeds().calls(r"identified by 'it\'s\\';");
}

#[test]
fn a_member_keeps_its_data_and_does_not_bootstrap() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown"] {
        with_data(init(POLICY, 0, volume)).run().succeeds().keeps(DATA).lacks(BOOTSTRAP);
    }
}

#[test]
fn a_new_member_gets_an_empty_folder_for_the_state_transfer_once_the_cluster_answers() {
    let done = init(POLICY, 1, "new/exists").stub("mariadb", "after 2 attempts").run();
    done.succeeds().creates(DATA).lacks(TABLES).lacks(BOOTSTRAP);
}

fn restart() -> Script {
    with_data(script(POLICY, "first.sh", "restart"))
}

#[test]
fn the_member_with_the_newest_data_is_marked_safe_to_bootstrap_and_keeps_its_history() {
    restart().run().succeeds().has(GRASTATE, "uuid: 5f0c-1\nsafe_to_bootstrap: 1").creates(BOOTSTRAP).keeps(TABLES);
}

#[test]
fn a_new_history_begins_if_a_member_was_left_out() {
    restart().env("GUARDIAN_WITHOUT", "galera-2").run().succeeds().deletes(GRASTATE).creates(BOOTSTRAP).keeps(TABLES);
}

fn position() -> Script {
    script(POLICY, "position.sh", "position").stub("galera_recovery", "echo --wsrep_start_position=5f0c-1:21")
}

#[test]
fn the_position_comes_from_the_recovery_and_marks_nothing_for_bootstrap() {
    with_data(position()).run().prints("5f0c-1 43").keeps(DATA).lacks(BOOTSTRAP);
    with_data(position()).file(GRASTATE, "uuid: 00000000-0000").run().prints("5f0c-1 42");
}

#[test]
fn missing_data_or_half_a_state_transfer_has_no_position() {
    position().run().prints("none");
    with_data(position()).file("/var/lib/mysql/data/sst_in_progress", "").run().prints("none");
}

fn fence(status: &str, lost: &str) -> Script {
    let mariadb =
        format!(r"case $* in *cluster_status*) printf 'a\t{status}\n';; *) printf 'a\t[fd00::5]:3306,[fd00::6]:3306\n';; esac");
    script(POLICY, "fence.sh", "fence")
        .env("POD_IP", "fd00::5")
        .env("GUARDIAN_NEW_IP", lost)
        .env("GUARDIAN_ABOUT", "galera-2")
        .stub("mariadb", &mariadb)
}

#[test]
fn members_are_known_by_their_ipv6_addresses() {
    fence("Primary", "fd00::6").run().fails().says("galera-2 is still a member");
    fence("Primary", "fd00::7").run().prints("");
}

#[test]
fn a_member_outside_the_primary_component_proves_nothing() {
    fence("non-Primary", "fd00::7").run().fails();
}
