//! Keeps an exchange in the ledgers of all StatefulSets that take part. Only the command that has written it last may act.

use std::time::Duration;

use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Exchange, ExchangeStage as Stage, Ledger, State, Verdict};
use guardian_objects::{StatefulSet, named};
use guardian_policy::reason;

use super::{Driver, begin, preflight, random_id};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::wait::{self, Found};
use crate::plumbing::{ledger, now};

/// For how long a write is repeated while the API server does not answer.
const WRITING: Duration = Duration::from_mins(10);

/// The exchanges in which a StatefulSet has taken part, oldest first. The StatefulSet need not exist any more.
pub(crate) async fn find(cluster: &Cluster, namespace: &str, set: &str) -> Result<Vec<Exchange>, Failure> {
    let mut all = ledger::read(cluster, (namespace, set, "")).await?.state.exchanges;
    for exchange in &mut all {
        for other in exchange.clone().sets() {
            let copies = ledger::read(cluster, (namespace, other, "")).await?.state.exchanges;
            if let Some(newer) = copies.into_iter().find(|copy| copy.id == exchange.id && copy.version > exchange.version) {
                *exchange = newer;
            }
        }
    }
    Ok(all)
}

impl Driver {
    /// A command that has not recorded anything yet, and so may only look.
    pub(super) async fn new(cluster: &Cluster, namespace: &str, exchange: Exchange) -> Result<Self, Failure> {
        let limits = preflight::limits(cluster, namespace).await?;
        let exchange = Exchange { driver: random_id(4), ..exchange };
        Ok(Self { cluster: cluster.clone(), namespace: namespace.to_owned(), exchange, limits })
    }

    /// Makes this command the one that carries an exchange out, and ends the work of any earlier one.
    pub(crate) async fn take_over(cluster: &Cluster, namespace: &str, exchange: Exchange) -> Result<Self, Failure> {
        let mut driver = Self::new(cluster, namespace, exchange).await?;
        driver.record(driver.exchange.clone()).await?;
        driver.remove_workers().await?;
        Ok(driver)
    }

    /// Writes the next version into every ledger.
    pub(super) async fn record(&mut self, mut next: Exchange) -> Result<(), Failure> {
        next.version = self.exchange.version + 1;
        let is_news = self.exchange.version == 0 || next.progress() != self.exchange.progress();
        let is_told = is_news
            && !matches!(next.stage, Stage::Awaiting | Stage::Swapped | Stage::Done)
            && !(next.stage == Stage::Filling && next.failure.is_some());
        wait::until("the API server", WRITING, async || self.write(&next, is_news).await.map(Found::Done)).await?;
        if let Some(why) =
            next.failure.as_ref().filter(|_| next.target != self.exchange.target && self.exchange.failure.is_none())
        {
            self.tell(&format!("Returning to the old data, because {why}."));
        }
        if is_told {
            self.tell(&format!("Now {}.", next.progress()));
        }
        self.exchange = next;
        Ok(())
    }

    async fn write(&self, next: &Exchange, is_news: bool) -> Result<(), Failure> {
        let Self { cluster, namespace, .. } = self;
        let sets = cluster.sets(namespace).await?;
        let claims = if next.stage == Stage::Opening { cluster.claims(namespace).await? } else { Vec::new() };
        let message = match (next.stage, next.opened) {
            (Stage::Done, None) => format!("the {} has ended with the old data in place", next.noun()),
            _ => next.progress(),
        };
        let record = ledger::decision(next.kind().noun(), &reason::Start::Requested, Verdict::Noted, message);
        if self.exchange.version == 0 {
            self.require_free(&sets).await?;
        }
        for name in next.sets() {
            let set = named(&sets, name);
            let store = |ledger: &mut Ledger| {
                if next.is_open() && ledger.state.open_exchange().is_none() {
                    let admitted = ledger.state.admit(Operation::Exchange, namespace, name, now());
                    admitted.map_err(|why| format!("the {} cannot begin, because {why}", next.noun()))?;
                }
                ledger.state.store_exchange(next, set, &claims)?;
                if is_news {
                    ledger.record(&record);
                }
                Ok(())
            };
            ledger::change(cluster, (namespace, name, set.map_or("", |set| set.uid())), false, store).await?;
        }
        Ok(())
    }

    /// Much time may have passed since the plan was made. A refusal must not leave the exchange in only some of the ledgers.
    async fn require_free(&self, sets: &[StatefulSet]) -> Result<(), Failure> {
        let Self { namespace, exchange, .. } = self;
        for set in exchange.old.sets.iter().filter_map(|layout| named(sets, &layout.name)) {
            begin::require_guarded(set, namespace)?;
            let mut state = self.ledger_of(set.name()).await?;
            // A write that has failed without an answer is repeated.
            state.exchanges.retain(|stored| stored.id != exchange.id);
            state
                .admit(Operation::Exchange, namespace, set.name(), now())
                .map_err(|why| format!("nothing was changed, because {why}"))?;
        }
        Ok(())
    }

    pub(super) async fn ledger_of(&self, set: &str) -> Result<State, Failure> {
        Ok(ledger::read(&self.cluster, (&self.namespace, set, "")).await?.state)
    }

    /// Fails if another command has taken over. None can do so before the first record.
    pub(super) async fn require_own(&self) -> Result<(), Failure> {
        let Exchange { id, driver, version, .. } = &self.exchange;
        if *version == 0 {
            return Ok(());
        }
        let first = self.ledger_of(self.exchange.sets().first().copied().unwrap_or_default()).await?;
        let is_own = first.exchanges.iter().any(|stored| (&stored.id, &stored.driver) == (id, driver));
        if is_own { Ok(()) } else { Err(Replaced.into()) }
    }

    /// Removes the exchange from the ledgers, together with its objects.
    pub(super) async fn forget(&self) -> Result<(), Failure> {
        self.remove_templates().await?;
        for name in self.exchange.sets().into_iter().rev() {
            let remove = |ledger: &mut Ledger| {
                ledger.state.exchanges.retain(|stored| stored.id != self.exchange.id);
                Ok(())
            };
            ledger::change(&self.cluster, (&self.namespace, name, ""), false, remove).await?;
        }
        Ok(())
    }
}

/// Another command carries the exchange out, so this one knows nothing about its present state.
#[derive(Debug, thiserror::Error)]
#[error("another command has taken over")]
pub(super) struct Replaced;
