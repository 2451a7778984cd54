//! Tells pods why they are stopped: the controller sees the deletion, finds the reason, and passes it to the runner while the pod's preStop
//! waits for it (see [`stop_wait`](guardian_policy::Hooks::stop_wait)), over a connection that is open for queries, or by an exec. If the
//! StatefulSet is on hold, or a failover stops the pod, the runner is told to skip the hook. Nothing else depends on this: without an answer, the pod continues
//! with the reason `Unknown`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::channel::mpsc;
use guardian_cluster::observed::{StatefulSet, Stopping};
use guardian_cluster::runner::{Exec, Queries};
use guardian_cluster::{call, errors};
use guardian_hook::protocol::{Collect, Facts};
use guardian_ledger::State;
use guardian_lifecycle::Observed;
use guardian_lifecycle::stop::classify;
use guardian_policy::Policy;
use guardian_policy::reason::Stop;
use kube::{Api, Client};
use prometheus::IntCounterVec;
use tokio::task::JoinSet;

use super::action;

/// Pods that are told at a time. Each takes an exec of 55 ms and about 1.3 MB outside of the controller, so 128 take 166 MB there. A zone of
/// 2,000 pods takes a second. On a busy machine an exec takes seconds, so who would have to wait for others would be told too late.
pub(super) const AT_ONCE: usize = 128;
/// Pods that may wait to be told; further ones are skipped. At the end of a longer queue, they would have continued long before their turn.
pub(super) const QUEUE: usize = 256;
/// Number of pods, of 40 bytes each, that are remembered as told, so that later events of the same deletion are ignored.
const REMEMBERED: usize = 10_000;
/// Time limit for one pod, unless it waits longer itself. By default it waits for 2 s; the rest is there so that the log shows what was slow.
const DEADLINE: Duration = Duration::from_secs(5);

/// How long a connection stays open for further queries, if it was open before. By default, roles are queried every 5 s.
const STAYS_OPEN: Duration = Duration::from_secs(15);

/// What is known about the StatefulSet of a stopping pod.
pub(super) struct StoppingSet {
    pub(super) observed: Observed,
    pub(super) policy: Arc<Policy>,
    /// Its ledger, if that has been read.
    pub(super) state: Option<Arc<State>>,
}

/// Tells all pods that arrive in `stopping`. `look` returns what is known about a pod's StatefulSet, or `None` if no policy applies to it.
pub(super) async fn drive(
    client: Client,
    exec: Arc<dyn Exec>,
    told_pods: IntCounterVec,
    mut stopping: mpsc::Receiver<Stopping>,
    look: impl Fn(&Stopping) -> Option<StoppingSet>,
) {
    let mut told = BTreeSet::new();
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            next = stopping.next(), if tasks.len() < AT_ONCE => {
                let Some(mut pod) = next else { return };
                if told.contains(&pod.uid) {
                    continue;
                }
                let Some(known) = look(&pod) else { continue };
                let Some((notice, wait)) = notice(&pod, &known) else { continue };
                if known.state.is_some_and(|state| state.updates(&pod.uid)) {
                    pod.leaving.disruption = None;
                }
                let shuts_down = known.observed.scale_in.is_some_and(|asked| asked.is_shutdown());
                if told.len() >= REMEMBERED {
                    told.clear();
                }
                told.insert(pod.uid.clone());
                let (client, exec) = (client.clone(), Arc::clone(&exec));
                let within = wait.max(DEADLINE);
                tasks.spawn(async move { tokio::time::timeout(within, tell(client, exec, pod, notice, shuts_down)).await.unwrap_or((Stop::Unknown, false)) });
            }
            Some(done) = tasks.join_next() => {
                let (reason, told) = done.unwrap_or((Stop::Unknown, false));
                told_pods.with_label_values(&[reason.as_str(), if told { "yes" } else { "no" }]).inc();
            }
        }
    }
}

/// The message for the pod, still without the reason, and how long the pod waits for it. `None` if its preStop does not.
fn notice(pod: &Stopping, StoppingSet { observed, policy, state }: &StoppingSet) -> Option<(Queries, Duration)> {
    if observed.pods.get(&pod.leaving.ordinal).is_some_and(|pod| pod.in_place.is_some()) {
        return None;
    }
    let wait = policy.hooks.stop_wait();
    let hook = policy.hooks.pre_stop.as_ref().filter(|_| !wait.is_zero())?;
    let named = hook.container.as_ref().or(policy.container.as_ref());
    let stop = Facts {
        reason: Stop::Unknown.to_string(),
        env: action::surroundings(observed, Some(policy), state.as_deref(), Some(pod.leaving.ordinal), false),
        on_hold: observed.set.hold.is_some() || state.as_ref().is_some_and(|state| state.outage.stops(&pod.uid)),
        ..Facts::default()
    };
    let queries = Queries {
        namespace: pod.set.namespace.clone(),
        pod: pod.pod.clone(),
        container: named.unwrap_or(&pod.first_container).clone(),
        runner: None,
        request: Collect { stop: Some(stop), ..Collect::new(pod.uid.clone(), Vec::new()) },
    };
    Some((queries, wait))
}

/// Finds the reason and tells the pod. The StatefulSet is read from the API server, because the watch often shows its change later than the
/// deletion of its pods.
async fn tell(client: Client, exec: Arc<dyn Exec>, pod: Stopping, mut notice: Queries, shuts_down: bool) -> (Stop, bool) {
    let sets: Api<StatefulSet> = Api::namespaced(client, &pod.set.namespace);
    let is_open = exec.is_open(&notice);
    // The exec takes longest, so it is begun meanwhile.
    let (owner, ()) =
        tokio::join!(call("read the StatefulSet of a stopping pod", sets.get_opt(&pod.set.name)), exec.connect(&notice));
    let owner = match owner {
        Ok(owner) => owner.filter(|set| set.metadata.uid.as_ref() == Some(&pod.set_uid)).map(|set| set.owner(shuts_down)),
        Err(error) => {
            tracing::warn!(
                namespace = pod.set.namespace,
                pod = pod.pod,
                error = errors::chain(&error),
                "it is unknown why the pod stops"
            );
            return (Stop::Unknown, false);
        }
    };
    let reason = classify(&pod.leaving, owner.as_ref());
    if let Some(stop) = &mut notice.request.stop {
        stop.reason = reason.to_string();
    }
    if is_open {
        notice.request.wait_ms = u64::try_from(STAYS_OPEN.as_millis()).unwrap_or(u64::MAX);
    }
    let told = exec.collect(&notice, &mut |_| {}).await;
    let error = told.as_ref().err().map(|error| errors::chain(error));
    tracing::info!(
        namespace = pod.set.namespace,
        set = pod.set.name,
        pod = pod.pod,
        pod_uid = pod.uid,
        reason = reason.as_str(),
        error,
        "a pod stops"
    );
    (reason, told.is_ok())
}
