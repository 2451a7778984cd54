//! Point-in-time recovery for PostgreSQL: base backups and the write-ahead log in a restic repository.
//!
//! | module | decides |
//! |---|---|
//! | `timeline` | which files of the log lead to a position |
//! | `entry` | how the parts of an archive are stored |
//! | `chain` | to which moments an archive restores |
//! | `continuity` | whether a server's log continues the stored one, and what the next run has to store |
//! | `recovery` | which snapshots a restore reads |
//! | `rescue` | what is saved from the volume of a server that does not run |
//! | `wal` | what the records of the log say |
//! | `replayable` | which records end a window, and before which one a replay stops |
//! | `transactions` | which transactions may have been an accident |
//! | `upkeep` | when a base backup is due, and what is merged or deleted |
//! | `keep` | how much log a server keeps for the next run |
//! | `placeholder` | what keeps a StatefulSet from starting during its restore |
//!
//! [`crate::copy`] plans the pod in which the log is replayed.

mod chain;
mod continuity;
mod entry;
mod facts;
pub mod keep;
pub mod placeholder;
mod recovery;
pub mod replayable;
pub mod rescue;
pub mod scripts;
#[cfg(test)]
mod tests;
mod timeline;
pub mod transactions;
mod upkeep;
pub mod wal;

use jiff::Timestamp;

pub use chain::Archive;
pub use continuity::Position;
pub use entry::{BASE_FILE, Base, Entry, History, LOG_FILE, Log, Mark, Needs, host};
pub use facts::Facts;
pub use recovery::{Piece, Recovery, Stretch};
pub use timeline::{Lineage, Segment};
pub use upkeep::{BaseSchedule, Merge};

use guardian_policy::{Logic, Policy};
use guardian_recognition::Database;

/// Fails unless this policy is a built-in one for PostgreSQL.
///
/// # Errors
/// With the name of the policy.
pub fn require_postgres(policy: &Policy) -> Result<(), String> {
    let database = policy.engine().and_then(|engine| Database::of_engine(engine.name));
    let why = || format!("point-in-time recovery needs a built-in policy for PostgreSQL, and {} is none", policy.name);
    database.filter(|database| database.has(Logic::Postgres)).map(drop).ok_or_else(why)
}

/// Reads the moment to which a user wants to restore.
///
/// # Errors
/// If it is no time, or does not say its offset from UTC.
pub fn moment(text: &str) -> Result<Timestamp, String> {
    let advice = "write a date and a time with its offset from UTC, such as 2026-11-21T17:00:00Z or 2026-11-21T18:00:00+01:00";
    text.parse().map_err(|_| advice.to_owned())
}
