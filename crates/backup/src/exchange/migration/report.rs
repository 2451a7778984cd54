//! What the rehearsal of a migration has found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_ledger::Rehearsed;

use super::comparison::{changes, full_name};
use super::difference::{Difference, differences};
use crate::exchange::disk::DiskUsage;
use crate::inventory::Inventory;

/// What the pods other than the new hidden server are assumed to take to start and to stop.
const OTHER_STARTS: Duration = Duration::from_secs(12);

/// The result of a rehearsal. The migration would work only if there is no obstacle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The version of the original's server.
    pub old_version: Option<String>,
    /// The folders in which the new server keeps its files.
    pub new_folders: Vec<String>,
    /// What the new server has seen of the fresh volume with its data.
    pub new_volume: Option<DiskUsage>,
    /// What the real migration compares with this rehearsal.
    pub rehearsed: Rehearsed,
    /// The tables whose change the user has accepted, with the rows that each has lost.
    pub accepted_changes: BTreeMap<String, u64>,
    /// The version of the new server.
    pub new_version: Option<String>,
    /// What the task `verify` has read in the new database.
    pub verified: Option<String>,
    /// How long the steps have taken, if the data was loaded.
    pub times: Option<Times>,
    /// The room that the migration needs.
    pub room: Room,
    /// Sentences about why the migration would fail, or lose something.
    pub obstacles: Vec<String>,
    /// How many tables and sequences have the same digest as in the original. `None` if the policy computes no digests.
    pub equal: Option<usize>,
    /// Sentences about what the dump cannot carry. The real migration needs the user's consent to them.
    pub omissions: Vec<String>,
    /// Sentences about what would be different afterwards.
    pub differences: Vec<String>,
    /// Sentences about what the rehearsal has not looked at.
    pub unchecked: Vec<String>,
}

/// The durations of the steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Times {
    /// From the creation of the copy until its server was ready, including the download of its image.
    pub start: Duration,
    /// The load from a file.
    pub load: Duration,
    /// The inventory of the new database, with its digests.
    pub compare: Duration,
}

/// Sizes in bytes, as far as they are known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Room {
    /// The dump.
    pub dump: Option<u64>,
    /// The files on the volumes of the new primary, right after the load.
    pub new_data: Option<u64>,
    /// What is still free on the volumes of the old primary.
    pub free: Option<u64>,
    /// Whether the new server keeps its files at the top of a volume.
    pub is_data_directory: bool,
}

impl Times {
    /// How long the pods of the real migration take to stop and to start: the old ones, two hidden servers, and the new ones.
    #[must_use]
    pub fn restarts(&self) -> Duration {
        self.start + OTHER_STARTS
    }

    /// How long the database does not serve in the real migration, which computes the digests of both sides. It dumps during the first.
    #[must_use]
    pub fn pause(&self) -> Duration {
        self.load + 2 * self.compare + self.restarts()
    }
}

impl Report {
    /// Names the databases that the new release creates and the original lacks. The load removes them.
    pub fn compare_first_start(&mut self, original: &Inventory, fresh: &Inventory) {
        let created = fresh.databases.keys().filter(|name| !name.is_empty() && !original.databases.contains_key(*name));
        self.differences.extend(created.map(|name| {
            format!(
                "The new release creates the database {name}, which the original lacks. Check the application's database name."
            )
        }));
    }

    /// Takes the message of a failed `verify`. That task also fails for a database without rows, which is no fault if the original has none.
    pub fn add_failed_verification(&mut self, original: &Inventory, why: String) {
        let has_no_rows = !original.databases.is_empty() && original.databases.values().all(|estimate| estimate.rows == Some(0));
        if has_no_rows { &mut self.unchecked } else { &mut self.obstacles }.push(why);
    }

    /// Compares the copy with the inventories of the original from before and after the dump. The original is in use, so an object
    /// that only one of those two has may or may not be in the dump.
    /// `accepted` has the tables that the user has named.
    pub fn compare(&mut self, [before, after]: [&Inventory; 2], copy: &Inventory, accepted: &[String]) {
        self.omissions.extend(after.survey.strays.iter().map(|path| {
            format!("The dump lacks {path}, which is no file of the server. It is set aside with the old files, and deleted with them.")
        }));
        self.new_version.clone_from(&copy.version);
        if !before.is_comparable() {
            self.unchecked.push("No object was compared, because the policy has no inventory that lists objects.".to_owned());
            return;
        }
        let lost = before.clone().common(after).missing_in(copy);
        self.obstacles.extend(lost.iter().map(|object| format!("The new database lacks the {object}.")));
        let new_since_after = BTreeSet::from_iter(copy.missing_in(after));
        let added = copy.missing_in(before).into_iter().filter(|object| new_since_after.contains(object));
        self.differences.extend(added.map(|object| format!("Only the new database has the {object}.")));

        if after.properties.is_empty() || copy.properties.is_empty() {
            self.unchecked.push("Settings were not compared, because the policy's inventory does not list them.".to_owned());
        }
        let found = differences(after, copy);
        self.rehearsed.differences = found.iter().map(Difference::hash).collect();
        let (minor, major): (Vec<_>, Vec<_>) = found.iter().partition(|difference| matches!(difference, Difference::Minor(..)));
        self.differences.splice(..0, major.iter().map(ToString::to_string));
        self.differences.extend(minor.iter().map(ToString::to_string));
        for given in accepted {
            match full_name(after, given) {
                Ok(name) => drop(self.accepted_changes.insert(name.to_owned(), 0)),
                Err(why) => self.obstacles.push(why),
            }
        }
        self.compare_digests([before, after], copy);
        self.unchecked.push("No login was tried with a password that the new pod does not have.".to_owned());
    }

    /// Only a table that was the same before and after the dump is known to be in the dump like that.
    fn compare_digests(&mut self, [before, after]: [&Inventory; 2], copy: &Inventory) {
        let Some(digests) = after.digests.as_ref().filter(|_| copy.digests.is_some()) else {
            self.unchecked.push("Rows were not compared, because the policy's inventory computes no digests.".to_owned());
            return;
        };
        let (still, in_use): (Vec<_>, Vec<_>) = digests.iter().partition(|(name, digest)| before.digest(name) == Some(digest));
        self.equal = Some(still.iter().filter(|(name, digest)| copy.digest(name) == Some(digest)).count());
        self.rehearsed.has_digests = !digests.is_empty();
        let changed_since_before: BTreeSet<&str> = changes(before, copy).iter().map(|change| change.name).collect();
        let is_certain = |name: &str| before.digest(name) == after.digest(name) && changed_since_before.contains(name);
        for change in changes(after, copy).into_iter().filter(|change| is_certain(change.name)) {
            if let Some(lost_rows) = self.accepted_changes.get_mut(change.name) {
                *lost_rows = change.lost_rows;
                self.differences.insert(0, change.sentence());
            } else {
                let name = change.name.replace('\'', r"'\''");
                self.obstacles.push(format!("{} To accept that, add --accept-changed '{name}'.", change.sentence()));
            }
        }
        if !in_use.is_empty() {
            let count = in_use.len();
            self.unchecked
                .push(format!("Of the tables and sequences, {count} changed meanwhile. Only the real migration compares those."));
        }
    }

    /// Fails unless the real migration may begin.
    ///
    /// # Errors
    /// With the reason and the remedy.
    pub fn require_fit_to_execute(&self, accepts_omissions: bool) -> Result<(), &'static str> {
        if self.equal.is_none() {
            Err("the policy's inventory computes no digests, so the migration could not show that all data has arrived")
        } else if !self.omissions.is_empty() && !accepts_omissions {
            Err("the dump cannot carry everything. Remove what the report names, or accept its loss with --accept-omissions")
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(inventories: [&str; 3]) -> Report {
        accepting(&[], inventories)
    }

    fn accepting(tables: &[String], [before, after, copy]: [&str; 3]) -> Report {
        let [before, after, copy] = [before, after, copy]
            .map(|lines| Inventory::parse(&format!("database\tshop\n{}", lines.replace("; ", "\n").replace('|', "\t"))));
        let mut report = Report::default();
        report.compare([&before, &after], &copy, tables);
        report
    }

    #[test]
    fn a_lost_object_is_an_obstacle_and_a_new_one_a_difference() {
        let old = "object|shop|table|orders; object|shop|grant|SELECT on orders to reports";
        let report = compared([old, old, "object|shop|table|orders; object||account|postgres"]);
        assert_eq!(report.obstacles, ["The new database lacks the grant SELECT on orders to reports in shop."]);
        assert_eq!(report.differences, ["Only the new database has the account postgres."]);
    }

    #[test]
    fn a_digest_counts_only_if_the_original_has_not_changed_meanwhile() {
        let digests = |busy, lossy| format!("digest|table busy|{busy}; digest|table lossy|{lossy}; digest|table still|1");
        let report = compared([&digests(1, 1), &digests(3, 1), &digests(2, 2)]);
        assert_eq!((report.equal, report.omissions.len()), (Some(1), 0));
        assert!(matches!(&report.obstacles[..], [only] if only.ends_with("--accept-changed 'table lossy'.")), "{report:?}");
        assert!(compared([""; 3]).require_fit_to_execute(true).is_err());
    }

    #[test]
    fn only_its_own_name_accepts_a_changed_table() {
        let old = "digest|table a.t in shop|3 1; digest|table a.t in blog|3 1; digest|table a.u in shop|3 1";
        let new = old.replace("t in shop|3 1", "t in shop|2 5");
        for (given, obstacles) in [("table a.t in shop", 0), ("a.t in shop", 0), ("a.u", 1), ("a.t", 2), ("typo", 2)] {
            let report = accepting(&[given.to_owned()], [old, old, &new]);
            assert_eq!(report.obstacles.len(), obstacles, "{given}");
            assert_eq!(report.accepted_changes.get("table a.t in shop"), (obstacles == 0).then_some(&1));
        }
    }

    #[test]
    fn the_differences_that_matter_come_first_and_a_users_file_needs_consent() {
        let old =
            "minor|a setting; property|a setting|1; capability|the rule; property|role|LOGIN; stray|/data/dump.sql; digests";
        let report = compared([old, old, "property|a setting|2; property|role|SUPERUSER; object||account|x; digests"]);
        assert_eq!(
            Vec::from_iter(report.differences.iter().map(|sentence| &sentence[..8])),
            ["The role", "The new ", "Only the", "The a se"]
        );
        assert_eq!([false, true].map(|accepts| report.require_fit_to_execute(accepts).is_ok()), [false, true]);
    }

    #[test]
    fn an_empty_copy_is_an_obstacle_unless_the_original_is_known_to_be_empty() {
        for (original, obstacles) in [("database\tshop\t0\t0", 0), ("database\tshop\t9\t1", 1), ("database\tshop", 1), ("", 1)] {
            let mut report = Report::default();
            report.add_failed_verification(&Inventory::parse(original), "It is empty.".to_owned());
            assert_eq!((report.obstacles.len(), report.unchecked.len()), (obstacles, 1 - obstacles), "{original}");
        }
    }

    #[test]
    fn a_database_with_another_name_in_the_new_release_is_named() {
        let mut report = Report::default();
        report.compare_first_start(&Inventory::parse("database\tshop"), &Inventory::parse("database\tshop\ndatabase\tapp"));
        assert!(matches!(&report.differences[..], [only] if only.contains("the database app,")), "{report:?}");
    }

    #[test]
    fn what_the_original_created_or_dropped_during_the_dump_is_not_reported() {
        let (dropped, created) = ("object|shop|table|old", "object|shop|table|new");
        for copy in ["", dropped, created] {
            let report = compared([dropped, created, copy]);
            assert_eq!((report.obstacles, report.differences), (vec![], vec![]), "{copy}");
        }
    }

    #[test]
    fn settings_are_compared_if_both_versions_have_them_and_named_as_unchecked_if_none_is_listed() {
        let old = "property|setting work_mem|64MB; property|setting lc_time|C.UTF-8; property|setting removed|1; property|setting libraries|pgaudit";
        let new = "property|setting work_mem|4MB; property|setting lc_time|C.utf8; property|setting added|1; property|setting libraries|";
        let report = compared([old, old, new]);
        let expected =
            ["The setting libraries changes from pgaudit to (empty).", "The setting work_mem changes from 64MB to 4MB."];
        assert_eq!(report.differences, expected);
        let names_settings = |report: Report| report.unchecked.iter().any(|sentence| sentence.starts_with("Settings"));
        assert_eq!((names_settings(report), names_settings(compared([""; 3]))), (false, true));
    }
}
