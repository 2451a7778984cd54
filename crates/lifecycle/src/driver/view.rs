//! What scenarios see and say. A question about the StatefulSet that several of them ask is answered here.

use std::time::Duration;

use guardian_ledger::{GivenUp, Ledger, Record, ReportedWait, Start, State};
use guardian_policy::{Hook, Hooks, Policy, Target, Update, When, reason};
use jiff::{SignedDuration, Timestamp};

use super::change::Change;
use super::effect::Effect;
use super::step::Step;
use super::target;
use crate::observed::around::{BudgetChange, Repin, Reselect, Serve, SwitchChange};
use crate::observed::disk::Disk;
use crate::observed::group::GrantChange;
use crate::observed::toggles::{MANY, Toggles};
use crate::observed::{HandOver, Observed, Pod, ScaleIn, Volume};

/// Longest pause between two attempts, however often it has doubled.
pub(crate) const MAX_BACKOFF: Duration = Duration::from_secs(15 * 60);
/// Pause before the ledger is read again for the answer of a person: one request per StatefulSet that waits for one.
const LOOK_AGAIN: SignedDuration = SignedDuration::from_secs(10);
/// Additional time for a pod to stop, because the kubelet reports to the API server last.
pub(crate) const MARGIN: SignedDuration = SignedDuration::from_secs(5);

/// What to do about one StatefulSet now.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Decision {
    /// Corrections that do not depend on what is in progress, computed in each pass.
    pub upkeep: Upkeep,
    /// What is started or ended. All steps are written to the ledger in one compare-and-swap before any of them is carried out.
    pub steps: Vec<Step>,
    /// What is due but not done, and why.
    pub holds: Vec<ReportedWait>,
    /// Pods, by uid, whose last claim of a role does not count, because they made it before their `join` or `rejoin` had ended.
    pub early_claims: Vec<String>,
    /// When to decide again, if no event comes first.
    pub wake: Option<Timestamp>,
}

/// Corrections of state that is kept as it should be, independently of what is in progress.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Upkeep {
    /// PVCs that hold the data of a member but are not marked yet.
    pub marks: Vec<Volume>,
    /// PVCs whose request has to be raised, each with its new size in bytes.
    pub expansions: Vec<(Disk, u64)>,
    /// Services that have to select the new primary by name, or its role again. They change before the labels do.
    pub switches: Vec<SwitchChange>,
    /// Pods whose role label is wrong.
    pub roles: Vec<Relabel>,
    /// Finished hand-overs, whose Leases can be deleted.
    pub hand_overs: Vec<HandOver>,
    /// The request to scale in that is over, whose Lease can be deleted.
    pub scale_in: Option<ScaleIn>,
    /// The change that the PodDisruptionBudget of the StatefulSet needs.
    pub budget: Option<BudgetChange>,
    /// Pods whose label `serving` is wrong.
    pub serving: Vec<Serve>,
    /// Services whose selector is wrong.
    pub selectors: Vec<Reselect>,
    /// Services that have to select the primary in place of the first pod, or the reverse.
    pub pins: Vec<Repin>,
    /// The change of the ConfigMap that says who has the turn in the group.
    pub grant: Option<GrantChange>,
}

/// A pod whose label `stateful-guardian.io/role` has to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relabel {
    /// Name of the pod.
    pub pod: String,
    /// `metadata.uid` of the pod, so that a new pod with the same name is not changed.
    pub pod_uid: String,
    /// The role to set; `None` removes the label.
    pub role: Option<String>,
}

/// What scenarios decide on.
pub(crate) struct View<'a> {
    pub(crate) observed: &'a Observed,
    pub(crate) policy: Option<&'a Policy>,
    pub(crate) ledger: &'a State,
    pub(crate) now: Timestamp,
}

/// What a scenario wants, for one pod or for the set.
pub(crate) enum Next {
    /// Nothing before `until`.
    Wait { until: Timestamp },
    /// This step, now.
    Step(Box<Step>),
    /// Something that cannot be done now. It is looked at again at `until`, or at the next event.
    Hold { until: Option<Timestamp>, reason: reason::WaitReason, why: String },
}

impl Next {
    /// A hold that ends with an event.
    pub(crate) const fn hold(reason: reason::WaitReason, why: String) -> Self {
        Self::Hold { until: None, reason, why }
    }
}

impl Decision {
    /// Whether it changes the ledger.
    #[must_use]
    pub fn is_written(&self) -> bool {
        self.steps.iter().any(Step::is_written)
    }

    /// Writes all steps into the ledger, with what was observed of the StatefulSet. Changes nothing if no step needs to be written.
    pub fn write(&self, observed: &Observed, ledger: &mut Ledger) {
        if self.is_written() {
            ledger.state.sees(&observed.set.uid, &observed.set.ordinals);
        }
        for step in &self.steps {
            step.apply(ledger);
        }
    }

    /// Whether it waits for the answer of a person in the ledger (`guardian adopt`).
    #[must_use]
    pub fn asks_person(&self) -> bool {
        use reason::WaitReason::{AwaitsBackup, BootstrapFailed, EmptyDatabase, UnknownHistory};
        self.holds.iter().any(|held| matches!(held.reason, UnknownHistory | BootstrapFailed | AwaitsBackup | EmptyDatabase))
    }

    pub(crate) fn look_again(&mut self, at: Timestamp) {
        self.wake = Some(self.wake.map_or(at, |earlier| earlier.min(at)));
    }

    pub(crate) fn hold(&mut self, scenario: &'static str, reason: reason::WaitReason, why: String) {
        self.holds.push(ReportedWait { scenario, reason, why });
    }
}

impl<'a> View<'a> {
    /// For questions that do not depend on the time.
    pub(crate) const fn timeless(observed: &'a Observed, policy: Option<&'a Policy>, ledger: &'a State) -> Self {
        Self { observed, policy, ledger, now: Timestamp::UNIX_EPOCH }
    }
}

impl View<'_> {
    /// Until when to wait for something that must not be tried before `next`.
    pub(crate) fn waits_until(&self, next: Option<Timestamp>) -> Option<Timestamp> {
        next.filter(|until| self.now < *until && !self.is_far_ahead(*until))
    }

    /// Whether a stored time is ignored, because it comes from a machine whose clock was ahead: no pause is longer than [`MAX_BACKOFF`].
    pub(crate) fn is_far_ahead(&self, at: Timestamp) -> bool {
        self.now < at && at.duration_since(self.now).unsigned_abs() > MAX_BACKOFF
    }

    /// Revision of the policy; empty without one.
    pub(crate) fn revision(&self) -> String {
        self.policy.map(|policy| policy.revision.clone()).unwrap_or_default()
    }

    /// A scenario has tried in vain, and tries again only once something changes: for the request `about`, if it is for one.
    pub(crate) fn gives_up(&self, unknown: bool, why: String, about: Option<String>) -> Effect {
        Effect::GivesUp(GivenUp { revision: self.revision(), unknown, why, about, overdue: None, ..GivenUp::default() })
    }

    /// The container in which a hook runs: the hook's own, else the policy's, else the first one of the pod.
    pub(crate) fn container<'v>(&'v self, hook: &'v Hook, pod: &'v Pod) -> &'v str {
        let named = hook.container.as_deref().or_else(|| self.policy?.container.as_deref());
        named.unwrap_or(&pod.first_container)
    }

    /// Whether the policy's container has ended in this pod, and has not been started again yet.
    pub(crate) fn has_crashed(&self, pod: &Pod) -> bool {
        let name = self.policy.and_then(|policy| policy.container.as_ref()).unwrap_or(&pod.first_container);
        let has_ended = pod.containers.get(name).is_some_and(|status| status.running_since.is_none() && !status.id.is_empty());
        has_ended && !pod.terminating()
    }

    /// Whether the hook can run in this pod now.
    pub(crate) fn takes(&self, hook: &Hook, pod: &Pod) -> bool {
        pod.takes_hooks(self.container(hook, pod)) && (hook.when == When::Running || pod.ready)
    }

    /// The pod in which a hook runs that must not run in the pod that it is about: neither there, nor in one whose node does not respond.
    pub(crate) fn peer(&self, hook: &Hook, about: u32) -> Option<&Pod> {
        let observed = self.observed;
        let mut peers = target::pods(
            observed,
            Some(hook.target.as_ref().filter(|target| **target != Target::Itself).unwrap_or(&Target::Any)),
            about,
        );
        peers.find(|pod| observed.ordinal_of(pod) != Some(about) && pod.serves() && pod.is_heard_of() && self.takes(hook, pod))
    }

    /// Whether the application runs in any pod, as far as Kubernetes knows. The pod need not be ready: a database may become
    /// ready only when the other members are back.
    pub(crate) fn has_peer(&self) -> bool {
        self.observed.pods.values().any(Pod::is_up)
    }

    /// Whether the pod should have stopped and its node does not respond. Then only a fence removes it, or its node when it comes back.
    pub(crate) fn is_lost(&self, pod: &Pod) -> bool {
        let is_overdue = pod.deleted.is_some_and(|deleted| self.now >= later(deleted, MARGIN));
        is_overdue && pod.node.as_ref().is_some_and(|node| node.silent_since.is_some())
    }

    pub(crate) fn nothing_to_run(&self, hook: &str) -> String {
        match self.policy {
            None => format!("{}: no policy guards the StatefulSet, so there is no hook to run", reason::WaitReason::NoPolicy),
            Some(policy) => {
                format!("{}: policy {} has no {hook} hook", reason::WaitReason::NoHook, policy.name)
            }
        }
    }

    /// The latest start of a pod, in the container in which it rejoins.
    pub(crate) fn start(&self, ordinal: u32, pod: &Pod) -> Option<Start> {
        let volume = self.observed.volumes.get(&ordinal).map(|volume| volume.uid.clone());
        Some(Start { volume, ..pod.start(self.start_container(pod))? })
    }

    /// The container whose starts count: that of `rejoin`, else of `join`, else the policy's.
    pub(crate) fn start_container<'v>(&'v self, pod: &'v Pod) -> &'v str {
        let both = |hooks: &'v Hooks| [&hooks.rejoin, &hooks.join].into_iter().flatten().next();
        let hook: Option<&Hook> = self.policy.and_then(|policy| both(&policy.hooks));
        let named = hook.and_then(|hook| hook.container.as_deref()).or_else(|| self.policy?.container.as_deref());
        named.unwrap_or(&pod.first_container)
    }

    /// How the guardian updates the pods, if it does.
    pub(crate) fn updates(&self) -> Option<&Update> {
        // New pods would not have the guardian's part, so it could not wait for them.
        self.policy?.update.as_ref().filter(|_| self.observed.set.guarded)
    }

    /// Whether a pod is recreated that keeps Kubernetes from updating the others.
    pub(crate) fn unblocks(&self) -> bool {
        self.policy.is_some_and(|policy| policy.unblocks)
    }

    /// Whether the pod has to be replaced by one of the latest revision.
    pub(crate) fn is_due(&self, ordinal: u32, pod: &Pod) -> bool {
        let set = &self.observed.set;
        ordinal.saturating_sub(set.ordinals.start) >= set.partition.unwrap_or_default()
            && set.revision.as_ref().is_some_and(|latest| *latest != pod.revision)
    }

    /// Until when the `init` of a pod may take, which may copy all data first.
    pub(crate) fn prepares_until(&self, pod: &Pod) -> Timestamp {
        if let Some(began) = pod.containers.get(self.start_container(pod)).and_then(|container| container.running_since) {
            return began;
        }
        // It has not begun, for example because its image does not exist.
        if pod.init.as_ref().is_some_and(|init| init.running_since.is_none() && init.id.is_empty()) {
            return pod.created;
        }
        let init = self.policy.and_then(|policy| policy.hooks.init.as_ref());
        let timeout = init.map_or(SignedDuration::ZERO, |init| signed(init.timeout));
        later(pod.created, timeout)
    }

    /// Ordinals with a ready pod that was created before the guardian was installed, which therefore does not observe it. None if not all of these pods are
    /// ready: it is unknown which of them are.
    pub(crate) fn unguarded(&self) -> Vec<u32> {
        let Observed { set, pods, departed, .. } = self.observed;
        // The controller is about to label such a pod, and it counts once its `rejoin` has succeeded.
        if set.in_place {
            return Vec::new();
        }
        let is_old = |n: &u32| !pods.contains_key(n) && !departed.contains_key(n) && !self.ledger.answered.contains_key(n);
        let old: Vec<u32> = set.ordinals.clone().filter(is_old).collect();
        let seen = pods.values().filter(|pod| pod.ready).count();
        if set.ready >= seen + old.len() { old } else { Vec::new() }
    }

    /// Whether the pod is known to keep changing between ready and not ready. A new controller does not know it for two minutes of a pod that has just
    /// become ready. What must not wait that long relies on such a pod.
    pub(crate) fn flaps(&self, pod: &Pod) -> bool {
        pod.toggles.as_ref().is_some_and(|toggles| toggles.flaps(self.now))
    }

    /// Whether the pod is ready, and stable enough to rely on when something is done to another pod.
    pub(crate) fn is_steady(&self, pod: &Pod) -> bool {
        let settled = |toggles: &Toggles| toggles.is_over(self.now) || toggles.whole && toggles.changes < MANY;
        pod.serves() && pod.toggles.as_ref().is_none_or(settled)
    }

    /// Holds until a person has checked the data and answered in the ledger, which is read again regularly.
    pub(crate) fn ask_person(&self, reason: reason::WaitReason, why: String) -> Next {
        Next::Hold { until: Some(later(self.now, LOOK_AGAIN)), reason, why }
    }
}

impl Pod {
    /// The hold for a hook in a container that the pod does not have. `None` if it has it, or if its containers are not known yet.
    pub(crate) fn lacks(&self, container: &str) -> Option<Next> {
        let is_missing = !self.containers.is_empty() && !self.containers.contains_key(container);
        let why = || format!("pod {} has no container {container}, which the policy names", self.name);
        is_missing.then(|| Next::hold(reason::WaitReason::NoSuchContainer, why()))
    }
}

pub(crate) fn later(at: Timestamp, pause: SignedDuration) -> Timestamp {
    at.saturating_add(pause).unwrap_or(Timestamp::MAX)
}

pub(crate) fn signed(time: Duration) -> SignedDuration {
    SignedDuration::try_from(time).unwrap_or(SignedDuration::MAX)
}

pub(crate) fn earlier(at: Timestamp, time: Duration) -> Timestamp {
    at.checked_sub(time).unwrap_or(Timestamp::MIN)
}

pub(crate) fn step(step: Step) -> Next {
    Next::Step(Box::new(step))
}

/// A step that changes nothing but the ledger.
pub(crate) fn note(change: Change, record: Option<Record>) -> Next {
    step(Step::Note { change, record })
}
