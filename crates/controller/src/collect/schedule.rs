//! The queries of one container: when each is due, and which of them may run at the same time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use guardian_hook::protocol::{Collect, MAX_REQUEST, RunResult, Sample};
use tokio::time::Instant;

use super::agent::Agent;
use super::query::{ContainerQueries, Query};

/// The shortest timeout of the clients in the built-in policies.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Each timeout in a row doubles the interval of a query that [backs off](Query::backs_off), at most this often.
const MOST_DOUBLINGS: u32 = 3;
/// A command that took this long is slow. Unless it is the role or has a monitor, it then runs separately, and such execs use at most half of all slots, so that hanging commands
/// delay neither roles nor other commands.
const SLOW: Duration = Duration::from_secs(1);
/// Connections stay open for queries with an interval below this. A query over an open connection costs 1 to 3 ms of CPU and a new exec 42
/// ms, but each connection takes 3.5 MB as long as it is open, and there is room for only a few hundred.
const KEPT_BELOW: Duration = Duration::from_secs(60);
/// Time beyond two intervals for which a connection stays open, so that a late query still finds it.
const KEPT_FOR: Duration = Duration::from_secs(5);
/// Pause before the list of members is written again after a failure: the same as the default interval of roles.
const MEMBERS_RETRY: Duration = Duration::from_secs(5);
/// A pod that is only measured is first asked after this time, so that the hooks of its start and of a new controller come first.
const FIRST_MEASUREMENT: Duration = Duration::from_secs(20);
/// Size of a request without its queries: an address of at most 300 bytes, and a path of at most 4 KiB.
const REQUEST_FRAME: usize = 8 * 1024;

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
pub(super) enum Kind {
    Quick,
    Slow,
    /// A measurement in a pod that is asked nothing else.
    Background,
}

pub(super) struct ContainerState {
    pub(super) wanted: ContainerQueries,
    /// The agent that runs these queries in the pod.
    agent: Option<Arc<Agent>>,
    /// The start of the first interval.
    anchor: Instant,
    queries: BTreeMap<String, ScheduledQuery>,
    /// When it is due, for each kind in which it waits.
    pub(super) waits: BTreeMap<Kind, Instant>,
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
    /// Whether it was slow the last time.
    was_slow: bool,
    /// Whether it timed out the last time.
    timed_out: bool,
    /// How often its interval has been doubled because of timeouts.
    doublings: u32,
    /// See [`Ended::follows_kill`].
    follows_kill: bool,
}

impl ContainerState {
    pub(super) fn new(wanted: &ContainerQueries, now: Instant) -> Self {
        let agent = Agent::of(wanted).map(Arc::new);
        Self { wanted: wanted.clone(), agent, anchor: now, queries: BTreeMap::new(), waits: BTreeMap::new() }
    }

    /// Makes the role due now, without the help of an agent.
    pub(super) fn hurry(&mut self, now: Instant) {
        if let Some(role) = self.queries.get_mut("role") {
            role.at_once(now);
            role.afresh = true;
        }
    }

    /// Makes the role due now, because the runner was killed.
    pub(super) fn killed(&mut self, now: Instant) {
        if let Some(role) = self.queries.get_mut("role") {
            role.at_once(now);
            role.follows_kill = true;
        }
    }

    /// When the first query of this kind that may start is due.
    pub(super) fn due(&self, kind: Kind) -> Option<Instant> {
        let has_room = self.has_room();
        self.queries.values().filter(|scheduled| scheduled.may_start(kind, has_room)).map(|scheduled| scheduled.due).min()
    }

    /// Starts everything that is due, the role and the write check first, as far as it fits into one request. Of slow queries, only the one
    /// that has waited longest. Returns the request, and the agent if that answers it.
    pub(super) fn begin(&mut self, exec: u64, kind: Kind, pod_uid: &str, now: Instant) -> (Collect, Option<Arc<Agent>>) {
        let mut request = Collect { disk: self.wanted.disk.clone(), ..Collect::new(pod_uid.to_owned(), Vec::new()) };
        request.volumes = self.wanted.metered.iter().flatten().map(|mount| mount.path.clone()).collect();
        if kind == Kind::Quick {
            request.wait_ms = self.wait_ms();
            request.monitor = self.wanted.monitor_request();
        }
        let has_room = self.has_room();
        let due = self.queries.values_mut().filter(|scheduled| scheduled.may_start(kind, has_room) && scheduled.due <= now);
        let mut due: Vec<&mut ScheduledQuery> = due.collect();
        match kind {
            Kind::Quick => due.sort_by_key(|scheduled| (!scheduled.query.is_role(), scheduled.query.backs_off())),
            Kind::Slow | Kind::Background => {
                due.sort_by_key(|scheduled| (scheduled.query.backs_off(), scheduled.due));
                due.truncate(1);
            }
        }
        let mut size = REQUEST_FRAME + json_size(&request.monitor) + json_size(&request.volumes);
        let mut afresh = false;
        for scheduled in due {
            let probe = scheduled.query.request(&self.wanted.env);
            size += json_size(&probe);
            if size > MAX_REQUEST && !request.probes.is_empty() {
                break;
            }
            scheduled.under_way = Some(exec);
            afresh |= std::mem::take(&mut scheduled.afresh);
            request.probes.push(probe);
        }
        (request, self.agent.clone().filter(|_| !afresh))
    }

    /// Whether this exec has asked for the role, and has no answer yet.
    pub(super) fn awaits_role(&self, exec: u64) -> bool {
        self.queries.get("role").is_some_and(|role| role.under_way == Some(exec))
    }

    /// Ends a query of this exec. Without a `sample`, the agent has no answer yet.
    pub(super) fn answered(&mut self, exec: u64, name: &str, sample: Option<&Sample>, now: Instant) -> Option<Ended> {
        let was_down = self.pulse().is_some_and(|pulse| pulse.failed);
        let scheduled = self.queries.get_mut(name).filter(|scheduled| scheduled.under_way == Some(exec))?;
        if let Some(sample) = sample {
            scheduled.note(sample, &self.wanted);
        }
        let ended = scheduled.end(&self.wanted.pod, self.anchor, None, now);
        if was_down && self.pulse().is_some_and(|pulse| !pulse.failed && !pulse.was_slow) {
            self.queries.values_mut().filter(|scheduled| scheduled.doublings > 0).for_each(|scheduled| scheduled.due = now);
        }
        Some(ended)
    }

    /// Ends the queries of this exec that have no answer. They are due again at their next interval or after `pause`.
    pub(super) fn end(&mut self, exec: u64, pause: Option<Duration>, now: Instant) -> Vec<Ended> {
        let mut unanswered = Vec::new();
        for scheduled in self.queries.values_mut().filter(|scheduled| scheduled.under_way == Some(exec)) {
            scheduled.failed = true;
            unanswered.push(scheduled.end(&self.wanted.pod, self.anchor, pause, now));
        }
        unanswered
    }

    /// The query that shows whether the database answers promptly.
    fn pulse(&self) -> Option<&ScheduledQuery> {
        self.queries.get("role").or(self.queries.get("writes"))
    }

    /// Whether a metric, `identity` or `inspect` may start. They run beside each other only while the database answers promptly, and not
    /// at all while it hangs, unless a rule waits for their failure.
    fn has_room(&self) -> bool {
        let hangs = ["role", "writes"].iter().all(|name| self.queries.get(*name).is_some_and(|check| check.timed_out));
        if hangs && self.wanted.steady.is_empty() {
            return false;
        }
        let is_prompt = self.pulse().is_none_or(|pulse| pulse.under_way.is_none() && !pulse.was_slow);
        is_prompt || !self.queries.values().any(|scheduled| scheduled.query.backs_off() && scheduled.under_way.is_some())
    }

    /// How long the runner waits for the next request over the same connection. 0 if a new one is cheaper.
    fn wait_ms(&self) -> u64 {
        let quick = self.queries.values().filter(|scheduled| scheduled.kind == Kind::Quick);
        let shortest = quick.map(|scheduled| scheduled.query.every()).min().filter(|every| *every < KEPT_BELOW);
        shortest.map_or(0, |every| u64::try_from((2 * every + KEPT_FOR).as_millis()).unwrap_or(u64::MAX))
    }

    pub(super) fn update(&mut self, wanted: ContainerQueries, now: Instant) {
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
            if runs_again && scheduled.kind != Kind::Background {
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
    fn new(query: Query, now: Instant) -> Self {
        let is_background = matches!(query, Query::Capacity(_));
        Self {
            query,
            due: if is_background { now + FIRST_MEASUREMENT } else { now },
            kind: if is_background { Kind::Background } else { Kind::Quick },
            under_way: None,
            hurried: false,
            afresh: false,
            failed: false,
            was_slow: false,
            timed_out: false,
            doublings: 0,
            follows_kill: false,
        }
    }

    fn may_start(&self, kind: Kind, has_room: bool) -> bool {
        self.kind == kind && self.under_way.is_none() && (has_room || !self.query.backs_off())
    }

    fn note(&mut self, sample: &Sample, wanted: &ContainerQueries) {
        // Results of an agent take no longer to read if the command was slow.
        let has_run = sample.age_ms.is_none();
        // A client with a timeout of its own fails before the command is killed.
        let gave_up =
            sample.result != RunResult::Exited { code: 0 } && Duration::from_millis(sample.duration_ms) >= CLIENT_TIMEOUT;
        let timed_out = has_run && (sample.result == RunResult::TimedOut || gave_up);
        self.timed_out = timed_out;
        self.was_slow = timed_out || has_run && Duration::from_millis(sample.duration_ms) >= SLOW;
        // The monitor lives on the connection of the quick queries. Away from it, a query would stay slow.
        let runs_apart = if wanted.is_monitored(&sample.name) { timed_out } else { self.was_slow };
        if self.kind != Kind::Background {
            self.kind = if runs_apart && !self.query.is_role() { Kind::Slow } else { Kind::Quick };
        }
        let backs_off = self.query.backs_off() && !wanted.steady.contains(&sample.name);
        self.doublings = if timed_out && backs_off { MOST_DOUBLINGS.min(self.doublings + 1) } else { 0 };
        // A runner that does not know the command exits with 2, and will do so as long as the pod exists.
        self.failed = !matches!(sample.result, RunResult::Exited { code: 0 | 2 });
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
            _ => self.query.every().max(Duration::from_millis(1)),
        };
        let passed = |until: Instant| until.saturating_duration_since(anchor).as_nanos() / every.as_nanos();
        let skipped = passed(now).saturating_sub(passed(self.due));
        let next = u64::try_from((passed(now) + (1 << self.doublings)) * every.as_nanos()).unwrap_or(u64::MAX);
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

/// The bytes that a value takes in a request, with its comma.
fn json_size(value: &impl serde::Serialize) -> usize {
    serde_json::to_string(value).map_or(0, |text| text.len() + 1)
}
