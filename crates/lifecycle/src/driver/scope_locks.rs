//! What may happen at the same time: each episode holds its scope until it closes.

use std::collections::BTreeMap;

use guardian_ledger::{Episode, Scope, State};

use super::scenario::Scenario;
use super::step::Step;
use crate::observed::Observed;

/// The open episodes by id. Each holds its scope.
pub(crate) struct ScopeLocks<'a> {
    open: BTreeMap<String, Episode>,
    observed: &'a Observed,
}

impl<'a> ScopeLocks<'a> {
    pub(crate) fn new(ledger: &State, observed: &'a Observed) -> Self {
        Self { open: ledger.episodes.clone(), observed }
    }

    /// Reserves the scope that a step of this scenario needs, or says which episode holds it.
    pub(crate) fn take(&mut self, scenario: &Scenario, step: &Step) -> Result<(), String> {
        let (Step::Run { episode_id, episode, .. } | Step::Open { episode_id, episode }) = step else {
            return Ok(());
        };
        match self.holder(scenario, episode_id, episode) {
            Some(id) => {
                let hook = self.open.get(id).map_or("another operation", |open| open.hook.as_str());
                Err(format!("it waits until {hook} has finished"))
            }
            None => {
                self.open.insert(episode_id.clone(), (**episode).clone());
                Ok(())
            }
        }
    }

    /// Id of another episode that excludes this one.
    pub(crate) fn holder(&self, scenario: &Scenario, id: &str, episode: &Episode) -> Option<&str> {
        let excludes = |open: &Episode| match (&open.scope, &episode.scope) {
            (Scope::Pod(one), Scope::Pod(two)) => one == two && !(scenario.shares_pod)(self.observed, open, episode),
            _ => true,
        };
        let holder = self.open.iter().find(|(other, open)| *other != id && excludes(open));
        holder.map(|(id, _)| id.as_str())
    }
}
