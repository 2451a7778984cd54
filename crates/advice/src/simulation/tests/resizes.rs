//! A rule that raises the limits of a container in place.

use guardian_objects::StatefulSet;
use serde_json::json;

use super::{What, options, played_with, runs, set, told};

const PRESSURE: &str = "\
rules: [{name: pressure, when: {usage: memory, above: 85%}, do: [resize, {run: throttle}], resize: {memory: {max: 1Gi}}}]
tasks: {throttle: {command: [throttle]}}
";

/// A StatefulSet whose containers have this memory limit.
fn limited(memory: &str) -> StatefulSet {
    set(&json!({"spec": {"template": {"spec": {"containers": [{"name": "db", "resources": {"limits": {"memory": memory}}}]}}}}))
}

#[test]
fn a_resize_succeeds_at_once_and_where_it_is_of_no_use_that_is_shown() {
    let report = played_with(&limited("512Mi"), PRESSURE, &options("rule:pressure"), &[]).unwrap();
    assert_eq!(runs(&report), ["0 resize db-2 Rule", "30 tasks.throttle db-2 Rule"]);
    let shown = told(&report, &[What::Cluster, What::Record]);
    let resized = [
        "0 db-2 container db may now use 640Mi of memory",
        "0 db-2 resize Succeeded (Rule): rule pressure: memory of container db from 512Mi to 640Mi, in place",
    ];
    assert!(shown.windows(2).any(|lines| lines == resized), "{shown:#?}");
    assert!(report.is_quiet(), "{report:#?}");
    assert!(report.assumptions.iter().any(|line| line.starts_with("nodes have room")), "{:#?}", report.assumptions);

    for (memory, why) in [("1Gi", "the memory limit is 1Gi, and its max is 1Gi"), ("none", "the container has no memory limit")] {
        let report = played_with(&limited(memory), PRESSURE, &options("rule:pressure"), &[]).unwrap();
        assert_eq!(runs(&report), ["30 tasks.throttle db-2 Rule"], "{memory}");
        let skipped = format!("rule Skipped (Rule): rule pressure continues: action 1 skipped: resizing is not possible: {why}");
        assert!(told(&report, &[What::Record]).iter().any(|line| line.ends_with(&skipped)), "{:#?}", report.lines);
    }
}
