//! Decides when a rule expands a PVC by another step.
//!
//! An expansion cannot be undone, and providers limit how often a volume may change. So there is one step at a time, and the next one needs a measurement
//! that shows both the larger file system and too little room.

use guardian_ledger::{Expansion, TriggeredRule};
use guardian_objects::quantity::size;
use guardian_policy::{Action, Growth, Rule, Stride};
use jiff::SignedDuration;

use crate::driver::view::{View, later};
use crate::observed::Pod;
use crate::observed::disk::Disk;
use crate::observed::gauge::{Gauge, rule_key};

/// Sizes are rounded up to multiples of this.
const UNIT: u64 = 1 << 20;
/// A measurement gets its time when it arrives, so one that arrives this soon after an expansion may show the old file system.
const IN_TRANSIT: SignedDuration = SignedDuration::from_secs(3);
/// A crashing pod that has not been measured for this long is reported.
const UNMEASURED: SignedDuration = SignedDuration::from_mins(1);

/// The size that a rule asks for.
pub(super) struct Wanted {
    pub(super) to: u64,
    /// The size of the file system that was too full.
    pub(super) file_system: Option<f64>,
}

/// What the rule wants for this PVC, whose latest expansion is `last`. The error says why the rule cannot help.
pub(super) fn next(view: &View<'_>, rule: &Rule, disk: &Disk, last: Option<&Expansion>) -> Result<Option<Wanted>, String> {
    let (Some(growth), Some(capacity)) = (rule.expansion(), disk.capacity) else { return Ok(None) };
    let pod = view.observed.pods.get(&disk.ordinal);
    let key = pod.map(|pod| rule_key(&rule.name, &pod.uid)).unwrap_or_default();
    let gauge = view.observed.gauges.get(&key);
    let has_room = gauge.is_some_and(|gauge| gauge.when_since.is_none());
    if let Some(open) = last.filter(|last| last.finished.is_none()) {
        // A step that the API server has refused so far is dropped when the user frees space.
        let is_wanted = open.rule.as_ref() == Some(&rule.name) && !(has_room && open.file_system.is_some());
        return Ok(is_wanted.then(|| Wanted { to: open.to.min(growth.max), file_system: open.file_system }));
    }
    if disk.request > capacity {
        return Ok(None);
    }
    // A new controller cannot measure a pod that has crashed, but the ledger tells when its volume was too full.
    let triggered = view.ledger.rules.get(&key).filter(|triggered| !has_room && has_reached_resize(rule, triggered));
    let full_at = triggered.map(|triggered| gauge.map_or(triggered.since, |gauge| gauge.at));
    let finished = last.and_then(|last| last.finished).filter(|finished| !view.is_far_ahead(*finished));
    if full_at <= finished.map(|finished| later(finished, IN_TRANSIT)) {
        return match pod.filter(|pod| crashes_unmeasured(view, pod, gauge)) {
            Some(pod) => Err(format!(
                "rule {} cannot measure it, because pod {} keeps crashing. If the volume is full, raise `volumes.{}.size` in the policy",
                rule.name, pod.name, disk.volume
            )),
            None => Ok(None),
        };
    }
    if capacity >= growth.max {
        return Err(format!("it has reached {}, the `max` of rule {}. Raise `max`, or delete data", size(growth.max), rule.name));
    }
    let file_system = gauge.and_then(|gauge| gauge.limit);
    if last.is_some_and(|last| !has_grown(last, file_system)) {
        return Err(
            "its last expansion did not enlarge the file system. Check with `df` whether the volume shares a disk".to_owned()
        );
    }
    Ok(Some(Wanted { to: raised(capacity, growth), file_system }))
}

/// Whether the triggered rule has got as far as `resize` in its `do`. The action then stays in effect until the rule ends.
fn has_reached_resize(rule: &Rule, triggered: &TriggeredRule) -> bool {
    let reached = usize::try_from(triggered.actions).unwrap_or(usize::MAX).max(1);
    triggered.over.is_none() && rule.actions.iter().take(reached).any(|action| matches!(action, Action::Expand(_)))
}

fn crashes_unmeasured(view: &View<'_>, pod: &Pod, gauge: Option<&Gauge>) -> bool {
    let measured = gauge.map_or(view.observed.watched.max(pod.created), |gauge| gauge.at);
    view.has_crashed(pod) && view.now >= later(measured, UNMEASURED)
}

/// Whether the file system has gained at least half of what the volume has. It needs some of the space for itself.
fn has_grown(last: &Expansion, file_system: Option<f64>) -> bool {
    let added = last.to.saturating_sub(last.from) as f64;
    last.file_system.zip(file_system).is_none_or(|(before, now)| now - before >= added / 2.0)
}

fn raised(capacity: u64, growth: Growth) -> u64 {
    let more = match growth.by {
        Stride::Percent(percent) => capacity.saturating_mul(percent.into()) / 100,
        Stride::Absolute(bytes) => bytes,
    };
    capacity.saturating_add(more).div_ceil(UNIT).saturating_mul(UNIT).min(growth.max)
}
