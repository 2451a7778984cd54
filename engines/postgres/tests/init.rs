//! `follow.sh` creates, rewinds, copies and deletes the data directory before PostgreSQL starts.

use guardian_script_tests::Script;

use super::{DATA, ROWS, data, script};

/// The primary has timeline 2, and is up while the file `/tmp/primary-down` is missing. The peers are standbys of timeline 1.
const PSQL: &str = r#"
    case $2 in *postgres-primary*) [ ! -e /tmp/primary-down ] || exit 2;; esac
    case $* in
      *-Xq*) ;;
      *postgres-primary*pg_is_in_recovery*) echo "${TIMELINE_OF_PRIMARY:-2}";;
      *pg_is_in_recovery*) echo "${TIMELINE_OF_PEERS:-0}";;
      *min_recovery_end_timeline*) echo "${PEERS_KNOW_TIMELINE:-1}";;
      *timeline_id*) echo "${TIMELINE_OF_CHECKPOINT:-2}";;
      *system_identifier*) echo 77;;
      *regexp_matches*) echo "${IS_PAST_FORK:-0}";;
      *pg_ls_waldir*) echo "${WAL_SEGMENTS_KEPT:-1}";;
      *stateful_guardian.read_only*) echo "${PRIMARY_IS_FULL:-}";;
      *server_version_num*) echo 15;;
      *pg_database_size*) echo 500000;;
      *IDENTIFY_SYSTEM*) exit "${REFUSES_REPLICATION:-0}";;
      *checkpoint) ;;
      *) unexpected;;
    esac"#;

const PG_ISREADY: &str = r#"
    case $* in
      *postgres-primary*) [ ! -e /tmp/primary-down ] || exit 2;;
      *) exit "${PEERS_ARE_UNREACHABLE:-0}";;
    esac"#;

const PG_CONTROLDATA: &str = r#"
    echo "Database system identifier: ${IDENTIFIER-77}"
    echo "Database cluster state: ${STATE:-shut down}"
    echo 'Minimum recovery ending location: 0/30'
    echo "Min recovery ending loc's timeline: 1""#;

const PG_BASEBACKUP: &str = r#"
    if [ -e "$2" ]; then echo "directory $2 exists but is not empty" >&2; exit 1; fi
    if [ -e "$PGDATA" ]; then record "the old data is still there"; fi
    put "$2/base/rows" copied
    put "$2/PG_VERSION" 15
    put "$2/postgresql.auto.conf" "primary_conninfo = 'user=postgres password=secret host=former'""#;

pub(super) const NO_ANCESTOR: &str = "echo 'could not find common ancestor of the timelines' >&2; exit 1";
const PRIMARY_DIES: &str = "put /tmp/primary-down ''; echo 'connection to server failed' >&2; exit 1";
const FOLLOWS: &str = "primary_conninfo = 'host=postgres-primary tcp_user_timeout=5000'";

/// The hook on a new volume with enough room, while the primary answers.
pub(super) fn init() -> Script {
    script("postgres", "follow.sh", "init")
        .volume("new/exists")
        .stub("psql", PSQL)
        .stub("pg_isready", PG_ISREADY)
        .stub("pg_controldata", PG_CONTROLDATA)
        .stub("pg_rewind", r#"put "$2/base/rows" rewound"#)
        .stub("pg_basebackup", PG_BASEBACKUP)
        .stub("initdb", r#"[ ! -e "$2" ] || exit 1; put "$2/base/rows" empty"#)
        .stub("id", "echo 999")
        .stub("sync", "")
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000}""#)
}

/// The hook on the volume of a former primary. `base/old-table` is a file that no copy brings back.
pub(super) fn former_primary() -> Script {
    init()
        .volume("member/exists")
        .file(ROWS, "own")
        .file(&data("/PG_VERSION"), "15")
        .file(&data("/base/old-table"), "own")
        .file(&data("/pg_wal/000000010000000000000003"), "WAL")
        .file(&data("/postgresql.auto.conf"), FOLLOWS)
}

fn standby() -> Script {
    former_primary().file(&data("/standby.signal"), "").env("STATE", "shut down in recovery")
}

fn without_primary(script: Script) -> Script {
    script.file("/tmp/primary-down", "")
}

pub(super) fn first_pod() -> Script {
    without_primary(init()).ordinal(0).volume("new/new")
}

#[test]
fn the_first_pod_of_a_new_cluster_runs_initdb_whatever_its_ordinal() {
    for pod in [first_pod(), first_pod().ordinal(1).env("GUARDIAN_FIRST_ORDINAL", "1")] {
        pod.run().succeeds().has(ROWS, "empty").lacks(&data(".new")).calls("--data-checksums").never_calls("secret");
    }
}

#[test]
fn the_first_start_follows_the_variables_and_scripts_of_the_image() {
    let pod = first_pod().env("PGUSER", "shop").env("POSTGRES_INITDB_ARGS", "--locale='en US'");
    let done = pod.file("/docker-entrypoint-initdb.d/tables.sql", "create table t ()").run();
    done.succeeds().calls("--username=shop").calls("--locale=en US").calls_in_order(&[
        "--wait start",
        "tables.sql",
        "--wait stop",
    ]);
}

/// A pod that has only the variables of the public image, and its program for the first start.
fn with_entry_point(pod: Script) -> Script {
    let first_start = r#"
        record "creates $POSTGRES_DB for $POSTGRES_USER:$POSTGRES_PASSWORD${POSTGRES_PASSWORD_FILE:-} with $POSTGRES_INITDB_ARGS"
        put "$PGDATA/base/rows" 'of the image'
        put "$PGDATA/pg_hba.conf" 'host all all all md5'"#;
    let pod = pod.env("PGUSER", "").env("PGPASSWORD", "").env("POSTGRES_USER", "shop");
    pod.env("POSTGRES_PASSWORD_FILE", "/run/password")
        .file("/run/password", r"a:b\c")
        .stub("docker-ensure-initdb.sh", first_start)
}

const REPLICATES: &str =
    "host all all all md5\n\n# Added by stateful-guardian for the standbys.\nhost replication \"shop\" all md5";

#[test]
fn the_entry_point_of_the_image_does_the_first_start() {
    let done = with_entry_point(first_pod()).env("POSTGRES_INITDB_ARGS", "--locale=C").run();
    done.succeeds().has(ROWS, "of the image").calls(r"creates shop for shop:a:b\c with --data-checksums --locale=C");
    done.has(&data("/pg_hba.conf"), REPLICATES).lacks(&data(".new"));
}

#[test]
fn the_entry_point_is_not_used_if_it_would_not_create_the_user_of_the_hooks() {
    with_entry_point(first_pod()).env("PGUSER", "postgres").run().succeeds().has(ROWS, "empty").calls("--username=postgres");
}

#[test]
fn a_failed_entry_point_leaves_no_data_directory() {
    with_entry_point(first_pod())
        .stub("docker-ensure-initdb.sh", r#"put "$PGDATA/base/rows" half; exit 1"#)
        .run()
        .fails()
        .lacks(DATA);
}

#[test]
fn a_server_without_a_login_in_its_environment_replicates_with_a_password_file() {
    let done = with_entry_point(init()).run();
    done.succeeds().has("/guardian/pgpass", r"*:*:*:*:a\:b\\c");
    done.has(
        &data("/postgresql.auto.conf"),
        "primary_conninfo = 'host=postgres-primary tcp_user_timeout=5000 user=shop passfile=/guardian/pgpass'",
    );
    init().run().succeeds().lacks("/guardian/pgpass");
}

#[test]
fn an_adopted_database_admits_standbys_only_where_it_admits_all_clients() {
    let rules = data("/pg_hba.conf");
    let adopted = |text: &str| with_entry_point(without_primary(former_primary())).file(&rules, text).run();
    adopted("host all all all md5").succeeds().has(&rules, REPLICATES);
    for text in [REPLICATES, "host all all 127.0.0.1/32 trust", "host shop shop all md5", "# host all all all md5"] {
        adopted(text).succeeds().keeps(&rules);
    }
}

#[test]
fn root_continues_as_postgres_before_it_touches_the_data() {
    let root = former_primary().stub("id", "echo 0").stub("chown", "");
    root.run().fails().says("Set runAsUser").keeps(DATA);
    root.stub("gosu", "")
        .run()
        .succeeds()
        .calls_in_order(&["chown postgres /var/lib/postgresql/data", "gosu postgres sh"])
        .keeps(DATA);
}

#[test]
fn no_database_is_created_outside_of_a_volume() {
    let mounted = |source: &str| first_pod().file("/proc/self/mountinfo", &format!("2 1 8:1 {source} rw"));
    for source in ["/ /data", "/var/io.containerd.grpc.v1.cri/containers/1/volumes/2 /var/lib/postgresql/data"] {
        mounted(source).run().fails().says("is on no volume").lacks(DATA);
    }
    mounted("/ /var/lib/postgresql").run().succeeds().has(ROWS, "empty");
}

#[test]
fn a_failed_first_start_leaves_no_data_directory() {
    first_pod().stub("initdb", r#"put "$2/base/rows" half; exit 1"#).run().fails().lacks(DATA);
    first_pod().stub("psql", "exit 3").run().fails().lacks(DATA);
}

#[test]
fn an_unknown_user_id_gets_a_name_or_a_clear_error() {
    let pod = first_pod().stub("id", r#"[ "$1" != -un ] && echo 12345"#).folder("/usr/lib");
    pod.run().fails().says("cannot run as user id 12345").never_calls("initdb");
    pod.file("/usr/lib/x86/libnss_wrapper.so", "").run().succeeds().creates("/guardian/passwd").has(ROWS, "empty");
}

#[test]
fn no_other_pod_runs_initdb_although_no_primary_answers() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "unknown/unknown")] {
        first_pod().ordinal(ordinal).volume(volume).run().keeps_waiting().lacks(DATA).never_calls("initdb");
    }
}

#[test]
fn no_empty_database_starts_on_the_volume_of_a_member() {
    let pod = first_pod().volume("member/exists").file(&data(".first"), "");
    pod.run().fails().says("there is no database in").lacks(DATA).never_calls("initdb");
}

#[test]
fn a_folder_with_other_files_is_left_alone() {
    init().file(&data("/nested/PG_VERSION"), "15").run().fails().says("has files, but no PG_VERSION").keeps(DATA);
}

#[test]
fn the_first_pod_does_not_run_initdb_over_its_data() {
    without_primary(former_primary()).ordinal(0).volume("new/new").run().succeeds().keeps(DATA).never_calls("initdb");
}

#[test]
fn a_new_volume_gets_a_base_backup_that_follows_the_service_without_a_password() {
    let done = init().file(&data(".new/base/half"), "half").run();
    done.succeeds().has(ROWS, "copied").creates(&data("/standby.signal")).has(&data("/postgresql.auto.conf"), FOLLOWS);
    done.lacks(&data("/base/half")).lacks(&data(".new"));
}

#[test]
fn no_base_backup_is_taken_from_a_standby() {
    init().env("TIMELINE_OF_PRIMARY", "0").run().keeps_waiting().lacks(DATA).never_calls("pg_basebackup");
}

#[test]
fn another_major_version_stops_before_anything_changes() {
    standby().env("VERSION", "16").run().fails().says("is from PostgreSQL 15").keeps(DATA).never_calls("pg_rewind");
    init().env("VERSION", "16").run().fails().says("The primary runs PostgreSQL 15").never_calls("pg_basebackup");
}

#[test]
fn the_data_of_another_database_is_left_alone() {
    standby().env("IDENTIFIER", "78").run().fails().says("belongs to another database").keeps(DATA);
    standby().env("IDENTIFIER", "").run().fails().says("cannot be read").says("guardian volume replace").keeps(DATA);
}

#[test]
fn a_swap_that_was_interrupted_is_completed() {
    let pod = without_primary(init()).volume("member/exists").file(&data(".old/base/rows"), "own");
    let pod =
        pod.file(&data(".new/base/rows"), "copied").file(&data(".new/PG_VERSION"), "15").file(&data(".new/standby.signal"), "");
    pod.run().succeeds().has(ROWS, "copied").lacks(&data(".old"));
}

#[test]
fn a_former_primary_is_rewound_and_not_copied() {
    for volume in ["member/exists", "left/exists"] {
        let done = former_primary().volume(volume).run();
        done.succeeds().has(ROWS, "rewound").keeps(&data("/base/old-table")).creates(&data("/standby.signal"));
        done.lacks(&data(".half")).never_calls("pg_basebackup").never_calls("-XAtqc checkpoint");
    }
}

#[test]
fn the_primary_makes_a_checkpoint_first_if_its_last_one_is_from_before_its_promotion() {
    former_primary().env("TIMELINE_OF_CHECKPOINT", "1").run().succeeds().calls_in_order(&["-XAtqc checkpoint", "pg_rewind"]);
}

#[test]
fn a_former_primary_is_copied_if_pg_rewind_would_not_see_its_own_writes() {
    for pod in [former_primary().env("TIMELINE_OF_PRIMARY", "1"), former_primary().volume("copy/exists")] {
        pod.run().succeeds().has(ROWS, "copied").never_calls("pg_rewind");
    }
}

#[test]
fn data_is_untouched_while_no_other_primary_exists() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown"] {
        without_primary(former_primary()).volume(volume).run().succeeds().keeps(DATA).lacks(&data("/standby.signal"));
    }
}

#[test]
fn a_former_primary_whose_successor_is_silent_starts_as_a_standby_with_its_data() {
    let pod = || without_primary(former_primary());
    for pod in [pod().env("PEERS_KNOW_TIMELINE", "2"), pod().pods("GUARDIAN_PRIMARY", &[2]), pod().volume("left/exists")] {
        pod.run().succeeds().keeps(ROWS).creates(&data("/standby.signal"));
    }
}

#[test]
fn a_former_primary_finds_its_successor_before_the_service_does() {
    let done = without_primary(former_primary()).env("TIMELINE_OF_PEERS", "2").run();
    done.succeeds().calls("--source-server=host=postgres-0.postgres.shop.svc").creates(&data("/standby.signal"));
}

#[test]
fn without_network_a_former_primary_does_not_start_and_a_standby_does() {
    let cut_off = |pod| without_primary(pod).env("PEERS_ARE_UNREACHABLE", "2");
    cut_off(former_primary()).run().fails().says("reaches none of them").keeps(DATA);
    cut_off(former_primary()).pods("GUARDIAN_READY_PEERS", &[]).run().succeeds().keeps(DATA);
    cut_off(standby()).run().succeeds().keeps(DATA);
}

#[test]
fn a_standby_that_has_crashed_is_copied_only_if_it_is_ahead_of_the_primary() {
    let crashed = standby().env("STATE", "in archive recovery");
    crashed.run().succeeds().keeps(DATA).never_calls("pg_rewind");
    crashed.env("IS_PAST_FORK", "1").run().succeeds().has(ROWS, "copied");
}

#[test]
fn a_standby_starts_with_its_data_if_the_primary_dies_or_hangs_during_pg_rewind() {
    for rewind in [PRIMARY_DIES, "exit 124"] {
        standby().stub("pg_rewind", rewind).run().succeeds().keeps(DATA).lacks(&data(".half"));
    }
}

#[test]
fn a_connection_error_of_pg_rewind_replaces_no_data() {
    let done = former_primary().stub("pg_rewind", "echo 'connection to server failed' >&2; exit 1").run();
    done.fails().keeps(DATA).lacks(&data(".half")).never_calls("pg_basebackup");
}

#[test]
fn a_standby_on_the_timeline_of_the_primary_needs_no_checksums() {
    let pod = standby().env("TIMELINE_OF_PRIMARY", "1").env("TIMELINE_OF_CHECKPOINT", "1");
    pod.stub("pg_rewind", "echo 'target server needs to use either data checksums' >&2; exit 1").run().succeeds().keeps(DATA);
}

#[test]
fn a_wrong_password_changes_nothing() {
    former_primary().stub("psql", "exit 2").run().fails().says("check the password").keeps(DATA);
}

#[test]
fn the_pod_that_was_chosen_after_a_total_loss_starts_as_it_is() {
    let chosen = without_primary(former_primary()).file(&data(".first"), "").env("PEERS_KNOW_TIMELINE", "2");
    chosen.run().succeeds().keeps(DATA).deletes(&data(".first")).lacks(&data("/standby.signal"));
}

#[test]
fn the_lock_file_is_removed_a_minute_before_the_rewind_only_in_a_large_database() {
    let crashed = former_primary().file(&data("/postmaster.pid"), "7");
    crashed.run().succeeds().keeps(&data("/postmaster.pid"));
    let done = crashed.stub("du", r"printf '2048\tbase\n'").run();
    done.succeeds().deletes(&data("/postmaster.pid")).lacks(&data(".lock")).calls_in_order(&["sleep 65", "pg_rewind"]);
}

#[test]
fn data_that_cannot_be_rewound_is_replaced_once_the_copy_is_complete() {
    let done = former_primary().stub("pg_rewind", NO_ANCESTOR).run();
    done.succeeds().has(ROWS, "copied").deletes(&data("/base/old-table")).calls("the old data is still there");
    done.lacks(&data(".old")).lacks(&data(".new")).lacks(&data(".half"));
}

#[test]
fn data_is_copied_if_the_primary_has_recycled_the_wal_that_it_needs() {
    standby().env("WAL_SEGMENTS_KEPT", "0").run().succeeds().has(ROWS, "copied");
}

/// Version 1 leaves an empty mark.
#[test]
fn data_is_copied_after_an_interrupted_rewind_unless_that_has_provably_changed_nothing() {
    for mark in ["", "another-boot", "this-boot\npg_rewind: rewinding from last common checkpoint"] {
        former_primary().file(&data(".half"), mark).run().succeeds().has(ROWS, "copied").deletes(&data(".half"));
    }
    former_primary().file(&data(".half"), "this-boot").run().succeeds().has(ROWS, "rewound");
}

#[test]
fn a_rewind_that_fails_halfway_leaves_its_mark() {
    let rewind = format!("echo 'rewinding from last common checkpoint' >&2; {PRIMARY_DIES}");
    former_primary().stub("pg_rewind", &rewind).run().fails().creates(&data(".half"));
}

#[test]
fn a_failed_base_backup_leaves_the_old_data() {
    let pod = former_primary().stub("pg_rewind", NO_ANCESTOR).stub("pg_basebackup", r#"put "$2/base/rows" half; exit 1"#);
    pod.run().fails().keeps(DATA).lacks(&data(".half"));
}

#[test]
fn without_room_for_both_the_old_data_is_deleted_only_if_the_copy_can_start() {
    let pod = former_primary().stub("pg_rewind", NO_ANCESTOR).env("FREE_KIB", "499999");
    pod.run().succeeds().has(ROWS, "copied").never_calls("the old data is still there");
    pod.env("REFUSES_REPLICATION", "2").run().fails().says("refuses replication connections").keeps(DATA);
}

#[test]
fn nothing_is_copied_from_a_primary_whose_volume_is_full() {
    let stale = standby().env("WAL_SEGMENTS_KEPT", "0").env("PRIMARY_IS_FULL", "yes");
    stale.run().succeeds().never_calls("pg_basebackup");
    let diverged = former_primary().stub("pg_rewind", NO_ANCESTOR).env("FREE_KIB", "499999");
    diverged.env("PRIMARY_IS_FULL", "yes").run().fails().says("volume is full").keeps(DATA);
    init().env("PRIMARY_IS_FULL", "yes").run().fails().never_calls("pg_basebackup");
}

#[test]
fn what_version_1_or_a_switchover_has_left_in_the_settings_is_removed() {
    let settings = "default_transaction_read_only = 'on'\nprimary_conninfo = 'password=secret host=/cut-off'";
    let rules = "host all all all reject # closed for a switchover\nlocal all all trust";
    let pod = without_primary(standby()).file(&data("/postgresql.auto.conf"), settings).file(&data("/pg_hba.conf"), rules);
    pod.run().succeeds().has(&data("/postgresql.auto.conf"), FOLLOWS).has(&data("/pg_hba.conf"), "local all all trust");
}

/// A pod keeps its `init` when the guardian is upgraded.
#[test]
fn the_init_of_an_earlier_release_undoes_what_the_present_fence_has_set() {
    for policy in ["postgres@1", "postgres@6"] {
        let pod = script(policy, "follow.sh", "init").stub("psql", "exit 2").stub("pg_isready", "exit 2");
        let pod = pod
            .stub("id", "echo 999")
            .stub("pg_controldata", "echo 'Database cluster state: shut down'")
            .file(ROWS, "own")
            .file(&data("/PG_VERSION"), "15");
        let pod = pod.stub("postgres", "echo 'postgres (PostgreSQL) 15.8'").file(&data("/standby.signal"), "");
        let done = pod.file(&data("/postgresql.auto.conf"), "primary_conninfo = 'host=/cut-off'").run();
        done.succeeds().has(&data("/postgresql.auto.conf"), "primary_conninfo = 'host=postgres-primary'");
    }
}

#[test]
fn a_user_without_a_name_gets_one_for_pg_rewind_or_else_a_copy() {
    let rewind = r#"grep -qs :1000: "${NSS_WRAPPER_PASSWD:-none}" || { echo 'could not look up effective user ID' >&2; exit 1; }
        put "$2/base/rows" rewound"#;
    let pod = former_primary().stub("id", r#"[ "$1" != -un ] && echo 1000"#).stub("pg_rewind", rewind);
    pod.run().succeeds().has(ROWS, "copied");
    for wrapper in ["/usr/lib/libnss_wrapper.so", "/usr/lib/x86_64-linux-gnu/libnss_wrapper.so"] {
        pod.clone().file(wrapper, "").run().succeeds().has(ROWS, "rewound");
    }
}

#[test]
fn an_init_script_may_read_an_unset_variable_as_under_the_usual_entry_point() {
    let first_start = r#"put "$PGDATA/base/rows" empty
        exec bash -c 'set -eu; run_scripts() { . /docker-entrypoint-initdb.d/own.sh; }; run_scripts'"#;
    let pod = with_entry_point(first_pod()).tool("bash").stub("docker-ensure-initdb.sh", first_start);
    let with_script = |text| pod.clone().file("/docker-entrypoint-initdb.d/own.sh", text).run();
    with_script(r#"[ -z "$OPTIONAL" ]"#).succeeds();
    with_script(r#"exec 2> /dev/null; set -u; [ -z "$REQUIRED" ]"#).fails().lacks(DATA);
}
