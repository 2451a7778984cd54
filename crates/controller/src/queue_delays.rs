//! Reports when hooks of a namespace wait for long because too many are due: once when it starts and once when it is over. This has no
//! influence on which hook runs next; [`Runs`](super::runs::Runs) decides that.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_cluster::set_key::SetKey;
use tokio::time::Instant;

/// A run that waits no longer than this is not reported. It is the time of five hooks of 2 s each, so with eight slots per namespace neither
/// nine nor forty pods that fail together are reported.
pub(super) const LONG_WAIT: Duration = Duration::from_secs(10);

/// It is over when no run has waited for [`LONG_WAIT`] during this time. It is three times as long, so that the report does not start and end
/// repeatedly during one incident.
pub(super) const CALM: Duration = Duration::from_secs(30);

/// The namespaces whose hooks wait for long.
#[derive(Default)]
pub(super) struct QueueDelays(BTreeMap<String, QueueDelay>);

struct QueueDelay {
    /// The StatefulSet whose run was the first to wait for this long.
    set: SetKey,
    began: Instant,
    /// Since when no run has waited for this long.
    calm: Option<Instant>,
}

/// A report about a namespace, attached to one of its StatefulSets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReportedDelay {
    /// The StatefulSet whose run was the first to wait for this long.
    pub(super) set: SetKey,
    /// How long it lasted, until the time from which no run waited for this long. `None`: it has just started.
    pub(super) lasted: Option<Duration>,
}

impl QueueDelays {
    /// The number of these namespaces.
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Takes the longest-waiting run of each namespace, with the start of its wait. Returns the new reports, and when to call this again if
    /// no run starts, ends or is added before.
    pub(super) fn look(
        &mut self,
        longest: &BTreeMap<String, (Instant, SetKey)>,
        now: Instant,
    ) -> (Vec<ReportedDelay>, Option<Instant>) {
        let (mut reports, mut again) = (Vec::new(), Vec::new());
        for (namespace, (since, set)) in longest {
            let late = *since + LONG_WAIT;
            if late > now {
                again.push(late);
            } else if let Some(delay) = self.0.get_mut(namespace) {
                delay.calm = None;
            } else {
                self.0.insert(namespace.clone(), QueueDelay { set: set.clone(), began: now, calm: None });
                reports.push(ReportedDelay { set: set.clone(), lasted: None });
            }
        }
        self.0.retain(|namespace, delay| {
            if longest.get(namespace).is_some_and(|(since, _)| *since + LONG_WAIT <= now) {
                return true;
            }
            let calm = *delay.calm.get_or_insert(now);
            let over = now >= calm + CALM;
            if over {
                reports.push(ReportedDelay { set: delay.set.clone(), lasted: Some(calm.duration_since(delay.began)) });
            } else {
                again.push(calm + CALM);
            }
            !over
        });
        (reports, again.into_iter().min())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the reports by second, given for each second how long the longest-waiting run has waited.
    fn play(waits: impl IntoIterator<Item = Option<u64>>) -> Vec<(u64, Option<u64>)> {
        let (mut delays, begin, mut all) = (QueueDelays::default(), Instant::now() + Duration::from_secs(1000), Vec::new());
        for (second, waits) in (0..).zip(waits) {
            let now = begin + Duration::from_secs(second);
            let set = SetKey { namespace: "storm".to_owned(), name: "redis".to_owned() };
            let longest = waits.map(|waits| ("storm".to_owned(), (now - Duration::from_secs(waits), set)));
            let (reports, _) = delays.look(&longest.into_iter().collect(), now);
            all.extend(reports.into_iter().map(|reports| (second, reports.lasted.map(|lasted| lasted.as_secs()))));
        }
        all
    }

    #[test]
    fn what_waits_for_a_moment_says_nothing() {
        assert_eq!(play((0..100).map(|second| (second % 11 != 10).then_some(second % 11))), []);
    }

    #[test]
    fn a_storm_is_said_when_it_begins_and_when_it_is_over_however_its_waves_come() {
        let waves = (0..60).map(Some).chain([None; 25]).chain((0..40).map(Some)).chain([Some(9); 20]).chain([None; 20]);
        // The first wave ends at 60 s. The 25 s without waits and the 10 s of short waits that follow are longer than `CALM`.
        assert_eq!(play(waves), [(10, None), (90, Some(50)), (95, None), (155, Some(30))]);
        let waves = (0..60).map(Some).chain([None; 15]).chain((0..40).map(Some)).chain([None; 40]);
        assert_eq!(play(waves), [(10, None), (145, Some(105))], "one storm");
    }

    #[test]
    fn it_is_looked_at_again_when_a_wait_gets_long_and_when_calm_has_lasted() {
        let (mut delays, begin) = (QueueDelays::default(), Instant::now());
        let set = SetKey { namespace: "storm".to_owned(), name: "redis".to_owned() };
        let longest = BTreeMap::from([("storm".to_owned(), (begin, set))]);
        assert_eq!(delays.look(&longest, begin).1, Some(begin + LONG_WAIT));
        assert_eq!(delays.look(&longest, begin + LONG_WAIT).1, None, "only a run that begins, ends or comes makes a difference");
        let calm = begin + LONG_WAIT * 2;
        assert_eq!(delays.look(&BTreeMap::new(), calm).1, Some(calm + CALM));
        assert_eq!(delays.look(&BTreeMap::new(), calm + CALM).1, None);
    }
}
