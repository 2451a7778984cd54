//! What the rehearsal of a migration has found.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::backup::inventory::Inventory;

/// The result of a rehearsal. The migration would work only if there is no obstacle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The version of the original's server.
    pub old_version: Option<String>,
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
    /// The dump and the load, which run at the same time.
    pub transfer: Duration,
    /// The task `verify`.
    pub verify: Duration,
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
}

impl Times {
    /// How long applications must not write, if the new server is started beforehand.
    #[must_use]
    pub fn pause(&self) -> Duration {
        self.transfer + self.verify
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
    pub fn compare(&mut self, [before, after]: [&Inventory; 2], copy: &Inventory) {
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
        let or_empty = |value: &String| if value.is_empty() { "(empty)".to_owned() } else { value.clone() };
        self.differences.extend(after.properties.iter().filter_map(|(name, old)| {
            let new = copy.properties.get(name).filter(|new| *new != old)?;
            Some(format!("The {name} changes from {} to {}.", or_empty(old), or_empty(new)))
        }));
        self.unchecked.push("Rows were not compared, because the original stayed in use.".to_owned());
        self.unchecked.push("No login was tried with a password that the new pod does not have.".to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared([before, after, copy]: [&str; 3]) -> Report {
        let [before, after, copy] = [before, after, copy]
            .map(|lines| Inventory::parse(&format!("database\tshop\n{}", lines.replace("; ", "\n").replace('|', "\t"))));
        let mut report = Report::default();
        report.compare([&before, &after], &copy);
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
        let old = "property|setting work_mem|64MB; property|setting jit|on; property|setting removed|1; property|setting libraries|pgaudit";
        let new = "property|setting work_mem|4MB; property|setting jit|on; property|setting added|1; property|setting libraries|";
        let report = compared([old, old, new]);
        let expected =
            ["The setting libraries changes from pgaudit to (empty).", "The setting work_mem changes from 64MB to 4MB."];
        assert_eq!(report.differences, expected);
        let names_settings = |report: Report| report.unchecked.iter().any(|sentence| sentence.starts_with("Settings"));
        assert_eq!((names_settings(report), names_settings(compared([""; 3]))), (false, true));
    }
}
