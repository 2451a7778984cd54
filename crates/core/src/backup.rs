//! The decisions about backups, proofs and restores. The code that calls restic and the pods is in the main crate's `ops::backup`.
//!
//! | module | decides |
//! |---|---|
//! | `stored` | which of restic's snapshots are backups, and what is known about each |
//! | `inventory` | what a backup contains, and what a restored copy lacks |
//! | `contents` | which databases and tables a dump really has |
//! | `loss` | whether the backups show that the database has lost data |
//! | `choice` | which backup a user means |
//! | `retention` | which backups are deleted |
//! | `loading` | when a dump or a load may start, and whether a load has left the database incomplete |
//! | `steps` | what the ledger records about schedules and results, and when a backup is too old |
//! | `repository` | from restic's messages, whether the repository still works |
//! | `damage` | which snapshots count in a damaged repository |
//! | `postgres` | point-in-time recovery for PostgreSQL |
//! | `announcement`, `jobs`, `rights` | the manifests of a schedule |
//! | `rescheduling` | the flags with which the backups of a renamed StatefulSet go on |

pub mod announcement;
pub mod choice;
pub mod contents;
pub mod damage;
mod doubt;
pub mod inventory;
pub mod jobs;
pub mod loading;
pub mod loss;
mod omissions;
pub mod postgres;
pub mod repository;
pub mod rescheduling;
pub mod retention;
pub mod rights;
pub mod stall;
pub mod steps;
pub mod stored;

pub use crate::policy::tasks::{DUMP, INVENTORY, LOAD, VERIFY};
