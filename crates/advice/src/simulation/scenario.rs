//! The scenarios of simulations.

use std::fmt;
use std::str::FromStr;

use guardian_policy::nearest;

/// What happens in a simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Scenario {
    /// The StatefulSet is created, on new volumes.
    FirstStart,
    /// The application of a pod ends with an error.
    #[default]
    Crash,
    /// The kernel kills it at its memory limit.
    Oom,
    /// The kubelet kills it because its liveness probe fails.
    Liveness,
    /// A pod is deleted.
    Delete,
    /// A pod and its volumes are deleted.
    VolumeLost,
    /// A pod is evicted, as by a drain of its node.
    Drain,
    /// The node of a pod disappears for good.
    NodeLost,
    /// The node of the primary loses power, and comes back.
    Failover,
    /// The nodes of several pods lose power, and come back.
    ZoneOutage,
    /// The nodes of all pods lose power, and come back.
    TotalOutage,
    /// The StatefulSet is scaled out.
    ScaleOut,
    /// The StatefulSet is scaled in.
    ScaleIn,
    /// The StatefulSet is scaled to zero.
    Shutdown,
    /// The StatefulSet is scaled to zero and back.
    ScaleToZero,
    /// The pod template changes.
    Rollout,
    /// The value of this rule is beyond its threshold for a time.
    Rule(String),
}

/// Prefix of the scenario of a rule.
const RULE: &str = "rule:";

/// A word that names no scenario.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no scenario {word:?}{}", .nearest.as_ref().map_or_else(|| format!(": use {}", all()), |n| format!(": did you mean {n}?")))]
pub struct NoScenario {
    word: String,
    nearest: Option<String>,
}

impl Scenario {
    /// The scenarios with a fixed name, and what happens in each.
    pub const NAMED: &'static [(&'static str, Self, &'static str)] = &[
        ("first-start", Self::FirstStart, "The StatefulSet is created, on new volumes"),
        ("crash", Self::Crash, "The application exits with an error"),
        ("oom", Self::Oom, "The kernel kills the application at its memory limit"),
        ("liveness", Self::Liveness, "The kubelet kills the container because its liveness probe fails"),
        ("delete", Self::Delete, "Somebody deletes a pod"),
        ("volume-lost", Self::VolumeLost, "A pod is replaced, and its volume is lost"),
        ("drain", Self::Drain, "A pod is evicted, as by `kubectl drain`"),
        ("node-lost", Self::NodeLost, "The node of a pod disappears for good"),
        ("failover", Self::Failover, "The node of the primary is without power for a while"),
        ("zone-outage", Self::ZoneOutage, "The nodes of several pods are without power for a while"),
        ("total-outage", Self::TotalOutage, "The nodes of all pods are without power for a while"),
        ("scale-out", Self::ScaleOut, "The StatefulSet is scaled out"),
        ("scale-in", Self::ScaleIn, "The StatefulSet is scaled in"),
        ("shutdown", Self::Shutdown, "The StatefulSet is scaled to zero"),
        ("scale-to-zero", Self::ScaleToZero, "The StatefulSet is scaled to zero, and back after ten minutes"),
        ("rollout", Self::Rollout, "The template changes, as by `kubectl rollout restart`"),
    ];

    /// Whether it happens to particular pods.
    #[must_use]
    pub const fn is_about_pods(&self) -> bool {
        !matches!(
            self,
            Self::FirstStart
                | Self::TotalOutage
                | Self::ScaleOut
                | Self::ScaleIn
                | Self::Shutdown
                | Self::ScaleToZero
                | Self::Rollout
        )
    }

    /// Whether it can happen several times.
    #[must_use]
    pub const fn repeats(&self) -> bool {
        matches!(self, Self::Crash | Self::Oom | Self::Liveness)
    }

    /// Whether it changes the number of replicas.
    #[must_use]
    pub const fn scales(&self) -> bool {
        matches!(self, Self::ScaleOut | Self::ScaleIn)
    }
}

impl FromStr for Scenario {
    type Err = NoScenario;

    fn from_str(word: &str) -> Result<Self, NoScenario> {
        if let Some(rule) = word.strip_prefix(RULE).filter(|rule| !rule.is_empty()) {
            return Ok(Self::Rule(rule.to_owned()));
        }
        let mut named = Self::NAMED.iter();
        let found = named.find(|(name, ..)| *name == word).map(|(_, scenario, _)| scenario.clone());
        let names = || Self::NAMED.iter().map(|(name, ..)| *name);
        found.ok_or_else(|| NoScenario { word: word.to_owned(), nearest: nearest(word, names()) })
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Rule(rule) = self {
            return write!(f, "{RULE}{rule}");
        }
        let name = Self::NAMED.iter().find(|(_, scenario, _)| scenario == self).map_or("", |(name, ..)| name);
        f.pad(name)
    }
}

fn all() -> String {
    let names: Vec<&str> = Scenario::NAMED.iter().map(|(name, ..)| *name).collect();
    format!("{} and {RULE}NAME", names.join(", "))
}
