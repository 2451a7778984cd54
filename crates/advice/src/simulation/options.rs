//! What is simulated.

use std::time::Duration;

use guardian_objects::{DisruptionBudget, Service, StatefulSet};
use guardian_policy::{Policy, Rule};

use super::scenario::Scenario;
use super::script::Script;

/// For how much longer than the rule demands its value is beyond its threshold by default.
const LASTS: Duration = Duration::from_secs(300);

/// Default time between two failures.
pub const EVERY: Duration = Duration::from_secs(60);

/// Maximum number of failures that are simulated: one for each minute of a simulation.
pub const MAX_TIMES: u32 = 60;

/// A StatefulSet as it is admitted, its policy, and the objects around it.
#[derive(Clone, Copy, Debug)]
pub struct Simulation<'a> {
    /// The StatefulSet, with what the webhook writes into it.
    pub set: &'a StatefulSet,
    /// Its namespace.
    pub namespace: &'a str,
    /// The policy that guards it.
    pub policy: &'a Policy,
    /// Services of its namespace.
    pub services: &'a [Service],
    /// PodDisruptionBudgets of its namespace.
    pub budgets: &'a [DisruptionBudget],
    /// The other StatefulSets of its namespace. All their pods are ready.
    pub others: &'a [StatefulSet],
}

/// What to simulate.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// What happens.
    pub scenario: Scenario,
    /// The pods to which it happens, by name or ordinal. If empty, the scenario selects them.
    pub pods: Vec<String>,
    /// Initial replicas, instead of the StatefulSet's own.
    pub replicas: Option<u32>,
    /// Replicas after scaling; `None` for one more, or one less.
    pub to: Option<u32>,
    /// Roles, and the ordinals that hold them.
    pub roles: Vec<(String, Vec<u32>)>,
    /// What the `position` hook prints, by pod; the others print the same.
    pub positions: Vec<(String, String)>,
    /// How hooks end.
    pub script: Script,
    /// How often a pod fails; `None` for once.
    pub times: Option<u32>,
    /// Time between two failures; `None` for [`EVERY`].
    pub every: Option<Duration>,
    /// How long the value of a rule is beyond its threshold; `None` for five minutes longer than the rule demands.
    pub lasts: Option<Duration>,
}

impl Options {
    /// This scenario, without anything further.
    #[must_use]
    pub fn new(scenario: Scenario) -> Self {
        Self { scenario, ..Self::default() }
    }

    /// How long the value of this rule is beyond its threshold.
    pub(super) fn lasts(&self, rule: &Rule) -> Duration {
        self.lasts.unwrap_or_else(|| rule.when.during().saturating_add(LASTS))
    }
}

/// When every scenario starts: midnight, so that a time of day in a message is the time since the start.
pub(super) const BEGINS: &str = "2000-01-01T00:00:00Z";
