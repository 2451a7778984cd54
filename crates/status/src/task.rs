//! Tasks on a schedule, and the latest snapshot.

use guardian_ledger::{Snapshot, TaskRun, Verdict, VolumeSnapshot};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::set::SetSummary;

/// A task on a schedule.
pub struct Task<'s> {
    /// Its name.
    pub name: &'s str,
    /// Its schedule, and how far it has got.
    pub tick: &'s TaskRun,
    /// The last run. `None` if there was none, or its record is gone.
    pub last: Option<Run>,
    /// When it is due next. `None` if there is no such time.
    pub next: Option<Timestamp>,
}

/// A run of a task.
pub struct Run {
    /// When it began or ended.
    pub at: Timestamp,
    /// `None` while it is in progress.
    pub verdict: Option<Verdict>,
    /// What became of it, with the last output.
    pub message: String,
}

impl SetSummary {
    /// Its tasks that run on a schedule, by name.
    pub fn tasks(&self, now: Timestamp) -> Vec<Task<'_>> {
        let ticks = self.ledger().into_iter().flat_map(|ledger| &ledger.state.ticks);
        ticks
            .map(|(name, tick)| Task { name, tick, last: self.last_run(name), next: guardian_lifecycle::next_run(tick, now) })
            .collect()
    }

    fn last_run(&self, task: &str) -> Option<Run> {
        let (ledger, hook) = (self.ledger()?, format!("tasks.{task}"));
        if let Some(episode) = ledger.state.episodes.values().find(|episode| episode.hook == hook) {
            return Some(Run { at: episode.opened, verdict: None, message: format!("runs in {}", episode.pod) });
        }
        let record = ledger.records.iter().rfind(|record| record.hook == hook);
        let recorded = record.map(|record| Run {
            at: record.at,
            verdict: Some(record.verdict),
            message: format!("{}: {}", record.pod, record.message),
        });
        let snapshot = self.snapshot().filter(|snapshot| snapshot.task.as_deref() == Some(task)).map(|snapshot| {
            let over = if snapshot.is_complete() { Verdict::Succeeded } else { Verdict::Failed };
            Run {
                at: snapshot.asked,
                verdict: (!snapshot.is_open()).then_some(over),
                message: format!("snapshot {}", snapshot.name),
            }
        });
        [recorded, snapshot].into_iter().flatten().max_by_key(|run| run.at)
    }
}

impl Run {
    /// The verdict as a word.
    pub fn word(&self) -> &'static str {
        self.verdict.map_or("Running", Verdict::as_str)
    }
}

impl Task<'_> {
    /// As a document for scripts.
    pub(super) fn document(&self) -> Value {
        let last = self.last.as_ref().map(|run| json!({"at": run.at, "verdict": run.word(), "message": run.message}));
        let mut document = json!(self.tick);
        if let Value::Object(fields) = &mut document {
            fields.extend([("next".to_owned(), json!(self.next)), ("last".to_owned(), json!(last))]);
        }
        document
    }
}

/// How many VolumeSnapshots were taken, how many of them of frozen data, and what is wrong.
pub fn of_snapshot(snapshot: &Snapshot) -> [String; 3] {
    let all = snapshot.cuts.len();
    let count =
        |is_meant: fn(&VolumeSnapshot) -> bool| format!("{} of {all}", snapshot.cuts.iter().filter(|cut| is_meant(cut)).count());
    let volumes = match (snapshot.left.len(), snapshot.failed.len()) {
        (0, 0) if snapshot.pending.is_some() => format!("{}, not ready to use yet", count(|cut| cut.at.is_some())),
        (0, 0) => count(|cut| cut.at.is_some()),
        (0, failed) => format!("{}, none of {failed} pods", count(|cut| cut.at.is_some())),
        (left, _) => format!("{}, {left} pods left", count(|cut| cut.at.is_some())),
    };
    let of_pods = snapshot.failed.iter().map(|(pod, why)| format!("{pod}: {why}"));
    let of_volumes = snapshot.cuts.iter().filter_map(|cut| Some(format!("{}: {}", cut.claim, cut.problem.as_ref()?)));
    let problems: Vec<String> = of_pods.chain(of_volumes).collect();
    [volumes, count(|cut| cut.frozen), if problems.is_empty() { "-".to_owned() } else { problems.join("; ") }]
}
