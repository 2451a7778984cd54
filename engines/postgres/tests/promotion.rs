//! The scripts that promote a standby or cut it off. WAL that the promoted standby lacks is rewound in all other pods.

use guardian_script_tests::Script;

use super::{ROWS, data, script};

const POLICY: &str = "postgres";

fn with_data(script: Script) -> Script {
    script.file(ROWS, "own").file(&data("/PG_VERSION"), "15")
}

#[test]
fn a_member_without_its_data_directory_neither_has_a_position_nor_starts_first() {
    script(POLICY, "position.sh", "position").run().fails().says("there is no database in");
    script(POLICY, "first.sh", "restart").run().fails().lacks(&data(".first"));
}

#[test]
fn a_standby_that_starts_first_ends_its_recovery() {
    let done = with_data(script(POLICY, "first.sh", "restart")).file(&data("/standby.signal"), "").run();
    done.succeeds().deletes(&data("/standby.signal")).creates(&data("/recovery.signal")).creates(&data(".first"));
}

#[test]
fn a_primary_that_starts_first_keeps_its_timeline() {
    let done = with_data(script(POLICY, "first.sh", "restart")).run();
    done.succeeds().keeps(ROWS).lacks(&data("/recovery.signal")).creates(&data(".first"));
}

#[test]
fn new_or_half_rewound_data_has_no_position() {
    let position = script(POLICY, "position.sh", "position");
    position.clone().volume("new/exists").run().prints("none");
    with_data(position).file(&data(".half"), "").run().prints("none");
}

#[test]
fn the_position_is_the_newest_timeline_and_the_end_of_its_wal() {
    let control = r#"echo "Database system identifier: 77"; echo "Latest checkpoint's REDO WAL file: 000000010000000000000003""#;
    let done = with_data(script(POLICY, "position.sh", "position"))
        .file(&data("/pg_wal/000000010000000000000003"), "WAL")
        .file(&data("/pg_wal/000000020000000000000004"), "WAL")
        .stub("pg_controldata", control)
        .stub("pg_waldump", "echo 'rmgr: XLOG tx: 0, lsn: 1/04000028, prev 1/03000100'")
        .run();
    done.prints(&format!("77 {}", 2_u64 << 48 | 0x1_0400_0028)).calls("pg_waldump 000000020000000000000004");
}

const RULES: &str = "/var/lib/postgresql/data/main/pg_hba.conf";
const OPEN: &str = "host all all all scram-sha-256";

/// The `switchover` hook in the primary postgres-1, whose standbys stream and have caught up.
fn hand_over() -> Script {
    let psql = r#"
        if [ "$1 $PGUSER ${ROTATED:-}" = "-h postgres yes" ]; then echo 'FATAL: password authentication failed' >&2; exit 2; fi
        case $* in
          *pg_promote*) record "promotes as $PGUSER"; echo "${IS_PROMOTED-t}";;
          -h*pg_is_in_recovery*) echo "${PEER_TIMELINE:-0}";;
          *pg_is_in_recovery*) echo "${OWN_TIMELINE:-1}";;
          ?h?postgres-0*pg_stat_wal_receiver*) echo "${FIRST_HAS_REPLAYED-${HAS_REPLAYED-t}}";;
          *pg_stat_wal_receiver*) echo "${HAS_REPLAYED-t}";;
          *pg_last_wal_replay_lsn*) echo "${HAS_LAST_WRITE:-t}";;
          *pg_terminate_backend*) record "first rule: $(head -n 1 "$PGDATA/pg_hba.conf")"; echo 0/30;;
          *pg_current_wal*) echo 0/30;;
          *hba_file*) echo "$PGDATA/pg_hba.conf";;
          *inet_client_addr*) echo t;;
        esac"#;
    let pod = script(POLICY, "hand-over.sh", "switchover").env("GUARDIAN_REASON", "Update").file(RULES, OPEN);
    pod.stub("psql", psql).each_sleep_takes(21)
}

#[test]
fn a_switchover_moves_the_other_standbys_keeps_clients_out_and_promotes_a_standby_that_has_all_wal() {
    let promote = "-h postgres-0.postgres.shop.svc -XAtqc select pg_promote";
    let done = hand_over().run();
    let closed = "first rule: host all all all reject";
    done.succeeds().calls_in_order(&[
        "-h postgres-2.postgres.shop.svc -XAtqc select sender_host = 'postgres-0.postgres.shop.svc'",
        "default_transaction_read_only = on",
        closed,
        "pg_last_wal_replay_lsn() >= '0/30'",
        promote,
    ]);
    done.never_calls("reset default_transaction_read_only").never_calls("password").creates("/guardian/handed-over");
}

#[test]
fn a_switchover_passes_over_a_standby_that_lags() {
    hand_over().env("FIRST_HAS_REPLAYED", "f").run().succeeds().calls("-h postgres-2.postgres.shop.svc -XAtqc select pg_promote");
}

#[test]
fn a_switchover_promotes_no_standby_that_lacks_wal_and_allows_writes_again() {
    let done = hand_over().env("HAS_LAST_WRITE", "f").run();
    done.fails()
        .says("does not catch up")
        .never_calls("pg_promote")
        .calls("reset default_transaction_read_only")
        .has(RULES, OPEN);
}

#[test]
fn writes_go_on_while_no_standby_streams_or_has_caught_up() {
    for (answer, said) in [("", "No standby is ready and streams"), ("f", "No standby has caught up")] {
        hand_over().env("HAS_REPLAYED", answer).run().fails().says(said).never_calls("read_only = on");
    }
}

#[test]
fn after_an_unconfirmed_promotion_writes_stay_stopped_and_only_the_same_standby_is_tried() {
    // The answer is empty if the standby no longer follows this pod.
    for answer in ["f", ""] {
        let done = hand_over().env("IS_PROMOTED", answer).run();
        done.fails()
            .never_calls("reset default_transaction_read_only")
            .has("/guardian/successor", "postgres-0.postgres.shop.svc");
    }
    hand_over().file("/guardian/successor", "postgres-2").run().succeeds().calls("-h postgres-2 -XAtqc select pg_promote");
}

#[test]
fn after_a_password_rotation_a_switchover_logs_in_with_a_temporary_role() {
    hand_over().env("ROTATED", "yes").run().succeeds().calls("promotes as stateful_guardian_switchover");
    hand_over().run().succeeds().calls("promotes as postgres");
}

#[test]
fn a_switchover_does_nothing_in_a_standby_or_after_a_promotion_or_in_a_shutdown() {
    for (name, value) in [("OWN_TIMELINE", "0"), ("PEER_TIMELINE", "2"), ("GUARDIAN_REASON", "Shutdown")] {
        hand_over().env(name, value).run().succeeds().never_calls("pg_promote").never_calls("alter system");
    }
}

#[test]
fn the_only_pod_stops_without_a_switchover() {
    let alone = hand_over().env("GUARDIAN_REPLICAS", "1").pods("GUARDIAN_READY_PEERS", &[]);
    alone.clone().pods("GUARDIAN_PEERS", &[]).run().succeeds().never_calls("psql");
    alone.pods("GUARDIAN_READY_PEERS", &[0]).run().succeeds().calls("pg_promote");
}

#[test]
fn standbys_that_are_pointed_at_another_pod_keep_their_password_file() {
    for pod in [hand_over(), take_over("t")] {
        pod.env("PGPASSWORD", "")
            .env("POSTGRES_PASSWORD", "secret")
            .run()
            .succeeds()
            .calls(" user=postgres passfile=/guardian/pgpass'");
    }
}

/// The `fence` hook in a standby, about the primary postgres-0, which does not answer.
fn fence() -> Script {
    let psql = r#"
        case $* in
          *pg_is_in_recovery*) echo "${IN_RECOVERY:-t}|${SETTINGS:-}";;
          *greatest*) if [ -e /tmp/replays ]; then rm /tmp/replays; else echo '77|48'; fi;;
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
fn a_standby_reports_its_position_only_when_it_has_read_all_of_its_wal() {
    fence().file("/tmp/replays", "").run().prints(&format!("77 {}", 2_u64 << 48 | 48));
}

#[test]
fn the_first_run_prints_its_proof_only_if_every_commit_waits_for_a_standby() {
    let (first, position) = (fence().env("GUARDIAN_REASON", "Failover"), format!("77 {}", 2_u64 << 48 | 48));
    first.clone().run().prints(&format!("fenced\n{position}"));
    first.env("SETTINGS", "synchronous_commit is off").run().prints(&position).calls("host=/cut-off");
}

#[test]
fn a_standby_goes_on_following_unless_the_primary_cannot_acknowledge_writes() {
    fence().stub("pg_isready", "").run().fails().says("postgres-0 answers").never_calls("cut-off");
    fence()
        .env("SETTINGS", "synchronous_commit is off")
        .run()
        .fails()
        .says("may still acknowledge writes")
        .never_calls("cut-off");
    fence().env("IN_RECOVERY", "f").run().fails().says("this pod is a primary").never_calls("cut-off");
}

#[test]
fn only_the_proof_of_a_fenced_standby_does_not_try_the_primary_again() {
    let fenced = || fence().file(&data("/postgresql.auto.conf"), "primary_conninfo = 'host=/cut-off'\n");
    fenced().run().succeeds().never_calls("pg_isready").calls("host=/cut-off");
    fenced().env("SETTINGS", "synchronous_commit is off").run().fails().says("may still acknowledge writes");
    fenced().env("GUARDIAN_REASON", "Failover").stub("pg_isready", "").run().fails().says("postgres-0 answers");
}

fn take_over(peer_in_recovery: &str) -> Script {
    let psql =
        format!("case $* in *pg_is_in_recovery*) echo {peer_in_recovery};; *pg_promote*) echo \"t|0/30|${{SETTINGS:-}}\";; esac");
    script(POLICY, "take-over.sh", "failover").env("GUARDIAN_ABOUT", "postgres-0").stub("psql", &psql)
}

#[test]
fn a_failover_promotes_the_chosen_standby() {
    take_over("t").run().succeeds().calls("psql -XAtqc select pg_promote").says("up to 0/30").calls("checkpoint");
}

#[test]
fn a_failover_points_the_other_standby_at_the_new_primary() {
    let done = take_over("t").run();
    done.calls("psql -h postgres-2.postgres.shop.svc -XAtq -c alter system set primary_conninfo = 'host=postgres-1.postgres tcp_user_timeout=5000'");
    done.never_calls("psql -h postgres-0");
}

#[test]
fn a_failover_says_which_setting_may_have_lost_commits() {
    take_over("t")
        .env("SETTINGS", "synchronous_commit is off")
        .run()
        .succeeds()
        .says("are lost, because synchronous_commit is off");
}

#[test]
fn a_failover_promotes_no_second_primary() {
    take_over("f").run().fails().says("postgres-2.postgres.shop.svc was promoted meanwhile").never_calls("pg_promote");
    take_over("f").run().never_calls("primary_conninfo");
}
