//! Pods, probes and hooks that wait for each other.

use guardian_objects::{Container, Probe};
use guardian_policy::When;

use super::objects::{Breach, Guarded, as_shell, in_container};
use super::rule::{
    ORDERED_READY_BOOTSTRAP, ORDERED_READY_MAJORITY, ORDERED_READY_POSITION, ORDERED_READY_PROBE, PROBE_NEEDS_BOOTSTRAP,
    UPDATE_BY_RECREATE,
};

/// What succeeds only in a cluster with a majority: etcd, ZooKeeper, Consul, CockroachDB, Elasticsearch.
const MAJORITY: [&str; 7] = [
    "endpoint health",
    ":2379/health",
    "zkServer.sh status",
    "/v1/status/leader",
    "/health?ready=1",
    "_cluster/health?wait_for_status",
    "_cluster/health?wait_for_nodes",
];
/// What succeeds only once there is a cluster, and the command that creates it.
const CREATED: [(&str, &str); 7] = [
    ("isWritablePrimary", "rs.initiate"),
    (".ismaster", "rs.initiate"),
    (".secondary", "rs.initiate"),
    ("rs.status", "rs.initiate"),
    ("cluster_state:ok", "--cluster create"),
    ("/health?ready=1", "cockroach init"),
    ("vault status", "vault operator init"),
];
/// What makes a probe of MongoDB fail: its shell prints the answer, and succeeds whatever that is.
const JUDGES: [&str; 5] = ["quit", "exit", "throw", "grep", "test "];

/// Finds what would keep the pods from starting in the order that the policy needs.
pub fn check(set: &Guarded<'_>) -> Vec<Breach> {
    let mut findings: Vec<Breach> = probe_needs_bootstrap(set).into_iter().collect();
    let is_guarded = set.policy.and_then(|policy| policy.update.as_ref()).is_some_and(|update| !update.recreate);
    if is_guarded && set.set.strategy_type() == "Recreate" {
        let message = format!("StatefulSet {} has the update strategy Recreate, so no guarded update is possible", set.name);
        findings.push(set.find(UPDATE_BY_RECREATE, &["spec", "updateStrategy"], message));
    }
    if set.is_ordered() && set.replicas() > 1 {
        findings.extend(probes_of_peers(set));
        if let Some(policy) = set.policy.filter(|policy| policy.hooks.position.is_some()) {
            let message = format!("StatefulSet {} is OrderedReady, and policy {} has the hook position", set.name, policy.name);
            findings.push(set.find(ORDERED_READY_POSITION, &["spec"], message));
        }
    }
    let Some(policy) = set.policy.filter(|policy| policy.ready_after.is_some()) else { return findings };
    let name = set.name;
    if set.is_ordered() && set.replicas() > 1 && policy.hooks.bootstrap.is_some() {
        let message = format!(
            "StatefulSet {name} is OrderedReady with {} replicas, and policy {} has both bootstrap and readyAfter",
            set.replicas(),
            policy.name
        );
        findings.push(set.find(ORDERED_READY_BOOTSTRAP, &["spec"], message));
    }
    findings
}

/// Probes that depend on a pod which is created later. The first pod can depend on no other pod; a later one may depend on an earlier one.
fn probes_of_peers(set: &Guarded<'_>) -> Vec<Breach> {
    let mut findings = Vec::new();
    for (at, container) in set.containers() {
        for (probe, text) in probes_before_ready(container) {
            if let Some(peer) = pods(&text, set.name).into_iter().find(|ordinal| *ordinal > 0) {
                let name = set.name;
                let message = format!("the {probe} of StatefulSet {name}, which is OrderedReady, depends on {name}-{peer}");
                findings.push(set.find(ORDERED_READY_PROBE, &in_container(&at, &[probe]), message));
            } else if let Some(what) = MAJORITY.iter().find(|what| text.contains(*what)) {
                let message =
                    format!("the {probe} of StatefulSet {}, which is OrderedReady, asks for a majority: {what}", set.name);
                findings.push(set.find(ORDERED_READY_MAJORITY, &in_container(&at, &[probe]), message));
            }
        }
    }
    findings
}

/// Reports a probe that succeeds only after `bootstrap`, while that waits for it. With `readyAfter`, `bootstrap` does not, and another rule knows the rest.
fn probe_needs_bootstrap(set: &Guarded<'_>) -> Option<Breach> {
    let policy = set.policy.filter(|policy| policy.ready_after.is_none())?;
    let bootstrap = policy.hooks.bootstrap.as_ref()?;
    let waits_for = if bootstrap.when == When::Ready {
        "all pods to be ready"
    } else if set.is_ordered() && set.replicas() > 1 {
        "all pods, which are created one after another when they are ready"
    } else {
        return None;
    };
    let command = as_shell(&bootstrap.program);
    set.containers().find_map(|(at, container)| {
        probes_before_ready(container).find_map(|(probe, asks)| {
            // A probe that looks at the exit status may well accept that there is no cluster yet.
            let fails = !asks.contains("$?") && (!asks.contains("mongo") || JUDGES.iter().any(|judge| asks.contains(judge)));
            if !fails {
                return None;
            }
            let is_asked = |(what, creates): &&(&str, &str)| asks.contains(what) && command.contains(creates);
            let (what, creates) = CREATED.iter().find(is_asked)?;
            let message = format!(
                "bootstrap of policy {} waits for {waits_for}, but the {probe} of StatefulSet {} needs `{creates}` first: {what}",
                policy.name, set.name
            );
            Some(set.find(PROBE_NEEDS_BOOTSTRAP, &in_container(&at, &[probe]), message))
        })
    })
}

/// The probes that must succeed before a pod is ready: the name of each field, and what its probe refers to.
fn probes_before_ready(container: &Container) -> impl Iterator<Item = (&'static str, String)> {
    let probes = [("readinessProbe", container.readiness_probe()), ("startupProbe", container.startup_probe())];
    probes.into_iter().filter_map(|(field, probe)| Some((field, spoken(probe?))))
}

/// What a probe refers to: the words of its command, the host that it calls, and the port with the path.
fn spoken(probe: &Probe) -> String {
    let hosts = [probe.http_host(), probe.tcp_host()].into_iter().filter(|host| !host.is_empty());
    let words = probe.command().into_iter().chain(hosts).collect::<Vec<_>>().join(" ");
    let port = probe.http_port().map(ToString::to_string).unwrap_or_default();
    format!("{words} :{port}{}", probe.http_path())
}

/// The ordinals of the pods of `set` that `text` names.
pub fn pods(text: &str, set: &str) -> Vec<u32> {
    let prefix = format!("{set}-");
    let named = text.match_indices(&prefix).filter_map(|(at, _)| {
        let is_name = |c: char| c.is_ascii_alphanumeric() || c == '-';
        let begins = !text.get(..at)?.ends_with(is_name);
        let rest = text.get(at + prefix.len()..)?;
        let ordinal: String = rest.chars().take_while(char::is_ascii_digit).collect();
        let ends = !rest.get(ordinal.len()..)?.starts_with(is_name);
        ordinal.parse().ok().filter(|_| begins && ends)
    });
    named.collect()
}
