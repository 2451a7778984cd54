//! What `postgres@1` does wrong. Each test asserts the faulty result, and its comment has the right one.

use guardian_script_tests::Script;

use super::{DATA, ROWS, data, script};

const POLICY: &str = "postgres@1";

/// Answers the queries of `follow.sh`. The primary is up while the file `/tmp/primary-down` is missing.
const PSQL: &str = r#"
    case $2 in postgres-primary) [ ! -e /tmp/primary-down ] || exit 2;; esac
    case $* in
      *pg_is_in_recovery*) echo f;;
      *min_recovery_end_timeline*) echo "${PEERS_KNOW_A_LATER_TIMELINE:-f}";;
      *pg_ls_waldir*) echo "${WAL_SEGMENTS_KEPT:-1}";;
      *pg_database_size*) echo 500000;;
      *) unexpected;;
    esac"#;

const PG_BASEBACKUP: &str = r#"
    if [ -e "$2" ]; then echo "directory $2 exists but is not empty" >&2; exit 1; fi
    if [ -e "$PGDATA" ]; then record "the old data is still there"; fi
    put "$2/base/rows" copied
    put "$2/postgresql.auto.conf" "primary_conninfo = 'user=postgres password=secret host=postgres-primary'"
    put "$2/standby.signal" ''"#;

const REWIND_FINDS_NO_ANCESTOR: &str = "echo 'could not find common ancestor of the timelines' >&2; exit 1";

/// The `init` hook on an empty volume with enough room, while the primary answers.
fn init(policy: &str) -> Script {
    script(policy, "follow.sh", "init")
        .stub("psql", PSQL)
        .stub("pg_isready", "[ ! -e /tmp/primary-down ] || exit 2")
        .stub(
            "pg_controldata",
            r#"echo "Database cluster state: ${STATE:-shut down}"; echo 'Minimum recovery ending location: 0/30'"#,
        )
        .stub("pg_rewind", r#"put "$2/base/rows" rewound"#)
        .stub("pg_basebackup", PG_BASEBACKUP)
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000}""#)
}

/// The `init` hook on the volume of a former primary. `base/old-table` is a file that no copy brings back.
pub(super) fn init_with_data(policy: &str) -> Script {
    init(policy)
        .file(ROWS, "own")
        .file(&data("/base/old-table"), "own")
        .file(&data("/pg_wal/000000010000000000000003"), "WAL")
        .file(&data("/postgresql.auto.conf"), "primary_conninfo = 'host=postgres-primary'")
}

fn without_primary(script: Script) -> Script {
    script.file("/tmp/primary-down", "")
}

/// The data should stay until a primary answers from which it can be copied.
#[test]
fn the_data_of_a_member_that_has_left_is_deleted_although_no_primary_answers() {
    without_primary(init_with_data(POLICY)).volume("left/exists").run().keeps_waiting().lacks(DATA);
}

/// A connection error says nothing about the data, so the script should fail or try the rewind again.
#[test]
fn a_connection_error_of_pg_rewind_replaces_intact_data() {
    let done = init_with_data(POLICY).stub("pg_rewind", "echo 'connection to server failed' >&2; exit 1").run();
    done.succeeds().has(ROWS, "copied").deletes(&data("/base/old-table"));
}

/// The standby should start with its intact data, because the failover needs it.
#[test]
fn a_standby_waits_for_ever_if_the_primary_dies_before_pg_rewind_connects() {
    let standby = init_with_data(POLICY).file(&data("/standby.signal"), "").env("STATE", "shut down in recovery");
    let rewind = "put /tmp/primary-down ''; echo 'connection to server failed' >&2; exit 1";
    standby.stub("pg_rewind", rewind).run().keeps_waiting().keeps(DATA);
}

/// The old data should stay until a replication connection has shown that the base backup can start.
#[test]
fn without_room_the_data_is_deleted_for_a_base_backup_that_cannot_start() {
    let script = init_with_data(POLICY).stub("pg_rewind", REWIND_FINDS_NO_ANCESTOR).env("FREE_KIB", "1");
    script.stub("pg_basebackup", "echo 'no pg_hba.conf entry for replication' >&2; exit 1").run().fails().lacks(DATA);
}

/// The script should finish the swap by renaming the complete copy.
#[test]
fn both_copies_are_deleted_after_a_crash_between_the_two_renames() {
    let script = without_primary(init(POLICY)).file(&data(".old/base/rows"), "own").file(&data(".new/base/rows"), "copied");
    script.run().keeps_waiting().deletes(&data(".old")).deletes(&data(".new")).lacks(DATA);
}

/// The primary should get a `CHECKPOINT` first. Until its next checkpoint, pg_rewind 15 sees the old timeline and does nothing.
#[test]
fn pg_rewind_runs_without_a_checkpoint_in_the_primary() {
    init_with_data(POLICY).run().succeeds().calls("pg_rewind").never_calls("checkpoint").never_calls("CHECKPOINT");
}

/// The password should be removed from `primary_conninfo`, because PostgreSQL logs that setting whenever a reload changes it.
#[test]
fn the_password_stays_in_primary_conninfo() {
    let done = init(POLICY).volume("new/exists").run();
    done.has(&data("/postgresql.auto.conf"), "primary_conninfo = 'user=postgres password=secret host=postgres-primary'");
}
