//! `follow.sh` with a data directory that is the mount point of its volume, and so cannot be renamed.

use guardian_script_tests::Script;

use super::init::{NO_ANCESTOR, first_pod, former_primary, init};
use super::{DATA, ROWS, data};

fn aside(suffix: &str) -> String {
    data(&format!("/pgsql_tmp_guardian{suffix}"))
}

/// The volume belongs to the user of the script, and has a `lost+found`.
fn mounted(pod: Script) -> Script {
    let pod = pod.file("/proc/self/mountinfo", &format!("2 1 8:1 / {DATA} rw")).file(&data("/lost+found/file"), "own");
    pod.stub("id", r#"stat -c %u "$PGDATA""#)
}

#[test]
fn a_new_volume_gets_its_database_in_place() {
    mounted(first_pod()).run().succeeds().has(ROWS, "empty").lacks(&aside(".new")).lacks(&aside(".moving")).lacks(&data(".new"));
    mounted(init()).run().succeeds().has(ROWS, "copied").creates(&data("/standby.signal")).keeps(&data("/lost+found"));
}

#[test]
fn no_database_is_created_over_other_files_or_on_the_volume_of_a_member() {
    mounted(first_pod()).file(&data("/main/PG_VERSION"), "15").run().fails().says("has files, but no PG_VERSION").keeps(DATA);
    mounted(first_pod()).volume("member/exists").run().fails().says("there is no database in").keeps(DATA);
}

#[test]
fn a_volume_of_another_user_is_refused_with_the_reason() {
    mounted(first_pod()).stub("id", "echo 12345").run().fails().says("belongs to another user").keeps(DATA);
}

/// Like the real one, this `pg_rewind` deletes what the primary does not have, and copies the rest.
#[test]
fn pg_rewind_cannot_delete_the_mark_of_its_own_run() {
    let rewind = r#"
        rm -rf "$2"/pgsql_tmp_guardian.*
        put "$2/base/rows" rewound
        put "$2/lost+found/file" 'of the primary'
        echo 'rewinding from last common checkpoint'
        [ -z "${DIES:-}" ] || { put /tmp/primary-down ''; exit 1; }"#;
    let pod = mounted(former_primary()).stub("pg_rewind", rewind);
    let done = pod.run();
    done.succeeds()
        .has(ROWS, "rewound")
        .keeps(&data("/PG_VERSION"))
        .keeps(&data("/lost+found"))
        .creates(&data("/standby.signal"));
    done.lacks(&aside(".half")).lacks(&aside(".moving"));
    pod.env("DIES", "yes").run().fails().creates(&aside(".half"));
}

#[test]
fn the_data_is_replaced_only_by_a_complete_copy() {
    let pod = mounted(former_primary()).stub("pg_rewind", NO_ANCESTOR);
    for room in ["1000000", "1"] {
        let done = pod.clone().env("FREE_KIB", room).run();
        done.succeeds().has(ROWS, "copied").deletes(&data("/base/old-table")).keeps(&data("/lost+found")).lacks(&aside(".half"));
    }
    pod.stub("pg_basebackup", r#"put "$2/base/rows" half; exit 1"#).run().fails().keeps(ROWS).keeps(&data("/PG_VERSION"));
}

fn interrupted(folder: &str) -> Script {
    let pod = mounted(init()).volume("member/exists").file("/tmp/primary-down", "").file(&data("/left-over"), "own");
    ["/PG_VERSION", "/base/rows", "/standby.signal"]
        .iter()
        .fold(pod, |pod, file| pod.file(&aside(&format!("{folder}{file}")), "15"))
}

#[test]
fn an_interrupted_move_is_completed() {
    interrupted(".moving").run().succeeds().has(ROWS, "15").keeps(&data("/left-over")).lacks(&aside(".moving"));
    interrupted(".ready").run().succeeds().has(ROWS, "15").deletes(&data("/left-over")).lacks(&aside(".ready"));
}

#[test]
fn a_copy_that_was_left_behind_replaces_no_whole_database() {
    let pod = mounted(former_primary()).file("/tmp/primary-down", "").file(&aside(".ready/PG_VERSION"), "15");
    pod.run().succeeds().keeps(ROWS).lacks(&aside(".ready"));
}
