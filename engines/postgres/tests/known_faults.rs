//! What `postgres@1` does wrong. Each test asserts the faulty result, and its comment has the right one.

use super::{DATA, REWIND_FINDS_NO_ANCESTOR, ROWS, data, init, init_with_data, without_primary};

const POLICY: &str = "postgres@1";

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
