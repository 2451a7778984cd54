//! Reads ledgers from their ConfigMaps and writes them by compare-and-swap.
//!
//! The last state that was read or written is kept in memory, so that a StatefulSet without changes costs no request. It only serves to
//! decide whether there is anything to do; before the controller acts, it reads the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::{Stream, StreamExt as _, stream};
use guardian_cluster::ledger::{LEDGER, StoredLedger, read, write};
use guardian_cluster::mutex::Mutex;
use guardian_cluster::set_key::SetKey;
use guardian_cluster::watch::{Names, events, labelled, quiet};
use guardian_cluster::{ApiError, call};
use guardian_ledger::{Episode, Ledger, LedgerError, NAME_PREFIX, State, name_for};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{GetParams, PartialObjectMeta};
use kube::runtime::watcher::Event;
use kube::{Api, Client};

/// The ledgers of all StatefulSets.
pub(super) struct Ledgers {
    client: Client,
    memory: Mutex<Memory>,
}

/// The last known state of a ledger. It stays here when a newer version is seen, in case that is deleted before it was read.
struct Remembered {
    state: Arc<State>,
    /// `metadata.resourceVersion` of its ConfigMap. `None` if there is no ConfigMap, or if the version cannot be compared.
    version: Option<u64>,
    /// Whether a later write has failed, so that it may have been carried out, with only the response lost.
    is_doubtful: bool,
}

/// What the watch has shown last of a ledger. It may show a version before the response to an earlier read or write arrives.
#[derive(Clone, Copy)]
struct Seen {
    version: u64,
    is_deleted: bool,
}

/// What is known about all ledgers.
#[derive(Default)]
struct Memory {
    states: BTreeMap<SetKey, Remembered>,
    seen: BTreeMap<SetKey, Seen>,
    /// The StatefulSets that have a ledger, according to the watch.
    names: Names<Option<SetKey>>,
}

/// Why a ledger cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub(super) enum StoreError {
    /// The content cannot be used.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// The request to the API server failed.
    #[error(transparent)]
    Api(#[from] ApiError),
}

impl Memory {
    /// The last known state, if it is current.
    fn current(&self, set: &SetKey) -> Option<&Remembered> {
        let seen = self.seen.get(set).map(|seen| seen.version);
        self.states.get(set).filter(|remembered| !remembered.is_doubtful && remembered.version >= seen)
    }

    fn see(&mut self, set: &SetKey, now: Seen) {
        let seen = self.seen.entry(set.clone()).or_insert(now);
        if now.version >= seen.version {
            *seen = now;
        }
    }
}

impl Ledgers {
    pub(super) fn new(client: Client) -> Self {
        Self { client, memory: Mutex::default() }
    }

    /// The last known state, which may be out of date.
    pub(super) fn remembered(&self, set: &SetKey) -> Option<Arc<State>> {
        self.memory.lock().current(set).map(|remembered| Arc::clone(&remembered.state))
    }

    /// Watches for changes by others, such as a person with the command line. Yields the StatefulSets whose ledger differs from the state in
    /// memory, or was deleted. Only metadata is transferred, 1 kB per write.
    pub(super) fn written_by_others(self: Arc<Self>) -> impl Stream<Item = SetKey> + use<> {
        let maps: Api<PartialObjectMeta<ConfigMap>> = Api::all(self.client.clone());
        quiet(events(maps, labelled(LEDGER)), "ledgers").flat_map(move |event| {
            let named = self.memory.lock().names.see(&event, |map| set_of(&map.metadata));
            stream::iter(match event {
                Event::Apply(map) | Event::InitApply(map) => Vec::from_iter(self.is_outdated(&map.metadata)),
                Event::Delete(map) => Vec::from_iter(self.deleted(&map.metadata)),
                Event::Init => Vec::new(),
                // Only now is it known which ledgers have no StatefulSet.
                Event::InitDone => named.into_iter().flatten().filter(|set| self.kept(set).is_none()).collect(),
            })
        })
    }

    /// Whether a person was running a hook when the ledger was last read or written.
    pub(super) fn had_hook_by_hand(&self, set: &SetKey) -> bool {
        let is_hook_by_hand = |episode: &Episode| episode.is_by_hand() && !episode.hook.starts_with("tasks.");
        self.kept(set).is_some_and(|state| state.episodes.values().any(is_hook_by_hand))
    }

    /// The StatefulSets that have a ledger, whether or not they still exist.
    pub(super) fn known(&self) -> BTreeSet<SetKey> {
        self.memory.lock().names.known().iter().flatten().cloned().collect()
    }

    /// Whether the watch has shown a ledger of this StatefulSet.
    pub(super) fn exists(&self, set: &SetKey) -> bool {
        self.memory.lock().names.known().contains(&Some(set.clone()))
    }

    /// The names of the StatefulSets in the namespace of this one that have a ledger.
    pub(super) fn beside(&self, set: &SetKey) -> Vec<String> {
        let memory = self.memory.lock();
        let from_here = memory.names.known().range(Some(set.named(""))..).flatten();
        from_here.take_while(|other| other.namespace == set.namespace).map(|other| other.name.clone()).collect()
    }

    /// The last known state. It is read if there is none.
    pub(super) async fn state(&self, set: &SetKey, set_uid: &str) -> Result<Arc<State>, StoreError> {
        match self.remembered(set) {
            Some(state) => Ok(state),
            None => Ok(Arc::new(self.load(set, set_uid).await?.ledger.state)),
        }
    }

    /// Returns the StatefulSet of a ledger that has been deleted. If it could not be read, the StatefulSet has been waiting for this.
    fn deleted(&self, ledger: &ObjectMeta) -> Option<SetKey> {
        let (set, version) = (set_of(ledger)?, version(ledger)?);
        // Otherwise the cache of the API server may still answer with the deleted one.
        self.memory.lock().see(&set, Seen { version, is_deleted: true });
        Some(set)
    }

    /// Returns the StatefulSet of a ledger that has been written. `None` if its state in memory is current.
    fn is_outdated(&self, written: &ObjectMeta) -> Option<SetKey> {
        let (set, version) = (set_of(written)?, version(written)?);
        let mut memory = self.memory.lock();
        memory.see(&set, Seen { version, is_deleted: false });
        let is_known = memory.states.get(&set).and_then(|remembered| remembered.version) >= Some(version);
        (!is_known).then_some(set)
    }

    /// Whether a ledger was deleted whose state is still in memory. What could not be read is not in memory, so deleting that means to start over.
    pub(super) fn is_lost(&self, set: &SetKey) -> bool {
        let memory = self.memory.lock();
        let version = memory.states.get(set).and_then(|remembered| remembered.version);
        let deleted = memory.seen.get(set).filter(|seen| seen.is_deleted);
        version.is_some() && version < deleted.map(|seen| seen.version)
    }

    /// The state in memory, if it was in a ledger.
    fn kept(&self, set: &SetKey) -> Option<Arc<State>> {
        let memory = self.memory.lock();
        memory.states.get(set).filter(|remembered| remembered.version.is_some()).map(|remembered| Arc::clone(&remembered.state))
    }

    /// Drops the state of a ledger from memory, because it is no longer needed.
    pub(super) fn forget(&self, set: &SetKey) {
        let mut memory = self.memory.lock();
        memory.states.remove(set);
        memory.seen.remove(set);
    }

    /// Reads a ledger. If there is none, returns one with the state in memory, or else a new one. The result is never older than the newest
    /// known version: with `resourceVersion`, a GET means "not older than", and the API server answers from its cache without asking etcd. If
    /// another program writes the ledger in the meantime, compare-and-swap detects it.
    pub(super) async fn load(&self, set: &SetKey, set_uid: &str) -> Result<StoredLedger, StoreError> {
        let found = self.find(set).await?;
        if found.is_none()
            && let Some(state) = self.kept(set)
        {
            let mut ledger = Ledger::new(set_uid);
            ledger.state = State::clone(&state);
            return Ok(StoredLedger::new(ledger, None));
        }
        let version = found.as_ref().and_then(|map| version(&map.metadata));
        let stored = match found {
            None => StoredLedger::new(Ledger::new(set_uid), None),
            // If it is deleted then, the StatefulSet starts over.
            Some(map) => StoredLedger::read(map).inspect_err(|_| drop(self.memory.lock().states.remove(set)))?,
        };
        self.remember(set, &stored.ledger, version);
        Ok(stored)
    }

    /// The current state, for readers beside the reconciliation, which may write the ledger at the same time.
    pub(super) async fn look(&self, set: &SetKey, set_uid: &str) -> Result<Arc<State>, StoreError> {
        if let Some(state) = self.remembered(set) {
            return Ok(state);
        }
        match self.find(set).await? {
            Some(map) => Ok(Arc::new(read(&map)?.state)),
            None => Ok(self.kept(set).unwrap_or_else(|| Arc::new(State::new(set_uid)))),
        }
    }

    async fn find(&self, set: &SetKey) -> Result<Option<ConfigMap>, ApiError> {
        let (name, api, seen) = (name_for(&set.name), self.api(set), self.newest(set));
        let found = call("read the ledger", async {
            match seen {
                None => api.get_opt(&name).await,
                Some(version) => match api.get_with(&name, &GetParams::at(&version.to_string())).await {
                    Ok(map) => Ok(Some(map)),
                    Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
                    // "Too large resource version": etcd was restored from a backup, so newer versions no longer exist.
                    Err(kube::Error::Api(status)) if status.code == 504 => {
                        self.memory.lock().seen.remove(set);
                        api.get_opt(&name).await
                    }
                    Err(error) => Err(error),
                },
            }
        });
        found.await
    }

    /// Writes a ledger, unless another program has written it since it was read.
    pub(super) async fn save(&self, set: &SetKey, stored: StoredLedger) -> Result<State, StoreError> {
        let (ledger, map) = stored.into_map(&set.name)?;
        let fresh = map.metadata.resource_version.is_none();
        let what = if fresh { "create the ledger" } else { "write the ledger" };
        let written = call(what, write(&self.api(set), &map, false)).await;
        match &written {
            Ok(map) => self.remember(set, &ledger, version(&map.metadata)),
            // Only the memory has it, because its ConfigMap was deleted. If it was written, with only the response lost, the watch will show it.
            Err(error) if (fresh || error.code() == Some(404)) && self.kept(set).is_some() => {}
            Err(_) => {
                let mut memory = self.memory.lock();
                memory.seen.remove(set);
                memory.states.get_mut(set).into_iter().for_each(|remembered| remembered.is_doubtful = true);
            }
        }
        written?;
        Ok(ledger.state)
    }

    /// Keeps the state in memory.
    fn remember(&self, set: &SetKey, ledger: &Ledger, version: Option<u64>) {
        let remembered = Remembered { state: Arc::new(ledger.state.clone()), version, is_doubtful: false };
        self.memory.lock().states.insert(set.clone(), remembered);
    }

    /// The newest known version.
    fn newest(&self, set: &SetKey) -> Option<u64> {
        let memory = self.memory.lock();
        let remembered =
            memory.states.get(set).filter(|remembered| !remembered.is_doubtful).and_then(|remembered| remembered.version);
        remembered.max(memory.seen.get(set).map(|seen| seen.version))
    }

    fn api(&self, set: &SetKey) -> Api<ConfigMap> {
        Api::namespaced(self.client.clone(), &set.namespace)
    }
}

/// The StatefulSet of a ledger.
fn set_of(ledger: &ObjectMeta) -> Option<SetKey> {
    let name = ledger.name.as_deref()?.strip_prefix(NAME_PREFIX)?.to_owned();
    Some(SetKey { namespace: ledger.namespace.clone()?, name })
}

/// The version of an object, which grows with each write: etcd's revision. It is opaque by contract, but Kubernetes itself compares it since
/// KEP-5504. `None` if it is not a number.
fn version(metadata: &ObjectMeta) -> Option<u64> {
    metadata.resource_version.as_ref()?.parse().ok()
}
