//! Runs the commands for roles and metrics in the pods regularly, limited in rate and number, and fair between namespaces.
//!
//! A reconciliation sets what is queried in the pods of a StatefulSet; the queries then run independently. All commands that are due in a
//! container at the same time go there in one exec, and each answer is used as soon as it arrives. The role comes first, and can be queried
//! again while a later command still hangs. A command that was slow runs separately from then on. Intervals that pass without a free slot are
//! skipped and counted, never made up for. The intervals of a container start at its first query, so that commands with the same interval stay
//! together.
//!
//! | module | what |
//! |---|---|
//! | `query` | what is asked in the pods |
//! | `schedule`, `queue` | when each query of a container is due, and which container is next |
//! | `kills` | runners that are killed between two queries |
//! | `inspections` | the problems and facts that the databases have reported |
//! | `failures` | the checks that keep failing |
//! | `meters` | how much disk space and memory the pods use |
//! | `agent` | pods whose own agent runs the queries |
//! | `roles`, `writes`, `identities`, `samples`, `members_files` | what the pods have answered: their roles, whether they accept writes, which data they have, their metrics, and whether they have the list of members |

mod agent;
mod failures;
mod identities;
mod inspections;
mod kills;
mod members_files;
mod meters;
mod query;
mod queue;
mod roles;
mod samples;
mod schedule;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub(super) use agent::address;
use failures::Failures;
use futures::channel::mpsc;
use futures::{FutureExt as _, SinkExt as _, StreamExt as _};
use guardian_cluster::clock::Clock;
use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::{Exec, ExecError};
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::{Collected, Sample};
use guardian_objects::names;
use guardian_policy::Policy;
use guardian_policy::probe::{End, Failure};
use identities::Identities;
use inspections::Inspections;
use kills::Kills;
use members_files::MembersFiles;
use meters::Meters;
pub(super) use query::{Container, ContainerQueries, Query};
use queue::{Key, PACE, Queue};
use roles::Roles;
pub use samples::Samples;
use tokio::sync::Notify;
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};
use writes::Writes;

use super::metrics::Metrics;

/// The same after a query over a connection that is already open.
const OPEN_PACE: Duration = Duration::from_millis(2);
/// Pause after a missing permission, which only a person can grant.
const DENIED_PAUSE: Duration = Duration::from_secs(5 * 60);
/// Pause after a query to a pod whose runner is too old or missing, which does not change as long as the pod exists.
const UNABLE_PAUSE: Duration = Duration::from_secs(10 * 60);
/// Pause before an agent that did not accept its queries gets them again, because each attempt is an exec.
const NOT_TAKEN_PAUSE: Duration = Duration::from_secs(60);

/// All queries, and the stores for their answers.
pub(super) struct Collector {
    exec: Arc<dyn Exec>,
    roles: Roles,
    writes: Writes,
    identities: Identities,
    inspections: Inspections,
    failures: Failures,
    meters: Meters,
    samples: Samples,
    members_files: MembersFiles,
    metrics: Metrics,
    queue: Mutex<Queue>,
    /// The pods, by UID, and their containers in which a query has found no runner.
    without_runner: Mutex<BTreeMap<SetKey, BTreeSet<(String, String)>>>,
    changed: Notify,
}

type Done = Result<(), ExecError>;

/// What a running exec reports before it ends.
enum Progress {
    Answer(Collected),
    /// The time for the answer to `role` has passed. The exec goes on, so that a slow API server gets no further ones.
    RoleIsDue,
}

impl Collector {
    pub(super) fn new(exec: Arc<dyn Exec>, clock: Clock, samples: Samples, metrics: Metrics) -> Self {
        let identities = Identities::new(clock.clone());
        let writes = Writes::new(clock.clone());
        let meters = Meters::new(clock.clone());
        let roles = Roles::new(clock, metrics.role_answers.clone());
        Self {
            exec,
            roles,
            writes,
            identities,
            inspections: Inspections::default(),
            failures: Failures::default(),
            meters,
            samples,
            members_files: MembersFiles::default(),
            metrics,
            queue: Mutex::default(),
            without_runner: Mutex::default(),
            changed: Notify::new(),
        }
    }

    /// The roles that the pods have reported.
    pub(super) const fn roles(&self) -> &Roles {
        &self.roles
    }

    /// The results of the write check.
    pub(super) const fn writes(&self) -> &Writes {
        &self.writes
    }

    /// The identities of their data.
    pub(super) const fn identities(&self) -> &Identities {
        &self.identities
    }

    /// The problems and facts of their databases.
    pub(super) const fn inspections(&self) -> &Inspections {
        &self.inspections
    }

    /// The checks that fail in them.
    pub(super) const fn failures(&self) -> &Failures {
        &self.failures
    }

    /// Their use of disk space and memory.
    pub(super) const fn meters(&self) -> &Meters {
        &self.meters
    }

    /// Everything else that they have reported.
    pub(super) const fn samples(&self) -> &Samples {
        &self.samples
    }

    /// Why a pod of the StatefulSet has no current list of members, if that is the case.
    pub(super) fn members_files(&self, set: &SetKey) -> Option<String> {
        self.members_files.why_not(set)
    }

    /// Replaces the queries for the pods of a StatefulSet. New and changed ones are due at once.
    pub(super) fn keep(&self, set: &SetKey, policy: Option<&Policy>, asked: BTreeMap<Container, ContainerQueries>) {
        self.roles.keep(set, &asked);
        self.writes.keep(set, policy, &asked);
        self.identities.keep(set, &asked);
        self.inspections.keep(set, &asked);
        self.failures.keep(set, &asked);
        self.meters.keep(set, &asked);
        self.samples.keep(set, policy, &asked);
        self.members_files.keep(set, &asked);
        self.queue.lock().keep(set, asked);
        self.changed.notify_one();
    }

    /// Ends all queries of a StatefulSet that is gone.
    pub(super) fn forget(&self, set: &SetKey) {
        self.keep(set, None, BTreeMap::new());
        self.without_runner.lock().remove(set);
    }

    /// Returns and forgets the pods, by UID, and their containers in which a query has found no runner.
    pub(super) fn take_without_runner(&self, set: &SetKey) -> BTreeSet<(String, String)> {
        self.without_runner.lock().remove(set).unwrap_or_default()
    }

    /// Queries the roles of a StatefulSet now, because something has happened to it.
    pub(super) fn hurry(&self, set: &SetKey) {
        self.queue.lock().hurry(set);
        self.changed.notify_one();
    }

    /// Runs the queries, and sends the StatefulSets whose roles have changed to `heard`. Dropping this closes all connections, which ends the
    /// commands in the pods.
    pub(super) async fn drive(&self, mut heard: mpsc::Sender<SetKey>) {
        let (answered, mut answers) = mpsc::unbounded();
        let mut tasks = JoinSet::new();
        let mut numbers: BTreeMap<Id, u64> = BTreeMap::new();
        let mut free = Instant::now();
        let mut kills = Kills::default();
        loop {
            let wake = self.start(&mut tasks, &mut numbers, &mut free, &answered);
            let mut news = Vec::new();
            tokio::select! {
                () = self.changed.notified() => {}
                () = sleep_until(wake.unwrap_or_else(Instant::now)), if wake.is_some() => {}
                key = kills.next() => self.queue.lock().killed(&key),
                Some((number, progress)) = answers.next() => news.extend(self.advance(number, progress)),
                Some(done) = tasks.join_next_with_id() => {
                    // All its answers have arrived by now, and are handled before its end.
                    while let Ok((number, progress)) = answers.try_recv() {
                        news.extend(self.advance(number, progress));
                    }
                    let id = done.as_ref().map_or_else(JoinError::id, |(id, _)| *id);
                    let number = numbers.remove(&id);
                    if let Some(key) = number.and_then(|number| self.queue.lock().key_with_role(number)) {
                        kills.watch(&*self.exec, key);
                    }
                    news.extend(number.and_then(|number| self.end(number, done.map(|(_, asked)| asked))));
                }
            }
            for set in news {
                // Waits only while the queue is far behind. The receiver outlives this task.
                let _ = heard.send(set).await;
            }
        }
    }

    /// Starts what is due, within the limits. Returns when to check again, if nothing happens before.
    fn start(
        &self,
        tasks: &mut JoinSet<Done>,
        numbers: &mut BTreeMap<Id, u64>,
        free: &mut Instant,
        answered: &mpsc::UnboundedSender<(u64, Progress)>,
    ) -> Option<Instant> {
        let now = Instant::now();
        let mut queue = self.queue.lock();
        loop {
            let next = queue.next(now)?;
            let at = next.due.max(*free);
            if at > now {
                return Some(at);
            }
            let due = next.due;
            let Some((number, queries, agent)) = queue.begin(next, now) else { continue };
            let is_open = agent.is_some() || self.exec.is_open(&queries);
            *free = now + if is_open { OPEN_PACE } else { PACE };
            self.metrics.collect_lateness.observe(now.duration_since(due).as_secs_f64());
            let (exec, answered) = (Arc::clone(&self.exec), answered.clone());
            // One answer per query and volume, and one line of resource usage. Anything beyond that is dropped.
            let mut left = queries.request.probes.len() + queries.request.volumes.len() + 1;
            let patience = queue.awaited_role(number).map(|(_, patience)| patience);
            let task = tasks.spawn(async move {
                let mut hear = |line| {
                    if left > 0
                        && matches!(
                            line,
                            Collected::Probe(_) | Collected::Volume(_) | Collected::Usage(_) | Collected::Waits { .. }
                        )
                    {
                        left -= 1;
                        // `drive` owns the receiver and this task.
                        let _ = answered.unbounded_send((number, Progress::Answer(line)));
                    }
                };
                let mut asking = match &agent {
                    Some(agent) => agent::ask(&*exec, agent, &queries, &mut hear).boxed(),
                    None => exec.collect(&queries, &mut hear),
                };
                if let Some(patience) = patience {
                    if let Ok(done) = timeout(patience, &mut asking).await {
                        return done;
                    }
                    let _ = answered.unbounded_send((number, Progress::RoleIsDue));
                }
                asking.await
            });
            numbers.insert(task.id(), number);
        }
    }

    /// Handles what an exec reports. Returns the StatefulSet if something about it has changed.
    fn advance(&self, number: u64, progress: Progress) -> Option<SetKey> {
        match progress {
            Progress::Answer(line) => self.answer(number, line),
            Progress::RoleIsDue => {
                let ((set, container), patience) = self.queue.lock().awaited_role(number)?;
                self.roles.miss(&set, &container.pod_uid, patience).then_some(set)
            }
        }
    }

    /// Handles a line of an answer. Returns the StatefulSet if something about it has changed.
    fn answer(&self, number: u64, line: Collected) -> Option<SetKey> {
        let key = self.queue.lock().key(number)?.clone();
        match line {
            Collected::Probe(sample) => {
                let ended = self.queue.lock().answered(number, &sample.name, Some(&sample), Instant::now())?;
                self.count_skipped(&ended);
                let is_stale = sample.age_ms.is_some_and(|age_ms| agent::is_stale(&ended.query, age_ms));
                let answer = if is_stale { Err(stale()) } else { Ok(&sample) };
                let is_news = !is_stale && self.failures.hear(&key, &ended.query, &sample);
                (self.hear(&key, &ended, answer) || is_news).then_some(key.0)
            }
            Collected::Waits { name, age_ms } => {
                let ended = self.queue.lock().answered(number, &name, None, Instant::now())?;
                self.count_skipped(&ended);
                let is_stale = agent::is_stale(&ended.query, age_ms);
                (is_stale && self.hear(&key, &ended, Err(stale()))).then_some(key.0)
            }
            // Usage of the agent's sidecar, not of the application.
            Collected::Usage(_) if key.1.name == names::AGENT => None,
            Collected::Usage(usage) => {
                let every = self.queue.lock().shortest(&key)?;
                self.samples.uses(&key.0, &key.1, usage, every);
                self.meters.hear_usage(&key, &usage).then_some(key.0)
            }
            Collected::Volume(reading) => self.meters.hear_volume(&key, &reading).then_some(key.0),
            _ => None,
        }
    }

    /// Handles the end of an exec: queries without an answer have failed. Returns the StatefulSet if something about it has changed.
    fn end(&self, number: u64, asked: Result<Done, JoinError>) -> Option<SetKey> {
        let lacks_runner = matches!(asked, Ok(Err(ExecError::NoRunner)));
        let (failure, pause) = failed(asked);
        let (key, unanswered) = self.queue.lock().end(number, pause, Instant::now())?;
        if lacks_runner {
            self.without_runner.lock().entry(key.0.clone()).or_default().insert((key.1.pod_uid.clone(), key.1.name.clone()));
        }
        let mut is_news = lacks_runner;
        for ended in &unanswered {
            self.count_skipped(ended);
            is_news |= self.hear(&key, ended, Err(failure.clone()));
        }
        is_news.then_some(key.0)
    }

    /// Stores an answer. Returns whether it changes what is known about a role, writes or the data, or whether the pod has the list of members.
    fn hear(&self, key @ (set, container): &Key, ended: &schedule::Ended, answer: Result<&Sample, Failure>) -> bool {
        match &ended.query {
            Query::Role(_) => self.roles.hear(set, &container.pod_uid, answer, ended.follows_kill),
            Query::Writes(_) => self.writes.hear(set, &container.pod_uid, answer),
            Query::Identity(_) => {
                let is_news = self.inspections.hear_identity(set, &container.pod_uid, &answer);
                self.identities.hear(set, &container.pod_uid, answer) || is_news
            }
            Query::Inspect(_) => self.inspections.hear(set, &container.pod_uid, answer),
            Query::Metric(metric) => {
                self.samples.hear(set, (&container.pod_uid, &ended.pod), metric, answer);
                false
            }
            Query::Reserve(_) => self.meters.hear_reserve(key, answer),
            Query::Usage(_) | Query::Capacity(_) | Query::Stop(_) => false,
            Query::Members(..) => self.members_files.hear(set, (&container.pod_uid, &ended.pod), answer),
        }
    }

    fn count_skipped(&self, ended: &schedule::Ended) {
        let kind = match ended.query {
            Query::Role(_) => "role",
            Query::Writes(_) => "writes",
            Query::Identity(_) => "identity",
            Query::Inspect(_) => "inspect",
            Query::Reserve(_) => "reserve",
            Query::Stop(_) => "stop",
            Query::Capacity(_) => "capacity",
            Query::Members(..) => "members",
            Query::Metric(_) | Query::Usage(_) => "metric",
        };
        self.metrics.collect_skipped.with_label_values(&[kind]).inc_by(ended.skipped);
    }
}

/// The agent responds, but has stopped running commands.
fn stale() -> Failure {
    Failure { end: End::Unreachable, why: "the pod's agent has not run its commands for more than two intervals".to_owned() }
}

/// The failure of the unanswered queries, and a pause if trying again at the next interval would be useless.
fn failed(asked: Result<Done, JoinError>) -> (Failure, Option<Duration>) {
    let failure = |end, why| Failure { end, why };
    match asked {
        Ok(Ok(())) => (failure(End::Unreachable, "the runner returned no result".to_owned()), None),
        Ok(Err(error)) => {
            let (end, pause) = match &error {
                ExecError::Denied(_) => (End::Denied, Some(DENIED_PAUSE)),
                ExecError::Unsupported | ExecError::NoRunner => (End::Unable, Some(UNABLE_PAUSE)),
                ExecError::NotTaken(_) => (End::Unreachable, Some(NOT_TAKEN_PAUSE)),
                _ => (End::Unreachable, None),
            };
            let why = errors::chain(&error);
            (failure(end, why), pause)
        }
        Err(error) => (failure(End::Unreachable, format!("the query failed: {error}")), None),
    }
}

#[cfg(test)]
mod tests;
