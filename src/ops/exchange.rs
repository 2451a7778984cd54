//! Carries out an exchange of the data, step by step as `guardian_backup::exchange` decides. A restore and a migration each bring their own
//! [`Filling`].
//!
//! | module | what |
//! |---|---|
//! | `migration`, `restore`, `dump` | the ways to create the new data: from the old data, from the archive, and from a stored dump |
//! | `database`, `hidden_server` | a StatefulSet with the policy whose tasks run in it, and its server in a pod that no Service selects |
//! | `begin`, `preflight` | the running database, and what is checked while it still serves |
//! | `record` | the exchange in the ledgers, and which command carries it out |
//! | `park` | the finalizers and the placeholders |
//! | `worker` | the pods that the command creates |
//! | `templates` | the pod templates of both sides, with copies of what the old one reads |
//! | `volumes`, `files` | the pods in which the steps on the volumes run, and the swap, the undo and the deletion |
//! | `empty_database` | the restore of a database that waits without data |
//! | `archive` | the log and the base backup around a change of the data |

pub(crate) mod archive;
pub(crate) mod begin;
mod database;
pub(crate) mod dump;
pub(crate) mod empty_database;
mod files;
mod hidden_server;
pub(crate) mod migration;
mod park;
mod preflight;
pub(crate) mod record;
pub(crate) mod restore;
mod templates;
mod volumes;
mod worker;

use std::time::Duration;

use guardian_advice::scan::Kind;
use guardian_backup::exchange::crash_loop::crash_loop;
use guardian_backup::exchange::{self, Facts, Next};
use guardian_ledger::{Exchange, ExchangeStage as Stage, SideName};
use guardian_objects::{NamespaceLimits, Object, Pod, Typed, named};
use jiff::Timestamp;
use tokio::time::sleep;

use crate::ops::backup::damage;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::helper_pod::Disturbed;
use crate::plumbing::messages::printable;
use crate::plumbing::now;
use crate::plumbing::set::Set;
use crate::plumbing::signals::Signals;
use crate::plumbing::wait::{self, Found, Wait};

/// How often one command begins to create the new data, if its pods are deleted or its connections break.
const MOST_FILLS: u32 = 3;
/// How long the command waits for a rollback after a failure, or for a release while the pods are stopped.
pub(crate) const PATIENCE: Duration = Duration::from_mins(30);
/// How long a pod may take to start. A replica copies all data first.
const OPENING: Duration = Duration::from_hours(12);
/// How long a replica that has caught up may still lack a table.
const REPLICAS_FOLLOW: Duration = Duration::from_mins(3);
/// The pause between two looks while clients wait.
const QUICKLY: Duration = Duration::from_millis(300);
const SLOWLY: Duration = Duration::from_secs(1);
/// What each message begins with while no client is served.
const DOWN: &str = "[database down] ";

/// One way to create the new data.
pub(crate) trait Filling {
    /// Creates the new data in its folder, checks it, and returns the record with its identity.
    async fn fill(&self, driver: &Driver) -> Result<Exchange, Failure>;

    /// Looks whether the primary of this StatefulSet runs on the data toward which the exchange goes.
    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure>;

    /// Looks whether the replicas have the new data, after their pods have settled.
    async fn confirm_replicas(&self, _: &Driver) -> Result<Found<()>, Failure> {
        Ok(Found::Done(()))
    }
}

/// The command that carries an exchange out.
pub(crate) struct Driver {
    pub(crate) cluster: Cluster,
    pub(crate) namespace: String,
    pub(crate) exchange: Exchange,
    limits: NamespaceLimits,
}

/// What one command knows beyond the ledger.
#[derive(Default)]
struct Attempts {
    count: u32,
    is_filled: bool,
    /// The side whose release it has asked for.
    asked_for: Option<SideName>,
}

/// The end of a time that begins now.
pub(crate) fn deadline(within: Duration) -> Timestamp {
    now().saturating_add(within).unwrap_or(Timestamp::MAX)
}

impl Driver {
    /// Prints a sentence. While the pods are stopped, it says so.
    fn tell(&self, sentence: &str) {
        say!("{}{sentence}", if self.exchange.parks() { DOWN } else { "" });
    }

    /// Goes on until the exchange has ended, and returns a sentence about the result. It fails if the database has other data than was asked for.
    pub(crate) async fn run(&mut self, filling: &impl Filling) -> Result<String, Failure> {
        let wanted = self.exchange.target;
        let mut signals = Signals::new()?;
        let ended = tokio::select! {
            ended = Box::pin(self.drive(filling)) => ended,
            _ = signals.recv() => Err("the command was interrupted".into()),
        };
        if ended.as_ref().is_err_and(|error| error.cause::<record::Replaced>().is_some()) {
            return ended.map(|()| String::new());
        }
        // While the database still serves, an interrupted command leaves nothing behind.
        if ended.is_err() && self.exchange.stage == Stage::Awaiting && self.call_off().await.is_ok_and(|is_off| is_off) {
            Box::pin(self.drive(filling)).await?;
            return ended.map(|()| String::new()).map_err(|error| format!("{error}. The database has not been changed").into());
        }
        let Self { exchange, namespace, .. } = &*self;
        let stands = format!("{}: {}", exchange.progress(), exchange.advice(namespace));
        let state = if exchange.parks() { "The database is DOWN until another command goes on. " } else { "" };
        ended.map_err(|error| damage::quoting_stored(&stands, format!("{error}\n{state}The ledger says that {stands}")))?;
        let result = exchange.outcome(namespace);
        let why = exchange.failure.as_deref().unwrap_or("the awaited release was not applied in time");
        if exchange.target == wanted {
            Ok(format!("{result}."))
        } else {
            Err(damage::quoting_stored(why, format!("{why}\n{result}")))
        }
    }

    /// Turns an exchange back that has not stopped anything, if the templates allow that.
    async fn call_off(&mut self) -> Result<bool, Failure> {
        let present = self.exchange.side_on_volumes();
        if exchange::mismatch(&self.exchange, present, &self.cluster.sets(&self.namespace).await?).is_some() {
            return Ok(false);
        }
        self.record(Exchange { target: present, ..self.exchange.clone() }).await.map(|()| true)
    }

    async fn drive(&mut self, filling: &impl Filling) -> Result<(), Failure> {
        let mut attempts = Attempts::default();
        loop {
            let pause = if self.exchange.stage == Stage::Awaiting { SLOWLY } else { QUICKLY };
            let step = async || self.step(filling, &mut attempts).await;
            if Wait::within(Duration::MAX).every(pause).poll(|why| say!("{why}"), step).await? == Found::Done(true) {
                return Ok(());
            }
        }
    }

    /// Takes one step, and returns whether the exchange has ended.
    async fn step(&mut self, filling: &impl Filling, attempts: &mut Attempts) -> Result<Found<bool>, Failure> {
        let (facts, pods) = self.observe(attempts.is_filled).await?;
        let waiting = |why: &str| Found::Pending(format!("{}Waiting: {why}.", if facts.is_down { DOWN } else { "" }));
        match exchange::next_step(&self.exchange, &facts) {
            Next::Wait(why) => {
                if exchange::awaits_release(&self.exchange, &facts) && attempts.asked_for != Some(self.exchange.target) {
                    self.ask_for_release().await?;
                    attempts.asked_for = Some(self.exchange.target);
                }
                return Ok(waiting(&why));
            }
            Next::GiveUp(why) => return Err(format!("the {} cannot go on: {why}", self.exchange.noun()).into()),
            Next::End => return self.remove_copies().await.map(|()| Found::Done(true)),
            Next::Forget => return Box::pin(self.forget_failed_attempt()).await.map(|()| Found::Done(true)),
            Next::Record(next) => {
                // Clients have gone on writing while the command has waited for the rollback.
                if attempts.asked_for.is_some() && exchange::stops_serving_new_data(&self.exchange, &next, &facts) {
                    Box::pin(archive::store_newest_log(self)).await;
                }
                attempts.is_filled = false;
                self.record(*next).await?;
            }
            Next::Hold(names) => self.hold(&names, &pods).await?,
            Next::Stop(names) => self.stop(&names, &pods).await?,
            Next::Release(names) => self.release(&names, &pods).await?,
            Next::Fill => self.fill(filling, attempts).await?,
            Next::Swap => match self.swap().await {
                Err(error) if error.cause::<Disturbed>().is_some() => return Ok(waiting(&error.to_string())),
                swapped => {
                    swapped?;
                    self.record(self.exchange.at(Stage::Swapped, now())).await?;
                }
            },
            Next::Confirm => {
                self.confirm(filling).await?;
                self.record(self.exchange.at(Stage::Done, now())).await?;
            }
        }
        Ok(Found::Done(false))
    }

    /// The pods are held by now, so no change of the release can start one too early.
    async fn ask_for_release(&self) -> Result<(), Failure> {
        let Exchange { target, until, .. } = self.exchange;
        let (templates, sets) = tokio::try_join!(self.templates(), self.cluster.sets(&self.namespace))?;
        for wanted in templates.servers(&self.exchange, target) {
            let stored = named(&sets, wanted.set.name());
            if target == SideName::New && self.exchange.stage == Stage::Awaiting {
                self.require_accepted(stored, wanted.set).await?;
            }
            if let Some(steps) = stored.and_then(|stored| exchange::recreation_steps(stored, wanted.set)) {
                self.tell(&steps);
            }
        }
        let action = match target {
            SideName::New => "upgrade the release, or merge the change",
            SideName::Old => "roll the release back, or revert the change",
        };
        self.tell(&format!(
            "Now {action} in Git. The webhook admits it until {until:.0}, and this command goes on as soon as it arrives. With --wait or \
             --atomic, Helm needs a --timeout that is longer than the pause."
        ));
        Ok(())
    }

    /// What the next step depends on, and the pods on which that is based. The ledger is read last, so a command that was suspended and
    /// has been replaced never acts on pods that it has seen afterwards.
    async fn observe(&self, is_filled: bool) -> Result<(Facts, Vec<Pod>), Failure> {
        let Self { cluster, namespace, exchange, .. } = self;
        let (sets, pods, claims) =
            tokio::try_join!(cluster.sets(namespace), pods(cluster, namespace), cluster.claims(namespace))?;
        let (old, ()) = tokio::try_join!(self.ledger_of(exchange.old.primary()), self.require_own())?;
        let facts = Facts::of(exchange, &sets, &pods, now()).with_claims(exchange, &claims);
        Ok((Facts { is_filled, has_failover: old.outage.failover.is_some(), doubts_data: old.doubts_data(), ..facts }, pods))
    }

    async fn fill(&mut self, filling: &impl Filling, attempts: &mut Attempts) -> Result<(), Failure> {
        let is_repeated = self.exchange.fills > 0;
        attempts.count += 1;
        self.record(Exchange { fills: self.exchange.fills + 1, ..self.exchange.clone() }).await?;
        let work = async {
            if is_repeated {
                self.remove_new_files(files::Database::Stopped).await?;
            }
            filling.fill(self).await
        };
        let filled = tokio::select! {
            filled = Box::pin(work) => filled,
            interrupted = self.until_fill_is_needless() => return interrupted.and(self.remove_workers().await),
        };
        let mut next = self.exchange.clone();
        match filled {
            Ok(filled) => {
                next = filled;
                attempts.is_filled = true;
            }
            Err(error) if attempts.count < MOST_FILLS && worker::is_worth_new_pods(&error) => {
                self.tell(&format!("Warning: {error}. The new data is created again."));
            }
            Err(error) => {
                self.require_own().await?;
                self.tell(&format!("The new data could not be created: {error}"));
                if next.kind().changes_release() {
                    let again = next.command("continue", &self.namespace);
                    self.tell(&format!("The old files are unchanged. Roll the release back, and the database starts on them. To try again instead, run {again}."));
                }
                (next.failure, next.until) =
                    (Some(printable(&error.to_string()).chars().take(600).collect()), deadline(PATIENCE));
            }
        }
        self.remove_workers().await?;
        self.record(next).await
    }

    /// Returns when the release is rolled back, or a pod has got free.
    async fn until_fill_is_needless(&self) -> Result<(), Failure> {
        loop {
            sleep(2 * SLOWLY).await;
            match self.observe(false).await.map(|(facts, _)| exchange::next_step(&self.exchange, &facts)) {
                Err(error) if !error.is_passing() => return Err(error),
                Ok(Next::Record(_)) => return Ok(()),
                _ => {}
            }
        }
    }

    /// Waits until the primary runs on the right data, and until all replicas follow it.
    async fn confirm(&self, filling: &impl Filling) -> Result<(), Failure> {
        let side = self.exchange.side(self.exchange.target);
        self.wake_sets().await?;
        // The pods of an empty database wait for the next attempt.
        if self.exchange.target == SideName::Old && self.ledger_of(side.primary()).await?.content.empty.is_some() {
            return Ok(());
        }
        let primary = Wait::within(OPENING).poll(
            |why| say!("Waiting for the primary: {why}"),
            async || {
                self.require_own().await?;
                let set = Set::open(&self.cluster, &self.namespace, side.primary()).await?;
                let view = set.view().await?;
                if !self.exchange.returns_to_damaged_files() {
                    worker::require_starting(&view, &self.namespace)?;
                }
                if view.pods.is_empty()
                    && let Some(why) = self.cluster.refusals(&self.namespace).await.get(set.name())
                {
                    return Ok(Found::Pending(format!("the database is down until its pod is created. {}", printable(why))));
                }
                filling.confirm(&self.exchange, &set).await
            },
        );
        primary.await?.or_fail(|why| format!("gave up waiting for the primary: {why}"))?;
        if self.exchange.returns_to_damaged_files() {
            return Ok(());
        }
        say!("The primary runs on the {} data.", self.exchange.target.as_str());
        let (replicas, ()) = tokio::join!(self.until_settled(), Box::pin(archive::resume(self)));
        replicas?;
        wait::until("the replicas", REPLICAS_FOLLOW, async || filling.confirm_replicas(self).await).await
    }

    /// Fails if a pod of the target keeps crashing.
    async fn refuse_crash_loop(&self) -> Result<(), Failure> {
        let side = self.exchange.side(self.exchange.target);
        let mut members = pods(&self.cluster, &self.namespace).await?;
        members.retain(|pod| exchange::has_pod(&self.exchange, pod.name()) && !pod.is_deleted());
        members.sort_by_key(|pod| pod.name() != exchange::first_pod(side));
        crash_loop(&members).map_or(Ok(()), |why| Err(format!("{why}, and `guardian status` quotes its log").into()))
    }

    async fn until_settled(&self) -> Result<(), Failure> {
        for layout in &self.exchange.side(self.exchange.target).sets {
            wait::until(&format!("StatefulSet {}", layout.name), OPENING, async || {
                self.require_own().await?;
                self.refuse_crash_loop().await?;
                let set = Set::open(&self.cluster, &self.namespace, &layout.name).await?;
                let view = set.view().await?;
                let policy = set.policy(&set.observe().await?).await?;
                Ok(view.unsettled(&policy).map_or(Found::Done(()), Found::Pending))
            })
            .await?;
        }
        Ok(())
    }
}

/// All pods of a namespace.
pub(crate) async fn pods(cluster: &Cluster, namespace: &str) -> Result<Vec<Pod>, Failure> {
    all_of_kind(cluster, Kind { api_version: "v1", kind: "Pod", resource: "pods", title: "pods" }, Some(namespace)).await
}

/// All objects of a kind in a namespace, or in the cluster.
async fn all_of_kind<K: Typed>(cluster: &Cluster, kind: Kind, namespace: Option<&str>) -> Result<Vec<K>, Failure> {
    Ok(cluster.objects(kind, namespace).await?.into_iter().filter_map(Object::into_kind).collect())
}

/// A random ID of lowercase letters.
fn random_id(letters: usize) -> String {
    (0..letters).map(|_| fastrand::lowercase()).collect()
}
