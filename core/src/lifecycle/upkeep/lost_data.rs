//! Notices that a database runs on other data than before: its identity has changed, or no member has its volume any more.
//!
//! The loss stays in the ledger until a person accepts it, a restore ends, or the earlier identity is back.

use std::collections::BTreeSet;

use crate::ledger::{DataLoss, Fingerprint, KnownData, Record, Verdict};
use crate::lifecycle::driver::change::Change;
use crate::lifecycle::driver::step::Step;
use crate::lifecycle::driver::view::{Decision, View};

/// The usual roles of a pod that has only a copy of the data.
const REPLICAS: [&str; 6] = ["replica", "standby", "secondary", "slave", "follower", "member"];

pub(crate) fn notice(view: &View<'_>, decision: &mut Decision) {
    let (before, mut data) = (&view.ledger.data, view.ledger.data.clone());
    if view.policy.is_none() {
        return;
    }
    let of_volumes = compare_volumes(view, &mut data);
    let of_identity = compare_identity(view, &mut data);
    data.has_only_replicas = has_only_replicas(view).unwrap_or(data.has_only_replicas);
    data.loss = data.loss.or(of_volumes.or(of_identity).map(|why| DataLoss { since: view.now, why }));
    let (reason, message) = match (&before.loss, &data.loss) {
        (None, Some(loss)) => ("DataLost", Some(format!("the data is gone, because {}", loss.why))),
        (Some(_), None) => ("DataBack", Some("the database has its earlier data again".to_owned())),
        _ => ("", None),
    };
    if data != *before {
        let record = message.map(|message| Record::new("data", &reason, Verdict::Noted, message, view.now));
        decision.steps.push(Step::Note { change: Change::Data(Box::new(data)), record });
    }
}

/// Says which volumes are lost, if no member has the one with which it has last joined. The ledger has those until the next start is answered.
fn compare_volumes(view: &View<'_>, data: &mut KnownData) -> Option<String> {
    let (volumes, ordinals) = (&view.observed.volumes, &view.observed.set.ordinals);
    let members = view.ledger.answered.iter().filter(|(ordinal, start)| ordinals.contains(ordinal) && !start.lacks_join());
    let known: BTreeSet<String> = members.filter_map(|(_, start)| start.volume.as_deref()).map(Fingerprint::short).collect();
    // A PVC that was restored, or bound to an existing volume, is somebody's way to bring the data back.
    let may_have_data = volumes
        .values()
        .any(|volume| known.contains(&Fingerprint::short(&volume.uid)) || volume.is_copy || volume.is_reused || volume.is_member);
    let first =
        volumes.values().next().filter(|_| !may_have_data && !data.has_only_replicas && !known.is_subset(&data.lost_volumes))?;
    data.lost_volumes = known;
    Some(if ordinals.len() == 1 {
        format!("the only copy was on a volume that is lost, and PVC {} is a new one", first.claim)
    } else {
        "the volumes of all members are lost".to_owned()
    })
}

/// Learns the identity, ends a loss if it is back, or says how it has changed.
fn compare_identity(view: &View<'_>, data: &mut KnownData) -> Option<String> {
    let identities = &view.observed.identities;
    let first = identities.values().next()?;
    let Some(known) = &data.identity else {
        // Pods that disagree teach nothing.
        data.identity = identities.values().all(|other| other == first).then(|| first.clone()).filter(|_| data.loss.is_none());
        return None;
    };
    let Some((ordinal, other)) = identities.iter().find(|(_, identity)| *identity != known) else {
        data.loss = None;
        return None;
    };
    Some(format!("the identity of the data in pod {} is {other} instead of {known}", view.observed.pod_name(*ordinal)))
}

/// `None` while a pod has no role. A StatefulSet that has had a primary does not count, because its replicas only wait for the next one.
fn has_only_replicas(view: &View<'_>) -> Option<bool> {
    let role = |ordinal| view.observed.pods.get(&ordinal)?.role.as_deref();
    let roles = view.observed.set.ordinals.clone().map(role).collect::<Option<Vec<&str>>>().filter(|roles| !roles.is_empty())?;
    Some(view.ledger.holders.is_empty() && roles.iter().all(|role| REPLICAS.contains(role)))
}

#[cfg(test)]
mod tests {
    use crate::lifecycle::tests::example::{Example, OK};

    fn with_volumes(replicas: u32) -> Example {
        let mut example = Example::at_rest(replicas);
        example.observed.set.has_volumes = true;
        (0..replicas).for_each(|ordinal| lose_volume(&mut example, ordinal));
        example.play(&OK);
        assert_eq!(loss(&example), None);
        example
    }

    fn lose_volume(example: &mut Example, ordinal: u32) {
        example.later(5);
        example.new_volume(ordinal);
        example.new_pod(ordinal);
    }

    fn loss(example: &Example) -> Option<&str> {
        example.ledger.state.data.loss.as_ref().map(|loss| loss.why.as_str())
    }

    #[test]
    fn the_loss_of_the_only_volume_is_reported_until_it_is_accepted_and_then_not_again() {
        let mut example = with_volumes(1);
        lose_volume(&mut example, 0);
        example.pass();
        assert!(loss(&example).unwrap().contains("the only copy"));
        let mut accepted_early = example.clone();
        example.play(&OK);
        assert!(loss(&example).is_some());
        accepted_early.ledger.state.data.accept();
        accepted_early.play(&OK);
        assert_eq!(loss(&accepted_early), None);
        lose_volume(&mut accepted_early, 0);
        accepted_early.pass();
        assert!(loss(&accepted_early).is_some());
    }

    #[test]
    fn members_may_lose_their_volumes_in_turn_but_not_at_once() {
        let mut example = with_volumes(3);
        for ordinal in 0..3 {
            lose_volume(&mut example, ordinal);
            example.play(&OK);
        }
        assert_eq!(loss(&example), None);
        (0..3).for_each(|ordinal| lose_volume(&mut example, ordinal));
        example.pass();
        assert_eq!(loss(&example), Some("the volumes of all members are lost"));
    }

    #[test]
    fn a_restart_a_restored_volume_and_a_new_replica_of_another_set_are_no_loss() {
        let stories: [fn(&mut Example); 3] = [
            |example| example.new_pod(0),
            |example| {
                lose_volume(example, 0);
                example.observed.volumes.get_mut(&0).unwrap().is_copy = true;
            },
            |example| {
                example.observed.pods.get_mut(&0).unwrap().role = Some("replica".into());
                example.pass();
                lose_volume(example, 0);
            },
        ];
        for story in stories {
            let mut example = with_volumes(1);
            story(&mut example);
            example.play(&OK);
            assert_eq!(loss(&example), None);
        }
    }

    #[test]
    fn another_identity_is_a_loss_until_the_earlier_one_is_back_or_it_is_accepted() {
        let mut example = Example::at_rest(2);
        let hear = |example: &mut Example, heard: &[(u32, &str)]| {
            example.observed.identities = heard.iter().map(|(ordinal, identity)| (*ordinal, (*identity).to_owned())).collect();
            example.pass();
            loss(example).map(str::to_owned)
        };
        // The first answer, a silence, and a failover.
        for heard in [&[(0, "7")][..], &[], &[(1, "7")]] {
            assert_eq!(hear(&mut example, heard), None);
        }
        assert_eq!(
            hear(&mut example, &[(0, "9"), (1, "7")]).unwrap(),
            "the identity of the data in pod redis-0 is 9 instead of 7"
        );
        assert!(hear(&mut example, &[]).is_some() && hear(&mut example, &[(0, "7")]).is_none());
        assert!(hear(&mut example, &[(0, "9")]).is_some());
        example.ledger.state.data.accept();
        assert!(hear(&mut example, &[(0, "9")]).is_none() && hear(&mut example, &[(0, "7")]).is_some());
    }
}
