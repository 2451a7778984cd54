//! Tasks on a schedule.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Rest, State, is_zero};

/// How far a task has got with its schedule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TaskRun {
    /// The schedule and its time zone. Another schedule counts from the time at which it is first seen.
    pub schedule: String,
    /// The latest time of the schedule at which the task was due, or when the schedule was first seen.
    pub at: Timestamp,
    /// Ordinals of the pods in which it still has to run for that time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<u32>,
    /// When it last succeeded in all its pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub succeeded: Option<Timestamp>,
    /// Whether it has failed in a pod this time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed: bool,
    /// The attempts so far, if the last one was interrupted and another one follows.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub interrupted: u32,
    /// When the schedule was first seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// For a step of backups: when the shutdown began that has first kept it from running, since its last run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slept: Option<Timestamp>,
    /// For a step of backups: the [generation](crate::backup_steps::generation) of its CronJob.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub generation: u32,
    /// For the backup: whether its last success is from before `unguard`, and so says nothing about the present schedule.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_earlier_schedule: bool,
    /// For the backup: when its dumps were ended for blocking the application, since it was last due.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocked: Vec<Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl TaskRun {
    /// Records that the task is done with one pod.
    pub fn ran(mut self, succeeded: bool, at: Timestamp) -> Self {
        self.failed |= !succeeded;
        if self.left.is_empty() && !self.failed {
            self.succeeded = Some(at);
        }
        self
    }
}

impl State {
    /// Records how far a task has got. `None` forgets it, because it has no schedule any more.
    pub fn tick(&mut self, task: &str, tick: Option<TaskRun>) {
        match tick {
            Some(tick) => self.ticks.insert(task.to_owned(), tick),
            None => self.ticks.remove(task),
        };
    }
}
