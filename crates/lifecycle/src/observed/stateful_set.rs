//! What is known about one StatefulSet at one moment: its state in Kubernetes, and the runs that this process is carrying out.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use guardian_hook::protocol::{Outcome, Refusal, RunResult};
use guardian_ledger::VolumeSnapshot;
use guardian_ledger::announcement::Announcement;
use guardian_ledger::inspected::Inspected;
use guardian_objects::LabelSelector;
use guardian_objects::gitops::{Advice, GitOps};
use guardian_policy::role::RoleReport;
use jiff::{SignedDuration, Timestamp};

use super::around::{Budget, Service};
use super::disk::{Disk, Mount, Mounts};
use super::gauge::Gauge;
use super::group::Group;
use super::identity::IdentityReport;
use super::pod::{Departed, Pod};
use super::writes::WriteReport;
use crate::capacity::Metered;

/// One StatefulSet with its pods and runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Observed {
    /// Namespace of the set.
    pub namespace: String,
    /// The set itself.
    pub set: Set,
    /// Its guarded pods by ordinal, including those that a scale-in is removing. Only pods whose controller is this StatefulSet.
    pub pods: BTreeMap<u32, Pod>,
    /// The last observation of pods that are gone, by ordinal. Lost when the controller restarts.
    pub departed: BTreeMap<u32, Departed>,
    /// The PVCs of its pods by ordinal: the first one of each pod. Empty if the StatefulSet has none.
    pub volumes: BTreeMap<u32, Volume>,
    /// All PVCs of the pods within the current replicas.
    pub disks: Vec<Disk>,
    /// The storage of each bound PVC that a pod mounts, by the pod's ordinal and the name of the volume.
    pub storage: BTreeMap<(u32, String), crate::capacity::Storage>,
    /// What this process has learned about the roles of its pods, by ordinal.
    pub roles: BTreeMap<u32, RoleReport>,
    /// The roles that a pod had and none has now, with the time since when, as far as this process has seen it.
    pub vacant: BTreeMap<String, Timestamp>,
    /// What the policy's write check has found; `None` while no pod is asked anything.
    pub writes: Option<WriteReport>,
    /// What the policy's command `identity` has printed last, by ordinal.
    pub identities: BTreeMap<u32, IdentityReport>,
    /// Its group. It has no others if the policy names none.
    pub group: Group,
    /// What the policy's command `inspect` has printed last, by ordinal.
    pub inspected: BTreeMap<u32, Inspected>,
    /// The checks of each pod that have not succeeded at their last run, by their paths. One that keeps failing has the reason.
    pub failing: BTreeMap<u32, BTreeMap<String, Option<guardian_policy::probe::Failure>>>,
    /// How much disk space and memory its pods use, by ordinal.
    pub metered: BTreeMap<u32, Metered>,
    /// The values that the rules of its policy evaluate, by `RULE/POD UID`.
    pub gauges: BTreeMap<String, Gauge>,
    /// Since when this process has measured these values without interruption.
    pub watched: Timestamp,
    /// Evictions of its pods that wait for a role to be handed over.
    pub hand_overs: Vec<HandOver>,
    /// The request to scale in that the webhook delays until members have left, if there is one.
    pub scale_in: Option<ScaleIn>,
    /// The PodDisruptionBudgets of the namespace that select its pods, and the guardian's own one.
    pub budgets: Vec<Budget>,
    /// The Services of the namespace that select its pods.
    pub services: Vec<Service>,
    /// When its backups are due, if their manifests say so.
    pub announcement: Option<Announcement>,
    /// Ids of the runs that this process is carrying out.
    pub running: BTreeSet<String>,
    /// How runs of this process ended, by id. Kept until the ledger has it.
    pub ends: BTreeMap<String, RunEnd>,
    /// Requests of open episodes that the API server has rejected for good, as far as this process knows: its messages by episode id.
    pub refused: BTreeMap<String, String>,
}

/// An eviction that the webhook delays, as recorded in its Lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandOver {
    /// Name of the Lease.
    pub lease: String,
    /// `metadata.uid` of the Lease.
    pub uid: String,
    /// `metadata.resourceVersion` of the Lease.
    pub version: String,
    /// Name of the pod.
    pub pod: String,
    /// `metadata.uid` of the pod.
    pub pod_uid: String,
    /// When the eviction was first requested.
    pub began: Timestamp,
}

/// A request to scale in that the webhook delays, as recorded in its Lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScaleIn {
    /// Name of the Lease.
    pub lease: String,
    /// `metadata.uid` of the Lease.
    pub uid: String,
    /// `metadata.resourceVersion` of the Lease.
    pub version: String,
    /// The requested number of replicas.
    pub replicas: usize,
    /// How many there were then.
    pub from: Option<usize>,
    /// Whether the StatefulSet has not changed since, although the request changes more than this: the API server has refused it, or not stored it yet.
    pub refused: bool,
    /// When this was requested.
    pub began: Timestamp,
}

impl ScaleIn {
    /// Distinguishes it from other requests.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{}/{}", self.uid, self.replicas)
    }

    /// Whether no replica stays.
    #[must_use]
    pub const fn is_shutdown(&self) -> bool {
        self.replicas == 0
    }
}

/// A StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Set {
    /// `metadata.name`.
    pub name: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// Whether it has not been changed since it was created: `metadata.generation` is 1.
    pub unchanged: bool,
    /// Whether a pod is created only once those before it are ready: `spec.podManagementPolicy` is not `Parallel`.
    pub ordered: bool,
    /// Whether it has `volumeClaimTemplates`.
    pub has_volumes: bool,
    /// Their names.
    pub claims: Vec<String>,
    /// Where the containers mount these volumes.
    pub mounts: Mounts,
    /// Where they mount the PVCs that the pod template names itself.
    pub other_claims: Mounts,
    /// `spec.serviceName`; empty if it has none.
    pub service: String,
    /// The ordinals of its pods: `spec.replicas` of them, from `spec.ordinals.start` on.
    pub ordinals: Range<u32>,
    /// The revision of its template; `None` until Kubernetes has seen the latest change.
    pub revision: Option<String>,
    /// Whether its template has the guardian's part, or it is guarded in place.
    pub guarded: bool,
    /// Whether it is marked as guarded in place.
    pub in_place: bool,
    /// What the `preStop` handlers of its template do.
    pub pre_stop: guardian_recognition::PreStop,
    /// Whether Kubernetes replaces no pod by itself: `spec.updateStrategy.type` is `OnDelete`.
    pub on_delete: bool,
    /// Whether Kubernetes creates no pod while one of an older revision exists: `spec.updateStrategy.type` is `Recreate`.
    pub recreates: bool,
    /// So many pods keep their revision, from the first ordinal on: `spec.updateStrategy.rollingUpdate.partition`. `None` if a rolling update lacks
    /// `rollingUpdate`: then Kubernetes may create a pod from the old template again.
    pub partition: Option<u32>,
    /// How long a pod has to be ready before it counts as available: `spec.minReadySeconds`.
    pub min_ready: SignedDuration,
    /// How many of its pods are ready: `status.readyReplicas`. Those that are older than the guardian are known only by this.
    pub ready: usize,
    /// `spec.selector`.
    pub selector: LabelSelector,
    /// Whether its template has the label `stateful-guardian.io/serving`.
    pub serves: bool,
    /// The reason given by the annotation `stateful-guardian.io/hold` of the set, else of the namespace.
    pub hold: Option<String>,
    /// The values of the annotations with which a person asks for something.
    pub requests: BTreeMap<String, String>,
    /// The GitOps tool that manages it.
    pub gitops: Option<GitOps>,
}

/// A PVC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// `metadata.name`.
    pub claim: String,
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// Whether it was created from a snapshot, another PVC or another source of data: `spec.dataSource` or `spec.dataSourceRef`.
    pub is_copy: bool,
    /// Whether its PersistentVolume existed before the PVC, and may have data.
    pub is_reused: bool,
    /// Whether a command has created it ahead of a copy's StatefulSet, and has seen it empty. Its age then says nothing.
    pub was_seen_empty: bool,
    /// Whether the guardian has marked it: it holds the data of a member of this StatefulSet.
    pub is_member: bool,
}

/// How a run ended, as this process saw it.
#[derive(Clone, Debug, PartialEq)]
pub enum RunEnd {
    /// The runner's answer.
    Outcome(Box<Outcome>),
    /// What has become of snapshots, and of the freeze meanwhile.
    Snapshots(Box<Taken>),
    /// No answer from the runner: the hook may have ended, may still be running, or may never have started. Asking again
    /// with the same id shows which.
    Lost {
        /// When this process first tried to reach the runner, or tried again after there was no connection.
        since: Timestamp,
        /// When it gave up this time.
        at: Timestamp,
        /// How far it got this time.
        loss: Loss,
        /// What went wrong.
        why: String,
    },
}

/// What has become of the volumes of a pod.
#[derive(Clone, Debug, PartialEq)]
pub struct Taken {
    /// The VolumeSnapshots; empty if none was requested.
    pub cuts: Vec<VolumeSnapshot>,
    /// How the freeze ended, or why that is unknown. `None` if the policy has none.
    pub freeze: Option<Result<Outcome, String>>,
}

/// How far a request got that no runner has answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Loss {
    /// The API server denied it: asking again soon does not help.
    Denied,
    /// There was no connection to the container, so no runner was asked.
    NoConnection,
    /// The runner may have received it.
    NoAnswer,
}

impl Set {
    /// The mounts of all PVCs.
    pub fn claim_mounts(&self) -> impl Iterator<Item = &Mount> {
        self.mounts.0.iter().chain(&self.other_claims.0)
    }
}

impl Observed {
    /// How its owner changes the StatefulSet.
    #[must_use]
    pub fn advice(&self) -> Advice<'_> {
        Advice { gitops: self.set.gitops, namespace: &self.namespace, set: &self.set.name }
    }

    /// The name of the pod with this ordinal.
    #[must_use]
    pub fn pod_name(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.set.name)
    }

    /// The DNS name of the pod with this ordinal, without the cluster domain, so that it resolves in every pod of the cluster. Without a
    /// governing Service there is no DNS name, and this is the name of the pod.
    #[must_use]
    pub fn dns_name(&self, ordinal: u32) -> String {
        match self.service_of(Some(ordinal)) {
            "" => self.pod_name(ordinal),
            service => format!("{}.{service}.{}.svc", self.pod_name(ordinal), self.namespace),
        }
    }

    /// The Service under which the pod with this ordinal has its DNS name, or the next pod will have it.
    #[must_use]
    pub fn service_of(&self, ordinal: Option<u32>) -> &str {
        ordinal.and_then(|ordinal| self.pods.get(&ordinal)).map_or(&self.set.service, |pod| &pod.subdomain)
    }

    /// The pods within the current replicas, with their ordinals. During a scale-in there are others for a while.
    pub fn staying(&self) -> impl Iterator<Item = (u32, &Pod)> {
        self.pods.iter().map(|(ordinal, pod)| (*ordinal, pod)).filter(|(ordinal, _)| self.set.ordinals.contains(ordinal))
    }

    /// The ordinal of one of its pods.
    #[must_use]
    pub fn ordinal_of(&self, pod: &Pod) -> Option<u32> {
        self.pods.iter().find(|(_, other)| other.uid == pod.uid).map(|(ordinal, _)| *ordinal)
    }
}

impl RunEnd {
    /// The runner's answer, after it was first asked at `since` and last at `now`.
    #[must_use]
    pub fn answer(outcome: Outcome, since: Timestamp, now: Timestamp) -> Self {
        match &outcome.result {
            RunResult::Refused { why: Refusal::StillRunning } => {
                let why = "the command was still running after its timeout".to_owned();
                Self::Lost { since, at: now, loss: Loss::NoAnswer, why }
            }
            _ => Self::Outcome(Box::new(outcome)),
        }
    }
}
