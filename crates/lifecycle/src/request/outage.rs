//! Says whether the guardian itself is the reason why a command waits or fails.

use guardian_ledger::stored_sentences::lifecycle::says_out_of_turn;
use guardian_ledger::{Record, State};
use jiff::{SignedDuration, Timestamp};

/// A Lease that is older than this has no holder that acts, and no other controller has taken it.
const SILENCE: SignedDuration = SignedDuration::from_secs(20);

/// The times in the Lease of the controller.
#[derive(Clone, Copy, Debug)]
pub struct Leadership {
    /// Since when the present controller leads without a break.
    pub acquired: Timestamp,
    /// When it was last known to lead.
    pub renewed: Timestamp,
}

impl Leadership {
    /// A clause that says that no controller acts, if that is so.
    #[must_use]
    pub fn outage(&self, installation: &str, now: Timestamp) -> Option<String> {
        (now.duration_since(self.renewed) > SILENCE).then(|| {
            let since = self.renewed;
            format!("the guardian's controller is down since {since:.0}, so no hook runs and no role moves (see `kubectl -n {installation} get pods`)")
        })
    }

    /// A clause that says that no controller has acted at some time after `since`, if that is so.
    #[must_use]
    pub fn interruption(&self, since: Timestamp) -> Option<String> {
        (self.acquired > since)
            .then(|| format!("the guardian's controller was down or replaced, and acts again since {:.0}", self.acquired))
    }
}

/// A clause that names the first pod that these records show to have stopped out of turn.
pub fn bypass<'r>(records: impl IntoIterator<Item = &'r Record>) -> Option<String> {
    records.into_iter().find(|record| says_out_of_turn(&record.message)).map(|record| bypass_of(&record.pod))
}

/// A clause that names a pod which has stopped out of turn and is not back yet.
/// `stopping` has the name and the UID of each outdated pod that is being deleted.
pub fn present_bypass<'p>(state: &'p State, mut stopping: impl Iterator<Item = (&'p str, &'p str)>) -> Option<String> {
    let stopping = stopping.find(|(_, uid)| !state.updates(uid)).map(|(name, _)| name);
    let rejoining = state.episodes.values().find(|episode| says_out_of_turn(&episode.why)).map(|episode| episode.pod.as_str());
    // A restore and a migration delete the pods themselves.
    if state.open_exchange().is_some() {
        return None;
    }
    stopping.or(rejoining).map(bypass_of)
}

fn bypass_of(pod: &str) -> String {
    format!(
        "{pod} was deleted outside the guarded update. Unless a person or a failover did that, the deletion has bypassed the webhook (see `guardian audit`)"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_the_leader_is_no_outage_but_an_interruption() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let lease = Leadership { acquired: at(50), renewed: at(100) };
        assert_eq!([90, 118, 121].map(|now| lease.outage("own", at(now)).is_some()), [false, false, true]);
        assert_eq!([40, 60].map(|since| lease.interruption(at(since)).is_some()), [true, false]);
    }
}
