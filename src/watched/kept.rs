//! A cache that keeps only a digest of each object. Whole pods and StatefulSets would not fit into the controller's memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use guardian_cluster::mutex::Mutex;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt as _};

use super::scope::Key;

pub(super) struct Kept<V>(Mutex<Digests<V>>);

struct Digests<V> {
    current: BTreeMap<Key, Arc<V>>,
    /// Those of a list that is not complete yet.
    listed: BTreeMap<Key, Arc<V>>,
}

impl<V> Default for Kept<V> {
    fn default() -> Self {
        Self(Mutex::new(Digests { current: BTreeMap::new(), listed: BTreeMap::new() }))
    }
}

impl<V> Kept<V> {
    /// Takes an event of the watch. An object without a digest is left out.
    pub(super) fn take<K: Resource>(&self, event: Event<K>, digest: impl Fn(K) -> Option<V>) {
        let key = |object: &K| (object.namespace().unwrap_or_default(), object.name_any());
        let mut digests = self.0.lock();
        match event {
            Event::Init => digests.listed.clear(),
            Event::InitApply(object) => {
                let key = key(&object);
                digests.listed.extend(digest(object).map(|digest| (key, Arc::new(digest))));
            }
            Event::InitDone => digests.current = std::mem::take(&mut digests.listed),
            Event::Apply(object) => {
                let key = key(&object);
                digests.current.remove(&key);
                digests.current.extend(digest(object).map(|digest| (key, Arc::new(digest))));
            }
            Event::Delete(object) => drop(digests.current.remove(&key(&object))),
        }
    }

    pub(super) fn get(&self, key: &Key) -> Option<Arc<V>> {
        self.0.lock().current.get(key).cloned()
    }

    pub(super) fn has_any_in(&self, namespace: &str) -> bool {
        let digests = self.0.lock();
        digests.current.range((namespace.to_owned(), String::new())..).next().is_some_and(|((first, _), _)| first == namespace)
    }

    pub(super) fn values(&self) -> Vec<Arc<V>> {
        self.0.lock().current.values().cloned().collect()
    }
}
