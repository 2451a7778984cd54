//! Watches the cluster with the caller's permissions. What the caller may not read is missing, and reported.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use futures::future;
use futures::stream::{self, BoxStream, StreamExt as _};
use guardian_cluster::clock::Clock;
use guardian_cluster::errors;
use guardian_cluster::ledger::LEDGER;
use guardian_cluster::mutex::Mutex;
use guardian_core::names;
use guardian_core::names::REPORTER;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod, PodSpec};
use k8s_openapi::api::events::v1::Event as Message;
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::api::{ApiResource, DynamicObject, PartialObjectMeta};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::Store;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::{self, Config as Select, Event};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;
use tokio::sync::Notify;

use super::config::{Config, Scope};

/// Timeout of a watch in seconds, after which it is renewed. A dead connection is noticed after this time at the latest.
/// Load balancers close an idle connection after 30 s.
const WATCH_TIMEOUT: u32 = 25;
/// A failed watch is retried after at most 30 s, so if it has not failed for twice as long, it works again.
const FAILED_FOR: SignedDuration = SignedDuration::from_secs(60);

// The names of the watches, for notices.
pub(super) const NAMESPACES: &str = "the namespaces";
pub(super) const SETS: &str = "the StatefulSets";
pub(super) const PODS: &str = "the guarded pods";
pub(super) const POLICIES: &str = "the policies";
pub(super) const LEDGERS: &str = "the ledgers";
const EVENTS: &str = "the Events of the controller";
pub(super) const APPROVALS: &str = "the approvals";

/// The objects that the caller may see. StatefulSets are stored as the API server returned them, pods without their spec.
pub(super) struct Watched {
    pub(super) namespaces: Store<PartialObjectMeta<Namespace>>,
    pub(super) sets: Store<DynamicObject>,
    pub(super) pods: Store<Pod>,
    pub(super) policies: Store<ConfigMap>,
    pub(super) ledgers: Store<ConfigMap>,
    pub(super) events: Store<Message>,
    pub(super) approvals: Store<ConfigMap>,
    pub(super) classes: Store<PartialObjectMeta<PriorityClass>>,
    pub(super) webhook: Store<Deployment>,
    /// The state of each watch, by its name.
    health: Mutex<BTreeMap<&'static str, Health>>,
    /// Notified when a new view is needed.
    pub(super) changed: Notify,
    clock: Clock,
}

/// The state of a watch.
#[derive(Clone, Debug, Default)]
struct Health {
    /// Whether everything has been listed once.
    listed: bool,
    failed: Option<(Timestamp, String)>,
}

impl Watched {
    /// Starts the watches. The stream must be polled for them to run; it yields after each change.
    pub(super) fn start(client: &Client, config: &Config) -> (Arc<Self>, BoxStream<'static, ()>) {
        let statefulsets = ApiResource::erase::<StatefulSet>(&());
        let (namespaces, to_namespaces) = store(());
        let (sets, to_sets) = store(statefulsets.clone());
        let (pods, to_pods) = store(());
        let (policies, to_policies) = store(());
        let (ledgers, to_ledgers) = store(());
        let (events, to_events) = store(());
        let (approvals, to_approvals) = store(());
        let (classes, to_classes) = store(());
        let (webhook, to_webhook) = store(());
        let (health, changed, clock) = (Mutex::default(), Notify::new(), config.clock.clone());
        let watched =
            Self { namespaces, sets, pods, policies, ledgers, events, approvals, classes, webhook, health, changed, clock };
        let watched = Arc::new(watched);

        let select = || Select::default().timeout(WATCH_TIMEOUT);
        let named = |name: &str| select().fields(&format!("metadata.name={name}"));
        let labelled = |label: &str| select().labels(&format!("{label}=true"));
        let (own, namespaces, sets) = match &config.scope {
            Scope::Namespace(name) => {
                (Some(name.as_str()), named(name), Api::namespaced_with(client.clone(), name, &statefulsets))
            }
            Scope::Enabled => (None, labelled(names::ENABLED), Api::all_with(client.clone(), &statefulsets)),
        };
        let guardian = Some(config.installation.as_str());
        let ours = select().fields(&format!("reportingController={REPORTER}"));
        let w = &watched;
        let streams = [
            w.keep(NAMESPACES, kube::runtime::watcher(Api::all(client.clone()), namespaces), to_namespaces, |_| {}),
            w.keep(SETS, kube::runtime::watcher(sets, select()), to_sets, |set| set.managed_fields_mut().clear()),
            w.keep(PODS, inside(client, own, labelled(names::GUARDED)), to_pods, slim),
            w.keep(POLICIES, inside(client, own, labelled(names::POLICY)), to_policies, |_| {}),
            w.keep(LEDGERS, inside(client, own, labelled(LEDGER)), to_ledgers, |_| {}),
            w.keep(EVENTS, inside(client, own, ours), to_events, |_| {}),
            w.keep(APPROVALS, inside(client, guardian, named(names::APPROVALS)), to_approvals, |_| {}),
            // If these two cannot be read, defaults are assumed without a notice, as in `guardian status`.
            w.keep("", kube::runtime::watcher(Api::all(client.clone()), select()), to_classes, |_| {}),
            w.keep("", inside(client, guardian, named("guardian-webhook")), to_webhook, |_| {}),
        ];
        (Arc::clone(w), stream::select_all(streams).boxed())
    }

    /// Stores what is watched in `writer`, and tracks the state of the watch under the name `what`.
    fn keep<K>(
        self: &Arc<Self>,
        what: &'static str,
        events: impl stream::Stream<Item = watcher::Result<Event<K>>> + Send + 'static,
        writer: Writer<K>,
        slim: impl FnMut(&mut K) + Send + 'static,
    ) -> BoxStream<'static, ()>
    where
        K: Resource + Clone + Send + Sync + 'static,
        K::DynamicType: Eq + std::hash::Hash + Clone + Send + Sync,
    {
        if !what.is_empty() {
            self.health.lock().insert(what, Health::default());
        }
        let watched = Arc::clone(self);
        let kept = events.default_backoff().modify(slim).reflect(writer);
        kept.filter_map(move |event| future::ready(watched.note(what, &event).then_some(()))).boxed()
    }

    /// Updates the state of a watch. Returns whether a new view is needed.
    fn note<K>(&self, what: &'static str, event: &watcher::Result<Event<K>>) -> bool {
        let mut health = self.health.lock();
        let Some(health) = health.get_mut(what) else { return !matches!(event, Ok(Event::Init | Event::InitApply(_))) };
        match event {
            Ok(Event::Init | Event::InitApply(_)) => return false,
            Ok(Event::InitDone) => *health = Health { listed: true, failed: None },
            Ok(Event::Apply(_) | Event::Delete(_)) => health.failed = None,
            Err(error) => health.failed = Some((self.clock.now(), errors::watch(error))),
        }
        true
    }

    /// Whether everything has been listed once, or has failed. Before that, a missing object means nothing.
    pub(super) fn is_settled(&self) -> bool {
        self.health.lock().values().all(|health| health.listed || health.failed.is_some())
    }

    /// Whether this has been listed once.
    pub(super) fn is_listed(&self, what: &str) -> bool {
        self.health.lock().get(what).is_some_and(|health| health.listed)
    }

    /// What cannot be read at the moment, and why.
    pub(super) fn problems(&self, now: Timestamp) -> Vec<(&'static str, String)> {
        let health = self.health.lock();
        let fails = |health: &Health| match &health.failed {
            Some((at, why)) if !health.listed || now.duration_since(*at) < FAILED_FOR => Some(why.clone()),
            _ => None,
        };
        health.iter().filter_map(|(what, health)| Some((*what, fails(health)?))).collect()
    }
}

/// Watches the objects in a namespace, or in all of them.
fn inside<K>(client: &Client, namespace: Option<&str>, select: Select) -> BoxStream<'static, watcher::Result<Event<K>>>
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>,
    K: Clone + DeserializeOwned + Debug + Send + 'static,
{
    let api = namespace.map_or_else(|| Api::all(client.clone()), |namespace| Api::namespaced(client.clone(), namespace));
    kube::runtime::watcher(api, select).boxed()
}

fn store<K>(kind: K::DynamicType) -> (Store<K>, Writer<K>)
where
    K: Resource + Clone + 'static,
    K::DynamicType: Eq + std::hash::Hash + Clone,
{
    let writer = Writer::new(kind);
    (writer.as_reader(), writer)
}

/// Keeps about 3 kB of 50 kB.
fn slim(pod: &mut Pod) {
    pod.managed_fields_mut().clear();
    pod.annotations_mut().clear();
    let node_name = pod.spec.take().and_then(|spec| spec.node_name);
    pod.spec = Some(PodSpec { node_name, ..PodSpec::default() });
}
