//! The names of the tasks that have a meaning for the guardian.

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
