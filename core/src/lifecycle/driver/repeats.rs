//! How often the guardian does again what may not help, and under which names the ledger counts it. No rule has such a name, because of the slash.

use std::time::Duration;

use jiff::SignedDuration;

use crate::ledger::Episode;
use crate::ledger::names::{FAILOVER, RECREATE};
use crate::policy::Budget;
use crate::reason;

/// How often in a row a pod is recreated. If the third new pod fails in the same way too, the pod is not the cause.
pub(crate) const RECREATIONS: u32 = 3;

/// How often rules recreate the pod of an ordinal.
pub(crate) const RECREATED_BY_RULES: Budget = Budget { pods: RECREATIONS, every: Duration::from_secs(24 * 3600) };

/// Pause before a pod rejoins again that still claims a role which it has lost. Its `rejoin` has not helped, and may have cost data. If the role has moved
/// since, that is another matter.
pub(crate) const OUTDATED: SignedDuration = SignedDuration::from_hours(1);

/// How often a pod takes over. What has brought one primary down, such as a full disk, brings down the next one; then a person decides.
pub(crate) const TAKE_OVERS: Budget = Budget { pods: 1, every: Duration::from_secs(3600) };

/// Counts how often a pod was chosen to take over.
pub(crate) fn took_over(pod: &str) -> String {
    format!("{FAILOVER}/{pod}")
}

/// Counts how often rules have recreated a pod.
pub(crate) fn recreated(pod: &str) -> String {
    format!("{RECREATE}/{pod}")
}

/// The same for one rule.
pub(crate) fn recreated_by(pod: &str, rule: &str) -> String {
    format!("{RECREATE}/{pod}/{rule}")
}

/// Whether this episode is a `rejoin` in a pod that has not started, because the role of the primary has moved.
pub(crate) fn follows(episode: &Episode) -> bool {
    episode.is_start() && [reason::Start::Rule, reason::Start::Failover].iter().any(|of| episode.reason == of.as_str())
}
