//! Checks what the first pages say about the examples and the demo.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::command::run;

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("a file of the project")
}

/// Whether everything in `part` is in `whole`, too.
fn within(part: &Value, whole: &Value) -> bool {
    match part.as_object() {
        Some(keys) => keys.iter().all(|(key, value)| within(value, &whole[key])),
        None => part == whole,
    }
}

#[test]
fn the_policy_in_the_readme_is_that_of_an_example() {
    let whole = super::command::guardian(&["explain", "--full", "-f", "examples/redis"], "").stdout;
    let map: Value = serde_saphyr::from_str(&whole).expect("a ConfigMap");
    let example: Value = serde_saphyr::from_str(map["data"]["policy.yaml"].as_str().expect("a text")).expect("a policy");
    let page = "README.md";
    let text = read(page);
    let blocks: Vec<&str> = text.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(!blocks.is_empty(), "{page} shows a policy");
    for block in blocks {
        let shown: Value = serde_saphyr::from_str(block).expect("YAML");
        assert!(within(&shown, &example), "examples/redis/policy.yaml does not have what {page} shows:\n{block}");
    }
}

#[test]
fn without_a_terminal_the_demo_uses_a_cluster_only_if_its_context_is_named() {
    // This kubectl has a current context whose cluster answers.
    let script = "kubectl() { echo production; }; . e2e/demo/cluster.sh; users_cluster";
    let cases = [("", "", false), ("", "config", false), ("none", "config", false), ("production", "config", true)];
    for (context, kubeconfig, is_used) in cases {
        let record = tempfile::tempdir().expect("a directory");
        let mut bash = Command::new("bash");
        bash.args(["-c", script]).env("DEMO", record.path()).env("CONTEXT", context).env("KUBECONFIG", kubeconfig);
        let done = run(&mut bash, "y\n");
        assert_eq!(done.code, Some(i32::from(!is_used)), "CONTEXT={context} KUBECONFIG={kubeconfig}: {}", done.stderr);
    }
}
