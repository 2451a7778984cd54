//! How often the guardian does again what may not help, and under which names the ledger counts it. No rule has such a name, because of the slash.

use std::time::Duration;

use guardian_ledger::names::{FAILOVER, RECREATE};
use guardian_ledger::{Episode, State};
use guardian_policy::{Budget, reason};
use jiff::{SignedDuration, Timestamp};

/// How often in a row a pod is recreated. If the third new pod fails in the same way too, the pod is not the cause.
pub(crate) const RECREATIONS: u32 = 3;

/// How often rules recreate the pod of an ordinal.
pub(crate) const RECREATED_BY_RULES: Budget = Budget { pods: RECREATIONS, every: Duration::from_secs(24 * 3600) };

/// Pause before a pod rejoins again that still claims a role which it has lost. Its `rejoin` has not helped, and may have cost data. If the role has moved
/// since, that is another matter.
pub(crate) const OUTDATED: SignedDuration = SignedDuration::from_hours(1);

/// How long a promotion counts towards the pause before the next promotion of that pod.
pub(crate) const PROMOTIONS_COUNT: Duration = Duration::from_mins(15);
/// The pause after a pod's first promotion. It doubles with each further one.
const FIRST_PAUSE: SignedDuration = SignedDuration::from_secs(30);
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_mins(4);

/// When a pod that was chosen to take over may be chosen again. What has brought one primary down, such as a full disk, may bring down
/// the next one, so a loop of failovers slows down. It does not stop, because then one more fault would need a person.
pub(crate) fn next_promotion(ledger: &State, pod: &str) -> Option<Timestamp> {
    let chosen = ledger.budgets.get(&took_over(pod))?;
    let pause = (1..chosen.len()).fold(FIRST_PAUSE, |pause, _| (pause * 2).min(LONGEST_PAUSE));
    chosen.iter().max()?.checked_add(pause).ok()
}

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
