//! The objects that are watched, with only the fields that are used, and their conversion to what the core works with.
//!
//! A typed Pod in a cache takes about 51 kB, one of these about 3 kB. None of them is ever written back.
//!
//! | module | what |
//! |---|---|
//! | this one, `pod_spec` | pods |
//! | `pending`, `starting`, `stopping` | what keeps a pod from starting, and pods that wait to be told why they start or stop |
//! | `hook_report` | failures of the hooks that pods run by themselves |
//! | `set`, `claim` | StatefulSets and PersistentVolumeClaims |
//! | `around` | namespaces, nodes, Services and PodDisruptionBudgets |
//! | `slim` | drops what is never read |

#![expect(missing_docs, reason = "the fields mirror those of Kubernetes")]

mod around;
mod claim;
mod hook_report;
mod pending;
mod pod_spec;
mod set;
mod slim;
mod starting;
mod stopping;

pub use around::{Budget, Namespace, Node, Service};
pub use claim::{Claim, StorageClass, claimants};
use guardian_ledger::copied_runners::CopiedRunners;
use guardian_ledger::{Record, Rest, Verdict};
use guardian_lifecycle::capacity::LastWords;
use guardian_lifecycle::{ContainerSpec, Departed, Requirements};
use guardian_objects::names;
use hook_report::HookReport;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod as CorePod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use pod_spec::PodSpec;
use serde::Deserialize;
pub use set::StatefulSet;
use slim::keep;
use starting::InitSpec;
pub use starting::Starting;
pub use stopping::Stopping;

use crate::condition::{self, Condition};
use crate::revision::REVISION;
use crate::set_key::SetKey;

/// A guarded pod.
#[derive(Clone, Debug, Deserialize, kube::Resource)]
#[resource(inherit = "CorePod")]
pub struct Pod {
    pub metadata: ObjectMeta,
    #[serde(default)]
    spec: PodSpec,
    #[serde(default)]
    status: PodStatus,
    /// What keeps it from starting.
    #[serde(skip)]
    pending: Option<Box<guardian_lifecycle::Pending>>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct PodStatus {
    phase: String,
    #[serde(rename = "podIP")]
    pod_ip: Option<String>,
    reason: Option<String>,
    conditions: Vec<Condition>,
    container_statuses: Vec<ContainerStatus>,
    /// Only the guardian's: the agent, which keeps running, or an `init` hook that waits or has failed.
    init_container_statuses: Vec<ContainerStatus>,
    ephemeral_container_statuses: Vec<ContainerStatus>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ContainerStatus {
    name: String,
    #[serde(rename = "containerID", default)]
    container_id: String,
    #[serde(default)]
    restart_count: u32,
    #[serde(default)]
    ready: bool,
    #[serde(default)]
    state: State,
    #[serde(default)]
    last_state: State,
    #[serde(default)]
    resources: Option<Requirements>,
}

#[derive(Clone, Debug, Default, Deserialize)]
struct State {
    /// Only until [`Pod::slim`] has read it.
    waiting: Option<Box<Waiting>>,
    running: Option<Running>,
    terminated: Option<Terminated>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Waiting {
    reason: String,
    message: String,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Running {
    started_at: Option<Timestamp>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Terminated {
    reason: String,
    exit_code: i32,
    signal: Option<i32>,
    started_at: Option<Timestamp>,
    finished_at: Option<Timestamp>,
    #[serde(rename = "containerID")]
    container_id: String,
    /// The hook of the pod's own that has failed in it.
    #[serde(rename = "message", deserialize_with = "hook_report::report")]
    failed: Option<HookReport>,
}

impl Pod {
    /// Drops fields that are never read.
    pub fn slim(&mut self) {
        self.pending = self.status.pending(self.metadata.creation_timestamp.as_ref().map(|time| time.0)).map(Box::new);
        self.status
            .init_container_statuses
            .iter_mut()
            .chain(&mut self.status.container_statuses)
            .for_each(|c| c.state.waiting = None);
        let finalizers = self.metadata.finalizers.take().filter(|finalizers| !finalizers.is_empty());
        keep(
            &mut self.metadata,
            &[REVISION, names::ROLE, names::SERVING, names::AWAITS_UPDATE],
            &[names::SHED, names::COPIED_RUNNERS],
        );
        self.metadata.finalizers = finalizers;
        self.status.conditions.iter_mut().for_each(Condition::slim);
        let has_failed = |status: &ContainerStatus| status.failures().next().is_some();
        self.spec.init_containers.retain(InitSpec::waits);
        let waits = |status: &ContainerStatus| status.name == names::INIT_HOOK && !self.spec.init_containers.is_empty();
        self.status.init_container_statuses.retain(|status| status.name == names::AGENT || waits(status) || has_failed(status));
    }

    /// The StatefulSet that controls it.
    pub fn set(&self) -> Option<SetKey> {
        let owner = self.controller()?;
        (owner.kind == "StatefulSet")
            .then(|| SetKey { namespace: self.metadata.namespace.clone().unwrap_or_default(), name: owner.name.clone() })
    }

    /// The failures of hooks that it has run by itself, as far as its status still contains them.
    pub fn own_failures(&self) -> Vec<Record> {
        let all = self.status.init_container_statuses.iter().chain(&self.status.container_statuses);
        all.flat_map(ContainerStatus::failures).filter_map(|ended| self.own_failure(ended)).collect()
    }

    fn own_failure(&self, ended: &Terminated) -> Option<Record> {
        let HookReport { hook, reason, message } = ended.failed.clone()?;
        let pod_uid = self.metadata.uid.clone()?;
        // The kubelet repeats an `init` that blocks the pod until it succeeds. One record is enough.
        let is_repeated = hook == "init" && ended.exit_code != 0;
        let of = if is_repeated { pod_uid.as_str() } else { ended.container_id.rsplit('/').next()? };
        Some(Record {
            at: ended.finished_at?,
            hook: hook.to_owned(),
            reason,
            verdict: if is_repeated { Verdict::Retrying } else { Verdict::Failed },
            pod: self.metadata.name.clone()?,
            run: Some(format!("{hook}-{of}")),
            pod_uid,
            attempt: None,
            message,
            rest: Rest::new(),
        })
    }

    /// What is remembered about it after it is gone. `None` unless it is gone or on its way out.
    pub fn departing(&self, gone: bool) -> Option<Departed> {
        let disruption = self.disruption();
        let deleted = self.metadata.deletion_timestamp.is_some();
        let ended = matches!(self.status.phase.as_str(), "Succeeded" | "Failed");
        let going = gone || disruption.is_some() || deleted || ended;
        // The garbage collector ends the pods of a lost node, too, and knows nothing of their containers.
        let is_collected = disruption.is_some_and(|condition| condition.reason.as_deref() == Some("DeletionByPodGC"));
        let runs = self.status.container_statuses.iter().any(|status| status.state.running.is_some());
        going.then(|| Departed {
            uid: self.metadata.uid.clone().unwrap_or_default(),
            disruption: disruption.and_then(|c| c.reason.clone()),
            reason: self.status.reason.clone(),
            node_lost: false,
            created: self.metadata.creation_timestamp.as_ref().map(|time| time.0),
            revision: self.revision(),
            ended: ended && !deleted,
            has_stopped: ended && !is_collected && !runs,
        })
    }

    /// Name of the node to which it is bound.
    pub fn node(&self) -> Option<&str> {
        self.spec.node_name.as_deref()
    }

    /// Whether it is ready, and since when.
    pub fn readiness(&self) -> Option<(bool, Option<Timestamp>)> {
        condition::readiness(&self.status.conditions)
    }

    /// Why it is evicted or deleted to make room, if that is the case.
    fn disruption(&self) -> Option<&Condition> {
        condition::is_true(&self.status.conditions, "DisruptionTarget")
    }

    fn label(&self, name: &str) -> Option<String> {
        self.metadata.labels.as_ref()?.get(name).cloned()
    }

    fn revision(&self) -> String {
        self.label(REVISION).unwrap_or_default()
    }

    fn controller(&self) -> Option<&OwnerReference> {
        self.metadata.owner_references.iter().flatten().find(|owner| owner.controller == Some(true))
    }

    fn container(&self, status: &ContainerStatus) -> guardian_lifecycle::Container {
        let spec = self.spec.containers.iter().find(|spec| spec.name == status.name);
        let given = status.resources.as_ref().map(|resources| resources.limits).unwrap_or_default();
        guardian_lifecycle::Container {
            resources: spec.map(|spec| spec.resources(given)).unwrap_or_default(),
            is_probed: spec.is_some_and(ContainerSpec::is_probed),
            ..status.observed()
        }
    }

    /// As the core sees it. `None` if it does not belong to the StatefulSet with this UID.
    pub fn observed(&self, set_uid: &str) -> Option<guardian_lifecycle::Pod> {
        if self.controller()?.uid != set_uid {
            return None;
        }
        let metadata = &self.metadata;
        let deleted = metadata.deletion_timestamp.as_ref().map(|time| time.0);
        let grace = jiff::SignedDuration::from_secs(metadata.deletion_grace_period_seconds.unwrap_or_default());
        let agent = self.status.init_container_statuses.iter().find(|status| status.name == names::AGENT);
        Some(guardian_lifecycle::Pod {
            name: metadata.name.clone()?,
            uid: metadata.uid.clone()?,
            version: metadata.resource_version.clone().unwrap_or_default(),
            created: metadata.creation_timestamp.as_ref()?.0,
            revision: self.revision(),
            subdomain: self.spec.subdomain.clone(),
            ip: self.status.pod_ip.clone(),
            ready: self.readiness().is_some_and(|(ready, _)| ready),
            toggles: None,
            pending: self.pending.as_deref().cloned(),
            deleted,
            stopping_since: deleted.and_then(|deadline| deadline.checked_sub(grace).ok()),
            finalizers: metadata.finalizers.clone().unwrap_or_default(),
            node: None,
            role: self.label(names::ROLE),
            awaits_update: self.label(names::AWAITS_UPDATE).is_some(),
            serving: self.label(names::SERVING).map(|serving| serving == "true"),
            shed: metadata.annotations.as_ref().and_then(|all| shed_request(all.get(names::SHED)?)),
            volumes: self.spec.volumes.clone(),
            first_container: self.spec.containers.first()?.name.clone(),
            containers: self.status.container_statuses.iter().map(|c| (c.name.clone(), self.container(c))).collect(),
            agent: agent.map(|status| status.state.running.is_some()),
            resize: condition::resizing(&self.status.conditions, self.metadata.generation),
            init: self.held_in(),
            is_gated: self.is_gated(),
            is_debugged: self.status.ephemeral_container_statuses.iter().any(ContainerStatus::runs_or_starts),
            last_words: LastWords::Unknown,
            in_place: metadata
                .annotations
                .as_ref()
                .and_then(|all| all.get(names::COPIED_RUNNERS))
                .map(|text| CopiedRunners::parse(text)),
        })
    }
}

/// Parses `UNTIL REASON`. Without a valid time there is no request.
fn shed_request(text: &str) -> Option<guardian_lifecycle::ShedRequest> {
    let (until, why) = text.split_once(' ').unwrap_or((text, ""));
    Some(guardian_lifecycle::ShedRequest { until: until.parse().ok()?, why: why.trim().to_owned() })
}

impl ContainerStatus {
    /// An ephemeral container cannot be removed, so one whose image cannot be pulled must not count.
    fn runs_or_starts(&self) -> bool {
        let is_starting = |waiting: &Waiting| matches!(waiting.reason.as_str(), "ContainerCreating" | "PodInitializing");
        self.state.running.is_some() || self.state.waiting.as_deref().is_some_and(is_starting)
    }

    /// The ends of the container in which a hook of the pod's own has failed.
    fn failures(&self) -> impl Iterator<Item = &Terminated> {
        let ended = [&self.state, &self.last_state].into_iter().filter_map(|state| state.terminated.as_ref());
        ended.filter(|ended| ended.failed.is_some())
    }

    fn observed(&self) -> guardian_lifecycle::Container {
        guardian_lifecycle::Container {
            id: self.container_id.clone(),
            running_since: self.state.running.as_ref().map(|r| r.started_at.unwrap_or(Timestamp::UNIX_EPOCH)),
            restarts: self.restart_count,
            last: self.last_state.terminated.as_ref().map(|t| guardian_lifecycle::Terminated {
                reason: t.reason.clone(),
                exit_code: t.exit_code,
                signal: t.signal,
                began: t.started_at,
                by_probe: false,
                is_unclear: false,
            }),
            resources: guardian_lifecycle::Resources::default(),
            is_probed: false,
        }
    }
}
