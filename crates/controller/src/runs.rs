//! The runs of hooks that this process carries out: queued by a reconciliation, started within limits, and kept with their result until it is
//! in the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::SinkExt as _;
use futures::channel::mpsc;
use guardian_cluster::clock::Clock;
use guardian_cluster::errors;
use guardian_cluster::mutex::Mutex;
use guardian_cluster::runner::{Exec, ExecError, HeldFor, Order};
use guardian_cluster::set_key::SetKey;
use guardian_hook::protocol::Outcome;
use guardian_lifecycle::snapshot::Taken;
use guardian_lifecycle::{Loss, RunEnd};
use jiff::Timestamp;
use kube::Client;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, Id, JoinError, JoinSet};
use tokio::time::{Instant, sleep_until};

use super::metrics::Metrics;
use super::queue_delays::{LONG_WAIT, QueueDelays, ReportedDelay};

/// How many runs of each [kind](Kind) may be in progress at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// In total. An open exec takes 1.3 MB outside of the controller, so 32 take about 40 MB.
    pub global: usize,
    /// In one namespace: a quarter, so that an outage of one team does not delay the pods of another.
    pub per_namespace: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { global: 32, per_namespace: 8 }
    }
}

/// Runs that share slots: those of one hook. Otherwise, members that leave for hours would keep others from coming back, and long hooks would delay the
/// `switchover` for a drain, which waits for only 100 s.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Hook {
        name: String,
        /// Whether it may take longer than [`SHORT`].
        is_long: bool,
        /// Whether it has failed before. It may do so for days, and keeps nothing waiting that has just become due.
        is_again: bool,
    },
    Task,
    /// Asks for the outcome of a command that another program has started.
    Question,
}

/// A hook whose `timeout` is longer has other slots than one that may be awaited.
const SHORT: Duration = Duration::from_mins(2);

/// What a run has brought.
enum Done {
    Run(Outcome),
    Snapshots(Taken),
}

/// A run has ended.
pub(super) struct Finished {
    pub(super) set: SetKey,
    /// Whether the roles are worth querying now. `fence` changes none, and the queries would compete with the failover.
    pub(super) may_move_role: bool,
}

/// How long a StatefulSet's runs have been waiting for a slot.
pub(super) enum Wait {
    /// Not long yet; it would be at this time.
    Short(Instant),
    /// So long that it is reported, with this explanation.
    Long(String),
}

/// All current runs of all StatefulSets. Each one is claimed in a ledger, so there are never more than there are pods.
pub(super) struct Runs {
    client: Client,
    exec: Arc<dyn Exec>,
    clock: Clock,
    bounds: Bounds,
    metrics: Metrics,
    jobs: Mutex<BTreeMap<String, Job>>,
    changed: Notify,
}

struct Job {
    set: SetKey,
    kind: Kind,
    /// When the reconciliation that queued it became due.
    due: Instant,
    /// When this process first tried to reach the runner.
    since: Option<Timestamp>,
    /// Notified when what the run holds is no longer needed.
    thaw: Arc<Notify>,
    stage: Stage,
}

enum Stage {
    /// Waits for a slot. The lowest number is first.
    Queued {
        number: u64,
        since: Instant,
        order: Box<Order>,
    },
    Running(AbortHandle),
    Ended(RunEnd),
}

impl Runs {
    pub(super) fn new(client: Client, exec: Arc<dyn Exec>, clock: Clock, bounds: Bounds, metrics: Metrics) -> Self {
        Self { client, exec, clock, bounds, metrics, jobs: Mutex::default(), changed: Notify::new() }
    }

    /// The limits.
    pub(super) const fn bounds(&self) -> Bounds {
        self.bounds
    }

    /// Queues a run of a StatefulSet that has been due since `due`. A run that is already queued or running is left alone.
    pub(super) fn enqueue(&self, set: &SetKey, due: Instant, order: Order) {
        let mut jobs = self.jobs.lock();
        let since = match jobs.get(&order.request.run_id) {
            // The runner has not received it yet.
            None | Some(Job { stage: Stage::Ended(RunEnd::Lost { loss: Loss::NoConnection, .. }), .. }) => None,
            Some(Job { stage: Stage::Ended(_), since, .. }) => *since,
            Some(_) => return,
        };
        let number = jobs.values().map(Job::number).max().map_or(0, |last| last + 1);
        let (run_id, kind) = (order.request.run_id.clone(), Kind::of(&order));
        let stage = Stage::Queued { number, since: Instant::now(), order: Box::new(order) };
        jobs.insert(run_id, Job { set: set.clone(), kind, due, since, thaw: Arc::default(), stage });
        drop(jobs);
        self.changed.notify_one();
    }

    /// The runs of a StatefulSet: those in progress, and the results of the others.
    pub(super) fn of(&self, set: &SetKey) -> (BTreeSet<String>, BTreeMap<String, RunEnd>) {
        let (mut running, mut ends) = (BTreeSet::new(), BTreeMap::new());
        for (id, job) in self.jobs.lock().iter().filter(|(_, job)| job.set == *set) {
            match &job.stage {
                Stage::Ended(end) => drop(ends.insert(id.clone(), end.clone())),
                _ => drop(running.insert(id.clone())),
            }
        }
        (running, ends)
    }

    /// How long the runs of a StatefulSet have been waiting for a slot, if any are.
    pub(super) fn wait_of(&self, set: &SetKey) -> Option<Wait> {
        let jobs = self.jobs.lock();
        // With a free slot, a run is about to start.
        let is_stuck = |job: &&Job| !self.has_place(&Self::under_way(&jobs, &job.kind), &set.namespace);
        let waiting = jobs.values().filter(|job| job.set == *set && job.kind.is_reported() && job.waits_since().is_some());
        let since = waiting.filter(is_stuck).filter_map(Job::waits_since).min()?;
        let late = since + LONG_WAIT;
        let Bounds { global, per_namespace } = self.bounds;
        let why = format!(
            "hooks are waiting for others to end: at most {per_namespace} of a kind run at a time in namespace {}, and {global} in total",
            set.namespace
        );
        Some(if late > Instant::now() { Wait::Short(late) } else { Wait::Long(why) })
    }

    /// Drops runs of a StatefulSet that are no longer open in its ledger, because they are finished or superseded. Commands that still run in
    /// a pod end by themselves.
    pub(super) fn keep_only(&self, set: &SetKey, open: impl Fn(&str) -> bool) {
        self.jobs.lock().retain(|id, job| {
            let keep = job.set != *set || open(id);
            if let (false, Stage::Running(task)) = (keep, &job.stage) {
                task.abort();
            }
            keep
        });
        self.changed.notify_one();
    }

    /// Lets go what these runs of a StatefulSet hold.
    pub(super) fn thaw(&self, set: &SetKey, is_over: impl Fn(&str) -> bool) {
        let jobs = self.jobs.lock();
        jobs.iter().filter(|(id, job)| job.set == *set && is_over(id)).for_each(|(_, job)| job.thaw.notify_one());
    }

    /// Replaces the requests of runs that still wait for a slot. They name the primary and the other pods, which may have changed since.
    pub(super) fn refresh(&self, set: &SetKey, now: impl Fn(&str) -> Option<Order>) {
        for (id, job) in self.jobs.lock().iter_mut().filter(|(_, job)| job.set == *set) {
            if let Stage::Queued { order, .. } = &mut job.stage
                && let Some(now) = now(id)
            {
                **order = now;
            }
        }
    }

    /// Starts nothing more for a StatefulSet: its queued runs are dropped. Their claims stay in the ledger, and the runs are continued when
    /// the StatefulSet may go on.
    pub(super) fn withdraw(&self, set: &SetKey) {
        self.jobs
            .lock()
            .retain(|_, job| job.set != *set || !matches!(&job.stage, Stage::Queued { order, .. } if !order.only_asks()));
        self.changed.notify_one();
    }

    /// Number of runs that are queued or running.
    pub(super) fn open(&self) -> usize {
        self.jobs.lock().values().filter(|job| !matches!(job.stage, Stage::Ended(_))).count()
    }

    /// Carries the runs out. Sends the StatefulSet of each run that has ended to `finished`, of each run that has started after a long wait
    /// to `begun`, and reports about long waits to `said`. Dropping this closes all connections; the runners in the pods continue.
    pub(super) async fn drive(
        &self,
        mut finished: mpsc::Sender<Finished>,
        mut begun: mpsc::Sender<SetKey>,
        said: mpsc::UnboundedSender<ReportedDelay>,
    ) {
        let mut tasks = JoinSet::new();
        let mut names: BTreeMap<Id, String> = BTreeMap::new();
        let mut delays = QueueDelays::default();
        loop {
            for set in self.start(&mut tasks, &mut names) {
                let _ = begun.send(set).await;
            }
            let again = self.look(&mut delays, &said);
            tokio::select! {
                () = self.changed.notified() => {}
                () = sleep_until(again.unwrap_or_else(Instant::now)), if again.is_some() => {}
                Some(done) = tasks.join_next_with_id() => {
                    let id = done.as_ref().map_or_else(JoinError::id, |(id, _)| *id);
                    let ended = names.remove(&id).and_then(|run_id| self.end(&run_id, done.map(|(_, result)| result)));
                    if let Some(ended) = ended {
                        // Waits only while the queue is far behind. The receiver outlives this task.
                        let _ = finished.send(ended).await;
                    }
                }
            }
        }
    }

    /// Reports long waits. Returns when to check again.
    fn look(&self, delays: &mut QueueDelays, said: &mpsc::UnboundedSender<ReportedDelay>) -> Option<Instant> {
        let (mut longest, mut waiting) = (BTreeMap::new(), 0);
        for (job, since) in self.jobs.lock().values().filter_map(|job| Some((job, job.waits_since()?))) {
            waiting += 1;
            if job.kind.is_reported() && longest.get(&job.set.namespace).is_none_or(|(first, _)| since < *first) {
                longest.insert(job.set.namespace.clone(), (since, job.set.clone()));
            }
        }
        let (fresh, again) = delays.look(&longest, Instant::now());
        self.metrics.waiting_runs.set(waiting);
        self.metrics.braked_namespaces.set(i64::try_from(delays.count()).unwrap_or(i64::MAX));
        // The receiver lives as long as this task.
        fresh.into_iter().for_each(|fresh| drop(said.unbounded_send(fresh)));
        again
    }

    /// Starts every run for which there is a slot. Returns the StatefulSets whose run had waited for long.
    fn start(&self, tasks: &mut JoinSet<Result<Done, ExecError>>, names: &mut BTreeMap<Id, String>) -> Vec<SetKey> {
        let (mut jobs, mut late) = (self.jobs.lock(), Vec::new());
        while let Some((run_id, order)) = self.next(&jobs) {
            let Some(job) = jobs.get_mut(&run_id) else { return late };
            late.extend(job.waits_since().filter(|since| since.elapsed() >= LONG_WAIT).map(|_| job.set.clone()));
            let (exec, client, thaw) = (Arc::clone(&self.exec), self.client.clone(), Arc::clone(&job.thaw));
            let task = tasks.spawn(async move {
                match &order.held_for {
                    None => exec.run(&order).await.map(Done::Run),
                    Some(HeldFor::Rule { ready }) => {
                        exec.hold(&order, ready.as_deref(), Box::pin(thaw.notified())).await.map(Done::Run)
                    }
                    Some(HeldFor::Snapshots(snapshots)) => {
                        Ok(Done::Snapshots(crate::snapshots::take(snapshots, &client, &*exec, &order).await))
                    }
                }
            });
            names.insert(task.id(), run_id);
            job.since.get_or_insert_with(|| self.clock.now());
            self.metrics.hook_lateness.observe(job.due.elapsed().as_secs_f64());
            job.stage = Stage::Running(task);
        }
        late
    }

    /// The next run, of the first kind that has a free slot.
    fn next(&self, jobs: &BTreeMap<String, Job>) -> Option<(String, Box<Order>)> {
        let kinds: BTreeSet<&Kind> = jobs.values().filter(|job| job.waits_since().is_some()).map(|job| &job.kind).collect();
        kinds.into_iter().find_map(|kind| self.next_of(jobs, kind))
    }

    /// The next run of a kind: from the namespace with the fewest runs in progress, and of those the one that has waited longest.
    fn next_of(&self, jobs: &BTreeMap<String, Job>, kind: &Kind) -> Option<(String, Box<Order>)> {
        let busy = Self::under_way(jobs, kind);
        let waiting = jobs.iter().filter(|(_, job)| job.kind == *kind).filter_map(|(id, job)| match &job.stage {
            Stage::Queued { number, order, .. } if self.has_place(&busy, &order.namespace) => {
                Some((busy.get(order.namespace.as_str()).copied().unwrap_or_default(), *number, id, order))
            }
            _ => None,
        });
        waiting.min_by_key(|(under_way, number, _, _)| (*under_way, *number)).map(|(_, _, id, order)| (id.clone(), order.clone()))
    }

    /// Whether another run may start in a namespace, with these already in progress.
    fn has_place(&self, busy: &BTreeMap<&str, usize>, namespace: &str) -> bool {
        let here = busy.get(namespace).copied().unwrap_or_default();
        here < self.bounds.per_namespace && busy.values().sum::<usize>() < self.bounds.global
    }

    /// Number of runs of a kind in progress, by namespace.
    fn under_way<'j>(jobs: &'j BTreeMap<String, Job>, kind: &Kind) -> BTreeMap<&'j str, usize> {
        let mut busy = BTreeMap::new();
        for job in jobs.values().filter(|job| job.kind == *kind) {
            if matches!(job.stage, Stage::Running(_)) {
                *busy.entry(job.set.namespace.as_str()).or_default() += 1;
            }
        }
        busy
    }

    /// Stores the result of a run. `None` if nothing waits for it any more.
    fn end(&self, run_id: &str, result: Result<Result<Done, ExecError>, JoinError>) -> Option<Finished> {
        let now = self.clock.now();
        let mut jobs = self.jobs.lock();
        let job = jobs.get_mut(run_id)?;
        let since = job.since.unwrap_or(now);
        let lost = |loss, why| RunEnd::Lost { since, at: now, loss, why };
        job.stage = Stage::Ended(match result {
            Ok(Ok(Done::Run(outcome))) => RunEnd::answer(outcome, since, now),
            Ok(Ok(Done::Snapshots(taken))) => RunEnd::Snapshots(Box::new(taken)),
            Ok(Err(error)) => lost(loss(&error), errors::chain(&error)),
            Err(error) => lost(Loss::NoAnswer, format!("running it failed: {error}")),
        });
        let is_fence = matches!(&job.kind, Kind::Hook { name, .. } if name == "fence");
        Some(Finished { set: job.set.clone(), may_move_role: !is_fence })
    }
}

impl Kind {
    fn of(order: &Order) -> Self {
        let request = &order.request;
        if order.only_asks() {
            return Self::Question;
        }
        if request.hook.starts_with("tasks.") {
            return Self::Task;
        }
        let is_long = Duration::from_millis(request.timeout_ms) > SHORT;
        let is_again = request.env.get("GUARDIAN_ATTEMPT").is_some_and(|attempt| attempt != "1");
        Self::Hook { name: request.hook.clone(), is_long, is_again }
    }

    /// Whether it is reported that runs of this kind wait for long. Tasks on a schedule are often due at the same time, and can wait. Of a hook that has failed,
    /// that is reported already.
    const fn is_reported(&self) -> bool {
        !matches!(self, Self::Task | Self::Hook { is_again: true, .. })
    }
}

impl Job {
    fn waits_since(&self) -> Option<Instant> {
        match self.stage {
            Stage::Queued { since, .. } => Some(since),
            _ => None,
        }
    }

    fn number(&self) -> u64 {
        match self.stage {
            Stage::Queued { number, .. } => number,
            _ => 0,
        }
    }
}

fn loss(error: &ExecError) -> Loss {
    match error {
        ExecError::Denied(_) => Loss::Denied,
        _ if error.is_before_the_request() => Loss::NoConnection,
        _ => Loss::NoAnswer,
    }
}

#[cfg(test)]
mod tests;
