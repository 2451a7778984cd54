//! The claim with which `unguard` and `disable --eject` exclude other operations.

use guardian_ledger::exclusion::Operation;
use guardian_ledger::{Ledger, State};

use super::failure::Failure;
use super::now;
use super::set::Set;

/// What the user has accepted.
#[derive(Clone, Copy)]
pub(crate) struct Accepted {
    /// Writes may stop, and a dump may be cut off.
    pub(crate) outage: bool,
    /// A restart may empty the database, or leave it incomplete.
    pub(crate) data_loss: bool,
}

/// Fails if the restart of the pods would end another operation halfway. If the ledger cannot be read, the way out stays open.
pub(crate) async fn look_ahead(set: &Set, accepted: Accepted) -> Result<(), Failure> {
    let Ok(ledger) = set.ledger().await else { return Ok(()) };
    Ok(admit(set, &ledger.state, accepted)?)
}

/// Does the work while these StatefulSets have the claim.
pub(crate) async fn around<T>(
    sets: &[Set],
    accepted: Accepted,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let claimed_work = async {
        for set in sets {
            claim(set, accepted).await?;
        }
        work.await
    };
    let ended = claimed_work.await;
    for set in sets {
        release(set).await;
    }
    ended
}

/// Asks again, and records the claim in the same write. A user who may not write the ledger leaves without one.
async fn claim(set: &Set, accepted: Accepted) -> Result<(), Failure> {
    let record = |ledger: &mut Ledger| {
        let admitted = admit(set, &ledger.state, accepted);
        // A StatefulSet that has no ledger does not get one now.
        if admitted.is_ok() && ledger.state != State::new(set.uid()) {
            ledger.state.leaving = Some(now());
        }
        Ok(admitted)
    };
    match set.change_ledger(record).await {
        Ok((_, admitted)) => Ok(admitted?),
        Err(_) => look_ahead(set, accepted).await,
    }
}

/// If this fails, the claim ends by itself.
pub(crate) async fn release(set: &Set) {
    drop(set.note(|ledger| ledger.state.leaving = None).await);
}

fn admit(set: &Set, state: &State, accepted: Accepted) -> Result<(), String> {
    let Err(why) = set.admit(state, Operation::Leave) else { return Ok(()) };
    let refusal = format!("StatefulSet {} stays guarded, because {why}", set.name());
    // Only the controller releases the pods of an exchange that is abandoned.
    if state.open_exchange().is_some() {
        return Err(refusal);
    }
    // A dump that is cut off loses no data. Without a controller, the record of a killed one stays for ever.
    let mut without_dumps = state.clone();
    without_dumps.episodes.retain(|_, episode| !episode.is_dump());
    let (flag, is_accepted) = match set.admit(&without_dumps, Operation::Leave) {
        Ok(()) => ("--accept-outage", accepted.outage),
        Err(_) => ("--accept-data-loss", accepted.data_loss),
    };
    if is_accepted { Ok(()) } else { Err(format!("{refusal}. To go on anyway, add {flag}")) }
}
