//! Copies all data of a pod anew after its `rejoin` has failed for the last time (`onFailure: reinit`).
//!
//! The hook wipes the data first. What keeps one pod from coming back may keep all of them from it, such as a wrong password. So this is done in one pod at
//! a time, not after it has failed in another one, and only if another pod is ready to copy from. The last primary is not wiped: until another pod has taken
//! over, none may have all that it has acknowledged.

use guardian_ledger::names::REINIT;
use guardian_ledger::{Record, Start, Unfinished};

use crate::driver::effect::Effect;
use crate::driver::scenario::OpenEpisode;
use crate::driver::step::Step;
use crate::driver::view::{Next, View, step};
use crate::upkeep::roles;

/// Decides whether `reinit` follows the failed hook.
pub(super) fn begin(current: &OpenEpisode<'_>, mut record: Record, unfinished: Option<Box<Unfinished>>) -> Next {
    let last_primary =
        current.view.policy.and_then(|policy| roles::last_primary(current.view.observed, policy, current.view.ledger));
    let has_newest =
        (last_primary == Some(current.ordinal)).then_some("it was the primary, and may have writes that the other pods lack");
    match has_newest.or_else(|| obstacle(current.view, current.ordinal)) {
        None => {
            record.message.push_str("; reinit replaces the pod's data with a full copy");
            let episode_id = current.id.to_owned();
            step(Step::Proceed { episode_id, hook: REINIT.to_owned(), unfinished, record })
        }
        Some(why) => {
            record.message.push_str(&format!("; reinit does not run, because {why}"));
            current.end(record, Effect::Start { unfinished })
        }
    }
}

/// Why the data of an ordinal cannot be copied now.
pub(super) fn obstacle(view: &View<'_>, ordinal: u32) -> Option<&'static str> {
    let is_going_on = view.ledger.episodes.values().any(|episode| episode.ordinal != Some(ordinal) && episode.hook == REINIT);
    let has_wiped = |answered: &Start| answered.unfinished.as_ref().is_some_and(Unfinished::has_wiped);
    let mut others =
        view.ledger.answered.iter().filter(|(other, _)| **other != ordinal && view.observed.set.ordinals.contains(other));
    // Half a copy has nothing more to lose. Two of them would wait for each other.
    let has_failed =
        !view.ledger.answered.get(&ordinal).is_some_and(has_wiped) && others.any(|(_, answered)| has_wiped(answered));
    let has_source = view.observed.staying().any(|(other, pod)| other != ordinal && view.is_steady(pod));
    [
        (is_going_on, "another pod is being reinitialized"),
        (has_failed, "reinit has failed in another pod"),
        (!has_source, "no other pod is ready"),
    ]
    .into_iter()
    .find_map(|(is_so, why)| is_so.then_some(why))
}

#[cfg(test)]
mod tests {
    use guardian_hook::protocol::RunResult;
    use guardian_ledger::Holder;
    use guardian_policy::reason::WaitReason;

    use crate::tests::example::{EXIT_1, Example, OK, policy_with};

    /// Three pods, whose `rejoin` is followed by `reinit`.
    fn example() -> Example {
        let mut example = Example::at_rest(3);
        example.policy = Some(policy_with("rejoin: {command: [rejoin], onFailure: reinit}, reinit: {command: [copy]}"));
        example
    }

    #[test]
    fn everything_is_copied_only_once_rejoin_has_failed() {
        let mut example = example();
        example.crash(1);
        assert_eq!(example.play(&OK), ["rejoin redis-1"]);
        example.crash(1);
        // Whatever runs first fails, and the rest succeeds.
        example.pass();
        example.end_all(&EXIT_1);
        assert_eq!(example.play(&OK)[1..], ["rejoin redis-1", "reinit redis-1"]);
        example.assert_at_rest();
    }

    /// A command may be missing in the image, or the disk be full.
    #[test]
    fn a_hook_that_could_not_be_started_wipes_nothing() {
        let missing = RunResult::NotFound { what: "bash".into() };
        let mut example = example();
        example.crash(1);
        assert_eq!(example.play(&missing), ["rejoin redis-1"]);
        assert_eq!(example.held_by(), [WaitReason::HookFailed]);
        // If only the copy cannot be started, the data is still whole.
        example.crash(1);
        example.pass();
        example.end_all(&EXIT_1);
        example.play(&missing);
        example.crash(1);
        assert_eq!(example.play(&OK)[1..], ["rejoin redis-1", "reinit redis-1", "rejoin redis-1"]);
    }

    #[test]
    fn what_keeps_all_pods_from_coming_back_wipes_at_most_one() {
        let mut example = example();
        (0..3).for_each(|ordinal| example.crash(ordinal));
        for _ in 0..10 {
            example.play(&EXIT_1);
            example.later(600);
        }
        let mut copied = example.runs();
        copied.retain(|run| run.starts_with("reinit"));
        copied.dedup();
        assert_eq!((copied.len(), example.ledger.state.answered.len()), (1, 3), "{copied:?}");
    }

    #[test]
    fn nothing_is_wiped_without_somebody_to_copy_from() {
        let mut example = example();
        for ordinal in [0, 2] {
            example.observed.pods.get_mut(&ordinal).unwrap().ready = false;
        }
        example.crash(1);
        assert_eq!(example.play(&EXIT_1), ["rejoin redis-1"]);
        assert!(example.last_record().message.ends_with("no other pod is ready"), "{:?}", example.last_record());
    }

    #[test]
    fn the_primary_keeps_its_data_until_somebody_has_taken_over() {
        let mut example = example();
        example.observed.pods.get_mut(&0).unwrap().role = Some("primary".into());
        example.crash(0);
        assert_eq!(example.play(&EXIT_1), ["rejoin redis-0"]);
        assert!(example.last_record().message.contains("it was the primary"), "{:?}", example.last_record());
    }

    /// The pod restarts while the copy is made, or after that has failed.
    #[test]
    fn half_a_copy_is_no_members_data_and_is_made_anew() {
        for is_over in [false, true] {
            let mut example = example();
            (0..3).for_each(|ordinal| example.new_volume(ordinal));
            example.observed.set.has_volumes = true;
            example.observed.volumes.values_mut().for_each(|volume| volume.is_member = true);
            (0..3).for_each(|ordinal| example.crash(ordinal));
            example.play(&OK);
            let before = example.runs().len();
            example.crash(1);
            example.pass();
            example.end_all(&EXIT_1);
            (0..2).for_each(|_| drop(example.pass()));
            if is_over {
                example.end_all(&EXIT_1);
                example.pass();
            }
            example.crash(1);
            assert_eq!(example.play(&OK)[before..], ["rejoin redis-1", "reinit redis-1", "reinit redis-1"], "over: {is_over}");
            example.assert_at_rest();
        }
    }

    #[test]
    fn half_a_copy_waits_for_somebody_to_copy_from() {
        let mut example = example();
        example.crash(1);
        example.pass();
        example.end_all(&EXIT_1);
        (0..2).for_each(|_| drop(example.pass()));
        for ordinal in [0, 2] {
            example.observed.pods.get_mut(&ordinal).unwrap().ready = false;
        }
        example.crash(1);
        assert_eq!(example.play(&OK), ["rejoin redis-1", "reinit redis-1"]);
        assert_eq!(example.held_by(), [WaitReason::HookFailed]);
        example.observed.pods.get_mut(&0).unwrap().ready = true;
        assert_eq!(example.play(&OK).last().unwrap(), "reinit redis-1");
        example.assert_at_rest();
    }

    /// Its application has recovered, and the others copy from it.
    #[test]
    fn whoever_has_become_the_primary_since_is_not_wiped_again() {
        for edited in [false, true] {
            let mut example = example();
            example.crash(1);
            example.play(&EXIT_1);
            let holder = Holder { ordinal: 1, ..Holder::default() };
            example.ledger.state.holders.insert("primary".into(), holder);
            if edited {
                example.policy.as_mut().unwrap().revision = "edited".into();
            } else {
                example.crash(1);
            }
            let copies = example.play(&OK).iter().filter(|run| *run == "reinit redis-1").count();
            assert_eq!(copies, 1, "edited: {edited}");
        }
    }

    #[test]
    fn a_copy_that_somebody_has_requested_goes_on_after_a_restart_too() {
        let mut example = example();
        example.by_hand("reinit", 1);
        example.later(60);
        example.crash(1);
        assert_eq!(example.play(&OK).last().unwrap(), "reinit redis-1");
        example.assert_at_rest();
    }

    #[test]
    fn a_failure_in_a_pod_that_is_scaled_in_keeps_nobody_from_a_copy() {
        let mut example = example();
        example.crash(2);
        example.play(&EXIT_1);
        example.observed.set.ordinals = 0..2;
        example.observed.pods.remove(&2);
        example.crash(1);
        example.pass();
        example.end_all(&EXIT_1);
        assert_eq!(example.play(&OK).last().unwrap(), "reinit redis-1");
    }
}
