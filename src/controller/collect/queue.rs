//! Decides when each query is due and in which exec it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use guardian_hook::protocol::{Collect, MAX_REQUEST, RunResult, Sample};
use tokio::time::Instant;

use super::agent::Agent;
use super::query::{Container, ContainerQueries, Query};
use crate::controller::SetKey;
use crate::controller::exec::Queries;

/// Minimum time between the starts of two execs: at most 50 per second. Each costs the API server 8 ms of CPU, which makes 0.4 of one CPU,
/// and the pod's node 32 ms.
pub(super) const PACE: Duration = Duration::from_millis(20);
/// Concurrent execs in total. Each takes about 1.3 MB outside of the controller, usually for 55 ms; 64 that hang take about 80 MB.
const AT_ONCE: usize = 64;
/// Concurrent execs in one namespace: a quarter, so that hanging pods of one namespace do not delay the others.
pub(super) const AT_ONCE_PER_NAMESPACE: usize = 16;
/// A metric command that took this long is slow: it runs separately, and such execs use at most half of all slots, so that hanging commands
/// delay neither roles nor other commands.
const SLOW: Duration = Duration::from_secs(1);
/// Concurrent execs of each kind in one container. While a command hangs for the first time, the others can continue; and next to a hanging
/// command there is room for one that is only slow. Each runs one process at a time, which counts towards the container's memory.
const PER_CONTAINER: usize = 2;
/// Connections stay open for queries with an interval below this. A query over an open connection costs 1 to 3 ms of CPU and a new exec 42
/// ms, but each connection takes 3.5 MB as long as it is open, and there is room for only a few hundred.
const KEPT_BELOW: Duration = Duration::from_secs(10);
/// Time beyond two intervals for which a connection stays open, so that a late query still finds it.
const KEPT_FOR: Duration = Duration::from_secs(5);
/// Pause before the list of members is written again after a failure: the same as the default interval of roles.
const MEMBERS_RETRY: Duration = Duration::from_secs(5);
/// Size of a request without its queries: an address of at most 300 bytes, and a path of at most 4 KiB.
const REQUEST_FRAME: usize = 8 * 1024;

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
}

/// The container that is next.
pub(super) struct Next {
    pub(super) due: Instant,
    key: Key,
    kind: Kind,
}

/// A query that has ended, with or without an answer.
pub(super) struct Ended {
    /// Name of the pod.
    pub(super) pod: String,
    pub(super) query: Query,
    /// Number of its intervals that have passed in the meantime.
    pub(super) skipped: u64,
    /// Whether it is the first one to end since a runner in its container was killed.
    pub(super) follows_kill: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Quick,
    Slow,
}

struct ContainerState {
    wanted: ContainerQueries,
    /// The agent that runs these queries in the pod.
    agent: Option<Arc<Agent>>,
    /// The start of the first interval.
    anchor: Instant,
    queries: BTreeMap<String, ScheduledQuery>,
    /// When it is due, for each kind in which it waits.
    waits: BTreeMap<Kind, Instant>,
}

struct ScheduledQuery {
    query: Query,
    due: Instant,
    kind: Kind,
    /// Number of the exec in which it is running.
    under_way: Option<u64>,
    /// Whether to run it again as soon as it has ended.
    hurried: bool,
    /// Whether the last answer of an agent is too old.
    afresh: bool,
    /// Whether it failed the last time.
    failed: bool,
    /// See [`Ended::follows_kill`].
    follows_kill: bool,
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
            let queries = self.containers.get_mut(&key).into_iter().flat_map(|state| state.queries.values_mut());
            queries.filter(|scheduled| scheduled.query.is_role()).for_each(|scheduled| {
                scheduled.at_once(Instant::now());
                scheduled.afresh = true;
            });
            self.list(&key);
        }
    }

    /// Makes the role query of a container due now, because its runner was killed.
    pub(super) fn killed(&mut self, key: &Key) {
        let queries = self.containers.get_mut(key).into_iter().flat_map(|state| state.queries.values_mut());
        for scheduled in queries.filter(|scheduled| scheduled.query.is_role()) {
            scheduled.at_once(Instant::now());
            scheduled.follows_kill = true;
        }
        self.list(key);
    }

    /// The container to query next: among those that are due, from the namespaces with the fewest running execs, the one that has waited
    /// longest; if none is due, the one that is due first. `None` if nothing may start before another exec ends.
    pub(super) fn next(&self, now: Instant) -> Option<Next> {
        let slow = |(_, (_, kind)): &(&u64, &(Key, Kind))| *kind == Kind::Slow;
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
        let by_need = |(load, kind, (due, _)): &(usize, Kind, &(Instant, Key))| {
            let is_due = *due <= now;
            (!is_due, if is_due { *load } else { 0 }, *due, *kind)
        };
        let (_, kind, (due, key)) = firsts.into_iter().min_by_key(by_need)?;
        Some(Next { due: *due, key: key.clone(), kind })
    }

    /// Starts everything that is due in the container, the role first, as far as it fits into one request. Of slow queries, only the one that
    /// has waited longest. Returns the number of the exec, the queries, and the agent if that runs them.
    pub(super) fn begin(&mut self, next: Next, now: Instant) -> Option<(u64, Queries, Option<Arc<Agent>>)> {
        let Next { key, kind, .. } = next;
        let number = self.begun;
        let state = self.containers.get_mut(&key)?;
        let due = state.queries.values_mut().filter(|scheduled| scheduled.waits(kind) && scheduled.due <= now);
        let mut due: Vec<&mut ScheduledQuery> = due.collect();
        due.sort_by_key(|scheduled| match kind {
            Kind::Quick => (!scheduled.query.is_role(), now),
            Kind::Slow => (false, scheduled.due),
        });
        if kind == Kind::Slow {
            due.truncate(1);
        }
        let (mut probes, mut room, mut afresh) = (Vec::new(), MAX_REQUEST - REQUEST_FRAME, false);
        for scheduled in due {
            let probe = scheduled.query.request(&state.wanted.env);
            let size = serde_json::to_string(&probe).map_or(0, |text| text.len() + 1);
            if size > room && !probes.is_empty() {
                break;
            }
            room = room.saturating_sub(size);
            scheduled.under_way = Some(number);
            afresh |= std::mem::take(&mut scheduled.afresh);
            probes.push(probe);
        }
        let wait_ms = if kind == Kind::Quick { state.wait_ms() } else { 0 };
        let queries = Queries {
            namespace: key.0.namespace.clone(),
            pod: state.wanted.pod.clone(),
            container: key.1.name.clone(),
            request: Collect { wait_ms, disk: state.wanted.disk.clone(), ..Collect::new(key.1.pod_uid.clone(), probes) },
        };
        let agent = state.agent.clone().filter(|_| !afresh);
        self.begun += 1;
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

    /// The shortest interval of the queries in a container.
    pub(super) fn shortest(&self, key: &Key) -> Option<Duration> {
        self.containers.get(key)?.queries.values().map(|scheduled| scheduled.query.every()).min()
    }

    /// Handles the answer to a query; without a `sample`, the agent has none yet. Returns `None` if it is no longer relevant.
    pub(super) fn answered(&mut self, exec: u64, name: &str, sample: Option<&Sample>, now: Instant) -> Option<Ended> {
        let (key, _) = self.execs.get(&exec)?.clone();
        let state = self.containers.get_mut(&key)?;
        let scheduled = state.queries.get_mut(name).filter(|scheduled| scheduled.under_way == Some(exec))?;
        if let Some(sample) = sample {
            // Results of an agent take no longer to read if the command was slow.
            let is_slow = Duration::from_millis(sample.duration_ms) >= SLOW && sample.age_ms.is_none();
            scheduled.kind = if is_slow && !scheduled.query.is_role() { Kind::Slow } else { Kind::Quick };
            // A runner that does not know the command exits with 2, and will do so as long as the pod exists.
            scheduled.failed = !matches!(sample.result, RunResult::Exited { code: 0 | 2 });
        }
        let ended = scheduled.end(&state.wanted.pod, state.anchor, None, now);
        self.list(&key);
        Some(ended)
    }

    /// Handles the end of an exec. Returns its container and the queries without an answer, which are due again at their next interval or
    /// after `pause`.
    pub(super) fn end(&mut self, exec: u64, pause: Option<Duration>, now: Instant) -> Option<(Key, Vec<Ended>)> {
        let (key, _) = self.execs.remove(&exec)?;
        let mut unanswered = Vec::new();
        if let Some(state) = self.containers.get_mut(&key) {
            for scheduled in state.queries.values_mut().filter(|scheduled| scheduled.under_way == Some(exec)) {
                scheduled.failed = true;
                unanswered.push(scheduled.end(&state.wanted.pod, state.anchor, pause, now));
            }
        }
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
        for kind in [Kind::Quick, Kind::Slow] {
            let under_way = self.execs.values().filter(|(of, other)| of == key && *other == kind).count();
            let due = state.queries.values().filter(|scheduled| scheduled.waits(kind)).map(|scheduled| scheduled.due).min();
            if let Some(due) = due.filter(|_| state.wanted.runs && under_way < PER_CONTAINER) {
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
            state.queries.clear();
            self.list(key);
            self.containers.remove(key);
        }
    }
}

impl ContainerState {
    fn new(wanted: &ContainerQueries, now: Instant) -> Self {
        let agent = Agent::of(wanted).map(Arc::new);
        Self { wanted: wanted.clone(), agent, anchor: now, queries: BTreeMap::new(), waits: BTreeMap::new() }
    }

    /// How long the runner waits for the next request over the same connection. 0 if a new one is cheaper.
    fn wait_ms(&self) -> u64 {
        let quick = self.queries.values().filter(|scheduled| scheduled.kind == Kind::Quick);
        let shortest = quick.map(|scheduled| scheduled.query.every()).min().filter(|every| *every < KEPT_BELOW);
        shortest.map_or(0, |every| u64::try_from((2 * every + KEPT_FOR).as_millis()).unwrap_or(u64::MAX))
    }

    fn update(&mut self, wanted: ContainerQueries, now: Instant) {
        let is_same_place = wanted.env == self.wanted.env;
        let runs_again = wanted.runs && !self.wanted.runs;
        let mut before = std::mem::take(&mut self.queries);
        for query in &wanted.queries {
            let name = query.name();
            let mut scheduled = match before.remove(&name) {
                Some(known) if is_same_place && known.query == *query => known,
                // Only one at a time, so that an older list never arrives after a newer one.
                Some(told) if query.is_members() && told.under_way.is_some() => {
                    ScheduledQuery { query: query.clone(), hurried: true, ..told }
                }
                _ => ScheduledQuery::new(query.clone(), now),
            };
            if runs_again {
                scheduled.at_once(now);
            }
            self.queries.insert(name, scheduled);
        }
        if wanted != self.wanted {
            self.agent = Agent::of(&wanted).map(Arc::new);
        }
        self.wanted = wanted;
    }
}

impl ScheduledQuery {
    const fn new(query: Query, now: Instant) -> Self {
        Self {
            query,
            due: now,
            kind: Kind::Quick,
            under_way: None,
            hurried: false,
            afresh: false,
            failed: false,
            follows_kill: false,
        }
    }

    fn waits(&self, kind: Kind) -> bool {
        self.kind == kind && self.under_way.is_none()
    }

    fn at_once(&mut self, now: Instant) {
        match self.under_way {
            Some(_) => self.hurried = true,
            None => self.due = now,
        }
    }

    /// Makes it due at its next future interval, or after `pause`.
    fn end(&mut self, pod: &str, anchor: Instant, pause: Option<Duration>, now: Instant) -> Ended {
        let every = match self.query {
            Query::Members(..) if self.failed => MEMBERS_RETRY,
            _ => self.query.every().max(PACE),
        };
        let passed = |until: Instant| until.saturating_duration_since(anchor).as_nanos() / every.as_nanos();
        let skipped = passed(now).saturating_sub(passed(self.due));
        let next = u64::try_from((passed(now) + 1) * every.as_nanos()).unwrap_or(u64::MAX);
        self.under_way = None;
        self.due = match pause {
            _ if std::mem::take(&mut self.hurried) => now,
            Some(pause) => now + pause.max(every),
            None => anchor + Duration::from_nanos(next),
        };
        let skipped = if pause.is_some() { 0 } else { u64::try_from(skipped).unwrap_or(u64::MAX) };
        Ended { pod: pod.to_owned(), query: self.query.clone(), skipped, follows_kill: std::mem::take(&mut self.follows_kill) }
    }
}
