//! Tests of the scripts of `postgres-basic`, with a stub for psql.

use guardian_script_tests::Script;

const LOCK_FILE: &str = "7\n/data/main\n1700000000\n6543\n/run/sockets\n*";
const ON_A_CLAIM: &str = "1 0 0:1 / / rw - overlay overlay rw\n2 1 8:1 / /data rw - ext4 disk rw";

/// `SAMPLES` lists the answers about the primary's and the standby's WAL, and the last one is repeated.
const PSQL: &str = r#"
    record "login $PGUSER:$PGPASSWORD at ${PGHOST:-default}:${PGPORT:-default}"
    if [ "${ONLY_LOGIN:-$PGUSER:$PGPASSWORD}" != "$PGUSER:$PGPASSWORD" ]; then echo "password authentication failed for $PGUSER" >&2; exit 2; fi
    if [ "$1" = -h ]; then error=${REMOTE_ERROR:-}; else error=${LOCAL_ERROR:-}; fi
    if [ -n "$error" ]; then echo "$error" >&2; exit 2; fi
    case $* in
      *server_version_num) echo 170006;;
      *'version()') echo "PostgreSQL 17.6 on x86_64-pc-linux-${LIBC:-gnu}, compiled by gcc";;
      *datcollversion*) echo "${CHANGED_COLLATION:-}";;
      -h*transaction_read_only*) echo "${REMOTE_OBSTACLE:-none}";;
      *transaction_read_only*) echo "${OWN_OBSTACLE:-none}";;
      *pg_database* | *pg_collation*) ;;
      -h*'then 0'*) echo "${REMOTE_TIMELINE:-0}";;
      *'then 0'*) echo "${OWN_TIMELINE:-2}";;
      *latest_end_lsn*) add samples 1; echo "$SAMPLES" | tr , '\n' | head -n "$total" | tail -n 1;;
      *sender_host*) echo "${UPSTREAM-db-primary 5432}";;
      -h*pg_is_in_recovery*) echo "${REMOTE_IN_RECOVERY:-t}";;
      *pg_is_in_recovery*) echo "${IN_RECOVERY:-f}";;
      *pg_has_role*) echo "${IS_PRIVILEGED:-t}";;
      *fsync*) echo "${UNSAFE:-}";;
      *synchronous_standby_names*) ;;
      *'count(*)'*) echo "${STREAMS:-1}";;
      *'select 1') echo 1;;
      *) unexpected;;
    esac"#;

fn script(name: &str, hook: &str) -> Script {
    Script::of("postgres-basic", name, hook)
        .set("db", "db")
        .env("PGDATA", "/data/main")
        .file("/data/main/postmaster.pid", LOCK_FILE)
        .stub("psql", PSQL)
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000}""#)
}

fn role() -> Script {
    script("role.sh", "role")
}

#[test]
fn the_role_of_a_primary_has_its_timeline() {
    role().run().prints("primary 2");
    role().env("OWN_TIMELINE", "0").run().prints("replica");
    role().env("LOCAL_ERROR", "the database system is starting up").run().fails();
}

#[test]
fn the_login_is_found_as_each_image_names_it() {
    let cases: [(&[(&str, &str)], &str); 8] = [
        (&[], "postgres:"),
        (&[("POSTGRES_USER", "shop"), ("POSTGRES_PASSWORD", "one")], "shop:one"),
        (&[("POSTGRES_PASSWORD_FILE", "/run/password")], "postgres:from-file"),
        (&[("POSTGRES_USER", "shop"), ("POSTGRES_POSTGRES_PASSWORD_FILE", "/run/password")], "postgres:from-file"),
        (&[("PATRONI_SUPERUSER_USERNAME", "admin"), ("PATRONI_SUPERUSER_PASSWORD", "one")], "admin:one"),
        (&[("PGUSER", "own"), ("PGPASSWORD", "two"), ("POSTGRES_PASSWORD", "one")], "own:two"),
        (&[("PGUSER", "shop"), ("POSTGRES_PASSWORD", "one"), ("POSTGRES_POSTGRES_PASSWORD", "two")], "shop:one"),
        (&[("PGPASSWORD", "one"), ("POSTGRES_USER", "shop"), ("POSTGRES_POSTGRES_PASSWORD", "two")], "shop:one"),
    ];
    for (variables, login) in cases {
        let pod = variables.iter().fold(role().file("/run/password", "from-file"), |pod, (name, value)| pod.env(name, value));
        pod.run().succeeds().calls(&format!("login {login} at"));
    }
}

#[test]
fn each_login_of_the_pod_is_tried_and_the_one_that_works_is_remembered() {
    let pod = |works: &str| {
        let pod = role().env("POSTGRES_USER", "shop").env("POSTGRES_PASSWORD", "one").env("POSTGRES_POSTGRES_PASSWORD", "two");
        pod.env("ONLY_LOGIN", works).folder("/guardian")
    };
    pod("shop:one").run().prints("primary 2").has("/guardian/login", "image");
    pod("postgres:one").run().prints("primary 2");
    pod("shop:one").file("/guardian/login", "image").run().prints("primary 2").never_calls("postgres:two");
    pod("postgres:two").file("/guardian/login", "image").run().prints("primary 2").has("/guardian/login", "likely");
    pod("postgres:new").run().fails().says("authentication failed for postgres");
}

#[test]
fn the_identity_is_the_number_at_the_start_of_the_control_file() {
    let identity = || script("identity.sh", "identity").file("/data/main/global/pg_control", "abcdefgh and more");
    identity().run().prints("7523094288207667809");
    identity().env("PGDATA", "").run().prints("");
}

#[test]
fn the_socket_and_the_port_come_from_the_lock_file_of_the_server() {
    role().env("PGHOST", "another-server").run().calls("at /run/sockets:6543");
    let without_variable = role().env("PGDATA", "");
    without_variable.run().calls("at default:default");
    without_variable.file("/proc/7/cwd/postmaster.pid", LOCK_FILE).run().calls("at /run/sockets:6543");
}

#[test]
fn tcp_is_used_only_if_the_socket_refuses_the_unix_user() {
    role().env("LOCAL_ERROR", "Peer authentication failed").env("REMOTE_TIMELINE", "3").run().prints("primary 3");
    role().env("LOCAL_ERROR", "password authentication failed").run().fails().never_calls("127.0.0.1");
}

fn rejoin() -> Script {
    script("caught-up.sh", "rejoin")
}

fn standby(positions: &str) -> Script {
    rejoin().env("OWN_TIMELINE", "0").env("SAMPLES", positions)
}

#[test]
fn a_single_pod_has_rejoined_as_soon_as_it_answers() {
    rejoin().pods("GUARDIAN_READY_PEERS", &[]).run().succeeds().never_calls("sleep");
    rejoin().env("LOCAL_ERROR", "the database system is starting up").each_sleep_takes(600).run().keeps_waiting();
}

#[test]
fn a_refused_login_ends_the_wait_with_advice() {
    rejoin().env("LOCAL_ERROR", "password authentication failed").run().fails().says("Set PGUSER and PGPASSWORD");
}

#[test]
fn a_former_primary_has_not_rejoined() {
    rejoin().env("REMOTE_TIMELINE", "3").run().fails().says("db-0 was promoted after it");
    rejoin().env("REMOTE_ERROR", "no answer").run().succeeds();
}

#[test]
fn a_standby_has_rejoined_once_it_has_replayed_what_the_primary_had_when_it_connected() {
    standby("0 10,500 20,900 30,2000 900").run().succeeds().says("has caught up");
    standby("500 20,900 30,2000 899").run().keeps_waiting();
}

#[test]
fn the_first_answer_after_connecting_does_not_count() {
    standby("10 10,900 10").run().keeps_waiting();
}

#[test]
fn a_standby_without_progress_fails_with_the_reason() {
    standby("0 10").each_sleep_takes(60).run().fails().says("has not streamed");
    standby("900 10").each_sleep_takes(60).run().fails().says("has replayed no WAL");
    standby("0 10,0 20,0 30,0 40,50 50").each_sleep_takes(60).run().succeeds();
}

fn writes() -> Script {
    script("writes.sh", "writes")
}

#[test]
fn the_write_check_names_what_keeps_the_primary_from_writing() {
    writes().run().succeeds();
    writes().env("OWN_OBSTACLE", "the primary is read-only").run().fails().says("read-only");
    writes().env("FREE_KIB", "1023").run().fails().says("no space left on the volume of /data/main");
}

#[test]
fn the_write_check_of_a_standby_asks_its_primary() {
    let standby = || writes().env("OWN_OBSTACLE", "standby");
    standby().run().succeeds().calls("-h db-primary");
    standby().env("REMOTE_OBSTACLE", "commits wait").run().fails().says("commits wait");
    standby().env("REMOTE_OBSTACLE", "standby").run().fails().says("and so is db-primary");
    standby().env("REMOTE_ERROR", "Connection refused").run().fails().says("Connection refused");
    standby().env("REMOTE_ERROR", "connection requires a valid client certificate").run().succeeds();
    standby().env("UPSTREAM", "").run().fails().says("streams from no primary");
}

fn preflight_without_dump_programs() -> Script {
    script("preflight.sh", "preflight").file("/proc/self/mountinfo", ON_A_CLAIM)
}

fn preflight() -> Script {
    preflight_without_dump_programs().stub("pg_dump", "").stub("pg_dumpall", "")
}

#[test]
fn the_preflight_of_a_healthy_primary_has_no_complaint() {
    preflight().run().succeeds().prints(
        "ok: The data in /data/main is on a volume.\nok: The hooks can query the server as postgres.\n\
         ok: PostgreSQL flushes each commit to disk.\nok: This pod is the primary. Connected standbys: 1.",
    );
}

#[test]
fn the_preflight_reports_each_assumption_that_fails() {
    let cases = [
        (preflight().env("LOCAL_ERROR", "password authentication failed"), "error: The hooks cannot log in as postgres"),
        (preflight_without_dump_programs().stub("pg_dump", ""), "lacks pg_dumpall. Use volume snapshots"),
        (preflight().env("IS_PRIVILEGED", "f"), "Grant pg_monitor"),
        (preflight().env("UNSAFE", "fsync"), "warning: A crash can lose acknowledged commits. Turn on fsync. [loses-writes]"),
        (preflight().env("CHANGED_COLLATION", "shop"), "version. [collation-changed]"),
        (preflight().env("REMOTE_IN_RECOVERY", "f"), "error: Both this pod and db-0 are primaries"),
        (preflight().env("IN_RECOVERY", "t").env("STREAMS", "0"), "error: This standby streams from no primary"),
    ];
    for (pod, line) in cases {
        pod.run().succeeds().says(line);
    }
}

#[test]
fn only_a_persistent_mount_of_the_container_keeps_the_data() {
    let of_docker = format!("/var/lib/docker/volumes/{}/_data", "0a".repeat(32));
    let of_kind = format!("{of_docker}/local-path-provisioner/pvc-1");
    for (source, file_system, volumes, is_kept) in [
        (of_docker.as_str(), "ext4", None, false),
        (&of_kind, "ext4", None, true),
        ("/var/any-runtime/1", "ext4", Some("/data"), false),
        ("/", "ext4", Some(""), false),
        ("/", "tmpfs", Some("/data"), false),
        ("/", "tmpfs", Some("/data\n/data/main"), true),
    ] {
        let mounts = format!("{ON_A_CLAIM}\n3 1 8:2 {source} /data/main rw - {file_system} disk rw");
        let mut pod = preflight().file("/proc/self/mountinfo", &mounts);
        if let Some(volumes) = volumes {
            pod = pod.env("GUARDIAN_VOLUMES", volumes);
        }
        pod.run().says(if is_kept { "ok: The data in /data/main is on a volume." } else { "[data-not-on-volume]" });
    }
}

#[test]
fn the_preflight_finds_data_that_a_restart_would_lose() {
    let mounted = |source: &str, point: &str| {
        preflight().file("/proc/self/mountinfo", &format!("{ON_A_CLAIM}\n3 1 8:2 {source} {point} rw - ext4 disk rw")).run()
    };
    mounted("/var/pods/1/volumes/kubernetes.io~empty-dir/data", "/data/main")
        .says("error: The data in /data/main is on an emptyDir");
    mounted("/var/cri/containers/1/volumes/2", "/data/main").says("error: The data in /data/main is on no volume");
    mounted("/var/pods/1/volumes/kubernetes.io~empty-dir/data", "/data/mai").says("is on a volume.");
    mounted("/var/containers/1/userdata/volumes/2", "/data/main").says("[data-not-on-volume]");
    let in_memory = format!("{ON_A_CLAIM}\n3 1 0:9 / /data/main rw - tmpfs tmpfs rw");
    preflight().file("/proc/self/mountinfo", &in_memory).run().says("[data-not-on-volume]");
    let without_volume = || preflight().file("/proc/self/mountinfo", "1 0 0:1 / / rw");
    without_volume().run().says("is on no volume");
    without_volume().env("LOCAL_ERROR", "password authentication failed").run().says("[data-not-on-volume]");
}

fn inspect() -> Script {
    script("inspect.sh", "inspect").folder("/guardian").file("/data/main/PG_VERSION", "17")
}

#[test]
fn the_inspection_names_the_version_and_the_c_library() {
    inspect().run().prints("version: PostgreSQL 17.6\nlibc: glibc\nfolder: /data/main");
    inspect().env("LIBC", "musl").run().prints("version: PostgreSQL 17.6\nlibc: musl\nfolder: /data/main");
    inspect().env("LOCAL_ERROR", "the database system is starting up").run().fails();
    inspect().env("ONLY_LOGIN", "postgres:other").run().prints("version: PostgreSQL 17\nfolder: /data/main\npartial: no login");
}

#[test]
fn the_inspection_leaves_a_refused_login_to_the_role_check() {
    role().folder("/guardian").env("ONLY_LOGIN", "postgres:other").run().fails().creates("/guardian/login-refused");
    inspect().file("/guardian/login-refused", "9999999999").run().succeeds().never_calls("psql");
    role().file("/guardian/login-refused", "9999999999").run().succeeds().lacks("/guardian/login-refused");
}

#[test]
fn the_inspection_tries_each_account_once_with_its_own_password() {
    let psql = r#"
        case $1+${PGPASSWORD:-} in
          -h+) echo 'fe_sendauth: no password supplied' >&2; exit 2;;
          -h+*) record "client $PGUSER:$PGPASSWORD at $2"; echo 'FATAL:  password authentication failed' >&2; exit 2;;
        esac
        case $* in *pg_roles*) echo "${HAS_ROLE:-t}|f";; *server_version_num) echo 170006;; esac"#;
    let pod = |variables: &[(&str, &str)]| {
        let pod = inspect().stub("psql", psql).tool("sha256sum").file("/etc/hosts", "127.0.0.1 localhost\n10.0.0.7 db-1.db db-1");
        variables.iter().fold(pod.file("/run/password", "from-file"), |pod, (name, value)| pod.env(name, value)).run()
    };
    let cases: [(&[(&str, &str)], &str); 7] = [
        (&[("POSTGRES_PASSWORD_FILE", "/run/password")], "postgres:from-file"),
        (&[("POSTGRES_USER", "shop"), ("POSTGRES_PASSWORD", "one"), ("POSTGRES_POSTGRES_PASSWORD", "two")], "shop:one"),
        (&[("POSTGRES_USER", "shop"), ("POSTGRES_PASSWORD", "one"), ("POSTGRES_POSTGRES_PASSWORD", "two")], "postgres:two"),
        (&[("POSTGRES_REPLICATION_USER", "copier"), ("POSTGRES_REPLICATION_PASSWORD", "one")], "copier:one"),
        (&[("PATRONI_SUPERUSER_USERNAME", "admin"), ("PATRONI_SUPERUSER_PASSWORD", "one")], "admin:one"),
        (&[("USERDB_USER", "shop"), ("USERDB_PASSWORD", "one")], "shop:one"),
        (&[("PGUSER", "own"), ("PGPASSWORD", "one")], "own:one"),
    ];
    for (variables, login) in cases {
        pod(variables).calls(&format!("client {login} at 10.0.0.7")).says("[password-rejected]");
    }
    // The hooks have guessed this login, and no client uses it.
    let guessed =
        inspect().stub("psql", psql).tool("sha256sum").file("/etc/hosts", "10.0.0.7 db-1").file("/guardian/login", "postgres");
    guessed
        .env("POSTGRES_USER", "shop")
        .env("POSTGRES_PASSWORD", "one")
        .run()
        .calls("client shop:one")
        .never_calls("client postgres");
    // The read replicas of some charts have the application's password without its user's name.
    pod(&[("POSTGRES_PASSWORD", "one"), ("POSTGRES_POSTGRES_PASSWORD", "two")]).never_calls("client postgres:one");
    pod(&[("POSTGRES_POSTGRES_PASSWORD", "two"), ("HAS_ROLE", "f")]).never_calls("client");
    pod(&[("POSTGRES_PASSWORD", "one"), ("GUARDIAN_POD", "in-the-host-network")]).never_calls("client").says("[not-checked]");
}

/// The check before the start of PostgreSQL 18, whose volume at `/data` has a database of this version in `old`.
fn check_data(version: &str, folder: &str) -> Script {
    Script::of("postgres-basic", "check-data.sh", "init")
        .env("PGDATA", folder)
        .file("/proc/self/mountinfo", ON_A_CLAIM)
        .file("/data/old/PG_VERSION", version)
        .file("/data/old/global/pg_control", "control")
        .stub("postgres", "echo 'postgres (PostgreSQL) 18.1 (Debian 18.1-1)'")
}

#[test]
fn the_server_does_not_start_on_a_volume_whose_files_are_half_swapped() {
    let with = |file| check_data("18", "/data/old").file(file, "").run();
    with("/data/.guardian-exchange/half-swapped").fails().says("guardian status").keeps("/data");
    with("/data/.guardian-exchange/id/state").succeeds();
}

#[test]
fn the_server_does_not_start_on_the_data_of_another_version_unless_its_image_can_open_that() {
    check_data("17", "/data/old").run().fails().says("PostgreSQL 18 cannot open the data of PostgreSQL 17").keeps("/data");
    check_data("18", "/data/old").run().succeeds();
    check_data("17", "/data/old").folder("/usr/lib/postgresql/17").run().succeeds();
    check_data("17", "/data/old").env("GUARDIAN_ALLOW_DATA_CHANGE", "true").run().succeeds();
    check_data("17", "/data/old").stub("postgres", "exit 127").run().succeeds();
}

#[test]
fn the_server_does_not_start_empty_beside_its_old_data() {
    let named = |folder| check_data("18", folder).env("GUARDIAN_FOLDER", folder);
    let started_with_folder = |pod: Script| pod.file("/data/old/postmaster.opts", r#"postgres "-D" "old""#);
    for pod in [
        check_data("17", "/data/18/docker"),
        check_data("18", "/data/new"),
        started_with_folder(named("/data/new")),
        named("/var/lib/new"),
    ] {
        pod.run().fails().says("would start empty").says("/data/old").keeps("/data");
    }
    // An upgrade has left the old folder, Patroni makes a new copy, or a start script chooses the folder.
    let upgraded =
        check_data("17", "/data/new").file("/data/new/PG_VERSION", "18").file("/data/new/global/pg_control", "control");
    let by_script =
        [check_data("18", "/data"), check_data("18", "/var/lib/image"), started_with_folder(check_data("18", "/data/new"))];
    for pod in [upgraded, named("/data/new").stub("patroni", ""), check_data("17", "")].into_iter().chain(by_script) {
        pod.run().succeeds();
    }
}

#[test]
fn the_official_image_does_not_start_on_data_whose_configuration_was_in_another_image() {
    let started_by =
        |program| check_data("18", "/data/old").stub("docker-entrypoint.sh", "").file("/data/old/postmaster.opts", program);
    let moved = || started_by("/opt/bitnami/postgresql/bin/postgres");
    moved().run().fails().says("lacks postgresql.conf").keeps("/data");
    let mounts = format!("{ON_A_CLAIM}\n3 1 8:2 / /etc/postgresql ro - ext4 disk rw");
    for pod in [
        moved().file("/proc/self/mountinfo", &mounts).file("/etc/postgresql/own.conf", "port = 5432"),
        moved().file("/data/old/postgresql.conf", "port = 5432"),
        moved().folder("/opt/bitnami"),
        started_by("/usr/local/bin/postgres"),
    ] {
        pod.run().succeeds();
    }
}

#[test]
fn the_server_starts_on_a_new_volume() {
    let pod = Script::of("postgres-basic", "check-data.sh", "init").env("GUARDIAN_FOLDER", "/data/pg");
    pod.file("/proc/self/mountinfo", ON_A_CLAIM).folder("/data/lost+found").stub("postgres", "").run().succeeds();
}

#[test]
fn another_image_does_not_start_empty_in_its_own_folder_beside_the_volume() {
    let hardened = || check_data("18", "/var/lib/postgresql/18/data");
    let opened_before = || hardened().file("/data/old/postmaster.opts", "/usr/local/bin/postgres");
    opened_before().run().fails().says("would start empty").says("/data/old").keeps("/data");
    // The same image has opened the data, so a start script leads the server there.
    opened_before().file("/usr/local/bin/postgres", "").run().succeeds();
    let official = hardened()
        .file("/proc/self/mountinfo", &ON_A_CLAIM.replace(" /data ", " /var/lib/postgresql/data "))
        .file("/var/lib/postgresql/data/PG_VERSION", "18")
        .file("/var/lib/postgresql/data/global/pg_control", "control");
    official.run().fails().says("there is a database in /var/lib/postgresql/data");
    let by_script = official.file("/var/lib/postgresql/data/postmaster.opts", "/usr/local/bin/postgres");
    by_script.file("/usr/local/bin/postgres", "").run().succeeds();
}

#[test]
fn the_data_is_checked_in_images_that_set_no_pgdata() {
    let sclorg = || check_data("18", "").stub("run-postgresql", "");
    let bitnami = check_data("18", "").folder("/opt/bitnami/postgresql");
    for (image, folder) in
        [(sclorg(), "/var/lib/pgsql/data/userdata"), (sclorg(), "/var/lib/pgsql/data"), (bitnami, "/bitnami/postgresql/data")]
    {
        let pod = image.folder("/guardian").file(&format!("{folder}/global/pg_control"), "control");
        let version_file = format!("{folder}/PG_VERSION");
        pod.clone().file(&version_file, "17").run().fails().says("cannot open");
        pod.file(&version_file, "18").run().succeeds().has("/guardian/reserve-folder", &format!("{folder}\nmeasures"));
    }
}

#[test]
fn the_variables_of_immich_name_the_superuser_only_in_its_image() {
    let pod = role().env("DB_USERNAME", "photos").env("DB_PASSWORD_FILE", "/run/password").file("/run/password", "one");
    pod.run().succeeds().calls("login postgres: at");
    pod.stub("immich-docker-entrypoint.sh", "").run().succeeds().calls("login photos:one at");
}

#[test]
fn only_a_pod_without_any_database_asks_whether_it_may_start() {
    let asking = |pod: Script| pod.env("GUARDIAN_EXIT_IF_EMPTY", "75");
    asking(check_data("18", "/data/old")).run().succeeds();
    let empty = Script::of("postgres-basic", "check-data.sh", "init").env("GUARDIAN_FOLDER", "/data/pg").stub("postgres", "");
    let empty = asking(empty.file("/proc/self/mountinfo", ON_A_CLAIM).folder("/data/lost+found"));
    empty.run().fails().never_says("would start empty");
    empty.stub("patroni", "").run().succeeds();
}

#[test]
fn an_allowed_change_of_the_data_skips_no_other_check() {
    let allowed = check_data("17", "/data/old").env("GUARDIAN_ALLOW_DATA_CHANGE", "true").folder("/guardian");
    allowed.run().succeeds().creates("/guardian/reserve-folder");
    allowed.file("/data/.guardian-exchange/half-swapped", "").run().fails().says("guardian status");
}
