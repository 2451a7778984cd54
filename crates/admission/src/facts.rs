//! What admission knows beside the request.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use guardian_ledger::State;
use guardian_objects::{Object, PodTemplate, StatefulSet, names};
use guardian_policy::{ByNamespace, Labels, Policy};
use jiff::{SignedDuration, Timestamp};

use super::limits::Limits;
use super::verdict::{Question, Reason, Verdict};
use crate::succession::Surroundings;

/// How long the guardian's controller may be silent before requests no longer wait for it: another one takes over within 20 s.
const SILENCE: SignedDuration = SignedDuration::from_secs(60);

/// What is known about the cluster at one moment.
#[derive(Clone, Debug, Default)]
pub struct ClusterFacts {
    /// Policies in force.
    pub policies: ByNamespace,
    /// Whether the API server has just been asked for the policies of the request's namespace.
    pub policies_asked: bool,
    /// Policies that are stored but not approved. If one of the same name is in force, this is a later edit of it.
    pub waiting: ByNamespace,
    /// Names of policies that cannot be read, by namespace: it is unknown which StatefulSets they guard.
    pub unreadable: BTreeMap<String, BTreeSet<String>>,
    /// Whether the user may run commands in pods of the request's namespace; `None` if that was not asked yet.
    pub may_exec: Option<bool>,
    /// Existing PriorityClasses; `None` if the cluster cannot be asked, and then every name is accepted.
    pub priority_classes: Option<BTreeSet<String>>,
    /// StatefulSets that were fetched, by namespace and name.
    pub sets: BTreeMap<String, BTreeMap<String, StoredObject>>,
    /// Namespaces that were fetched.
    pub namespaces: BTreeMap<String, StoredObject>,
    /// Pods that were fetched, by namespace and name.
    pub pods: BTreeMap<String, BTreeMap<String, Pod>>,
    /// LimitRanges and ResourceQuotas, by namespace, as far as they were fetched.
    pub limits: BTreeMap<String, Limits>,
    /// JSON of the template that running pods carry which the StatefulSet of a request takes over; `None` if there are none.
    pub carried: Option<String>,
    /// Start times of the waits of evictions that were looked up, by the name of their Lease; `None` if there is none.
    pub waits: BTreeMap<String, Option<Timestamp>>,
    /// When the guardian's controller last renewed its Lease, if that was looked up.
    pub controller: Option<Timestamp>,
    /// Whether the API server was too slow or too busy to tell about the request's StatefulSet or the guardian's controller.
    pub is_api_overloaded: bool,
    /// What became of the latest attempt of these hand-overs, by the name of their Lease; missing if none has failed.
    pub setbacks: BTreeMap<String, Setback>,
    /// The members of the request's StatefulSet, if they were looked up.
    pub members: Option<Members>,
    /// The StatefulSets in the group of the request's pod with their members, by name, if they were looked up.
    pub group: Option<BTreeMap<String, (StoredObject, Members)>>,
    /// The templates that the request's StatefulSet has had, in the order of their first use, if they were looked up.
    pub revisions: Option<Vec<Revision>>,
    /// The ledger of the request's StatefulSet, if it was looked up. It is empty if there is none that can be read.
    pub ledger: Option<Arc<State>>,
    /// The names of the volume and of the StatefulSet for which the request's PVC is created, if they were looked up.
    pub claimant: Option<(String, String)>,
    /// The ConfigMaps that configure the request's StatefulSet, if they were looked up.
    pub config_maps: Option<Arc<[Object]>>,
    /// What is beside the StatefulSet that the request creates or deletes, if that was looked up.
    pub surroundings: Option<Surroundings>,
    /// The StatefulSets whose ledgers protect the request's namespace, if they were looked up.
    pub protecting: Option<Vec<String>>,
    /// The StatefulSets of the request's namespace whose backups 0.4.0 or an earlier release has scheduled, if they were looked up.
    pub sets_with_old_cron_jobs: Option<BTreeMap<String, StoredObject>>,
}

/// What is known about an object that the request does not contain.
#[derive(Clone, Debug, Default)]
pub struct StoredObject {
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its `metadata.generation`.
    pub generation: Option<i64>,
    /// Its annotations.
    pub annotations: BTreeMap<String, String>,
    /// Whether it is being deleted.
    pub terminating: bool,
    /// `spec.replicas` of a StatefulSet, if set.
    pub replicas: Option<i64>,
    /// `spec.ordinals.start` of a StatefulSet.
    pub first: i64,
    /// `spec.selector` of a StatefulSet, as the API server takes it in a query.
    pub selector: String,
    /// Whether the template of a StatefulSet has the guardian's part, or it is guarded in place.
    pub guarded: bool,
    /// The containers of a StatefulSet as JSON, unless it is guarded. They show which database it runs.
    pub unguarded_containers: Option<String>,
    /// A StatefulSet that was fetched, without its status.
    pub whole: Option<Arc<StatefulSet>>,
}

/// A ControllerRevision of a StatefulSet.
#[derive(Clone, Debug)]
pub struct Revision {
    /// Its name.
    pub name: String,
    /// Its pod template.
    pub template: PodTemplate,
}

/// What is known about a pod.
#[derive(Clone, Debug, Default)]
pub struct Pod {
    /// Distinguishes it from other pods of the same name.
    pub uid: String,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Whether it is being deleted.
    pub terminating: bool,
    /// Whether it is ready, and therefore running.
    pub ready: bool,
    /// Name of the StatefulSet that owns it.
    pub set: Option<String>,
    /// Whether the scheduler finds no node for it.
    pub homeless: bool,
    /// `containerID` of its containers, by name.
    pub containers: BTreeMap<String, String>,
}

/// What is known about the pods of a StatefulSet and what they have been through.
#[derive(Clone, Debug, Default)]
pub struct Members {
    /// Its pods, by ordinal.
    pub pods: BTreeMap<u32, Pod>,
    /// What its ledger says.
    pub ledger: Arc<State>,
}

/// Settings of an installation.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Image of `guardian-init`: the guardian's own, pinned by digest in production.
    pub image: String,
}

/// An attempt to move the role that has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setback {
    /// Whether another attempt follows.
    pub goes_on: bool,
    /// What happened.
    pub why: String,
}

impl Setback {
    /// Reads the annotation of a hand-over's Lease.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (verdict, why) = text.split_once(": ")?;
        Some(Self { goes_on: verdict == guardian_ledger::Verdict::Retrying.as_str(), why: why.to_owned() })
    }
}

impl StoredObject {
    /// The ordinals that the pods of a StatefulSet should have. The API server defaults `replicas` to 1.
    pub(super) fn ordinals(&self) -> Range<i64> {
        self.first..self.first.saturating_add(self.replicas.unwrap_or(1))
    }
}

impl ClusterFacts {
    /// A stored StatefulSet.
    ///
    /// # Errors
    /// The verdict without it, which asks for it.
    pub(super) fn set(&self, namespace: &str, name: &str) -> Result<&StoredObject, Box<Verdict>> {
        let unknown = || Verdict { question: Some(Question::Set(name.to_owned())), ..Verdict::untouched(Reason::UnknownSet) };
        self.sets.get(namespace).and_then(|sets| sets.get(name)).ok_or_else(|| Box::new(unknown()))
    }

    /// The same with the policy that guards it.
    ///
    /// # Errors
    /// Also if it is being deleted, or there is no policy.
    pub(super) fn guarded_set(&self, namespace: &str, name: &str) -> Result<(&StoredObject, &Policy), Box<Verdict>> {
        let set = self.set(namespace, name)?;
        if set.terminating {
            return Err(Box::new(Verdict::untouched(Reason::Terminating)));
        }
        let chosen = self.choose(namespace, name, &set.labels, &set.annotations);
        let (policy, _others) = chosen.ok_or_else(|| Box::new(Verdict::untouched(Reason::NoPolicy)))?;
        Ok((set, policy))
    }

    /// Whether the policy of a stored StatefulSet has this group.
    #[must_use]
    pub fn is_in_group(&self, namespace: &str, name: &str, set: &StoredObject, group: &str) -> bool {
        let chosen = self.choose(namespace, name, &set.labels, &set.annotations).filter(|_| !set.terminating);
        chosen.and_then(|(policy, _)| policy.group.as_ref()).is_some_and(|own| own.name == group)
    }

    /// Whether this namespace is known to be on hold.
    pub(super) fn is_held(&self, namespace: &str) -> bool {
        self.namespaces.get(namespace).is_some_and(|namespace| names::is_held(&namespace.annotations))
    }

    /// Whether the guardian's controller is there to do what a request waits for; `None` if it was not looked up.
    pub(super) fn has_controller(&self, now: Timestamp) -> Option<bool> {
        self.controller.map(|renewed| now.duration_since(renewed).abs() <= SILENCE)
    }

    /// The policy in force that guards the StatefulSet with this name, these labels and annotations, and the names of the others that select it.
    pub(super) fn choose(
        &self,
        namespace: &str,
        set: &str,
        labels: &impl Labels,
        annotations: &impl Labels,
    ) -> Option<(&Policy, Vec<&str>)> {
        choose(&self.policies, namespace, set, labels, annotations)
    }

    /// The same among those that are not approved.
    pub(super) fn choose_waiting(
        &self,
        namespace: &str,
        set: &str,
        labels: &impl Labels,
        annotations: &impl Labels,
    ) -> Option<&Policy> {
        choose(&self.waiting, namespace, set, labels, annotations).map(|(policy, _)| policy)
    }
}

fn choose<'s>(
    policies: &'s ByNamespace,
    namespace: &str,
    set: &str,
    labels: &impl Labels,
    annotations: &impl Labels,
) -> Option<(&'s Policy, Vec<&'s str>)> {
    Policy::choose(policies.get(namespace)?.values().map(Arc::as_ref), set, labels, annotations)
}
