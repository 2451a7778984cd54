//! Finds out from Events what the status of a pod does not say: whether the kubelet has killed a container because a probe failed, which looks like a
//! crash, and whether it has evicted a pod whose containers then ended by themselves. The Events of a pod are read once per restart or
//! replacement, when a decision depends on it. If they cannot be read or are missing, the reason is unknown.

mod last_words;
mod pending;
mod probe_kill;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use guardian_cluster::mutex::Mutex;
use guardian_cluster::{ApiError, call, errors};
use guardian_ledger::State;
use guardian_lifecycle::capacity::LastWords;
use guardian_lifecycle::{Container, Departed, Observed, Pod};
use k8s_openapi::api::core::v1::Event;
use kube::api::ListParams;
use kube::{Api, Client};
use pending::Warnings;
use probe_kill::ProbeKill;
use tokio::time::timeout;

/// Number of ends, of 100 bytes each, whose reasons are remembered. Beyond it all are forgotten, and their Events are read again if needed.
const REMEMBERED: usize = 10_000;
/// Events that are read per pod, of 1 kB each. The API server keeps one for each different message, with a count.
const EVENTS: u32 = 200;
/// Concurrent requests for one StatefulSet.
const AT_ONCE: usize = 8;
/// How long the starts of a StatefulSet wait for their Events. An answer takes about 5 ms. Delaying a hook by 10 s, the time limit of other
/// requests, would be worse than an unknown reason.
const READ_WITHIN: Duration = Duration::from_secs(1);
/// What `status.reason` says of an evicted pod, and the reason of the kubelet's Event.
const EVICTED: &str = "Evicted";

/// Reads Events and remembers the results.
pub(super) struct Evidence {
    client: Client,
    /// What the Events say, by the ID of the container that was started again, or the UID of the pod that is gone.
    known: Mutex<BTreeMap<String, ProbeKill>>,
    /// What the Events say about pods that do not start, by UID.
    warnings: Mutex<Warnings>,
    /// What the logs of crashed containers say, by their IDs.
    last_words: Mutex<BTreeMap<String, LastWords>>,
}

/// Something whose end only an Event may explain.
#[derive(Clone, Copy)]
enum Doubt<'a> {
    /// The previous run of a container with this name.
    Container(&'a Pod, &'a str, &'a Container),
    /// A pod that had ended before it was deleted.
    Pod(&'a Departed),
}

impl Evidence {
    pub(super) fn new(client: Client) -> Self {
        Self { client, known: Mutex::default(), warnings: Mutex::default(), last_words: Mutex::default() }
    }

    /// Whether there is an unclear end whose Events have not been read yet.
    pub(super) fn is_to_be_read(&self, observed: &Observed, ledger: Option<&State>) -> bool {
        let known = self.known.lock();
        doubts(observed, ledger).any(|doubt| !known.contains_key(doubt.id()))
    }

    /// Adds the results to `observed`, for starts that the ledger does not contain yet.
    pub(super) async fn complete(&self, observed: &mut Observed, ledger: Option<&State>) {
        let asked = timeout(READ_WITHIN, self.ask(observed, ledger)).await;
        if asked.is_err() {
            let (namespace, set, seconds) = (&observed.namespace, &observed.set.name, READ_WITHIN.as_secs());
            tracing::warn!(namespace, set, "the reasons of some starts are unknown: no Events within {seconds} s");
        }
        let doubted: BTreeSet<String> = doubts(observed, ledger).map(|doubt| doubt.id().to_owned()).collect();
        let known = self.known.lock();
        for status in observed.pods.values_mut().flat_map(|pod| pod.containers.values_mut()) {
            let Some(last) = &mut status.last else { continue };
            let told = known.get(&status.id);
            last.by_probe = told == Some(&ProbeKill::Yes);
            last.is_unclear = doubted.contains(&status.id) && told.is_none_or(|told| *told == ProbeKill::Unclear);
        }
        for departed in observed.departed.values_mut().filter(|departed| known.get(&departed.uid) == Some(&ProbeKill::Yes)) {
            departed.reason = Some(EVICTED.to_owned());
        }
    }

    /// Reads the Events of all unclear ends that have not been read yet.
    async fn ask(&self, observed: &Observed, ledger: Option<&State>) {
        let unknown: Vec<Doubt<'_>> =
            doubts(observed, ledger).filter(|doubt| !self.known.lock().contains_key(doubt.id())).collect();
        let asking = stream::iter(unknown).for_each_concurrent(AT_ONCE, async |doubt| {
            match self.events(&observed.namespace, &format!("involvedObject.uid={}", doubt.pod_uid())).await {
                Ok(found) => self.remember(doubt.id(), doubt.judge(&found)),
                Err(error) => tracing::warn!(
                    namespace = observed.namespace,
                    set = observed.set.name,
                    pod_uid = doubt.pod_uid(),
                    error = errors::chain(&error),
                    "the reason of a start is unknown, because the Events cannot be read"
                ),
            }
        });
        asking.await;
    }

    /// The Events of a pod.
    async fn events(&self, namespace: &str, fields: &str) -> Result<Vec<Event>, ApiError> {
        let events: Api<Event> = Api::namespaced(self.client.clone(), namespace);
        let params = ListParams::default().fields(fields).limit(EVENTS);
        Ok(call("read the Events of a pod", events.list(&params)).await?.items)
    }

    fn remember(&self, id: &str, told: ProbeKill) {
        let mut known = self.known.lock();
        if known.len() >= REMEMBERED {
            known.clear();
        }
        known.insert(id.to_owned(), told);
    }
}

impl<'a> Doubt<'a> {
    const fn id(&self) -> &'a str {
        match self {
            Self::Container(_, _, status) => status.id.as_str(),
            Self::Pod(departed) => departed.uid.as_str(),
        }
    }

    const fn pod_uid(&self) -> &'a str {
        match self {
            Self::Container(pod, ..) => pod.uid.as_str(),
            Self::Pod(departed) => departed.uid.as_str(),
        }
    }

    fn judge(&self, found: &[Event]) -> ProbeKill {
        let found: Vec<&Event> =
            found.iter().filter(|event| event.involved_object.uid.as_deref() == Some(self.pod_uid())).collect();
        match self {
            Self::Container(_, name, status) => probe_kill::find(&found, name, status),
            Self::Pod(_) if found.iter().any(|event| event.reason.as_deref() == Some(EVICTED)) => ProbeKill::Yes,
            Self::Pod(_) => ProbeKill::No,
        }
    }
}

/// The ends that explain a start which is not in the ledger, if that is known, and whose reason only an Event can contain.
fn doubts<'a>(observed: &'a Observed, ledger: Option<&'a State>) -> impl Iterator<Item = Doubt<'a>> {
    let restarts = observed.pods.iter().flat_map(move |(ordinal, pod)| restarts(*ordinal, pod, ledger));
    let replaced = observed.departed.iter().filter(move |(ordinal, departed)| is_replaced(observed, ledger, **ordinal, departed));
    restarts.chain(replaced.map(|(_, departed)| Doubt::Pod(departed)))
}

/// Whether a pod that had ended for no known reason was replaced, and the start of its replacement is not in the ledger.
fn is_replaced(observed: &Observed, ledger: Option<&State>, ordinal: u32, departed: &Departed) -> bool {
    let answered = ledger.and_then(|state| state.answered.get(&ordinal));
    let is_new = |pod: &Pod| pod.uid != departed.uid && answered.is_none_or(|answered| answered.pod_uid != pod.uid);
    let is_unexplained = departed.ended && departed.reason.is_none() && departed.disruption.is_none();
    is_unexplained && observed.pods.get(&ordinal).is_some_and(is_new)
}

fn restarts<'a>(ordinal: u32, pod: &'a Pod, ledger: Option<&'a State>) -> impl Iterator<Item = Doubt<'a>> + use<'a> {
    let answered = ledger.and_then(|state| state.answered.get(&ordinal)).filter(|answered| answered.pod_uid == pod.uid);
    let is_open = move |id: &str| {
        let mut starts = ledger.into_iter().flat_map(|state| state.episodes.values()).filter_map(|e| e.start.as_ref());
        starts.any(|start| start.container_id == id)
    };
    let restarted = pod.containers.iter().filter(move |(container, status)| {
        let is_known = answered.is_some_and(|a| a.container != **container || a.container_id == status.id);
        !is_known && !is_open(&status.id) && is_open_to_doubt(status)
    });
    restarted.map(move |(container, status)| Doubt::Container(pod, container, status))
}

/// Whether it was restarted, a probe may have caused that, and its status does not say so.
fn is_open_to_doubt(status: &Container) -> bool {
    status.is_probed && status.running_since.is_some() && status.last.as_ref().is_some_and(|last| last.reason != "OOMKilled")
}
