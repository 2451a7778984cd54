//! Why something cannot be simulated.

use super::assumptions::MAX_REPLICAS;
use super::scenario::Scenario;

/// Why something cannot be simulated.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the message above each variant is its documentation")]
pub enum SimulationError {
    #[error("the StatefulSet cannot be read: {0}")]
    Unreadable(#[from] serde_json::Error),
    #[error("{replicas} replicas are too many for a simulation: at most {MAX_REPLICAS} are possible")]
    TooMany { replicas: u32 },
    #[error("StatefulSet {set} has no pod {pod}: it has {} (for more, use --replicas)", pods(.set, *.first, *.last))]
    NoPod { set: String, pod: String, first: u32, last: u32 },
    #[error("StatefulSet {set} has no pods: set their number with --replicas")]
    Empty { set: String },
    #[error("scenario {scenario} affects the whole StatefulSet: remove --pod")]
    NoPods { scenario: Scenario },
    #[error("scenario {scenario} does not change the number of replicas: remove --to, or set the initial number with --replicas")]
    NotScaled { scenario: Scenario },
    #[error("--to {to} is not {} than the {replicas} replicas of the StatefulSet", if *.more { "greater" } else { "less" })]
    NotThatWay { to: u32, replicas: usize, more: bool },
    #[error("scenario {scenario} happens only once: remove --times and --every")]
    NotRepeated { scenario: Scenario },
    #[error("scenario {scenario} is not about the value of a rule: remove --lasts")]
    NotLasting { scenario: Scenario },
    #[error("policy {policy} has no rule {rule}{}", meant(.nearest.as_ref(), .known))]
    NoRule { policy: String, rule: String, nearest: Option<String>, known: Vec<String> },
    #[error("rule {rule} is triggered by {causes}, not by a value: simulate that failure instead, with --times")]
    RuleByCause { rule: String, causes: String },
    #[error("policy {policy} has no hook or task {hook}{}", meant(.nearest.as_ref(), .known))]
    NoHook { policy: String, hook: String, nearest: Option<String>, known: Vec<String> },
    #[error("policy {policy} has no `role`, so no pod has a role")]
    NoRole { policy: String },
    #[error("the StatefulSet does not settle before the scenario starts: {why}. Examine this with --scenario first-start")]
    NoRest { why: String },
}

impl SimulationError {
    /// Whether the request is wrong regardless of the manifests.
    #[must_use]
    pub const fn is_usage(&self) -> bool {
        !matches!(self, Self::Unreadable(_) | Self::NoRest { .. })
    }
}

fn pods(set: &str, first: u32, last: u32) -> String {
    if first == last { format!("only {set}-{first}") } else { format!("{set}-{first} to {set}-{last}") }
}

fn meant(nearest: Option<&String>, known: &[String]) -> String {
    match nearest {
        Some(nearest) => format!(": did you mean {nearest}?"),
        None if known.is_empty() => ": it has none".to_owned(),
        None => format!(": it has {}", known.join(", ")),
    }
}
