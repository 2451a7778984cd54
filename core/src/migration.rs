//! The rehearsal of a migration: a dump of a running database is loaded into an isolated copy with another image or chart.
//!
//! | module | what |
//! |---|---|
//! | `target` | the StatefulSet to which the data moves, and what its copy needs |
//! | `pod` | whether a pod of the copy has started, and how much room its volumes have |
//! | `report` | what the rehearsal has found |

mod pod;
mod report;
mod target;

pub use pod::{StartFailure, free_bytes, is_listening, start_failure, used_bytes, volume_paths};
pub use report::{Report, Room, Times};
pub use target::{for_rehearsal, new_set, require_unmanaged, with_image};
