//! What a decision does to a simulated cluster. Rehearsals and the tests of the life cycle share this, and differ in what drives it: a clock, or a test.
//!
//! The model checker does not: it has to store and compare millions of states, so it has a smaller one.

use guardian_ledger::{Ledger, Resize};
use guardian_policy::Policy;
use jiff::Timestamp;

use crate::{
    Budget, BudgetChange, Container, Decision, Limit, Observed, Pod, RunEnd, Step, Terminated, Upkeep, Volume, budget_name,
    decide,
};

impl Observed {
    /// Decides, writes the ledger and hands over the runs, as the controller does.
    pub fn pass(&mut self, policy: Option<&Policy>, ledger: &mut Ledger, now: Timestamp) -> Decision {
        let decision = decide(self, policy, &ledger.state, now);
        decision.write(self, ledger);
        for run_id in decision.steps.iter().filter_map(Step::starts) {
            self.running.insert(run_id.to_owned());
            self.ends.remove(run_id);
        }
        self.running.retain(|id| ledger.state.runs.contains_key(id));
        self.ends.retain(|id, _| ledger.state.runs.contains_key(id));
        decision
    }

    /// Ends a run, and returns whether it was running.
    pub fn end_run(&mut self, run_id: &str, end: RunEnd) -> bool {
        let was_running = self.running.remove(run_id);
        self.ends.extend(was_running.then(|| (run_id.to_owned(), end)));
        was_running
    }

    /// Applies corrections, as the API server does.
    pub fn keep(&mut self, upkeep: &Upkeep) {
        for volume in self.volumes.values_mut() {
            volume.is_member |= upkeep.marks.iter().any(|mark| mark.uid == volume.uid);
        }
        for change in &upkeep.roles {
            self.pod_by_uid(&change.pod_uid).into_iter().for_each(|pod| pod.role.clone_from(&change.role));
        }
        for change in &upkeep.serving {
            let Some(pod) = self.pod_by_uid(&change.pod_uid) else { continue };
            pod.serving = Some(change.serving);
            pod.shed = pod.shed.take().filter(|_| !change.serving);
        }
        for change in &upkeep.selectors {
            let services = self.services.iter_mut().filter(|service| service.uid == change.service.uid);
            services.for_each(|service| service.asks = change.asks);
        }
        for change in &upkeep.pins {
            for service in self.services.iter_mut().filter(|service| service.uid == change.service.uid) {
                let pod = service.pod.take().or_else(|| service.moved_from.take());
                (service.pod, service.moved_from) = if change.role.is_some() { (None, pod) } else { (pod, None) };
                service.role.clone_from(&change.role);
            }
        }
        upkeep.budget.iter().for_each(|change| self.keep_budget(change));
        self.scale_in.take_if(|_| upkeep.scale_in.is_some());
        self.hand_overs.retain(|open| upkeep.hand_overs.iter().all(|over| over.uid != open.uid));
    }

    fn keep_budget(&mut self, change: &BudgetChange) {
        self.budgets.retain(|budget| !budget.is_ours);
        let (BudgetChange::Make(limit) | BudgetChange::Set(_, limit)) = change else { return };
        let (name, Limit { max_unavailable, part }) = (budget_name(&self.set.name), limit.clone());
        let (uid, version, max_unavailable) = (name.clone(), "1".to_owned(), Some(max_unavailable));
        self.budgets.push(Budget {
            name,
            uid,
            version,
            is_ours: true,
            is_orphan: false,
            max_unavailable,
            part,
            full_since: None,
        });
    }

    /// Sets the replicas of the StatefulSet. Its pods stay.
    pub fn scale(&mut self, replicas: usize) {
        let ordinals = &mut self.set.ordinals;
        ordinals.end = ordinals.start.saturating_add(u32::try_from(replicas).unwrap_or(u32::MAX));
    }

    /// Resizes a container, on a node that has room for every request. Returns the name of its pod.
    pub fn resize(&mut self, pod_uid: &str, resize: &Resize) -> Option<String> {
        let pod = self.pod_by_uid(pod_uid)?;
        let resources = &mut pod.containers.get_mut(&resize.container)?.resources;
        for (of, limit) in &resize.limits {
            *resources.limits.get_mut(*of) = Some(*limit);
            *resources.given.get_mut(*of) = Some(*limit);
        }
        for (of, request) in &resize.requests {
            *resources.requests.get_mut(*of) = Some(*request);
        }
        Some(pod.name.clone())
    }

    /// A pod as the StatefulSet's controller creates it, without containers.
    pub fn new_pod(&self, ordinal: u32, uid: String, revision: String, created: Timestamp) -> Pod {
        let (name, subdomain) = (format!("{}-{ordinal}", self.set.name), self.set.service.clone());
        Pod { name, uid, version: "1".to_owned(), created, revision, subdomain, ..Pod::default() }
    }

    /// An empty volume from the claim template with this name.
    pub fn new_volume(&self, template: &str, ordinal: u32, uid: String, created: Timestamp) -> Volume {
        let claim = format!("{template}-{}-{ordinal}", self.set.name);
        Volume { claim, uid, created, is_copy: false, is_reused: false, was_seen_empty: false, is_member: false }
    }

    fn pod_by_uid(&mut self, uid: &str) -> Option<&mut Pod> {
        self.pods.values_mut().find(|pod| pod.uid == uid)
    }
}

impl Container {
    /// The kubelet starts it, for the first time or again.
    pub fn run(&mut self, id: String, now: Timestamp) {
        self.restarts += u32::from(!self.id.is_empty());
        (self.id, self.running_since) = (id, Some(now));
    }

    /// Its application ends.
    pub fn end(&mut self, how: Terminated) {
        (self.running_since, self.last) = (None, Some(how));
    }
}
