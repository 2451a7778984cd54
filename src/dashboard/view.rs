//! Everything that is known, as one value from which every page is made.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use guardian_core::guard_status::GuardStatus;
use guardian_core::ledger;
use guardian_core::names;
use guardian_core::policy::Approvals;
use guardian_objects::{Pod, StatefulSet};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::api::events::v1::Event;
use kube::ResourceExt as _;
use serde_json::json;

use super::config::{Key, Scope};
use super::samples::{Samples, Scrape};
use super::watch::{APPROVALS, LEDGERS, NAMESPACES, PODS, POLICIES, SETS, Watched};
use crate::known::{self, Namespace, Policies, SetSummary, StoredLedger};

/// Everything that is known.
pub(super) struct View {
    pub(super) scope: Scope,
    /// When it was built.
    pub(super) at: Timestamp,
    /// Whether everything has been read, or reading it has failed.
    pub(super) settled: bool,
    /// Sorted by namespace and name.
    pub(super) sets: Vec<SetSummary>,
    /// The controller's Events about each StatefulSet, newest first.
    pub(super) told: BTreeMap<Key, Vec<Message>>,
    /// Problems with reading something.
    pub(super) notices: Vec<String>,
    pub(super) metrics: Scrape,
}

/// An Event of the controller about a StatefulSet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub(super) at: Option<Timestamp>,
    pub(super) warning: bool,
    pub(super) reason: String,
    /// The hook, or `hold`.
    pub(super) action: String,
    pub(super) note: String,
}

/// Builds views. Caches expensive results as long as their input does not change.
#[derive(Default)]
pub(super) struct Builder {
    policies: BTreeMap<String, (String, Arc<Policies>)>,
    guards: BTreeMap<Key, (String, Arc<GuardStatus>)>,
    ledgers: BTreeMap<Key, (String, Arc<Result<StoredLedger, String>>)>,
}

impl View {
    pub(super) fn empty(scope: &Scope) -> Self {
        Self {
            scope: scope.clone(),
            at: Timestamp::UNIX_EPOCH,
            settled: false,
            sets: Vec::new(),
            told: BTreeMap::new(),
            notices: Vec::new(),
            metrics: Scrape::default(),
        }
    }

    /// The StatefulSet with this name.
    pub(super) fn set(&self, namespace: &str, name: &str) -> Option<&SetSummary> {
        self.sets.iter().find(|set| set.namespace.name == namespace && set.name() == name)
    }
}

impl Builder {
    /// Builds a view of the current state.
    pub(super) fn build(&mut self, scope: &Scope, watched: &Watched, samples: &Samples, now: Timestamp) -> View {
        let mut notices: Vec<String> =
            watched.problems(now).into_iter().map(|(what, why)| format!("{}: {why}", without(what))).collect();
        let image = watched.webhook.state().first().and_then(|webhook| known::image(webhook));
        let mut approvals = approvals(watched);
        if approvals.is_none() && watched.is_listed(APPROVALS) {
            if image.is_some() {
                notices.push(known::without_approvals());
                approvals = Some(("lost".to_owned(), Approvals::default()));
            } else {
                notices.push(format!("there is no ConfigMap {}: all policies are assumed to be approved", names::APPROVALS));
            }
        }
        let approvals_version = approvals.as_ref().map_or("none".to_owned(), |(version, _)| version.clone());
        let found = watched.namespaces.state();
        let found = found.iter().map(|namespace| Namespace::from(namespace.as_ref()));
        let mut namespaces: BTreeMap<String, Namespace> = found.map(|found| (found.name.clone(), found)).collect();
        if let Scope::Namespace(name) = scope {
            // If the caller may not read the namespace, a notice says so, and it is assumed to be enabled.
            if watched.is_listed(NAMESPACES) && !namespaces.contains_key(name) {
                notices.push(format!("there is no namespace {name}"));
            }
            let unknown = || Namespace {
                gitops: None,
                name: name.clone(),
                enabled: !watched.is_listed(NAMESPACES),
                hold: None,
                labels: BTreeMap::new(),
            };
            namespaces.entry(name.clone()).or_insert_with(unknown);
        }
        let classes = watched.classes.state();
        let classes: Option<BTreeSet<String>> =
            (!classes.is_empty()).then(|| classes.iter().map(|class| class.name_any()).collect());
        let maps = watched.policies.state();
        let mut policies = BTreeMap::new();
        for namespace in namespaces.keys() {
            let mut here: Vec<&ConfigMap> =
                maps.iter().map(AsRef::as_ref).filter(|m| m.namespace().as_ref() == Some(namespace)).collect();
            here.sort_by_key(|map| map.name_any());
            let versions: Vec<String> = here.iter().filter_map(|map| map.resource_version()).collect();
            let version = format!("{} {approvals_version} {classes:?}", versions.join(" "));
            let before = self.policies.remove(namespace).filter(|(before, _)| *before == version);
            let of = || Policies::of(namespace, here, approvals.as_ref().map(|(_, approvals)| approvals), classes.clone());
            let (_, made) = before.unwrap_or_else(|| (version.clone(), Arc::new(of())));
            notices.extend(made.problems.iter().cloned());
            policies.insert(namespace.clone(), (version, made));
        }
        self.policies = policies;
        self.read_ledgers(watched);
        let sets = self.sets(watched, &namespaces, image.as_deref());
        notices.extend(sets.iter().filter_map(|set| set.ledger_error().cloned()));
        let metrics = samples.taken();
        notices.extend(metrics.notice.clone());
        View { scope: scope.clone(), at: now, settled: watched.is_settled(), told: told(watched, &sets), sets, notices, metrics }
    }

    fn read_ledgers(&mut self, watched: &Watched) {
        let mut ledgers = BTreeMap::new();
        for map in watched.ledgers.state() {
            let key = (map.namespace().unwrap_or_default(), map.name_any());
            let version = map.resource_version().unwrap_or_default();
            let before = self.ledgers.remove(&key).filter(|(before, _)| *before == version);
            let ledger = before.unwrap_or_else(|| (version, Arc::new(StoredLedger::read(&map))));
            ledgers.insert(key, ledger);
        }
        self.ledgers = ledgers;
    }

    fn sets(&mut self, watched: &Watched, namespaces: &BTreeMap<String, Namespace>, image: Option<&str>) -> Vec<SetSummary> {
        let pods = watched.pods.state().into_iter().map(|pod| Pod::from_json(json!(*pod)));
        let pods = known::by_set(pods, &BTreeMap::new());
        let mut sets = Vec::new();
        let mut guards = BTreeMap::new();
        for object in watched.sets.state() {
            let key = (object.namespace().unwrap_or_default(), object.name_any());
            let Some(namespace) = namespaces.get(&key.0) else { continue };
            let Some((version, policies)) = self.policies.get(&key.0) else { continue };
            let version = format!("{:?} {version} {image:?} {}", object.resource_version(), namespace.enabled);
            let object = StatefulSet::from_json(json!(*object));
            let before = self.guards.remove(&key).filter(|(before, _)| *before == version);
            let (_, guard) = before.unwrap_or_else(|| (version.clone(), known::guard(&object, namespace, policies, image)));
            let ledger = self.ledgers.get(&(key.0.clone(), ledger::name_for(&key.1))).map(|(_, ledger)| Arc::clone(ledger));
            sets.push(SetSummary::of(namespace, &object, Arc::clone(&guard), policies, &pods, ledger));
            guards.insert(key, (version, guard));
        }
        self.guards = guards;
        sets.sort_by(|a, b| (&a.namespace.name, a.name()).cmp(&(&b.namespace.name, b.name())));
        sets
    }
}

/// The approvals and their version. `None` if they are unknown.
fn approvals(watched: &Watched) -> Option<(String, Approvals)> {
    let map = watched.approvals.state().first().cloned()?;
    Some((map.resource_version().unwrap_or_default(), map.data.as_ref().map(Approvals::read).unwrap_or_default()))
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

/// The Events of each StatefulSet, newest first.
fn told(watched: &Watched, sets: &[SetSummary]) -> BTreeMap<Key, Vec<Message>> {
    let uids: BTreeMap<&str, Key> =
        sets.iter().map(|set| (set.object.uid(), (set.namespace.name.clone(), set.name().to_owned()))).collect();
    let mut told: BTreeMap<Key, Vec<Message>> = BTreeMap::new();
    for event in watched.events.state() {
        let about = event.regarding.as_ref().and_then(|object| object.uid.as_deref());
        if let Some(key) = about.and_then(|uid| uids.get(uid)) {
            told.entry(key.clone()).or_default().push(Message::from(event.as_ref()));
        }
    }
    told.values_mut().for_each(|told| told.sort_by(|a, b| (b.at, &b.note).cmp(&(a.at, &a.note))));
    told
}

impl From<&Event> for Message {
    fn from(event: &Event) -> Self {
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        Self {
            at: event.event_time.as_ref().map(|time| time.0),
            warning: event.type_.as_deref() == Some("Warning"),
            reason: text(&event.reason),
            action: text(&event.action),
            note: text(&event.note),
        }
    }
}
