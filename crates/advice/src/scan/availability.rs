//! The risks that a database becomes unavailable in a drain, an update or the loss of a node.

use std::collections::BTreeSet;

use guardian_objects::{ConfigMap, Container, DisruptionBudget, Pod, Probe, Service, names, share};
use guardian_policy::Policy;
use guardian_recognition::rules::availability::{allows_nothing, selects};
use guardian_recognition::rules::rule;
use guardian_recognition::{Arrangement, Recognised};

use super::inventory::Kind;
use super::risk::risk_of;
use super::risk::{HIGH, Risk, risk};
use super::subject::Subject;
use super::workload::{Workload, replicas_of};

/// Words of a probe that only asks whether the server answers.
const ANSWERS: [&str; 6] = ["pg_isready", "ping", "select 1", "mysqladmin", "mariadb-admin", "ruok"];
/// Words of a probe that may look at replication.
const REPLICATES: [&str; 13] = [
    "cluster_state",
    "replica",
    "slave",
    "lag",
    "master_link",
    "wsrep",
    "secondary",
    "recovery",
    "ismaster",
    "hello",
    "quorum",
    "sync",
    "role",
];

pub(super) fn risks(subject: &Subject<'_>) -> impl Iterator<Item = Risk> {
    [on_one_node(subject), budget(subject, subject.is_replicated()), update(subject), priority(subject), clients(subject)]
        .into_iter()
        .flatten()
}

/// A Service that sends writers to pods that cannot take their writes.
fn clients(subject: &Subject<'_>) -> Option<Risk> {
    let services: Vec<&Service> = subject.nearby::<Service>().collect();
    let service = Recognised::service_to_all_pods(subject.set, &services)?.name();
    if subject.found.arrangement == Arrangement::FirstPod {
        let consequence = format!("Some writes through the Service {service} fail, because it also leads to the replicas.");
        let remedy =
            format!("Give writers a Service that selects the primary, in a guarded StatefulSet by {}: primary.", names::ROLE);
        return Some(risk(rule::SERVICE_LEADS_TO_REPLICA, consequence, remedy));
    }
    // Hooks may form a cluster that the manifests do not show.
    let may_be_joined = subject.policy().map_or(subject.is_guarded(), |policy| !policy.is_basic());
    let consequence = format!(
        "The Service {service} leads to {} servers with different data, because nothing makes them replicate.",
        subject.replicas()
    );
    let is_divided = subject.found.runs_separate_servers(subject.set) && subject.sees_configuration() && !may_be_joined;
    is_divided.then(|| risk_of(HIGH, rule::SEPARATE_DATABASES, consequence, rule::SEPARATE_DATABASES.remedy))
}

/// Only a pod shows its priority, because a cluster can have a default class.
pub(super) fn priority(subject: &Workload<'_>) -> Option<Risk> {
    let is_ordinary = |pod: &Pod| pod.spec().priority().is_some_and(|priority| priority <= 0);
    subject.pods(subject.set).into_iter().any(is_ordinary).then(|| {
        let consequence = "A full node can evict it as early as any other pod, because it has no priority.";
        risk(rule::NO_PRIORITY, consequence, "Set priorityClassName, or restart it with the newest built-in policy, which does.")
    })
}

fn on_one_node(subject: &Subject<'_>) -> Option<Risk> {
    let pods: Vec<&Pod> = subject.members.iter().flat_map(|set| subject.pods(set)).collect();
    let nodes: BTreeSet<&str> = pods.iter().map(|pod| pod.spec().node_name()).collect();
    let node = nodes.first().filter(|node| !node.is_empty() && nodes.len() == 1 && pods.len() > 1)?;
    let consequence = format!("The loss of node {node} stops the whole database, because all {} pods run there.", pods.len());
    let remedy = "Spread the pods with a podAntiAffinity or topologySpreadConstraints.";
    (subject.is_replicated() && !subject.found.has_only_replicas()).then(|| risk(rule::ALL_ON_ONE_NODE, consequence, remedy))
}

pub(super) fn budget(subject: &Workload<'_>, is_replicated: bool) -> Option<Risk> {
    let labels = subject.pod_labels();
    let all = subject.nearby::<DisruptionBudget>().filter(|budget| selects(budget, &labels));
    // The guardian adjusts its own budget, and removes it beside another one.
    let (ours, theirs): (Vec<_>, Vec<_>) = all.partition(|budget| budget.label(names::BUDGET).is_some());
    let remedy = "Let one PodDisruptionBudget with maxUnavailable: 1 select the pods.";
    let budget = match theirs.as_slice() {
        _ if subject.replicas() == 0 => return None,
        [] => {
            return (ours.is_empty() && is_replicated && lacks_budget(subject)).then(|| {
                let consequence = "Drains of several nodes can evict all pods at once, because no PodDisruptionBudget was found.";
                risk(rule::NO_BUDGET, consequence, remedy)
            });
        }
        [only] => *only,
        several => {
            let names: Vec<&str> = several.iter().map(|budget| budget.name()).collect();
            let consequence = format!(
                "A drain of its node never ends, because several PodDisruptionBudgets select the pods: {}.",
                names.join(", ")
            );
            return Some(risk(rule::BUDGET_BLOCKS_DRAINS, consequence, remedy));
        }
    };
    let workloads = subject.around.iter().filter_map(|other| other.as_set_or_deployment());
    let selected = workloads.filter(|set| selects(budget, &set.pod_labels()));
    let pods: u64 = selected.map(replicas_of).map(u64::from).sum();
    if let Some((field, value)) = allows_nothing(budget, pods) {
        let consequence =
            format!("A drain of its node never ends, because the PodDisruptionBudget {} has {field}: {value}.", budget.name());
        return Some(risk(rule::BUDGET_BLOCKS_DRAINS, consequence, remedy));
    }
    let allowed = match budget.max_unavailable().and_then(|amount| share(amount, pods)) {
        Some(unavailable) => unavailable,
        None => pods.saturating_sub(share(budget.min_available()?, pods)?),
    };
    let own = u64::from(subject.replicas());
    let most = allowed.min(own);
    let consequence = format!(
        "Drains can evict {most} of its {own} pods at once, because the PodDisruptionBudget {} allows that.",
        budget.name()
    );
    (is_replicated && most > 1 && most * 2 >= own).then(|| risk(rule::BUDGET_ALLOWS_TOO_MUCH, consequence, remedy))
}

fn lacks_budget(subject: &Workload<'_>) -> bool {
    let gets_one = subject.policy().is_some_and(|policy| policy.protect.disruption_budget);
    subject.replicas() > 1 && !gets_one && subject.inventory.has_read(Kind::BUDGET, subject.namespace)
}

fn update(subject: &Subject<'_>) -> Option<Risk> {
    let is_automatic = subject.set.strategy_type() != "OnDelete";
    let has_gate = !subject.set.pod_spec().readiness_gates().is_empty();
    let applies = subject.replicas() > 1 && subject.is_replicated() && subject.stores_data() && is_automatic && !has_gate;
    if !applies || may_have_guarded_updates(subject) {
        return None;
    }
    let containers = subject.set.pod_spec().containers();
    let why = match subject.found.container.readiness_probe() {
        // A sidecar can know more than the server's own probe.
        _ if containers.iter().any(|other| other != subject.found.container && is_deep(subject, other)) => return None,
        _ if is_deep(subject, subject.found.container) => return None,
        None => "the server has no readiness probe",
        Some(probe) if probe.tcp_socket().is_some() => "its readiness probe only opens a port",
        Some(probe) if has_any(&script_of(subject, probe), &ANSWERS) => {
            "its readiness probe only asks whether the server answers"
        }
        Some(_) => return None,
    };
    let consequence = format!("An update can stop the next pod before the last one has caught up, because {why}.");
    let remedy = format!("Let updates wait for replication: guardian guard {}", subject.arguments());
    Some(risk(rule::UPDATE_DOES_NOT_WAIT, consequence, remedy))
}

/// Whether a probe of this container may look at replication.
fn is_deep(subject: &Subject<'_>, container: &Container) -> bool {
    let mut probes = [container.readiness_probe(), container.startup_probe()].into_iter().flatten();
    probes.any(|probe| has_any(&script_of(subject, probe), &REPLICATES))
}

fn has_any(script: &str, words: &[&str]) -> bool {
    words.iter().any(|word| script.contains(word))
}

/// The command of a probe, and the scripts from ConfigMaps that it names, in small letters.
fn script_of(subject: &Subject<'_>, probe: &Probe) -> String {
    let command = probe.command().join(" ");
    let files = subject.nearby::<ConfigMap>().flat_map(ConfigMap::data);
    let named: Vec<String> = files.filter(|(file, _)| command.contains(file)).map(|(_, script)| script).collect();
    format!("{command}\n{}", named.join("\n")).to_lowercase()
}

/// In a cluster, the policy of a guarded StatefulSet is a ConfigMap. If that cannot be read, nothing is claimed.
fn may_have_guarded_updates(subject: &Subject<'_>) -> bool {
    let waits = |policy: &Policy| policy.update.is_some();
    let stored = || {
        let name = guardian_admission::guard_status::guarding_policy(subject.set)?;
        let map = subject.inventory.get::<ConfigMap>(subject.namespace, &name)?;
        guardian_policy::parse(map.name(), &map.data()).ok()
    };
    subject.policy().is_some_and(waits) || subject.is_guarded() && stored().as_ref().is_none_or(waits)
}
