//! Backups, proofs, restores and migrations. The code that calls restic and the pods is in the main crate's `ops`.
//!
//! | module | decides |
//! |---|---|
//! | `stored` | which of restic's snapshots are backups, and what is known about each |
//! | `inventory` | what a backup contains, and what a restored copy lacks |
//! | `contents` | which databases and tables a dump really has |
//! | `loss` | whether the backups show that the database has lost data |
//! | `choice` | which backup a user means |
//! | `retention` | which backups are deleted |
//! | `repository` | from restic's messages, whether the repository still works |
//! | `damage` | which snapshots count in a damaged repository |
//! | `postgres` | point-in-time recovery for PostgreSQL |
//! | `timetable`, `jobs`, `rights` | the manifests of a schedule |
//! | `definition`, `declared` | how an administrator has set a repository up, and what the scheduler keeps there for a policy's key `backup` |
//! | `empty_database`, `risks` | what an empty database is restored from, and what could keep a backup from bringing it back |
//! | `rescheduling` | the flags with which the backups of a renamed StatefulSet go on |
//! | `dump_source`, `stall` | whether a pod may make a dump, and when a dump blocks the application |
//! | `direct` | whether a pod has room for the program by which its data bypasses the API server |
//! | `copy`, `network` | the copies of a StatefulSet for drills, proofs and restores, and the NetworkPolicies of the guardian's pods |
//! | `exchange` | migrations and restores that replace the data of a running database |

pub mod choice;
pub mod contents;
pub mod copy;
pub mod damage;
pub mod declared;
pub mod definition;
pub mod direct;
pub mod dump_source;
pub mod empty_database;
pub mod exchange;
pub mod inventory;
pub mod jobs;
pub mod loss;
pub mod network;
pub mod postgres;
pub mod repository;
pub mod rescheduling;
pub mod retention;
pub mod rights;
pub mod risks;
pub mod stall;
pub mod stored;
pub mod timetable;
