//! Carries out an exchange of the data, step by step as `guardian_core::exchange` decides. A restore and a migration each bring their own
//! [`Filling`].
//!
//! | module | what |
//! |---|---|
//! | `begin` | what is checked and stored while the database still serves |
//! | `record` | the exchange in the ledgers, and which command carries it out |
//! | `park` | the finalizers and the placeholders |
//! | `worker` | the pods that the command creates |
//! | `templates` | the pod templates of both sides, with copies of what the old one reads |
//! | `files` | the swap, and the removal of the files that are set aside |

pub(crate) mod begin;
pub(crate) mod files;
mod park;
pub(crate) mod record;
pub(crate) mod templates;
pub(crate) mod worker;

use std::time::Duration;

use guardian_core::exchange::{Facts, Next};
use guardian_core::ledger::{Exchange, ExchangeStage as Stage, Toward};
use guardian_core::scan::Kind;
use jiff::Timestamp;
use serde_json::Value;
use tokio::time::sleep;

use super::cluster::Cluster;
use super::failure::Failure;
use super::messages::printable;
use super::now;
use super::set::Set;
use super::signals::Signals;
use super::wait::{self, Found, Wait};
use worker::Disturbed;

/// How often one command begins to create the new data, if its pods are deleted or its connections break.
const MOST_FILLS: u32 = 3;
/// How long the command waits for a rollback after a failure, or for a release while the pods are stopped.
pub(crate) const PATIENCE: Duration = Duration::from_mins(30);
/// How long a pod may take to start. A replica copies all data first.
const OPENING: Duration = Duration::from_hours(12);
/// The pause between two looks while clients wait.
const QUICKLY: Duration = Duration::from_millis(300);
const SLOWLY: Duration = Duration::from_secs(1);

/// One way to create the new data.
pub(crate) trait Filling {
    /// Creates the new data in its folder, checks it, and returns its identity.
    async fn fill(&self, driver: &Driver) -> Result<Option<String>, Failure>;

    /// Looks whether the primary of this StatefulSet runs on the data toward which the exchange goes.
    async fn confirm(&self, exchange: &Exchange, set: &Set) -> Result<Found<()>, Failure>;
}

/// The command that carries an exchange out.
pub(crate) struct Driver {
    pub(crate) cluster: Cluster,
    pub(crate) namespace: String,
    pub(crate) exchange: Exchange,
}

/// What one command knows beyond the ledger.
#[derive(Default)]
struct Attempts {
    count: u32,
    is_filled: bool,
}

/// The end of a time that begins now.
pub(crate) fn deadline(within: Duration) -> Timestamp {
    now().saturating_add(within).unwrap_or(Timestamp::MAX)
}

impl Driver {
    /// Goes on until the exchange has ended, and returns a sentence about the result. It fails if the database has other data than was asked for.
    pub(crate) async fn run(&mut self, filling: &impl Filling) -> Result<String, Failure> {
        let (wanted, mut signals) = (self.exchange.toward, Signals::new()?);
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
        let (exchange, namespace) = (&self.exchange, &self.namespace);
        let stands = format!("{}: {}", exchange.progress(), exchange.advice(namespace));
        let state = if exchange.parks() { "The database is DOWN until another command goes on. " } else { "" };
        ended.map_err(|error| format!("{error}\n{state}The ledger says that {stands}"))?;
        let result = match (exchange.toward, exchange.opened) {
            (Toward::Old, None) => format!("The {} was not carried out, and the database runs on its old data", exchange.noun()),
            (side, _) => format!("The database runs on its {} data. Note that {stands}", side.as_str()),
        };
        let why = exchange.failure.as_deref().unwrap_or("the awaited release was not applied in time");
        if exchange.toward == wanted { Ok(format!("{result}.")) } else { Err(format!("{why}\n{result}").into()) }
    }

    /// Turns an exchange back that has not stopped anything, if the templates allow that.
    async fn call_off(&mut self) -> Result<bool, Failure> {
        let present = self.exchange.present();
        if self.exchange.misfit(present, &self.cluster.sets(&self.namespace).await?).is_some() {
            return Ok(false);
        }
        self.record(Exchange { toward: present, ..self.exchange.clone() }).await.map(|()| true)
    }

    async fn drive(&mut self, filling: &impl Filling) -> Result<(), Failure> {
        let mut attempts = Attempts::default();
        loop {
            let pause = if self.exchange.stage == Stage::Awaiting { SLOWLY } else { QUICKLY };
            let step = async || self.step(filling, &mut attempts).await;
            if Wait::within(Duration::MAX).every(pause).poll(|why| say!("Waiting: {why}."), step).await? == Found::Done(true) {
                return Ok(());
            }
        }
    }

    /// Takes one step, and returns whether the exchange has ended.
    async fn step(&mut self, filling: &impl Filling, attempts: &mut Attempts) -> Result<Found<bool>, Failure> {
        let (next, pods) = self.decide(attempts.is_filled).await?;
        match next {
            Next::Wait(why) => return Ok(Found::Pending(why)),
            Next::GiveUp(why) => return Err(format!("the {} cannot go on: {why}", self.exchange.noun()).into()),
            Next::End => return self.remove_copies().await.map(|()| Found::Done(true)),
            Next::Forget => return self.forget().await.map(|()| Found::Done(true)),
            Next::Record(next) => {
                attempts.is_filled = false;
                self.record(*next).await?;
            }
            Next::Hold(names) => self.hold(&names, &pods).await?,
            Next::Stop(names) => self.stop(&names, &pods).await?,
            Next::Release(names) => self.release(&names, &pods).await?,
            Next::Fill => self.fill(filling, attempts).await?,
            Next::Swap => match self.swap().await {
                Err(error) if error.cause::<Disturbed>().is_some() => return Ok(Found::Pending(error.to_string())),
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

    /// The next step, and the pods on which it is based. The ledger is read last, so a command that was suspended and has been
    /// replaced never acts on pods that it has seen afterwards.
    async fn decide(&self, is_filled: bool) -> Result<(Next, Vec<Value>), Failure> {
        let (sets, pods) = tokio::try_join!(self.cluster.sets(&self.namespace), pods(&self.cluster, &self.namespace))?;
        let has_failover = self.ledger_of(self.exchange.old.primary()).await?.outage.failover.is_some();
        let claims = self.cluster.claims(&self.namespace).await?;
        self.require_own().await?;
        let facts = Facts::of(&self.exchange, &sets, &pods, now()).with_claims(&self.exchange, &claims);
        let facts = Facts { is_filled, has_failover, ..facts };
        Ok((self.exchange.next(&facts), pods))
    }

    async fn fill(&mut self, filling: &impl Filling, attempts: &mut Attempts) -> Result<(), Failure> {
        let is_repeated = self.exchange.fills > 0;
        attempts.count += 1;
        self.record(Exchange { fills: self.exchange.fills + 1, ..self.exchange.clone() }).await?;
        let work = async {
            if is_repeated {
                self.remove_new_files().await?;
            }
            let identity = filling.fill(self).await?;
            self.remove_workers().await.map(|()| identity)
        };
        let filled = tokio::select! {
            filled = Box::pin(work) => filled,
            interrupted = self.until_fill_is_needless() => return interrupted.and(self.remove_workers().await),
        };
        let mut next = self.exchange.clone();
        match filled {
            Ok(identity) => (next.new.identity, attempts.is_filled) = (identity, true),
            Err(error) if attempts.count < MOST_FILLS && (error.is_passing() || error.cause::<Disturbed>().is_some()) => {
                say!("Warning: {error}. The new data is created again.");
            }
            Err(error) => {
                self.require_own().await?;
                say!("The new data could not be created: {error}");
                if next.replay.is_none() {
                    let again = next.command("continue", &self.namespace);
                    say!(
                        "The old files are unchanged. Roll the release back, and the database starts on them. To try again instead, run {again}."
                    );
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
            match self.decide(false).await {
                Err(error) if !error.is_passing() => return Err(error),
                Ok((Next::Record(_), _)) => return Ok(()),
                _ => {}
            }
        }
    }

    /// Waits until the primary runs on the right data, and until all replicas follow it.
    async fn confirm(&self, filling: &impl Filling) -> Result<(), Failure> {
        let side = self.exchange.side(self.exchange.toward);
        self.wake_sets().await?;
        for (number, part) in side.sets.iter().enumerate() {
            let mut is_confirmed = number > 0;
            wait::until(&format!("StatefulSet {}", part.name), OPENING, async || {
                self.require_own().await?;
                let set = Set::open(&self.cluster, &self.namespace, &part.name).await?;
                let view = set.view().await?;
                worker::require_starting(&view, &self.namespace, is_confirmed)?;
                if !is_confirmed {
                    let Found::Done(()) = filling.confirm(&self.exchange, &set).await? else {
                        return Ok(Found::Pending("its primary does not run yet".to_owned()));
                    };
                    say!("The primary runs on the {} data.", self.exchange.toward.as_str());
                    is_confirmed = true;
                }
                let policy = set.policy(&set.observe().await?).await?;
                Ok(view.unsettled(&policy).map_or(Found::Done(()), Found::Pending))
            })
            .await?;
        }
        Ok(())
    }
}

/// All pods of a namespace.
pub(crate) async fn pods(cluster: &Cluster, namespace: &str) -> Result<Vec<Value>, Failure> {
    cluster.objects(Kind { api_version: "v1", kind: "Pod", resource: "pods", title: "pods" }, Some(namespace)).await
}
