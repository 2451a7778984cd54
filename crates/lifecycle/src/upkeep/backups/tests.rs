use super::*;
use crate::tests::example::{Example, policy_of};

fn declaring(keys: &str) -> Example {
    let mut example = Example::at_rest(1);
    example.policy = Some(policy_of(&format!("from: redis-basic\nbackup: {{repository: backups/restic{keys}}}")));
    example.pass();
    example
}

fn answer(repository: Option<&str>, problem: Option<&str>) -> Announcement {
    let schedules = [(BACKUP.to_owned(), "0 3 * * *".to_owned())].into();
    Announcement {
        secret: None,
        schedules,
        generation: 0,
        source: None,
        repository: repository.map(str::to_owned),
        problem: problem.map(str::to_owned),
    }
}

fn obstacle(example: &Example) -> Option<String> {
    example.decide().holds.into_iter().find(|hold| hold.reason == WaitReason::BackupsBlocked).map(|hold| hold.why)
}

#[test]
fn only_a_policy_in_force_without_the_key_ends_the_backups() {
    let mut example = declaring(", keep: {daily: 3}");
    let declared = example.ledger.state.declared.clone();
    assert_eq!(declared.as_ref().map(|declared| declared.plan.keep.daily), Some(Some(3)));
    example.policy = None;
    example.pass();
    assert_eq!(example.ledger.state.declared, declared);
    example.policy = Some(policy_of("from: redis-basic"));
    example.pass();
    assert!(example.ledger.state.declared.is_none() && example.ledger.state.declines_backups);
}

#[test]
fn the_first_backup_is_due_again_only_in_another_repository() {
    let mut example = declaring("");
    let began = example.now;
    for (keys, is_new) in [("backups/restic, keep: {days: 1}", false), ("backups/other", true)] {
        example.later(60);
        example.policy = Some(policy_of(&format!("from: redis-basic\nbackup: {{repository: {keys}}}")));
        example.pass();
        assert_eq!(example.ledger.state.declared.as_ref().unwrap().since, if is_new { example.now } else { began });
    }
}

#[test]
fn whatever_keeps_declared_backups_from_running_is_reported() {
    let mut example = declaring("");
    assert_eq!(obstacle(&example), None, "the scheduler has a minute");
    example.later(61);
    let cases = [
        (None, "the scheduler has not answered"),
        (Some(answer(Some("backups/earlier"), None)), "the scheduler has not answered"),
        (Some(answer(Some("backups/restic"), Some("there is no repository"))), "there is no repository"),
        (Some(answer(None, None)), "the ConfigMap guardian-backups-redis"),
    ];
    for (announcement, words) in cases {
        example.observed.announcement = announcement;
        assert!(obstacle(&example).is_some_and(|why| why.contains(words)), "{words}");
    }
    example.observed.announcement = Some(answer(Some("backups/restic"), None));
    assert_eq!(obstacle(&example), None);
}

#[test]
fn the_first_backup_is_due_again_under_another_source() {
    let mut example = declaring("");
    for (source, is_new) in [("production", false), ("production", false), ("staging", true)] {
        example.later(60);
        example.observed.announcement =
            Some(Announcement { source: Some(source.into()), ..answer(Some("backups/restic"), None) });
        example.pass();
        assert_eq!(example.ledger.state.declared.as_ref().unwrap().since == example.now, is_new, "{source}");
    }
}
