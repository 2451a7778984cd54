//! Decides what kubectl shows of the problems of a StatefulSet: a Warning Event for each one, and an annotation with its health.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use guardian_ledger::backup_steps::BACKUP;
use guardian_policy::finding::Severity;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::problem::{AFTER_RESTART, AFTER_WAIT, Kind, Problem};
use super::set::SetSummary;

/// The API server deletes an Event after an hour.
const REPEATED_EVERY: SignedDuration = SignedDuration::from_mins(30);

/// The open problems of one StatefulSet, by their kind and subject.
#[derive(Debug, Default)]
pub struct Bulletin(BTreeMap<String, Seen>);

#[derive(Clone, Copy, Debug)]
struct Seen {
    since: Timestamp,
    warned: Option<Timestamp>,
}

/// A Warning Event about a StatefulSet.
#[derive(Debug)]
pub struct Warning {
    key: String,
    /// The name of the problem.
    pub reason: String,
    /// What `guardian status` says about the problem.
    pub note: String,
}

/// What kubectl does not show yet.
#[derive(Debug)]
pub struct Due {
    /// The Events to create.
    pub warnings: Vec<Warning>,
    /// The value that the annotation `stateful-guardian.io/health` should have. A StatefulSet without a policy has none.
    pub health: Option<String>,
}

impl Bulletin {
    /// Notes the present problems, and returns what is due.
    pub fn update(&mut self, set: &SetSummary, now: Timestamp) -> Due {
        let mut open = if set.is_watched() { set.problems(now) } else { Vec::new() };
        open.retain(Problem::is_open);
        let seen = |problem| {
            let key = key(problem);
            let seen = self.0.get(&key).copied().unwrap_or(Seen { since: now, warned: None });
            (key, seen)
        };
        self.0 = open.iter().map(seen).collect();

        let seen = |problem: &Problem| self.0.get(&key(problem));
        open.retain(|problem| seen(problem).is_some_and(|seen| now.duration_since(seen.since) >= delay(problem)));
        let was_shown =
            |problem: &Problem| seen(problem).and_then(|seen| seen.warned).is_some_and(|at| now < at + REPEATED_EVERY);
        let warnings = open.iter().filter(|problem| !was_shown(problem)).map(warning).collect();
        Due { warnings, health: set.is_watched().then(|| health(set, &open)) }
    }

    /// Notes that an Event has been created.
    pub fn warned(&mut self, warning: &Warning, now: Timestamp) {
        if let Some(seen) = self.0.get_mut(&warning.key) {
            seen.warned = Some(now);
        }
    }
}

/// A problem that gets worse is shown again at once.
fn key(problem: &Problem) -> String {
    json!([problem.kind, problem.subject, problem.severity == Severity::Error]).to_string()
}

/// How long a problem has to last. An Event wakes nobody, so it comes sooner than a notification, except for the waits of routine work.
fn delay(problem: &Problem) -> SignedDuration {
    match (&problem.kind, problem.patience().unwrap_or_default()) {
        (Kind::Wait(reason), AFTER_WAIT) if reason.is_routine() => AFTER_WAIT,
        (_, patience) => patience.min(AFTER_RESTART),
    }
}

fn warning(problem: &Problem) -> Warning {
    let pods = &problem.subject.pods;
    let names_its_pods = pods.iter().all(|pod| problem.details.contains(pod));
    let note = if names_its_pods { problem.details.clone() } else { format!("{}: {}", pods.join(", "), problem.details) };
    Warning { key: key(problem), reason: problem.kind.name().to_owned(), note }
}

fn health(set: &SetSummary, problems: &[Problem]) -> String {
    let word = match problems.iter().map(|problem| problem.severity).min() {
        Some(Severity::Error) => "critical",
        Some(_) => "warning",
        None => "ok",
    };
    let mut names = Vec::from_iter(problems.iter().map(|problem| problem.kind.name()));
    names.sort_unstable();
    names.dedup();
    let last_backup = set.ledger().and_then(|ledger| ledger.state.backups.get(BACKUP)?.succeeded);
    let mut health = json!({"health": word, "lastBackup": last_backup, "problems": names});
    // It is the value with which an annotation accepts the data. A database that is being restored needs no such decision.
    let doubt = set.ledger().and_then(|ledger| ledger.state.doubt_id()).filter(|_| word == "critical");
    if let (Some(id), Some(fields)) = (doubt, health.as_object_mut()) {
        fields.insert("doubt".to_owned(), id.into());
    }
    health.to_string()
}
