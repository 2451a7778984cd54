//! `guardian volume replace`: one member gets new volumes. [`lifecycle::replace::check`](crate::replace::check) decides whether that is safe.

use guardian_ledger::pending::is_stranded;
use guardian_ledger::{Ledger, Replacement, State, Verdict};

use crate::Observed;
use crate::replace::{NAME, remaining};

/// The request for this member, if it has not ended yet.
#[must_use]
pub fn open(state: &State, ordinal: u32) -> Option<&Replacement> {
    state.replacement.as_ref().filter(|open| open.ordinal == ordinal)
}

/// The request of an interrupted command, or else a new one. `None` if the member already has new volumes and only has to join.
///
/// # Errors
/// If the member has no volume.
pub fn to_delete(observed: &Observed, state: &State, ordinal: u32) -> Result<Option<Replacement>, String> {
    let pending = observed.pods.get(&ordinal).and_then(|pod| pod.pending.as_ref());
    match open(state, ordinal) {
        Some(open) if remaining(observed, open).next().is_some() => return Ok(Some(open.clone())),
        // If the new volume has lost its node too, it has to be replaced again.
        Some(_) if !pending.is_some_and(|pending| is_stranded(&pending.obstacle.what)) => return Ok(None),
        _ => {}
    }
    let own = observed.disks.iter().filter(|disk| disk.ordinal == ordinal);
    let replacement = Replacement {
        ordinal,
        claims: own.map(|disk| (disk.claim.clone(), disk.uid.clone())).collect(),
        ..Replacement::default()
    };
    if replacement.claims.is_empty() {
        let pod = observed.pod_name(ordinal);
        return Err(format!("pod {pod} has no PVC from a volumeClaimTemplate, so there is nothing to replace"));
    }
    Ok(Some(replacement))
}

/// How the latest replacement of this pod has ended.
///
/// # Errors
/// If it has failed, or the history no longer has it.
pub fn outcome(ledger: &Ledger, pod: &str) -> Result<String, String> {
    let record = ledger.records().filter(|record| record.hook == NAME && record.pod == pod).last();
    let record = record.ok_or("the ledger no longer has the replacement: check the pod with `guardian status`")?;
    if record.verdict == Verdict::Succeeded { Ok(record.message) } else { Err(record.message) }
}
