//! What the ledger records about the schedules and results of backups.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

use crate::stored_sentences::backups::tell_of_same_failure;
use crate::{Ledger, Record, State, TaskRun, Verdict, Window, version};

/// The step that stores a dump, as the ledger, the history and the metrics name it.
pub const BACKUP: &str = "backup";
/// The step that restores the newest backup into a copy.
pub const PROOF: &str = "proof";
/// The step that stores PostgreSQL's write-ahead log. It succeeds only if the window of point-in-time recovery has grown.
pub const LOG: &str = "log backup";
/// The step that stores a copy of PostgreSQL's files.
pub const BASE: &str = "base backup";
/// The step that merges the log of each finished day into one snapshot.
pub const MERGE: &str = "log merge";
/// The step that restores a base backup and the log to a moment.
pub const REPLAY: &str = "point-in-time proof";
/// The step that deletes expired backups.
pub const RETENTION: &str = "retention";
/// The step that runs `restic check`.
pub const CHECK: &str = "repository check";

/// The greatest age of what was made without a schedule.
const USUAL_AGE: Duration = Duration::from_hours(48);
/// A little less than a week, so that a weekly Job which starts a moment earlier than the last one checks too.
const CHECK_EVERY: SignedDuration = SignedDuration::from_hours(7 * 24 - 12);

/// Tells the CronJobs of this guardian from older ones. It is the guardian's version as one number, such as 5,000 for 0.5.0. The
/// releases up to 0.4.0 wrote numbers below 100.
#[must_use]
pub fn generation() -> u32 {
    version::number(version::PRESENT)
}

/// Checks a cron expression that is followed by a time zone.
///
/// # Errors
/// If it is not valid, or never due.
pub fn schedule(text: &str) -> Result<String, String> {
    let run = TaskRun { schedule: text.to_owned(), ..TaskRun::default() };
    let advice = "a schedule has five fields, such as \"0 3 * * *\", and a time zone, such as Europe/Paris";
    run.overdue().map(|_| run.schedule).ok_or_else(|| format!("\"{text}\" is not valid: {advice}"))
}

impl Ledger {
    /// Records a run of [`LOG`], and the window if that has got far enough to know it. Hundreds run each day, so the history gets only
    /// a result that differs from the one before.
    pub fn end_log(&mut self, began: Timestamp, window: Option<Option<Window>>, record: &Record) {
        let last = self.records().filter(|earlier| earlier.hook == LOG).last();
        let has_failed = record.verdict != Verdict::Succeeded;
        let had_failed = self.state.backups.get(LOG).is_some_and(|run| run.failed);
        if has_failed != had_failed || has_failed && last.is_none_or(|last| !tell_of_same_failure(&last.message, &record.message))
        {
            self.record(record);
        }
        self.state.end_step(LOG, began, !has_failed);
        if let Some(window) = window {
            self.state.restorable = window;
        }
    }
}

impl State {
    /// Records the schedule of a step, and the [`generation`] of its CronJob. A schedule counts from the time at which it is first seen.
    pub fn expect_step(&mut self, step: &str, schedule: &str, generation: u32, now: Timestamp) {
        let run = self.backups.entry(step.to_owned()).or_default();
        if run.schedule != schedule {
            (run.schedule, run.since, run.at) = (schedule.to_owned(), Some(now), now);
        }
        run.generation = generation;
    }

    /// Stops expecting any step. The time of the last backup stays, for a database that is guarded again.
    pub fn forget_schedules(&mut self) {
        let last_backup = self.backups.get(BACKUP).and_then(|run| run.succeeded);
        self.backups.clear();
        self.announced = None;
        self.restorable = None;
        if let Some(time) = last_backup {
            let run = TaskRun { at: time, succeeded: Some(time), is_of_earlier_schedule: true, ..TaskRun::default() };
            self.backups.insert(BACKUP.to_owned(), run);
        }
    }

    /// Records the result of a step.
    pub fn end_step(&mut self, step: &str, began: Timestamp, has_succeeded: bool) {
        let run = self.backups.entry(step.to_owned()).or_default();
        (run.at, run.failed) = (began, !has_succeeded);
        run.slept = None;
        run.is_of_earlier_schedule &= !has_succeeded;
        run.succeeded = run.succeeded.max(has_succeeded.then_some(began));
    }

    /// Records that a scheduled step has not run, because the database is shut down. One shutdown makes no step overdue, however long it
    /// lasts. A further one does, because the database has had new data in between.
    pub fn skip_step(&mut self, step: &str, now: Timestamp) {
        let shutdown = self.emptied.unwrap_or_default();
        let Some(run) = self.backups.get_mut(step) else { return };
        let was_overdue = run.overdue().is_some_and(|overdue| overdue < shutdown);
        if !was_overdue && *run.slept.get_or_insert(shutdown) == shutdown {
            run.since = Some(now);
        }
    }

    /// Whether a backup has been made since the last successful proof.
    #[must_use]
    pub fn has_unproven_backup(&self) -> bool {
        let succeeded = |step| self.backups.get(step).and_then(|run| run.succeeded);
        succeeded(BACKUP) > succeeded(PROOF)
    }

    /// Remembers that a step or a restore has found the repository damaged.
    pub fn note_damage(&mut self, at: Timestamp) {
        self.content.damage.get_or_insert(at);
    }

    /// Whether the repository has to be checked: once a week, and each time after a failed check or damage.
    #[must_use]
    pub fn is_check_due(&self, now: Timestamp) -> bool {
        let last = self.backups.get(CHECK).filter(|run| !run.failed).and_then(|run| run.succeeded);
        self.content.damage.is_some() || last.is_none_or(|last| now.duration_since(last).abs() >= CHECK_EVERY)
    }

    /// Whether an older guardian has written the CronJobs.
    #[must_use]
    pub fn has_outdated_cron_jobs(&self) -> bool {
        self.backups.values().any(|run| !run.schedule.is_empty() && run.generation < generation())
    }

    /// What is wrong with the backups, as the values of a metric's label.
    pub fn backup_problems(&self) -> impl Iterator<Item = &'static str> + use<> {
        let has_failed = |step| self.backups.get(step).is_some_and(|run| run.failed);
        let problems = [
            ("DataLoss", self.content.suspicion.is_some()),
            ("IncompleteRestore", self.failed_load().is_some()),
            ("RetentionFailed", has_failed(RETENTION)),
            ("BaseBackupFailed", has_failed(BASE) || has_failed(MERGE)),
            ("CheckFailed", has_failed(CHECK)),
            ("RepositoryDamaged", self.content.damage.is_some()),
            ("BackupIncomplete", !self.content.omissions.is_empty()),
        ];
        problems.into_iter().filter_map(|(problem, is_there)| is_there.then_some(problem))
    }
}

/// Checks the age of a backup or snapshot that was made at `time`.
///
/// # Errors
/// If it is older than `max_age`, or else if one of its schedules has been due twice since.
pub fn check_age<'s>(
    what: &str,
    time: Timestamp,
    max_age: Option<Duration>,
    schedules: impl IntoIterator<Item = &'s TaskRun>,
    now: Timestamp,
) -> Result<(), String> {
    let overdue = |run: &TaskRun| {
        // The runs that one shutdown has skipped do not count.
        let at = run.slept.and(run.since).map_or(time, |skipped| skipped.max(time));
        TaskRun { schedule: run.schedule.clone(), at, ..TaskRun::default() }.overdue()
    };
    let by_schedule = schedules.into_iter().filter_map(overdue).min().filter(|_| max_age.is_none());
    let limit = by_schedule.or_else(|| time.checked_add(max_age.unwrap_or(USUAL_AGE)).ok());
    match limit.filter(|limit| *limit < now) {
        Some(limit) => Err(format!("{what} is too old: a newer one was expected by {limit:.0}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u8) -> Timestamp {
        format!("2027-01-{number:02}T03:00:05Z").parse().unwrap()
    }

    #[test]
    fn the_greatest_age_comes_from_the_flag_or_the_schedule_or_is_two_days() {
        for (schedule, hours, last_good) in
            [("0 3 * * * UTC", None, 2), ("0 3 * * 5 UTC", None, 14), ("0 3 * * * UTC", Some(100), 5), ("", None, 3)]
        {
            let run = TaskRun { schedule: schedule.to_owned(), succeeded: Some(day(30)), ..TaskRun::default() };
            let is_good = |today| check_age("it", day(1), hours.map(Duration::from_hours), [&run], day(today)).is_ok();
            assert!(is_good(last_good) && !is_good(last_good + 1), "{schedule} {hours:?}");
        }
    }

    #[test]
    fn only_the_built_in_dump_is_discarded_on_a_schedule() {
        for (task, is_discarded) in [
            ("dump: {schedule: '0 * * * *'}", true),
            ("dump: {timeout: 1h}", false),
            ("dump: {command: [upload], schedule: '0 * * * *'}", false),
        ] {
            let text = format!(
                "apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nfrom: postgres-basic\ntasks: {{{task}}}"
            );
            let policy = guardian_policy::parse("db", &[("policy.yaml".to_owned(), text)].into()).unwrap();
            assert_eq!(policy.discarded_dump().is_some(), is_discarded, "{task}");
        }
    }

    #[test]
    fn a_proof_that_never_runs_becomes_overdue_although_backups_go_on() {
        let mut state = State::new("uid");
        (1..5).for_each(|number| state.expect_step(PROOF, "0 5 * * * UTC", generation(), day(number)));
        assert_eq!(state.backups[PROOF].overdue(), "2027-01-02T05:00:00Z".parse().ok());
    }

    #[test]
    fn one_long_shutdown_makes_no_backup_overdue_and_a_nightly_one_does() {
        for (is_nightly, is_overdue) in [(false, false), (true, true)] {
            let mut state = State::new("uid");
            state.expect_step(BACKUP, "0 3 * * * UTC", generation(), day(1));
            for night in 2..10 {
                state.emptied = Some(day(if is_nightly { night - 1 } else { 1 }));
                state.skip_step(BACKUP, day(night));
            }
            let run = &state.backups[BACKUP];
            assert_eq!((run.overdue() < Some(day(10)), run.failed), (is_overdue, false));
            assert_eq!(check_age("it", day(1), None, [run], day(10)).is_err(), is_overdue);
            state.end_step(BACKUP, day(10), true);
            assert_eq!(state.backups[BACKUP].slept, None);
        }
    }

    #[test]
    fn a_shutdown_does_not_excuse_a_backup_that_was_overdue_before() {
        let mut state = State::new("uid");
        state.expect_step(BACKUP, "0 3 * * * UTC", generation(), day(1));
        let before = state.backups[BACKUP].clone();
        state.emptied = Some(day(8));
        state.skip_step(BACKUP, day(9));
        assert_eq!(state.backups[BACKUP], before);
    }

    #[test]
    fn the_repository_is_checked_weekly_and_again_after_a_failure() {
        let mut state = State::new("uid");
        assert!(state.is_check_due(day(1)));
        state.end_step(CHECK, day(1), true);
        assert_eq!([7, 8].map(|number| state.is_check_due(day(number))), [false, true]);
        state.end_step(CHECK, day(2), false);
        state.end_step(RETENTION, day(2), false);
        assert!(state.is_check_due(day(2)));
        assert_eq!(Vec::from_iter(state.backup_problems()), ["RetentionFailed", "CheckFailed"]);
    }

    #[test]
    fn damage_outlasts_later_successes() {
        let mut state = State::new("uid");
        state.end_step(CHECK, day(1), true);
        assert!(!state.is_check_due(day(2)));
        state.note_damage(day(2));
        state.end_step(PROOF, day(3), true);
        assert!(state.is_check_due(day(3)) && state.backup_problems().eq(["RepositoryDamaged"]));
    }

    #[test]
    fn cron_jobs_are_outdated_if_an_older_guardian_has_recorded_their_schedule() {
        let released =
            r#"{"format": 1, "setUid": "s", "backups": {"backup": {"schedule": "0 3 * * * UTC", "at": "2026-12-01T03:00:01Z"}}}"#;
        let mut state: State = serde_json::from_str(released).unwrap();
        assert!(state.has_outdated_cron_jobs());
        state.expect_step(BACKUP, "0 3 * * * UTC", generation(), day(1));
        state.end_step(PROOF, day(1), true);
        assert!(!state.has_outdated_cron_jobs());
    }
}
