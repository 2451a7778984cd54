//! `guardian adopt`: a person decides whether the volumes of a StatefulSet hold cluster data.

use guardian_ledger::{Adopted, Ledger, Verdict};
use guardian_objects::StatefulSet;
use guardian_policy::reason;

use super::{Requester, wanted_replicas};

/// A volume whose history the guardian does not know.
#[derive(Clone, Debug)]
pub struct Volume {
    /// The name of its PVC.
    pub name: String,
    /// The UID of its PVC.
    pub uid: String,
    /// The pod to which it belongs. A StatefulSet without volumeClaimTemplates has one volume without an ordinal, which stands for all pods.
    pub ordinal: Option<u32>,
}

/// Writes the decision into the ledger, and returns it as a sentence.
pub fn decide(ledger: &mut Ledger, set: &StatefulSet, volumes: &[Volume], adopted: Adopted, by: &Requester) -> String {
    // In a StatefulSet that is scaled to zero, all members keep their places.
    let first = set.first_ordinal();
    let members = first..wanted_replicas(set, &ledger.state).map_or(u32::MAX, |wanted| first.saturating_add(wanted));
    let has_left =
        |volume: &&Volume| adopted == Adopted::Member && volume.ordinal.is_some_and(|ordinal| !members.contains(&ordinal));
    let (left, own): (Vec<&Volume>, Vec<&Volume>) = volumes.iter().partition(has_left);
    ledger.state.adopt(volumes.iter().map(|volume| volume.uid.clone()), adopted);
    for volume in &left {
        ledger.state.left_before(volume.ordinal.unwrap_or_default(), volume.uid.clone(), by.now);
    }
    let content = match adopted {
        Adopted::Member => "the data of an existing cluster",
        Adopted::New => "no data that matters",
    };
    let clauses = [clause(&own, content), clause(&left, "the data of members that were scaled away")];
    let decision = clauses.into_iter().flatten().collect::<Vec<_>>().join("; ");
    by.record(ledger, "adopt", &reason::WaitReason::UnknownHistory, Verdict::Noted, &decision);
    decision
}

fn clause(volumes: &[&Volume], content: &str) -> Option<String> {
    let names: Vec<&str> = volumes.iter().map(|volume| volume.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("{} {} {content}", names.join(", "), if names.len() == 1 { "holds" } else { "hold" }))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{jane, set};
    use super::*;

    #[test]
    fn a_volume_beyond_the_replicas_belongs_to_no_member_unless_all_pods_are_stopped() {
        let volumes = [0, 1].map(|n| Volume { name: format!("data-{n}"), uid: n.to_string(), ordinal: Some(n) });
        for (replicas, adopted, expected) in [
            (
                1,
                Adopted::Member,
                "data-0 holds the data of an existing cluster; data-1 holds the data of members that were scaled away",
            ),
            (0, Adopted::Member, "data-0, data-1 hold the data of an existing cluster"),
            (1, Adopted::New, "data-0, data-1 hold no data that matters"),
        ] {
            assert_eq!(decide(&mut Ledger::new("uid"), &set(0..replicas), &volumes, adopted, &jane()), expected);
        }
    }
}
