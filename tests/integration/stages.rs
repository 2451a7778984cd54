//! Which stages `make check` and CI select, and which tests they retry. The real scripts run in a small repository of the test's own.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

const TABLE: &str = "prefetch() { :; }
stage first   0    always  always  'test ! -e broken'
stage docs    1    changed changed true docs
stage rare    1    never   changed true rare
stage large   3000 changed changed true large
stage kafka   1    changed in-turn 'test ! -e kafka/bug' kafka
stage mysql   1    changed in-turn true mysql
stage history 1    never   never   true
";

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

    fn why_left_out(&self, stage: &str) -> &str {
        let reason = self.0.lines().find_map(|line| line.strip_prefix(&format!("Left out: {stage} ")));
        reason.unwrap_or_else(|| panic!("{stage} is not named as left out:\n{}", self.0)).trim()
    }
}

impl Machine {
    fn new() -> Self {
        let machine = Self(tempfile::tempdir().expect("a folder"));
        for script in [".ci/run-stages.sh", ".ci/select.sh", "e2e/nextest.sh"] {
            machine.write(script, &fs::read_to_string(project().join(script)).expect("a script"));
        }
        machine.write(".ci/stages.sh", TABLE);
        for folder in ["docs", "rare", "large", "kafka", "mysql"] {
            machine.write(&format!("{folder}/file"), "1");
        }
        assert!(machine.run("git init -q && git add . && git commit -qm first").1);
        machine
    }

    /// A machine on which every stage has passed.
    fn up_to_date() -> Self {
        let machine = Self::new();
        assert_eq!(machine.stages("all").stages(), ["first", "docs", "rare", "large", "kafka", "mysql", "history"]);
        machine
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
fn a_check_runs_what_has_changed_since_it_passed_and_names_the_rest() {
    let machine = Machine::up_to_date();
    machine.write("kafka/new", "not yet added");
    machine.write("rare/file", "2");
    let run = machine.stages("check");
    assert_eq!((run.stages(), run.1), (vec!["first", "kafka"], true));
    assert_eq!(
        (run.why_left_out("docs"), run.why_left_out("rare")),
        ("its files have not changed", "it is not part of this run")
    );
    assert_eq!(machine.stages("check").stages(), ["first"]);
}

#[test]
fn a_stage_that_fails_ends_the_run_and_stays_due() {
    let machine = Machine::up_to_date();
    machine.write("kafka/bug", "");
    for _ in 0..2 {
        let run = machine.stages("check");
        assert!(!run.1 && run.0.lines().any(|line| line.starts_with("kafka ") && line.ends_with("FAILED")), "{}", run.0);
    }
    machine.write("broken", "");
    let run = machine.stages("check");
    assert_eq!((run.stages(), run.1), (vec!["first"], false));
    assert!(run.0.lines().any(|line| line.starts_with("The run ended before: ") && line.contains("kafka")), "{}", run.0);
}

#[test]
fn a_change_that_does_not_fit_is_named_and_ci_has_more_time_for_it() {
    let machine = Machine::up_to_date();
    machine.write("large/file", "2");
    let run = machine.stages("check");
    assert_eq!(run.why_left_out("large"), "its files have CHANGED, but it does not fit into 15 minutes");
    assert!(run.1 && run.0.contains("make stages STAGES='large'"), "{}", run.0);
    assert!(machine.stages("ci").stages().contains(&"large"));
}

#[test]
fn without_a_cache_what_fits_runs_and_the_newest_change_comes_first() {
    let machine = Machine::new();
    machine.write("mysql/file", "2");
    assert!(machine.run("git commit -qam second").1);
    machine.write("kafka/file", "2");
    assert_eq!(machine.stages("check").stages(), ["first", "kafka", "mysql", "docs"]);
    assert_eq!(machine.stages("ci").why_left_out("large"), "its files may have changed, but it does not fit into 45 minutes");
}

#[test]
fn without_a_cache_the_diff_to_the_upstream_or_to_base_selects() {
    for selection in ["git branch -q old && git branch -qu old", "export BASE=$(git rev-parse HEAD)"] {
        let run =
            Machine::new().run(&format!("{selection}; git rm -q docs/file; git commit -qm second; bash .ci/run-stages.sh check"));
        assert_eq!(run.stages(), ["first", "docs"], "{}", run.0);
    }
}

#[test]
fn ci_runs_the_slow_databases_in_turn_unless_one_has_changed() {
    let machine = Machine::up_to_date();
    assert!(machine.run("cd ../cache/*/passed && touch -d 2020-01-01 mysql && touch -d 2021-01-01 kafka").1);
    assert_eq!(machine.stages("ci").stages(), ["first", "mysql"]);
    machine.write("mysql/file", "2");
    assert_eq!(machine.stages("ci").stages(), ["first", "mysql"]);
    assert_eq!(machine.stages("ci").stages(), ["first", "kafka"]);
}

#[test]
fn stages_take_turns_if_only_their_shared_files_have_changed() {
    let machine = Machine::new();
    let table = "prefetch() { :; }\nfor name in kafka mysql; do stage $name 3000 never changed true $name -- docs; done";
    machine.write(".ci/stages.sh", table);
    assert!(machine.run("bash .ci/run-stages.sh all && touch -d 2020-01-01 ../cache/*/passed/mysql").1);
    machine.write("docs/file", "2");
    let run = machine.stages("ci");
    assert_eq!(run.stages(), ["mysql"]);
    assert_eq!(run.why_left_out("kafka"), "files that it shares have changed, but it does not fit into 45 minutes");
    assert_eq!(machine.stages("ci").stages(), ["kafka"]);
    machine.write("kafka/file", "2");
    machine.write("mysql/file", "2");
    assert_eq!(machine.stages("ci").stages(), ["kafka", "mysql"]);
}

#[test]
fn a_change_selects_the_stages_that_it_can_break() {
    let selects = |stage: &str, file: &str| {
        let matches = format!("for pattern in ${{*:6}}; do case {file} in $pattern | $pattern/*) echo yes;; esac; done");
        let script = format!("stage() {{ [ $1 != {stage} ] || {matches}; }}; set -f; . .ci/stages.sh");
        let output = Command::new("bash").args(["-ec", &script]).current_dir(project()).output().expect("bash");
        project().join(file).exists() && !output.stdout.is_empty()
    };
    for (stage, file) in [
        ("charts-postgres-basic", "core/src/recognition/fit.rs"),
        ("charts-postgres-basic", "src/cli/new.rs"),
        ("backups", "src/ops/run.rs"),
        ("backups", "src/ops/runner.rs"),
        ("backups", "hook/src/runner/run.rs"),
        ("drills", "core/src/drill/report.rs"),
    ] {
        assert!(selects(stage, file), "{file} does not select {stage}");
    }
}

#[test]
fn a_stage_that_usually_runs_gives_way_unless_its_files_have_changed() {
    let machine = Machine::up_to_date();
    machine.write(".ci/stages.sh", &TABLE.replace("changed changed", "changed usually"));
    let run = machine.stages("ci");
    assert!(run.stages().contains(&"docs"), "{}", run.0);
    assert_eq!(run.why_left_out("large"), "it usually runs, but it does not fit into 45 minutes");
    machine.write("large/file", "2");
    assert!(machine.stages("ci").stages().contains(&"large"));
}

#[test]
fn an_unknown_stage_or_base_is_refused_before_anything_runs() {
    let machine = Machine::new();
    for (script, said) in
        [("bash .ci/run-stages.sh first kafak", "no stage 'kafak'"), ("BASE=mian bash .ci/run-stages.sh check", "BASE=mian")]
    {
        let run = machine.run(script);
        assert!(!run.1 && run.stages().is_empty() && run.0.contains(said), "{}", run.0);
    }
}

#[test]
fn each_database_has_a_stage_and_each_pattern_of_a_stage_matches_a_file() {
    let list = "stage() { echo \"$1\"; for pattern in ${*:6}; do [[ $pattern = :!* || $pattern = -- ]] || ls -d $pattern > /dev/null; done; }; . .ci/stages.sh";
    let output = Command::new("bash").args(["-ec", list]).current_dir(project()).output().expect("bash");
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
    machine.write(".ci/stages.sh", "stage db 0 always always 'PATH=$PWD/bin:$PATH bash e2e/nextest.sh all'");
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
