//! The simulated StatefulSet and the objects around it, according to their manifests.

use std::collections::{BTreeMap, BTreeSet};

use guardian_lifecycle::{Budget, ContainerSpec, Mounts, Resources, Service, Set, budget_name};
use guardian_objects::{self as objects, Container, DisruptionBudget, StatefulSet, names, sends_to, share};
use guardian_policy::{Requirement, Selector};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize as _;
use serde_json::Value;

use super::assumptions::MAX_REPLICAS;
use super::error::SimulationError;
use super::options::Simulation;

/// A StatefulSet as it is admitted, with the Services and PodDisruptionBudgets that select its pods.
#[derive(Clone, Debug)]
pub(super) struct Subject {
    pub(super) set: Set,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    /// Names of its containers, in their order.
    pub(super) containers: Vec<String>,
    /// Limits and requests of each container.
    pub(super) resources: BTreeMap<String, Resources>,
    /// Name of its first volumeClaimTemplate.
    pub(super) claim: Option<String>,
    /// The lowest ordinal that a rollout reaches; `None` if pods are replaced only once they are deleted.
    pub(super) rolls_from: Option<u32>,
    /// The grace period of its pods.
    pub(super) grace: SignedDuration,
    /// The containers that keep a `preStop` of their own, in the place of the policy's.
    pub(super) keep_pre_stop: BTreeSet<String>,
    /// Whether its pods are ready only once `join` or `rejoin` has run.
    pub(super) waits_for_join: bool,
    pub(super) services: Vec<Service>,
    /// Services that the policy names but that were not given.
    pub(super) believed: Vec<String>,
    /// Other PodDisruptionBudgets that select its pods.
    pub(super) budgets: Vec<OtherBudget>,
}

/// A PodDisruptionBudget that is not the guardian's.
#[derive(Clone, Debug)]
pub(super) struct OtherBudget {
    pub(super) name: String,
    part: Vec<Requirement>,
    max_unavailable: Option<Value>,
    min_available: Option<Value>,
    /// Pods of other StatefulSets that it selects.
    elsewhere: usize,
    pub(super) lets_unready_go: bool,
}

impl Subject {
    /// Reads an admitted StatefulSet. `replicas` overrides its own.
    pub(super) fn read(set: &StatefulSet, replicas: Option<u32>, created: Timestamp) -> Result<Self, SimulationError> {
        set.check_types_of_state()?;
        let replicas = few(replicas.unwrap_or(set.replicas()))?;
        let pod = set.pod_spec();
        let containers = pod.containers().iter().map(|container| ContainerSpec::deserialize(container.as_json()));
        let containers: Vec<ContainerSpec> = containers.collect::<Result<_, _>>()?;
        set.check_types_of_settings()?;

        let ordinals = set.first_ordinal()..set.first_ordinal().saturating_add(replicas);
        let partition = set.partition();
        let claims = set.claim_templates();
        let on_delete = set.strategy_type() == "OnDelete";
        let waits = |container: &Container| container.startup_probe().is_some_and(|probe| calls_runner(&probe.command()));
        let keeps = |container: &&Container| container.pre_stop().is_some_and(|handler| !calls_runner(&handler.command()));
        Ok(Self {
            rolls_from: (!on_delete).then_some(ordinals.start.saturating_add(partition)),
            set: Set {
                other_claims: Mounts::default(),
                requests: BTreeMap::new(),
                name: set.name().to_owned(),
                uid: "set".to_owned(),
                created,
                unchanged: true,
                mounts: Mounts::default(),
                ordered: set.is_ordered(),
                has_volumes: !claims.is_empty(),
                claims: Vec::new(),
                service: set.service_name().to_owned(),
                ordinals,
                revision: Some("r1".to_owned()),
                guarded: true,
                in_place: false,
                pre_stop: guardian_admission::guard_status::pre_stop(set),
                on_delete,
                recreates: set.strategy_type() == "Recreate",
                partition: Some(partition), // the webhook adds it where it is missing
                min_ready: seconds(set.min_ready_seconds()),
                ready: 0,
                selector: set.selector().clone(),
                gitops: set.gitops(),
                serves: set.pod_labels().contains_key(names::SERVING),
                hold: set.annotation(names::HOLD).map(|why| if why.is_empty() { "no reason given" } else { why }.to_owned()),
            },
            labels: set.labels(),
            annotations: set.annotations(),
            grace: seconds(pod.grace_period_seconds().unwrap_or(30)), // the default of the API server
            keep_pre_stop: pod.containers().iter().filter(keeps).map(|container| container.name().to_owned()).collect(),
            waits_for_join: pod.containers().iter().any(waits),
            // At their start, the limits are in effect.
            resources: containers.iter().map(|c| (c.name.clone(), c.resources(c.resources.limits))).collect(),
            containers: containers.into_iter().map(|container| container.name).collect(),
            claim: claims.first().map(|template| template.name().to_owned()),
            services: Vec::new(),
            believed: Vec::new(),
            budgets: Vec::new(),
        })
    }

    /// Adds the Services and PodDisruptionBudgets. A Service that the policy names and that is not among them is assumed to exist.
    pub(super) fn among(mut self, simulation: &Simulation<'_>) -> Self {
        let Simulation { services, budgets, policy, others, .. } = *simulation;
        let labels = simulation.set.pod_labels();
        let name = self.set.service.clone();
        self.services = services.iter().filter_map(|service| service_of(service, &labels, &name)).collect();
        let wanted = policy.traffic.iter().flat_map(|traffic| &traffic.services);
        let missing = wanted.filter(|wanted| !services.iter().any(|given| given.name() == wanted.as_str()));
        self.believed = missing.cloned().collect();
        self.services.extend(self.believed.iter().map(|name| made(name, false, false)));
        let ours = budget_name(&self.set.name);
        let budgets = budgets.iter().filter(|budget| budget.name() != ours);
        self.budgets = budgets.filter_map(|budget| OtherBudget::read(budget, &labels, others)).collect();
        self
    }

    pub(super) fn replicas(&self) -> usize {
        self.set.ordinals.len()
    }
}

/// Checks that this many replicas can be simulated.
pub(super) fn few(replicas: u32) -> Result<u32, SimulationError> {
    if replicas > MAX_REPLICAS { Err(SimulationError::TooMany { replicas }) } else { Ok(replicas) }
}

impl OtherBudget {
    fn read(budget: &DisruptionBudget, labels: &BTreeMap<String, String>, others: &[StatefulSet]) -> Option<Self> {
        let selector = Selector::read(budget.selector()?)?;
        let selected = others.iter().filter(|set| selector.matches(&set.pod_labels()));
        let elsewhere = selected.map(|set| set.ordinals().len()).sum();
        let part = selector.about(&names::PER_POD);
        selector.without(&names::PER_POD).matches(labels).then(|| Self {
            part,
            name: budget.name().to_owned(),
            max_unavailable: budget.max_unavailable().cloned(),
            min_available: budget.min_available().cloned(),
            elsewhere,
            lets_unready_go: budget.unhealthy_pod_eviction_policy() == "AlwaysAllow",
        })
    }

    /// The budget as the core observes it.
    pub(super) fn observed(&self) -> Budget {
        Budget {
            name: self.name.clone(),
            uid: self.name.clone(),
            version: "1".to_owned(),
            is_ours: false,
            is_orphan: false,
            max_unavailable: self.max_unavailable.as_ref().and_then(Value::as_u64),
            part: self.part.clone(),
            full_since: None,
        }
    }

    /// How many pods of this StatefulSet must be ready, if it has this many replicas.
    pub(super) fn needs(&self, replicas: usize) -> usize {
        self.needs_of(replicas + self.elsewhere).saturating_sub(self.elsewhere)
    }

    fn needs_of(&self, replicas: usize) -> usize {
        let count = |amount: &Value| usize::try_from(share(amount, replicas as u64)?).ok();
        match (self.max_unavailable.as_ref().and_then(count), self.min_available.as_ref().and_then(count)) {
            (Some(most), _) => replicas.saturating_sub(most),
            (None, Some(least)) => least,
            // Without either field there is no limit.
            (None, None) => 0,
        }
    }
}

fn service_of(service: &objects::Service, labels: &BTreeMap<String, String>, of_the_set: &str) -> Option<Service> {
    let selector = service.selector();
    if !sends_to(&selector, labels) {
        return None;
    }
    let name = service.name();
    let names_pods = service.is_headless() || service.publishes_not_ready_addresses() || name == of_the_set;
    let role = selector.get(names::ROLE).cloned();
    Some(Service { role, ..made(name, selector.contains_key(names::SERVING), names_pods) })
}

fn made(name: &str, asks: bool, names_pods: bool) -> Service {
    let (name, uid, version) = (name.to_owned(), name.to_owned(), "1".to_owned());
    Service { name, uid, version, selects: true, asks, ours: false, names_pods, ..Service::default() }
}

fn calls_runner(command: &[&str]) -> bool {
    command.first() == Some(&names::RUNNER)
}

fn seconds(count: u64) -> SignedDuration {
    SignedDuration::from_secs(count.try_into().unwrap_or(i64::MAX))
}
