//! The part of `guardian disable` that makes Services select their first pod again, after `role.pinned: move`.

use std::collections::BTreeSet;
use std::time::Duration;

use guardian_objects::pinned::{self, Pin, Selector};
use guardian_objects::switching::{Switch, usual_selector};
use guardian_objects::{Pod, Service, StatefulSet, names, sends_to};
use serde_json::Value;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::emptied;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::dry;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;
use crate::plumbing::wait::Wait;

/// How long the first pod may take to have its role after a switchover.
const PROMOTED: Wait = Wait::within(Duration::from_secs(30)).every(Duration::from_millis(500));
/// The hook chooses the successor, and passes over the first pod while that lags.
const SWITCHOVERS: u32 = 2;

/// The merge patch that restores a Service. `None` if the guardian has not moved it.
pub(super) fn moved_back(service: &Service) -> Option<Value> {
    Some(pinned::to_pod(&selector(service), service.annotation(names::PINNED)?))
}

/// The merge patch that ends a switchover during which the Service selects the new primary by name.
pub(super) fn switch_ended(service: &Service) -> Option<Value> {
    Some(Switch::of(&service.annotations())?.end(&service.selector()))
}

fn selector(service: &Service) -> Selector {
    usual_selector(Switch::of(&service.annotations()).as_ref(), service.selector())
}

/// Whether a Service may be pointed at a replica.
#[derive(Clone, Copy)]
pub(crate) enum Consent {
    Given,
    /// The user would have to add this flag.
    Needs(&'static str),
}

/// Runs `switchover` where a restored Service would lead to a replica. If the first pod does not become the primary, that is an
/// error, or a warning with consent.
pub(crate) async fn hand_back(
    cluster: &Cluster,
    namespace: &str,
    services: &[Service],
    dry_run: bool,
    consent: Consent,
) -> Result<(), Failure> {
    for moved in misplaced(cluster, namespace, services).await? {
        let Moved { service, set, pod, role } = &moved;
        // An earlier switchover, for another Service, may have been enough.
        if moved.has_role(cluster, namespace).await? {
            continue;
        }
        say!("Service {service} will select {pod} again, so StatefulSet {set} runs switchover first{}", dry(dry_run));
        if dry_run {
            continue;
        }
        if moved.switch_back(cluster, namespace).await? {
            continue;
        }
        let problem = format!("{pod} does not have the role {role}, so Service {service} would accept no writes");
        if let Consent::Needs(flag) = consent {
            return Err(format!(
                "{problem}. The database stays guarded: check {pod} with `guardian status -n {namespace} {set}`, or add {flag} to go on"
            )
            .into());
        }
        say!("warning: {problem}. Check that {pod} has the newest data, and promote it with the database's own command");
    }
    Ok(())
}

/// The pods for which [`hand_back`] would run `switchover`.
pub(crate) async fn pods_without_their_role(
    cluster: &Cluster,
    namespace: &str,
    services: &[Service],
) -> Result<Vec<String>, Failure> {
    let pods: BTreeSet<String> = misplaced(cluster, namespace, services).await?.into_iter().map(|moved| moved.pod).collect();
    Ok(Vec::from_iter(pods))
}

/// The moved Services whose first pod is not the primary.
async fn misplaced(cluster: &Cluster, namespace: &str, services: &[Service]) -> Result<Vec<Moved>, Failure> {
    let mut all = Vec::new();
    if services.iter().all(|service| moved_back(service).is_none()) {
        return Ok(all);
    }
    let sets = cluster.sets(namespace).await?;
    for moved in services.iter().filter_map(|service| Moved::of(service, &sets)) {
        if !moved.has_role(cluster, namespace).await? {
            all.push(moved);
        }
    }
    Ok(all)
}

/// A Service that selects a role in place of a pod.
struct Moved {
    service: String,
    set: String,
    pod: String,
    role: String,
}

impl Moved {
    fn of(service: &Service, sets: &[StatefulSet]) -> Option<Self> {
        let pin = Pin::parse(service.annotation(names::PINNED)?)?;
        let selector = selector(service);
        let set = sets.iter().find(|set| sends_to(&selector, &set.pod_labels()))?.name();
        Some(Self {
            service: service.name().to_owned(),
            set: set.to_owned(),
            pod: pin.pod(set),
            role: selector.get(names::ROLE)?.clone(),
        })
    }

    /// Whether `switchover` has made the first pod the primary.
    async fn switch_back(&self, cluster: &Cluster, namespace: &str) -> Result<bool, Failure> {
        for _ in 0..SWITCHOVERS {
            let run =
                async { Runner::of(Set::open(cluster, namespace, &self.set).await?).await?.run_quietly("switchover").await };
            if let Err(error) = run.await {
                say!("guardian: {error}");
                break;
            }
            if PROMOTED.is_met(async || self.has_role(cluster, namespace).await).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Asks the pod if it can, because the label is outdated while the controller is down.
    async fn has_role(&self, cluster: &Cluster, namespace: &str) -> Result<bool, Failure> {
        let Some(pod) = cluster.read::<Pod>(namespace, &self.pod).await? else { return Ok(false) };
        let answer = match Runner::of(Set::open(cluster, namespace, &self.set).await?).await {
            Ok(runner) => emptied::is_primary(&runner.set, &runner.policy, &pod).await,
            Err(_) => None,
        };
        Ok(answer.unwrap_or_else(|| pod.label(names::ROLE) == Some(&self.role)))
    }
}
