//! A simulated cluster: the clock, what is due, and what Kubernetes itself does, as far as the guardian observes it.

use std::collections::{BTreeMap, BTreeSet};

use guardian_hook::protocol::RunResult;
use guardian_ledger::{Failover, Ledger};
use guardian_lifecycle::{Loss, Observed, Pod, RunEnd, Terminated, rule_key};
use guardian_policy::role::{Claim, Fault, RoleReport, Silence};
use guardian_policy::{HookKind, Policy, Target};
use jiff::{SignedDuration, Timestamp};

use super::assumptions::{READY, RESTART};
use super::line::{Line, What};
use super::measure::CrossedThreshold;
use super::script::{Script, outcome};
use super::subject::Subject;
use super::transcript::Transcript;

/// The cluster, and the guardian's memory of it.
pub(super) struct World<'p> {
    pub(super) policy: &'p Policy,
    pub(super) subject: Subject,
    pub(super) script: Script,
    /// What exists. The guardian sees it immediately.
    pub(super) observed: Observed,
    pub(super) ledger: Ledger,
    pub(super) now: Timestamp,
    /// Number of passes so far.
    pub(super) passes: u32,
    /// When something last changed.
    pub(super) changed: Timestamp,
    pub(super) transcript: Transcript,
    /// What each ordinal reports as its role while it is running.
    pub(super) claims: BTreeMap<u32, Claim>,
    /// What each ordinal prints as its position; others print [`POSITION`](super::assumptions::POSITION).
    pub(super) positions: BTreeMap<u32, String>,
    /// Uids of the pods whose node does not respond.
    pub(super) lost: BTreeSet<String>,
    /// Containers in which `join` or `rejoin` has succeeded.
    pub(super) joined: BTreeSet<String>,
    /// The value of the rule, if one is simulated.
    pub(super) crossed: Option<CrossedThreshold>,
    /// Revision of the template.
    pub(super) revision: u32,
    due: BTreeMap<(Timestamp, u64), Event<'p>>,
    scheduled: u64,
    born: u32,
}

/// One particular pod, and no later one with the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Id {
    pub(super) ordinal: u32,
    pub(super) uid: String,
}

/// What happens at a certain time.
type Event<'p> = Box<dyn FnOnce(&mut World<'p>) + 'p>;

/// How an application ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct End {
    /// What the kubelet says.
    pub(super) reason: &'static str,
    pub(super) exit_code: i32,
    /// Whether its probe has failed.
    pub(super) by_probe: bool,
}

impl<'p> World<'p> {
    pub(super) fn new(policy: &'p Policy, subject: Subject, namespace: &str, claims: BTreeMap<u32, Claim>) -> Self {
        let now = subject.set.created;
        let observed = Observed {
            namespace: namespace.to_owned(),
            set: subject.set.clone(),
            watched: now,
            budgets: subject.budgets.iter().map(super::subject::OtherBudget::observed).collect(),
            services: subject.services.clone(),
            ..Observed::default()
        };
        Self {
            policy,
            script: Script::default(),
            ledger: Ledger::new(&subject.set.uid),
            observed,
            subject,
            now,
            passes: 0,
            changed: now,
            transcript: Transcript::new(now),
            claims,
            positions: BTreeMap::new(),
            lost: BTreeSet::new(),
            joined: BTreeSet::new(),
            crossed: None,
            revision: 1,
            due: BTreeMap::new(),
            scheduled: 0,
            born: 0,
        }
    }

    /// Schedules an event.
    pub(super) fn after(&mut self, pause: SignedDuration, event: impl FnOnce(&mut Self) + 'p) {
        let at = self.now.saturating_add(pause).unwrap_or(Timestamp::MAX);
        self.scheduled += 1;
        self.due.insert((at, self.scheduled), Box::new(event));
    }

    /// Schedules an event for now, after those that are due already.
    pub(super) fn soon(&mut self, event: impl FnOnce(&mut Self) + 'p) {
        self.after(SignedDuration::ZERO, event);
    }

    /// When the next event is due.
    pub(super) fn next(&self) -> Option<Timestamp> {
        self.due.keys().next().map(|(at, _)| *at)
    }

    /// Applies the events that are due, and returns whether there were any.
    pub(super) fn happen(&mut self) -> bool {
        let mut any = false;
        while let Some(entry) = self.due.first_entry().filter(|entry| entry.key().0 <= self.now) {
            entry.remove()(self);
            any = true;
        }
        any
    }

    /// An id for something new.
    pub(super) fn next_id(&mut self) -> String {
        self.born += 1;
        format!("{:08x}", self.born)
    }

    pub(super) fn pod(&mut self, id: &Id) -> Option<&mut Pod> {
        self.observed.pods.get_mut(&id.ordinal).filter(|pod| pod.uid == id.uid)
    }

    pub(super) fn id(&self, ordinal: u32) -> Option<Id> {
        self.observed.pods.get(&ordinal).map(|pod| Id { ordinal, uid: pod.uid.clone() })
    }

    /// The pod with this UID.
    pub(super) fn find(&self, uid: &str) -> Option<Id> {
        let (ordinal, pod) = self.observed.pods.iter().find(|(_, pod)| pod.uid == uid)?;
        Some(Id { ordinal: *ordinal, uid: pod.uid.clone() })
    }

    pub(super) fn tell(&mut self, what: What, pod: Option<&str>, message: String) {
        self.line(Line::plain(what, pod, message));
    }

    pub(super) fn line(&mut self, line: Line) {
        self.transcript.add(self.now, line);
    }

    /// The container in which hooks run.
    pub(super) fn main(&self) -> String {
        let hooks = [&self.policy.hooks.rejoin, &self.policy.hooks.join];
        let named = hooks.into_iter().flatten().next().and_then(|hook| hook.container.clone());
        let first = || self.subject.containers.first().cloned().unwrap_or_default();
        named.or_else(|| self.policy.container.clone()).unwrap_or_else(first)
    }

    /// Ends the application of a pod. Its kubelet starts it again.
    pub(super) fn ends(&mut self, ordinal: u32, how: End) {
        let main = self.main();
        let Some(id) = self.id(ordinal).filter(|id| !self.lost.contains(&id.uid)) else { return };
        if self.pod(&id).is_none_or(|pod| !pod.takes_hooks(&main)) {
            return;
        }
        self.stops(&id, &main, how);
        let (name, End { reason, exit_code, by_probe }) = (self.name(ordinal), how);
        let probe = if by_probe { ", after its liveness probe failed" } else { "" };
        self.tell(What::Cluster, Some(&name), format!("container {main} ends: {reason}, exit code {exit_code}{probe}"));
        self.after(RESTART, move |world| world.starts(&id));
    }

    /// Stops a container, with everything that runs in it.
    pub(super) fn stops(&mut self, id: &Id, container: &str, how: End) {
        let now = self.now;
        let Some(pod) = self.pod(id) else { return };
        pod.ready = false;
        if let Some(status) = pod.containers.get_mut(container) {
            let (began, End { reason, exit_code, by_probe }) = (status.running_since, how);
            status.end(Terminated { reason: reason.to_owned(), exit_code, began, by_probe, ..Terminated::default() });
        }
        self.lose_runs(id, "its container has ended");
        self.silent(id.ordinal, now, None);
    }

    /// Loses the connection to everything that runs in a pod.
    pub(super) fn lose_runs(&mut self, id: &Id, why: &str) {
        let (now, runs) = (self.now, &self.ledger.state.runs);
        let mut there: Vec<String> = self.observed.running.iter().cloned().collect();
        there.retain(|run| runs.get(run).is_some_and(|run| run.pod_uid == id.uid));
        for run in there {
            self.observed.end_run(&run, RunEnd::Lost { since: now, at: now, loss: Loss::NoAnswer, why: why.to_owned() });
        }
    }

    pub(super) fn silent(&mut self, ordinal: u32, since: Timestamp, why: Option<&str>) {
        if let Some(witness) = self.observed.roles.get_mut(&ordinal) {
            if let Some((_, heard)) = &mut witness.claim {
                *heard = since;
            }
            witness.silence = Some(Silence { since, why: why.map(str::to_owned), fault: Fault::Connection });
        }
    }

    /// Reads the role from a pod, if it is running.
    pub(super) fn hear(&mut self, ordinal: u32) {
        let runs = self.observed.pods.get(&ordinal).is_some_and(|pod| pod.takes_hooks(&self.main()));
        if let Some(claim) = self.claims.get(&ordinal).filter(|_| runs) {
            let witness = RoleReport { since: self.now, claim: Some((claim.clone(), self.now)), steady: self.now, silence: None };
            self.observed.roles.insert(ordinal, witness);
        }
    }

    /// Starts all containers of a pod that are not running.
    pub(super) fn starts(&mut self, id: &Id) {
        let (now, main) = (self.now, self.main());
        let ids: Vec<String> =
            self.subject.containers.clone().iter().map(|_| format!("containerd://{}", self.next_id())).collect();
        let address = format!("10.0.0.{}", self.born % 250 + 1);
        let is_lost = self.lost.contains(&id.uid);
        let Some(pod) = self.pod(id).filter(|pod| !is_lost && !pod.terminating()) else { return };
        let name = pod.name.clone();
        pod.ip.get_or_insert(address);
        for (status, id) in pod.containers.values_mut().filter(|status| status.running_since.is_none()).zip(ids) {
            status.run(id, now);
        }
        let container = pod.containers.get(&main).map(|status| status.id.clone()).unwrap_or_default();
        self.tell(What::Cluster, Some(&name), format!("container {main} starts"));
        self.hear(id.ordinal);
        self.ready_after(READY, id.clone(), container.clone());
        if self.subject.waits_for_join {
            let within = SignedDuration::try_from(self.policy.ready_within).unwrap_or(SignedDuration::ZERO);
            self.ready_after(within, id.clone(), container);
        }
    }

    fn ready_after(&mut self, pause: SignedDuration, id: Id, container: String) {
        self.after(pause, move |world| world.ready(&id, &container));
    }

    /// Makes a pod ready, unless it waits for a hook.
    fn ready(&mut self, id: &Id, container: &str) {
        let (now, main) = (self.now, self.main());
        let (waits, within) = (self.subject.waits_for_join && !self.joined.contains(container), self.policy.ready_within);
        let is_lost = self.lost.contains(&id.uid);
        let Some(pod) = self.pod(id).filter(|pod| !pod.ready && !pod.terminating()) else { return };
        let Some(status) = pod.containers.get(&main).filter(|status| status.id == container) else { return };
        let Some(since) = status.running_since.filter(|_| !is_lost) else { return };
        if waits && now.duration_since(since).unsigned_abs() < within {
            return;
        }
        pod.ready = true;
        let name = pod.name.clone();
        let late = if waits { ", although neither join nor rejoin succeeded in time" } else { "" };
        self.tell(What::Cluster, Some(&name), format!("ready{late}"));
    }

    /// Ends a run.
    pub(super) fn run_ends_after(&mut self, pause: SignedDuration, run_id: &str, end: RunEnd) {
        let run_id = run_id.to_owned();
        self.after(pause, move |world| world.run_ended(&run_id, end));
    }

    fn run_ended(&mut self, run_id: &str, end: RunEnd) {
        let went_well = matches!(&end, RunEnd::Outcome(outcome) if outcome.result == RunResult::Exited { code: 0 });
        let was_running = self.observed.end_run(run_id, end);
        let Some(run) = self.ledger.state.runs.get(run_id).filter(|_| was_running).cloned() else { return };
        let Some(id) = self.find(&run.pod_uid).filter(|_| went_well) else { return };
        match HookKind::find(&run.hook) {
            Some(terms) if terms.joins() => {
                let container = self.pod(&id).and_then(|pod| pod.containers.get(&run.container)).map(|status| status.id.clone());
                let Some(container) = container else { return };
                self.joined.insert(container.clone());
                let started = self.pod(&id).and_then(|pod| pod.containers.get(&run.container)?.running_since);
                let ready_at = started.and_then(|since| since.checked_add(READY).ok()).unwrap_or(self.now);
                let pause = ready_at.max(self.now).duration_since(self.now);
                self.ready_after(pause, id, container);
            }
            Some(HookKind { name: "switchover", .. }) => self.hands_over(id.ordinal),
            Some(HookKind { name: "failover", .. }) => self.takes_over(id.ordinal),
            _ => {}
        }
    }

    /// Makes a pod the primary in the place of the lost one, which comes back as a replica.
    fn takes_over(&mut self, to: u32) {
        let Some(Failover { role, lost, version, .. }) = self.ledger.state.outage.failover.clone() else { return };
        let name = self.name(to);
        self.tell(What::Cluster, Some(&name), format!("has the role {role}"));
        let before = self.claims.insert(to, Claim { role, version: Some(version) });
        self.claims.extend(before.map(|before| (lost, before)));
        self.hear(to);
    }

    /// Moves the role of `switchover` to the first other pod that is ready.
    fn hands_over(&mut self, from: u32) {
        let target = self.policy.hooks.switchover.as_ref().and_then(|hook| hook.target.as_ref());
        let (Some(Target::Role(role)), Some(mut claim)) = (target, self.claims.get(&from).cloned()) else { return };
        let to = self.observed.pods.iter().find(|(ordinal, pod)| **ordinal != from && pod.serves()).map(|(ordinal, _)| *ordinal);
        let Some(to) = to.filter(|_| claim.role == *role) else { return };
        // Higher than every version so far: a holder that was replaced in the meantime may have a newer one than this holder.
        let newest = self.claims.values().filter_map(|claim| claim.version).max();
        claim.version = claim.version.and(newest).map(|version| version.saturating_add(1));
        // The old holder takes over the role of the new one. If that had none, the old holder has none either.
        match self.claims.insert(to, claim) {
            Some(other) => drop(self.claims.insert(from, other)),
            None => {
                self.claims.remove(&from);
                let (since, silence) =
                    (Timestamp::UNIX_EPOCH, Silence { since: Timestamp::UNIX_EPOCH, why: None, fault: Fault::Command });
                self.observed.roles.insert(from, RoleReport { since, claim: None, steady: since, silence: Some(silence) });
            }
        }
        let name = self.name(to);
        self.tell(What::Cluster, Some(&name), format!("has the role {role}"));
        self.hear(from);
        self.hear(to);
    }

    /// Moves the value of the simulated rule beyond its threshold, or back.
    pub(super) fn crosses(&mut self, back: bool) {
        let Some(crossed) = &mut self.crossed else { return };
        let (told, pods, lasts) = (crossed.cross(back, self.now), crossed.pods.clone(), crossed.lasts);
        for ordinal in pods {
            let name = self.name(ordinal);
            self.tell(What::Cluster, Some(&name), told.clone());
        }
        if !back {
            self.after(lasts, |world| world.crosses(true));
        }
    }

    /// Measures that value, if this is due.
    pub(super) fn measure(&mut self) {
        let (now, main) = (self.now, self.main());
        let Some(crossed) = &mut self.crossed else { return };
        if !crossed.is_due(now) {
            return;
        }
        for pod in crossed.pods.iter().filter_map(|ordinal| self.observed.pods.get(ordinal)) {
            let key = rule_key(&crossed.rule.name, &pod.uid);
            let gauge = crossed.gauge(self.observed.gauges.get(&key), now);
            if let Some(gauge) = gauge.filter(|_| pod.takes_hooks(&main) && !self.lost.contains(&pod.uid)) {
                self.observed.gauges.insert(key, gauge);
            }
        }
    }

    pub(super) fn name(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.observed.set.name)
    }

    /// The outcome of a run whose runner ended with its container.
    pub(super) fn interrupted() -> RunEnd {
        RunEnd::Outcome(Box::new(outcome(RunResult::Interrupted, std::time::Duration::ZERO)))
    }
}
