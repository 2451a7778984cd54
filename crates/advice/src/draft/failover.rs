//! Keeps a policy from promising a failover that the StatefulSet cannot have.

use guardian_objects::{StatefulSet, mentions};

/// The argument by which commits wait for a standby.
const SETTING: &str = "synchronous_standby_names";

/// What to decide if `set` lacks the setting that the failover of the policy needs, and that `example` has.
pub(super) fn lacks(policy: &str, example: &StatefulSet, set: &StatefulSet) -> Option<String> {
    let is_missing = mentions(example, SETTING) && !mentions(set, SETTING);
    (is_missing && policy.contains("\n      failover:\n"))
        .then(|| format!("`fence` and `failover` are left out, so a dead primary stays dead: they need the argument --{SETTING}"))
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
