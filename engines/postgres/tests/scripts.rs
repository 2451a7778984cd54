//! Tests of PostgreSQL's scripts, with stubs for its programs. The file `base/rows` stands for the tables of a data directory.

mod archive;
mod init;
mod preflight;
mod promotion;
mod standby;
mod volume_root;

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
        .folder("/guardian")
        .file("/proc/sys/kernel/random/boot_id", "this-boot")
        .stub("pg_ctl", r#"echo "pg_ctl (PostgreSQL) ${VERSION:-15}.4""#)
        .env("PGDATA", DATA)
        .env("PGUSER", "postgres")
        .env("PGPASSWORD", "secret")
}
