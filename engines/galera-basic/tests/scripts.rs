//! Tests of the scripts of `galera-basic`, with a stub for the client. Those of `mysql-basic` cover how the login is found.

use guardian_script_tests::Script;

const CLIENT: &str = r#"
    if [ -n "${ERROR:-}" ]; then echo "$ERROR" >&2; exit 1; fi
    case $* in
      *--protocol=tcp*) printf 'wsrep_cluster_%s\t%s\n' size "${PEERS_SIZE:-1}" status "${PEERS_COMPONENT:-Primary}";;
      *'set global wsrep_reject_queries'*) ;;
      *'show global status'*)
        printf 'wsrep_%s\t%s\n' cluster_size "${SIZE:-3}" cluster_status "${COMPONENT:-Primary}" ready "${READY:-ON}" \
          local_state_comment "${STATE-Synced}" local_recv_queue 4 local_recv_queue_avg 0.5;;
      *'show global variables'*)
        printf '%s\t%s\n' datadir /var/lib/mysql read_only "${READ_ONLY:-OFF}" wsrep_reject_queries "${REJECTS:-NONE}" blocked "${BLOCKED:-0}";;
      *skip_networking*) echo 0;;
      *datadir*) echo /var/lib/mysql/;;
      *flush_log*) echo "${FLUSHES:-1}";;
      *) unexpected;;
    esac"#;

fn script(name: &str, hook: &str) -> Script {
    Script::of("galera-basic", name, hook)
        .set("db", "db")
        .stub("mariadb", CLIENT)
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000} 1% volume""#)
}

fn rejoin() -> Script {
    script("synced.sh", "rejoin").each_sleep_takes(60)
}

#[test]
fn a_member_has_rejoined_only_once_it_is_synced() {
    rejoin().run().succeeds().says("in a cluster of 3");
    for (name, value) in [("STATE", "Joined"), ("STATE", "Donor/Desynced"), ("READY", "OFF"), ("ERROR", "ERROR 2002")] {
        rejoin().env(name, value).run().keeps_waiting();
    }
}

#[test]
fn a_member_without_a_quorum_or_a_login_fails_with_the_reason() {
    rejoin().env("COMPONENT", "non-Primary").run().fails().says("is not in a primary component");
    rejoin().env("ERROR", "ERROR 1045").run().fails().says("refuses the user root");
}

#[test]
fn a_member_that_is_alone_has_rejoined_only_if_no_other_pod_is_ready() {
    rejoin().env("SIZE", "1").run().fails().says("second cluster");
    rejoin().env("SIZE", "1").pods("GUARDIAN_READY_PEERS", &[]).run().succeeds().never_calls("sleep");
}

#[test]
fn a_member_rejects_its_clients_only_if_the_other_pods_have_a_cluster_without_it() {
    let alone = || rejoin().env("SIZE", "1");
    alone().env("PEERS_SIZE", "2").run().fails().says("now rejects all queries");
    for peers in [alone(), alone().env("PEERS_SIZE", "2").env("PEERS_COMPONENT", "non-Primary")] {
        peers.run().fails().says("is the only member");
    }
    rejoin().env("PEERS_SIZE", "3").run().succeeds();
}

#[test]
fn the_write_check_names_what_keeps_a_member_from_writing() {
    script("writes.sh", "writes").run().succeeds();
    let cases = [
        ("COMPONENT", "non-Primary", "no quorum"),
        ("READY", "OFF", "has not caught up"),
        ("FREE_KIB", "1023", "no space left"),
        ("READ_ONLY", "ON", "read-only"),
        ("REJECTS", "ALL", "rejects all queries"),
        ("BLOCKED", "1", "have waited 15 s"),
    ];
    for (name, value, reason) in cases {
        script("writes.sh", "writes").env(name, value).run().fails().says(reason);
    }
}

#[test]
fn each_metric_prints_its_own_variable() {
    script("metric.sh", "metrics.galera_cluster_size").run().prints("3");
    script("metric.sh", "metrics.galera_receive_queue").run().prints("4");
}

#[test]
fn the_preflight_reports_the_membership() {
    let cases = [
        ("SIZE", "3", "ok: This member is synced"),
        ("SIZE", "2", "error: The cluster of this member has the size 2, but there are 3 pods"),
        ("COMPONENT", "non-Primary", "error: This member is not in a primary component"),
        ("STATE", "Joined", "warning: This member is in the state Joined"),
        ("STATE", "", "Use the policy mysql-basic"),
        ("FLUSHES", "0", "set innodb_flush_log_at_trx_commit to 1. [loses-writes]"),
    ];
    for (name, value, line) in cases {
        script("preflight.sh", "preflight").env(name, value).run().succeeds().says(line);
    }
}
