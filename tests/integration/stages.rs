//! Which stages CI and `make test-all` run, and which tests they retry. The real scripts run in a small repository of the test's own.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use guardian_policy::Engine;
use serde_json::json;
use tempfile::TempDir;

const TABLE: &str = "stage first 1 fixed 'test ! -e broken'
stage docs  1 1       true
stage kafka 1 2       'bash script'
stage mysql 1 2       true
stage rare  1 release true
";

fn project() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// A git repository with the scripts of CI.
struct Repository(TempDir);

/// What a script has printed, and whether it has succeeded.
struct Run {
    output: String,
    has_passed: bool,
}

impl Run {
    /// The stages that it has started, in order.
    fn stages(&self) -> Vec<&str> {
        self.output.lines().filter_map(|line| Some(line.strip_prefix("=== ")?.split_once(':')?.0)).collect()
    }
}

impl Repository {
    fn new() -> Self {
        let repository = Self(tempfile::tempdir().expect("a folder"));
        for script in [".ci/run-stages.sh", "e2e/nextest.sh", "release/publish.sh"] {
            repository.write(script, &fs::read_to_string(project().join(script)).expect("a script"));
        }
        repository.write(".ci/stages.sh", TABLE);
        repository.write("script", "");
        repository.write("bin/make", "#!/bin/sh\n");
        repository.write("release/push.sh", "#!/bin/sh\necho pushed\n");
        assert!(repository.run("git init -q && git add . && git commit -qm first").has_passed);
        repository
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(&path, text).expect("a file");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("an executable file");
    }

    fn run(&self, script: &str) -> Run {
        let mut bash = Command::new("bash");
        bash.args(["-c", &format!("exec 2>&1; unset SHARD FROM; PATH=$PWD/bin:$PATH; {script}")]).current_dir(self.0.path());
        for role in ["AUTHOR", "COMMITTER"] {
            bash.env(format!("GIT_{role}_NAME"), "test").env(format!("GIT_{role}_EMAIL"), "test@example.com");
            bash.env(format!("GIT_{role}_DATE"), "2027-01-01T00:00:00Z");
        }
        let output = bash.env("GIT_CONFIG_GLOBAL", "/dev/null").output().expect("bash");
        Run { output: String::from_utf8_lossy(&output.stdout).into_owned(), has_passed: output.status.success() }
    }
}

#[test]
fn ci_runs_the_fixed_stages_and_the_shard_of_its_commit_and_changes_nothing() {
    let repository = Repository::new();
    let mut seen = BTreeSet::new();
    for _ in 0..12 {
        let run = repository.run("git commit -qm next --allow-empty && bash .ci/run-stages.sh ci");
        let shard = run.output.split("Repeat this run with: ").nth(1).and_then(|rest| rest.split(' ').next()).expect("a shard");
        assert_eq!(repository.run(&format!("{shard} bash .ci/run-stages.sh ci")).stages(), run.stages());
        seen.insert(run.stages().join(" "));
    }
    assert_eq!(Vec::from_iter(seen), ["first docs", "first kafka mysql"]);
    assert_eq!(repository.run("git status --porcelain --ignored").output, "");
}

#[test]
fn a_failure_ends_a_ci_run_and_no_other() {
    let repository = Repository::new();
    repository.write("broken", "");
    for (arguments, stages) in
        [("ci", &["first"][..]), ("all", &["first", "docs", "kafka", "mysql", "rare"]), ("first rare", &["first", "rare"])]
    {
        let run = repository.run(&format!("bash .ci/run-stages.sh {arguments}"));
        assert!(!run.has_passed && run.stages() == stages && run.output.contains("STAGES='first'"), "{}", run.output);
    }
}

#[test]
fn an_interrupted_full_run_names_the_stage_with_which_it_continues() {
    let repository = Repository::new();
    let interrupted = repository.run("echo 'kill $RUNNER' > script; RUNNER=$$ exec bash .ci/run-stages.sh all");
    assert!(!interrupted.has_passed && interrupted.output.contains("make test-all FROM=kafka"), "{}", interrupted.output);
    let continued = repository.run(": > script; FROM=kafka bash .ci/run-stages.sh all");
    assert!(continued.has_passed && continued.stages() == ["kafka", "mysql", "rare"], "{}", continued.output);
}

#[test]
fn a_failure_takes_down_only_a_cluster_that_the_run_has_started() {
    for (is_up_already, expected) in [(false, "up down up down"), (true, "up up")] {
        let repository = Repository::new();
        repository.write(".ci/stages.sh", "stage bad 1 1 'e2e/suite.sh false'; stage good 1 1 'e2e/suite.sh true'");
        repository.write("e2e/suite.sh", "#!/bin/sh\n$1\n");
        repository.write("e2e/prepare.sh", "#!/bin/sh\necho up >> events\n");
        repository.write("e2e/cluster/down.sh", "#!/bin/sh\necho down >> events\n");
        repository.write("e2e/cluster/status.sh", &format!("#!/bin/sh\n{is_up_already}\n"));
        assert!(!repository.run("bash .ci/run-stages.sh all").has_passed);
        assert_eq!(repository.run("xargs < events").output.trim(), expected);
    }
}

#[test]
fn an_unknown_stage_or_shard_is_refused_before_anything_runs() {
    let repository = Repository::new();
    for (script, said) in [
        ("bash .ci/run-stages.sh first kafak", "no stage 'kafak'"),
        ("bash .ci/run-stages.sh --", "no stage ''"),
        ("FROM=kafak bash .ci/run-stages.sh all", "no stage 'kafak'"),
        ("SHARD=3 bash .ci/run-stages.sh ci", "SHARD=3 is not a number from 1 to 2"),
    ] {
        let run = repository.run(script);
        assert!(!run.has_passed && run.stages().is_empty() && run.output.contains(said), "{}", run.output);
    }
}

#[test]
fn only_a_clone_without_changes_is_published() {
    let repository = Repository::new();
    assert_eq!(repository.run("bash release/publish.sh").output, "pushed\n");
    let changed = repository.run("echo >> script; bash release/publish.sh");
    assert!(!changed.has_passed && !changed.output.contains("pushed"), "{}", changed.output);
}

/// The name, the seconds and the tier of each stage of the project.
fn stages_of_project() -> Vec<(String, u32, String)> {
    let list = r#"stage() { echo "$1 $2 $3"; }; . .ci/stages.sh"#;
    let output = Command::new("bash").args(["-ec", list]).current_dir(project()).output().expect("bash");
    let row = |line: &str| {
        let [name, seconds, tier] = Vec::from_iter(line.split(' ')).try_into().expect("three columns");
        (name.to_owned(), seconds.parse().expect("seconds"), tier.to_owned())
    };
    String::from_utf8_lossy(&output.stdout).lines().map(row).collect()
}

#[test]
fn each_tier_fits_into_its_minutes_and_no_shard_is_empty() {
    let mut seconds: BTreeMap<String, u32> = BTreeMap::new();
    let mut total = 0;
    for (name, own, tier) in stages_of_project() {
        *seconds.entry(tier).or_default() += own;
        if !include_str!("../../.ci/stages.sh").contains(&format!("\nonly_in_ci={name}\n")) {
            total += own;
        }
    }
    assert!(total <= 510 * 60, "all stages take {total} s");
    assert!(seconds.remove("fixed").is_some_and(|fixed| fixed <= 35 * 60));
    seconds.remove("release");
    for shard in 1..=seconds.len() {
        assert!(seconds.get(&shard.to_string()).is_some_and(|own| *own <= 20 * 60), "shard {shard} of {seconds:?}");
    }
}

#[test]
fn each_built_in_policy_has_its_stages() {
    let stages = stages_of_project();
    let has_stage = |wanted: &str| stages.iter().any(|(name, ..)| name == wanted);
    for engine in Engine::all() {
        let has = |path: &str| project().join("engines").join(engine.name).join(path).exists();
        assert_eq!(has_stage(engine.name), has("tests/newest.sh"), "{} in .ci/stages.sh", engine.name);
        let has_charts = engine.is_basic() || has("tests/charts");
        assert_eq!(has_stage(&format!("charts-{}", engine.name)), has_charts, "charts {} in .ci/stages.sh", engine.name);
    }
}

/// Runs `e2e/nextest.sh` as a stage, with a `cargo` whose first run reports tests that have failed with these outputs.
fn after_failures(outputs: &[&str], second_exit_code: u8) -> (Run, usize) {
    let repository = Repository::new();
    let failed = |(at, stdout)| json!({"type": "test", "event": "failed", "name": format!("e2e::cluster$db::test_{at}"), "stdout": stdout});
    repository.write("events", &outputs.iter().enumerate().map(|failure| format!("{}\n", failed(failure))).collect::<String>());
    let cargo = format!("#!/bin/sh\necho >> runs\n[ $(wc -l < runs) = 1 ] || exit {second_exit_code}\ncat events\nexit 100\n");
    repository.write("bin/cargo", &cargo);
    repository.write(".ci/stages.sh", "stage db 0 fixed 'bash e2e/nextest.sh all'");
    (repository.run("bash .ci/run-stages.sh db"), repository.run("cat runs").output.len())
}

const TIMEOUT: &str = "=== db failed\nError: TIMEOUT: the set has settled: not within 90 s\n";

#[test]
fn with_jq_a_timeout_is_retried_once_and_named_in_the_summary() {
    for (exit_code, result) in [(0, "passed"), (100, "FAILED")] {
        let (run, runs) = after_failures(&[TIMEOUT], exit_code);
        assert_eq!((run.has_passed, runs), (exit_code == 0, 2), "{}", run.output);
        assert!(
            run.output.contains(&format!("Retried after a timeout:\n  db::test_0 ({result} the second time)")),
            "{}",
            run.output
        );
    }
}

#[test]
fn with_jq_no_other_failure_is_retried() {
    let lost_and_late = "=== db failed after 9 s: LOST WRITE: db-0 lacks 1\nError: TIMEOUT: the guardian is installed again\n";
    for output in ["Error: LOST WRITE: db-0 lacks 1", "Error: TWO PRIMARIES: db-0 and db-1", "panicked at a.rs", lost_and_late] {
        let (run, runs) = after_failures(&[TIMEOUT, output], 0);
        assert_eq!((run.has_passed, runs), (false, 1), "{}", run.output);
    }
}
