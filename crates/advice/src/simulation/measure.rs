//! The value of a rule in the simulated pods: beyond its threshold for a time, and then back.

use guardian_lifecycle::{Gauge, Measured};
use guardian_policy::{Amount, Condition, Rule, Threshold, Usage};
use jiff::{SignedDuration, Timestamp};

use super::assumptions::{DISK, MEASURED, MEMORY};

/// A rule whose value changes.
#[derive(Clone, Debug)]
pub(super) struct CrossedThreshold {
    pub(super) rule: Rule,
    /// Ordinals of the pods in which it changes.
    pub(super) pods: Vec<u32>,
    /// How long it stays beyond the threshold.
    pub(super) lasts: SignedDuration,
    beyond: bool,
    measured: Option<Timestamp>,
}

impl CrossedThreshold {
    pub(super) fn new(rule: &Rule, pods: Vec<u32>, lasts: SignedDuration) -> Self {
        Self { rule: rule.clone(), pods, lasts, beyond: false, measured: None }
    }

    /// Moves the value beyond the threshold, or back, and says so.
    pub(super) fn cross(&mut self, back: bool, now: Timestamp) -> String {
        (self.beyond, self.measured) = (!back, None);
        let rule = &self.rule;
        match (&rule.when, back) {
            (Condition::Absent { name, .. }, false) => format!("{name}, the metric of rule {}, has no value", rule.name),
            (Condition::Absent { name, .. }, true) => format!("{name}, the metric of rule {}, has a value again", rule.name),
            (_, back) => {
                let shown = self.gauge(None, now).map(|gauge| format!("{:.1}", gauge.value)).unwrap_or_default();
                let which = if back { "within its threshold again" } else { "beyond its threshold" };
                format!("the value of rule {} changes to {shown}: {which}", rule.name)
            }
        }
    }

    /// Whether another measurement is due. Then it counts as taken.
    pub(super) fn is_due(&mut self, now: Timestamp) -> bool {
        let is_due = self.measured.is_none_or(|at| now.duration_since(at) >= MEASURED);
        if is_due {
            self.measured = Some(now);
        }
        is_due
    }

    /// What is known of a pod after a measurement; `None` for rules by cause.
    pub(super) fn gauge(&self, before: Option<&Gauge>, at: Timestamp) -> Option<Gauge> {
        if matches!(self.rule.when, Condition::Absent { .. }) {
            let since = before.and_then(|before| before.when_since).unwrap_or(at);
            return Some(Gauge::absent(self.beyond.then_some(since), at));
        }
        Gauge::read(before, &self.rule, measured(&self.rule, self.beyond, at)?)
    }
}

/// A measurement beyond the threshold, or within; `None` for rules without a threshold.
fn measured(rule: &Rule, beyond: bool, at: Timestamp) -> Option<Measured> {
    let (when, limit) = match &rule.when {
        Condition::Usage { usage, threshold, .. } => {
            let limit = match usage {
                Usage::Memory => MEMORY,
                Usage::Disk => DISK,
                Usage::Cpu | Usage::Throttling => 1.0,
            };
            (*threshold, Some(limit))
        }
        Condition::Metric { threshold, .. } => {
            let amount = match threshold {
                Threshold::Above(bound) => Threshold::Above(Amount::Absolute(*bound)),
                Threshold::Below(bound) => Threshold::Below(Amount::Absolute(*bound)),
            };
            (amount, None)
        }
        Condition::Absent { .. } | Condition::Cause { .. } => return None,
    };
    let side = match (beyond, &rule.until, when) {
        (true, ..) => when,
        (false, Some(until), _) => until.threshold,
        (false, None, Threshold::Above(bound)) => Threshold::Below(bound),
        (false, None, Threshold::Below(bound)) => Threshold::Above(bound),
    };
    Some(Measured { value: past(side, limit.unwrap_or(1.0)), limit, at })
}

/// A value beyond a threshold. For a percentage: half way to 100 % or to 0, and from 100 % on, 10 points more. For other values: a
/// tenth off, and at least 1.
fn past(bound: Threshold<Amount>, limit: f64) -> f64 {
    let (amount, above) = match bound {
        Threshold::Above(amount) => (amount, true),
        Threshold::Below(amount) => (amount, false),
    };
    match (amount, above) {
        (Amount::Percent(bound), true) if bound < 100.0 => (bound + 100.0) / 200.0 * limit,
        (Amount::Percent(bound), true) => (bound + 10.0) / 100.0 * limit,
        (Amount::Percent(bound), false) => bound / 200.0 * limit,
        (Amount::Absolute(bound), true) => bound + (bound.abs() / 10.0).max(1.0),
        (Amount::Absolute(bound), false) => bound - (bound.abs() / 10.0).max(1.0),
    }
}
