//! The scripts that promote a standby or cut it off. WAL that the promoted standby lacks is rewound in all other pods.

use guardian_script_tests::Script;

use super::{ROWS, data, script};

const POLICY: &str = "postgres";

#[test]
fn a_standby_that_starts_first_ends_its_recovery() {
    let done = script(POLICY, "first.sh", "restart").file(&data("/standby.signal"), "").run();
    done.succeeds().deletes(&data("/standby.signal")).creates(&data("/recovery.signal")).creates(&data(".first"));
}

#[test]
fn a_primary_that_starts_first_keeps_its_timeline() {
    let done = script(POLICY, "first.sh", "restart").file(ROWS, "own").run();
    done.succeeds().keeps(ROWS).lacks(&data("/recovery.signal")).creates(&data(".first"));
}

#[test]
fn missing_or_half_rewound_data_has_no_position() {
    let position = script(POLICY, "position.sh", "position");
    position.run().prints("none");
    position.file(ROWS, "own").file(&data(".half"), "").run().prints("none");
}

#[test]
fn the_position_is_the_newest_timeline_and_the_end_of_its_wal() {
    let control = r#"echo "Database system identifier: 77"; echo "Latest checkpoint's REDO WAL file: 000000010000000000000003""#;
    let done = script(POLICY, "position.sh", "position")
        .file(&data("/pg_wal/000000010000000000000003"), "WAL")
        .file(&data("/pg_wal/000000020000000000000004"), "WAL")
        .stub("pg_controldata", control)
        .stub("pg_waldump", "echo 'rmgr: XLOG tx: 0, lsn: 1/04000028, prev 1/03000100'")
        .run();
    done.prints(&format!("77 {}", 2_u64 << 48 | 0x1_0400_0028)).calls("pg_waldump 000000020000000000000004");
}

/// The `switchover` hook in the primary postgres-1, whose standbys stream and have caught up.
fn hand_over() -> Script {
    let psql = r#"
        case $* in
          -h*pg_is_in_recovery*) echo "${PEER_TIMELINE:-0}";;
          *pg_is_in_recovery*) echo "${OWN_TIMELINE:-1}";;
          *pg_wal_lsn_diff*) echo "${BYTES_BEHIND-0}";;
          *pg_last_wal_replay_lsn*) echo "${CAUGHT_UP:-t}";;
          *pg_current_wal_lsn*) echo 0/30;;
          *pg_promote* | *received_tli*) echo t;;
          *-XAtq) record "$(cat)";;
        esac"#;
    script(POLICY, "hand-over.sh", "switchover").env("GUARDIAN_REASON", "Update").stub("psql", psql).each_sleep_takes(30)
}

#[test]
fn a_switchover_stops_writes_and_promotes_a_standby_that_has_all_wal() {
    let promote = "-h postgres-0.postgres.shop.svc -XAtqc select pg_promote()";
    let done = hand_over().run();
    done.succeeds().calls_in_order(&["default_transaction_read_only = on", "pg_terminate_backend", ">= '0/30'", promote]);
    done.never_calls("reset default_transaction_read_only");
}

#[test]
fn a_switchover_promotes_no_standby_that_lacks_wal_and_allows_writes_again() {
    let done = hand_over().env("CAUGHT_UP", "f").run();
    done.fails().says("does not catch up").never_calls("pg_promote").calls("reset default_transaction_read_only");
}

#[test]
fn a_switchover_promotes_no_standby_that_does_not_stream() {
    hand_over().env("BYTES_BEHIND", "").run().fails().says("no replica is ready and connected").never_calls("pg_promote");
}

#[test]
fn a_switchover_does_nothing_in_a_standby_or_after_a_promotion_or_in_a_shutdown() {
    for (name, value) in [("OWN_TIMELINE", "0"), ("PEER_TIMELINE", "2"), ("GUARDIAN_REASON", "Shutdown")] {
        hand_over().env(name, value).run().succeeds().never_calls("pg_promote").never_calls("alter system");
    }
}

/// The `fence` hook in a standby, about the primary postgres-0, which does not answer.
fn fence() -> Script {
    let psql = r#"
        case $* in
          *pg_is_in_recovery*) echo "${IN_RECOVERY:-t}";;
          *synchronous_standby_names*) echo "${SYNCHRONOUS-ANY 1 (a, b)}";;
          *ON_ERROR_STOP*) record "$(cat)";;
          *'now()'*) echo 2026-01-01;;
          *walreceiver*) echo t;;
          *greatest*) echo 48;;
          *system_identifier*) echo 77;;
          *) unexpected;;
        esac"#;
    script(POLICY, "let-go.sh", "fence")
        .env("GUARDIAN_ABOUT", "postgres-0")
        .env("GUARDIAN_NEW_IP", "10.0.0.5")
        .env("GUARDIAN_REASON", "NodeLost")
        .file(&data("/pg_wal/000000020000000000000004"), "WAL")
        .stub("psql", psql)
        .stub("pg_isready", "exit 2")
}

#[test]
fn a_standby_stops_following_a_silent_primary_and_prints_its_position() {
    fence().run().prints(&format!("77 {}", 2_u64 << 48 | 48)).calls("host=/cut-off");
}

#[test]
fn a_standby_goes_on_following_unless_the_primary_cannot_acknowledge_writes() {
    fence().stub("pg_isready", "").run().fails().says("postgres-0 answers").never_calls("cut-off");
    fence().env("SYNCHRONOUS", "").run().fails().says("may still acknowledge writes").never_calls("cut-off");
    fence().env("IN_RECOVERY", "f").run().fails().says("this pod is a primary").never_calls("cut-off");
}

fn take_over(peer_in_recovery: &str) -> Script {
    let psql = format!("case $* in *pg_is_in_recovery*) echo {peer_in_recovery};; *pg_promote*) echo t;; *) echo 0/30;; esac");
    script(POLICY, "take-over.sh", "failover").env("GUARDIAN_ABOUT", "postgres-0").stub("psql", &psql)
}

#[test]
fn a_failover_promotes_the_chosen_standby() {
    take_over("t").run().succeeds().calls("psql -XAtqc select pg_promote").says("up to 0/30");
}

#[test]
fn a_failover_promotes_no_second_primary() {
    take_over("f").run().fails().says("postgres-2.postgres.shop.svc was promoted meanwhile").never_calls("pg_promote");
}
