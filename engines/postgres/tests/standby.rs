//! `replaced.sh` and `leave.sh` succeed only when a standby verifiably has the primary's WAL.

use guardian_script_tests::Script;

use super::{data, script};

/// The `rejoin` hook in a standby. The Service leads to a primary with timeline 2.
fn rejoin() -> Script {
    let psql = r#"
        if [ "$1 $2" = "-h postgres-primary" ] && [ -n "${PRIMARY_SAYS:-}" ]; then echo "$PRIMARY_SAYS" >&2; exit 2; fi
        if [ "$1" = -h ]; then login=${LOGIN_TO_PRIMARY_TAKES:-0}; else login=${OWN_LOGIN_TAKES:-0}; fi
        if [ "$login" -gt "$PGCONNECT_TIMEOUT" ]; then echo 'timeout expired' >&2; exit 2; fi
        case ${IS_REDIRECTED:-}$* in
          *last_msg_receipt_time*) if [ -n "${NO_WAL_ARRIVES:-}" ]; then echo 3; else echo 15; fi; exit;;
          yes*'set primary_conninfo'*) touch "$PGDATA/follows";;
          yes*pg_stat_wal_receiver*) if [ -e "$PGDATA/follows" ] || ! after 1 redirected || after 20 gives-up; then echo 1; fi; exit 0;;
          yes*receive_lsn*) date +%s; exit;;
        esac
        case $* in
          *postgres-primary*'then 0'*) echo 2;;
          -h*'then 0'*) echo "${TIMELINE_OF_PEERS:-0}";;
          *'then 0'*) echo 2;;
          *pg_postmaster_start_time*) echo noon;;
          *pg_is_in_recovery*) echo "${IN_RECOVERY:-t}";;
          *pg_stat_wal_receiver*) if after "${ROUNDS_WITHOUT_STREAM:-0}" streams; then echo 1; else echo 0; fi;;
          *regexp_matches*) echo "${IS_PAST_FORK:-0}";;
          *replay_paused*) echo "${IS_PAUSED:-f}";;
          *hba_file*) echo "$PGDATA/pg_hba.conf";;
          *_lsn*) echo 0/30;;
          *pg_roles*) echo 0;;
        esac"#;
    let pod = script("postgres", "replaced.sh", "rejoin").file(&data("/pg_wal/000000010000000000000003"), "WAL");
    pod.stub("psql", psql).stub("pg_isready", "").each_sleep_takes(20)
}

const NEVER: &str = "1000";
const FOLLOWS: &str = "primary_conninfo = 'host=postgres-primary tcp_user_timeout=5000'";

#[test]
fn a_standby_has_rejoined_only_once_it_streams() {
    rejoin().run().succeeds().says("streams timeline 2").never_calls("set primary_conninfo");
    rejoin().env("ROUNDS_WITHOUT_STREAM", "3").run().succeeds().calls(FOLLOWS);
    rejoin().env("ROUNDS_WITHOUT_STREAM", NEVER).run().fails().says("has received nothing for 60 s");
}

#[test]
fn a_standby_that_a_switchover_points_at_a_pod_meanwhile_returns_to_the_service_although_it_makes_progress() {
    rejoin().env("IS_REDIRECTED", "yes").run().succeeds().calls(FOLLOWS);
}

#[test]
fn a_standby_reconnects_only_after_the_fence_of_a_cancelled_failover_has_ended() {
    let end_fence = "if [ -e /proc/7/environ ]; then record 'the fence ends'; rm /proc/7/environ; fi";
    let pod =
        rejoin().env("ROUNDS_WITHOUT_STREAM", "1").file("/proc/7/environ", "GUARDIAN_HOOK=fence\0").stub("sleep", end_fence);
    pod.run().succeeds().calls_in_order(&["the fence ends", FOLLOWS]);
}

#[test]
fn a_standby_that_is_ahead_of_the_primary_asks_for_a_rewind() {
    rejoin().env("ROUNDS_WITHOUT_STREAM", NEVER).env("IS_PAST_FORK", "1").run().fails().says("needs pg_rewind");
}

#[test]
fn paused_replay_is_resumed_only_if_the_standby_cannot_stream() {
    rejoin().env("IS_PAUSED", "t").run().succeeds().never_calls("replay_resume");
    rejoin().env("IS_PAUSED", "t").env("ROUNDS_WITHOUT_STREAM", "2").run().succeeds().calls("pg_wal_replay_resume");
}

#[test]
fn without_a_primary_the_hook_fails_with_the_reason_and_the_standby_follows_the_service() {
    rejoin().env("PRIMARY_SAYS", "Connection refused").run().fails().says("no primary answers").calls(FOLLOWS);
    rejoin().env("PRIMARY_SAYS", "FATAL: password authentication failed").run().fails().says("rejects its password");
}

#[test]
fn a_slow_login_is_no_failure_while_wal_arrives() {
    rejoin().env("OWN_LOGIN_TAKES", "10").run().succeeds();
    rejoin().env("OWN_LOGIN_TAKES", "10").env("IN_RECOVERY", "f").run().succeeds();
    let slow_primary = rejoin().env("LOGIN_TO_PRIMARY_TAKES", "10");
    slow_primary.run().succeeds().never_calls("set primary_conninfo");
    slow_primary.env("NO_WAL_ARRIVES", "yes").run().fails().says("no primary answers");
}

#[test]
fn a_fenced_standby_does_not_follow_a_service_that_leads_to_a_former_primary() {
    rejoin().env("TIMELINE_OF_PEERS", "3").run().fails().says("does not lead to the primary").never_calls("set primary_conninfo");
}

/// The `init` of version 1 does not know the line in pg_hba.conf.
#[test]
fn a_pod_admits_clients_again_unless_it_is_a_former_primary() {
    let (rules, open) = (data("/pg_hba.conf"), "local all all trust");
    let closed = rejoin().file(&rules, &format!("host all all all reject # closed for a switchover\n{open}"));
    closed.run().succeeds().has(&rules, open);
    let primary = closed.env("IN_RECOVERY", "f");
    primary.run().succeeds().has(&rules, open);
    primary.clone().env("TIMELINE_OF_PEERS", "3").run().fails().keeps(&rules);
    primary.file("/guardian/successor", "postgres-0").run().fails().keeps(&rules);
}

/// The `leave` hook in the standby postgres-2. The primary is postgres-0.
fn leave() -> Script {
    let psql = r#"
        case $* in
          *postgres-0*'then 0'*) echo "${TIMELINE_OF_FIRST:-1}";;
          *'then 0'*) echo 0;;
          *pg_is_in_recovery*) echo t;;
          *postgres-1*flushed_lsn*) echo "${STAYING_HAS_WAL:-t}";;
          *'count(*)'*) echo 0;;
          *pg_current_wal_flush_lsn*) echo 0/30;;
        esac"#;
    script("postgres", "leave.sh", "leave").ordinal(2).stub("psql", psql).each_sleep_takes(20)
}

#[test]
fn a_standby_leaves_once_another_one_has_the_wal_that_it_has_confirmed() {
    leave().run().succeeds().calls_in_order(&["flushed_lsn", "host=/cut-off", "pg_current_wal_flush_lsn", "flushed_lsn"]);
}

#[test]
fn a_standby_stays_connected_while_no_other_one_has_the_wal_or_no_primary_answers() {
    leave().env("STAYING_HAS_WAL", "f").run().fails().says("no other standby has the WAL").never_calls("cut-off");
    leave().env("TIMELINE_OF_FIRST", "0").run().fails().says("answers as the primary").never_calls("cut-off");
}

#[test]
fn for_a_pod_that_does_not_run_the_hook_only_waits() {
    let about_another = leave().ordinal(1).env("GUARDIAN_ABOUT", "postgres-2");
    about_another.run().succeeds().never_calls("alter system");
    about_another.env("STAYING_HAS_WAL", "f").run().fails();
}

/// `connection-timeout.sh` in a standby that streams without a timeout.
fn connection_timeout(hook: &str) -> Script {
    let psql = r#"
        case $* in
          *IDENTIFY_SYSTEM*) [ -z "${LOGIN_FAILS:-}" ];;
          *conninfo=*) record "$(cat)";;
          *pg_stat_wal_receiver*) echo "${LACKS_TIMEOUT:-1}";;
          *"!~ 'password"*) echo "${WITHOUT_PASSWORD:-}";;
        esac"#;
    script("postgres", "connection-timeout.sh", hook).stub("psql", psql)
}

#[test]
fn a_streaming_standby_gets_a_timeout_only_if_it_lacks_one_and_could_log_in_again() {
    let task = || connection_timeout("tasks.set-connection-timeout");
    task().run().succeeds().calls("conninfo=host=postgres-primary tcp_user_timeout=5000").calls("pg_advisory_lock");
    let of_user = "host=postgres-primary sslmode=verify-full application_name=a";
    task().env("WITHOUT_PASSWORD", of_user).run().succeeds().calls(&format!("conninfo={of_user} tcp_user_timeout=5000"));
    let uri = "postgresql://postgres-primary?sslmode=require";
    task().env("WITHOUT_PASSWORD", uri).run().succeeds().calls(&format!("conninfo={uri}&tcp_user_timeout=5000"));
    task().env("LACKS_TIMEOUT", "0").run().succeeds().never_calls("alter system");
    task().env("LOGIN_FAILS", "yes").run().fails().says("could not log in").never_calls("alter system");
    connection_timeout("metrics.postgres_connection_timeout_missing").run().succeeds().says("1").never_calls("alter system");
}
