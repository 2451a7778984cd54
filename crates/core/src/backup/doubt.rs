//! Whether a database may have lost data, what brings it back, and what ends the doubt.

use jiff::Timestamp;

use super::postgres::Archive;
use super::steps::BACKUP;
use super::stored::{Backup, regular};
use crate::ledger::{DataLoss, Fingerprint, GoodBackup, State, Window};

impl State {
    /// Whether the present data may not be the right one: the controller has seen a loss, the backups suggest one, or a load has
    /// not succeeded. No backup, snapshot or volume of a member is deleted meanwhile.
    #[must_use]
    pub const fn doubts_data(&self) -> bool {
        self.data.loss.is_some() || self.content.suspicion.is_some() || self.content.incomplete.is_some()
    }

    /// Notices that the repository has only other data than that with this identity, as after a namespace was deleted with its ledger.
    /// `backups` and `archive` are what it had before anything of the present data was stored.
    pub fn compare_with_repository(&mut self, identity: &str, backups: &[Backup], archive: &Archive) {
        self.content.earlier_window = archive.window_of_other_data(identity);
        let dumps = regular(backups).filter_map(|backup| Some((backup.data.identity.as_deref()?, backup.data.time)));
        let stored = Vec::from_iter(dumps.chain(archive.identities()));
        let Some(&(other, since)) = stored.iter().max_by_key(|(_, time)| *time) else { return };
        let is_accepted = self.content.accepted.as_ref().is_some_and(|accepted| accepted.time >= since);
        if is_accepted || self.doubts_data() || stored.iter().any(|(known, _)| *known == identity) {
            return;
        }
        let why = format!("the identity of the data is {identity}, and the newest backups in the repository are of {other}");
        (self.data.identity, self.data.loss) = (Some(other.to_owned()), Some(DataLoss { since, why }));
        let good = regular(backups).rfind(|backup| !backup.is_doubted());
        self.content.last_good = good.map(|backup| GoodBackup { id: backup.short_id(), time: backup.data.time });
    }

    /// The newest backup from before the data was gone, if it is.
    #[must_use]
    pub fn backup_before_loss(&self) -> Option<&GoodBackup> {
        let loss = self.data.loss.as_ref()?;
        self.content.last_good.as_ref().filter(|backup| backup.time <= loss.since)
    }

    /// The last moment of the lost data that the archive restores, if that is newer than the newest backup of it.
    #[must_use]
    pub fn archived_before_loss(&self) -> Option<Timestamp> {
        let since = self.data.loss.as_ref()?.since;
        self.windows_after(self.backup_before_loss()).filter(|window| window.from <= since).map(|window| window.to).max()
    }

    /// That the data is gone or may be, if so, and what a person can do about it.
    #[must_use]
    pub fn advice_for_lost_data(&self, namespace: &str, set: &str) -> Option<String> {
        self.advice_for_loss(&format!("-n {namespace} {set}")).or_else(|| self.advice_for_suspicion(namespace, set))
    }

    fn advice_for_loss(&self, target: &str) -> Option<String> {
        let (DataLoss { since, why }, dump) = (self.data.loss.as_ref()?, self.backup_before_loss());
        let of_archive = self.archived_before_loss().map(|to| {
            format!(
                "The archive has the data up to {to}, and `guardian restore time {target} --to-time {to} --replace` restores it. "
            )
        });
        let snapshot = self.content.last_snapshot.as_ref().filter(|snapshot| snapshot.time <= *since);
        let of_snapshot = snapshot.map(|GoodBackup { id, time }| {
            format!(
                "The newest snapshot is of {time:.0}, and `guardian restore snapshot {target} --from {id} --to NAME` opens it. "
            )
        });
        let restore = |id: &str| format!("`guardian restore dump {target} --backup {id} --replace`");
        let of_dump = match (dump, &of_archive) {
            (Some(GoodBackup { id, time }), None) => {
                format!("The newest backup is {id} of {time:.0}, and {} restores it. ", restore(id))
            }
            (Some(GoodBackup { id, time }), Some(_)) => {
                format!("The newest dump, {id} of {time:.0}, lacks the writes since then. ")
            }
            // The CronJobs of an earlier release record no ID.
            (None, _) if self.backups.get(BACKUP).is_some_and(|run| run.succeeded.is_some()) => {
                format!("Find the newest backup before that with `guardian backup list {target}`, and run {}. ", restore("ID"))
            }
            // `elsewhere` names the backups of a predecessor.
            (None, None) if self.data.succession.as_ref().is_some_and(|succession| succession.has_backup) => String::new(),
            (None, None) if of_snapshot.is_none() => "The guardian knows no backup of it. ".to_owned(),
            (None, _) => String::new(),
        };
        let elsewhere: String = self.data.elsewhere.iter().flat_map(|sentence| [sentence, " "]).collect();
        Some(format!(
            "the data is gone since {since:.0}, because {why}. {elsewhere}{}{of_dump}{}If the present data is right, run `guardian data accept {target}`",
            of_archive.unwrap_or_default(),
            of_snapshot.unwrap_or_default()
        ))
    }

    /// That the backups suggest a loss, if they do, and what a person can do about it.
    #[must_use]
    pub fn advice_for_suspicion(&self, namespace: &str, set: &str) -> Option<String> {
        let (suspicion, target) = (self.content.suspicion.as_ref()?, format!("-n {namespace} {set}"));
        let of_archive = self.windows_after(self.content.last_good.as_ref()).next().map(|Window { to, .. }| {
            format!(
                ". The archive has newer data than that backup, up to {to}: find the moment with `guardian backup transactions {target}`, \
                 and restore it with --to-time and --replace"
            )
        });
        Some(format!(
            "the database may have lost data: {}. No backup is proven or deleted until you run `guardian restore dump {target} --backup {} \
             --replace`, or `guardian data accept {target}` if the data is right{}",
            suspicion.why,
            suspicion.last_good.as_deref().unwrap_or("ID"),
            of_archive.unwrap_or_default()
        ))
    }

    /// The known windows of point-in-time recovery that end after a dump, that of earlier data first.
    fn windows_after(&self, dump: Option<&GoodBackup>) -> impl Iterator<Item = &Window> {
        let time = dump.map(|dump| dump.time);
        self.content.earlier_window.iter().chain(&self.restorable).filter(move |window| Some(window.to) > time)
    }

    /// A person says that the data is right as it is now. Returns what was doubted.
    pub fn accept_data(&mut self, present: Fingerprint) -> Option<String> {
        let incomplete =
            self.content.incomplete.as_ref().map(|load| format!("the restore of backup {} has not succeeded", load.backup));
        let doubt = self.content.suspicion.as_ref().map(|suspicion| suspicion.why.clone()).or(incomplete);
        self.content.accept();
        let is_held = self.holds.iter().any(|hold| hold.reason == crate::reason::Hold::EmptyPrimary.as_str());
        if is_held {
            self.data.empty_start_allowed = Some(present.time);
            return Some("the primary has no data. It starts empty now, and its replicas may copy that".to_owned());
        }
        if self.data.loss.is_none() {
            return doubt;
        }
        // Otherwise, the next backup would report the same loss again.
        self.content.accepted = Some(present);
        self.data.accept().map(|loss| loss.why)
    }

    /// A restore has put the data with this identity on the first volume of a StatefulSet that does not run yet. The controller takes
    /// the new volumes for no loss, and reports one if a pod starts on other data.
    pub fn expect_restored(&mut self, set_uid: &str, identity: &str, now: Timestamp) {
        if self.set_uid != set_uid {
            // The controller would forget the earlier StatefulSet's state at the first start, and with it what follows.
            set_uid.clone_into(&mut self.set_uid);
            self.begin_anew();
        }
        let identity = Some(identity.to_owned());
        let restored =
            Fingerprint { time: now, installation: set_uid.to_owned(), identity: identity.clone(), ..Fingerprint::default() };
        self.accept_restored(restored);
        (self.data.identity, self.content.incomplete) = (identity, None);
        self.data.lost_volumes =
            self.answered.values().filter_map(|start| start.volume.as_deref()).map(Fingerprint::short).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::super::loss::SHRINK_LIMIT;
    use super::super::stored::history;
    use super::*;

    fn day(number: f64) -> Timestamp {
        history(&format!("{number} a 0")).remove(0).data.time
    }

    fn window(from: f64, to: f64) -> Option<Window> {
        Some(Window { from: day(from), to: day(to), checked_from: None })
    }

    #[test]
    fn lost_data_names_the_last_good_backup_until_it_is_accepted() {
        let mut state = State::new("a");
        for backups in ["1 a 100 volumes=x; 2 a 100 volumes=x", "1 a 100 volumes=x; 2 a 100 volumes=x; 3 a 100 volumes=y"] {
            state.content.review(&history(backups), "a", SHRINK_LIMIT);
        }
        let present = history("4 a 0 volumes=y").remove(0).data;
        state.data.loss = Some(DataLoss { since: present.time, why: "PVC x is new".to_owned() });
        assert!(
            state
                .advice_for_lost_data("shop", "db")
                .unwrap()
                .contains("`guardian restore dump -n shop db --backup a2 --replace`")
        );
        assert_eq!(state.accept_data(present).as_deref(), Some("PVC x is new"));
        state.content.review(&history("2 a 100 volumes=x; 3 a 100 volumes=y; 5 a 10 volumes=y"), "a", SHRINK_LIMIT);
        assert_eq!((state.advice_for_lost_data("shop", "db"), state.content.suspicion), (None, None));
    }

    #[test]
    fn the_archive_is_named_if_it_has_newer_data_of_the_lost_database_than_the_dump() {
        let mut state = State::new("a");
        state.content.review(&history("2 a 100"), "a", SHRINK_LIMIT);
        state.data.loss = Some(DataLoss { since: day(3.0), why: String::new() });
        // The window from the fourth day on is that of the empty database.
        for (restorable, earlier_window, advised) in [
            (window(1.0, 2.5), None, "--to-time 2027-01-02T15:00:00Z"),
            (window(4.0, 5.0), window(1.0, 2.5), "--to-time 2027-01-02T15:00:00Z"),
            (window(4.0, 5.0), window(1.0, 1.5), "--backup a2"),
            (None, None, "--backup a2"),
        ] {
            (state.restorable, state.content.earlier_window) = (restorable, earlier_window);
            let advice = state.advice_for_lost_data("shop", "db").unwrap();
            assert!(advice.contains(advised) && advice.matches("guardian restore").count() == 1, "{advice}");
        }

        let mut state = State::new("a");
        state.content.review(&history("1 a 100; 2 a 10"), "a", SHRINK_LIMIT);
        state.restorable = window(1.0, 2.5);
        let advice = state.advice_for_lost_data("shop", "db").unwrap();
        assert!(advice.contains("-n shop db --backup a1 --replace") && advice.contains("up to 2027-01-02T15:00:00Z"), "{advice}");
    }

    #[test]
    fn other_data_than_the_repository_has_is_a_loss_unless_it_was_restored_or_accepted() {
        let is_lost = |mut state: State, identity, backups| {
            state.compare_with_repository(identity, &history(backups), &Archive::default());
            state
                .advice_for_lost_data("shop", "db")
                .inspect(|advice| assert!(advice.contains("--backup a2"), "{advice}"))
                .is_some()
        };
        let (new, backups) = (State::new("b"), "1 a 100 identity=1; 2 a 100 identity=1");
        let mut restored = new.clone();
        restored.expect_restored("b", "2", day(3.0));
        assert!(is_lost(new.clone(), "2", backups) && !is_lost(restored, "2", backups));
        assert!(!is_lost(new.clone(), "1", backups) && !is_lost(new.clone(), "2", "") && !is_lost(new, "2", "1 a 100"));
    }
}
