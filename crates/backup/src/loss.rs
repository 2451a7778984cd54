//! Notices from the backups that a database has lost data, and finds the last backup before that.
//!
//! The size is that of the dump. The catalogue's estimates would stay after a `DELETE`, and fall after a `VACUUM FULL`.

#[cfg(test)]
mod advice_tests;

use guardian_ledger::{Content, DataLoss, Fingerprint, GoodBackup, State, Suspicion};

use super::postgres::Archive;
use super::stored::{Backup, regular};

/// A backup is suspect if it has less than this percentage of an earlier one's size, unless the user sets another.
pub const SHRINK_LIMIT: u8 = 50;

/// The words with which the warning of a dump makes its backup suspect.
pub const LACKS_ROWS: &str = "may lack rows";

/// The first sign of a loss in the backups of an installation, since the last one that was proven or accepted.
///
/// Each backup is compared with the one before it, and its size also with that trusted one, so that a loss in several steps counts.
/// A suspicion does not end when the database grows again.
#[must_use]
pub fn find(backups: &[Backup], installation: &str, accepted: Option<&Fingerprint>, limit: u8) -> Option<Suspicion> {
    let own = regular(backups).filter(|backup| backup.data.installation == installation);
    let (first, newest) = (own.clone().next()?, own.clone().next_back()?);
    let proven = own.clone().rfind(|backup| backup.is_proven).map(Reference::of);
    let accepted = accepted.filter(|data| data.installation == installation).map(|data| Reference { data, backup: None });
    let trusted = proven.into_iter().chain(accepted).max_by_key(|trusted| trusted.data.time);
    let predecessor = regular(backups).rfind(|backup| backup.data.time < first.data.time && !backup.is_doubted());
    let mut previous = trusted.or(predecessor.map(Reference::of));
    for backup in own.filter(|backup| trusted.is_none_or(|trusted| backup.data.time > trusted.data.time)) {
        let shrunk = || previous.into_iter().chain(trusted).find_map(|earlier| earlier.shrunk_to(backup, limit));
        let lacking = || backup.lacks_rows.then(|| format!("{backup} has the warning that it may lack rows"));
        if let Some(why) = previous.and_then(|previous| previous.replaced_by(backup)).or_else(shrunk).or_else(lacking) {
            let last_good = previous.and_then(|previous| previous.backup).map(Backup::short_id);
            return Some(Suspicion { why, last_good, newest: newest.data.clone() });
        }
        previous = Some(Reference::of(backup));
    }
    None
}

impl Backup {
    /// Whether data seemed to be lost when it was stored, and no proof has followed an acceptance of that.
    #[must_use]
    pub const fn is_doubted(&self) -> bool {
        self.was_suspect && !self.is_proven
    }
}

/// Records what the backups of this installation show now.
pub fn review(content: &mut Content, backups: &[Backup], installation: &str, limit: u8) {
    content.suspicion = find(backups, installation, content.accepted.as_ref(), limit);
    // During a suspicion it is looked up again too, because `restic tag`, `rewrite` and `copy` change its ID.
    let is_good = |backup: &&Backup| match &content.suspicion {
        Some(suspicion) => suspicion.last_good == Some(backup.short_id()),
        None => backup.data.installation == installation && !backup.is_doubted(),
    };
    if let Some(good) = regular(backups).rfind(is_good) {
        content.last_good = Some(GoodBackup { id: good.short_id(), time: good.data.time });
    }
}

/// An earlier state of the data: a backup, or what a person has accepted or restored.
#[derive(Clone, Copy)]
struct Reference<'a> {
    data: &'a Fingerprint,
    backup: Option<&'a Backup>,
}

impl<'a> Reference<'a> {
    const fn of(backup: &'a Backup) -> Self {
        Self { data: &backup.data, backup: Some(backup) }
    }

    fn name(self) -> String {
        let accepted = || format!("the data that was accepted or restored at {:.0} ({} bytes)", self.data.time, self.data.bytes);
        self.backup.map_or_else(accepted, Backup::to_string)
    }

    fn replaced_by(self, later: &Backup) -> Option<String> {
        // A restore by an earlier release has left no record, so the installation that it filled is not suspect for being new.
        let is_judged = later.description.is_some() || later.data.identity.is_some() || !later.data.volumes.is_empty();
        let difference = later.data.difference(self.data).filter(|_| is_judged)?;
        Some(format!("{later} is of other data than {}, because {difference}", self.name()))
    }

    fn shrunk_to(self, later: &Backup, limit: u8) -> Option<String> {
        has_shrunk(self.data, &later.data, limit)
            .then(|| format!("{later} has less than {limit} % of the size of {}", self.name()))
    }
}

pub(super) fn has_shrunk(earlier: &Fingerprint, later: &Fingerprint, limit: u8) -> bool {
    later.bytes > 0 && u128::from(later.bytes) * 100 < u128::from(earlier.bytes) * u128::from(limit)
}

/// Notices that the repository has only other data than that with this identity, as after a namespace was deleted with its ledger.
/// `backups` and `archive` are what it had before anything of the present data was stored.
pub fn compare_with_repository(state: &mut State, identity: &str, backups: &[Backup], archive: &Archive) {
    state.content.earlier_window = archive.window_of_other_data(identity);
    let dumps = regular(backups).filter_map(|backup| Some((backup.data.identity.as_deref()?, backup.data.time)));
    let stored = Vec::from_iter(dumps.chain(archive.identities()));
    let Some(&(other, since)) = stored.iter().max_by_key(|(_, time)| *time) else { return };
    let is_accepted = state.content.accepted.as_ref().is_some_and(|accepted| accepted.time >= since);
    if is_accepted || state.doubts_data() || stored.iter().any(|(known, _)| *known == identity) {
        return;
    }
    let why = format!("the identity of the data is {identity}, and the newest backups in the repository are of {other}");
    (state.data.identity, state.data.loss) = (Some(other.to_owned()), Some(DataLoss { since, why }));
    let good = regular(backups).rfind(|backup| !backup.is_doubted());
    state.content.last_good = good.map(|backup| GoodBackup { id: backup.short_id(), time: backup.data.time });
}

#[cfg(test)]
mod tests {
    use super::super::stored::history;
    use super::*;

    #[test]
    fn a_backup_that_has_shrunk_or_is_of_other_data_is_suspect() {
        for (backups, last_good, evidence) in [
            ("1 a 100 proven; 2 a 49", "a1", "less than 50 %"),
            ("1 a 100 proven; 2 a 90 lacking; 3 a 90", "a1", "may lack rows"),
            ("1 a 100 proven; 2 a 10; 3 a 500", "a1", "backup a2 of"),
            ("1 a 100 proven; 2 a 70; 3 a 45", "a2", "size of backup a1"),
            ("1 a 100 proven; 2 a 900; 3 a 300", "a2", "size of backup a2"),
            ("1 a 100 released; 2 a 10 released", "a1", "less than 50 %"),
            ("1 a 100 identity=1 volumes=x; 2 a 100 identity=2 volumes=x", "a1", "its identity is 2 instead of 1"),
            ("1 a 100 volumes=xy; 2 a 100 volumes=z", "a1", "all of its volumes are new"),
            ("1 b 100 proven; 2 a 100", "b1", "its StatefulSet was created again"),
            ("1 b 100 identity=1; 2 c 5 identity=2 suspect; 3 a 5 identity=2", "b1", "its identity"),
            ("1 b 100 released; 2 a 10 released", "b1", "less than 50 %"),
        ] {
            let found = find(&history(backups), "a", None, SHRINK_LIMIT).unwrap_or_else(|| panic!("{backups}"));
            assert!(found.last_good.as_deref() == Some(last_good) && found.why.contains(evidence), "{backups}: {found:?}");
        }
    }

    #[test]
    fn ordinary_histories_are_not_suspect() {
        for backups in [
            "",
            "1 a 100",
            "1 a 100 proven; 2 a 50",
            "1 a 100 proven; 2 a 0",
            "1 a 900 proven; 30 a 100 proven; 31 a 90",
            "1 a 100 volumes=xyz; 2 a 100 volumes=yzu; 3 a 100 volumes=uvw",
            "1 a 100 identity=1 volumes=x; 2 a 100 identity=1 volumes=y",
            "1 a 100 released; 2 a 100 identity=1 volumes=x",
            "1 b 100 released; 2 a 100 released; 3 a 100 volumes=x",
            "1 b 100 volumes=x; 2 a 100 volumes=x",
            "1 a 100 identity=1; 2 b 900 identity=2; 3 a 100 identity=1",
            "1 a 100; 2 a 5 replaced; 3 a 100",
        ] {
            assert_eq!(find(&history(backups), "a", None, SHRINK_LIMIT), None, "{backups}");
        }
    }

    #[test]
    fn the_last_good_backup_is_named_by_the_id_that_it_has_now() {
        for later in ["", "; 3 a 100 volumes=y"] {
            let mut content = Content::default();
            review(&mut content, &history("1 a 100 volumes=x; 2 a 100 volumes=x"), "a", SHRINK_LIMIT);
            let mut tagged = history(&format!("1 a 100 volumes=x; 2 a 100 volumes=x{later}"));
            tagged[1].id = "f00d".to_owned();
            review(&mut content, &tagged, "a", SHRINK_LIMIT);
            assert_eq!(content.last_good.unwrap().id, "f00d", "{later}");
        }
    }

    #[test]
    fn the_limit_can_be_changed_or_switched_off() {
        let is_suspect = |limit| find(&history("1 a 100; 2 a 20"), "a", None, limit).is_some();
        assert_eq!([0, 20, 21].map(is_suspect), [false, false, true]);
    }

    #[test]
    fn an_acceptance_covers_the_backups_so_far_and_no_later_loss() {
        let mut content = Content::default();
        assert!(!content.accept());
        let before = "1 a 1000 proven identity=1; 2 a 100 identity=2; 3 a 100 identity=2";
        review(&mut content, &history(before), "a", SHRINK_LIMIT);
        assert_eq!(content.suspicion.as_ref().unwrap().last_good.as_deref(), Some("a1"));
        assert!(content.accept() && !content.accept());
        for (later, is_suspect) in [("4 a 60 identity=2", false), ("4 a 40 identity=2", true), ("4 a 100 identity=3", true)] {
            review(&mut content, &history(&format!("{before}; {later}")), "a", SHRINK_LIMIT);
            assert_eq!(content.suspicion.is_some(), is_suspect, "{later}");
        }
        review(&mut content, &history(&format!("{before}; 4 b 100 identity=2 released; 5 b 10 released")), "b", SHRINK_LIMIT);
        assert!(content.suspicion.is_some());
    }
}
