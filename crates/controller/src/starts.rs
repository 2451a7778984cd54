//! Tells starting pods what only the controller knows: whose data they have, whether there is a cluster, and who the others are. The `init` of a pod
//! waits for it as long as its policy says (see [`start_wait`](guardian_policy::Hooks::start_wait)).
//!
//! A pod of a cluster with a `position` hook starts only once it is told. While its cluster is up, that is at once; otherwise the core decides whose turn
//! it is. One that must not start during a failover, or without its data, is told that first.
//!
//! It is told when there is nothing left to write, so it agrees with the ledger: at once, or by the next reconciliation, which may have to wait for many
//! others. A pod that cannot be reached is told again until its `init` goes on.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc;
use futures::{StreamExt as _, future, stream};
use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::Starting;
use guardian_cluster::runner::{Exec, ExecError, Queries};
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{Collect, Facts, MAX_ANSWER, Probe};
use guardian_ledger::{ReportedWait, State};
use guardian_lifecycle::{EmptyPrimary, MayStart, Observed, Pod, entry, facts, question, start_reason};
use guardian_objects::names;
use guardian_policy::{Policy, Program, START_WAIT, reason};
use jiff::Timestamp;
use tokio::time::{Instant, timeout};

use super::action;
use super::stops::AT_ONCE;

/// Time limit for telling one pod: what its `init` waits by default. On a busy machine, an exec can take that long.
const TOLD_WITHIN: Duration = START_WAIT;
/// Time limit for the question whether a pod runs.
const PEER_ANSWERS_WITHIN: Duration = Duration::from_secs(10);
/// Pause before other pods are asked again whether they run.
const ASK_PEERS_AGAIN: Duration = Duration::from_secs(5);
/// Pause before a pod that could not be told is told again.
pub(super) const TELL_AGAIN: Duration = Duration::from_secs(1);

/// Pause between the looks at a primary that waits without data. Nothing wakes its StatefulSet when another one of its group takes over.
pub(super) const LOOK_AGAIN: Duration = Duration::from_secs(10);

/// The pods that are told, and those that have been.
pub(super) struct Starts {
    /// By StatefulSet and message.
    deliveries: Mutex<BTreeMap<SetKey, BTreeMap<MessageId, Delivery>>>,
    orders: mpsc::UnboundedSender<Message>,
    hurried: mpsc::UnboundedSender<SetKey>,
}

type MessageId = (String, bool);

/// What has become of a message.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    Underway,
    Arrived,
    /// No other pod has answered. They are asked again after this time.
    Alone(Instant),
}

/// A pod to tell.
pub(super) struct Message {
    set: SetKey,
    /// The run of the init container, and whether the pod is told to wait.
    id: MessageId,
    queries: Queries,
    /// It is told only if one of these pods answers; `None`: in any case.
    peers: Option<Vec<Queries>>,
}

impl Starts {
    /// The receivers are for [`drive`](Self::drive) and [`tell_starting`](super::reconcile::tell_starting).
    pub(super) fn new() -> (Self, mpsc::UnboundedReceiver<Message>, mpsc::UnboundedReceiver<SetKey>) {
        let ((orders, ordered), (hurried, hurries)) = (mpsc::unbounded(), mpsc::unbounded());
        (Self { deliveries: Mutex::default(), orders, hurried }, ordered, hurries)
    }

    /// Has the pods of a StatefulSet told without waiting for its reconciliation.
    pub(super) fn hurry(&self, set: SetKey) {
        // The receiver lives as long as the controller.
        let _ = self.hurried.unbounded_send(set);
    }

    /// Has these pods of a StatefulSet told, unless they have been. Returns whether any is left.
    pub(super) fn tell(
        &self,
        set: &SetKey,
        starting: &[(u32, Starting)],
        (observed, policy, state): (&Observed, Option<&Policy>, &State),
    ) -> bool {
        let mut all = self.deliveries.lock();
        let is_closed = |ordinal| entry(observed, policy, state, ordinal) == MayStart::No;
        let waiting = || starting.iter().filter(|(ordinal, pod)| pod.is_running && !is_closed(*ordinal));
        if waiting().next().is_none() {
            all.remove(set);
            return false;
        }
        let told = all.entry(set.clone()).or_default();
        let id = |ordinal: u32, pod: &Starting| {
            let would_wipe = pod.waits_if_empty.is_some() && EmptyPrimary::of(observed, policy, state, ordinal).is_some();
            (pod.container_id.clone(), would_wipe || entry(observed, policy, state, ordinal) == MayStart::AfterFailover)
        };
        told.retain(|(run, _), _| waiting().any(|(_, pod)| pod.container_id == *run));
        for (ordinal, pod) in waiting() {
            let id = id(*ordinal, pod);
            match told.get(&id) {
                None => {}
                Some(Delivery::Alone(until)) if Instant::now() >= *until => {}
                Some(_) => continue,
            }
            // An event follows as soon as the PVC is there.
            let Some(mut queries) = queries(observed, policy, state, *ordinal, pod) else { continue };
            told.insert(id.clone(), Delivery::Underway);
            let entry = entry(observed, policy, state, *ordinal);
            let peers = (entry == MayStart::AfterPeerAnswers).then(|| peers(observed, &queries));
            if let Some(start) = &mut queries.request.start {
                start.is_closed = id.1;
                if let MayStart::AfterRun(run_id) = entry {
                    start.after = Some(run_id);
                }
            }
            let order = Message { set: set.clone(), id, queries, peers };
            // The receiver lives as long as the controller.
            let _ = self.orders.unbounded_send(order);
        }
        waiting().any(|(ordinal, pod)| told.get(&id(*ordinal, pod)) != Some(&Delivery::Arrived))
    }

    /// Forgets a StatefulSet that is gone.
    pub(super) fn forget(&self, set: &SetKey) {
        self.deliveries.lock().remove(set);
    }

    /// Tells the pods that [`tell`](Self::tell) names.
    pub(super) async fn drive(&self, exec: &Arc<dyn Exec>, orders: mpsc::UnboundedReceiver<Message>) {
        let tell = async |order: Message| {
            let Message { set, id, queries, peers } = order;
            let is_alone = match &peers {
                None => false,
                Some(peers) => {
                    let answers = stream::iter(peers).map(|peer| runs(exec, peer)).buffer_unordered(AT_ONCE);
                    !pin!(answers).any(future::ready).await
                }
            };
            if is_alone {
                if let Some(told) = self.deliveries.lock().get_mut(&set) {
                    told.insert(id, Delivery::Alone(Instant::now() + ASK_PEERS_AGAIN));
                }
                return;
            }
            let error = ask(exec, &queries, TOLD_WITHIN).await.err().map(|error| errors::chain(&error));
            let facts = queries.request.start.as_ref();
            let fact = |name: &str| facts.and_then(|facts| facts.env.get(name)).map(String::as_str);
            tracing::info!(
                namespace = set.namespace,
                set = set.name,
                pod = queries.pod,
                reason = facts.map(|facts| facts.reason.as_str()),
                data = fact("GUARDIAN_DATA"),
                cluster = fact("GUARDIAN_CLUSTER"),
                waits = id.1,
                error,
                "a pod starts"
            );
            if let Some(told) = self.deliveries.lock().get_mut(&set) {
                match error {
                    None => drop(told.insert(id, Delivery::Arrived)),
                    Some(_) => drop(told.remove(&id)),
                }
            }
        };
        orders.for_each_concurrent(AT_ONCE, tell).await;
    }
}

/// Sends a message to a pod, and waits until it is answered.
async fn ask(exec: &Arc<dyn Exec>, queries: &Queries, patience: Duration) -> Result<(), ExecError> {
    timeout(patience, exec.collect(queries, &mut |_| {})).await.unwrap_or(Err(ExecError::Silent(patience)))
}

/// Whether a container runs: its runner answers, or it has none.
async fn runs(exec: &Arc<dyn Exec>, queries: &Queries) -> bool {
    matches!(ask(exec, queries, PEER_ANSWERS_WITHIN).await, Ok(()) | Err(ExecError::NoRunner))
}

/// A question to each pod that runs, which every runner can answer, and to those that are not seen: they may be older than the guardian.
fn peers(observed: &Observed, asking: &Queries) -> Vec<Queries> {
    let probe = Probe {
        name: "version".to_owned(),
        program: Program::Command(vec![names::RUNNER.to_owned(), "version".to_owned()]),
        env: BTreeMap::new(),
        timeout_ms: u64::try_from(PEER_ANSWERS_WITHIN.as_millis()).unwrap_or(u64::MAX),
        max_output: MAX_ANSWER,
    };
    let question = |pod: String, uid: String, container: &str| Queries {
        namespace: observed.namespace.clone(),
        pod,
        container: container.to_owned(),
        runner: None,
        request: Collect::new(uid, vec![probe.clone()]),
    };
    let is_up = |pod: &&Pod| pod.is_up();
    let seen = observed.pods.values().filter(is_up).map(|pod| question(pod.name.clone(), pod.uid.clone(), &pod.first_container));
    // All pods of a StatefulSet have the same containers, unless that has just been changed.
    let container = observed.pods.values().find(|pod| pod.name == asking.pod).map_or("", |pod| pod.first_container.as_str());
    let unseen = observed.set.ordinals.clone().filter(|ordinal| !observed.pods.contains_key(ordinal));
    let unseen = unseen.map(|ordinal| question(format!("{}-{ordinal}", observed.set.name), String::new(), container));
    seen.chain(unseen).collect()
}

/// The message for a pod. `None` if its PVC has not been observed yet.
fn queries(observed: &Observed, policy: Option<&Policy>, state: &State, ordinal: u32, pod: &Starting) -> Option<Queries> {
    facts(observed, policy, state, ordinal)?;
    let reason = start_reason(observed, policy, state, ordinal).map_or(reason::Start::Unknown, |cause| cause.reason);
    let mut env = action::surroundings(observed, policy, Some(state), Some(ordinal), true);
    let before = state.answered.get(&ordinal).and_then(|start| start.ip.clone());
    env.insert("GUARDIAN_OLD_IP".to_owned(), before.unwrap_or_default());
    let start = Facts { reason: reason.to_string(), env, ..Facts::default() };
    Some(Queries {
        namespace: observed.namespace.clone(),
        pod: pod.pod.clone(),
        container: names::INIT_HOOK.to_owned(),
        runner: None,
        request: Collect { start: Some(start), ..Collect::new(pod.uid.clone(), Vec::new()) },
    })
}

/// A hold for each pod whose `init` has failed while it was unknown whose data it had. A person may know.
pub(super) fn holds(
    observed: &Observed,
    policy: Option<&Policy>,
    state: &State,
    starting: &[(u32, Starting)],
) -> Vec<ReportedWait> {
    let failed = starting.iter().filter(|(_, pod)| pod.has_failed);
    let asked = failed.filter_map(|(ordinal, _)| question(observed, policy, state, *ordinal));
    asked.map(|why| ReportedWait { scenario: "init", reason: reason::WaitReason::UnknownHistory, why }).collect()
}

/// The hold of a primary that waits because it has no data, and the time from which that is certain.
pub(super) fn hold_of_empty_primary(
    observed: &Observed,
    policy: Option<&Policy>,
    state: &State,
    starting: &[(u32, Starting)],
) -> Option<(Timestamp, ReportedWait)> {
    starting.iter().find_map(|(ordinal, pod)| {
        let began = pod.waits_if_empty?;
        let primary = EmptyPrimary::of(observed, policy, state, *ordinal)?;
        Some((primary.is_certain_from(began), primary.held))
    })
}
