//! When a scheduled task runs next, and when it is overdue.

use guardian_policy::Schedule;
use jiff::Timestamp;

use crate::TaskRun;

impl TaskRun {
    /// When its last success becomes too old: at the second time of the schedule after it, so that one whole run has not succeeded.
    #[must_use]
    pub fn overdue(&self) -> Option<Timestamp> {
        self.due_after(self.due_after(self.succeeded.max(self.since).unwrap_or(self.at))?)
    }

    /// The first time of its schedule after this one.
    pub fn due_after(&self, time: Timestamp) -> Option<Timestamp> {
        self.parsed()?.times(time, time).map(|(first, _)| first)
    }

    /// Its schedule, if the stored text can be read.
    pub fn parsed(&self) -> Option<Schedule> {
        let (cron, time_zone) = self.schedule.rsplit_once(' ')?;
        Some(Schedule { cron: cron.to_owned(), time_zone: time_zone.to_owned(), starting_deadline: None })
    }
}
