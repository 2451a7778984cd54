//! What the ledger learns about the members from their starts, their hooks, and the words of a person.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::names::{JOIN, LEAVE, REINIT};
use super::{Adopted, Episode, Start, State, Unfinished};

impl State {
    /// Records the current identity and the replicas of the StatefulSet. An ordinal beyond the replicas starts afresh when it comes
    /// back. Part of every write.
    pub fn sees(&mut self, set_uid: &str, ordinals: &std::ops::Range<u32>) {
        set_uid.clone_into(&mut self.set_uid);
        // At a shutdown, the pods keep their places.
        if let Some(shutdown) = &mut self.shutdown {
            shutdown.left = shutdown.left.min(ordinals.len());
        } else if !ordinals.is_empty() {
            self.replicas = Some(self.replicas.map_or(ordinals.end, |seen| seen.min(ordinals.end)));
        }
        self.recreated.retain(|ordinal, _| ordinals.contains(ordinal));
        self.scaled_out.retain(|ordinal| ordinals.contains(ordinal));
    }

    /// Whether the pod of an ordinal comes from a scale-out, unless its start is answered.
    pub fn is_scaled_out(&self, ordinal: u32) -> bool {
        self.replicas.is_some_and(|seen| ordinal >= seen) || self.scaled_out.contains(&ordinal)
    }

    /// Records that a start needs nothing more. Whatever has been answered belongs to an existing cluster.
    pub fn answer(&mut self, ordinal: u32, start: Start) {
        self.bootstrapped = true;
        if let Some(seen) = self.replicas {
            self.scaled_out.extend(seen..ordinal);
            self.replicas = Some(seen.max(ordinal.saturating_add(1)));
        }
        self.scaled_out.remove(&ordinal);
        if start.lacks_join() {
            // What a person has said about the volume was about the time before `join`.
            start.volume.as_ref().map(|volume| self.volumes.remove(volume));
        }
        self.come_back(ordinal, &start);
        self.answered.insert(ordinal, start);
    }

    /// Records that a hook has succeeded, also if it was run by hand. If it was still due at the pod's start, it no longer is. After `leave`, the pod is not a
    /// member any more.
    pub fn finish(&mut self, episode: &Episode, at: Timestamp) {
        if let (LEAVE, Some(ordinal), Some(start)) = (episode.hook.as_str(), episode.ordinal, &episode.start) {
            self.leave(ordinal, start, at);
        }
        if let (JOIN | REINIT, Some(ordinal)) = (episode.hook.as_str(), episode.ordinal) {
            self.former.remove(&ordinal);
        }
        self.prepare(episode);
        let answered = episode.ordinal.and_then(|ordinal| self.answered.get_mut(&ordinal));
        let same = answered.filter(|answered| episode.start.as_ref().is_some_and(|start| answered.is(start)));
        if let Some(answered) = same
            && answered.unfinished.as_ref().is_some_and(|unfinished| unfinished.hook == episode.hook || episode.hook == REINIT)
        {
            answered.unfinished = None;
        }
    }

    /// Records that a `reinit` which a person has requested has not succeeded: there is half a copy.
    pub fn leave_half_a_copy(&mut self, episode: &Episode) {
        let answered = episode.ordinal.and_then(|ordinal| self.answered.get_mut(&ordinal));
        if let Some(answered) = answered.filter(|_| episode.hook == REINIT) {
            let (hook, reason) = (REINIT.to_owned(), episode.reason.clone());
            answered.unfinished = Some(Unfinished { hook, reason, ..Unfinished::default() });
        }
    }

    /// Records what a person has said about volumes with an unknown history. What was given up may be tried again.
    pub fn adopt(&mut self, volumes: impl IntoIterator<Item = String>, what: Adopted) {
        let volumes: BTreeSet<String> = volumes.into_iter().collect();
        let is_new = |start: &Start| start.volume.as_ref().is_some_and(|uid| volumes.contains(uid));
        // If all members have lost their data, the cluster has to be created again, and all other pods join that.
        if what == Adopted::New && self.answered.values().all(|start| start.lacks_join() || is_new(start)) {
            self.bootstrapped = false;
            let unfinished = self.answered.values_mut().filter_map(|start| start.unfinished.as_mut());
            unfinished.for_each(|unfinished| unfinished.revision.clear());
        }
        self.volumes.extend(volumes.into_iter().map(|uid| (uid, what)));
        self.given_up.clear();
    }

    /// Records that the hook of a hand-over has ended. Hand-overs that started an hour earlier are forgotten: their Leases exist for 11 minutes.
    pub fn hand_over(&mut self, pod_uid: &str, began: Timestamp) {
        self.handed_over.retain(|_, other| began.duration_since(*other) < jiff::SignedDuration::from_hours(1));
        self.handed_over.insert(pod_uid.to_owned(), began);
    }
}
