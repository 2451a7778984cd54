//! The rehearsal of a migration: a dump of a running database is loaded into an isolated copy with another image or chart.
//! The real migration is an [exchange](crate::exchange), which compares its data here.
//!
//! | module | what |
//! |---|---|
//! | `target` | the StatefulSet to which the data moves, and what its copy needs |
//! | `pod` | whether a pod of the copy has started, and where it has its volumes |
//! | `report` | what the rehearsal has found |
//! | `comparison` | whether the real migration has loaded all data |
//! | `difference` | what else differs between the old server and the new one |
//! | `passwords` | the passwords that a chart generates anew each time that it is rendered |

pub mod comparison;
mod difference;
mod passwords;
mod pod;
mod report;
mod target;

pub use comparison::is_data_of;
pub use comparison::note_identity;
pub use comparison::require_accepted;
pub use comparison::require_equal;
pub use difference::{Difference, differences};
pub use passwords::keep_present_passwords;
pub use pod::{FirstStart, StartFailure, is_listening, mounts_with, start_failure};
pub use report::{Report, Room, Times};
pub use target::{for_rehearsal, new_set, require_unmanaged, with_image};

/// The variable that tells a task that its server is hidden.
pub const HIDDEN_VARIABLE: &str = "GUARDIAN_HIDDEN";
/// The variable that tells a task that it runs for a migration, or its rehearsal.
pub const MIGRATION_VARIABLE: &str = "GUARDIAN_MIGRATION";
/// The variable with the file of a dump.
pub const FILE_VARIABLE: &str = "GUARDIAN_DUMP_FILE";
