//! Under which names a triggered rule and its episodes are in the ledger.

use guardian_ledger::{State, TriggeredRule};
use sha2::{Digest as _, Sha256};

/// Name of the scenario.
pub(super) const NAME: &str = "rule";

/// Prefix of the ids of a rule's episodes. It differs each time the rule is triggered, because a runner never starts anything twice with the same
/// id. It is short, because the name of a task precedes it in the id of a run, which has at most 100 characters.
pub(super) fn subject(key: &str, triggered: &TriggeredRule) -> String {
    let digest = Sha256::digest(format!("{key} {}", triggered.since.as_millisecond()));
    let digits: String = digest.iter().take(6).map(|byte| format!("{byte:02x}")).collect();
    format!("{NAME}-{digits}-")
}

/// The triggered rule of an episode, with its key; `None` if it has ended and is undone.
pub(super) fn rule_of<'a>(ledger: &'a State, episode_id: &str) -> Option<(&'a String, &'a TriggeredRule)> {
    ledger.rules.iter().find(|(key, triggered)| episode_id.starts_with(&subject(key, triggered)))
}
