//! `preflight.sh` says what would go wrong before the first restart.

use guardian_script_tests::Script;

use super::{DATA, data, script};

/// A call whose arguments have the text `FAILS` is refused.
fn preflight() -> Script {
    let psql = r#"
        case $* in
          *"${FAILS:-nothing}"*) echo 'FATAL: refused' >&2; exit 2;;
          *pg_authid*) echo 't|f';;
          '-h 10.0.0.7'*) [ -n "$PGPASSWORD" ] || { echo 'no password supplied' >&2; exit 2; };;
          *is_superuser*) echo on;;
          *data_directory*) echo /var/lib/postgresql/data/main;;
          *hba_file*) echo "${RULES:-$PGDATA/pg_hba.conf}";;
          *shared_preload_libraries*) echo "${HAS_REPMGR:-f}";;
          *wal_log_hints*) echo "${HAS_HINTS:-t}";;
          *synchronous_standby_names*) echo "${ASYNCHRONOUS:-}";;
          *pg_is_in_recovery*) echo "${SERVICE_IN_RECOVERY:-f}";;
          *fsync* | *IDENTIFY_SYSTEM | *'select 1') ;;
          *) unexpected;;
        esac"#;
    script("postgres", "preflight.sh", "preflight")
        .file("/proc/self/mountinfo", "2 1 8:1 / /var/lib/postgresql/data rw")
        .file(&data("/pg_hba.conf"), "host all all all md5")
        .stub("psql", psql)
        .file("/etc/hosts", "10.0.0.7 postgres-1")
        .tool("sha256sum")
        .stub("id", "echo 999")
}

#[test]
fn a_healthy_cluster_gets_no_complaint() {
    preflight().run().succeeds().keeps(DATA).prints(
        "ok: Clients can log in as postgres with the password in the variable PGPASSWORD.\n\
         ok: The hooks can query the server as postgres, also over the network.\n\
         ok: The data in /var/lib/postgresql/data/main is on a volume.\n\
         ok: Nothing else is known to choose the primary.\n\
         ok: PostgreSQL flushes each commit to disk.\n\
         ok: Standbys may replicate from this pod.\n\
         ok: A former primary can follow the next one with pg_rewind.\n\
         ok: Each commit waits for a standby.\n\
         ok: The Service postgres-primary leads to a primary.",
    );
}

#[test]
fn each_assumption_that_fails_is_reported() {
    let cases = [
        ("FAILS", "select 1", "error: The hooks cannot log in as postgres"),
        ("FAILS", "-h postgres-1", "error: Other pods cannot log in as postgres"),
        ("PGDATA", "/data", "Set PGDATA to /var/lib/postgresql/data/main."),
        ("HAS_REPMGR", "t", "Use the policy postgres-basic"),
        ("POSTGRES_REPLICATION_MODE", "master", "Use the policy postgres-basic"),
        ("HAS_HINTS", "f", "Set wal_log_hints to on"),
        ("ASYNCHRONOUS", "synchronous_commit is off", "warning: A failover can lose"),
        ("SERVICE_IN_RECOVERY", "t", "error: The Service postgres-primary leads to a standby"),
        ("FAILS", "-h postgres-primary", "kubectl label pod"),
    ];
    for (name, value, line) in cases {
        preflight().env(name, value).run().succeeds().says(line);
    }
}

#[test]
fn a_missing_replication_rule_is_an_error_unless_the_next_restart_adds_it_in_time() {
    let refuses = || preflight().env("FAILS", "replication=true");
    let alone = || refuses().env("GUARDIAN_REPLICAS", "1");
    alone().run().says("warning: pg_hba.conf allows no replication yet").keeps(DATA);
    alone().env("RULES", "/etc/pg_hba.conf").run().says("error: Standbys may not replicate");
    refuses().run().says("error: Standbys may not replicate");
}
