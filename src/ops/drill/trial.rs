//! One incident, from its beginning to its row of the report.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use guardian_advice::drill::incident::{Fault, Incident, Target};
use guardian_advice::drill::report::{Losses, Outcome, Row};
use guardian_advice::drill::writes::{Client, Mark, Writes};
use guardian_ledger::{Ledger, Record};
use guardian_lifecycle::request::outage::bypass;
use guardian_objects::{Pod, names};
use guardian_status::problem::Problem;
use kube::api::LogParams;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::cause::{Awaited, Cause, Stop};
use super::copy::Copy;
use super::members::{Answers, Members};
use super::point_in_time::Archive;
use super::{Drill, commands};
use crate::ops::status;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::outage;
use crate::plumbing::sandbox::Sandbox;
use crate::plumbing::settled::{View, container_id};
use crate::plumbing::wait::{self, Found, Wait};

/// The first start gets at least this time, because it may have to pull images and to provision volumes.
const FIRST_START: Duration = Duration::from_mins(5);
/// The pause before the members are asked again.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// The interval at which a long wait says what it waits for.
const PROGRESS: Duration = Duration::from_secs(15);
/// A scale-out is taken back if a pod has found no node within this part of the timeout.
const SCHEDULING_SHARE: u32 = 4;
/// The number of lines that a failure shows of each container's log.
const LOG_LINES: i64 = 8;

/// Runs the incidents of one drill, and remembers what was written and lost.
pub(super) struct Trials<'a> {
    sandbox: &'a Sandbox,
    copy: &'a Copy,
    options: &'a Drill<'a>,
    /// Chooses the replica of a random drill.
    random: Option<Rng>,
    writes: Writes,
    /// The writes that every member had at the last comparison.
    verified: Mark,
    /// The numbers that an earlier row has reported as lost.
    reported: BTreeSet<u64>,
    /// The history at the end of the last incident.
    history: Vec<Record>,
    has_recovered: bool,
}

/// What is known about an incident in progress.
struct Trial<'a> {
    row: Row,
    /// The StatefulSet whose pods it hits.
    subject: &'a Copy,
    began: Instant,
    /// The writes before it.
    before: Mark,
    /// The writes that every member had before it.
    replicated: Mark,
    lost: BTreeMap<String, BTreeSet<u64>>,
    /// The ordinals that a scale-out has added.
    added: Range<u32>,
}

impl<'a> Trials<'a> {
    pub(super) fn new(sandbox: &'a Sandbox, copy: &'a Copy, options: &'a Drill<'a>) -> Self {
        Self {
            sandbox,
            copy,
            options,
            random: options.random.map(|(_, seed)| Rng::with_seed(seed.into())),
            writes: Writes::new(copy.commands.iter().flat_map(Client::all_of).map(|(client, _)| client)),
            verified: Mark::default(),
            reported: BTreeSet::new(),
            history: Vec::new(),
            has_recovered: false,
        }
    }

    pub(super) const fn has_recovered(&self) -> bool {
        self.has_recovered
    }

    /// Waits for the first start of the copy.
    pub(super) async fn start(&mut self, began: Instant) -> Result<Row, Failure> {
        let mut trial = Trial { began, ..self.begin("start") };
        let ended = self.recover(&mut trial, Vec::new(), self.options.timeout.max(FIRST_START)).await;
        self.end(trial, ended, true).await
    }

    pub(super) async fn run(&mut self, incident: &Incident) -> Result<Row, Failure> {
        let skipped = |why: String| Row { outcome: Outcome::Skipped(why), ..Row::new(incident.to_string()) };
        if !self.has_recovered {
            return Ok(skipped("the StatefulSet has not recovered".to_owned()));
        }
        let (sandbox, own) = (self.sandbox, self.observe().await?);
        // A primary that is alone in its StatefulSet may have its replicas in another one.
        let is_for_replica = |fault: &Fault| fault.target() == Some(Target::Replica) && !matches!(fault, Fault::Lag(_));
        let partner = self.copy.partners.iter().find(|partner| partner.commands.is_some());
        let partner = partner.filter(|_| own.pods.len() == 1 && incident.0.iter().all(is_for_replica));
        let (copy, view) = match partner {
            Some(partner) => (partner, sandbox.view(partner).await?),
            None => (self.copy, own),
        };
        let members = Members::of(sandbox, copy, &view);
        let primary = members.primary().await;
        let replicas: Vec<u32> = view.pods.keys().copied().filter(|ordinal| *ordinal != primary || partner.is_some()).collect();
        let replica = self.random.as_mut().map_or(replicas.last(), |random| random.choice(&replicas)).copied();
        let cause = Cause { sandbox, copy, members, options: self.options, view: &view, primary, replica };
        if let Some(why) = cause.obstacle(incident).await {
            return Ok(skipped(why));
        }
        self.observe().await?;
        let mut trial = Trial { subject: copy, ..self.begin(&incident.to_string()) };
        let targets = incident.0.iter().filter_map(|fault| fault.target()).flat_map(|target| cause.ordinals(target));
        trial.row.pods = targets.collect::<BTreeSet<_>>().into_iter().map(|ordinal| cause.pod(ordinal)).collect();
        say!("{incident}{}", if trial.row.pods.is_empty() { String::new() } else { format!(" ({})", trial.row.pods.join(", ")) });
        let ended = self.inject_faults(&mut trial, &cause, incident).await;
        self.end(trial, ended, incident.is_planned()).await
    }

    /// Restores to a moment while the clients write. It must have every write that was acknowledged before, and none that was sent after.
    pub(super) async fn restore_to_moment(&mut self, archive: &Archive) -> Result<Row, Failure> {
        let mut row = Row::new("point-in-time".to_owned());
        if !self.has_recovered {
            return Ok(Row { outcome: Outcome::Skipped("the StatefulSet has not recovered".to_owned()), ..row });
        }
        say!("{}", row.incident);
        let before = self.observe().await.map(|_| self.writes.mark())?;
        let moment = archive.store_log().await?;
        let after = self.observe().await.map(|_| self.writes.mark())?;
        // The archive gets later writes too, which the restore has to leave out.
        sleep(ASK_AGAIN).await;
        archive.store_log().await?;
        let began = Instant::now();
        row.outcome = match archive.numbers_at(moment).await {
            Err(error) => Outcome::Failed(error.to_string()),
            Ok(numbers) => match ((&before.missing_in(&numbers) - &self.reported).len(), after.later_in(&numbers).len()) {
                (0, 0) => Outcome::Passed,
                (missing, later) => Outcome::Failed(format!(
                    "at {moment}, {missing} earlier writes are missing, and {later} later ones are there"
                )),
            },
        };
        Ok(Row { recovered_after: Some(began.elapsed()), ..row })
    }

    /// Reads the copy and the log of the clients. An error of the API server that passes must not end a drill of many hours.
    async fn observe(&mut self) -> Result<View, Failure> {
        wait::until("the API server", self.options.timeout, async || {
            let view = self.sandbox.view(self.copy).await?;
            self.read_writes().await.map(|()| Found::Done(view))
        })
        .await
    }

    /// Reads each StatefulSet of the group. The first one is the drill's own.
    async fn views(&self) -> Result<Vec<(&'a Copy, View)>, Failure> {
        let mut views = Vec::new();
        for copy in self.copy.with_partners() {
            views.push((copy, self.sandbox.view(copy).await?));
        }
        Ok(views)
    }

    /// The numbers of each member of the group.
    async fn numbers(&self, views: &[(&Copy, View)]) -> Answers {
        let mut all = Answers::new();
        for (copy, view) in views {
            if let Some(commands) = &copy.commands {
                all.extend(Members::of(self.sandbox, copy, view).numbers(commands).await);
            }
        }
        all
    }

    fn begin(&self, name: &str) -> Trial<'a> {
        let (before, replicated) = (self.writes.mark(), self.verified.clone());
        Trial {
            row: Row::new(name.to_owned()),
            subject: self.copy,
            began: Instant::now(),
            before,
            replicated,
            lost: BTreeMap::new(),
            added: 0..0,
        }
    }

    async fn inject_faults(&mut self, trial: &mut Trial<'a>, cause: &Cause<'_>, incident: &Incident) -> Result<(), Stop> {
        let (mut awaited, mut skipped) = (Vec::new(), None);
        for fault in &incident.0 {
            match cause.fault(*fault).await {
                Ok(more) => awaited.extend(more),
                // The faults before this one have to be over before the next incident.
                Err(skip @ Stop::Skipped(_)) => {
                    skipped = Some(skip);
                    break;
                }
                Err(stop) => return Err(stop),
            }
            match *fault {
                Fault::Manual => trial.began = Instant::now(),
                Fault::ScaleOut(count) => trial.added = cause.view.set.ordinals().end..cause.view.set.ordinals().end + count,
                _ => {}
            }
        }
        let has_scaled = awaited.iter().any(|awaited| matches!(awaited, Awaited::Replicas(_)));
        let recovered = self.recover(trial, awaited, self.options.timeout).await;
        if has_scaled && matches!(recovered, Ok(()) | Err(Stop::Skipped(_))) {
            trial.added = 0..0;
            let awaited = cause.scale(cause.view.set.replicas()).await.map_err(|stop| match stop {
                Stop::Skipped(why) => Stop::Failed(why),
                stop => stop,
            })?;
            self.recover(trial, awaited, self.options.timeout).await?;
        }
        recovered.and(skipped.map_or(Ok(()), Err))
    }

    /// Waits until the StatefulSet has recovered: its pods are ready, the guardian has finished, the clients write, and every member has
    /// their latest writes.
    async fn recover(&mut self, trial: &mut Trial<'a>, mut awaited: Vec<Awaited>, within: Duration) -> Result<(), Stop> {
        let (began, mut reported, mut settled) = (Instant::now(), Instant::now(), None);
        let look = async || match self.look(trial, &mut awaited, &mut settled, began).await {
            Ok(None) => Ok(Found::Done(Ok(()))),
            Ok(Some(why)) => {
                if reported.elapsed() >= PROGRESS {
                    say!("  {} s: {}", trial.began.elapsed().as_secs(), printable(&why));
                    reported = Instant::now();
                }
                Ok(Found::Pending(why))
            }
            Err(Stop::Error(error)) => Err(error),
            Err(stop) => Ok(Found::Done(Err(stop))),
        };
        match Wait::within(within).poll(|_| (), look).await.map_err(Stop::Error)? {
            Found::Done(ended) => ended,
            Found::Pending(why) => Err(Stop::Failed(format!("it has not recovered after {} s: {why}", within.as_secs()))),
        }
    }

    /// Says why the StatefulSet has not recovered yet. `settled` has the writes at the moment since which its pods are in order.
    async fn look(
        &mut self,
        trial: &mut Trial<'a>,
        awaited: &mut Vec<Awaited>,
        settled: &mut Option<Mark>,
        began: Instant,
    ) -> Result<Option<String>, Stop> {
        let looked = Instant::now();
        let views = self.views().await.map_err(Stop::Error)?;
        let Some((_, view)) = views.iter().find(|(copy, _)| copy.set() == trial.subject.set()) else { return Ok(None) };
        self.read_writes().await.map_err(Stop::Error)?;
        let mut added = view.pods.iter().filter(|(ordinal, _)| trial.added.contains(ordinal)).map(|(_, pod)| pod);
        if let Some(pod) = added.find(|pod| pod.condition("PodScheduled").is_some_and(|scheduled| scheduled.status() == "False"))
            && began.elapsed() >= self.options.timeout / SCHEDULING_SHARE
        {
            return Err(Stop::Skipped(format!("no node has room for {}", pod.name())));
        }
        let pending = self.pending(trial.subject, view, awaited).await;
        if view.set.replicas() == 0 && view.pods.is_empty() && pending.is_none() {
            return Ok(None);
        }
        if let Some(why) = pending.or_else(|| views.iter().find_map(|(copy, view)| view.unsettled(&copy.policy))) {
            *settled = None;
            return Ok(Some(why));
        }
        if let Some(why) = self.writes.stalled_since(settled.get_or_insert_with(|| self.writes.mark())) {
            return Ok(Some(why));
        }
        if let Some(why) = self.compare(trial, &views).await {
            // The clients have to write again. With a mark of the next look, they would seem stalled, and that would hide this reason.
            *settled = Some(self.writes.mark());
            sleep(ASK_AGAIN).await;
            return Ok(Some(why));
        }
        trial.row.recovered_after = Some(looked.duration_since(trial.began));
        Ok(None)
    }

    /// Forgets what has happened, wakes a server whose hang is over, and says what is still awaited.
    async fn pending(&self, copy: &Copy, view: &View, awaited: &mut Vec<Awaited>) -> Option<String> {
        let name = |ordinal: &u32| names::pod(copy.set(), ordinal);
        let mut first = None;
        for one in std::mem::take(awaited) {
            let why = match &one {
                Awaited::End { ordinal, container_id: id, wake } => {
                    let is_same = view.pods.get(ordinal).and_then(|pod| container_id(pod, &copy.container)) == Some(id);
                    let is_due = is_same && wake.is_some_and(|wake| wake <= Instant::now());
                    if !is_same || is_due && Members::of(self.sandbox, copy, view).signal(&name(ordinal), "CONT").await.is_ok() {
                        continue;
                    }
                    Some(format!("{} {}", name(ordinal), if wake.is_some() { "hangs" } else { "has not restarted" }))
                }
                Awaited::Demotion(ordinal) if !view.labelled_primaries(&copy.policy).contains(ordinal) => continue,
                Awaited::Demotion(ordinal) => Some(format!("{} is still the primary", name(ordinal))),
                Awaited::Replicas(count) => (view.set.replicas() != *count).then(|| "members have not left".to_owned()),
            };
            first = first.or(why);
            awaited.push(one);
        }
        first
    }

    async fn read_writes(&mut self) -> Result<(), Failure> {
        if self.copy.client.is_none() {
            return Ok(());
        }
        let pods = self.sandbox.api::<Pod>();
        let pod = Pod::from_json(json!(call("read the pod of the clients", pods.get(commands::NAME)).await?));
        let Some(status) = pod.status_of(&self.copy.container) else { return Ok(()) };
        if status.waiting().is_some() {
            return Ok(());
        }
        // The API server drops the fraction of a second, so some lines are read again.
        let since = self.writes.read_until.and_then(|time| time.checked_sub(Duration::from_secs(1)).ok());
        let options = LogParams {
            timestamps: true,
            since_time: since,
            container: Some(self.copy.container.clone()),
            ..LogParams::default()
        };
        let log = call("read the log of the clients", pods.logs(commands::NAME, &options)).await?;
        if let Some(end) = status.termination() {
            let why = printable(if end.message().is_empty() { log.lines().last().unwrap_or_default() } else { end.message() });
            return Err(format!("the pod of the clients has ended. It needs a shell in the database's image: {why}").into());
        }
        self.writes.read(&log);
        Ok(())
    }

    /// Compares the members with the acknowledged writes, and notes what they have lost. Says which one has not caught up.
    async fn compare(&mut self, trial: &mut Trial<'a>, views: &[(&Copy, View)]) -> Option<String> {
        let (commands, goal) = (self.copy.commands.as_ref()?, self.writes.mark());
        let pods = views.iter().filter(|(copy, _)| copy.commands.is_some()).map(|(_, view)| view.pods.len()).sum();
        if let Some(why) = Members::of(self.sandbox, self.copy, &views.first()?.1).miscounted(commands, pods).await {
            return Some(why);
        }
        let mut numbers = self.numbers(views).await;
        if numbers.is_empty() {
            return Some("drill.list prints `none` in every pod".to_owned());
        }
        // A replica may apply writes out of order, and may lag a little. So whatever is missing gets a second chance.
        let is_complete = |numbers: &Answers| behind(&goal, numbers).is_none() && self.newly_lost(&goal, numbers).is_empty();
        if !is_complete(&numbers) {
            sleep(ASK_AGAIN).await;
            numbers = self.numbers(views).await;
        }
        if let Some(why) = behind(&goal, &numbers) {
            return Some(why);
        }
        self.note_lost(trial, &goal, &numbers);
        self.verified = goal;
        None
    }

    fn newly_lost(&self, goal: &Mark, numbers: &Answers) -> BTreeMap<String, BTreeSet<u64>> {
        let mut lost = goal.lost(&numbers.iter().map(|(pod, numbers)| (pod.clone(), numbers.clone().ok())).collect());
        lost.values_mut().for_each(|numbers| numbers.retain(|number| !self.reported.contains(number)));
        lost.retain(|_, numbers| !numbers.is_empty());
        lost
    }

    fn note_lost(&self, trial: &mut Trial<'a>, goal: &Mark, numbers: &Answers) {
        for (pod, lost) in self.newly_lost(goal, numbers) {
            trial.lost.entry(pod).or_default().extend(lost);
        }
    }

    async fn end(&mut self, mut trial: Trial<'a>, ended: Result<(), Stop>, is_planned: bool) -> Result<Row, Failure> {
        trial.row.outcome = match ended {
            Ok(()) => Outcome::Passed,
            Err(Stop::Skipped(why)) => Outcome::Skipped(why),
            Err(Stop::Failed(why)) => Outcome::Failed(why),
            Err(Stop::Error(error)) => return Err(error),
        };
        let view = self.observe().await?;
        self.has_recovered = !matches!(trial.row.outcome, Outcome::Failed(_));
        let mut now = None;
        if !self.has_recovered {
            trial.row.recovered_after = None;
            now = crate::plumbing::now().checked_add(self.sandbox.cluster.ahead().await).ok();
            if self.copy.commands.is_some() {
                let (goal, numbers) = (self.writes.mark(), self.numbers(&self.views().await?).await);
                self.note_lost(&mut trial, &goal, &numbers);
                trial.row.unchecked = numbers.into_iter().filter_map(|(pod, numbers)| numbers.is_err().then_some(pod)).collect();
            }
        }
        let Trial { mut row, before, replicated, lost, began, .. } = trial;
        row.clients = self.writes.since(&before, now).collect();
        self.reported.extend(lost.values().flatten());
        row.judge(Losses::of(lost, &replicated, !is_planned && self.copy.may_lose()));
        let history: Vec<Record> = view.ledger.iter().flat_map(Ledger::records).collect();
        row.history = history.iter().filter(|record| !self.history.contains(record)).cloned().collect();
        self.history = history;
        if let Outcome::Failed(why) = &mut row.outcome {
            let own_fault = outage::within(&self.sandbox.cluster, began.elapsed()).await.or_else(|| bypass(&row.history));
            if let Some(cause) = own_fault.filter(|cause| view.is_guarded() && !why.contains(cause)) {
                *why = format!("{cause}. The policy may not be at fault: {why}");
            }
            row.details = self.details(&view).await;
        }
        Ok(row)
    }

    /// What `guardian status` says, and the end of the log of each container that is not ready.
    async fn details(&self, view: &View) -> Vec<String> {
        let Sandbox { cluster, namespace, .. } = self.sandbox;
        let mut details = Vec::new();
        if view.is_guarded()
            && let Some(known) = status::of_set(cluster, namespace, self.copy.set()).await
        {
            let problems = known.problems(crate::plumbing::now()).into_iter().filter(Problem::is_open);
            details.extend(problems.filter(|problem| !problem.kind.has_own_key()).map(|problem| problem.details));
            let holds: Vec<String> = known
                .holds()
                .iter()
                .map(|hold| hold.why.clone())
                .filter(|why| !details.iter().any(|said| said.ends_with(why)))
                .collect();
            details.extend(holds);
        }
        for pod in view.pods.values().filter(|pod| !pod.is_ready()) {
            let name = pod.name();
            for container in [names::INIT_HOOK, &self.copy.container] {
                let options =
                    LogParams { container: Some(container.to_owned()), tail_lines: Some(LOG_LINES), ..LogParams::default() };
                let log = call("read a log", self.sandbox.api::<Pod>().logs(name, &options)).await.unwrap_or_default();
                details.extend(log.lines().map(|line| format!("{name}/{container}: {line}")));
            }
        }
        details
    }
}

fn behind(goal: &Mark, numbers: &Answers) -> Option<String> {
    numbers.iter().find_map(|(pod, numbers)| match numbers {
        Err(why) => Some(why.clone()),
        Ok(numbers) => (!goal.is_reached_by(numbers)).then(|| format!("{pod} lacks the latest writes, so it does not replicate")),
    })
}
