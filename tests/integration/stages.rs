//! Which stages `make check`, CI and `make test-all` run, what they record, and which tests they retry. The real scripts run in a small repository of the test's own.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

const TABLE: &str = "prefetch() { :; }
common='product :!*.md' without_rust=':!product'
stage first   1    always  'test ! -e broken' .
stage core    1    ci      true core
stage docs    1    -       true docs
stage large   3000 -       true large
stage kafka   1    -       'test ! -e kafka/bug && bash ../script' kafka
stage mysql   1    -       true mysql
stage rare    1    request true rare
";
const ALL: [&str; 7] = ["first", "core", "docs", "large", "kafka", "mysql", "rare"];

fn project() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// A folder with a git repository, `repository`, and a cache, `cache`.
struct Machine(TempDir);

/// What a script has printed, and whether it has succeeded.
struct Run(String, bool);

impl Run {
    /// The stages that it has started, in order.
    fn stages(&self) -> Vec<&str> {
        self.0.lines().filter_map(|line| Some(line.strip_prefix("=== ")?.split_once(':')?.0)).collect()
    }

    fn why_due(&self, stage: &str) -> &str {
        let reason = self.0.lines().find_map(|line| line.strip_prefix(&format!("Due: {stage} ")));
        reason.unwrap_or_else(|| panic!("{stage} is not named as due:\n{}", self.0)).trim()
    }
}

impl Machine {
    fn new() -> Self {
        let machine = Self(tempfile::tempdir().expect("a folder"));
        for script in [".ci/run-stages.sh", ".ci/record.sh", "e2e/nextest.sh"] {
            machine.write(script, &fs::read_to_string(project().join(script)).expect("a script"));
        }
        machine.write(".ci/stages.sh", TABLE);
        for folder in ["product", "core", "docs", "rare", "large", "kafka", "mysql"] {
            machine.write(&format!("{folder}/file"), "1");
        }
        assert!(machine.run("touch ../script && git init -q && git add . && git commit -qm first").1);
        machine
    }

    /// A machine with an empty cache, whose committed record says that every stage has passed.
    fn up_to_date() -> Self {
        let machine = Self::new();
        assert_eq!(machine.stages("all").stages(), ALL);
        assert!(machine.run("git add . && git commit -qm record && rm -r ../cache").1);
        machine
    }

    fn set_time_of_pass(&self, stage: &str, time: &str) {
        assert!(self.run(&format!(r"sed -i 's/^{stage}\t[^\t]*/{stage}\t{time}/' .ci/passed.tsv")).1);
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join("repository").join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(&path, text).expect("a file");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("an executable file");
    }

    fn run(&self, script: &str) -> Run {
        let mut command = Command::new("bash");
        command.args(["-c", &format!("exec 2>&1; {script}")]).current_dir(self.0.path().join("repository")).env_clear();
        command.env("PATH", std::env::var("PATH").unwrap_or_default()).env("XDG_CACHE_HOME", self.0.path().join("cache"));
        command
            .envs(["AUTHOR_NAME", "AUTHOR_EMAIL", "COMMITTER_NAME", "COMMITTER_EMAIL"].map(|key| (format!("GIT_{key}"), "test")));
        let output = command.output().expect("bash");
        Run(String::from_utf8_lossy(&output.stdout).into_owned(), output.status.success())
    }

    fn stages(&self, selection: &str) -> Run {
        self.run(&format!("bash .ci/run-stages.sh {selection}"))
    }
}

#[test]
fn only_a_commit_whose_own_record_is_complete_is_published() {
    let machine = Machine::new();
    machine.write("release/publish.sh", &fs::read_to_string(project().join("release/publish.sh")).expect("a script"));
    machine.write("release/push.sh", "echo pushed");
    for (change, refusal) in [
        ("true", "not committed"),
        ("git add . && git commit -qm scripts", "is not complete"),
        ("bash .ci/run-stages.sh all && mv .ci/passed.tsv ..", "is not complete"),
        ("mv ../passed.tsv .ci && git add . && git commit -qm record", ""),
        ("echo 2 > product/file && git commit -qam change", "is not complete"),
    ] {
        let Run(output, has_succeeded) = machine.run(&format!("{{ {change}; }} > /dev/null && bash release/publish.sh dist"));
        assert!(output.contains(refusal) && [has_succeeded, output.contains("pushed")] == [refusal.is_empty(); 2], "{output}");
    }
}

#[test]
fn a_check_runs_what_has_changed_since_it_passed_and_leaves_the_record_alone() {
    let machine = Machine::up_to_date();
    machine.write("kafka/new", "not yet added");
    machine.write("rare/file", "2");
    let run = machine.stages("check");
    assert_eq!((run.stages(), run.1), (vec!["first", "kafka"], true));
    assert!(run.why_due("rare").ends_with("its files have CHANGED"), "{}", run.0);
    assert_eq!(machine.stages("check").stages(), ["first"]);
    assert!(machine.run("git diff --exit-code .ci").1);
}

#[test]
fn a_stage_that_fails_ends_a_check_and_stays_due() {
    let machine = Machine::up_to_date();
    machine.write("kafka/bug", "");
    machine.write("mysql/file", "2");
    for selection in ["check", "ci"] {
        let run = machine.stages(selection);
        assert_eq!((run.stages(), run.1), (vec!["first", "kafka"], false));
        assert!(run.0.contains("FAILED: kafka") && run.why_due("mysql").contains("CHANGED"), "{}", run.0);
    }
}

#[test]
fn the_full_run_continues_after_a_failure_and_then_repeats_only_what_has_not_passed() {
    let machine = Machine::new();
    machine.write("../script", "false");
    let run = machine.stages("all");
    assert_eq!((run.stages(), run.1, run.why_due("kafka")), (ALL.into(), false, "its last run has FAILED"));
    machine.write("../script", "true");
    let run = machine.run("rm -r ../cache; bash .ci/run-stages.sh all");
    assert_eq!((run.stages(), run.1), (vec!["kafka"], true));
    assert!(machine.stages("due").1 && machine.stages("all").stages().is_empty());
}

#[test]
fn an_interrupted_full_run_continues_with_the_stage_that_was_running() {
    let machine = Machine::new();
    machine.write("../script", "kill -TERM $(cat ../pid); false");
    let run = machine.run("echo $$ > ../pid; exec bash .ci/run-stages.sh all");
    assert_eq!((run.stages(), run.1), (ALL[..5].into(), false));
    machine.write("../script", "true");
    assert_eq!(machine.stages("all").stages(), ALL[4..]);
}

#[test]
fn a_full_run_with_a_time_limit_runs_what_fits_and_does_not_succeed() {
    let machine = Machine::new();
    let run = machine.run("MINUTES=30 bash .ci/run-stages.sh all; [ $? = 3 ]");
    assert!(run.1 && run.stages().len() == 6 && run.why_due("large").ends_with("it does not fit into 30 minutes"), "{}", run.0);
    assert_eq!(machine.stages("all").stages(), ["large"]);
}

#[test]
fn a_change_of_the_product_makes_every_stage_due_and_a_change_of_the_manual_does_not() {
    let machine = Machine::up_to_date();
    machine.write("product/README.md", "2");
    assert_eq!(machine.stages("all").stages(), ["first"]);
    machine.write("product/file", "2");
    assert!(!machine.stages("due").1);
    assert_eq!(machine.stages("all").stages(), ALL);
}

#[test]
fn after_a_late_fix_only_the_stages_that_it_can_break_run_again_and_the_record_marks_the_others() {
    let machine = Machine::up_to_date();
    let kept = || machine.run("awk '$3 ~ /^[0-9a-f]+[+]kept$/ { printf \"%s \", $1 }' .ci/passed.tsv").0;
    let fix = |files: &str| format!("echo 2 | tee -a {files} && git commit -qam fix && TESTED=HEAD~ bash .ci/run-stages.sh all");
    let run = machine.run(&fix("product/file mysql/file"));
    assert_eq!((run.stages(), run.1, kept().as_str()), (vec!["first", "core", "mysql"], true, "docs large kafka rare "));
    let due = machine.run("rm -r ../cache && bash .ci/run-stages.sh due");
    assert!(due.1 && due.0.contains("Of 7 stages, 3 ran and passed on this code, and 4 were kept"), "{}", due.0);

    assert_eq!(machine.run(&fix("product/file")).stages(), ["first", "core", "docs", "large", "kafka", "rare"]);
    assert_eq!(kept(), "mysql ");

    machine.write("../script", "false");
    assert!(!machine.stages("kafka").1);
    machine.write("../script", "true");
    assert_eq!(machine.run(&fix("product/file")).stages(), ["first", "core", "kafka", "mysql"]);

    // The cache still has the passes on that commit, but they have been kept once.
    assert_eq!(machine.run(&fix("product/file").replace("HEAD~", "HEAD~2")).stages(), ALL);

    // No stage has passed on the commit before this fix.
    assert!(machine.run("echo 2 >> product/file && git commit -qam untested").1);
    assert_eq!(machine.run(&fix("product/file")).stages(), ALL);
    assert_eq!(kept(), "");
}

#[test]
fn a_change_of_the_product_leaves_out_a_standalone_stage_and_until_a_release_a_sampled_one() {
    let machine = Machine::new();
    let table =
        TABLE.replace("stage docs", "next_scope=standalone stage docs").replace("stage mysql", "next_scope=sampled stage mysql");
    machine.write(".ci/stages.sh", &table.replace("true mysql", "true mysql product"));
    assert_eq!(machine.stages("all").stages(), ALL);
    machine.write("product/file", "2");
    let run = machine.stages("all");
    assert_eq!((run.stages(), run.1), (vec!["first", "core", "large", "kafka", "rare"], true));
    assert!(run.0.contains("1 sampled stages passed only on earlier code"), "{}", run.0);
    assert!(machine.run("RELEASE=1 bash .ci/run-stages.sh due").why_due("mysql").starts_with("it last passed"));
    assert_eq!(machine.stages("ci").stages(), ["first", "mysql"]);
    machine.write("docs/file", "2");
    machine.write("mysql/file", "2");
    assert_eq!(machine.stages("all").stages(), ["first", "docs", "mysql"]);
    let fix = "git add . && git commit -qm tested && echo 3 > product/file && RELEASE=1 TESTED=HEAD bash .ci/run-stages.sh all";
    assert_eq!(machine.run(fix).stages(), ["first", "core", "mysql"]);
}

#[test]
fn the_usual_times_of_the_stages_that_a_change_of_rust_makes_due_add_up_to_at_most_200_minutes() {
    let script = r#"stage() { [ -n "${next_scope:-}" ] || echo "$2"; }; . .ci/stages.sh"#;
    let output = Command::new("bash").args(["-ec", script]).current_dir(project()).output().expect("bash");
    let seconds: u32 = String::from_utf8_lossy(&output.stdout).lines().map(|line| line.parse::<u32>().expect("seconds")).sum();
    assert!(output.status.success() && (1..=200 * 60).contains(&seconds), "{seconds} s");
}

#[test]
fn no_pass_is_recorded_for_edited_code_or_for_other_versions_and_a_failure_overrules_one() {
    let machine = Machine::new();
    for (script, variable) in [("echo 2 >> product/file", ""), ("true", "NEWEST=1")] {
        machine.write("../script", script);
        assert!(machine.run(&format!("{variable} bash .ci/run-stages.sh kafka docs && git checkout -q product")).1);
        assert!(machine.stages("due").why_due("kafka").starts_with("it has no pass"), "{script}");
    }
    assert!(machine.stages("all").1);
    machine.write("../script", "echo 2 >> kafka/file; false");
    assert!(machine.run("bash .ci/run-stages.sh kafka; git checkout -q kafka; bash .ci/run-stages.sh due").1);
    machine.write("../script", "false");
    assert!(machine.run("git add . && git commit -qm passed && cp -r ../cache ../other && ! bash .ci/run-stages.sh kafka").1);
    // The pass is still in a colleague's cache, and then in the record, whose change is discarded.
    for situation in ["export XDG_CACHE_HOME=../other", "git checkout -q .ci/passed.tsv"] {
        assert_eq!(machine.run(&format!("{situation}; bash .ci/run-stages.sh due")).why_due("kafka"), "its last run has FAILED");
    }
}

#[test]
fn a_failure_takes_down_only_a_cluster_that_the_run_has_started_and_an_edited_build_records_no_pass() {
    let machine = Machine::new();
    machine.write(".ci/stages.sh", "common=product; for name in bad good; do stage $name 1 - \"e2e/suite.sh $name\" docs; done");
    machine.write("e2e/suite.sh", "git checkout -q product; [ $1 = good ] || { rm ../healthy; false; }");
    machine.write("e2e/prepare.sh", "touch ../healthy; bash ../script");
    machine.write("e2e/cluster/status.sh", "test -e ../healthy");
    machine.write("e2e/cluster/down.sh", "rm -f ../healthy; echo is down");
    machine.write("../script", "echo 2 >> product/file");
    let edited = machine.stages("bad good");
    assert_eq!((edited.stages(), edited.0.matches("is down").count()), (vec!["cluster-up", "bad", "cluster-up", "good"], 2));
    assert!(machine.stages("due").why_due("good").starts_with("it has no pass"));
    machine.write("../script", "true");
    let found = machine.run("touch ../healthy; bash .ci/run-stages.sh bad good");
    assert!(!found.0.contains("is down") && !machine.stages("due").0.contains("Due: good"), "{}", found.0);
}

#[test]
fn a_change_that_does_not_fit_is_named_and_ci_has_more_time_for_it() {
    let machine = Machine::up_to_date();
    machine.write("large/file", "2");
    let run = machine.stages("check");
    assert!(run.why_due("large").ends_with("its files have CHANGED; it does not fit into 15 minutes"), "{}", run.0);
    assert!(run.1 && run.0.contains("make stages STAGES='large'"), "{}", run.0);
    assert!(machine.stages("ci").stages().contains(&"large"));
}

#[test]
fn ci_runs_what_a_change_touches_and_then_the_oldest_passes_counting_those_in_its_cache() {
    let machine = Machine::up_to_date();
    for (stage, time) in [("mysql", "-"), ("kafka", "2020-01-01"), ("large", "2021-01-01"), ("docs", "2022-01-01")] {
        machine.set_time_of_pass(stage, time);
    }
    machine.write("product/file", "2");
    machine.write("docs/file", "2");
    assert!(machine.run("git commit -qam second").1);
    let run = machine.stages("ci");
    assert_eq!(run.stages(), ["first", "core", "docs", "mysql", "kafka"]);
    assert_eq!(run.why_due("large"), "it last passed at 2021-01-01; it does not fit into 45 minutes");

    // Only the cache knows of these passes.
    assert!(machine.run(r"sed -i 's/^kafka\t[^\t]*/kafka\t2023-01-01/' ../cache/*/passed.tsv").1);
    machine.set_time_of_pass("mysql", "2019-01-01");
    machine.write("product/file", "3");
    assert_eq!(machine.stages("ci").stages()[..3], ["first", "core", "kafka"]);
}

#[test]
fn the_changes_of_this_branch_come_first_and_then_the_change_that_has_waited_longest() {
    for base in ["git branch -q old && git branch -qu old", "export BASE=$(git rev-parse HEAD)"] {
        let machine = Machine::up_to_date();
        machine.set_time_of_pass("mysql", "2020-01-01");
        let landed = "echo 2 | tee docs/file mysql/file; git commit -qam landed";
        let run =
            machine.run(&format!("{landed}; {base}; echo 2 > kafka/file; git commit -qam own; bash .ci/run-stages.sh check"));
        assert_eq!(run.stages(), ["first", "kafka", "mysql", "docs"], "{}", run.0);
    }
}

#[test]
fn a_change_selects_the_stages_that_it_can_break() {
    let selects = |stage: &str, file: &str| {
        let matches = format!("for pattern in ${{*:5}}; do case {file} in $pattern | $pattern/*) echo yes;; esac; done");
        let script = format!("stage() {{ [ $1 != {stage} ] || {matches}; }}; set -f; . .ci/stages.sh");
        let output = Command::new("bash").args(["-ec", &script]).current_dir(project()).output().expect("bash");
        project().join(file).exists() && !output.stdout.is_empty()
    };
    for (stage, file) in [
        ("charts-postgres-basic", "crates/core/src/recognition/fit.rs"),
        ("charts-postgres-basic", "src/cli/new.rs"),
        ("backups", "src/ops/run.rs"),
        ("backups", "src/plumbing/runner.rs"),
        ("backups", "crates/hook/src/runner/run.rs"),
        ("drills", "crates/core/src/drill/report.rs"),
        ("point-in-time", "src/ops/backup/upload.rs"),
        ("point-in-time", "src/ops/backup/dump.rs"),
        ("point-in-time", "src/ops/backup/task.rs"),
        ("postgres", "crates/controller/src/reconcile.rs"),
        ("kafka", "crates/core/src/lifecycle/mod.rs"),
        ("full-policies", "crates/core/src/lifecycle/mod.rs"),
        ("migrations", "crates/core/src/ledger/exchange.rs"),
        ("migrations", "crates/core/src/lifecycle/upkeep/exchange.rs"),
        ("migrations", "crates/core/src/admission/data_change.rs"),
        ("migrations", "engines/mysql-basic/scripts/load.sh"),
        ("argo", "src/ops/exchange/park.rs"),
        ("backups", "src/ops/guard.rs"),
        ("dumps-mariadb", "engines/galera/tests/image.sh"),
        ("dumps-postgres", "engines/postgres/scripts/server.sh"),
        ("histories", "engines/postgres/archive/replay.sh"),
    ] {
        assert!(selects(stage, file), "{file} does not select {stage}");
    }
}

#[test]
fn an_unknown_stage_base_or_limit_is_refused_before_anything_runs() {
    let machine = Machine::new();
    for (script, said) in [
        ("bash .ci/run-stages.sh first kafak", "no stage 'kafak'"),
        ("BASE=mian bash .ci/run-stages.sh check", "BASE=mian"),
        ("TESTED=mian bash .ci/run-stages.sh all", "TESTED=mian"),
        ("MINUTES=1h bash .ci/run-stages.sh all", "MINUTES=1h"),
    ] {
        let run = machine.run(script);
        assert!(!run.1 && run.stages().is_empty() && run.0.contains(said), "{}", run.0);
    }
}

#[test]
fn each_database_has_a_stage_and_each_pattern_of_a_stage_matches_a_file() {
    let list = "stage() { echo \"$1\"; for pattern in ${*:5}; do [[ $pattern = :!* ]] || git ls-files --error-unmatch -- $pattern > /dev/null; done; }; set -f; . .ci/stages.sh";
    // An unpacked archive is no repository, so git gets an empty one.
    let empty = tempfile::tempdir().expect("a folder");
    let list = format!("export GIT_DIR=$0 GIT_WORK_TREE=.; git init -q; git add --all --intent-to-add; {list}");
    let output = Command::new("bash").args(["-ec", &list]).arg(empty.path()).current_dir(project()).output().expect("bash");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let stages = String::from_utf8_lossy(&output.stdout);
    for engine in guardian_core::policy::Engine::all() {
        let has_tests = project().join(format!("engines/{}/tests/newest.sh", engine.name)).exists();
        assert_eq!(stages.lines().any(|stage| stage == engine.name), has_tests, "{} in .ci/stages.sh", engine.name);
    }
}

/// Runs `e2e/nextest.sh` as a stage, with a `cargo` whose first run reports tests that have failed with these outputs.
fn after_failures(outputs: &[&str], second_exit_code: u8) -> (Run, usize) {
    let machine = Machine::new();
    let failed = |(at, stdout)| json!({"type": "test", "event": "failed", "name": format!("e2e::cluster$db::test_{at}"), "stdout": stdout});
    machine.write("events", &outputs.iter().enumerate().map(|failure| format!("{}\n", failed(failure))).collect::<String>());
    let cargo = format!("#!/bin/sh\necho >> runs\n[ $(wc -l < runs) = 1 ] || exit {second_exit_code}\ncat events\nexit 100\n");
    machine.write("bin/cargo", &cargo);
    machine.write(".ci/stages.sh", "common=bin; stage db 0 always 'PATH=$PWD/bin:$PATH bash e2e/nextest.sh all'");
    (machine.stages("db"), machine.run("cat runs").0.len())
}

const TIMEOUT: &str = "=== db failed\nError: TIMEOUT: the set has settled: not within 90 s\n";

#[test]
fn with_jq_a_timeout_is_retried_once_and_named_in_the_summary() {
    for (exit_code, result) in [(0, "passed"), (100, "FAILED")] {
        let (run, runs) = after_failures(&[TIMEOUT], exit_code);
        assert_eq!((run.1, runs), (exit_code == 0, 2), "{}", run.0);
        assert!(run.0.contains(&format!("Retried after a timeout:\n  db::test_0 ({result} the second time)")), "{}", run.0);
    }
}

#[test]
fn with_jq_no_other_failure_is_retried() {
    let lost_and_late = "=== db failed after 9 s: LOST WRITE: db-0 lacks 1\nError: TIMEOUT: the guardian is installed again\n";
    for output in ["Error: LOST WRITE: db-0 lacks 1", "Error: TWO PRIMARIES: db-0 and db-1", "panicked at a.rs", lost_and_late] {
        let (run, runs) = after_failures(&[TIMEOUT, output], 0);
        assert_eq!((run.1, runs), (false, 1), "{}", run.0);
    }
}

#[test]
fn ci_stops_a_stage_that_outlasts_the_run_and_keeps_it_due() {
    let machine = Machine::up_to_date();
    machine.write("kafka/file", "2");
    let run = machine.run("echo 'sleep 600' > ../script && STOP_AFTER_SECONDS=0 .ci/run-stages.sh ci");
    assert!(run.1 && run.why_due("kafka").ends_with("it was stopped at the end of the run"), "{}", run.0);
}
