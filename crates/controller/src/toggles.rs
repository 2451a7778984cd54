//! Counts how often the readiness of pods changes. The counts are kept in memory only; a new process uses `lastTransitionTime`, which
//! Kubernetes stores, to avoid wrong decisions.

use std::collections::BTreeMap;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::Pod;
use guardian_lifecycle::Toggles;
use jiff::Timestamp;

/// From this number of pods on, each new entry also removes those whose changes no longer count. With 100 bytes each, 0.1 MB remain.
const MANY: usize = 1000;

/// The recent changes of pods, by UID.
#[derive(Default)]
pub(super) struct Readiness(Mutex<BTreeMap<String, Toggles>>);

impl Readiness {
    /// Records the current state of a pod. `before` is the previously seen one, and `began` is when the controller started to watch.
    pub(super) fn see(&self, before: Option<&Pod>, pod: &Pod, began: Timestamp, now: Timestamp) {
        let Some(uid) = pod.metadata.uid.as_ref() else { return };
        let mut all = self.0.lock();
        let Some((ready, since)) = pod.readiness() else { return };
        let toggles = match before.filter(|before| before.metadata.uid.as_ref() == Some(uid)) {
            None => {
                let was_there = pod.metadata.creation_timestamp.as_ref().is_none_or(|created| created.0 < began);
                since.filter(|_| was_there).map(|since| Toggles::unwatched(since.min(now)))
            }
            Some(before) => {
                let (was_ready, was_since) = before.readiness().unwrap_or_default();
                // The same state with another transition time: it changed twice between two observations.
                let is_back = since.is_some() && was_since.is_some() && since != was_since;
                let changes = if was_ready != ready { 1 } else { 2 * u32::from(is_back) };
                (changes > 0).then(|| Toggles::changed(all.get(uid), changes, now))
            }
        };
        if let Some(toggles) = toggles.filter(|toggles| !toggles.is_over(now)) {
            if all.len() >= MANY {
                all.retain(|_, toggles| !toggles.is_over(now));
            }
            all.insert(uid.clone(), toggles);
        }
    }

    /// Forgets a pod that is gone.
    pub(super) fn forget(&self, pod: &Pod) {
        let uid = pod.metadata.uid.as_deref().unwrap_or_default();
        self.0.lock().remove(uid);
    }

    /// The recent changes of a pod.
    pub(super) fn of(&self, uid: &str) -> Option<Toggles> {
        self.0.lock().get(uid).cloned()
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use serde_json::{Value, json};

    use super::*;

    const BEGAN: &str = "2027-01-15T08:00:00Z";

    fn pod(created: &str, ready: bool, since: &str) -> Pod {
        let condition = json!({"type": "Ready", "status": if ready { "True" } else { "False" }, "lastTransitionTime": since});
        let metadata: Value = json!({"name": "redis-0", "uid": "u", "creationTimestamp": created});
        serde_json::from_value(json!({"metadata": metadata, "status": {"conditions": [condition]}})).unwrap()
    }

    fn at(seconds: i64) -> Timestamp {
        BEGAN.parse::<Timestamp>().unwrap() + SignedDuration::from_secs(seconds)
    }

    #[test]
    fn a_pod_that_has_changed_shortly_before_anybody_watched_may_have_done_so_often() {
        type Case<'c> = (&'c str, &'c str, Option<bool>);
        let cases: [Case<'_>; 4] = [
            ("2027-01-15T07:00:00Z", "2027-01-15T07:59:30Z", Some(false)),
            ("2027-01-15T07:00:00Z", "2027-01-15T07:50:00Z", None),
            // A kubelet whose clock is ahead.
            ("2027-01-15T07:00:00Z", "2027-01-15T09:00:00Z", Some(false)),
            ("2027-01-15T08:00:00Z", "2027-01-15T08:00:00Z", None),
        ];
        for (created, since, whole) in cases {
            let readiness = Readiness::default();
            readiness.see(None, &pod(created, true, since), at(0), at(1));
            let known = readiness.of("u");
            assert_eq!(known.as_ref().map(|toggles| toggles.whole), whole, "{created} {since}");
            assert!(known.is_none_or(|toggles| toggles.last <= at(1)));
        }
    }

    #[test]
    fn changes_are_counted_as_they_are_seen_and_those_between_two_looks_as_two() {
        let readiness = Readiness::default();
        let created = "2027-01-15T08:00:00Z";
        let seen = [
            (pod(created, false, "2027-01-15T08:00:00Z"), 0),
            (pod(created, true, "2027-01-15T08:00:10Z"), 1),
            // Another field has changed.
            (pod(created, true, "2027-01-15T08:00:10Z"), 1),
            (pod(created, true, "2027-01-15T08:00:50Z"), 3),
            (pod(created, false, "2027-01-15T08:01:00Z"), 4),
        ];
        let mut before = None;
        for (n, (pod, changes)) in (1..).zip(&seen) {
            readiness.see(before, pod, at(0), at(n * 20));
            assert_eq!(readiness.of("u").map_or(0, |toggles| toggles.changes), *changes, "look {n}");
            before = Some(pod);
        }
        readiness.forget(&seen[4].0);
        assert_eq!(readiness.of("u"), None);
    }
}
