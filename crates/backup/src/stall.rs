//! How long a dump may block the application, and how often it is tried after it was ended for that.

use std::time::Duration;

use guardian_ledger::State;
use guardian_ledger::backup_steps::BACKUP;
use guardian_policy::{Hook, Logic, Policy};
use guardian_recognition::Database;
use jiff::{SignedDuration, Timestamp};

/// The variable of the task `dump` with the seconds for which it may block the application.
pub const MAY_BLOCK_VARIABLE: &str = "DUMP_MAY_BLOCK";

/// The limit for a dump behind whose locks the application can wait.
const WITH_LOCKS: Duration = Duration::from_mins(1);
/// restic takes nothing while it uploads up to 80 MiB, which takes this long at 1 Mbit/s.
const WITHOUT_LOCKS: Duration = Duration::from_mins(11);

/// After this many dumps that were ended for blocking, a backup waits for its next schedule.
pub const MOST_ENDS: usize = 2;
/// Kubernetes repeats a failed Job within six minutes. A later Job is one that a person has started.
const RETRIES_LAST: SignedDuration = SignedDuration::from_mins(10);

/// Whether a dump has failed with this message because it was ended for blocking. Only those messages name the variable.
#[must_use]
pub fn tells_of_blocking(message: &str) -> bool {
    message.contains(MAY_BLOCK_VARIABLE)
}

/// Records that a scheduled dump was ended for blocking, and returns how often that has happened since the backup was last due.
pub fn note_blocking(state: &mut State, now: Timestamp) -> usize {
    let mut ends = blocking_ends(state, now);
    ends.push(now);
    let count = ends.len();
    state.backups.entry(BACKUP.to_owned()).or_default().blocked = ends;
    count
}

/// Whether a scheduled backup that begins now is the retry of one that has blocked the application too often.
#[must_use]
pub fn has_blocked_too_often(state: &State, now: Timestamp) -> bool {
    let ends = blocking_ends(state, now);
    ends.len() >= MOST_ENDS && ends.last().is_some_and(|last| now.duration_since(*last) < RETRIES_LAST)
}

fn blocking_ends(state: &State, now: Timestamp) -> Vec<Timestamp> {
    let Some(run) = state.backups.get(BACKUP) else { return Vec::new() };
    run.blocked.iter().copied().filter(|end| run.due_after(*end).is_some_and(|due| now < due)).collect()
}

/// The time after which the dump is ended if the repository takes nothing. The built-in dumps also end by themselves when they block a statement.
#[must_use]
pub fn patience(policy: &Policy, dump: &Hook) -> Duration {
    let database = policy.engine().and_then(|engine| Database::of_engine(engine.name)).filter(|_| dump.is_built_in_backup_task());
    let may_block = database.is_none_or(|database| database.has(Logic::MySql) || database.has(Logic::Galera));
    let allowed = dump.env.get(MAY_BLOCK_VARIABLE).and_then(|seconds| seconds.parse().ok()).map(Duration::from_secs);
    allowed.unwrap_or_default().max(if may_block { WITH_LOCKS } else { WITHOUT_LOCKS })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_two_ends_the_retries_of_a_job_wait_for_the_next_schedule() {
        let at = |time: &str| format!("2027-01-01T{time}:00Z").parse::<Timestamp>().unwrap();
        let mut state = State::new("uid");
        state.expect_step(BACKUP, "0 * * * * UTC", 0, at("02:00"));
        assert_eq!([note_blocking(&mut state, at("02:58")), note_blocking(&mut state, at("03:02"))], [1, 1]);
        assert!(!has_blocked_too_often(&state, at("03:03")));
        assert_eq!(note_blocking(&mut state, at("03:30")), 2);
        assert_eq!(["03:31", "03:45"].map(|time| has_blocked_too_often(&state, at(time))), [true, false]);
        note_blocking(&mut state, at("03:57"));
        assert_eq!(["03:59", "04:00"].map(|time| has_blocked_too_often(&state, at(time))), [true, false]);
    }

    #[test]
    fn a_dump_that_can_block_the_application_waits_a_minute_unless_its_policy_allows_more() {
        for (text, seconds) in [
            ("from: mysql-basic", 60),
            ("from: galera-basic", 60),
            ("tasks: {dump: {command: [own]}}", 60),
            ("from: mysql-basic\ntasks: {dump: {env: {DUMP_MAY_BLOCK: '600'}}}", 600),
            ("from: postgres-basic", 660),
            ("from: redis-basic", 660),
        ] {
            let document = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{text}");
            let policy = guardian_policy::parse("db", &[("policy.yaml".to_owned(), document)].into()).unwrap();
            assert_eq!(patience(&policy, &policy.tasks["dump"].hook).as_secs(), seconds, "{text}");
        }
    }
}
