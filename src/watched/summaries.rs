//! Combines the caches into a summary of each StatefulSet. Expensive results are kept as long as their input does not change.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{StatefulSet, names};
use guardian_policy::Approvals;
use guardian_status::{Namespace, Policies, SetSummary};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::scope::{Key, Scope};
use super::watches::{APPROVALS, NAMESPACES, Watched};

/// Each cached value has the versions of all that it was made from.
#[derive(Default)]
pub(crate) struct Summaries {
    policies: BTreeMap<String, (String, Policies)>,
    sets: BTreeMap<Key, (String, SetSummary)>,
}

impl Summaries {
    /// The StatefulSets, sorted by namespace and name.
    pub(crate) fn sets(&self) -> impl Iterator<Item = &SetSummary> {
        self.sets.values().map(|(_, set)| set)
    }

    /// Brings the summaries up to date, and returns a notice about each thing that cannot be read.
    pub(crate) fn update(&mut self, scope: &Scope, watched: &Watched, now: Timestamp) -> Vec<String> {
        let mut notices = watched.failures(now);
        let image = watched.webhook.state().first().and_then(|webhook| guardian_status::image(webhook));
        let approvals = approvals(watched, image.is_some(), &mut notices);
        let namespaces = namespaces(scope, watched, &mut notices);
        self.read_policies(watched, &namespaces, approvals.as_ref());
        notices.extend(self.policies.values().flat_map(|(_, policies)| policies.problems.iter().cloned()));
        self.read_sets(watched, &namespaces, image.as_deref());
        self.add_pods_and_ledgers(watched);
        notices.extend(self.sets().filter_map(|set| set.ledger_error().cloned()));
        notices
    }

    fn read_policies(
        &mut self,
        watched: &Watched,
        namespaces: &BTreeMap<String, Namespace>,
        approvals: Option<&(String, Approvals)>,
    ) {
        let approvals_version = approvals.map_or("none", |(version, _)| version);
        let classes = watched.classes.state();
        let classes: Option<BTreeSet<String>> =
            (!classes.is_empty()).then(|| classes.iter().map(|class| class.name_any()).collect());
        let mut maps = watched.policies.state();
        maps.sort_by_cached_key(|map| map.name_any());
        let mut before = std::mem::take(&mut self.policies);
        for namespace in namespaces.keys() {
            let here: Vec<&ConfigMap> =
                maps.iter().map(AsRef::as_ref).filter(|map| map.metadata.namespace.as_ref() == Some(namespace)).collect();
            let versions: Vec<String> = here.iter().filter_map(|map| map.resource_version()).collect();
            let version = format!("{} {approvals_version} {classes:?}", versions.join(" "));
            let unchanged = before.remove(namespace).filter(|(before, _)| *before == version);
            let parse = || Policies::of(namespace, here, approvals.map(|(_, approvals)| approvals), classes.clone());
            self.policies.insert(namespace.clone(), unchanged.unwrap_or_else(|| (version, parse())));
        }
    }

    fn read_sets(&mut self, watched: &Watched, namespaces: &BTreeMap<String, Namespace>, image: Option<&str>) {
        let mut before = std::mem::take(&mut self.sets);
        for stored in watched.sets.values() {
            let (namespace, _) = &stored.key;
            let Some((namespace, (of_policies, policies))) = namespaces.get(namespace).zip(self.policies.get(namespace)) else {
                continue;
            };
            let version = format!("{} {of_policies} {image:?} {}", stored.version, namespace.enabled);
            let unchanged = before.remove(&stored.key).filter(|(before, _)| *before == version);
            let (version, mut summary) = unchanged.unwrap_or_else(|| {
                let object = StatefulSet::from_json(serde_json::from_str(&stored.json).unwrap_or_default());
                let guard = guardian_status::guard(&object, namespace, policies, image);
                (version, SetSummary::of(namespace, &object, guard, policies, &BTreeMap::new(), None))
            });
            summary.namespace.clone_from(namespace);
            self.sets.insert(stored.key.clone(), (version, summary));
        }
    }

    fn add_pods_and_ledgers(&mut self, watched: &Watched) {
        let mut pods = guardian_status::by_set(watched.pods.values(), &watched.explanations.complaints());
        for (key @ (namespace, name), (_, set)) in &mut self.sets {
            set.pods = pods.remove(set.object.uid()).unwrap_or_default();
            set.stored = watched.ledgers.get(&(namespace.clone(), guardian_ledger::name_for(name)));
            set.refused = watched.explanations.refusal(key);
        }
        watched.explanations.ask_about(self.sets());
    }
}

/// The approvals and their version. They are `None` if they are unknown.
fn approvals(watched: &Watched, is_installed: bool, notices: &mut Vec<String>) -> Option<(String, Approvals)> {
    if let Some(map) = watched.approvals.state().first() {
        return Some((map.resource_version().unwrap_or_default(), map.data.as_ref().map(Approvals::read).unwrap_or_default()));
    }
    if watched.is_listed(APPROVALS) && is_installed {
        notices.push(guardian_status::without_approvals());
        return Some(("lost".to_owned(), Approvals::default()));
    }
    if watched.is_listed(APPROVALS) {
        notices.push(format!("there is no ConfigMap {}: all policies are assumed to be approved", names::APPROVALS));
    }
    None
}

fn namespaces(scope: &Scope, watched: &Watched, notices: &mut Vec<String>) -> BTreeMap<String, Namespace> {
    let found = watched.namespaces.state();
    // The pods of a namespace that is being deleted stop, which is no problem.
    let staying = found.iter().filter(|namespace| namespace.metadata.deletion_timestamp.is_none() || *scope != Scope::Enabled);
    let mut all: BTreeMap<String, Namespace> =
        staying.map(|found| (found.name_any(), Namespace::from(&found.metadata))).collect();
    if let Scope::Namespace(name) = scope {
        // If the caller may not read the namespace, a notice says so, and it is assumed to be enabled.
        let is_listed = watched.is_listed(NAMESPACES);
        if is_listed && !all.contains_key(name) {
            notices.push(format!("there is no namespace {name}"));
        }
        let unknown = || Namespace { gitops: None, name: name.clone(), enabled: !is_listed, hold: None, labels: BTreeMap::new() };
        all.entry(name.clone()).or_insert_with(unknown);
    }
    all
}
