//! Keeps a policy from promising a failover that the StatefulSet cannot have.

use guardian_core::kubernetes::text;
use serde_json::Value;

/// Arguments by which a primary depends on its replicas.
const SETTINGS: [&str; 2] = ["synchronous_standby_names", "min-replicas-to-write"];

/// What to decide if `set` lacks something that the failover of the policy needs, and that `example` has.
pub(super) fn lacks(policy: &str, example: &Value, set: &Value) -> Option<String> {
    let (theirs, ours) = (example.to_string(), set.to_string());
    let settings = SETTINGS.iter().filter(|setting| theirs.contains(*setting) && !ours.contains(*setting));
    let mut lacks: Vec<String> = settings.map(|setting| format!("the argument --{setting}")).collect();
    lacks.extend((text(set, "/spec/podManagementPolicy") != "Parallel").then(|| "`podManagementPolicy: Parallel`".to_owned()));
    (policy.contains("\n      failover:\n") && !lacks.is_empty())
        .then(|| format!("`fence` and `failover` are left out, so a dead primary stays dead: they need {}", lacks.join(" and ")))
}

/// The policy with its hooks `fence` and `failover` as comments.
pub(super) fn commented_out(policy: &str) -> String {
    let mut is_within = false;
    let line = |line: &str| {
        is_within = matches!(line, "      fence:\n" | "      failover:\n") || is_within && line.starts_with("        ");
        if is_within { line.replacen("      ", "      # ", 1) } else { line.to_owned() }
    };
    policy.split_inclusive('\n').map(line).collect()
}
