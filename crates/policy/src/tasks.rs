//! The names of the tasks that have a meaning for the guardian.

use super::Hook;
use super::yaml::nearest;

/// The task that writes a backup to its standard output.
pub const DUMP: &str = "dump";
/// The task that reads a backup from its standard input.
pub const LOAD: &str = "load";
/// The task that checks a restored database.
pub const VERIFY: &str = "verify";
/// The task that lists what a database contains.
pub const INVENTORY: &str = "inventory";
/// The task that makes the database accept the passwords that its pod has. Only a person starts it.
pub const STORE_PASSWORD: &str = "store-password";

/// The beginning of the first line of each built-in dump.
pub const DUMP_HEADER: &str = "-- stateful-guardian dump 1";
/// A function that only PostgreSQL's `inventory` has. That script lacks the header of a dump, which all other built-in ones define.
const IN_POSTGRES_INVENTORY: &str = "list_comparable_properties() {";

impl Hook {
    /// Whether this task runs a built-in script for backups, or a copy of one.
    #[must_use]
    pub fn is_built_in_backup_task(&self) -> bool {
        self.mentions(&[&format!("HEADER='{DUMP_HEADER}'"), IN_POSTGRES_INVENTORY])
    }
}

/// The missing task for backups that a task with this name was probably meant to be.
pub(super) fn meant_by(name: &str, exists: impl Fn(&str) -> bool) -> Option<&'static str> {
    let synonyms = [(DUMP, ["backup", "export"]), (LOAD, ["restore", "import"]), (VERIFY, ["validate", "verification"])];
    // A task `backup` is an ordinary one, unless the policy has others of the three.
    let has_another = synonyms.iter().any(|(task, _)| exists(task));
    let is_meant = |(task, others): &(&str, [&str; 2])| {
        let is_misspelt = nearest(name, std::iter::once(*task)).is_some();
        is_misspelt || has_another && name.split('-').any(|word| word == *task || others.contains(&word))
    };
    synonyms.into_iter().filter(|(task, _)| !exists(task)).find(is_meant).map(|(task, _)| task)
}

impl crate::Policy {
    /// Says so if the built-in task `dump` has a schedule. A stored policy with that mistake stays in force, so it is no error of the parser.
    pub fn discarded_dump(&self) -> Option<String> {
        self.tasks.get(DUMP).filter(|task| task.schedule.is_some() && task.hook.is_built_in_backup_task())?;
        Some(format!(
            "tasks.dump of policy {} has a schedule, but its output would be stored nowhere. Remove `schedule`, and run `guardian backup \
             schedule` for backups in a repository",
            self.name
        ))
    }
}
