//! Expands PVCs to the size in the policy's `volumes`, and in steps for a rule with `resize.disk`.
//!
//! A full disk keeps hooks from succeeding and pods from becoming ready. So an expansion holds no pod, and waits for no other operation. The new size is
//! written to the ledger first, and then requested in each pass until the PVC has it.

mod steps;

use guardian_ledger::{Expansion, Record, Verdict};
use guardian_objects::quantity::size;
use guardian_policy::reason::{self, WaitReason};
use guardian_policy::{Policy, Rule};
use jiff::SignedDuration;

use crate::driver::change::Change;
use crate::driver::step::Step;
use crate::driver::view::{Decision, View, later};
use crate::observed::disk::Disk;

const NAME: &str = "resize";
/// The kubelet expands a file system at the next sync of the pod, by default within 90 s. After this time, the driver probably cannot do it online.
const ONLINE_WITHIN: SignedDuration = SignedDuration::from_mins(5);

/// Decides which PVCs have to grow, and reports those that are growing or cannot grow.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let Some(policy) = view.policy else { return };
    report_missing_volumes(view, policy, decision);
    for disk in view.observed.disks.iter().filter(|disk| !disk.terminating) {
        let Some(capacity) = disk.capacity else { continue };
        let expands_it = |rule: &&Rule| rule.expansion().is_some() && measured_volume(view, rule) == Some(&disk.volume);
        let rules: Vec<&Rule> = policy.rules.iter().filter(expands_it).collect();
        let last = view.ledger.expansions.get(&disk.claim).filter(|last| last.uid == disk.uid);
        let claim = Claim { view, policy, rules, disk, capacity, last };
        if policy.volumes.contains_key(&disk.volume) || !claim.rules.is_empty() || claim.open().is_some() {
            claim.correct(decision);
        }
    }
}

/// The name of the volume that a rule on `usage: disk` measures in the policy's container.
fn measured_volume<'v>(view: &View<'v>, rule: &Rule) -> Option<&'v String> {
    let container = view.policy?.container.as_ref().or(view.observed.pods.values().next().map(|pod| &pod.first_container))?;
    Some(&view.observed.set.mounts.find(container, rule.volume())?.volume)
}

fn report_missing_volumes(view: &View<'_>, policy: &Policy, decision: &mut Decision) {
    // The PVCs do not exist yet, or this is a rehearsal, which does not simulate their sizes.
    if view.observed.set.has_volumes && view.observed.disks.is_empty() {
        return;
    }
    let claims = &view.observed.set.claims;
    let known = || if claims.is_empty() { "none".to_owned() } else { claims.join(", ") };
    for name in policy.volumes.keys().filter(|name| !claims.contains(name)) {
        let why = format!("the policy sets a size for volume {name}, but the volumeClaimTemplates are: {}", known());
        decision.hold(NAME, WaitReason::VolumeCannotGrow, why);
    }
    let on_volumes = policy.rules.iter().filter(|rule| rule.expansion().is_some() || rule.volume().is_some());
    for rule in on_volumes.filter(|rule| !view.observed.pods.is_empty() && measured_volume(view, rule).is_none()) {
        let volume = rule.volume().map_or_else(|| "PVC".to_owned(), |name| format!("PVC named {name}"));
        let why = format!(
            "rule {} measures nothing, because the policy's container mounts no {volume}. The volumeClaimTemplates are: {}",
            rule.name,
            known()
        );
        decision.hold(NAME, WaitReason::VolumeCannotGrow, why);
    }
}

/// A bound PVC whose size the policy manages.
struct Claim<'a> {
    view: &'a View<'a>,
    policy: &'a Policy,
    /// The rules that expand it.
    rules: Vec<&'a Rule>,
    disk: &'a Disk,
    capacity: u64,
    /// Its latest expansion.
    last: Option<&'a Expansion>,
}

impl Claim<'_> {
    fn open(&self) -> Option<&Expansion> {
        self.last.filter(|last| last.finished.is_none())
    }

    fn correct(&self, decision: &mut Decision) {
        let Self { view, disk, capacity, .. } = *self;
        if disk.has_autoresizer {
            let why = "pvc-autoresizer manages its size. Remove either its annotations or this volume from the policy";
            return self.cannot_grow(why, decision);
        }
        // Another controller has seen a newer state of the PVC.
        if self.last.is_some_and(|last| last.finished.is_some() && capacity < last.to) {
            return;
        }
        let wanted = self.wanted(decision);
        match self.open() {
            Some(open) if capacity >= open.to => {
                let finished = Expansion { finished: Some(view.now), ..open.clone() };
                let what = format!("has grown from {} to {}", size(open.from), size(capacity));
                decision.steps.push(self.note(Some(finished), self.record(open, Verdict::Succeeded, &what)));
            }
            Some(open) if wanted.to <= capacity => {
                let what = format!("no longer has to grow to {}", size(open.to));
                decision.steps.push(self.note(None, self.record(open, Verdict::Superseded, &what)));
            }
            Some(open) if wanted.to == open.to && disk.request < open.to => {
                decision.upkeep.expansions.push((disk.clone(), open.to));
            }
            Some(open) if wanted.to == open.to => self.report_progress(decision),
            _ if wanted.to > capacity => {
                let what = format!("has to grow from {} to {}", size(capacity), size(wanted.to));
                let record = self.record(&wanted, Verdict::Noted, &what);
                decision.steps.push(self.note(Some(wanted), record));
            }
            _ => {}
        }
    }

    /// The largest size that the policy, a rule or the PVC itself asks for. It is never less than the PVC's request.
    fn wanted(&self, decision: &mut Decision) -> Expansion {
        let Self { view, policy, disk, capacity, .. } = *self;
        let expansion = |to, rule: Option<&str>| Expansion {
            uid: disk.uid.clone(),
            volume: disk.volume.clone(),
            from: capacity,
            to,
            began: view.now,
            rule: rule.map(str::to_owned),
            ..Expansion::default()
        };
        let inherited = view.ledger.size_for_new_member(policy, &disk.volume, disk.created);
        let mut by_rules = Vec::from_iter(inherited.map(|(to, rule)| expansion(to, Some(rule))));
        for rule in &self.rules {
            match steps::next(view, rule, disk, self.last) {
                Ok(Some(step)) => {
                    by_rules.push(Expansion { file_system: step.file_system, ..expansion(step.to, Some(&rule.name)) });
                }
                Ok(None) => {}
                Err(why) => self.cannot_grow(&why, decision),
            }
        }
        let least = policy.volumes.get(&disk.volume).copied().unwrap_or_default().max(disk.request);
        let largest = by_rules.into_iter().filter(|wanted| wanted.to > least).max_by_key(|wanted| wanted.to);
        largest.unwrap_or_else(|| expansion(least, None))
    }

    fn report_progress(&self, decision: &mut Decision) {
        let Self { view, disk, .. } = *self;
        if let Some(error) = &disk.error {
            return self.cannot_grow(&format!("the CSI driver failed to expand it to {}: {error}", size(disk.request)), decision);
        }
        let waits_for = match disk.awaits_node.map(|since| later(since, ONLINE_WITHIN)) {
            Some(late) if view.now >= late => {
                let (namespace, pod) = (&view.observed.namespace, view.observed.pod_name(disk.ordinal));
                let why = format!(
                    "the volume is larger now, but its file system is not. The CSI driver probably needs a restart of the pod: \
                     `kubectl delete pod -n {namespace} {pod}`"
                );
                return self.cannot_grow(&why, decision);
            }
            Some(late) => {
                decision.look_again(late);
                "the kubelet to expand the file system"
            }
            None => "the CSI driver to expand the volume",
        };
        let (from, to) = (size(self.capacity), size(disk.request));
        decision.hold(
            NAME,
            WaitReason::VolumeGrowing,
            format!("PVC {} is growing from {from} to {to}: waiting for {waits_for}", disk.claim),
        );
    }

    fn cannot_grow(&self, why: &str, decision: &mut Decision) {
        decision.hold(NAME, WaitReason::VolumeCannotGrow, format!("PVC {} cannot grow: {why}", self.disk.claim));
    }

    fn note(&self, expansion: Option<Expansion>, record: Record) -> Step {
        let change = Change::Expansion { claim: self.disk.claim.clone(), expansion: expansion.map(Box::new) };
        Step::Note { change, record: Some(record) }
    }

    fn record(&self, expansion: &Expansion, verdict: Verdict, what: &str) -> Record {
        let Self { view, disk, .. } = *self;
        let (reason, message) = match &expansion.rule {
            Some(rule) => (reason::Start::Rule, format!("rule {rule}: PVC {} {what}", disk.claim)),
            None => (reason::Start::Requested, format!("PVC {} {what}", disk.claim)),
        };
        let pod_uid = view.observed.pods.get(&disk.ordinal).map_or("", |pod| pod.uid.as_str());
        let record = Record::new(NAME, &reason, verdict, message, view.now).about(&view.observed.pod_name(disk.ordinal), pod_uid);
        record.of(format!("{NAME}-{}-{}-{}", disk.uid, expansion.to, verdict.as_str()))
    }
}
