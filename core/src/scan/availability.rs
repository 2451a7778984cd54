//! The risks that a database becomes unavailable in a drain, an update or the loss of a node.

use std::collections::BTreeSet;

use serde_json::Value;

use super::inventory::Kind;
use super::risk::{LOW, MEDIUM, Risk, risk};
use super::subject::Subject;
use super::workload::Workload;
use crate::checks::availability::{allows_nothing, selects};
use crate::kubernetes::{StatefulSet, list, name, share, text, texts};
use crate::names;
use crate::policy::{self, Policy};

/// Words of a probe that only asks whether the server answers.
const ANSWERS: [&str; 6] = ["pg_isready", "ping", "select 1", "mysqladmin", "mariadb-admin", "ruok"];
/// Words of a probe that may look at replication.
const REPLICATES: [&str; 12] =
    ["replica", "slave", "lag", "master_link", "wsrep", "secondary", "recovery", "ismaster", "hello", "quorum", "sync", "role"];

pub(super) fn risks(subject: &Subject<'_>) -> impl Iterator<Item = Risk> {
    [on_one_node(subject), budget(subject, subject.is_replicated()), update(subject), priority(subject)].into_iter().flatten()
}

/// Only a pod shows its priority, because a cluster can have a default class.
pub(super) fn priority(subject: &Workload<'_>) -> Option<Risk> {
    let is_ordinary = |pod: &Value| pod.pointer("/spec/priority").and_then(Value::as_i64).is_some_and(|priority| priority <= 0);
    subject.pods(subject.set).into_iter().any(is_ordinary).then(|| {
        let consequence = "A full node can evict it as early as any other pod, because it has no priority.";
        risk("no-priority", LOW, consequence, "Set priorityClassName, or restart it with the newest built-in policy, which does.")
    })
}

fn on_one_node(subject: &Subject<'_>) -> Option<Risk> {
    let pods: Vec<&Value> = subject.members.iter().flat_map(|set| subject.pods(set)).collect();
    let nodes: BTreeSet<&str> = pods.iter().map(|pod| text(pod, "/spec/nodeName")).collect();
    let node = nodes.first().filter(|node| !node.is_empty() && nodes.len() == 1 && pods.len() > 1)?;
    let consequence = format!("The loss of node {node} stops the whole database, because all {} pods run there.", pods.len());
    let remedy = "Spread the pods with a podAntiAffinity or topologySpreadConstraints.";
    (subject.is_replicated() && !subject.found.has_only_replicas()).then(|| risk("all-on-one-node", MEDIUM, consequence, remedy))
}

pub(super) fn budget(subject: &Workload<'_>, is_replicated: bool) -> Option<Risk> {
    let selecting = |budget: &Value, set: &Value| selects(budget, &texts(set, "/spec/template/metadata/labels"));
    let all = subject.around.iter().copied().filter(|budget| Kind::BUDGET.is(budget) && selecting(budget, subject.set));
    // The guardian adjusts its own budget, and removes it beside another one.
    let (ours, theirs): (Vec<&Value>, Vec<&Value>) =
        all.partition(|budget| texts(budget, "/metadata/labels").contains_key(names::BUDGET));
    let remedy = "Let one PodDisruptionBudget with maxUnavailable: 1 select the pods.";
    let budget = match theirs.as_slice() {
        _ if subject.replicas() == 0 => return None,
        [] => {
            return (ours.is_empty() && is_replicated && lacks_budget(subject)).then(|| {
                let consequence = "Drains of several nodes can evict all pods at once, because no PodDisruptionBudget was found.";
                risk("no-budget", LOW, consequence, remedy)
            });
        }
        [only] => *only,
        several => {
            let names: Vec<&str> = several.iter().map(|budget| name(budget)).collect();
            let consequence = format!(
                "A drain of its node never ends, because several PodDisruptionBudgets select the pods: {}.",
                names.join(", ")
            );
            return Some(risk("budget-blocks-drains", MEDIUM, consequence, remedy));
        }
    };
    let workloads = subject.around.iter().filter(|other| ["StatefulSet", "Deployment"].contains(&text(other, "/kind")));
    let pods: u64 = workloads.filter(|set| selecting(budget, set)).map(|set| u64::from(StatefulSet::of(set).replicas())).sum();
    if let Some((field, value)) = allows_nothing(budget, pods) {
        let consequence =
            format!("A drain of its node never ends, because the PodDisruptionBudget {} has {field}: {value}.", name(budget));
        return Some(risk("budget-blocks-drains", MEDIUM, consequence, remedy));
    }
    let field = |field: &str| share(budget.pointer(field)?, pods);
    let allowed = field("/spec/maxUnavailable").or_else(|| Some(pods.saturating_sub(field("/spec/minAvailable")?)))?;
    let (own, most) = (u64::from(subject.replicas()), allowed.min(subject.replicas().into()));
    let consequence = format!(
        "Drains can evict {most} of its {own} pods at once, because the PodDisruptionBudget {} allows that.",
        name(budget)
    );
    (is_replicated && most > 1 && most * 2 >= own).then(|| risk("budget-allows-too-much", MEDIUM, consequence, remedy))
}

fn lacks_budget(subject: &Workload<'_>) -> bool {
    let gets_one = subject.policy().is_some_and(|policy| policy.protect.disruption_budget);
    subject.replicas() > 1 && !gets_one && subject.inventory.has_read(Kind::BUDGET, subject.namespace)
}

fn update(subject: &Subject<'_>) -> Option<Risk> {
    let is_automatic = text(subject.set, "/spec/updateStrategy/type") != "OnDelete";
    let has_gate = !list(subject.set, "/spec/template/spec/readinessGates").is_empty();
    let applies = subject.replicas() > 1 && subject.is_replicated() && subject.stores_data() && is_automatic && !has_gate;
    if !applies || may_have_guarded_updates(subject) {
        return None;
    }
    let containers = list(subject.set, "/spec/template/spec/containers");
    let why = match subject.found.container.get("readinessProbe") {
        // A sidecar can know more than the server's own probe.
        _ if containers.iter().any(|other| other != subject.found.container && is_deep(subject, other)) => return None,
        _ if is_deep(subject, subject.found.container) => return None,
        None => "the server has no readiness probe",
        Some(probe) if probe.get("tcpSocket").is_some() => "its readiness probe only opens a port",
        Some(probe) if has_any(&script_of(subject, probe), &ANSWERS) => {
            "its readiness probe only asks whether the server answers"
        }
        Some(_) => return None,
    };
    let consequence = format!("An update can stop the next pod before the last one has caught up, because {why}.");
    let remedy = format!("Let updates wait for replication: guardian guard {}", subject.arguments());
    Some(risk("update-does-not-wait", MEDIUM, consequence, remedy))
}

/// Whether a probe of this container may look at replication.
fn is_deep(subject: &Subject<'_>, container: &Value) -> bool {
    let mut probes = ["readinessProbe", "startupProbe"].into_iter().filter_map(|probe| container.get(probe));
    probes.any(|probe| has_any(&script_of(subject, probe), &REPLICATES))
}

fn has_any(script: &str, words: &[&str]) -> bool {
    words.iter().any(|word| script.contains(word))
}

/// The command of a probe, and the scripts from ConfigMaps that it names, in small letters.
fn script_of(subject: &Subject<'_>, probe: &Value) -> String {
    let command: Vec<&str> = list(probe, "/exec/command").iter().filter_map(Value::as_str).collect();
    let command = command.join(" ");
    let files = subject.around.iter().filter(|map| Kind::CONFIG_MAP.is(map)).flat_map(|map| texts(map, "/data"));
    let named: Vec<String> = files.filter(|(file, _)| command.contains(file)).map(|(_, script)| script).collect();
    format!("{command}\n{}", named.join("\n")).to_lowercase()
}

/// In a cluster, the policy of a guarded StatefulSet is a ConfigMap. If that cannot be read, nothing is claimed.
fn may_have_guarded_updates(subject: &Subject<'_>) -> bool {
    let waits = |policy: &Policy| policy.update.is_some();
    let stored = || {
        let record = crate::guard_status::record(subject.set)?;
        let map = subject.inventory.find(Kind::CONFIG_MAP, subject.namespace, &record.policy)?;
        policy::parse(name(map), &texts(map, "/data")).ok()
    };
    subject.policy().is_some_and(waits) || subject.is_guarded() && stored().as_ref().is_none_or(waits)
}
