//! `guardian simulate` on files, and its part of the documentation.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use serde_json::Value;

use super::command::guardian;

const SET: &str = "examples/redis/statefulset.yaml";
const FAILOVER: &str = "examples/redis-failover/policy.yaml";

fn page(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("a page")
}

#[test]
fn json_and_yaml_are_one_document_whose_keys_are_documented() {
    let arguments = ["simulate", "-f", "examples/redis", "--scenario", "crash", "--fail", "rejoin"];
    let json = guardian(&[&arguments[..], &["-o", "json"]].concat(), "");
    assert_eq!(json.code, Some(3), "{}", json.stderr);
    let json: Value = serde_json::from_str(&json.stdout).expect("JSON");
    let yaml = guardian(&[&arguments[..], &["-o", "yaml"]].concat(), "");
    let yaml: Value = serde_saphyr::from_str(&yaml.stdout).expect("YAML");
    assert_eq!(yaml, json);

    assert_eq!((&json["quiet"], &json["ended"], &json["quorumKept"]), (&false.into(), &"quiet".into(), &true.into()));
    assert_eq!(json["failed"][0]["pod"], "redis-sts-1");
    let lines = json["lines"].as_array().expect("lines");
    let starts: Vec<&Value> = lines.iter().filter(|line| line["what"] == "run").map(|line| &line["atMs"]).collect();
    assert_eq!(starts, [1000, 3500, 8000, 16500], "with the doubled pauses of the policy's backoff");

    let operations = page("docs/output.md");
    let rows: String = operations.lines().filter(|line| line.starts_with("| `simulate`")).collect();
    let documented: BTreeSet<&str> = rows.split('`').skip(1).step_by(2).map(|word| word.trim_end_matches("[]")).collect();
    let held = guardian(
        &["simulate", "-f", "examples/redis-failover", "--scenario", "drain", "--pod", "0", "--pod", "1", "-o", "json"],
        "",
    );
    let held: Value = serde_json::from_str(&held.stdout).expect("JSON");
    for document in [&json, &held] {
        for key in keys(document) {
            assert!(documented.contains(key), "{key} is not documented");
        }
    }
}

/// All keys of a document, at any depth.
fn keys(value: &Value) -> BTreeSet<&str> {
    match value {
        Value::Object(members) => members.iter().flat_map(|(key, value)| keys(value).into_iter().chain([key.as_str()])).collect(),
        Value::Array(items) => items.iter().flat_map(keys).collect(),
        _ => BTreeSet::new(),
    }
}

#[test]
fn what_is_asked_for_wrongly_is_2_and_what_the_manifests_do_not_hold_is_1() {
    let other = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: other, labels: {app: other}}\nspec: {template: {spec: {containers: [{name: a}]}}}\n";
    let two = format!("{}\n---\n{other}", page(SET));
    let policy = ["--policy", "examples/redis/policy.yaml"];
    let cases: &[(&[&str], &str, i32, &str)] = &[
        (&["-f", "-", "--scenario", "crahs"], &two, 2, "did you mean crash?"),
        (&["-f", "-", "--scenario", "crash"], &two, 2, "several StatefulSets among the manifests: select redis-sts or other"),
        (&["-f", "-", "--scenario", "crash", "db"], &two, 2, "no StatefulSet db among the manifests, only redis-sts, other"),
        (&["-f", "-", "--scenario", "crash", "--pod", "2", "redis-sts"], &two, 2, "StatefulSet redis-sts has no pod 2"),
        (&["-f", "-", "--scenario", "crash", "--fail", "rejoin=often", "redis-sts"], &two, 2, "such as rejoin or rejoin=2"),
        (&["-f", "-", "--scenario", "crash", "--hook-time", "rejoin=soon", "redis-sts"], &two, 2, "such as rejoin=10s"),
        (&["-f", "-", "--scenario", "crash", "--role", "primary", "redis-sts"], &two, 2, "such as primary=0"),
        (&["-f", "-"], &two, 2, "--scenario"),
        (
            &["-f", "-", "--scenario", "crash", "other"],
            &two,
            1,
            "no policy guards StatefulSet other: compare its labels with the selector of redis-policy",
        ),
        (&["-f", "-", "--scenario", "crash"], "kind: Service\n", 1, "there is no StatefulSet (apps/v1) among the manifests"),
        (&["-f", "no-such-file.yaml", "--scenario", "crash"], "", 1, "no-such-file.yaml: cannot be read"),
    ];
    for (arguments, input, code, words) in cases {
        let done = guardian(&[&["simulate"], *arguments, &policy].concat(), input);
        assert_eq!(done.code, Some(*code), "{arguments:?}: {}", done.stderr);
        assert!(done.stderr.contains(words) && done.stdout.is_empty(), "{arguments:?}: {}", done.stderr);
    }
    let one = guardian(&[&["simulate", "-f", "-", "--scenario", "crash", "redis-sts"], &policy[..]].concat(), &two);
    assert_eq!(one.code, Some(0), "{}", one.stderr);
}

#[test]
fn a_policy_that_cannot_be_applied_to_the_set_is_told_with_its_reason() {
    let set = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: s, labels: {app: redis}}\nspec: {template: {spec: {containers: [{name: web}]}}}\n";
    let done = guardian(&["simulate", "-f", "-", "--policy", FAILOVER, "--scenario", "crash"], set);
    assert_eq!(done.code, Some(1), "{}", done.stdout);
    assert!(
        done.stderr.contains("no policy guards StatefulSet s: ") && done.stderr.contains("the container redis"),
        "{}",
        done.stderr
    );
}

#[test]
fn there_are_no_colours_where_there_is_no_terminal() {
    let done = guardian(&["simulate", "-f", "examples/redis", "--scenario", "first-start"], "");
    assert!(done.code == Some(0) && !done.stdout.contains('\u{1b}'), "{}", done.stdout);
}

#[test]
fn one_replica_is_told_in_the_singular() {
    let done = guardian(&["simulate", "-f", "examples/redis", "--scenario", "scale-in", "--to", "1"], "");
    for words in ["is scaled to 1 replica\n", "; the pod has been ready since "] {
        assert!(done.stdout.contains(words), "{}", done.stdout);
    }
}

#[test]
fn empty_keys_count_as_not_written() {
    let set = page(SET).replace("kind: StatefulSet\nmetadata:\n", "kind: StatefulSet\nmetadata:\n  annotations:\n");
    let resources = "          requests:\n            memory: 64Mi\n          limits:\n            memory: 256Mi\n";
    assert!(set.contains(resources), "{set}");
    let set = set
        .replace("  template:\n", "  podManagementPolicy: Parallel\n  updateStrategy:\n  ordinals:\n  template:\n")
        .replace(resources, "");
    let (without_claims, _) = set.split_once("  volumeClaimTemplates:\n").expect("claims");
    let empty = format!("{without_claims}  volumeClaimTemplates:\n");
    let done = guardian(&["simulate", "-f", "-", "--policy", FAILOVER, "--scenario", "crash"], &empty);
    assert_eq!((done.code, done.stderr.as_str()), (Some(0), ""), "{}", done.stdout);
}

#[test]
fn a_pod_that_a_budget_keeps_from_being_evicted_is_left() {
    let budget = "---\nkind: PodDisruptionBudget\nmetadata: {name: all}\nspec: {minAvailable: 100%, selector: {}}\n";
    let set = format!("{}{budget}", page(SET));
    let done = guardian(&["simulate", "-f", "-", "--policy", "examples/redis/policy.yaml", "--scenario", "drain"], &set);
    assert_eq!(done.code, Some(3), "{}", done.stderr);
    let left = done.stdout.split("This is left:\n").nth(1).expect("something is left");
    assert!(left.starts_with("- held: DisruptionBudget: pod redis-sts-"), "{}", done.stdout);
}

/// A saved ledger whose history has these records: reason, hook and verdict, about `redis-sts-1`.
fn ledger(records: &[(&str, &str, &str)]) -> String {
    let line = |(n, (reason, hook, verdict)): (usize, &(&str, &str, &str))| {
        format!(
            r#"    {{"at":"2026-12-01T00:00:{n:02}Z","hook":"{hook}","reason":"{reason}","verdict":"{verdict}","pod":"redis-sts-1","podUid":"u","message":"m"}}"#
        )
    };
    let history: Vec<String> = records.iter().enumerate().map(line).collect();
    format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: guardian-ledger-redis-sts}}\ndata:\n  state: '{{\"format\":1,\"setUid\":\"s\"}}'\n  history: |\n{}\n",
        history.join("\n")
    )
}

#[test]
fn a_ledger_shows_what_another_policy_would_have_done() {
    let records = [
        ("FirstStart", "join", "Noted"),
        ("Crash", "rejoin", "Retrying"),
        ("Crash", "rejoin", "Succeeded"),
        ("Deleted", "rejoin", "Skipped"),
        ("Crash", "rejoin", "Failed"),
    ];
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("ledger.yaml");
    fs::write(&file, ledger(&records)).expect("written");
    let arguments = ["simulate", "-f", "examples/redis", "--ledger", file.to_str().expect("a path")];
    let shown = guardian(&arguments, "");
    assert_eq!(shown.code, Some(0), "{}", shown.stderr);
    let expected = "\
TIME                   POD           REASON    RAN                WITH THIS POLICY
2026-12-01T00:00:01Z   redis-sts-1   Crash     rejoin Succeeded   the same
2026-12-01T00:00:03Z   redis-sts-1   Deleted   nothing            rejoin Succeeded
2026-12-01T00:00:04Z   redis-sts-1   Crash     rejoin Failed      the same

1 of 3 events would have been different.
";
    assert_eq!(shown.stdout, expected);
    let json = guardian(&[&arguments[..], &["-o", "json"]].concat(), "");
    let json: Value = serde_json::from_str(&json.stdout).expect("JSON");
    let of =
        |key: &str| json["events"].as_array().expect("events").iter().map(|event| event[key].to_string()).collect::<Vec<_>>();
    assert_eq!(of("recorded"), [r#"["rejoin Succeeded"]"#, "[]", r#"["rejoin Failed"]"#]);
    assert_eq!(of("now"), [r#"["rejoin Succeeded"]"#, r#"["rejoin Succeeded"]"#, r#"["rejoin Failed"]"#]);

    let fewer = guardian(&[&arguments[..], &["--replicas", "1"]].concat(), "");
    let why = "no event can be simulated: StatefulSet redis-sts has no pod redis-sts-1";
    assert!(fewer.code == Some(2) && fewer.stderr.contains(why), "{}", fewer.stderr);

    fs::write(&file, "kind: ConfigMap\nmetadata: {name: a}\n").expect("written");
    let other = guardian(&arguments, "");
    assert!(other.code == Some(1) && other.stderr.contains("has no ledger: save one with"), "{}", other.stderr);
}

#[test]
fn an_update_by_the_same_policy_is_no_difference() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("ledger.yaml");
    fs::write(&file, ledger(&[("Updated", "rejoin", "Succeeded")])).expect("written");
    let shown = guardian(&["simulate", "-f", "examples/redis-failover", "--ledger", file.to_str().expect("a path")], "");
    assert!(shown.stdout.contains("0 of 1 event would have been different"), "{}", shown.stdout);
}
