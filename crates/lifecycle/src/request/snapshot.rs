//! `guardian snapshot`: the volumes of a StatefulSet are snapshotted, with its data frozen meanwhile.

use guardian_ledger::{Snapshot, State};

use super::Requester;
use crate::Observed;
use crate::snapshot::NAME;

/// The request for a snapshot of these pods, or of all pods if none is named.
///
/// # Errors
/// If one of them is not a pod of the StatefulSet, or there is no volume.
pub fn plan(observed: &Observed, pods: &[String], class: Option<&str>, by: &Requester) -> Result<Snapshot, String> {
    let (set, all) = (&observed.set.name, &observed.set.ordinals);
    let ordinal = |pod: &String| {
        all.clone()
            .find(|ordinal| observed.pod_name(*ordinal) == *pod)
            .ok_or_else(|| format!("{pod} is not a pod of StatefulSet {set}"))
    };
    let left: Vec<u32> =
        if pods.is_empty() { all.clone().collect() } else { pods.iter().map(ordinal).collect::<Result<_, _>>()? };
    if observed.set.claims.is_empty() {
        return Err(format!("StatefulSet {set} has no volumeClaimTemplates, so there are no volumes to snapshot"));
    }
    if left.is_empty() {
        return Err(format!(
            "StatefulSet {set} has no pods now: start it first, or snapshot its PersistentVolumeClaims yourself"
        ));
    }
    let (why, class) = (format!("requested by {}", by.name), class.map(str::to_owned));
    Ok(Snapshot { name: Snapshot::name_at(by.now), asked: by.now, why, class, left, ..Snapshot::default() })
}

/// What the open snapshot waits for. The text is empty while the controller works on it.
#[must_use]
pub fn obstacle(state: &State) -> String {
    let hold = state.holds.iter().find(|hold| hold.scenario.is_empty() || hold.scenario == NAME);
    match (hold, state.snapshot.as_ref().is_some_and(|snapshot| snapshot.pending.is_some())) {
        (Some(hold), _) => format!("waiting: {}", hold.why),
        (None, true) => "all volumes are taken; waiting until their VolumeSnapshots are ready to use".to_owned(),
        (None, false) => String::new(),
    }
}
