//! Requests to the API server: evictions and scaling. The guardian's webhook answers with the rules of the core.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_admission::{ClusterFacts, Decision, Review, Settings, StoredObject, Verdict, guard_status};
use guardian_lifecycle::{Budget, HandOver, Pod, ScaleIn};
use guardian_objects::names;
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::assumptions::{ASK_AGAIN, ASK_BUDGET_AGAIN};
use super::line::What;
use super::world::{Id, World};

/// Why a request was denied.
pub(super) struct Denied {
    /// The reason, as a word that does not contain numbers or times.
    word: String,
    pub(super) message: String,
    again: SignedDuration,
}

impl World<'_> {
    /// Requests the eviction of a pod, as a drain does, and repeats the request until it is granted.
    pub(super) fn asks_eviction(&mut self, id: Id, told: &str) {
        let name = self.name(id.ordinal);
        self.transcript.refused.remove(&name);
        if self.pod(&id).is_none_or(|pod| pod.terminating()) {
            return;
        }
        match self.evict(id.ordinal) {
            Ok(warnings) => {
                let warnings: String = warnings.iter().map(|warning| format!("; {warning}")).collect();
                self.tell(What::Cluster, Some(&name), format!("its eviction is allowed{warnings}"));
                self.goes(id.ordinal, Some("EvictionByEvictionAPI"));
            }
            Err(Denied { word, message, again }) => {
                if word != told {
                    self.tell(What::Cluster, Some(&name), format!("its eviction is refused ({word}): {message}"));
                }
                self.transcript.refused.insert(name, (word.clone(), message));
                self.after(again, move |world| world.asks_eviction(id, &word));
            }
        }
    }

    /// The answer of the API server to an eviction, with its warnings: first the webhook's, then that of the PodDisruptionBudgets.
    pub(super) fn evict(&mut self, ordinal: u32) -> Result<Vec<String>, Denied> {
        let Some(pod) = self.observed.pods.get(&ordinal).cloned() else { return Ok(Vec::new()) };
        let role = pod.role.iter().map(|role| (names::ROLE.to_owned(), role.clone()));
        let known = guardian_admission::Pod {
            uid: pod.uid.clone(),
            labels: role.chain([(names::GUARDED.to_owned(), "true".to_owned())]).collect(),
            terminating: pod.terminating(),
            ready: pod.ready,
            set: Some(self.observed.set.name.clone()),
            ..guardian_admission::Pod::default()
        };
        let began = self.observed.hand_overs.iter().find(|lease| lease.pod_uid == pod.uid).map(|lease| lease.began);
        let mut facts = self.facts();
        facts.pods = of(&self.observed.namespace, &pod.name, known);
        let lease = format!("{}{}", names::HAND_OVER_PREFIX, pod.uid);
        facts.waits = BTreeMap::from([(lease, began)]);
        let request = json!({
            "kind": {"group": "policy", "version": "v1", "kind": "Eviction"}, "subResource": "eviction", "operation": "CREATE",
            "resource": {"group": "", "version": "v1", "resource": "pods"}, "name": pod.name,
            "object": {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}},
        });
        let verdict = self.ask(request, &facts);
        if let Some(wait) = verdict.as_ref().and_then(|verdict| verdict.wait.as_ref()) {
            let (lease, uid) = (wait.lease.clone(), self.next_id());
            let (pod, pod_uid, version) = (pod.name.clone(), pod.uid.clone(), "1".to_owned());
            self.observed.hand_overs.push(HandOver { lease, uid, version, pod, pod_uid, began: self.now });
        }
        let warnings = granted(verdict, ASK_AGAIN)?;
        self.budgets_allow(ordinal, &pod).map(|()| warnings)
    }

    /// A pod that two budgets select is never evicted. A pod that is not ready always is, if the budget says so.
    fn budgets_allow(&self, ordinal: u32, pod: &Pod) -> Result<(), Denied> {
        let again = ASK_BUDGET_AGAIN;
        let budgets: Vec<&Budget> = self.observed.budgets.iter().filter(|budget| budget.selects(ordinal, pod)).collect();
        if let [one, other, ..] = budgets[..] {
            let message = format!("the PodDisruptionBudgets {} and {} both select it", one.name, other.name);
            return Err(Denied { word: "TwoBudgets".to_owned(), message, again });
        }
        let Some(budget) = budgets.first() else { return Ok(()) };
        let replicas = self.observed.set.ordinals.len();
        let other = self.subject.budgets.iter().find(|other| other.name == budget.name);
        let most = budget.max_unavailable.and_then(|most| usize::try_from(most).ok()).unwrap_or_default();
        let needed = other.map_or(replicas.saturating_sub(most), |other| other.needs(replicas));
        let ready = self.observed.pods.iter().filter(|(n, pod)| pod.serves() && budget.selects(**n, pod)).count();
        let passes = !pod.ready && (other.is_none_or(|other| other.lets_unready_go) || ready >= needed);
        if passes || ready > needed {
            return Ok(());
        }
        let message = format!("PodDisruptionBudget {} requires {needed} ready pods, and {ready} are ready", budget.name);
        Err(Denied { word: "DisruptionBudget".to_owned(), message, again })
    }

    /// Whether the StatefulSet controller may delete a pod to replace it.
    pub(super) fn may_replace(&self, ordinal: u32) -> bool {
        let request = json!({
            "kind": {"group": "", "version": "v1", "kind": "Pod"}, "operation": "DELETE", "name": self.name(ordinal),
            "resource": {"group": "", "version": "v1", "resource": "pods"},
            "userInfo": {"username": guardian_admission::STATEFUL_SET_CONTROLLER},
            "oldObject": {"metadata": {"labels": {names::GUARDED: "true"}}},
        });
        granted(self.ask(request, &self.facts()), SignedDuration::ZERO).is_ok()
    }

    /// Requests another number of replicas, and sets it unless the webhook denies it.
    pub(super) fn asks_scale(&mut self, to: u32) {
        let start = self.observed.set.ordinals.start;
        let scale = |replicas: usize| json!({"metadata": {"name": self.observed.set.name}, "spec": {"replicas": replicas}});
        let wanted = usize::try_from(to).unwrap_or(usize::MAX);
        let request = json!({
            "kind": {"group": "autoscaling", "version": "v1", "kind": "Scale"}, "subResource": "scale", "operation": "UPDATE",
            "resource": {"group": "apps", "version": "v1", "resource": "statefulsets"}, "name": self.observed.set.name,
            "object": scale(wanted), "oldObject": scale(self.observed.set.ordinals.len()),
        });
        let delayed = self.mutate(request.clone(), &self.facts()).and_then(|verdict| verdict.scale_in?.replicas);
        if let Some(replicas) = delayed.and_then(|replicas| usize::try_from(replicas).ok()) {
            let (lease, uid, version) = (names::SCALE_IN_PREFIX.to_owned(), self.next_id(), "1".to_owned());
            let from = Some(self.observed.set.ordinals.len());
            self.observed.scale_in = Some(ScaleIn { lease, uid, version, replicas, from, refused: false, began: self.now });
            let kept = self.observed.set.ordinals.len();
            let until = if to > 0 { "members have left" } else { "its shutdown hook has succeeded" };
            let told = format!("scaling to {to}: the StatefulSet keeps {kept} replicas until {until}");
            return self.tell(What::Cluster, None, told);
        }
        let verdict = self.ask(request, &self.facts());
        let replicas = if to == 1 { "1 replica".to_owned() } else { format!("{to} replicas") };
        if let Err(Denied { word, message, .. }) = granted(verdict, SignedDuration::ZERO) {
            return self.tell(What::Cluster, None, format!("scaling to {replicas} is denied ({word}): {message}"));
        }
        self.observed.set.ordinals = start..start.saturating_add(to);
        self.observed.set.unchanged = false;
        self.tell(What::Cluster, None, format!("the StatefulSet is scaled to {replicas}"));
    }

    /// The answer of the mutating webhook.
    fn mutate(&self, request: Value, facts: &ClusterFacts) -> Option<Verdict> {
        let body = guard_status::review(&self.observed.namespace, request);
        let settings = Settings { image: String::new() }; // not used for replicas
        Some(guardian_admission::judge(&Review::parse(&body).ok()?, facts, &settings))
    }

    /// The answer of the validating webhook; `None` if it cannot read the request, which is then allowed.
    fn ask(&self, request: Value, facts: &ClusterFacts) -> Option<Verdict> {
        let body = guard_status::review(&self.observed.namespace, request);
        Some(guardian_admission::validate(&Review::parse(&body).ok()?, facts, self.now))
    }

    /// What the webhook knows.
    fn facts(&self) -> ClusterFacts {
        let (namespace, set) = (&self.observed.namespace, &self.observed.set);
        let known = StoredObject {
            labels: self.subject.labels.clone(),
            annotations: self.subject.annotations.clone(),
            replicas: i64::try_from(set.ordinals.len()).ok(),
            first: set.ordinals.start.into(),
            guarded: true,
            ..StoredObject::default()
        };
        ClusterFacts {
            policies: of(namespace, &self.policy.name, Arc::new(self.policy.clone())),
            sets: of(namespace, &set.name, known),
            namespaces: BTreeMap::from([(namespace.clone(), StoredObject::default())]),
            controller: Some(self.now),
            ..ClusterFacts::default()
        }
    }
}

fn of<T>(namespace: &str, name: &str, known: T) -> BTreeMap<String, BTreeMap<String, T>> {
    BTreeMap::from([(namespace.to_owned(), BTreeMap::from([(name.to_owned(), known)]))])
}

/// The warnings, if the request is granted.
fn granted(verdict: Option<Verdict>, again: SignedDuration) -> Result<Vec<String>, Denied> {
    let Some(Verdict { decision, reason, warnings, .. }) = verdict else { return Ok(Vec::new()) };
    match decision {
        Decision::Denied { message, .. } => Err(Denied { word: format!("{reason:?}"), message, again }),
        Decision::Allowed | Decision::Patched => Ok(warnings),
    }
}
