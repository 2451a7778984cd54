//! What is asked in the pods.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use guardian_hook::protocol;
use guardian_ledger::copied_runners::RunnerPlace;
use guardian_lifecycle::{Mount, metric};
use guardian_policy::{Metric, Monitor, Poll, Probe, Role};

/// A container of a pod.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Container {
    pub(crate) pod_uid: String,
    pub(crate) name: String,
    /// A volume that a rule names. The runner measures one path per request, so each of these is queried separately.
    pub(crate) volume: Option<String>,
}

/// What is queried in a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ContainerQueries {
    /// Name of the pod.
    pub(crate) pod: String,
    /// Whether the container is running. If not, nothing is queried.
    pub(crate) runs: bool,
    /// Where the runner is, if the pod is guarded in place.
    pub(crate) runner: Option<RunnerPlace>,
    /// Environment of every command, except for `GUARDIAN_HOOK`.
    pub(crate) env: BTreeMap<String, String>,
    /// Path of the container's data volume, if it has one.
    pub(crate) disk: Option<String>,
    /// Its PVCs, if this is the container whose use of disk space and memory is reported.
    pub(crate) metered: Option<Vec<Mount>>,
    pub(crate) queries: Vec<Query>,
    /// Address of the pod's agent, if it runs these commands by itself.
    pub(crate) agent: Option<SocketAddr>,
    /// The policy's monitor, if this is the policy's container.
    pub(crate) monitor: Option<Arc<Monitor>>,
    /// The queries that keep their interval after a timeout, because a rule with `absent` waits for their failures.
    pub(crate) steady: Vec<String>,
    /// How long the primary may be silent before a failover begins, if the policy has one.
    pub(crate) fails_over_after: Option<Duration>,
}

impl ContainerQueries {
    /// How long the answer to `role` may take before the pod counts as silent. The previous answer came one interval before the
    /// question, so this time ends when a failover is due. A question to a lost node can take longer than that to fail.
    pub(super) fn role_patience(&self) -> Option<Duration> {
        let role = self.queries.iter().find(|query| query.is_role())?;
        Some(self.fails_over_after?.saturating_sub(role.every()))
    }

    /// Whether the monitor is asked about the query with this name.
    pub(super) fn is_monitored(&self, name: &str) -> bool {
        self.monitor.as_ref().is_some_and(|monitor| monitor.checks.iter().any(|check| check == name))
    }

    /// The monitor as the runner gets it, unless none of its checks runs here.
    pub(super) fn monitor_request(&self) -> Option<Monitor> {
        let monitor = self.monitor.as_deref().filter(|_| self.queries.iter().any(|query| self.is_monitored(&query.name())))?;
        let mut env = self.env.clone();
        env.extend(monitor.env.clone());
        env.insert("GUARDIAN_HOOK".to_owned(), "monitor".to_owned());
        Some(Monitor { env, ..monitor.clone() })
    }
}

/// A single query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    Role(Arc<Role>),
    Writes(Arc<Poll>),
    Identity(Arc<Poll>),
    Inspect(Arc<Poll>),
    Reserve(Arc<Poll>),
    /// Not a query: stops the server of a pod that is being deleted.
    Stop(Arc<Poll>),
    Metric(Arc<Metric>),
    /// The container's resource usage. It comes with every answer, so this is a command that does nothing, for rules that need it when
    /// nothing else is queried.
    Usage(Probe),
    /// A command that does nothing, for the warnings about disk space and memory, which are in no hurry.
    Capacity(Probe),
    /// Not a query: writes the list of members into the pod, with a subcommand of the runner.
    Members(Probe, Arc<str>),
}

/// Interval for the resource usage that rules need.
const USAGE_EVERY: Duration = Duration::from_secs(5);
/// The longest interval at which disk space and memory are measured.
const CAPACITY_EVERY: Duration = Duration::from_secs(60);
/// Interval at which an unchanged list of members is written again, because something in the pod may have changed it. Changes are written at once.
const MEMBERS_EVERY: Duration = Duration::from_secs(5 * 60);

impl Query {
    /// Name of the query in requests, and the command's `GUARDIAN_HOOK`.
    pub(super) fn name(&self) -> String {
        match self {
            Self::Role(_) => "role".to_owned(),
            Self::Writes(_) => "writes".to_owned(),
            Self::Identity(_) => "identity".to_owned(),
            Self::Inspect(_) => "inspect".to_owned(),
            Self::Metric(metric) => format!("metrics.{}", metric.name),
            Self::Reserve(_) => "reserve".to_owned(),
            Self::Stop(_) => "stop".to_owned(),
            Self::Capacity(_) => "capacity".to_owned(),
            Self::Usage(_) => "usage".to_owned(),
            Self::Members(..) => "members".to_owned(),
        }
    }

    pub(crate) fn probe(&self) -> &Probe {
        match self {
            Self::Role(role) => &role.probe,
            Self::Writes(check) | Self::Identity(check) | Self::Inspect(check) | Self::Reserve(check) | Self::Stop(check) => {
                &check.probe
            }
            Self::Metric(metric) => &metric.probe,
            Self::Usage(probe) | Self::Capacity(probe) | Self::Members(probe, _) => probe,
        }
    }

    /// Its interval.
    pub(crate) fn every(&self) -> Duration {
        match self {
            Self::Role(role) => role.every,
            Self::Writes(check) | Self::Identity(check) | Self::Inspect(check) | Self::Reserve(check) | Self::Stop(check) => {
                check.every
            }
            Self::Metric(metric) => metric.every,
            Self::Usage(_) => USAGE_EVERY,
            Self::Capacity(_) => CAPACITY_EVERY,
            Self::Members(..) => MEMBERS_EVERY,
        }
    }

    pub(super) const fn is_role(&self) -> bool {
        matches!(self, Self::Role(_))
    }

    /// Whether it runs less often after a timeout. Outages are measured with the role and the write check, so those never do.
    pub(super) const fn backs_off(&self) -> bool {
        matches!(self, Self::Identity(_) | Self::Inspect(_) | Self::Metric(_))
    }

    pub(super) const fn is_members(&self) -> bool {
        matches!(self, Self::Members(..))
    }

    /// The query as the runner gets it.
    pub(super) fn request(&self, env: &BTreeMap<String, String>) -> protocol::Probe {
        let (name, probe) = (self.name(), self.probe());
        let mut env = env.clone();
        match self {
            Self::Role(role) => env.extend(role.env.clone()),
            Self::Writes(check) | Self::Identity(check) | Self::Inspect(check) | Self::Reserve(check) | Self::Stop(check) => {
                env.extend(check.env.clone());
            }
            Self::Metric(metric) => env.extend(metric.env.clone()),
            Self::Usage(_) | Self::Capacity(_) | Self::Members(..) => {}
        }
        env.insert("GUARDIAN_HOOK".to_owned(), name.clone());
        if let Self::Members(_, content) = self {
            env.insert(protocol::PUT_CONTENT.to_owned(), content.to_string());
        }
        let max_output = if matches!(self, Self::Metric(_)) { metric::MAX_OUTPUT } else { protocol::MAX_ANSWER };
        let timeout_ms = u64::try_from(probe.timeout.as_millis()).unwrap_or(u64::MAX);
        protocol::Probe { name, program: probe.program.clone(), env, timeout_ms, max_output }
    }
}
