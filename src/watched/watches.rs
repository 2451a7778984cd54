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
use guardian_objects::names::{self, REPORTER};
use guardian_status::{PodSummary, StoredLedger};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod};
use k8s_openapi::api::events::v1::Event as Message;
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::api::{ApiResource, DynamicObject, PartialObjectMeta};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::Store;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::{self, Config as Select, Event};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::sync::Notify;

use super::explanations::Explanations;
use super::kept::Kept;
use super::scope::{Key, Reader, Scope};

/// The objects of one page of a list are in memory together, as trees of JSON.
const PAGE: u32 = 25;
/// Timeout of a watch in seconds, after which it is renewed. A dead connection is noticed after this time at the latest.
/// Load balancers close an idle connection after 30 s.
const WATCH_TIMEOUT: u32 = 25;
/// A failed watch is retried after at most 30 s, so if it has not failed for twice as long, it works again.
const FAILED_FOR: SignedDuration = SignedDuration::from_secs(60);

// The names of the watches, for notices.
pub(super) const NAMESPACES: &str = "the namespaces";
const SETS: &str = "the StatefulSets";
const PODS: &str = "the guarded pods";
const POLICIES: &str = "the policies";
const LEDGERS: &str = "the ledgers";
const EVENTS: &str = "the Events of the controller";
pub(super) const APPROVALS: &str = "the approvals";
/// If such a watch fails, defaults are assumed without a notice, as in `guardian status`.
const OPTIONAL: &str = "";

/// The objects that the caller may see.
pub(crate) struct Watched {
    pub(super) namespaces: Store<PartialObjectMeta<Namespace>>,
    pub(super) sets: Kept<StoredSet>,
    pub(super) pods: Kept<PodSummary>,
    pub(super) policies: Store<ConfigMap>,
    pub(super) ledgers: Kept<Result<StoredLedger, String>>,
    pub(super) explanations: Explanations,
    /// The Events of the controller.
    pub(crate) events: Store<Message>,
    pub(super) approvals: Store<ConfigMap>,
    pub(super) classes: Store<PartialObjectMeta<PriorityClass>>,
    pub(super) webhook: Store<Deployment>,
    /// The state of each watch, by its name.
    health: Mutex<BTreeMap<&'static str, Health>>,
    /// Notified when something has changed.
    pub(crate) changed: Notify,
    clock: Clock,
}

/// A StatefulSet as text, which takes a fraction of the memory of a tree. It is parsed again when its policies change.
pub(super) struct StoredSet {
    pub(super) key: Key,
    pub(super) version: String,
    pub(super) json: Box<str>,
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
    pub(crate) fn start(
        client: &Client,
        scope: &Scope,
        installation: &str,
        reader: Reader,
        clock: Clock,
    ) -> (Arc<Self>, BoxStream<'static, ()>) {
        let to_namespaces = Writer::default();
        let to_policies = Writer::default();
        let to_events = Writer::default();
        let to_approvals = Writer::default();
        let to_classes = Writer::default();
        let to_webhook = Writer::default();
        let watched = Arc::new(Self {
            namespaces: to_namespaces.as_reader(),
            sets: Kept::default(),
            pods: Kept::default(),
            policies: to_policies.as_reader(),
            ledgers: Kept::default(),
            explanations: Explanations::default(),
            events: to_events.as_reader(),
            approvals: to_approvals.as_reader(),
            classes: to_classes.as_reader(),
            webhook: to_webhook.as_reader(),
            health: Mutex::default(),
            changed: Notify::new(),
            clock,
        });

        let select = || Select::default().timeout(WATCH_TIMEOUT).page_size(PAGE);
        let named = |name: &str| select().fields(&format!("metadata.name={name}"));
        let labelled = |label: &str| select().labels(&format!("{label}=true"));
        let (own, namespaces) = match scope {
            Scope::Namespace(name) => (Some(name.as_str()), named(name)),
            Scope::Enabled => (None, labelled(names::ENABLED)),
        };
        let guardian = Some(installation);
        let mut streams = vec![
            watched.store(NAMESPACES, kube::runtime::watcher(Api::all(client.clone()), namespaces).boxed(), to_namespaces),
            watched.store(POLICIES, inside(client, own, labelled(names::POLICY)), to_policies),
            watched.store(APPROVALS, inside(client, guardian, named(names::APPROVALS)), to_approvals),
            watched.keep(SETS, untyped::<StatefulSet>(client, own, select()), |to, event| to.sets.take(event, stored_set)),
            watched
                .keep(PODS, untyped::<Pod>(client, own, labelled(names::GUARDED)), |to, event| to.pods.take(event, pod_summary)),
            watched.keep(LEDGERS, inside::<ConfigMap>(client, own, labelled(LEDGER)), |to, event| {
                to.ledgers.take(event, |map| Some(StoredLedger::read(&map)));
            }),
            watched.explain(client),
        ];
        if reader == Reader::Dashboard {
            let ours = select().fields(&format!("reportingController={REPORTER}"));
            streams.extend([
                watched.store(EVENTS, inside(client, own, ours), to_events),
                watched.store(OPTIONAL, kube::runtime::watcher(Api::all(client.clone()), select()).boxed(), to_classes),
                watched.store(OPTIONAL, inside(client, guardian, named("guardian-webhook")), to_webhook),
            ]);
        }
        (watched, stream::select_all(streams).boxed())
    }

    fn explain(self: &Arc<Self>, client: &Client) -> BoxStream<'static, ()> {
        let read = |(watched, client): (Arc<Self>, Client)| async move {
            watched.explanations.read_next(&client).await;
            Some(((), (watched, client)))
        };
        stream::unfold((Arc::clone(self), client.clone()), read).boxed()
    }

    /// Keeps whole objects.
    fn store<K>(self: &Arc<Self>, what: &'static str, events: Events<K>, mut writer: Writer<K>) -> BoxStream<'static, ()>
    where
        K: Resource<DynamicType = ()> + Clone + Send + Sync + 'static,
    {
        self.keep(what, events, move |_, event| writer.apply_watcher_event(&event))
    }

    /// Gives each event to `take`, and tracks the state of the watch under the name `what`.
    fn keep<K: Send + 'static>(
        self: &Arc<Self>,
        what: &'static str,
        events: Events<K>,
        mut take: impl FnMut(&Self, Event<K>) + Send + 'static,
    ) -> BoxStream<'static, ()> {
        if what != OPTIONAL {
            self.health.lock().insert(what, Health::default());
        }
        let watched = Arc::clone(self);
        let changes = events.default_backoff().filter_map(move |event| {
            let is_change = watched.note(what, &event);
            event.into_iter().for_each(|event| take(&watched, event));
            future::ready(is_change.then_some(()))
        });
        changes.boxed()
    }

    /// Updates the state of a watch. Returns whether anything has changed.
    fn note<K>(&self, what: &'static str, event: &watcher::Result<Event<K>>) -> bool {
        let mut health = self.health.lock();
        let Some(health) = health.get_mut(what) else { return !matches!(event, Ok(Event::Init | Event::InitApply(_)) | Err(_)) };
        match event {
            Ok(Event::Init | Event::InitApply(_)) => return false,
            Ok(Event::InitDone) => *health = Health { listed: true, failed: None },
            Ok(Event::Apply(_) | Event::Delete(_)) => health.failed = None,
            // The watch is resumed. If that fails, the next error says so.
            Err(watcher::Error::WatchFailed(cause)) if !matches!(cause, kube::Error::Api(_)) => return false,
            Err(watcher::Error::WatchError(status)) if status.code == 410 => return false,
            Err(error) => health.failed = Some((self.clock.now(), errors::watch(error))),
        }
        true
    }

    /// Whether everything has been listed once, or has failed. Before that, a missing object means nothing.
    pub(crate) fn is_settled(&self) -> bool {
        self.health.lock().values().all(|health| health.listed || health.failed.is_some())
    }

    /// Whether everything has been listed once.
    pub(crate) fn has_listed_all(&self) -> bool {
        self.health.lock().values().all(|health| health.listed)
    }

    /// Whether this has been listed once.
    pub(super) fn is_listed(&self, what: &str) -> bool {
        self.health.lock().get(what).is_some_and(|health| health.listed)
    }

    /// What cannot be read at the moment, and why.
    pub(crate) fn failures(&self, now: Timestamp) -> Vec<String> {
        let health = self.health.lock();
        let fails = |health: &Health| match &health.failed {
            Some((at, why)) if !health.listed || now.duration_since(*at) < FAILED_FOR => Some(why.clone()),
            _ => None,
        };
        health.iter().filter_map(|(what, health)| Some(format!("{}: {}", without(what), fails(health)?))).collect()
    }

    /// The enabled namespaces in which the controller has written a ledger, and so has its rights.
    pub(crate) fn namespaces_with_ledgers(&self) -> Vec<String> {
        let staying = self.namespaces.state().into_iter().filter(|namespace| namespace.metadata.deletion_timestamp.is_none());
        let mut names: Vec<String> =
            staying.map(|namespace| namespace.name_any()).filter(|name| self.ledgers.has_any_in(name)).collect();
        names.sort();
        names
    }
}

type Events<K> = BoxStream<'static, watcher::Result<Event<K>>>;

/// Watches the objects in a namespace, or in all of them.
fn inside<K>(client: &Client, namespace: Option<&str>, select: Select) -> Events<K>
where
    K: Resource<DynamicType = (), Scope = kube::core::NamespaceResourceScope>,
    K: Clone + DeserializeOwned + Debug + Send + 'static,
{
    let api = namespace.map_or_else(|| Api::all(client.clone()), |namespace| Api::namespaced(client.clone(), namespace));
    kube::runtime::watcher(api, select).boxed()
}

/// Like [`inside`], but the objects keep the fields that this version of Kubernetes' types does not know.
fn untyped<K: Resource<DynamicType = ()>>(client: &Client, namespace: Option<&str>, select: Select) -> Events<DynamicObject> {
    let kind = ApiResource::erase::<K>(&());
    let api = match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &kind),
        None => Api::all_with(client.clone(), &kind),
    };
    kube::runtime::watcher(api, select).boxed()
}

fn stored_set(mut set: DynamicObject) -> Option<StoredSet> {
    // The names of the managers tell whether Argo CD has the StatefulSet.
    set.managed_fields_mut().iter_mut().for_each(|entry| entry.fields_v1 = None);
    Some(StoredSet {
        key: (set.namespace()?, set.name_any()),
        version: set.resource_version().unwrap_or_default(),
        json: serde_json::to_string(&set).ok()?.into(),
    })
}

fn pod_summary(mut pod: DynamicObject) -> Option<PodSummary> {
    pod.metadata.managed_fields = None;
    PodSummary::of(&guardian_objects::Pod::from_json(json!(pod)))
}

/// What is missing if this cannot be read.
fn without(what: &str) -> String {
    let lost = match what {
        NAMESPACES => "it is unknown whether a namespace is enabled or on hold",
        APPROVALS => "all policies are assumed to be approved",
        SETS => "no StatefulSets are shown",
        PODS => "pods and their roles are not shown",
        POLICIES => "every StatefulSet seems to have none",
        LEDGERS => "failures and operations in progress are not shown",
        // The Events.
        _ => "holds are not shown",
    };
    format!("{what} cannot be read: {lost}")
}
