//! Finds the loads and dumps that are in progress, and remembers a load that has not succeeded.

use crate::names::{DUMP, LOAD};
use crate::{Episode, Fingerprint, Load, State};

/// The line with which a built-in `load` precedes its first change.
pub const BEGUN: &str = "The load has begun.";
/// The end of the last line of a `load` that has refused, or has undone its changes.
pub const UNCHANGED: &str = "Nothing was changed.";
/// The variable with which `load` replaces data, and `dump` saves even a half-loaded database.
pub const REPLACE_VARIABLE: &str = "GUARDIAN_REPLACE";
/// The variable with the one database that `load` restores.
pub const DATABASE_VARIABLE: &str = "GUARDIAN_DATABASE";

/// How a load has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoadEnd {
    /// It has succeeded.
    Loaded,
    /// It has failed before its first change.
    Unchanged,
    /// It has failed later, or its outcome is unknown.
    Incomplete,
}

impl Episode {
    /// Whether it runs the task `dump`.
    #[must_use]
    pub fn is_dump(&self) -> bool {
        self.hook == DUMP
    }
}

impl State {
    /// The load that is in progress.
    #[must_use]
    pub fn running_load(&self) -> Option<&Episode> {
        self.episodes.values().find(|episode| episode.hook == LOAD)
    }

    /// A dump that is in progress.
    #[must_use]
    pub fn running_dump(&self) -> Option<&Episode> {
        self.episodes.values().find(|episode| episode.is_dump())
    }

    /// The load that has failed after it had begun to change the database.
    #[must_use]
    pub fn failed_load(&self) -> Option<&Load> {
        self.content.incomplete.as_ref().filter(|_| self.running_load().is_none())
    }

    /// Fails if a load is in progress.
    ///
    /// # Errors
    /// With its pod and its user.
    pub fn refuse_running_load(&self) -> Result<(), String> {
        self.running_load().map_or(Ok(()), |load| {
            Err(format!("a restore has been running in pod {} since {:.0} ({})", load.pod, load.opened, load.why))
        })
    }

    /// Records that a load begins. Returns the earlier load that is still incomplete, for [`State::end_load`].
    pub const fn begin_load(&mut self, load: Load) -> Option<Load> {
        self.content.incomplete.replace(load)
    }

    /// Records how a load has ended, unless another one has begun since.
    pub fn end_load(&mut self, load: &Load, earlier: Option<&Load>, end: &LoadEnd) {
        if self.content.incomplete.as_ref() != Some(load) {
            return;
        }
        // One database does not make up for an earlier load of another one, or of all.
        let uncovered = earlier.filter(|earlier| load.database.is_some() && earlier.database != load.database);
        self.content.incomplete = match end {
            LoadEnd::Loaded => uncovered.cloned(),
            LoadEnd::Unchanged => earlier.cloned(),
            LoadEnd::Incomplete if uncovered.is_some() => Some(Load { database: None, ..load.clone() }),
            LoadEnd::Incomplete => Some(load.clone()),
        };
    }

    /// A whole backup has been restored and checked, so later backups are compared with it.
    pub fn accept_restored(&mut self, data: Fingerprint) {
        (self.content.accepted, self.content.suspicion) = (Some(data), None);
        self.data.accept();
    }

    /// What the failure of a `load` with an exit code means. A built-in one says when it begins. A user's own need not, so its failure
    /// counts as a refusal if the database has been backed up before: a wrong guess would then stop the backups of a live database.
    #[must_use]
    pub fn after_failed_load(&self, announces_begin: bool, has_begun: bool) -> LoadEnd {
        let is_in_use = self.backups.get(crate::backup_steps::BACKUP).is_some_and(|backup| backup.succeeded.is_some());
        if !has_begun && (announces_begin || is_in_use) { LoadEnd::Unchanged } else { LoadEnd::Incomplete }
    }
}

/// Adapts advice about a restore to a policy whose `load` takes only an empty database.
#[must_use]
pub fn without_replacing(advice: &str) -> String {
    advice.replace(" --replace`", "` (into an empty database)").replace(" with --replace", " into an empty database")
}

impl Load {
    /// What it means that this load has failed, and what a person can do.
    #[must_use]
    pub fn advice(&self, namespace: &str, set: &str) -> String {
        let only = if self.database.is_some() { " for the same --database" } else { "" };
        format!(
            "the database is incomplete and is not backed up, because the restore of backup {} at {:.0} has not succeeded. Repeat that \
             restore{only} with --replace, or run `guardian data accept -n {namespace} {set}` if the data is right",
            self.backup, self.into.time
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TaskRun;

    fn load(backup: &str, database: Option<&str>) -> Load {
        Load { backup: backup.to_owned(), database: database.map(str::to_owned), ..Load::default() }
    }

    #[test]
    fn a_database_is_incomplete_until_a_load_has_made_up_for_the_failed_one() {
        use LoadEnd::{Incomplete, Loaded, Unchanged};
        let (all, shop, blog) = (None, Some("shop"), Some("blog"));
        for (loads, is_complete) in [
            (vec![(all, Loaded)], true),
            (vec![(all, Unchanged)], true),
            (vec![(all, Incomplete)], false),
            (vec![(all, Incomplete), (all, Unchanged)], false),
            (vec![(all, Incomplete), (all, Loaded)], true),
            (vec![(all, Incomplete), (shop, Loaded)], false),
            (vec![(all, Incomplete), (shop, Incomplete), (shop, Loaded)], false),
            (vec![(shop, Incomplete), (shop, Loaded)], true),
            (vec![(shop, Incomplete), (blog, Loaded)], false),
            (vec![(shop, Incomplete), (all, Loaded)], true),
        ] {
            let mut state = State::new("uid");
            for (nth, (database, end)) in loads.iter().enumerate() {
                let load = load(&nth.to_string(), *database);
                let earlier = state.begin_load(load.clone());
                assert!(state.failed_load().is_some(), "a command that is killed now leaves the record");
                state.end_load(&load, earlier.as_ref(), end);
            }
            assert_eq!(state.failed_load().is_none(), is_complete, "{loads:?}");
        }
    }

    #[test]
    fn the_late_end_of_a_load_does_not_speak_for_the_next_one() {
        let mut state = State::new("uid");
        state.begin_load(load("b", None));
        state.end_load(&load("a", None), None, &LoadEnd::Loaded);
        assert_eq!(state.failed_load(), Some(&load("b", None)));
    }

    #[test]
    fn a_refused_load_never_stops_the_backups_of_a_live_database() {
        let (new, mut live) = (State::new("uid"), State::new("uid"));
        live.backups.insert("backup".to_owned(), TaskRun { succeeded: Some(jiff::Timestamp::UNIX_EPOCH), ..TaskRun::default() });
        let ends =
            |state: &State| [(true, false), (true, true), (false, false)].map(|(says, has)| state.after_failed_load(says, has));
        assert_eq!(ends(&new), [LoadEnd::Unchanged, LoadEnd::Incomplete, LoadEnd::Incomplete]);
        assert_eq!(ends(&live), [LoadEnd::Unchanged, LoadEnd::Incomplete, LoadEnd::Unchanged]);
    }
}
