//! The Jobs that the scheduler starts itself: the restore of an empty database, and the first run of each step. A fault in the set-up then
//! shows at once, and not on the next morning.

use guardian_ledger::backup_steps::{BACKUP, PROOF};
use guardian_objects::sha256;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::batch::v1::Job;
use serde_json::json;

use super::{Database, RESTORE};
use crate::jobs::Worker;
use crate::timetable::{Entry, Work};

/// The flag with which the first proof skips the backup of a database that has no rows yet.
pub const UNLESS_EMPTY: &str = "--unless-empty";
/// The annotation that tells which version of a Job this is.
const DIGEST: &str = "stateful-guardian.io/digest";
/// A Job is repeated after half the time for which it has been wanted, within these bounds.
const SHORTEST_PAUSE: SignedDuration = SignedDuration::from_secs(20);
const LONGEST_PAUSE: SignedDuration = SignedDuration::from_hours(1);
/// The application is down while a restore is not repeated.
const LONGEST_PAUSE_OF_RESTORE: SignedDuration = SignedDuration::from_mins(5);
/// A proof is expensive, so after this time only its schedule repeats it.
const FIRST_PROOF_WITHIN: SignedDuration = SignedDuration::from_hours(24);

/// A Job that has to succeed once.
#[derive(Clone, Debug)]
pub struct Run {
    /// Its manifest.
    pub job: Job,
    since: Timestamp,
    work: &'static str,
}

/// What the scheduler does about a [`Run`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// It creates the Job.
    Create,
    /// It deletes the earlier Job of that name.
    Delete,
    /// It does nothing.
    Wait,
}

impl Database<'_> {
    /// The Jobs that are due.
    #[must_use]
    pub fn runs(&self, now: Timestamp) -> Vec<Run> {
        if self.state.needs_automatic_restore() {
            // A restore that has reached a new stage has made progress, so its next interruption gets a short pause again.
            let progressed = self.state.open_exchange().map(|exchange| exchange.since);
            let since = progressed.or(self.state.content.empty.as_ref().map(|empty| empty.since)).unwrap_or(now);
            return vec![self.run(&self.restore_worker("if-empty", Some("--if-empty")), RESTORE, since)];
        }
        let first_runs = self.entries().into_iter().filter(|entry| self.has_started() && self.lacks_first(entry.work, now));
        first_runs.map(|entry| self.first_run(entry)).collect()
    }

    /// Since when the repository should have had the present data. After a restore, its newest backup has the data that was replaced.
    fn since(&self) -> Timestamp {
        self.state.exchanges.iter().filter_map(|exchange| exchange.opened).fold(self.declared.since, Timestamp::max)
    }

    fn lacks_first(&self, work: Work, now: Timestamp) -> bool {
        let since = self.since();
        let has_succeeded = |step| self.state.backups.get(step).is_some_and(|run| run.succeeded >= Some(since));
        let has_base = self.state.restorable.as_ref().is_some_and(|window| window.to >= since);
        match work {
            Work::Backup => !has_succeeded(BACKUP),
            Work::Log => false,
            Work::Base => has_succeeded(BACKUP) && !has_base,
            Work::Proof => {
                let can_begin = has_succeeded(BACKUP) && (has_base || self.declared.plan.point_in_time.is_none());
                can_begin && !has_succeeded(PROOF) && now.duration_since(since) < FIRST_PROOF_WITHIN
            }
        }
    }

    fn first_run(&self, Entry { work, mut arguments, switches, deadline, .. }: Entry) -> Run {
        arguments.extend((work == Work::Proof).then(|| UNLESS_EMPTY.to_owned()));
        let worker = Worker { switches, ..self.site.worker(&self.name(&format!("first-{}", work.name())), arguments) };
        let mut run = self.run(&worker, work.name(), self.since());
        if let Some(spec) = &mut run.job.spec {
            spec.active_deadline_seconds = i64::try_from(deadline.as_secs()).ok();
        }
        run
    }

    fn run(&self, worker: &Worker, work: &'static str, since: Timestamp) -> Run {
        let mut job = worker.job();
        // The Job of a restore stays the same while it opens the database.
        let begun = if work == RESTORE { self.declared.since } else { since };
        let digest = sha256::digits([json!([job.spec, self.state.set_uid, begun]).to_string()], 8);
        self.mark_job(&mut job.metadata, work);
        job.metadata.annotations.get_or_insert_default().insert(DIGEST.to_owned(), digest);
        Run { job, since, work }
    }
}

impl Run {
    /// Whether it needs the namespace for proofs.
    #[must_use]
    pub fn is_proof(&self) -> bool {
        self.work == PROOF
    }

    /// `stored` is the Job with its name. One whose command runs is never ended.
    #[must_use]
    pub fn next(&self, stored: Option<&Job>, now: Timestamp) -> Next {
        let Some(stored) = stored else { return Next::Create };
        let is_current = digest(stored) == digest(&self.job);
        let Some(ended) = end(stored) else {
            let runs = stored.status.as_ref().is_some_and(|status| status.ready > Some(0));
            return if is_current || runs { Next::Wait } else { Next::Delete };
        };
        let longest = if self.work == RESTORE { LONGEST_PAUSE_OF_RESTORE } else { LONGEST_PAUSE };
        let pause = (ended.duration_since(self.since) / 2).clamp(SHORTEST_PAUSE, longest);
        // A restore is wanted again if the pod that it has let start is replaced before it has any data.
        let is_repeated = (self.work == RESTORE || has_failed(stored)) && now.duration_since(ended) >= pause;
        if is_repeated || !is_current { Next::Delete } else { Next::Wait }
    }
}

fn digest(job: &Job) -> Option<&String> {
    job.metadata.annotations.as_ref()?.get(DIGEST)
}

/// When a Job has got this condition.
fn condition(job: &Job, kind: &str) -> Option<Timestamp> {
    let mut conditions = job.status.as_ref()?.conditions.iter().flatten();
    Some(conditions.find(|found| found.type_ == kind && found.status == "True")?.last_transition_time.as_ref()?.0)
}

fn end(job: &Job) -> Option<Timestamp> {
    condition(job, "Complete").or_else(|| condition(job, "Failed"))
}

/// Whether a Job has succeeded, or has failed for good.
#[must_use]
pub fn is_finished(job: &Job) -> bool {
    end(job).is_some()
}

/// Whether a Job has failed for good.
#[must_use]
pub fn has_failed(job: &Job) -> bool {
    condition(job, "Failed").is_some()
}
