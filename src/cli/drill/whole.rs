//! Looks at the copy, and says why it is not whole.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use guardian_core::kubernetes::{StatefulSet, ordinal};
use guardian_core::ledger::{self, Ledger};
use guardian_core::names;
use guardian_core::policy::Drill;
use k8s_openapi::api::core::v1::{ConfigMap, ContainerStatus, Pod};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::Value;

use super::super::failure::Failure;
use super::super::ledger::parse;
use super::copy::Copy;
use super::sandbox::Sandbox;
use crate::cluster::revision::REVISION;

/// What `list` prints in a member that is not meant to have the numbers.
const HAS_NO_REPLICA: &str = "none";

/// The copy at one moment.
pub(super) struct View {
    /// The StatefulSet as the API server has returned it.
    pub(super) stored: Value,
    pub(super) set: StatefulSet,
    /// Its pods, by ordinal.
    pub(super) pods: BTreeMap<u32, Pod>,
    pub(super) ledger: Option<Ledger>,
}

impl View {
    pub(super) async fn read(sandbox: &Sandbox, copy: &Copy) -> Result<Self, Failure> {
        let Sandbox { cluster, namespace, .. } = sandbox;
        let stored = sandbox.set(copy).await?;
        let pods: Vec<Pod> = cluster.list("pods", namespace, &ListParams::default()).await?;
        let ledger: Option<ConfigMap> = cluster.find(namespace, &ledger::name_for(copy.set())).await?;
        Ok(Self {
            set: StatefulSet::of(&stored),
            stored,
            pods: pods.into_iter().filter_map(|pod| Some((ordinal(copy.set(), &pod.name_any())?, pod))).collect(),
            ledger: ledger.map(|map| parse(copy.set(), map.data.as_ref())).transpose()?,
        })
    }

    /// Whether the guardian acts on the StatefulSet now.
    pub(super) fn is_guarded(&self) -> bool {
        guardian_core::guard_status::record(&self.stored).is_some()
    }

    /// The pods with the primary's role.
    pub(super) fn labelled_primaries(&self, copy: &Copy) -> Vec<u32> {
        let is_primary = |pod: &Pod| pod.labels().get(names::ROLE).is_some_and(|role| copy.is_primary(role));
        self.pods.iter().filter(|(_, pod)| is_primary(pod)).map(|(ordinal, _)| *ordinal).collect()
    }

    /// What Kubernetes or the guardian still has to do.
    pub(super) fn unsettled(&self, copy: &Copy) -> Option<String> {
        let Some(revision) = self.set.present_revision() else {
            return Some("Kubernetes has not seen the change of the StatefulSet".to_owned());
        };
        let surplus = self.pods.keys().filter(|ordinal| !self.set.ordinals.contains(ordinal)).copied();
        let of_pods = surplus.chain(self.set.ordinals.clone()).find_map(|ordinal| {
            let why = match self.pods.get(&ordinal) {
                None => "does not exist",
                Some(pod) if pod.metadata.deletion_timestamp.is_some() || !self.set.ordinals.contains(&ordinal) => {
                    "has not stopped"
                }
                Some(pod) if !has_condition(pod, "Ready", "True") => "is not ready",
                Some(_) => return None,
            };
            Some(format!("{} {why}", names::pod(&self.set.name, ordinal)))
        });
        let outdated = self.pods.values().rfind(|pod| pod.labels().get(REVISION) != Some(revision));
        of_pods
            .or_else(|| self.is_guarded().then(|| self.guardian_at_work(copy)).flatten())
            .or_else(|| outdated.map(|pod| format!("{} is not updated", pod.name_any())))
    }

    fn guardian_at_work(&self, copy: &Copy) -> Option<String> {
        let Some(Ledger { state, .. }) = &self.ledger else { return Some("the controller has not seen the pods".to_owned()) };
        if let Some(episode) = state.episodes.values().next() {
            return Some(format!(
                "{} has not ended{}",
                episode.hook,
                if episode.pod.is_empty() { String::new() } else { format!(" in {}", episode.pod) }
            ));
        }
        if state.outage.failover.is_some() || state.restart.is_some() {
            return Some("a failover or a restart of the whole cluster is in progress".to_owned());
        }
        let of_starts = self.pods.iter().find_map(|(ordinal, pod)| {
            let is_current = |start: &&ledger::Start| container_id(pod, &start.container) == Some(&start.container_id);
            match state.answered.get(ordinal).filter(is_current) {
                None => {
                    let hold = state.holds.first().map(|hold| format!(": {}", hold.why)).unwrap_or_default();
                    Some(format!("the guardian has not finished with the start of {}{hold}", pod.name_any()))
                }
                Some(start) => {
                    start.unfinished.as_ref().map(|due| format!("{} has not succeeded in {}", due.hook, pod.name_any()))
                }
            }
        });
        let role = copy.policy.hooks.switchover.as_ref().and_then(|hook| hook.role());
        let primaries = self.labelled_primaries(copy).len();
        of_starts.or_else(|| role.filter(|_| primaries != 1).map(|role| format!("{primaries} pods have the role {role}")))
    }
}

pub(super) fn has_condition(pod: &Pod, kind: &str, status: &str) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == kind && condition.status == status)
}

pub(super) fn container_status<'p>(pod: &'p Pod, container: &str) -> Option<&'p ContainerStatus> {
    pod.status.as_ref()?.container_statuses.as_ref()?.iter().find(|status| status.name == container)
}

pub(super) fn container_id<'p>(pod: &'p Pod, container: &str) -> Option<&'p String> {
    container_status(pod, container)?.container_id.as_ref()
}

/// Asks the members of the database with the policy's commands.
pub(super) struct Members<'a> {
    pub(super) sandbox: &'a Sandbox,
    pub(super) copy: &'a Copy,
    pub(super) commands: &'a Drill,
}

impl Members<'_> {
    /// Says how the database's own list of members differs from its pods.
    pub(super) async fn miscounted(&self, view: &View) -> Option<String> {
        let (probe, pod) = (self.commands.members.as_ref()?, view.pods.values().next()?.name_any());
        let command = self.copy.variables.command("members", &pod, None);
        match self.sandbox.exec(&pod, &self.copy.container, command, probe.timeout).await {
            Err(error) => Some(format!("drill.members fails in {pod}: {error}")),
            Ok(output) => {
                let members: Vec<&str> = output.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
                let pods = view.pods.len();
                (members.len() != pods).then(|| format!("there are {pods} pods, but the members are: {}", members.join(", ")))
            }
        }
    }

    /// The numbers of each member that is meant to have them, or why it has not listed them.
    pub(super) async fn numbers(&self, view: &View) -> BTreeMap<String, Result<BTreeSet<u64>, String>> {
        let list = async |pod: String| {
            let command = self.copy.variables.command("list", &pod, None);
            let numbers = match self.sandbox.exec(&pod, &self.copy.container, command, self.commands.list.timeout).await {
                Ok(output) if output.trim() == HAS_NO_REPLICA => return None,
                Ok(output) => Ok(output.split_whitespace().flat_map(str::parse).collect()),
                Err(error) => Err(format!("drill.list fails in {pod}: {error}")),
            };
            Some((pod, numbers))
        };
        let pods = view.set.ordinals.clone().map(|ordinal| names::pod(&view.set.name, ordinal));
        join_all(pods.map(list)).await.into_iter().flatten().collect()
    }
}
