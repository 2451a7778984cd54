//! Turns the role, the write check and the metrics of a policy into queries to the pods.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::run_hook::identity;
use guardian_hook::protocol::MEMBERS;
use guardian_ledger::State;
use guardian_lifecycle::{Observed, Pod, members, stop_begins};
use guardian_objects::names;
use guardian_policy::{Collect, Condition, Policy, Probe, Program, Rule};
use jiff::Timestamp;

use crate::collect::{Container, ContainerQueries, Query, address};

/// The queries for each container of each pod. None if the StatefulSet is on hold. A pod that is being deleted is queried until it is gone.
pub(crate) fn queries(
    observed: &Observed,
    policy: Option<&Policy>,
    ledger: Option<&State>,
    now: Timestamp,
) -> BTreeMap<Container, ContainerQueries> {
    let mut all: BTreeMap<Container, ContainerQueries> = BTreeMap::new();
    let Some(policy) = policy.filter(|_| observed.set.hold.is_none()) else { return all };
    let members = policy.members.then(|| Arc::from(members(observed, policy)));
    let volumes: BTreeSet<&str> = policy.rules.iter().filter_map(Rule::volume).collect();
    // A reserve has to be removed if the policy no longer has one.
    let has_reserve = ledger.is_some_and(|state| state.capacity.has_reserve());
    let removal = || has_reserve.then(|| policy.reserve_removal().map(Arc::new)).flatten();
    let reserve = policy.reserve.clone().or_else(removal).filter(|_| observed.set.claim_mounts().next().is_some());
    for (ordinal, pod) in &observed.pods {
        let main = policy.container.as_ref().unwrap_or(&pod.first_container);
        let mut queries = of_pod(policy, pod, members.as_ref());
        // Only the hook `init` can release the reserve of a server that has crashed.
        if pod.in_place.is_none() {
            queries.extend(reserve.clone().filter(|poll| poll.on.is_none() || poll.on == pod.role).map(Query::Reserve));
        }
        if ledger.and_then(|state| stop_begins(observed, state, *ordinal)).is_some_and(|begins| begins <= now) {
            queries.extend(policy.stop.clone().map(Query::Stop));
        }
        let runner = |words: &[&str]| subcommand(policy, pod, words);
        let capacity = Query::Capacity(runner(&["version"]));
        if !queries.iter().any(|query| query.every() <= capacity.every() && place(policy, pod, query).0 == *main) {
            queries.push(capacity);
        }
        let claims = || observed.set.claim_mounts().filter(|mount| mount.container == *main).cloned().collect();
        let of_volumes = volumes.iter().map(|volume| (Query::Usage(runner(&["version"])), Some(*volume)));
        for (query, volume) in queries.into_iter().map(|query| (query, None)).chain(of_volumes) {
            let (name, runs, agent) = place(policy, pod, &query);
            let disk = observed.set.mounts.find(&name, volume).map(|mount| mount.path.clone());
            let is_main = name == *main;
            let persistent_mounts = (name != names::AGENT).then(|| pod.volumes.variable(&name));
            let container = Container { pod_uid: pod.uid.clone(), name: name.clone(), volume: volume.map(str::to_owned) };
            let wanted = all.entry(container).or_insert_with(|| ContainerQueries {
                pod: pod.name.clone(),
                runs,
                runner: pod.copied_runner(&name).cloned(),
                env: identity(observed, "", &pod.name, Some(*ordinal)).into_iter().chain(persistent_mounts).collect(),
                disk,
                metered: (is_main && volume.is_none()).then(claims),
                queries: Vec::new(),
                agent,
                monitor: policy.monitor.clone().filter(|_| is_main),
                steady: policy.rules.iter().filter_map(absent_metric).collect(),
                fails_over_after: policy.take_over().map(|rules| rules.after),
            });
            wanted.queries.push(query);
        }
    }
    all
}

/// The query whose missing value triggers this rule.
fn absent_metric(rule: &Rule) -> Option<String> {
    if let Condition::Absent { name, .. } = &rule.when { Some(format!("metrics.{name}")) } else { None }
}

/// The container for a query, whether it is running, and the address of the agent if that runs the query. If the pod has an agent that is
/// down, the query waits for it.
fn place(policy: &Policy, pod: &Pod, query: &Query) -> (String, bool, Option<SocketAddr>) {
    let own = policy.container.as_ref().unwrap_or(&pod.first_container);
    let name = query.probe().container.as_ref().unwrap_or(own);
    let runs = pod.containers.get(name).is_some_and(|status| status.running_since.is_some()) && pod.has_runner(name);
    let agent_runs = pod.agent.filter(|_| policy.collect == Collect::Agent && name == own && is_asked_by_agents(query));
    match agent_runs {
        None => (name.clone(), runs, None),
        Some(agent_runs) => {
            let address = pod.ip.as_deref().and_then(address);
            (names::AGENT.to_owned(), runs && agent_runs && address.is_some(), address)
        }
    }
}

/// The queries for this pod: its role, the metrics for all pods or for its role, and the list of members that it gets.
fn of_pod(policy: &Policy, pod: &Pod, members: Option<&Arc<str>>) -> Vec<Query> {
    let role = policy.role.iter().map(|role| Query::Role(Arc::clone(role)));
    let metrics = policy.metrics.iter().filter(|metric| metric.on.is_none() || metric.on == pod.role);
    let writes = policy.writes.iter().filter(|check| check.on.is_none() || check.on == pod.role);
    let writes = writes.map(|check| Query::Writes(Arc::clone(check)));
    // Before it is ready, a pod may have a database that its start script is about to replace with a copy.
    let identity = policy.identity.iter().filter(|poll| pod.ready && (poll.on.is_none() || poll.on == pod.role));
    let identity = identity.map(|poll| Query::Identity(Arc::clone(poll)));
    let inspect = policy.inspect.iter().filter(|poll| poll.on.is_none() || poll.on == pod.role);
    let inspect = inspect.map(|poll| Query::Inspect(Arc::clone(poll)));
    let uses = policy.rules.iter().any(|rule| matches!(rule.when, Condition::Usage { volume: None, .. }));
    let usage = uses.then(|| Query::Usage(subcommand(policy, pod, &["version"])));
    let members = members.map(|content| Query::Members(subcommand(policy, pod, &["put", MEMBERS]), Arc::clone(content)));
    let metrics = metrics.map(|metric| Query::Metric(Arc::clone(metric)));
    role.chain(members).chain(writes).chain(identity).chain(metrics).chain(inspect).chain(usage).collect()
}

/// Whether agents run this query. Not the resource usage, because a sidecar cannot see that of the application, and not the list of members.
const fn is_asked_by_agents(query: &Query) -> bool {
    matches!(query, Query::Role(_) | Query::Writes(_) | Query::Metric(_))
}

/// A subcommand of the runner in the policy's container.
fn subcommand(policy: &Policy, pod: &Pod, words: &[&str]) -> Probe {
    let copied = pod.copied_runner(policy.container.as_ref().unwrap_or(&pod.first_container));
    let runner = copied.map_or_else(|| names::RUNNER.to_owned(), |place| format!("{}/guardian-hook", place.folder));
    let argv = [runner].into_iter().chain(words.iter().map(|word| (*word).to_owned())).collect();
    Probe { program: Program::Command(argv), container: None, timeout: Duration::from_secs(5) }
}
