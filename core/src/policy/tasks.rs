//! The names of the tasks with which a policy takes part in backups.

/// The task that writes a backup to its standard output.
pub const DUMP: &str = "dump";
/// The task that reads a backup from its standard input.
pub const LOAD: &str = "load";
/// The task that checks a restored database.
pub const VERIFY: &str = "verify";
/// The task that lists what a database contains.
pub const INVENTORY: &str = "inventory";
