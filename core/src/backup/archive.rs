//! Point-in-time recovery for PostgreSQL: base backups and the write-ahead log in a restic repository.
//!
//! | module | decides |
//! |---|---|
//! | `timeline` | which files of the log lead to a position |
//! | `entry` | how the parts of an archive are stored |
//! | `chain` | to which moments an archive restores, and what the next run has to store |
//! | `upkeep` | when a base backup is due, and what is merged or deleted |
//! | `keep` | how much log a server keeps for the next run |
//! | `pods` | the pods in which a restore runs |

mod chain;
mod entry;
mod facts;
pub mod keep;
pub mod pods;
#[cfg(test)]
mod tests;
mod timeline;
mod upkeep;

use jiff::Timestamp;

pub use chain::{Archive, Piece, Recovery};
pub use entry::{BASE_FILE, Base, Entry, History, LOG_FILE, Log, Mark, Position, host};
pub use facts::Facts;
pub use timeline::{Lineage, Segment};
pub use upkeep::Merge;

use crate::policy::{Logic, Policy};
use crate::recognition::Database;

/// Fails unless this policy is a built-in one for PostgreSQL.
///
/// # Errors
/// With the name of the policy.
pub fn require_postgres(policy: &Policy) -> Result<(), String> {
    let database = policy.engine().and_then(|(name, _)| Database::of_engine(name));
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
