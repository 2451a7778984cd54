//! Decides which container is queried next, within the limits for all execs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use guardian_cluster::runner::Queries;
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::Sample;
use tokio::time::Instant;

use super::agent::Agent;
use super::query::{Container, ContainerQueries, Query};
use super::schedule::{ContainerState, Ended, Kind};

/// Minimum time between the starts of two execs: at most 50 per second. Each costs the API server 8 ms of CPU, which makes 0.4 of one CPU,
/// and the pod's node 32 ms.
pub(super) const PACE: Duration = Duration::from_millis(20);
/// The minimum time between two execs in pods that are only measured. Beyond 300 of them, each is measured less often, and no role has to wait for that.
const BACKGROUND_PACE: Duration = Duration::from_millis(200);
/// Concurrent execs in total. Each takes about 1.3 MB outside of the controller, usually for 55 ms; 64 that hang take about 80 MB.
const AT_ONCE: usize = 64;
/// Concurrent execs in one namespace: a quarter, so that hanging pods of one namespace do not delay the others.
pub(super) const AT_ONCE_PER_NAMESPACE: usize = 16;
/// Concurrent execs of each kind in one container. While a command hangs for the first time, the others can continue; and next to a hanging
/// command there is room for one that is only slow. Each runs one process at a time, which counts towards the container's memory.
const PER_CONTAINER: usize = 2;

/// A container in a pod of a StatefulSet.
pub(super) type Key = (SetKey, Container);

/// All queries.
#[derive(Default)]
pub(super) struct Queue {
    containers: BTreeMap<Key, ContainerState>,
    /// The waiting containers, by namespace and kind, in the order in which they are due.
    waiting: BTreeMap<String, BTreeMap<Kind, BTreeSet<(Instant, Key)>>>,
    /// The running execs, by number.
    execs: BTreeMap<u64, (Key, Kind)>,
    begun: u64,
    /// The earliest start of the next exec that only measures a pod.
    next_background: Option<Instant>,
}

/// The container that is next.
pub(super) struct Next {
    pub(super) due: Instant,
    key: Key,
    kind: Kind,
}

impl Queue {
    /// Replaces the queries of a StatefulSet.
    pub(super) fn keep(&mut self, set: &SetKey, all: BTreeMap<Container, ContainerQueries>) {
        let gone: Vec<Key> = self.of(set).into_iter().filter(|(_, container)| !all.contains_key(container)).collect();
        gone.iter().for_each(|key| self.remove(key));
        let now = Instant::now();
        for (container, wanted) in all {
            let key = (set.clone(), container);
            let there = self.containers.entry(key.clone()).or_insert_with(|| ContainerState::new(&wanted, now));
            there.update(wanted, now);
            self.list(&key);
        }
    }

    /// Makes the role queries of a StatefulSet due now.
    pub(super) fn hurry(&mut self, set: &SetKey) {
        for key in self.of(set) {
            if let Some(state) = self.containers.get_mut(&key) {
                state.hurry(Instant::now());
            }
            self.list(&key);
        }
    }

    /// Makes the role query of a container due now, because its runner was killed.
    pub(super) fn killed(&mut self, key: &Key) {
        if let Some(state) = self.containers.get_mut(key) {
            state.killed(Instant::now());
        }
        self.list(key);
    }

    /// The container to query next: among those that are due, from the namespaces with the fewest running execs, the one that has waited
    /// longest; if none is due, the one that is due first. `None` if nothing may start before another exec ends.
    pub(super) fn next(&self, now: Instant) -> Option<Next> {
        let slow = |(_, (_, kind)): &(&u64, &(Key, Kind))| *kind != Kind::Quick;
        let slow_in_all = self.execs.iter().filter(slow).count();
        if self.execs.len() >= AT_ONCE {
            return None;
        }
        let mut firsts = Vec::new();
        for (namespace, kinds) in &self.waiting {
            let here = || self.execs.iter().filter(|(_, ((set, _), _))| set.namespace == *namespace);
            let load = here().count();
            let room_for_slow = slow_in_all < AT_ONCE / 2 && here().filter(slow).count() < AT_ONCE_PER_NAMESPACE / 2;
            let kinds = kinds.iter().filter(|(kind, _)| load < AT_ONCE_PER_NAMESPACE && (**kind == Kind::Quick || room_for_slow));
            firsts.extend(kinds.filter_map(|(kind, waiting)| Some((load, *kind, waiting.first()?))));
        }
        let paced =
            |kind, due: Instant| self.next_background.filter(|_| kind == Kind::Background).map_or(due, |next| next.max(due));
        let by_need = |(load, kind, (due, _)): &(usize, Kind, &(Instant, Key))| {
            let start = paced(*kind, *due);
            let is_due = start <= now;
            (!is_due, if is_due { *load } else { 0 }, start, *kind, *due)
        };
        let (_, kind, (due, key)) = firsts.into_iter().min_by_key(by_need)?;
        Some(Next { due: paced(kind, *due), key: key.clone(), kind })
    }

    /// Starts what is due in the container. Returns the number of the exec, the queries, and the agent if that runs them.
    pub(super) fn begin(&mut self, next: Next, now: Instant) -> Option<(u64, Queries, Option<Arc<Agent>>)> {
        let Next { key, kind, .. } = next;
        let number = self.begun;
        let state = self.containers.get_mut(&key)?;
        let (request, agent) = state.begin(number, kind, &key.1.pod_uid, now);
        let queries = Queries {
            namespace: key.0.namespace.clone(),
            pod: state.wanted.pod.clone(),
            container: key.1.name.clone(),
            runner: state.wanted.runner.clone(),
            request,
        };
        self.begun += 1;
        if kind == Kind::Background {
            self.next_background = Some(now + BACKGROUND_PACE);
        }
        self.execs.insert(number, (key.clone(), kind));
        self.list(&key);
        Some((number, queries, agent))
    }

    /// The container in which an exec runs.
    pub(super) fn key(&self, exec: u64) -> Option<&Key> {
        self.execs.get(&exec).map(|(key, _)| key)
    }

    /// The container in which an exec runs, if its role is queried there.
    pub(super) fn key_with_role(&self, exec: u64) -> Option<Key> {
        let key = self.key(exec)?;
        self.containers.get(key)?.wanted.queries.iter().any(Query::is_role).then(|| key.clone())
    }

    /// If an exec waits for the role of a pod that can be failed over: its container, and how long the answer may take.
    pub(super) fn awaited_role(&self, exec: u64) -> Option<(Key, Duration)> {
        let key = self.key(exec)?;
        let state = self.containers.get(key).filter(|state| state.awaits_role(exec))?;
        Some((key.clone(), state.wanted.role_patience()?))
    }

    /// The shortest interval of the queries in a container.
    pub(super) fn shortest(&self, key: &Key) -> Option<Duration> {
        self.containers.get(key)?.wanted.queries.iter().map(Query::every).min()
    }

    /// Handles the answer to a query; without a `sample`, the agent has none yet. Returns `None` if it is no longer relevant.
    pub(super) fn answered(&mut self, exec: u64, name: &str, sample: Option<&Sample>, now: Instant) -> Option<Ended> {
        let (key, _) = self.execs.get(&exec)?.clone();
        let state = self.containers.get_mut(&key)?;
        let ended = state.answered(exec, name, sample, now)?;
        self.list(&key);
        Some(ended)
    }

    /// Handles the end of an exec. Returns its container and the queries without an answer, which are due again at their next interval or
    /// after `pause`.
    pub(super) fn end(&mut self, exec: u64, pause: Option<Duration>, now: Instant) -> Option<(Key, Vec<Ended>)> {
        let (key, _) = self.execs.remove(&exec)?;
        let unanswered = self.containers.get_mut(&key).map(|state| state.end(exec, pause, now)).unwrap_or_default();
        self.list(&key);
        Some((key, unanswered))
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.containers.is_empty() && self.waiting.is_empty()
    }

    fn of(&self, set: &SetKey) -> Vec<Key> {
        let first = (set.clone(), Container { pod_uid: String::new(), name: String::new(), volume: None });
        self.containers.range(first..).map(|(key, _)| key).take_while(|(of, _)| of == set).cloned().collect()
    }

    /// Updates the container's place among those that wait.
    fn list(&mut self, key: &Key) {
        let Some(state) = self.containers.get_mut(key) else { return };
        let waiting = self.waiting.entry(key.0.namespace.clone()).or_default();
        for (kind, due) in std::mem::take(&mut state.waits) {
            waiting.entry(kind).or_default().remove(&(due, key.clone()));
        }
        for kind in [Kind::Quick, Kind::Slow, Kind::Background] {
            let under_way = self.execs.values().filter(|(of, other)| of == key && *other == kind).count();
            if let Some(due) = state.due(kind).filter(|_| state.wanted.runs && under_way < PER_CONTAINER) {
                waiting.entry(kind).or_default().insert((due, key.clone()));
                state.waits.insert(kind, due);
            }
        }
        if waiting.values().all(BTreeSet::is_empty) {
            self.waiting.remove(&key.0.namespace);
        }
    }

    fn remove(&mut self, key: &Key) {
        if let Some(state) = self.containers.get_mut(key) {
            state.wanted.runs = false;
            self.list(key);
            self.containers.remove(key);
        }
    }
}
