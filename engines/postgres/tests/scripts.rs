//! Tests of PostgreSQL's scripts, with stubs for its programs. The file `base/rows` stands for the tables of a data directory.

mod init;
mod known_faults;
mod promotion;

use guardian_script_tests::Script;

const DATA: &str = "/var/lib/postgresql/data/main";
const ROWS: &str = "/var/lib/postgresql/data/main/base/rows";

/// Returns the path of a file in the data directory, or of a sibling such as `.new`.
fn data(suffix: &str) -> String {
    format!("{DATA}{suffix}")
}

fn script(policy: &str, name: &str, hook: &str) -> Script {
    Script::of(policy, name, hook)
        .folder("/var/lib/postgresql/data")
        .env("PGDATA", DATA)
        .env("PGUSER", "postgres")
        .env("PGPASSWORD", "secret")
}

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

const INITDB: &str = r#"
    if [ -e "$2" ]; then echo "directory $2 exists but is not empty" >&2; exit 1; fi
    put "$2/base/rows" empty"#;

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
        .stub("initdb", INITDB)
        .stub("df", r#"echo 'Filesystem 1024-blocks Used Available'; echo "volume 2000000 0 ${FREE_KIB:-1000000}""#)
}

/// The `init` hook on the volume of a former primary. `base/old-table` is a file that no copy brings back.
fn init_with_data(policy: &str) -> Script {
    init(policy)
        .file(ROWS, "own")
        .file(&data("/base/old-table"), "own")
        .file(&data("/pg_wal/000000010000000000000003"), "WAL")
        .file(&data("/postgresql.auto.conf"), "primary_conninfo = 'host=postgres-primary'")
}

fn without_primary(script: Script) -> Script {
    script.file("/tmp/primary-down", "")
}
