//! Checks that the examples are what the first pages show of them.

use std::path::Path;

use serde_json::Value;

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
fn the_policies_on_the_first_pages_are_the_examples() {
    let map: Value = serde_saphyr::from_str(&read("examples/redis/policy.yaml")).expect("a ConfigMap");
    let example: Value = serde_saphyr::from_str(map["data"]["policy.yaml"].as_str().expect("a text")).expect("a policy");
    for page in ["README.md", "docs/getting-started.md"] {
        let text = read(page);
        let blocks: Vec<&str> = text.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
        assert!(!blocks.is_empty(), "{page} shows a policy");
        for block in blocks {
            let shown: Value = serde_saphyr::from_str(block).expect("YAML");
            assert!(within(&shown, &example), "examples/redis/policy.yaml does not have what {page} shows:\n{block}");
        }
    }
}
