//! Maintains the policies in force from two watches: one for policies, one for approvals.

use std::collections::{BTreeMap, BTreeSet};

use futures::Stream;
use guardian_objects::names;
use guardian_policy::{Approvals, Policies};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ObjectMeta;
use kube::runtime::watcher::Event;
use kube::{Api, Client, ResourceExt as _};
use prometheus::{IntCounter, IntGauge, Registry};

use super::watch::{all, events, labelled, quiet};
use crate::registered::{counter, gauge};

/// Annotation that the webhook gives the ConfigMap with the approvals. Without it, the manifest was written over the approvals, as `kubectl replace` does.
/// To revoke approvals, users delete only their keys.
const RECORDED: &str = "stateful-guardian.io/approvals";
/// Annotation with a number that grows each time the webhook writes the ConfigMap. In a copy that a user restores, it is an older one.
const WRITTEN: &str = "stateful-guardian.io/approvals-written";

/// Policies and approvals, as far as the watches have reported them.
pub struct WatchedPolicies {
    policies: Policies,
    /// Namespaces and names in a list that is not complete yet. When it is, all other policies are gone.
    listed: BTreeSet<(String, String)>,
    /// Approvals in a list that is not complete yet.
    listed_approvals: Option<ConfigMap>,
    /// The approvals that count, with the labels and annotations of their ConfigMap.
    approvals: ConfigMap,
    /// Resource version of the ConfigMap with the approvals.
    version: Option<u64>,
    in_force: IntGauge,
    waiting: IntGauge,
    rejects: IntCounter,
}

impl WatchedPolicies {
    /// Starts without any policies.
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let in_force = gauge(registry, "guardian_policies", "Policies in force")?;
        let waiting = gauge(registry, "guardian_policies_waiting", "Policies whose stored revision is not approved")?;
        let rejects = counter(registry, "guardian_policy_rejects_total", "Policy ConfigMaps that could not be parsed")?;
        let (policies, listed, approvals) = (Policies::default(), BTreeSet::new(), ConfigMap::default());
        Ok(Self { policies, listed, listed_approvals: None, approvals, version: None, in_force, waiting, rejects })
    }

    /// The policies so far.
    pub fn known(&self) -> &Policies {
        &self.policies
    }

    /// Handles an event of the policy watch, and returns the affected namespaces.
    pub fn take(&mut self, event: Event<ConfigMap>) -> Vec<String> {
        let concerned = match event {
            Event::Init => {
                self.listed.clear();
                Vec::new()
            }
            Event::InitApply(map) => {
                self.put(&map);
                self.listed.insert(identity(&map));
                Vec::new()
            }
            Event::InitDone => {
                let listed = std::mem::take(&mut self.listed);
                let gone = self.policies.retain(|namespace, name| listed.contains(&(namespace.to_owned(), name.to_owned())));
                listed.into_iter().map(|(namespace, _)| namespace).chain(gone).collect()
            }
            Event::Apply(map) => vec![self.put(&map)],
            Event::Delete(map) => {
                let (namespace, name) = identity(&map);
                self.policies.remove(&namespace, &name);
                vec![namespace]
            }
        };
        self.count();
        concerned
    }

    /// Whether the approvals have to be read again before this event of the policy watch: before a list, and if its content is not approved, as
    /// far as is known.
    pub fn needs_approvals(&self, event: &Event<ConfigMap>) -> bool {
        match event {
            Event::Apply(map) => {
                let digest = guardian_policy::digest(map.data.as_ref().unwrap_or(&BTreeMap::new()));
                !self.policies.is_approved(&identity(map).0, &digest)
            }
            Event::InitDone => self.policies.count().1 > 0,
            Event::Init => true,
            Event::InitApply(_) | Event::Delete(_) => false,
        }
    }

    /// Handles an event of the approval watch, and returns the affected namespaces.
    pub fn take_approvals(&mut self, event: Event<ConfigMap>) -> Vec<String> {
        match event {
            Event::Init => {
                self.listed_approvals = None;
                Vec::new()
            }
            Event::InitApply(map) => {
                self.listed_approvals = Some(map);
                Vec::new()
            }
            Event::InitDone => {
                // A list always counts, even with an older version: the cluster may have been restored from a backup.
                self.version = None;
                let map = self.listed_approvals.take().unwrap_or_default();
                self.approve(&map)
            }
            Event::Apply(map) => self.approve(&map),
            // The webhook writes it back as it was.
            Event::Delete(_) => Vec::new(),
        }
    }

    /// Sets the approvals that were read or written. Versions older than the known one are ignored: after a write, the watch may still
    /// report earlier changes of others.
    pub fn approve(&mut self, map: &ConfigMap) -> Vec<String> {
        if self.is_outdated(map) {
            return Vec::new();
        }
        self.version = version(map);
        let ConfigMap { metadata: ObjectMeta { labels, annotations, .. }, data, .. } = self.whole(map.clone());
        let metadata = ObjectMeta { name: Some(names::APPROVALS.to_owned()), labels, annotations, ..ObjectMeta::default() };
        self.approvals = ConfigMap { metadata, data, ..ConfigMap::default() };
        let concerned = self.policies.approve(approvals(&self.approvals));
        self.count();
        concerned
    }

    /// Whether the known approvals are those of this version of their ConfigMap.
    pub fn has_approvals_of(&self, stored: &ObjectMeta) -> bool {
        self.version.is_some() && self.version == stored.resource_version.as_ref().and_then(|version| version.parse().ok())
    }

    /// The ConfigMap with the approvals, as it was before it was lost.
    pub fn approvals(&self) -> &ConfigMap {
        &self.approvals
    }

    /// Adds the known approvals to a ConfigMap in which they are lost, and puts them into an older copy in place of what that contains.
    pub fn whole(&self, mut map: ConfigMap) -> ConfigMap {
        if !is_recorded(&map) {
            let known = self.approvals.data.iter().flatten().map(|(key, value)| (key.clone(), value.clone()));
            let stored = map.data.take().unwrap_or_default();
            map.data = Some(known.chain(stored).collect());
        } else if self.is_older_copy(&map) {
            map.data.clone_from(&self.approvals.data);
        } else {
            return map;
        }
        if let Some(written) = written(&self.approvals) {
            map.annotations_mut().insert(WRITTEN.to_owned(), written.to_string());
        }
        map
    }

    /// Whether this is an older copy of the ConfigMap that was restored: what it lacks is not revoked, and what it has in addition is.
    pub fn is_older_copy(&self, map: &ConfigMap) -> bool {
        is_recorded(map) && written(map) < written(&self.approvals)
    }

    /// Whether the webhook has to write the ConfigMap after this change: because its approvals are lost, or because it was edited. A copy from before the
    /// edit would otherwise look like the present one.
    pub fn is_to_be_written(&self, map: &ConfigMap) -> bool {
        let entries = |map: &ConfigMap| map.data.clone().unwrap_or_default();
        let is_edited = || written(map) == written(&self.approvals) && entries(map) != entries(&self.approvals);
        let is_marked = is_recorded(map) && written(map).is_some();
        !self.is_outdated(map) && (!is_marked || self.is_older_copy(map) || is_edited())
    }

    /// Whether another replica has written the ConfigMap since this one has last seen it.
    pub fn is_written_since(&self, map: &ConfigMap) -> bool {
        is_recorded(map) && written(map) > written(&self.approvals)
    }

    /// Marks a ConfigMap with approvals as written by the webhook.
    pub fn record(&self, map: &mut ConfigMap) {
        let before = [written(map), written(&self.approvals)].into_iter().flatten().max();
        // No earlier ConfigMap of this name has a greater number than this, even if it was deleted.
        let written = before.map_or(0, |before| before.saturating_add(1)).max(version(map).or(self.version).unwrap_or_default());
        let annotations = map.annotations_mut();
        annotations.insert(RECORDED.to_owned(), "recorded".to_owned());
        annotations.insert(WRITTEN.to_owned(), written.to_string());
    }

    /// Whether this is an earlier version of the ConfigMap than the known one.
    fn is_outdated(&self, map: &ConfigMap) -> bool {
        version(map).is_some_and(|version| Some(version) < self.version)
    }

    /// Adds a policy, unless it is being deleted, and returns its namespace.
    fn put(&mut self, map: &ConfigMap) -> String {
        let (namespace, _) = identity(map);
        if !put(&mut self.policies, map) {
            self.rejects.inc();
        }
        namespace
    }

    fn count(&self) {
        let (in_force, waiting) = self.policies.count();
        self.in_force.set(in_force.try_into().unwrap_or(i64::MAX));
        self.waiting.set(waiting.try_into().unwrap_or(i64::MAX));
    }
}

/// Adds the policy in a ConfigMap to `policies`, unless it is being deleted. Returns whether it is valid.
pub fn put(policies: &mut Policies, map: &ConfigMap) -> bool {
    let (namespace, name) = identity(map);
    if map.metadata.deletion_timestamp.is_some() {
        return true;
    }
    let read = policies.put(&namespace, &name, map.data.as_ref().unwrap_or(&BTreeMap::new()));
    if let Err(invalid) = &read {
        tracing::warn!(namespace, name, error = %invalid, "a policy cannot be parsed; its last valid revision stays in force");
    }
    read.is_ok()
}

/// Whether the webhook has written this ConfigMap with approvals, so that a missing approval is a revoked one.
pub fn is_recorded(map: &ConfigMap) -> bool {
    map.annotations().contains_key(RECORDED)
}

/// The number that the webhook has given this ConfigMap with approvals; `None` if it has not, or was an older one.
fn written(map: &ConfigMap) -> Option<u64> {
    map.annotations().get(WRITTEN)?.parse().ok()
}

fn version(map: &ConfigMap) -> Option<u64> {
    map.metadata.resource_version.as_ref()?.parse().ok()
}

/// The approvals in a ConfigMap.
pub fn approvals(map: &ConfigMap) -> Approvals {
    map.data.as_ref().map(Approvals::read).unwrap_or_default()
}

/// Watches the policies. They come in pages of ten, thus at most 10 MiB at a time: all users may create such ConfigMaps, of up to 1 MiB, in a namespace that
/// is not enabled.
pub fn watch(client: &Client) -> impl Stream<Item = Event<ConfigMap>> + Send + use<> {
    quiet(events(Api::all(client.clone()), labelled(names::POLICY).page_size(10)), "policies")
}

/// Watches the ConfigMap with the approvals.
pub fn watch_approvals(approvals: Api<ConfigMap>) -> impl Stream<Item = Event<ConfigMap>> + Send {
    quiet(events(approvals, all().fields(&format!("metadata.name={}", names::APPROVALS))), "approvals")
}

fn identity(map: &ConfigMap) -> (String, String) {
    (map.namespace().unwrap_or_default(), map.name_any())
}

#[cfg(test)]
mod tests {
    use guardian_objects::names::POLICY_KEY;
    use guardian_policy::digest;

    use super::*;

    const GOOD: &str = "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n";
    const BAD: &str = "nonsense: [";

    fn map(text: &str) -> ConfigMap {
        let metadata = ObjectMeta { name: Some("redis".into()), namespace: Some("shop".into()), ..ObjectMeta::default() };
        ConfigMap { metadata, data: Some(data(text)), ..ConfigMap::default() }
    }

    fn data(text: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(POLICY_KEY.to_owned(), text.to_owned())])
    }

    fn approving(version: &str, text: &str) -> ConfigMap {
        let metadata = ObjectMeta { resource_version: Some(version.to_owned()), ..ObjectMeta::default() };
        let data = BTreeMap::from([(format!("shop.{}", digest(&data(text))), String::new())]);
        let mut map = ConfigMap { metadata, data: Some(data), ..ConfigMap::default() };
        map.annotations_mut().insert(RECORDED.to_owned(), "recorded".to_owned());
        map
    }

    /// The same, written by a webhook that knows the number.
    fn written_as(number: u64, version: &str, text: &str) -> ConfigMap {
        let mut map = approving(version, text);
        map.annotations_mut().insert(WRITTEN.to_owned(), number.to_string());
        map
    }

    fn watched() -> WatchedPolicies {
        WatchedPolicies::new(&Registry::new()).unwrap()
    }

    fn counted(watched: &WatchedPolicies) -> (i64, i64, u64) {
        (watched.in_force.get(), watched.waiting.get(), watched.rejects.get())
    }

    #[test]
    fn an_unreadable_edit_leaves_the_last_good_revision_in_force() {
        let mut watched = watched();
        watched.approve(&approving("1", GOOD));
        assert_eq!(watched.take(Event::Apply(map(GOOD))), ["shop"]);
        watched.take(Event::Apply(map(BAD)));
        assert_eq!(counted(&watched), (1, 0, 1));
        for event in [Event::Init, Event::InitApply(map(BAD)), Event::InitDone] {
            watched.take(event);
        }
        assert_eq!(counted(&watched), (1, 0, 2), "and a list does not change that");
    }

    #[test]
    fn a_policy_that_went_away_unseen_is_gone_after_a_list() {
        let mut watched = watched();
        watched.approve(&approving("1", GOOD));
        watched.take(Event::Apply(map(GOOD)));
        watched.take(Event::Init);
        assert_eq!(counted(&watched), (1, 0, 0), "as long as the list is under way");
        assert_eq!(watched.take(Event::InitDone), ["shop"]);
        assert_eq!(counted(&watched), (0, 0, 0));
    }

    #[test]
    fn a_policy_on_its_way_out_is_not_read_again() {
        let mut watched = watched();
        let mut leaving = map(GOOD);
        leaving.metadata.deletion_timestamp = serde_json::from_str(r#""2026-01-01T00:00:00Z""#).unwrap();
        watched.take(Event::Apply(leaving));
        assert_eq!(counted(&watched), (0, 0, 0));
    }

    #[test]
    fn approvals_never_go_back_but_by_a_list() {
        let mut watched = watched();
        watched.take(Event::Apply(map(GOOD)));
        assert_eq!(counted(&watched), (0, 1, 0));
        assert_eq!(watched.approve(&approving("12", GOOD)), ["shop"]);
        assert!(watched.take_approvals(Event::Apply(approving("9", "other"))).is_empty(), "written before, seen later");
        assert_eq!(counted(&watched), (1, 0, 0));
        for event in [Event::Init, Event::InitApply(approving("3", "other"))] {
            assert!(watched.take_approvals(event).is_empty());
        }
        assert_eq!(watched.take_approvals(Event::InitDone), ["shop"]);
        assert_eq!(counted(&watched), (0, 1, 0));
    }

    #[test]
    fn approvals_outlive_a_config_map_that_is_deleted_or_written_over() {
        let from_the_manifest = || ConfigMap { data: None, ..map(GOOD) };
        for events in [
            vec![Event::Delete(approving("2", GOOD))],
            vec![Event::Init, Event::InitDone],
            vec![Event::Apply(from_the_manifest())],
            vec![Event::Init, Event::InitApply(from_the_manifest()), Event::InitDone],
        ] {
            let mut watched = watched();
            watched.take(Event::Apply(map(GOOD)));
            watched.approve(&approving("1", GOOD));
            for event in events {
                assert!(watched.take_approvals(event).is_empty());
            }
            assert_eq!(counted(&watched), (1, 0, 0));
            assert_eq!(approvals(watched.approvals()), approvals(&approving("1", GOOD)), "to be written back");
        }
    }

    /// `kubectl replace` with a backup, which has the mark of the webhook.
    #[test]
    fn an_older_copy_neither_revokes_nor_approves_anything() {
        for (known, copy, counts) in [(GOOD, "revoked since", (1, 0, 0)), ("approved since", GOOD, (0, 1, 0))] {
            let mut watched = watched();
            watched.take(Event::Apply(map(GOOD)));
            watched.approve(&written_as(7, "20", known));
            let older = written_as(3, "30", copy);
            assert!(watched.is_to_be_written(&older));
            for event in [Event::Apply(older.clone()), Event::Init, Event::InitApply(older.clone()), Event::InitDone] {
                watched.take_approvals(event);
                assert_eq!(counted(&watched), counts, "{copy}");
            }
            let mut back = watched.whole(older);
            watched.record(&mut back);
            assert_eq!(approvals(&back), approvals(&approving("1", known)));
            assert!(watched.is_written_since(&back) && !watched.is_to_be_written(&back));
        }
    }

    #[test]
    fn a_copy_from_before_an_edit_is_told_from_the_edited_config_map() {
        let mut watched = watched();
        watched.take(Event::Apply(map(GOOD)));
        let before = written_as(7, "20", GOOD);
        watched.approve(&before);
        assert!(!watched.is_to_be_written(&before), "nothing has changed");
        let mut revoked = ConfigMap { data: None, ..written_as(7, "21", GOOD) };
        assert!(watched.is_to_be_written(&revoked));
        watched.approve(&revoked);
        watched.record(&mut revoked);
        revoked.metadata.resource_version = Some("22".to_owned());
        watched.approve(&revoked);
        watched.approve(&written_as(7, "23", GOOD));
        assert_eq!(counted(&watched), (0, 1, 0), "it stays revoked");
    }

    #[test]
    fn an_approval_is_revoked_by_deleting_its_key_even_if_it_is_the_last_one() {
        let mut watched = watched();
        watched.take(Event::Apply(map(GOOD)));
        watched.approve(&approving("1", GOOD));
        let revoked = ConfigMap { data: None, ..approving("2", GOOD) };
        assert_eq!(watched.take_approvals(Event::Apply(revoked)), ["shop"]);
        assert_eq!(counted(&watched), (0, 1, 0));
    }
}
