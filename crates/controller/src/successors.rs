//! Keeps the home of each guarded database in its ledger, and notices a StatefulSet that has taken the place of another one without its data.
//!
//! This runs before each pass, because that clears the ledger of an earlier StatefulSet with the same name. It also runs for a StatefulSet that
//! no policy selects, which gets a ledger for the purpose.

use std::sync::Arc;
use std::time::Duration;

use guardian_admission::succession::{self, Surroundings};
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_ledger::State;

use super::Context;
use super::ledger::StoreError;

/// Pause after a ledger could not be read, and while a loss lasts or may begin, because no event of the predecessor wakes its successor.
const LOOK_AGAIN: Duration = Duration::from_secs(15);

/// Returns when to look again. It costs no request unless a ledger is unknown or has to change.
pub(super) async fn notice(key: &SetKey, set: &StatefulSet, context: &Context) -> Result<Option<Duration>, StoreError> {
    let (Context { cluster, ledgers, suspects, .. }, identity) = (context, set.identity());
    if identity.database.is_none() || set.metadata.deletion_timestamp.is_some() || !cluster.is_looked_after(set) {
        return Ok(None);
    }
    let names = ledgers.beside(key);
    let own = if set.is_guarded() || names.contains(&key.name) {
        // The pass says why it cannot be read.
        let Ok(own) = ledgers.state(key, &identity.uid).await else { return Ok(Some(LOOK_AGAIN)) };
        own
    } else {
        Arc::new(State::new(&identity.uid))
    };
    let guard = cluster.guard(set);
    let is_cache = guard.policy().is_some_and(|policy| policy.cache);
    let is_recreated = own.set_uid != identity.uid;
    let has_orphan = names.iter().any(|name| cluster.set(&key.named(name)).is_none());
    let now = context.clock.now();
    let mut earlier: Vec<Arc<State>> =
        names.iter().filter(|name| **name != key.name).filter_map(|name| ledgers.remembered(&key.named(name))).collect();
    earlier.retain(|state| {
        state.data.remembered.as_ref().is_some_and(|remembered| succession::may_replace(identity, remembered, now))
    });
    let follows_deserted = earlier.iter().any(|state| state.data.topology.has_lost_its_services());
    let mut around = Surroundings::default();
    if !is_cache && (is_recreated || has_orphan || follows_deserted || own.data.succession.is_some()) {
        around = cluster.namespace_of(key);
        let mut others = around.ledgers_for(identity, names.iter().map(String::as_str));
        others.retain(|name| *name != key.name);
        for name in others {
            match ledgers.state(&key.named(name), "").await {
                Ok(state) => drop(around.ledgers.insert(name.to_owned(), state)),
                Err(StoreError::Ledger(_)) => {}
                Err(StoreError::Api(_)) => return Ok(Some(LOOK_AGAIN)),
            }
        }
    }

    let mut changed = |before: &Arc<State>| {
        let mut state = State::clone(before);
        around.ledgers.insert(key.name.clone(), Arc::clone(before));
        if !is_cache {
            succession::notice(&key.namespace, identity, &around, &mut state, now);
        }
        if set.is_guarded() && (set.has_ready_pod() || state.data.remembered.is_some()) {
            succession::remember(identity, |name| cluster.claim(key, name), &mut state, now);
        }
        state.data
    };
    let data = changed(&own);
    if own.data.loss.is_some() || data.loss.is_none() || is_recreated {
        suspects.forget(key);
    } else if let Some(rest) = suspects.wait(key) {
        return Ok(Some(rest));
    }
    let may_be_deserted = |state: &Arc<State>| {
        state.data.remembered.as_ref().is_some_and(|remembered| !identity.releases.is_disjoint(&remembered.releases))
    };
    let again = (data.loss.is_some() && data.succession.is_some() || earlier.iter().any(may_be_deserted)).then_some(LOOK_AGAIN);
    if data == own.data {
        return Ok(again);
    }
    let mut stored = ledgers.load(key, &identity.uid).await?;
    let data = changed(&Arc::new(stored.ledger.state.clone()));
    if data == stored.ledger.state.data {
        return Ok(again);
    }
    let record = data.record_since(&stored.ledger.state.data, now);
    record.iter().for_each(|record| stored.ledger.record(record));
    stored.ledger.state.data = data;
    ledgers.save(key, stored).await?;
    if let Some((record, observed)) = record.zip(cluster.look(set, &context.runs)) {
        context.recorder.written(key, &observed, &record);
    }
    Ok(again)
}
