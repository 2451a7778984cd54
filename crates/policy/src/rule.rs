//! Rules: what is done when a condition holds.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::quantity::Resource;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::reason;

/// Takes actions while a condition holds.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    /// Its name, unique in the policy.
    pub name: String,
    /// The condition that triggers it.
    pub when: Condition,
    /// The condition that ends it; `None`: when `when` no longer holds.
    pub until: Option<Until>,
    /// The actions, in order; never empty.
    pub actions: Vec<Action>,
    /// Tasks that run after it has ended, in order.
    pub undo: Vec<String>,
    /// How many pods it may act on in a period of time.
    pub budget: Option<Budget>,
}

impl Rule {
    /// How far it expands the PVC that it measures, if it does.
    #[must_use]
    pub fn expansion(&self) -> Option<Growth> {
        self.actions.iter().find_map(|action| if let Action::Expand(growth) = action { Some(*growth) } else { None })
    }

    /// The volume that its condition names.
    #[must_use]
    pub fn volume(&self) -> Option<&str> {
        if let Condition::Usage { volume, .. } = &self.when { volume.as_deref() } else { None }
    }
}

/// The condition of a rule.
#[derive(Clone, Debug, PartialEq)]
pub enum Condition {
    /// A container's use of a resource is beyond a threshold.
    Usage {
        /// The resource.
        usage: Usage,
        /// For [`Usage::Disk`], a name in `volumeClaimTemplates`; `None` for the first one that the container mounts.
        volume: Option<String>,
        /// The threshold.
        threshold: Threshold<Amount>,
        /// How long this must hold without interruption.
        during: Duration,
    },
    /// A metric of the policy is beyond a threshold.
    Metric {
        /// Its name.
        name: String,
        /// For a counter: compare its increase per second, averaged over this time; `None`: compare the value.
        rate: Option<Duration>,
        /// The threshold.
        threshold: Threshold<f64>,
        /// How long this must hold without interruption.
        during: Duration,
    },
    /// A metric of the policy has no value although its command runs.
    Absent {
        /// The metric's name.
        name: String,
        /// How long this must hold without interruption.
        during: Duration,
    },
    /// A pod has failed repeatedly.
    Cause {
        /// The reasons that count.
        causes: Vec<reason::Start>,
        /// The number of failures.
        times: u32,
        /// The period in which they are counted.
        within: Duration,
    },
}

/// The memory of every running container, and what is used on every volume with a file system, is more than this.
pub const LEAST_BYTES: f64 = 16_384.0;

impl Condition {
    /// How long it must hold without interruption.
    #[must_use]
    pub const fn during(&self) -> Duration {
        match self {
            Self::Usage { during, .. } | Self::Metric { during, .. } | Self::Absent { during, .. } => *during,
            Self::Cause { .. } => Duration::ZERO,
        }
    }

    /// Whether it holds in every pod, whatever state that is in: then it is no reason to recreate one.
    #[must_use]
    pub fn holds_everywhere(&self) -> bool {
        let Self::Usage { usage: Usage::Memory | Usage::Disk, threshold, .. } = self else { return false };
        matches!(threshold, Threshold::Above(Amount::Absolute(bytes)) if *bytes < LEAST_BYTES)
    }
}

/// The condition that ends a rule with a value. It compares the same value as [`Rule::when`].
#[derive(Clone, Debug, PartialEq)]
pub struct Until {
    /// The threshold, on the other side of the value: an [`Amount`], which is always absolute for a metric.
    pub threshold: Threshold<Amount>,
    /// How long this must hold without interruption.
    pub during: Duration,
}

/// A threshold.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Threshold<T> {
    /// More than this.
    Above(T),
    /// Less than this.
    Below(T),
}

/// An amount.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Amount {
    /// Percentage of the limit: of the container or the volume, or for [`Usage::Throttling`] of the time.
    Percent(f64),
    /// In base units: cores, bytes, or the metric's own.
    Absolute(f64),
}

/// A measure of what a container uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "")]
#[expect(missing_docs, reason = "the schema would describe each value")]
pub enum Usage {
    // In cores.
    Cpu,
    // In bytes, without what the kernel can reclaim.
    Memory,
    // Seconds per second during which its processes were throttled by its CPU limit, summed over the processes.
    Throttling,
    // Used bytes in the file system of its data volume.
    Disk,
}

impl Usage {
    /// Its name in policies.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Cpu => "cpu",
            Self::Memory => "memory",
            Self::Throttling => "throttling",
            Self::Disk => "disk",
        }
    }
}

/// An action of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Take the pod out of its Services.
    Shed,
    /// Run the `rejoin` hook.
    Rejoin,
    /// Evict the pod, so that its StatefulSet recreates it.
    Recreate,
    /// Raise these limits of the policy's container in place; never empty.
    Resize(BTreeMap<Resource, Growth>),
    /// Expand the PVC that the rule measures, in steps, until the rule ends. Policies write this as `resize` too.
    Expand(Growth),
    /// Run the `switchover` hook.
    Switchover,
    /// Run the `freeze` hook.
    Freeze,
    /// Run this task.
    Run(String),
}

/// How far a limit is raised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Growth {
    /// The size of a step.
    pub by: Stride,
    /// The highest limit, in bytes or thousandths of a core.
    pub max: u64,
}

/// The size of a step; never 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stride {
    /// Percentage of the current limit.
    Percent(u32),
    /// In bytes or thousandths of a core.
    Absolute(u64),
}

/// How many pods a rule may act on in a period of time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The number of pods.
    pub pods: u32,
    /// The period.
    pub every: Duration,
}
