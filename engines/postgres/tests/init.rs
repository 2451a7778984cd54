//! `follow.sh` creates, rewinds, copies and deletes the data directory before PostgreSQL starts.

use super::{DATA, REWIND_FINDS_NO_ANCESTOR, ROWS, data, init, init_with_data, without_primary};

const POLICY: &str = "postgres";

#[test]
fn the_first_pod_of_a_new_cluster_runs_initdb() {
    let done = without_primary(init(POLICY)).ordinal(0).volume("new/new").run();
    done.succeeds().has(ROWS, "empty").lacks(&data(".new")).calls("--data-checksums").never_calls("pg_basebackup");
}

#[test]
fn no_other_pod_runs_initdb_although_no_primary_answers() {
    for (ordinal, volume) in [(1, "new/new"), (0, "new/exists"), (0, "member/exists"), (0, "unknown/unknown")] {
        without_primary(init(POLICY)).ordinal(ordinal).volume(volume).run().keeps_waiting().lacks(DATA).never_calls("initdb");
    }
}

#[test]
fn the_first_pod_does_not_run_initdb_over_its_data() {
    without_primary(init_with_data(POLICY)).ordinal(0).volume("new/new").run().succeeds().keeps(DATA).never_calls("initdb");
}

#[test]
fn a_failed_initdb_leaves_no_data_directory() {
    init(POLICY).ordinal(0).volume("new/new").stub("initdb", r#"put "$2/base/rows" half; exit 1"#).run().fails().lacks(DATA);
}

#[test]
fn a_new_volume_gets_a_base_backup_of_the_primary() {
    init(POLICY).volume("new/exists").run().succeeds().has(ROWS, "copied").creates(&data("/standby.signal")).lacks(&data(".new"));
}

#[test]
fn no_base_backup_is_taken_from_a_standby() {
    init(POLICY).volume("new/exists").stub("psql", "echo t").run().keeps_waiting().lacks(DATA).never_calls("pg_basebackup");
}

#[test]
fn what_an_interrupted_copy_has_left_is_deleted() {
    let done = init(POLICY).volume("new/exists").file(&data(".new/base/half"), "half").run();
    done.succeeds().has(ROWS, "copied").lacks(&data("/base/half")).lacks(&data(".new"));
}

#[test]
fn the_previous_data_directory_is_deleted_if_its_replacement_is_in_place() {
    init_with_data(POLICY).file(&data(".old/base/rows"), "older").run().succeeds().lacks(&data(".old")).has(ROWS, "rewound");
}

#[test]
fn the_data_of_a_member_that_has_left_is_replaced() {
    let done = init_with_data(POLICY).volume("left/exists").run();
    done.succeeds().has(ROWS, "copied").deletes(&data("/base/old-table")).never_calls("pg_rewind");
}

#[test]
fn a_former_primary_is_rewound_and_not_copied() {
    let done = init_with_data(POLICY).run();
    done.succeeds().has(ROWS, "rewound").keeps(&data("/base/old-table")).lacks(&data(".half")).never_calls("pg_basebackup");
}

#[test]
fn data_is_untouched_while_no_other_primary_exists() {
    for volume in ["member/exists", "unknown/unknown", "copy/unknown"] {
        without_primary(init_with_data(POLICY)).volume(volume).run().succeeds().keeps(DATA).never_calls("pg_rewind");
    }
}

#[test]
fn a_former_primary_waits_if_a_peer_knows_a_later_timeline() {
    let done = without_primary(init_with_data(POLICY)).env("PEERS_KNOW_A_LATER_TIMELINE", "t").run();
    done.keeps_waiting().says("knows a later primary").keeps(DATA);
}

#[test]
fn a_standby_that_has_crashed_is_not_rewound() {
    let done = init_with_data(POLICY).file(&data("/standby.signal"), "").env("STATE", "in archive recovery").run();
    done.succeeds().keeps(DATA).never_calls("pg_rewind");
}

#[test]
fn a_standby_that_was_shut_down_is_rewound() {
    let done = init_with_data(POLICY).file(&data("/standby.signal"), "").env("STATE", "shut down in recovery").run();
    done.succeeds().has(ROWS, "rewound");
}

#[test]
fn a_wrong_password_changes_nothing() {
    init_with_data(POLICY).stub("psql", "exit 2").run().fails().says("check the password").keeps(DATA);
}

#[test]
fn the_pod_that_was_chosen_after_a_total_loss_starts_as_it_is() {
    let chosen = without_primary(init_with_data(POLICY)).file(&data(".first"), "").env("PEERS_KNOW_A_LATER_TIMELINE", "t");
    chosen.run().succeeds().keeps(DATA).deletes(&data(".first"));
}

#[test]
fn the_lock_file_of_a_large_database_is_removed_a_minute_before_the_rewind() {
    let done = init_with_data(POLICY).file(&data("/postmaster.pid"), "7").stub("du", r"printf '2048\tbase\n'").run();
    done.succeeds().deletes(&data("/postmaster.pid")).lacks(&data(".lock")).calls_in_order(&["sleep 65", "pg_rewind"]);
}

#[test]
fn the_lock_file_of_a_small_database_stays() {
    init_with_data(POLICY).file(&data("/postmaster.pid"), "7").run().succeeds().keeps(&data("/postmaster.pid"));
}

#[test]
fn data_that_cannot_be_rewound_is_replaced_once_the_copy_is_complete() {
    let done = init_with_data(POLICY).stub("pg_rewind", REWIND_FINDS_NO_ANCESTOR).run();
    done.succeeds().has(ROWS, "copied").deletes(&data("/base/old-table")).calls("the old data is still there");
    done.lacks(&data(".old")).lacks(&data(".new")).lacks(&data(".half"));
}

#[test]
fn data_is_copied_if_the_primary_has_recycled_the_wal_that_it_needs() {
    init_with_data(POLICY).env("WAL_SEGMENTS_KEPT", "0").run().succeeds().has(ROWS, "copied");
}

#[test]
fn data_that_was_half_rewound_is_copied() {
    let done = init_with_data(POLICY).file(&data(".half"), "").run();
    done.succeeds().has(ROWS, "copied").deletes(&data(".half")).never_calls("pg_rewind");
}

#[test]
fn a_rewind_that_fails_halfway_leaves_its_mark() {
    let rewind = "echo 'rewinding from last common checkpoint' >&2; put /tmp/primary-down ''; exit 1";
    init_with_data(POLICY).stub("pg_rewind", rewind).run().keeps_waiting().creates(&data(".half"));
}

#[test]
fn a_failed_base_backup_leaves_the_old_data() {
    let script = init_with_data(POLICY).stub("pg_rewind", REWIND_FINDS_NO_ANCESTOR);
    let backup = r#"put "$2/base/rows" half; put "$2/postgresql.auto.conf" ''; exit 1"#;
    script.stub("pg_basebackup", backup).run().fails().keeps(DATA).lacks(&data(".half"));
}

#[test]
fn without_room_for_both_the_old_data_is_deleted_before_the_copy() {
    let done = init_with_data(POLICY).stub("pg_rewind", REWIND_FINDS_NO_ANCESTOR).env("FREE_KIB", "499999").run();
    done.succeeds().has(ROWS, "copied").never_calls("the old data is still there");
}

#[test]
fn without_room_the_old_data_stays_while_no_primary_answers() {
    without_primary(init_with_data(POLICY)).file(&data(".half"), "").env("FREE_KIB", "1").run().keeps_waiting().keeps(DATA);
}
