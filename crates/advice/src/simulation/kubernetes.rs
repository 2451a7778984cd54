//! What the StatefulSet controller, the kubelets and the node controllers do with pods.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_hook::protocol::{Outcome, RunResult};
use guardian_lifecycle::stop::{self, Leaving, Owner};
use guardian_lifecycle::{
    Container, Departed, MayStart, Node, Pod, Resources, STOP_GRACE, ScaleIn, entry, facts, in_words, start_reason,
};
use guardian_policy::OnFailure;
use jiff::SignedDuration;

use super::assumptions::{INIT_AGAIN, MAX_INIT_AGAIN, NODE_DELETED, NOT_READY, START, STOP, TOLERATED};
use super::line::{What, seconds};
use super::script::took;
use super::world::{End, Id, World};

impl World<'_> {
    /// Does what the StatefulSet controller and the waiting pods do next. Called after every change.
    pub(super) fn own(&mut self) {
        self.enter();
        for ordinal in self.observed.set.ordinals.clone() {
            let is_there = match self.observed.pods.get(&ordinal) {
                None => {
                    self.make(ordinal);
                    false
                }
                Some(pod) => pod.serves(),
            };
            if !is_there && self.subject.set.ordered {
                return;
            }
        }
        let surplus = self.observed.pods.iter().filter(|(ordinal, _)| !self.observed.set.ordinals.contains(ordinal));
        let surplus: Vec<(u32, bool)> = surplus.map(|(ordinal, pod)| (*ordinal, pod.terminating())).rev().collect();
        for (ordinal, terminating) in &surplus {
            if !terminating {
                self.goes(*ordinal, None);
            }
            if self.subject.set.ordered {
                return;
            }
        }
        if surplus.is_empty() {
            self.roll();
        }
    }

    /// Replaces the next pod of a rollout, once all others are ready.
    fn roll(&mut self) {
        let Some(first) = self.subject.rolls_from else { return };
        let revision = self.revision();
        let old = self.observed.pods.iter().rfind(|(ordinal, pod)| **ordinal >= first && pod.revision != revision);
        let all_ready =
            self.observed.pods.values().all(Pod::serves) && self.observed.pods.len() == self.observed.set.ordinals.len();
        if let Some(ordinal) = old.map(|(ordinal, _)| *ordinal).filter(|ordinal| all_ready && self.may_replace(*ordinal)) {
            self.goes(ordinal, None);
        }
    }

    fn revision(&self) -> String {
        format!("r{}", self.revision)
    }

    /// Creates a pod at this ordinal, on the existing volume or on a new one.
    fn make(&mut self, ordinal: u32) {
        let (name, uid, created) = (self.name(ordinal), self.next_id(), self.now);
        if let Some(template) = self.subject.claim.clone().filter(|_| !self.observed.volumes.contains_key(&ordinal)) {
            let uid = self.next_id();
            self.observed.volumes.insert(ordinal, self.observed.new_volume(&template, ordinal, uid, created));
        }
        let made = |resources: &Resources| Container { resources: resources.clone(), ..Container::default() };
        let containers: BTreeMap<String, Container> =
            self.subject.resources.iter().map(|(name, resources)| (name.clone(), made(resources))).collect();
        let pod = Pod {
            node: Some(Node {
                name: format!("node-of-{name}"),
                boot: "1".to_owned(),
                silent_since: None,
                cordoned: false,
                disk_bytes: 0,
            }),
            serving: self.observed.set.serves.then_some(true),
            first_container: self.subject.containers.first().cloned().unwrap_or_default(),
            containers,
            is_gated: self.policy.has_failover_gate(),
            ..self.observed.new_pod(ordinal, uid.clone(), self.revision(), created)
        };
        self.observed.pods.insert(ordinal, pod);
        self.tell(What::Cluster, Some(&name), "the pod is created".to_owned());
        self.after(START, move |world| world.wait(Id { ordinal, uid }));
    }

    /// A pod waits in its init container until it may start, if the policy has a `position` or `failover` hook.
    fn wait(&mut self, pod: Id) {
        if !self.policy.has_start_gate() {
            return self.soon(move |world| world.init(pod, 0));
        }
        let (id, now, is_lost) = (self.next_id(), self.now, self.lost.contains(&pod.uid));
        if let Some(pod) = self.pod(&pod).filter(|pod| !is_lost && !pod.terminating()) {
            pod.init = Some(Container { id, running_since: Some(now), ..Container::default() });
        }
    }

    /// Lets the pods go on that wait and may start.
    fn enter(&mut self) {
        let is_up = self.observed.pods.values().any(Pod::is_up);
        let may = |ordinal: u32| match entry(&self.observed, Some(self.policy), &self.ledger.state, ordinal) {
            MayStart::Now | MayStart::AfterRun(_) => true,
            MayStart::AfterPeerAnswers => is_up,
            MayStart::No | MayStart::AfterFailover => false,
        };
        let waits = self.observed.pods.iter().filter(|(_, pod)| pod.init.is_some() && !self.lost.contains(&pod.uid));
        let enter = waits.map(|(ordinal, _)| *ordinal).filter(|ordinal| may(*ordinal));
        for pod in enter.filter_map(|ordinal| self.id(ordinal)).collect::<Vec<_>>() {
            self.pod(&pod).into_iter().for_each(|pod| pod.init = None);
            self.soon(move |world| world.init(pod, 0));
        }
    }

    fn init(&mut self, pod: Id, tries: u32) {
        if self.lost.contains(&pod.uid) || self.pod(&pod).is_none_or(|pod| pod.terminating()) {
            return;
        }
        let Some(hook) = &self.policy.hooks.init else { return self.soon(move |world| world.starts(&pod)) };
        let timeout = hook.timeout;
        let outcome = self.script.play("init", timeout);
        let (name, known) = (self.name(pod.ordinal), self.known(pod.ordinal));
        let told = format!("init starts in its init container{known}, timeout {} s", timeout.as_secs());
        self.tell(What::Cluster, Some(&name), told);
        self.after(took(&outcome), move |world| world.init_ended(pod, tries, &outcome));
    }

    /// What `init` is told, if it waits for that.
    fn known(&self, ordinal: u32) -> String {
        let (policy, ledger) = (Some(self.policy), &self.ledger.state);
        let reason = start_reason(&self.observed, policy, ledger, ordinal);
        match facts(&self.observed, policy, ledger, ordinal).zip(reason) {
            Some(((data, cluster), cause)) if !self.policy.hooks.start_wait().is_zero() => {
                format!(" ({}, GUARDIAN_DATA={}, GUARDIAN_CLUSTER={})", cause.reason, data.as_str(), cluster.as_str())
            }
            _ => String::new(),
        }
    }

    fn init_ended(&mut self, pod: Id, tries: u32, outcome: &Outcome) {
        let blocks = self.policy.hooks.init.as_ref().is_some_and(|hook| hook.on_failure == OnFailure::Block);
        let name = self.name(pod.ordinal);
        let words = self.hook_ended(&name, "init", outcome);
        if !blocks || matches!(outcome.result, RunResult::Exited { code: 0 }) {
            self.tell(What::Cluster, Some(&name), words);
            return self.soon(move |world| world.starts(&pod));
        }
        let pause = INIT_AGAIN.saturating_mul(2_i32.saturating_pow(tries)).min(MAX_INIT_AGAIN);
        let told = format!("{words}: the pod cannot start, and init is tried again after {}", seconds(pause));
        self.tell(What::Cluster, Some(&name), told);
        self.after(pause, move |world| world.init(pod, tries + 1));
    }

    pub(super) fn loses_volume(&mut self, ordinal: u32) {
        self.goes(ordinal, None);
        let name = self.name(ordinal);
        let told = match self.observed.volumes.remove(&ordinal) {
            Some(volume) => format!("PVC {} is deleted, with its data", volume.claim),
            None => "the pod has no PVC: its data goes with it".to_owned(),
        };
        self.tell(What::Cluster, Some(&name), told);
    }

    /// Deletes a pod. Unless its node is lost, the kubelet runs its `preStop`, and it stops.
    pub(super) fn goes(&mut self, ordinal: u32, disruption: Option<&str>) {
        let main = self.main();
        let owner = self.owner();
        let Some(id) = self.id(ordinal) else { return };
        let is_stopped = self.ledger.state.outage.stops(&id.uid);
        let by = self.now.saturating_add(if is_stopped { STOP_GRACE } else { self.subject.grace }).unwrap_or(self.now);
        let disruption = disruption.filter(|_| !self.ledger.state.updates(&id.uid));
        let Some(pod) = self.pod(&id).filter(|pod| !pod.terminating()) else { return };
        pod.deleted = Some(by);
        let node_lost = pod.node.as_ref().is_some_and(|node| node.silent_since.is_some());
        let runs = pod.containers.get(&main).is_some_and(|status| status.running_since.is_some());
        let disruption = disruption.map(str::to_owned);
        let leaving = Leaving { ordinal, revision: pod.revision.clone(), disruption: disruption.clone(), reason: None };
        let departed = Departed { uid: id.uid.clone(), disruption, node_lost, ..Departed::default() };
        self.observed.departed.insert(ordinal, departed);
        let (name, reason) = (self.name(ordinal), stop::classify(&leaving, Some(&owner)));
        if self.lost.contains(&id.uid) {
            return self.tell(
                What::Cluster,
                Some(&name),
                format!("the pod is deleted ({reason}), but its node does not respond"),
            );
        }
        let runs = runs && !is_stopped && !self.subject.keep_pre_stop.contains(&main);
        // The kubelet kills the container after the grace period.
        let grace = Duration::try_from(self.subject.grace).unwrap_or_default();
        let hook = self.policy.hooks.pre_stop.as_ref().filter(|_| runs).map(|hook| hook.timeout.min(grace));
        let pre_stop = hook.map(|timeout| self.script.play("preStop", timeout));
        let told = match hook {
            Some(timeout) => format!("the pod stops ({reason}): preStop starts, timeout {} s", timeout.as_secs()),
            None => format!("the pod stops ({reason})"),
        };
        self.tell(What::Cluster, Some(&name), told);
        let takes = pre_stop.as_ref().map_or(SignedDuration::ZERO, took);
        self.after(takes.saturating_add(STOP), move |world| world.gone(&id, pre_stop.as_ref()));
    }

    /// What the reason for stopping a pod is derived from.
    fn owner(&self) -> Owner {
        Owner {
            terminating: false,
            ordinals: self.observed.set.ordinals.clone(),
            shuts_down: self.observed.scale_in.as_ref().is_some_and(ScaleIn::is_shutdown),
            update_revision: self.revision(),
            is_observed: true,
        }
    }

    fn gone(&mut self, id: &Id, pre_stop: Option<&Outcome>) {
        if self.pod(id).is_none() || self.lost.contains(&id.uid) {
            return;
        }
        let name = self.name(id.ordinal);
        let words = pre_stop.map(|outcome| format!("; {}", self.hook_ended(&name, "preStop", outcome))).unwrap_or_default();
        self.observed.departed.entry(id.ordinal).and_modify(|departed| departed.has_stopped = true);
        self.removed(id, format!("the pod is gone{words}"));
    }

    /// Remembers how a hook ended that the pod runs by itself, and says it in words.
    fn hook_ended(&mut self, pod: &str, hook: &str, outcome: &Outcome) -> String {
        let words = in_words(hook, outcome);
        let succeeded = matches!(outcome.result, RunResult::Exited { code: 0 });
        self.transcript.ended(pod, hook, if succeeded { Ok(()) } else { Err(words.clone()) });
        words
    }

    pub(super) fn removed(&mut self, id: &Id, told: String) {
        self.lose_runs(id, "the pod is gone");
        let name = self.name(id.ordinal);
        self.observed.pods.remove(&id.ordinal);
        self.observed.roles.remove(&id.ordinal);
        self.observed.gauges.retain(|key, _| !key.ends_with(&id.uid));
        self.lost.remove(&id.uid);
        self.tell(What::Cluster, Some(&name), told);
    }

    pub(super) fn node_lost(&mut self, ordinal: u32) {
        let Some(id) = self.id(ordinal) else { return };
        let (name, now) = (self.name(ordinal), self.now);
        self.lost.insert(id.uid.clone());
        self.tell(What::Cluster, Some(&name), "its node no longer responds".to_owned());
        self.lose_runs(&id, "its node does not respond");
        self.silent(ordinal, now, Some("its node does not respond"));
        self.after(NOT_READY, move |world| world.not_ready(&id));
    }

    fn not_ready(&mut self, id: &Id) {
        let (is_lost, now) = (self.lost.contains(&id.uid), self.now);
        let Some(pod) = self.pod(id).filter(|_| is_lost) else { return };
        pod.ready = false;
        if let Some(node) = &mut pod.node {
            node.silent_since = Some(now);
        }
        let name = pod.name.clone();
        self.tell(What::Cluster, Some(&name), format!("not ready: its node has not responded for {}", seconds(NOT_READY)));
        let (tainted, deleted) = (id.clone(), id.clone());
        self.after(TOLERATED, move |world| world.tainted(&tainted));
        self.after(NODE_DELETED - NOT_READY, move |world| world.node_deleted(&deleted));
    }

    fn tainted(&mut self, id: &Id) {
        if self.lost.contains(&id.uid) && self.pod(id).is_some() {
            self.goes(id.ordinal, Some("DeletionByTaintManager"));
        }
    }

    fn node_deleted(&mut self, id: &Id) {
        if !self.lost.contains(&id.uid) || self.pod(id).is_none() {
            return;
        }
        let disruption = Some("DeletionByPodGC".to_owned());
        let departed = Departed { uid: id.uid.clone(), disruption, node_lost: true, ..Departed::default() };
        self.observed.departed.insert(id.ordinal, departed);
        self.removed(id, "its Node object is deleted, and the pod with it".to_owned());
    }

    /// A node has power again. All of its containers have ended.
    pub(super) fn node_back(&mut self, id: Id) {
        if !self.lost.remove(&id.uid) {
            return;
        }
        let name = self.name(id.ordinal);
        self.tell(What::Cluster, Some(&name), "its node is back".to_owned());
        if let Some(node) = self.pod(&id).and_then(|pod| pod.node.as_mut()) {
            (node.silent_since, node.boot) = (None, format!("{}+", node.boot));
        }
        for container in self.subject.containers.clone() {
            self.stops(&id, &container, End { reason: "Unknown", exit_code: 255, by_probe: false });
        }
        // The init containers run again, unless the pod was deleted meanwhile.
        let is_deleted = self.pod(&id).is_some_and(|pod| pod.terminating());
        self.soon(move |world| if is_deleted { world.gone(&id, None) } else { world.wait(id) });
    }

    pub(super) fn rollout(&mut self) {
        self.revision += 1;
        self.observed.set.revision = Some(self.revision());
        self.observed.set.unchanged = false;
        let told = match self.subject.rolls_from {
            Some(_) => format!("the template changes: revision {}", self.revision()),
            None => "the template changes; with the update strategy OnDelete, no pod is replaced".to_owned(),
        };
        self.tell(What::Cluster, None, told);
    }
}
