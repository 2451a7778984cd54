//! Tests of the scripts of `mysql-basic`, with a stub for the client.

use guardian_script_tests::Script;

const SOCKETS: &str = "\
Num RefCount Protocol Flags Type St Inode Path
0: 00000002 00000000 00010000 0001 01 11 /run/mysqld/mysqlx.sock
0: 00000002 00000000 00010000 0001 01 12 /run/proxysql.sock
0: 00000003 00000000 00000000 0001 03 13 /run/mysql-connected.sock
0: 00000002 00000000 00010000 0001 01 14 /opt/server/mysql.sock";

/// A server has a source if `APPLIED` is set. With `OLD_NAMES`, it uses the words of MariaDB and MySQL 5.7.
const CLIENT: &str = r#"
    record "login $1:${MYSQL_PWD:-}"
    if [ "${ONLY_PASSWORD-$MYSQL_PWD}" != "$MYSQL_PWD" ]; then echo 'ERROR 1045 (28000): Access denied' >&2; exit 1; fi
    case $* in *--protocol=tcp*) error=${SOURCE_ERROR:-};; *) error=${ERROR:-};; esac
    if [ -n "$error" ]; then echo "$error" >&2; exit 1; fi
    case $* in
      *'show replica status'* | *'show slave status'*)
        case $* in *replica*) if [ -n "${STATUS_ERROR:-}" ]; then echo "$STATUS_ERROR" >&2; exit 1; fi;; esac
        [ -n "${APPLIED:-}" ] || exit 0
        if [ -n "${OLD_NAMES:-}" ]; then source=Master replica=Slave; else source=Source replica=Replica; fi
        printf '   %s\n' '*** 1. row ***' "${source}_Host: db-primary" "${source}_Port: 3307" "${source}_Log_File: binlog.000010" \
          "Read_${source}_Log_Pos: ${RECEIVED:-500}" "Relay_${source}_Log_File: binlog.${APPLIED% *}" "Exec_${source}_Log_Pos: ${APPLIED#* }" \
          "${replica}_IO_Running: ${IO:-Yes}" "${replica}_SQL_Running: ${SQL:-Yes}" "Seconds_Behind_$source: ${LAG:-7}" "SQL_Delay: ${DELAY:-0}" \
          "Last_IO_Errno: 2003" "Last_IO_Error: error connecting" "Last_SQL_Errno: ${SQL_ERRNO:-0}" "Last_SQL_Error: Duplicate entry 'private'" \
          "${replica}_SQL_Running_State: ${STATE:-Applying}";;
      *'show binary log status'*) printf 'binlog.000010\t800\t\t\n';;
      *--protocol=tcp*processlist*) echo "${SOURCE_OBSTACLE:-none}";;
      *processlist*) echo "${OWN_OBSTACLE:-none}";;
      *'select version()'*) printf '%s\t3306\t%s\t*\t%s\n' "${VERSION:-8.4.2}" "${IS_TEMPORARY:-0}" /var/lib/mysql/;;
      *plugin_status*) printf '%b' "${OLD_ACCOUNTS:-}";;
      *'from mysql.user'*) printf '%s\t%s\n' "${ACCOUNT:-open}" "${HASH:-2A}";;
      *skip_networking*) echo "${IS_TEMPORARY:-0}";;
      *read_only*) echo "${READ_ONLY:-0}";;
      *replication_group_members*) echo "${MEMBER_STATE:-}";;
      *datadir*) echo /var/lib/mysql/;;
      *innodb_data_home_dir*) echo "${REDO_FOLDER:-NULL}";;
      *flush_log*) echo "${FLUSHES:-1}";;
      *wsrep_on*) printf 'wsrep_on\t%s\n' "${WSREP:-OFF}";;
      *'select 1') echo 1;;
      *) unexpected;;
    esac"#;

fn script(name: &str, hook: &str) -> Script {
    Script::of("mysql-basic", name, hook)
        .set("db", "db")
        .file("/proc/net/unix", SOCKETS)
        .file("/etc/hosts", "127.0.0.1 localhost\n10.0.0.7 db-1.db.shop.svc db-1")
        .tool("sha256sum")
        .stub("mysql", CLIENT)
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000} 1% volume""#)
}

fn role() -> Script {
    script("role.sh", "role")
}

#[test]
fn a_server_with_a_source_or_read_only_is_a_replica() {
    role().run().prints("primary");
    role().env("READ_ONLY", "OFF").run().prints("primary");
    role().env("APPLIED", "000010 800").run().prints("replica");
    role().env("READ_ONLY", "1").run().prints("replica");
    role().env("ERROR", "ERROR 2002").run().fails().says("ERROR 2002");
}

#[test]
fn an_old_server_is_asked_in_its_own_words_and_a_user_without_privileges_gets_a_role() {
    role().env("APPLIED", "000010 800").env("STATUS_ERROR", "ERROR 1064").run().prints("replica").calls("show slave status");
    role().env("STATUS_ERROR", "ERROR 1227").run().prints("primary");
}

#[test]
fn each_password_of_root_is_tried_and_the_one_that_works_is_remembered() {
    let pod = |works| {
        role()
            .env("MARIADB_ROOT_PASSWORD", "one")
            .env("MYSQL_ROOT_PASSWORD", "two")
            .env("ONLY_PASSWORD", works)
            .folder("/guardian")
    };
    pod("two").run().prints("primary").has("/guardian/login", "MYSQL_ROOT_PASSWORD");
    pod("two").file("/guardian/login", "MYSQL_ROOT_PASSWORD").run().prints("primary").never_calls(":one");
    pod("").run().prints("primary");
    pod("three").env("MYSQL_USER", "app").env("MYSQL_PASSWORD", "three").run().fails().says("ERROR 1045");
}

#[test]
fn the_login_is_found_as_each_image_names_it() {
    let cases: [(&[(&str, &str)], &str); 7] = [
        (&[("MYSQL_USER", "app"), ("MYSQL_PASSWORD", "one")], "root:"),
        (&[("MYSQL_ROOT_PASSWORD", "one"), ("MYSQL_PWD", "of-the-application")], "root:one"),
        (&[("MYSQL_PWD", "one")], "root:one"),
        (&[("MARIADB_ROOT_USER", "admin"), ("MARIADB_ROOT_PASSWORD_FILE", "/run/password")], "admin:from-file"),
        (&[("MYSQL_MASTER_ROOT_PASSWORD_FILE", "/run/password")], "root:from-file"),
        (&[("MARIADB_MASTER_ROOT_PASSWORD", "one")], "root:one"),
        (&[("MYSQL_RANDOM_ROOT_PASSWORD", "yes"), ("MYSQL_USER", "app"), ("MYSQL_PASSWORD", "one")], "app:one"),
    ];
    for (variables, login) in cases {
        let pod = variables.iter().fold(role().file("/run/password", "from-file"), |pod, (name, value)| pod.env(name, value));
        pod.run().succeeds().calls(&format!("login --user={login}")).never_calls("--password");
    }
}

#[test]
fn the_client_and_the_socket_are_found() {
    role().run().calls("--socket=/opt/server/mysql.sock");
    role().file("/proc/net/unix", "").run().succeeds().never_calls("--socket");
    role().stub("mariadb", CLIENT).run().calls("mariadb --user").never_calls("mysql --user");
}

fn rejoin() -> Script {
    script("caught-up.sh", "rejoin")
}

#[test]
fn a_server_without_a_source_has_rejoined_once_its_final_process_answers() {
    rejoin().run().succeeds().never_calls("sleep");
    rejoin().env("IS_TEMPORARY", "1").run().keeps_waiting();
    rejoin().env("ERROR", "ERROR 2002").each_sleep_takes(600).run().keeps_waiting();
    rejoin().env("ERROR", "ERROR 1045").each_sleep_takes(60).run().fails().says("Set MYSQL_ROOT_PASSWORD");
}

#[test]
fn a_login_that_is_refused_during_the_first_start_is_tried_again() {
    let sets_password = format!(r#"after 4 logins || ERROR='ERROR 1045'{CLIENT}"#);
    rejoin().stub("mysql", &sets_password).run().succeeds().calls("sleep");
}

#[test]
fn a_read_only_server_waits_for_its_source_unless_it_is_alone_or_in_a_group() {
    let read_only = || rejoin().env("READ_ONLY", "1").each_sleep_takes(60);
    read_only().run().fails().says("has no source");
    read_only().env("GUARDIAN_REPLICAS", "1").run().succeeds();
    read_only().env("MEMBER_STATE", "ONLINE").run().succeeds();
}

#[test]
fn a_replica_has_rejoined_once_it_has_applied_what_its_source_had() {
    for names in ["", "old"] {
        let replica = |applied| rejoin().env("OLD_NAMES", names).env("APPLIED", applied).each_sleep_takes(60);
        replica("000010 800").run().succeeds().calls("--host=db-primary --protocol=tcp --port=3307");
        replica("000011 4").run().succeeds();
        replica("000010 799").run().keeps_waiting();
        replica("000009 900").run().keeps_waiting();
    }
}

#[test]
fn a_lag_of_zero_does_not_count_while_the_source_has_more() {
    let idle = || rejoin().env("APPLIED", "000010 400").env("LAG", "0").env("STATE", "Replica has read all relay log");
    idle().run().keeps_waiting();
    idle().env("RECEIVED", "800").run().succeeds();
}

#[test]
fn a_delayed_replica_only_has_to_receive() {
    rejoin().env("APPLIED", "000009 4").env("DELAY", "3600").env("RECEIVED", "800").run().succeeds();
}

#[test]
fn without_a_login_to_the_source_a_replica_applies_what_it_has_received() {
    let replica = |applied| rejoin().env("SOURCE_ERROR", "ERROR 1045").env("APPLIED", applied);
    replica("000010 500").run().succeeds();
    replica("000010 499").run().keeps_waiting();
}

#[test]
fn a_replica_that_does_not_replicate_fails_with_the_reason() {
    let replica = || rejoin().env("APPLIED", "000010 800").each_sleep_takes(60);
    replica().env("IO", "Connecting").run().fails().says("error connecting");
    replica().env("SQL", "No").env("SQL_ERRNO", "1062").run().fails().says("stopped with error 1062");
}

#[test]
fn the_write_check_asks_the_primary_also_from_a_replica() {
    let writes = || script("writes.sh", "writes");
    writes().run().succeeds();
    writes().env("OWN_OBSTACLE", "the server is read-only").run().fails().says("read-only");
    writes().env("FREE_KIB", "1023").run().fails().says("no space left");
    let replica = || writes().env("APPLIED", "000010 800").env("OWN_OBSTACLE", "the server is read-only");
    replica().run().succeeds();
    replica().env("SOURCE_OBSTACLE", "writes have waited").run().fails().says("writes have waited");
    replica().env("SOURCE_ERROR", "ERROR 1045").run().succeeds();
    replica().env("SOURCE_ERROR", "ERROR 2003").env("IO", "Connecting").run().fails().says("db-primary does not answer");
}

#[test]
fn a_stopped_replica_reports_no_lag() {
    let metric = |name: &str| script("metric.sh", &format!("metrics.{name}")).env("APPLIED", "000010 800");
    metric("mysql_replica_lag_seconds").run().prints("7");
    metric("mysql_replica_lag_seconds").env("LAG", "NULL").run().succeeds().prints("");
    metric("mysql_follows").run().prints("1");
    metric("mysql_follows").env("SQL", "No").run().prints("0");
}

#[test]
fn the_preflight_reports_each_assumption() {
    let without_dump = || {
        script("preflight.sh", "preflight")
            .env("MYSQL_ROOT_PASSWORD", "one")
            .file("/proc/self/mountinfo", "2 1 8:1 / /var/lib/mysql rw")
    };
    let preflight = || without_dump().stub("mysqldump", "");
    preflight().run().succeeds().prints(
        "ok: The hooks log in as root.\nok: The data in /var/lib/mysql is on a volume.\n\
         ok: The server accepts the password of root in the variable MYSQL_ROOT_PASSWORD.\n\
         ok: InnoDB flushes each commit to disk.\nok: This server has no source.",
    );
    let cases = [
        (preflight().env("ERROR", "ERROR 1045"), "store-password`. [password-rejected]"),
        (preflight().env("ERROR", "ERROR 1045").env("MYSQL_ROOT_PASSWORD", ""), "that the database has. [not-checked]"),
        (preflight().env("ERROR", "ERROR 2002"), "Check that the server runs. [not-checked]"),
        (preflight().file("/proc/self/mountinfo", ""), "mount a PVC there. [data-not-on-volume]"),
        (preflight().env("REDO_FOLDER", "/tmp/redo").folder("/tmp/redo"), "error: The data in /tmp/redo"),
        (preflight().env("FLUSHES", "0"), "Set innodb_flush_log_at_trx_commit to 1. [loses-writes]"),
        (preflight().env("STATUS_ERROR", "ERROR 1227"), "warning: The user root cannot see the replica status"),
        (preflight().env("APPLIED", "000010 800").env("IO", "No"), "error: This replica does not replicate"),
        (preflight().env("WSREP", "ON"), "Use the policy galera-basic"),
        (without_dump(), "[cannot-be-backed-up]"),
    ];
    for (pod, line) in cases {
        pod.run().succeeds().says(line);
    }
}

/// The check before the start of a server of this version, whose volume has a database with these further files in `/data/old`.
fn check_data(server: &str, files: &[(&str, &str)]) -> Script {
    let pod = Script::of("mysql-basic", "check-data.sh", "init")
        .file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw")
        .file("/data/old/ibdata1", "data")
        .folder("/data/old/mysql")
        .env("DATADIR", "/data/old/")
        .stub("mysqld", &format!(r#"case $1 in --version) echo 'mysqld  Ver {server} for Linux';; *) echo "--user=mysql --datadir=$DATADIR";; esac"#));
    files.iter().fold(pod, |pod, (name, text)| pod.file(&format!("/data/old/{name}"), text))
}

#[test]
fn a_server_starts_on_the_data_of_the_previous_version_and_not_on_that_of_a_later_one() {
    let history = r#"{"file_format":"1","upgrade_history":[{"version":"8.4.2","initialize":true},{"version":"9.1.0","maturity":"INNOVATION"}]}"#;
    let (mysql_5, mysql_8) = ([("mysql/user.frm", "x"), ("mysql_upgrade_info", "5.7.44")], [("mysql.ibd", "x")]);
    let mysql_9 = [("mysql.ibd", "x"), ("mysql_upgrade_history", history)];
    let mariadb = [("aria_log_control", "x"), ("mysql/user.frm", "x"), ("mysql_upgrade_info", "10.11.6-MariaDB")];
    let fit: [(&str, &[_]); 6] = [
        ("8.0.40", &mysql_5),
        ("8.4.2", &mysql_8),
        ("9.1.0", &mysql_9),
        ("11.4.2-MariaDB", &mariadb),
        ("10.11.2-MariaDB", &mysql_5),
        ("unknown", &mariadb),
    ];
    for (server, files) in fit {
        check_data(server, files).run().succeeds().keeps("/data");
    }
    let unfit: [(&str, &[_]); 6] = [
        ("8.4.2", &mysql_5),
        ("5.7.44", &mysql_8),
        ("8.4.2", &mysql_9),
        ("10.6.1-MariaDB", &mariadb),
        ("11.4.2-MariaDB", &mysql_8),
        ("8.4.2", &mariadb),
    ];
    for (server, files) in unfit {
        check_data(server, files).run().fails().says("cannot open the data");
    }
}

#[test]
fn a_server_does_not_start_empty_beside_its_old_data() {
    let pod = || check_data("8.4.2", &[("mysql.ibd", "x")]);
    pod().env("DATADIR", "/data/new").run().fails().says("would start empty");
    pod().env("GUARDIAN_FOLDER", "/data").run().fails().says("would start empty");
    pod().env("GUARDIAN_FOLDER", "/data").env("GUARDIAN_ALLOW_DATA_CHANGE", "true").run().succeeds();
    // A start script may pass another folder.
    pod().env("DATADIR", "/data").run().succeeds();
    pod().env("DATADIR", "").run().succeeds();
}

fn inspect() -> Script {
    script("inspect.sh", "inspect").env("MYSQL_ROOT_PASSWORD", "one").folder("/guardian")
}

#[test]
fn accounts_with_the_old_plugin_block_only_the_releases_that_are_still_ahead() {
    let pod = |version| inspect().env("VERSION", version).env("OLD_ACCOUNTS", r"a@%\nb@%\nc@%\nd@%\n").run();
    pod("5.7.44-log")
        .says("version: MySQL 5.7.44\n")
        .says("blocks: 8.4 ")
        .says("blocks: 9.0 ")
        .says("In MySQL 8.0, run ALTER USER");
    pod("8.0.36").says("blocks: 8.4 ").says("blocks: 9.0 ").says("lock out a@%, b@%, c@% and others. Run ALTER USER");
    pod("8.4.2").says("blocks: 8.4 ").says("blocks: 9.0 ");
    pod("9.1.0").prints("version: MySQL 9.1.0\nfolder: /var/lib/mysql");
    pod("10.11.6-MariaDB-log").prints("version: MariaDB 10.11.6\nfolder: /var/lib/mysql");
    inspect().env("VERSION", "8.0.36").run().prints("version: MySQL 8.0.36\nfolder: /var/lib/mysql");
}

#[test]
fn only_a_refusal_of_the_password_counts_as_a_rejection() {
    for (error, rule) in [
        (1045, "password-rejected"),
        (1862, "password-rejected"),
        (1524, "password-rejected"),
        (1040, "not-checked"),
        (1130, "not-checked"),
    ] {
        inspect()
            .env("SOURCE_ERROR", &format!("ERROR {error}"))
            .run()
            .succeeds()
            .says(&format!("[{rule}]"))
            .calls("--host=10.0.0.7");
    }
    inspect().env("ACCOUNT", "locks").run().says("[not-checked]").never_calls("--protocol=tcp");
    inspect().file("/etc/hosts", "127.0.1.1 db-1").run().says("[not-checked]").never_calls("--protocol=tcp");
    inspect().env("ERROR", "ERROR 2002").run().fails();
    inspect().env("IS_TEMPORARY", "1").run().prints("");
}

#[test]
fn a_rejected_password_is_tried_again_only_after_a_change_or_an_hour() {
    // These are the digests of `root`, and of the socket's inode with the account and the password. The clock shows 1700000000.
    let pod = |end: u32| inspect().file("/guardian/failed-login-481349", &format!("ce67aa {end} 1045"));
    pod(1_700_000_001).run().says("[password-rejected]").never_calls("--protocol=tcp");
    for changed in
        [pod(1_700_000_000), pod(1_700_000_001).env("HASH", "2B"), pod(1_700_000_001).env("MYSQL_ROOT_PASSWORD", "two")]
    {
        changed.run().prints("version: MySQL 8.4.2\nfolder: /var/lib/mysql").calls("--protocol=tcp");
    }
    inspect().env("SOURCE_ERROR", "ERROR 1045").run().has("/guardian/failed-login-481349", "ce67aa 1700003600 1045");
}

#[test]
fn only_a_pod_without_any_database_asks_whether_it_may_start() {
    check_data("8.4.2", &[("mysql.ibd", "x")]).env("GUARDIAN_EXIT_IF_EMPTY", "75").run().succeeds();
    let empty =
        Script::of("mysql-basic", "check-data.sh", "init").file("/proc/self/mountinfo", "2 1 8:1 / /data rw - ext4 disk rw");
    let empty = empty.folder("/data").stub("mysqld", "echo 'mysqld  Ver 8.4.2 for Linux'");
    empty.run().succeeds();
    empty.env("GUARDIAN_EXIT_IF_EMPTY", "75").run().fails();
}
