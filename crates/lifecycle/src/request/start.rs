//! `guardian start`: a StatefulSet starts after a shutdown, or without members that cannot come back.

use std::collections::BTreeSet;

use guardian_ledger::{Ledger, State, Verdict};
use guardian_objects::{StatefulSet, ordinal};
use guardian_policy::reason;

use super::{Progress, Requester, holds};

/// A start with a number of replicas.
#[derive(Clone, Debug)]
pub struct Start {
    /// The replicas that the StatefulSet gets.
    pub replicas: u32,
    /// Whether that number has to be written.
    pub scales: bool,
    /// The ordinals for which the cluster does not wait.
    without: BTreeSet<u32>,
    /// How many of the replicas are among them.
    left_out: u32,
}

impl Start {
    /// A start with `replicas` pods, without waiting for the pods with these names.
    ///
    /// # Errors
    /// If one of them is not a pod of the StatefulSet, or no other pod is left.
    pub fn plan(set: &StatefulSet, state: &State, replicas: u32, pods: &[String]) -> Result<Self, String> {
        let name = set.name();
        let first = set.first_ordinal();
        let all = first..first.saturating_add(replicas);
        let was_member = |ordinal: &u32| state.restart.as_ref().is_some_and(|restart| restart.scaled_in.contains(ordinal));
        let ordinal_of = |pod: &String| {
            ordinal(name, pod).filter(|ordinal| all.contains(ordinal) || was_member(ordinal)).ok_or_else(|| {
                let last = all.end.saturating_sub(1);
                format!("{pod} is not a pod of StatefulSet {name}, whose pods are {name}-{first} to {name}-{last}")
            })
        };
        let without: BTreeSet<u32> = pods.iter().map(ordinal_of).collect::<Result<_, _>>()?;
        let left_out = u32::try_from(without.range(all.clone()).count()).unwrap_or(u32::MAX);
        if left_out >= replicas {
            return Err(format!("without {}, no pod is left that could start the cluster", pods.join(", ")));
        }
        // Writing the present number cancels a shutdown that has not begun yet. But a member that leaves belongs to a scale-in, which goes on.
        let is_scaling_in = state.episodes.values().any(|episode| episode.scenario == "leave");
        Ok(Self { replicas, scales: replicas > set.replicas() || !is_scaling_in, without, left_out })
    }

    /// Records that the cluster starts without some pods. That replaces an earlier decision.
    pub fn leave_out(&self, ledger: &mut Ledger, set: &str, by: &Requester) {
        ledger.state.restart.get_or_insert_default().without.clone_from(&self.without);
        let pods: Vec<String> = self.without.iter().map(|ordinal| guardian_objects::names::pod(set, ordinal)).collect();
        let decision = format!("the cluster starts without {}", pods.join(", "));
        by.record(ledger, "start", &reason::WaitReason::ClusterRestart, Verdict::Noted, &decision);
    }

    /// How many pods of the StatefulSet have to be ready.
    #[must_use]
    pub fn expected(&self, set: &StatefulSet) -> u32 {
        set.replicas().saturating_sub(self.left_out)
    }

    /// Why the start has not lasted, if the StatefulSet has no replicas again.
    #[must_use]
    pub fn undone(&self, set: &StatefulSet) -> Option<String> {
        let remedy = set.gitops().map(|tool| format!(". {tool} manages it, so commit `replicas: {}` to Git", self.replicas));
        (set.replicas() == 0)
            .then(|| format!("StatefulSet {} was scaled to zero while it started{}", set.name(), remedy.unwrap_or_default()))
    }

    /// How far the start is. There is no state if the user may not read the ledger.
    #[must_use]
    pub fn progress(&self, set: &StatefulSet, state: Option<&State>) -> Progress {
        if let Some(why) = self.undone(set) {
            return Progress::Failed(why);
        }
        match holds(state, reason::WaitReason::ClusterRestart).next() {
            _ if set.ready_replicas() >= self.expected(set) => Progress::Done,
            Some(hold) => Progress::Pending(hold.why.clone()),
            None => Progress::Pending(format!("{} of {} pods are ready", set.ready_replicas(), set.replicas())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::set;
    use super::*;

    fn without(pods: &[&str]) -> Result<Start, String> {
        Start::plan(&set(5..5), &State::new("uid"), 2, &pods.iter().map(ToString::to_string).collect::<Vec<_>>())
    }

    #[test]
    fn only_own_pods_can_be_left_out_and_never_all() {
        assert!(without(&["db-0"]).unwrap_err().ends_with("whose pods are db-5 to db-6"));
        assert!(without(&["db-5", "db-6"]).unwrap_err().contains("no pod is left"));
    }

    #[test]
    fn a_start_does_not_wait_for_the_pods_that_are_left_out() {
        let mut one_ready = set(5..7);
        one_ready.ready_replicas_mut().set(1);
        assert_eq!(without(&["db-6", "db-6"]).unwrap().progress(&one_ready, None), Progress::Done);
        assert_eq!(without(&[]).unwrap().progress(&one_ready, None), Progress::Pending("1 of 2 pods are ready".to_owned()));
    }
}
