//! Looks at a StatefulSet, and says what Kubernetes or the guardian still has to do for it.

use std::collections::BTreeMap;

use guardian_cluster::revision::REVISION;
use guardian_ledger::Ledger;
use guardian_lifecycle::request::outage::present_bypass;
use guardian_objects::{Pod, StatefulSet, names, ordinal};
use guardian_policy::Policy;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ListParams;

use super::cluster::Cluster;
use super::failure::Failure;
use super::ledger::parse;

/// A StatefulSet at one moment.
pub(crate) struct View {
    /// The StatefulSet as the API server has returned it.
    pub(crate) set: StatefulSet,
    /// Its pods, by ordinal.
    pub(crate) pods: BTreeMap<u32, Pod>,
    pub(crate) ledger: Option<Ledger>,
}

impl View {
    pub(crate) async fn read(cluster: &Cluster, namespace: &str, name: &str) -> Result<Self, Failure> {
        let set = cluster.set(namespace, name).await?;
        let pods: Vec<Pod> = cluster.read_all("pods", namespace, &ListParams::default()).await?;
        let ledger: Option<ConfigMap> = cluster.find(namespace, &guardian_ledger::name_for(name)).await?;
        Ok(Self {
            set,
            pods: pods.into_iter().filter_map(|pod| Some((ordinal(name, pod.name())?, pod))).collect(),
            ledger: ledger.map(|map| parse(name, map.data.as_ref())).transpose()?,
        })
    }

    /// Whether the guardian acts on the StatefulSet now.
    pub(crate) fn is_guarded(&self) -> bool {
        guardian_admission::guard_status::is_guarded(&self.set)
    }

    /// The pods with the primary's role.
    pub(crate) fn labelled_primaries(&self, policy: &Policy) -> Vec<u32> {
        let is_primary = |pod: &Pod| pod.label(names::ROLE).is_some_and(|role| policy.is_primary(role));
        self.pods.iter().filter(|(_, pod)| is_primary(pod)).map(|(ordinal, _)| *ordinal).collect()
    }

    /// What Kubernetes or the guardian still has to do.
    pub(crate) fn unsettled(&self, policy: &Policy) -> Option<String> {
        self.open_work(policy).map(|work| self.with_bypass(policy, work))
    }

    /// Adds to the reason why a command waits or fails that a pod was deleted out of turn, if that is so.
    pub(crate) fn with_bypass(&self, policy: &Policy, why: String) -> String {
        match self.bypass().filter(|_| policy.update.is_some() && self.is_guarded()) {
            Some(bypass) => format!("{why}; {bypass}"),
            None => why,
        }
    }

    /// Says which pod is away because it was deleted out of turn.
    fn bypass(&self) -> Option<String> {
        let revision = self.set.present_revision()?;
        let remaining = self.pods.range(self.set.ordinals()).map(|(_, pod)| pod);
        let outdated = remaining.filter(|pod| pod.label(names::GUARDED).is_some() && pod.label(REVISION) != Some(revision));
        let stopping = outdated.filter(|pod| pod.is_deleted());
        present_bypass(&self.ledger.as_ref()?.state, stopping.map(|pod| (pod.name(), pod.uid())))
    }

    fn open_work(&self, policy: &Policy) -> Option<String> {
        let Some(revision) = self.set.present_revision() else {
            return Some("Kubernetes has not seen the change of the StatefulSet".to_owned());
        };
        let surplus = self.pods.keys().filter(|ordinal| !self.set.ordinals().contains(ordinal)).copied();
        let of_pods = surplus.chain(self.set.ordinals()).find_map(|ordinal| {
            let why = match self.pods.get(&ordinal) {
                None => "does not exist",
                Some(pod) if pod.is_deleted() || !self.set.ordinals().contains(&ordinal) => "has not stopped",
                Some(pod) if !pod.is_ready() => "is not ready",
                Some(_) => return None,
            };
            Some(format!("{} {why}", names::pod(self.set.name(), ordinal)))
        });
        let outdated = self.pods.values().rfind(|pod| pod.label(REVISION) != Some(revision));
        of_pods
            .or_else(|| self.is_guarded().then(|| self.guardian_at_work(policy)).flatten())
            .or_else(|| outdated.map(|pod| format!("{} is not updated", pod.name())))
    }

    /// Why the guardian has not finished with the start of a pod, as a clause about the pod.
    pub(crate) fn start_unfinished(&self, ordinal: u32, pod: &Pod) -> Option<String> {
        let state = self.ledger.as_ref().map(|ledger| &ledger.state);
        if let Some(episode) = state.and_then(|state| state.episodes.values().find(|episode| episode.pod == pod.name())) {
            return Some(format!("has not finished its {}", episode.hook));
        }
        let is_current = |start: &&guardian_ledger::Start| container_id(pod, &start.container) == Some(&start.container_id);
        match state.and_then(|state| state.answered.get(&ordinal)).filter(is_current) {
            None => Some(format!("waits for the guardian's controller{}", self.hold())),
            Some(start) => {
                start.unfinished.as_ref().map(|due| format!("has failed in its {}: `guardian history` says why", due.hook))
            }
        }
    }

    /// What the controller waits for, to be appended to a sentence. It is empty if the controller waits for nothing.
    fn hold(&self) -> String {
        let hold = self.ledger.as_ref().and_then(|ledger| ledger.state.holds.first());
        hold.map(|hold| format!(": {}", hold.why)).unwrap_or_default()
    }

    fn guardian_at_work(&self, policy: &Policy) -> Option<String> {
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
            let is_current = |start: &&guardian_ledger::Start| container_id(pod, &start.container) == Some(&start.container_id);
            match state.answered.get(ordinal).filter(is_current) {
                None => Some(format!("the guardian has not finished with the start of {}{}", pod.name(), self.hold())),
                Some(start) => start.unfinished.as_ref().map(|due| format!("{} has not succeeded in {}", due.hook, pod.name())),
            }
        });
        let role = policy.hooks.switchover.as_ref().and_then(|hook| hook.role());
        let primaries = self.labelled_primaries(policy).len();
        of_starts.or_else(|| role.filter(|_| primaries != 1).map(|role| format!("{primaries} pods have the role {role}")))
    }
}

/// The ID of the present or last run of a container.
pub(crate) fn container_id<'p>(pod: &'p Pod, container: &str) -> Option<&'p str> {
    pod.status_of(container)?.container_id()
}
