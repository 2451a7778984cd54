//! The claim with which `unguard` and `disable --eject` exclude other operations.

use guardian_core::ledger::{Ledger, State};
use guardian_core::request::exclusion::Operation;

use super::failure::Failure;
use super::now;
use super::set::Set;

/// Fails if the restart of the pods would end another operation halfway. If the ledger cannot be read, the way out stays open.
pub(crate) async fn look_ahead(set: &Set, accepts_data_loss: bool) -> Result<(), Failure> {
    let Ok(ledger) = set.ledger().await else { return Ok(()) };
    Ok(admit(set, &ledger.state, accepts_data_loss)?)
}

/// Does the work while these StatefulSets have the claim.
pub(crate) async fn around<T>(
    sets: &[Set],
    accepts_data_loss: bool,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let claimed_work = async {
        for set in sets {
            claim(set, accepts_data_loss).await?;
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
async fn claim(set: &Set, accepts_data_loss: bool) -> Result<(), Failure> {
    let record = |ledger: &mut Ledger| {
        let admitted = admit(set, &ledger.state, accepts_data_loss);
        // A StatefulSet that has no ledger does not get one now.
        if admitted.is_ok() && ledger.state != State::new(set.uid()) {
            ledger.state.leaving = Some(now());
        }
        Ok(admitted)
    };
    match set.change_ledger(record).await {
        Ok((_, admitted)) => Ok(admitted?),
        Err(_) => look_ahead(set, accepts_data_loss).await,
    }
}

/// If this fails, the claim ends by itself.
pub(crate) async fn release(set: &Set) {
    drop(set.note(|ledger| ledger.state.leaving = None).await);
}

fn admit(set: &Set, state: &State, accepts_data_loss: bool) -> Result<(), String> {
    let Err(why) = set.admit(state, Operation::Leave) else { return Ok(()) };
    let refusal = format!("StatefulSet {} stays guarded, because {why}", set.name());
    // Only the controller releases the pods of an exchange that is abandoned.
    if state.open_exchange().is_some() {
        return Err(refusal);
    }
    if accepts_data_loss { Ok(()) } else { Err(format!("{refusal}. To go on anyway, add --accept-data-loss")) }
}
