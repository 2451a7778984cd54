//! What the webhook knows about the cluster. Watches keep policies, approvals and PriorityClasses up to date in one immutable value, [`ClusterFacts`].
//! What is needed rarely is fetched on demand. The store writes only approvals and the Leases of waits.
//!
//! | module | what |
//! |---|---|
//! | `approvals` | the ConfigMap with the approvals: watched, written, and written back |
//! | `leases` | the Leases of evictions and scale-ins that wait |
//! | `questions` | questions that a review raises, and that the known facts do not answer |
//! | `running_template` | the template of the pods that a recreated StatefulSet takes over |
//! | `surroundings` | what shows whether a new StatefulSet has a predecessor |
//! | `shared` | one read for all reviews that wait at the same time |
//! | `objects` | the objects that such questions are about, with only the fields that are needed |

mod approvals;
mod leases;
mod objects;
mod questions;
mod running_template;
mod shared;
mod surroundings;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

pub use approvals::RecordError;
use arc_swap::ArcSwap;
use futures::StreamExt as _;
use guardian_admission::succession::Surroundings;
use guardian_admission::{ClusterFacts, Limits, Review};
use guardian_cluster::bounded;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::policies::{self, WatchedPolicies};
use guardian_cluster::watch::{Names, all, events, quiet};
use guardian_objects::priority::{self, Class};
use guardian_policy::Policies;
use k8s_openapi::api::scheduling::v1::PriorityClass;
use kube::runtime::reflector;
use kube::runtime::watcher::Event;
use kube::{Api, Client, ResourceExt as _};
use objects::is_name;
use prometheus::Registry;
use shared::SharedReads;
use tokio::time::Instant;

/// Time that the requests to the API server for one review take at most, together. The API server waits for 2 s, and the rest is for the way
/// there and back. One request takes a few milliseconds, but on an overloaded API server hundreds. Without an answer the webhook fails open,
/// except that an eviction is first told to try again.
pub(crate) const REVIEW_LIMIT: Duration = Duration::from_millis(1500);
/// The same for a policy. The API server waits for 5 s, because a policy that is not approved is refused.
pub(crate) const POLICY_REVIEW_LIMIT: Duration = Duration::from_millis(4500);
/// The limit for a request that can destroy data. The API server waits for 10 s, and refuses it without an answer.
pub(crate) const REQUIRED_REVIEW_LIMIT: Duration = Duration::from_millis(9500);

/// The webhook's view of the cluster.
pub struct Store {
    client: Client,
    /// The guardian's own namespace, which contains the approvals.
    installation: String,
    /// Held while an approval is written.
    recording: tokio::sync::Mutex<()>,
    watched: Mutex<WatchedPolicies>,
    facts: ArcSwap<ClusterFacts>,
    policies_complete: AtomicBool,
    approvals_complete: AtomicBool,
    classes_complete: AtomicBool,
    /// Namespaces and names of all ledgers.
    ledgers: Mutex<Names<(String, String)>>,
    /// The policies of a namespace, and whether it has a ConfigMap with their label. `None` if they cannot be read.
    policy_reads: SharedReads<Option<(Policies, bool)>>,
    limit_reads: SharedReads<Limits>,
    surrounding_reads: SharedReads<Option<Surroundings>>,
}

impl Store {
    /// Creates an empty store for the guardian in the namespace `installation`. It is not [`ready`](Self::ready) until
    /// [`watch`](Self::watch) has listed everything once.
    ///
    /// # Errors
    /// If `registry` already contains metrics of these names.
    pub fn new(client: Client, installation: &str, registry: &Registry) -> Result<Arc<Self>, prometheus::Error> {
        Ok(Arc::new(Self {
            ledgers: Mutex::default(),
            policy_reads: SharedReads::new(),
            limit_reads: SharedReads::new(),
            surrounding_reads: SharedReads::new(),
            client: bounded(client),
            installation: installation.to_owned(),
            recording: tokio::sync::Mutex::new(()),
            watched: Mutex::new(WatchedPolicies::new(registry)?),
            facts: ArcSwap::from_pointee(ClusterFacts { priority_classes: Some(BTreeSet::new()), ..ClusterFacts::default() }),
            policies_complete: AtomicBool::new(false),
            approvals_complete: AtomicBool::new(false),
            classes_complete: AtomicBool::new(false),
        }))
    }

    /// The current state.
    #[must_use]
    pub fn facts(&self) -> Arc<ClusterFacts> {
        self.facts.load_full()
    }

    /// Whether everything has been listed once.
    ///
    /// # Errors
    /// What is still missing.
    pub fn ready(&self) -> Result<(), String> {
        let lists = [
            (&self.policies_complete, "policies"),
            (&self.approvals_complete, "approvals"),
            (&self.classes_complete, "PriorityClasses"),
        ];
        match lists.into_iter().find(|(complete, _)| !complete.load(Ordering::Acquire)) {
            Some((_, what)) => Err(format!("the {what} have not been listed yet")),
            None => Ok(()),
        }
    }

    /// Keeps the facts up to date, for ever.
    pub async fn watch(&self) {
        tokio::join!(self.watch_policies(), self.watch_approvals(), self.watch_classes(), self.watch_ledgers());
    }

    /// What is known about the namespace of a request, and about running pods that its StatefulSet takes over. Each answer to a question
    /// copies these facts, so they leave out the other namespaces.
    pub async fn facts_for(&self, review: &Review<'_>, deadline: Instant) -> ClusterFacts {
        fn only<T: Clone>(all: &BTreeMap<String, T>, namespace: &str) -> BTreeMap<String, T> {
            all.get_key_value(namespace).map(|(key, value)| (key.clone(), value.clone())).into_iter().collect()
        }
        let (all, namespace) = (self.facts(), review.namespace.as_ref());
        ClusterFacts {
            policies: only(&all.policies, namespace),
            waiting: only(&all.waiting, namespace),
            unreadable: only(&all.unreadable, namespace),
            priority_classes: all.priority_classes.clone(),
            carried: if is_name(namespace) { self.running_template(review, deadline).await } else { None },
            ..ClusterFacts::default()
        }
    }

    async fn watch_policies(&self) {
        let mut events = policies::watch(&self.client).boxed();
        while let Some(event) = events.next().await {
            if self.with_watched(|watched| watched.needs_approvals(&event)) {
                self.read_approvals().await;
            }
            let complete = matches!(event, Event::InitDone);
            self.change(|watched| !watched.take(event).is_empty());
            self.policies_complete.fetch_or(complete, Ordering::AcqRel);
        }
    }

    async fn watch_classes(&self) {
        let classes: Api<PriorityClass> = Api::all(self.client.clone());
        let mut events = quiet(events(classes, all()), "PriorityClasses").boxed();
        let (known, mut writer) = reflector::store();
        while let Some(event) = events.next().await {
            writer.apply_watcher_event(&event);
            if !matches!(event, Event::Init | Event::InitApply(_)) {
                let usable = usable_classes(&known.state());
                self.facts.rcu(|old| ClusterFacts { priority_classes: Some(usable.clone()), ..ClusterFacts::clone(old) });
            }
            self.classes_complete.fetch_or(matches!(event, Event::InitDone), Ordering::AcqRel);
        }
    }

    /// Changes policies and approvals. If `change` returns true, the facts are updated.
    fn change(&self, change: impl FnOnce(&mut WatchedPolicies) -> bool) {
        self.with_watched(|watched| {
            if !change(watched) {
                return;
            }
            let known = watched.known();
            let (policies, waiting, unreadable) = (known.in_force(), known.waiting(), known.unreadable());
            self.facts.rcu(|old| ClusterFacts {
                policies: policies.clone(),
                waiting: waiting.clone(),
                unreadable: unreadable.clone(),
                ..ClusterFacts::clone(old)
            });
        });
    }

    fn with_watched<T>(&self, look: impl FnOnce(&mut WatchedPolicies) -> T) -> T {
        look(&mut self.watched.lock())
    }
}

fn usable_classes(classes: &[Arc<PriorityClass>]) -> BTreeSet<String> {
    let read = |class: &Arc<PriorityClass>| Class {
        name: class.name_any(),
        value: class.value,
        is_default: class.global_default == Some(true),
    };
    priority::usable(&Vec::from_iter(classes.iter().map(read)))
}
