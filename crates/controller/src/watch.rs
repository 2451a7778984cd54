//! The state of the cluster, kept up to date by watches, and which StatefulSet each change affects.

mod claims;
mod stopping;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::channel::mpsc;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _, TryStreamExt as _, future};
use guardian_cluster::clock::Clock;
use guardian_cluster::guard::Guard;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::{Budget, Claim, Namespace, Node, Pod, Service, StatefulSet, Stopping, StorageClass};
use guardian_cluster::policies::{self, WatchedPolicies};
use guardian_cluster::set_key::SetKey;
use guardian_cluster::watch::{all, events, labelled, quiet, touched};
use guardian_cluster::{call, errors, marks};
use guardian_ledger::announcement::{self, Announcement};
use guardian_lifecycle::capacity::Storage;
use guardian_lifecycle::{Departed, Observed};
use guardian_objects::names;
use guardian_policy::Policy;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ObjectMeta;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::reflector::store::{Writer, WriterDropped};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::{self, Event};
use kube::{Api, Client, Resource, ResourceExt as _};

use super::departed::{DeletedPods, DeletedSets};
use super::own_hooks::OwnFailures;
use super::replaced::Replaced;
use super::runs::Runs;
use super::toggles::Readiness;
use super::{hand_over, stops};

/// The watched state of the cluster.
pub(super) struct Cluster {
    sets: Store<StatefulSet>,
    pods: Store<Pod>,
    waiting: Store<Lease>,
    claims: Store<Claim>,
    classes: Store<StorageClass>,
    budgets: Store<Budget>,
    services: Store<Service>,
    announcements: Store<ConfigMap>,
    nodes: Store<Node>,
    namespaces: Store<Namespace>,
    policies: Mutex<WatchedPolicies>,
    /// Whether policies and approvals have been listed once.
    policies_listed: tokio::sync::watch::Sender<(bool, bool)>,
    pub(super) replaced: Replaced,
    departed: Mutex<DeletedPods>,
    deleted: DeletedSets,
    stopping: Mutex<mpsc::Sender<Stopping>>,
    pub(super) own_failures: OwnFailures,
    readiness: Readiness,
    /// Whether everything has been listed at least once.
    complete: AtomicBool,
    /// When the watches started.
    began: Timestamp,
    clock: Clock,
}

/// The writers of the stores, until the watches start.
#[derive(Default)]
pub(super) struct Writers {
    sets: Writer<StatefulSet>,
    pods: Writer<Pod>,
    waiting: Writer<Lease>,
    claims: Writer<Claim>,
    classes: Writer<StorageClass>,
    budgets: Writer<Budget>,
    services: Writer<Service>,
    announcements: Writer<ConfigMap>,
    nodes: Writer<Node>,
    namespaces: Writer<Namespace>,
}

impl Cluster {
    /// The receiver yields pods that are being deleted.
    pub(super) fn new(policies: WatchedPolicies, clock: Clock) -> (Self, Writers, mpsc::Receiver<Stopping>) {
        let writers = Writers::default();
        let (sender, stopping) = mpsc::channel(stops::QUEUE);
        let cluster = Self {
            sets: writers.sets.as_reader(),
            pods: writers.pods.as_reader(),
            waiting: writers.waiting.as_reader(),
            claims: writers.claims.as_reader(),
            classes: writers.classes.as_reader(),
            budgets: writers.budgets.as_reader(),
            services: writers.services.as_reader(),
            announcements: writers.announcements.as_reader(),
            nodes: writers.nodes.as_reader(),
            namespaces: writers.namespaces.as_reader(),
            policies: Mutex::new(policies),
            policies_listed: tokio::sync::watch::Sender::default(),
            replaced: Replaced::default(),
            departed: Mutex::default(),
            deleted: DeletedSets::default(),
            stopping: Mutex::new(sender),
            own_failures: OwnFailures::default(),
            readiness: Readiness::default(),
            complete: AtomicBool::new(false),
            began: clock.now(),
            clock,
        };
        (cluster, writers, stopping)
    }

    /// A StatefulSet, if it exists.
    pub(super) fn set(&self, key: &SetKey) -> Option<Arc<StatefulSet>> {
        self.sets.get(&key.beside(&key.name))
    }

    /// Waits until everything has been listed once. Before that, a missing object means nothing.
    pub(super) async fn listed(&self) -> Result<(), WriterDropped> {
        self.sets.wait_until_ready().await?;
        self.pods.wait_until_ready().await?;
        self.claims.wait_until_ready().await?;
        self.budgets.wait_until_ready().await?;
        self.services.wait_until_ready().await?;
        self.namespaces.wait_until_ready().await?;
        // Without its Lease, a scale-in or a shutdown seems to have been taken back.
        self.waiting.wait_until_ready().await?;
        // `self` owns the sender, so this cannot fail.
        let _ = self.policies_listed.subscribe().wait_for(|listed| *listed == (true, true)).await;
        self.complete.store(true, Ordering::Release);
        Ok(())
    }

    /// Whether everything has been listed once. For callers that cannot wait for it, because a store wakes only the last of several waiting tasks.
    pub(super) fn is_complete(&self) -> bool {
        self.complete.load(Ordering::Acquire)
    }

    /// Starts the watches. Yields the StatefulSets that must be reconciled.
    pub(super) fn watch(
        self: Arc<Self>,
        client: &Client,
        installation: &str,
        writers: Writers,
    ) -> impl Stream<Item = SetKey> + use<> {
        let seen = Arc::clone(&self);
        let sets = events(Api::<StatefulSet>::all(client.clone()), all()).modify(StatefulSet::slim);
        let sets = sets.inspect_ok(move |event| seen.deleted.see(event));
        let sets = keep(sets, writers.sets, "StatefulSets", |set| SetKey::of(&set.metadata));

        let seen = Arc::clone(&self);
        let pods = events(Api::<Pod>::all(client.clone()), labelled(names::GUARDED)).modify(Pod::slim);
        let pods = keep(pods.inspect_ok(move |event| seen.remember(event)), writers.pods, "pods", Pod::set);

        // All PVCs of the cluster, because nothing in a PVC names its StatefulSet; 0.5 kB each.
        let known = self.sets.clone();
        let claims = events(Api::<Claim>::all(client.clone()), all()).modify(|claim: &mut Claim| {
            marks::settle(&mut claim.metadata);
            claim.slim();
        });
        let claims = keep(claims, writers.claims, "PersistentVolumeClaims", |claim| Some(claim.sets())).flat_map(move |sets| {
            let keys = sets.into_iter().filter(|key| known.get(&key.beside(&key.name)).is_some());
            stream::iter(keys.collect::<Vec<_>>())
        });

        // They only choose the advice for a full volume, so nothing waits until they are listed.
        let classes = keep(events(Api::<StorageClass>::all(client.clone()), all()), writers.classes, "StorageClasses", |_| None);

        let budgets = events(Api::<Budget>::all(client.clone()), all()).modify(Budget::slim);
        let budgets = keep(budgets, writers.budgets, "PodDisruptionBudgets", |budget| budget.metadata.namespace.clone());

        // All Services of the cluster, because policies name them and may do so before they exist; 0.6 kB each.
        let services = events(Api::<Service>::all(client.clone()), all()).modify(Service::slim);
        let services = keep(services, writers.services, "Services", |service| service.metadata.namespace.clone());

        // Nothing waits until they are listed, because a missing one changes nothing.
        let announcements = events(Api::<ConfigMap>::all(client.clone()), labelled(announcement::LABEL));
        let announcements = announcements.modify(|map| {
            (map.metadata.managed_fields, map.metadata.annotations, map.binary_data) = (None, None, None);
            map.data.iter_mut().for_each(Announcement::keep_known);
        });
        let announcements = keep(announcements, writers.announcements, "schedules of backups", announced_set);

        // 0.4 kB each. Nothing waits until they are listed, and a change of a node triggers no reconciliation: a pod that should have stopped
        // is checked repeatedly anyway.
        let seen = Arc::clone(&self);
        let nodes = events(Api::<Node>::all(client.clone()), all()).modify(Node::slim);
        let nodes = keep(nodes.inspect_ok(move |event| seen.shut_down(event)), writers.nodes, "nodes", |_| None);

        let waiting = events(Api::<Lease>::namespaced(client.clone(), installation), labelled(names::HAND_OVER));
        let waiting = waiting.modify(|lease| lease.metadata.managed_fields = None);
        let waiting = keep(waiting, writers.waiting, "Leases of hand-overs", hand_over::set);

        let namespaces = events(Api::<Namespace>::all(client.clone()), labelled(names::ENABLED)).modify(Namespace::slim);
        let namespaces = keep(namespaces, writers.namespaces, "namespaces", |namespace| namespace.metadata.name.clone());

        let approvals = Api::<ConfigMap>::namespaced(client.clone(), installation);
        let (maps, read) = (Arc::clone(&self), approvals.clone());
        let policies =
            policies::watch(client).then(move |event| Arc::clone(&maps).take(event, read.clone())).flat_map(stream::iter);

        let maps = Arc::clone(&self);
        let approvals = policies::watch_approvals(approvals).flat_map(move |event| stream::iter(maps.take_approvals(event)));

        let whole = stream::select_all([namespaces, budgets, services, policies.boxed(), approvals.boxed()]);
        let whole = whole.flat_map(move |namespace| stream::iter(self.sets_of(&namespace)));
        stream::select_all([sets, pods, claims.boxed(), waiting, announcements, nodes, classes, whole.boxed()])
    }

    /// A StatefulSet with its pods and runs. `None` if its namespace is not enabled or there is nothing to do.
    pub(super) fn observe(&self, set: &StatefulSet, runs: &Runs) -> Option<Observed> {
        // Pods without the guardian's labels are not seen, and a Service that asks for one of the labels would send them nothing.
        let is_cut_off = |o: &Observed| {
            let mut services = o.services.iter().filter(|service| service.selects);
            services.any(|service| service.asks && !o.set.serves || service.moved_from.is_some())
        };
        let is_idle = |o: &Observed| o.pods.is_empty() && o.running.is_empty() && o.ends.is_empty() && o.scale_in.is_none();
        self.look(set, runs).filter(|o| !is_idle(o) || is_cut_off(o))
    }

    /// A StatefulSet with its pods and runs, if its namespace is enabled.
    pub(super) fn look(&self, set: &StatefulSet, runs: &Runs) -> Option<Observed> {
        let key = SetKey::of(&set.metadata)?;
        let namespace = self.enabled(&key.namespace)?;
        let observed = set.observed(namespace.hold());
        let (mut pods, mut departed) = (BTreeMap::new(), BTreeMap::new());
        for (ordinal, there, before) in self.known_pods(&key, set.ordinals()) {
            if let Some((there, mut pod)) = there.and_then(|there| Some((there.clone(), there.observed(&observed.uid)?))) {
                pod.node = self.node(&there).map(|node| node.observed());
                pod.toggles = self.readiness.of(&pod.uid);
                pods.insert(ordinal, pod);
            }
            departed.extend(before.map(|before| (ordinal, before)));
        }
        let (running, ends) = runs.of(&key);
        let waiting = self.waiting.state();
        let hand_overs = waiting.iter().filter(|lease| hand_over::set(lease).as_ref() == Some(&key));
        let budgets = self.budgets.state();
        let budgets = budgets.iter().filter(|budget| budget.metadata.namespace.as_ref() == Some(&key.namespace));
        Some(Observed {
            pods,
            departed,
            volumes: set.volumes(|name| self.claims.get(&key.beside(name))),
            disks: set.disks(|name| self.claims.get(&key.beside(name))),
            storage: self.storage(set, &key),
            watched: self.began,
            hand_overs: hand_overs.filter_map(|lease| hand_over::eviction(lease)).collect(),
            scale_in: waiting.iter().find_map(|lease| hand_over::scale_in(lease, &observed.uid, set.metadata.generation)),
            budgets: budgets.filter_map(|budget| budget.observed(set)).collect(),
            services: self.services(set, observed.serves),
            announcement: self.announcement(&key),
            running,
            ends,
            namespace: key.namespace,
            set: observed,
            ..Observed::default()
        })
    }

    fn storage(&self, set: &StatefulSet, key: &SetKey) -> BTreeMap<(u32, String), Storage> {
        let can_expand = |class: &str| Some(self.classes.get(&ObjectRef::new(class))?.allow_volume_expansion == Some(true));
        let of_claim = |claim: &str| self.claims.get(&key.beside(claim))?.storage(can_expand);
        set.claim_names().into_iter().filter_map(|(volume, claim)| Some((volume, of_claim(&claim)?))).collect()
    }

    /// When the backups of a StatefulSet are due, if their manifests say so.
    fn announcement(&self, set: &SetKey) -> Option<Announcement> {
        let maps = announcement::names(&set.name).map(|name| self.announcements.get(&set.beside(&name)));
        Announcement::read(maps.iter().flatten().filter_map(|map| map.data.as_ref()))
    }

    /// The Services that select pods of a StatefulSet, and those that ask for the label `serving` and select none at all. `serves`: whether its pods have the
    /// label. If only the pods of another StatefulSet do, that one decides.
    fn services(&self, set: &StatefulSet, serves: bool) -> Vec<guardian_lifecycle::Service> {
        let (services, sets) = (self.services.state(), self.sets.state());
        let beside = || sets.iter().filter(|other| other.metadata.namespace == set.metadata.namespace);
        let is_of_another = |service: &Service| {
            let is_its = |other: &&Arc<StatefulSet>| service.selects(other) && other.observed(None).serves;
            !serves && service.asks() && beside().any(|other| is_its(&other))
        };
        let is_concerned = |service: &&Arc<Service>| {
            service.selects(set) && !is_of_another(service) || (service.asks() && !beside().any(|other| service.selects(other)))
        };
        let services = services.iter().filter(|service| service.metadata.namespace == set.metadata.namespace);
        services.filter(is_concerned).filter_map(|service| service.observed(set)).collect()
    }

    /// The pods with these ordinals, and what is remembered about their predecessors. After them come the pods beyond this range, which a
    /// scale-in is removing one after another, up to the first ordinal for which nothing is known.
    fn known_pods(&self, set: &SetKey, ordinals: Range<u32>) -> Vec<(u32, Option<Arc<Pod>>, Option<Departed>)> {
        let known = |ordinal: u32| {
            let name = format!("{}-{ordinal}", set.name);
            let there = self.pods.get(&set.beside(&name));
            (ordinal, there, self.departed.lock().of(&(set.namespace.clone(), name)).cloned())
        };
        let is_known = |(_, there, before): &(u32, Option<Arc<Pod>>, Option<Departed>)| there.is_some() || before.is_some();
        let (below, above) = ((0..ordinals.start).rev(), ordinals.end..u32::MAX);
        let beyond = above.map(known).take_while(is_known).chain(below.map(known).take_while(is_known));
        ordinals.map(known).chain(beyond).collect()
    }

    /// The policy that applies to a StatefulSet.
    pub(super) fn guard(&self, set: &StatefulSet) -> Guard {
        Guard::of(set, self.policies.lock().known())
    }

    /// Whether a StatefulSet with a policy has the guardian's part in its template, or is guarded in place. `None` if no policy applies, or the
    /// StatefulSet is being deleted.
    pub(super) fn is_guarded(&self, set: &StatefulSet) -> Option<bool> {
        self.enabled(set.metadata.namespace.as_deref()?)?;
        let has_policy = matches!(self.guard(set), Guard::Policy(..));
        (has_policy && set.metadata.deletion_timestamp.is_none()).then(|| set.is_guarded())
    }

    /// Whether the approval of a policy lets it guard running pods.
    pub(super) fn allows_in_place(&self, namespace: &str, policy: &Policy) -> bool {
        self.policies.lock().known().allows_in_place(namespace, &policy.digest)
    }

    /// Whether a pod of a StatefulSet is guarded in place.
    pub(super) fn has_pod_in_place(&self, key: &SetKey, set: &StatefulSet) -> bool {
        let mut pods = self.known_pods(key, set.ordinals()).into_iter().filter_map(|(_, pod, _)| pod);
        pods.any(|pod| pod.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(names::COPIED_RUNNERS)))
    }

    /// Whether the guardian is enabled in the namespace, and it is not being deleted.
    pub(super) fn is_enabled(&self, namespace: &str) -> bool {
        self.enabled(namespace).is_some()
    }

    fn enabled(&self, namespace: &str) -> Option<Arc<Namespace>> {
        self.namespaces.get(&ObjectRef::new(namespace)).filter(|namespace| namespace.metadata.deletion_timestamp.is_none())
    }

    /// The deleted pods that the finalizer of an exchange keeps, each with whether its namespace is being deleted.
    pub(super) fn parked(&self) -> Vec<(ObjectMeta, bool)> {
        let is_parked = |pod: &&Arc<Pod>| {
            pod.metadata.deletion_timestamp.is_some() && pod.finalizers().iter().any(|one| one == names::PARKED)
        };
        let with_namespace = |pod: &Arc<Pod>| {
            let namespace = self.namespaces.get(&ObjectRef::new(pod.metadata.namespace.as_deref()?))?;
            Some((pod.metadata.clone(), namespace.metadata.deletion_timestamp.is_some()))
        };
        self.pods.state().iter().filter(is_parked).filter_map(with_namespace).collect()
    }

    /// The existing StatefulSets, and those to which an existing pod or PVC may belong.
    pub(super) fn claimants(&self) -> BTreeSet<SetKey> {
        let mut all: BTreeSet<SetKey> = self.sets.state().iter().filter_map(|set| SetKey::of(&set.metadata)).collect();
        all.extend(self.claims.state().iter().flat_map(|claim| claim.sets()));
        all.extend(self.pods.state().iter().filter_map(|pod| {
            let SetKey { namespace, name } = SetKey::of(&pod.metadata)?;
            Some(SetKey { namespace, name: name.rsplit_once('-')?.0.to_owned() })
        }));
        all
    }

    /// The StatefulSets of a namespace.
    pub(super) fn sets_of(&self, namespace: &str) -> Vec<SetKey> {
        let sets = self.sets.state();
        let keys = sets.iter().filter_map(|set| SetKey::of(&set.metadata));
        keys.filter(|key| key.namespace == namespace).collect()
    }

    /// The node of a pod.
    fn node(&self, pod: &Pod) -> Option<Arc<Node>> {
        self.nodes.get(&ObjectRef::new(pod.node()?))
    }

    /// Remembers a pod that is being deleted for its replacement, and counts how often the readiness of the others changes.
    fn remember(&self, event: &Event<Pod>) {
        let (pod, gone) = match event {
            Event::Apply(pod) | Event::InitApply(pod) => (pod, false),
            Event::Delete(pod) => (pod, true),
            Event::Init | Event::InitDone => return,
        };
        if gone {
            self.readiness.forget(pod);
        } else {
            let before = self.pods.get(&ObjectRef::from_obj(pod));
            self.readiness.see(before.as_deref(), pod, self.began, self.clock.now());
            self.tell(pod.stopping());
        }
        self.own_failures.see(pod.set(), pod.own_failures());
        let Some(mut now) = pod.departing(gone) else { return };
        let node = self.node(pod);
        now.node_lost = node.as_ref().is_some_and(|node| node.silent_since().is_some());
        now.has_stopped |= node.is_some_and(|node| node.is_off());
        let name = (pod.metadata.namespace.clone().unwrap_or_default(), pod.metadata.name.clone().unwrap_or_default());
        self.departed.lock().see(name, now);
    }

    /// Handles an event of a policy ConfigMap. Returns the affected namespaces. The watch may show a policy before its approval, although
    /// that was recorded first. So if a policy seems unapproved, the approvals are read again first.
    async fn take(self: Arc<Self>, event: Event<ConfigMap>, approvals: Api<ConfigMap>) -> Vec<String> {
        let mut concerned = Vec::new();
        if self.policies.lock().needs_approvals(&event) {
            match call("read the approvals", approvals.get_opt(names::APPROVALS)).await {
                Ok(Some(map)) => concerned = self.policies.lock().approve(&map),
                Ok(None) => {}
                Err(error) => tracing::warn!(
                    error = errors::chain(&error),
                    "the approvals could not be read; their watch will deliver them later"
                ),
            }
        }
        let complete = matches!(event, Event::InitDone);
        let mut policies = self.policies.lock();
        let before = (complete || matches!(event, Event::Delete(_))).then(|| policies.known().in_force());
        concerned.extend(policies.take(event));
        before.iter().for_each(|before| self.replaced.see(before, policies.known(), self.clock.now()));
        drop(policies);
        self.policies_listed.send_modify(|(policies, _)| *policies |= complete);
        concerned
    }

    /// Handles an event of the approvals. Returns the affected namespaces.
    fn take_approvals(&self, event: Event<ConfigMap>) -> Vec<String> {
        let complete = matches!(event, Event::InitDone);
        let concerned = self.policies.lock().take_approvals(event);
        self.policies_listed.send_modify(|(_, approvals)| *approvals |= complete);
        concerned
    }
}

fn announced_set(map: &ConfigMap) -> Option<SetKey> {
    let name = announcement::set_of(map.metadata.name.as_ref()?)?.to_owned();
    Some(SetKey { namespace: map.metadata.namespace.clone()?, name })
}

/// Keeps a store up to date, and yields what each change affects.
fn keep<K, N>(
    events: impl Stream<Item = watcher::Result<Event<K>>> + Send + 'static,
    store: Writer<K>,
    what: &'static str,
    affected: impl Fn(&K) -> Option<N> + Send + 'static,
) -> BoxStream<'static, N>
where
    K: Resource<DynamicType = ()> + Clone + Send + Sync + 'static,
    N: Clone + Ord + Send + 'static,
{
    quiet(touched(events.reflect(store), affected), what).filter_map(future::ready).boxed()
}
