//! Point-in-time recovery for PostgreSQL. `guardian_backup::postgres` decides, and the scripts are in `engines/postgres/archive`.
//!
//! | module | what |
//! |---|---|
//! | `server` | the steps of `server.sh` in a running server |
//! | `files`, `sparse` | the formats in which files leave the server, rest in the repository, and enter a restore |
//! | `repository` | the archive in restic, and how its log is read |
//! | `archiver` | one run of the log, one base backup, and the merging of finished days |
//! | `store` | the commands that run these, and record them in the ledger |
//! | `runs` | when the runs of the log begin, try again, and give up |
//! | `replay`, `pod` | the steps of `replay.sh`, and the pod in which they run |
//! | `rescue` | the log on the volumes of servers that do not run |
//! | `source` | which archive and which moment a user means |
//! | `restore`, `in_place` | the restore beside a StatefulSet, and onto its empty volume |
//! | `first_claims` | whether that volume has the folder of another database |
//! | `prove` | the nightly proof, and the retention after it |
//! | `transactions` | the search for the moment of an accident |
//!
//! `archiver` and `replay` know no cluster, so the `histories` test them with a real server alone.

pub(crate) mod archiver;
mod files;
mod first_claims;
#[cfg(test)]
mod histories;
pub(crate) mod in_place;
pub(crate) mod pod;
pub(super) mod prove;
pub(crate) mod replay;
pub(crate) mod repository;
mod rescue;
pub(crate) mod restore;
pub(crate) mod runs;
pub(crate) mod server;
pub(crate) mod source;
mod sparse;
pub(crate) mod store;
pub(crate) mod transactions;

use super::damage::Damage;
use crate::plumbing::failure::Failure;

/// The size of the pipes through which files pass.
const BUFFER: usize = 256 << 10;

/// A failure whose cause is in the archive, and not in the pod, the cluster or the connection. A repetition cannot help.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Unrestorable(String);

impl Unrestorable {
    /// What is wrong with the archive, if that has caused a failure. A damaged file counts, too.
    fn reason_for(error: &Failure) -> Option<&str> {
        match error.cause() {
            Some(Damage::InArchive(why)) => Some(why),
            _ => error.cause().map(|Self(why)| why.as_str()),
        }
    }
}
