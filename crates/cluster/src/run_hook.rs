//! Turns a claimed attempt into a request to the runner.

use std::collections::BTreeMap;

use guardian_hook::protocol::{PROTOCOL, Request};
use guardian_ledger::{Episode, Run, State};
use guardian_lifecycle::{Cluster, Data, Observed, Pod, facts, is_new, joins, last_primary, primary, snapshot};
use guardian_policy::{Hook, Policy, Program};

use crate::runner::{HeldFor, Order, Snapshots};

/// The request for a run that is open in the ledger. `None` if the policy no longer has its hook.
pub fn order(observed: &Observed, policy: Option<&Policy>, state: &State, run_id: &str) -> Option<Order> {
    let run = state.runs.get(run_id)?;
    let episode = state.episodes.get(&run.episode)?;
    // Without its failover, `fence` would not be told which pod is lost.
    if episode.is_failover() && state.outage.failover.is_none() {
        return None;
    }
    if episode.is_by_hand() {
        // The program that has requested this command starts it, never the controller, which only asks for the outcome. A runner that is still
        // executing it says so at once, and is asked again later.
        let mut question = addressed(observed, run, run_id, Program::Command(Vec::new()), BTreeMap::new());
        question.request.timeout_ms = 1;
        return Some(question);
    }
    let policy = policy?;
    let is_snapshot = episode.scenario == snapshot::NAME;
    let hook = if is_snapshot { snapshot::hook(policy) } else { policy.run_by_controller(&run.hook)?.clone() };
    let mut order = prepared(observed, policy, state, run_id, &hook)?;
    if is_snapshot || run.hook == "freeze" {
        let held = policy.hooks.freeze.as_ref().and_then(|freeze| freeze.hold.as_ref());
        let thaw = policy.hooks.thaw.as_ref().filter(|_| held.is_none());
        order.request.undo = thaw.map(|thaw| thaw.program.clone());
        order.request.undo_timeout_ms = thaw.and_then(|thaw| u64::try_from(thaw.timeout.as_millis()).ok());
        let ready = held.and_then(|held| held.ready.clone());
        order.held_for = Some(if is_snapshot {
            let snapshot = state.snapshot.as_ref()?;
            HeldFor::Snapshots(Box::new(Snapshots {
                set: observed.set.name.clone(),
                name: snapshot.name.clone(),
                series: snapshot.series().map(str::to_owned),
                class: snapshot.class.clone(),
                cuts: snapshot::cuts(observed, snapshot, episode.ordinal?),
                ready,
            }))
        } else {
            HeldFor::Rule { ready }
        });
    }
    Some(order)
}

/// The same for this hook, whether or not the policy has it.
pub fn prepared(observed: &Observed, policy: &Policy, state: &State, run_id: &str, hook: &Hook) -> Option<Order> {
    let run = state.runs.get(run_id)?;
    let episode = state.episodes.get(&run.episode)?;
    let mut env = hook.env.clone();
    env.extend(variables(observed, policy, state, (run_id, run), episode));
    Some(addressed(observed, run, run_id, hook.program.clone(), env))
}

/// The variables of a hook or task that a command runs in a pod without recording it. They are those that the controller would give it.
pub fn unrecorded_variables(
    observed: &Observed,
    policy: &Policy,
    state: &State,
    hook: &str,
    pod: &str,
    container: &str,
) -> BTreeMap<String, String> {
    let ordinal = observed.pods.iter().find(|(_, other)| other.name == pod).map(|(ordinal, _)| *ordinal);
    let episode = Episode { pod: pod.to_owned(), ordinal, reason: "Requested".to_owned(), ..Episode::default() };
    let run = Run { hook: hook.to_owned(), pod: pod.to_owned(), container: container.to_owned(), attempt: 1, ..Run::default() };
    let run_id = format!("direct-{:016x}", fastrand::u64(..));
    variables(observed, policy, state, (&run_id, &run), &episode)
}

fn variables(
    observed: &Observed,
    policy: &Policy,
    state: &State,
    (run_id, run): (&str, &Run),
    episode: &Episode,
) -> BTreeMap<String, String> {
    let me = observed.pods.iter().find(|(_, pod)| pod.uid == run.pod_uid).map(|(ordinal, _)| *ordinal).or(episode.ordinal);
    let label = me.and_then(|n| observed.pods.get(&n)).and_then(|pod| pod.role.clone());
    let failover = state.outage.failover.as_ref().filter(|_| episode.is_failover());
    let about = failover.map(|failover| failover.lost).or(episode.ordinal).and_then(|n| observed.pods.get(&n));
    let ip = about.and_then(|pod| pod.ip.clone());
    let node = about.and_then(|pod| pod.node.as_ref()).map(|node| &node.name);
    let text = |value: Option<&String>| value.cloned().unwrap_or_default();
    let follows = matches!(run.hook.as_str(), "join" | "rejoin");
    let left_out = state.restart.iter().flat_map(|restart| &restart.without).map(|n| format!("{}-{n}", observed.set.name));
    let latest = observed.set.revision.as_ref();
    let outdated = observed.pods.values().filter(|pod| latest.is_some_and(|latest| pod.revision != *latest));
    let of_guardian = [
        ("GUARDIAN_REASON", episode.reason.clone()),
        ("GUARDIAN_RUN_ID", run_id.to_owned()),
        ("GUARDIAN_ATTEMPT", run.attempt.to_string()),
        ("GUARDIAN_ABOUT", failover.map_or_else(|| episode.pod.clone(), |failover| observed.pod_name(failover.lost))),
        ("GUARDIAN_NODE", text(node)),
        ("GUARDIAN_ROLE", text(label.as_ref())),
        ("GUARDIAN_OLD_IP", text(episode.old_ip.as_ref())),
        ("GUARDIAN_NEW_IP", text(ip.as_ref())),
        ("GUARDIAN_OUTDATED", outdated.count().to_string()),
        ("GUARDIAN_VERSION", failover.map(|failover| failover.version.to_string()).unwrap_or_default()),
        ("GUARDIAN_WITHOUT", left_out.collect::<Vec<_>>().join(" ")),
    ];
    let mut env = BTreeMap::from(of_guardian.map(|(name, value)| (name.to_owned(), value)));
    env.extend(surroundings(observed, Some(policy), Some(state), me, follows));
    env.extend(me.and_then(|ordinal| observed.pods.get(&ordinal)).map(|pod| pod.volumes.variable(&run.container)));
    env.extend(identity(observed, &run.hook, &run.pod, me));
    env
}

fn addressed(observed: &Observed, run: &Run, run_id: &str, program: Program, env: BTreeMap<String, String>) -> Order {
    Order {
        namespace: observed.namespace.clone(),
        pod: run.pod.clone(),
        container: run.container.clone(),
        runner: run.runner.clone(),
        request: Request {
            version: PROTOCOL,
            pod_uid: run.pod_uid.clone(),
            run_id: run_id.to_owned(),
            hook: run.hook.clone(),
            program,
            env,
            timeout_ms: run.timeout_ms,
            stream: false,
            raw: false,
            ends_with_client: false,
            receipts: false,
            undo: None,
            undo_timeout_ms: None,
        },
        held_for: None,
    }
}

/// Environment variables that tell every command where it runs.
pub fn identity(observed: &Observed, hook: &str, pod: &str, ordinal: Option<u32>) -> BTreeMap<String, String> {
    let set = &observed.set;
    let told = [
        ("GUARDIAN_HOOK", hook.to_owned()),
        ("GUARDIAN_NAMESPACE", observed.namespace.clone()),
        ("GUARDIAN_SET", set.name.clone()),
        ("GUARDIAN_POD", pod.to_owned()),
        ("GUARDIAN_ORDINAL", ordinal.map(|n| n.to_string()).unwrap_or_default()),
        ("GUARDIAN_SERVICE", observed.service_of(ordinal).to_owned()),
    ];
    told.map(|(name, value)| (name.to_owned(), value)).into()
}

/// Environment variables about the data and the other pods, for commands and for pods that start or stop. `follows`: a replica needs the name of its primary,
/// also when that is away.
pub fn surroundings(
    observed: &Observed,
    policy: Option<&Policy>,
    state: Option<&State>,
    me: Option<u32>,
    follows: bool,
) -> BTreeMap<String, String> {
    let known = me.zip(state).and_then(|(me, state)| facts(observed, policy, state, me));
    let (data, cluster) = known.unwrap_or((Data::Unknown, Cluster::Unknown));
    let primary = policy.and_then(|policy| match state.filter(|_| follows) {
        Some(state) => last_primary(observed, policy, state),
        None => primary(observed, policy),
    });
    let is_ready = |ordinal: u32| observed.pods.get(&ordinal).is_some_and(Pod::serves);
    let is_new = |ordinal: u32| state.is_some_and(|state| is_new(observed, policy, state, ordinal));
    let joins = |ordinal: u32| state.zip(policy).is_some_and(|(state, policy)| joins(observed, policy, state, ordinal));
    // A command may hand its role over to the first one, or copy from it. So those that still copy come last.
    let (whole, others) = (peers(observed, me, |n| is_ready(n) && !joins(n)), peers(observed, me, |n| is_ready(n) && joins(n)));
    let told = [
        ("GUARDIAN_DATA", data.as_str().to_owned()),
        ("GUARDIAN_CLUSTER", cluster.as_str().to_owned()),
        ("GUARDIAN_PRIMARY", primary.map(|n| observed.dns_name(n)).unwrap_or_default()),
        ("GUARDIAN_REPLICAS", observed.set.ordinals.len().to_string()),
        ("GUARDIAN_FIRST_ORDINAL", observed.set.ordinals.start.to_string()),
        ("GUARDIAN_PEERS", peers(observed, me, |_| true)),
        ("GUARDIAN_READY_PEERS", format!("{whole} {others}").trim().to_owned()),
        ("GUARDIAN_NEW_PEERS", peers(observed, me, is_new)),
    ];
    told.map(|(name, value)| (name.to_owned(), value)).into()
}

/// DNS names of the other pods that are `wanted`, by ordinal and separated by spaces.
fn peers(observed: &Observed, me: Option<u32>, wanted: impl Fn(u32) -> bool) -> String {
    let others = observed.set.ordinals.clone().filter(|ordinal| Some(*ordinal) != me && wanted(*ordinal));
    others.map(|ordinal| observed.dns_name(ordinal)).collect::<Vec<_>>().join(" ")
}
