//! What a restore to a moment deletes, and where it puts the data. `make histories` tests its other steps with real servers.

use guardian_script_tests::Script;

const STAGE: &str = "/data/pg/guardian-restore-in-progress";

fn step(name: &str) -> Script {
    Script::from_text(&guardian_script_tests::command("postgres", "replay.sh"))
        .folder("/data/lost+found")
        .stub("postgres", "echo 'postgres (PostgreSQL) 17.2'")
        .stub("pg_ctl", "")
        .stub("sync", "")
        .stub("id", "echo 999")
        .env("PGDATA", "/data/pg")
        .env("GUARDIAN_STEP", name)
        .env("GUARDIAN_VERSION", "17")
        .env("GUARDIAN_VOLUMES", "/data")
        .env("GUARDIAN_FOLDER", "/data/pg")
        .env("GUARDIAN_PGDATA", "/data/pg")
        .env("GUARDIAN_RESTORE", "this restore")
}

fn with_database(pod: Script) -> Script {
    pod.file("/data/pg/base/rows", "orders").file("/data/pg/PG_VERSION", "17")
}

#[test]
fn only_the_files_of_a_restore_that_was_killed_while_it_moved_them_are_deleted() {
    let moving = || step("prepare").file(&format!("{STAGE}/moving"), "").file("/data/pg/base/rows", "half");
    moving().run().succeeds().lacks("/data/pg/base").creates(&format!("{STAGE}/data"));
    for pod in [with_database(step("prepare")), with_database(moving()), step("prepare").file("/data/pg/base/rows", "orders")] {
        pod.run().fails().says("already has files").keeps("/data/pg");
    }
}

#[test]
fn a_repetition_accepts_only_the_data_of_the_same_restore_on_which_no_server_has_run() {
    let restored = |by| with_database(step("prepare")).file("/data/pg/guardian-restored", by);
    let killed_at_the_end = restored("this restore").file(&format!("{STAGE}/moving"), "");
    killed_at_the_end.run().succeeds().prints("installed").keeps("/data/pg/base").lacks(STAGE);
    for pod in [restored("another restore"), restored("this restore").file("/data/pg/postmaster.opts", "")] {
        pod.run().fails().says("already has files").keeps("/data/pg");
    }
}

#[test]
fn a_failed_restore_removes_what_it_has_unpacked_unless_it_has_begun_to_move_that() {
    let unpacked = || step("abandon").file(&format!("{STAGE}/data/base/rows"), "half");
    with_database(unpacked()).run().succeeds().lacks(STAGE).keeps("/data/pg/base");
    unpacked().file(&format!("{STAGE}/moving"), "").run().fails().says("have been moved").keeps("/data/pg");
}

#[test]
fn the_data_goes_where_the_start_script_has_put_it_unless_the_chart_has_changed() {
    let in_subfolder = |pgdata| step("prepare").env("GUARDIAN_FOLDER", "/data/pg/main").env("PGDATA", pgdata);
    for (pgdata, folder) in [("/data/pg", "/data/pg/main"), ("/var/lib/image", "/data/pg/main"), ("/data/new", "/data/new")] {
        in_subfolder(pgdata).run().succeeds().creates(&format!("{folder}/guardian-restore-in-progress"));
    }
    in_subfolder("/var/lib/image").env("GUARDIAN_VOLUMES", "/opt").run().fails().says("on no persistent volume");
}
