//! Decides whether the volumes or the memory of a pod are running out.
//!
//! | module | what it does |
//! |---|---|
//! | `meter` | turns the frequent readings of a pod into a value that seldom changes |
//! | `growth` | estimates when a volume will be full |
//! | `place` | tells a volume with its own file system from a folder on a shared disk |
//! | `shortage` | has the thresholds, and the words of each warning |
//! | `crash` | decides whether a crash comes from a full disk |

mod crash;
mod growth;
mod meter;
mod place;
mod shortage;

pub use crash::{LastWords, needs_reserve};
pub use meter::{Meter, Metered};
pub use place::Storage;
pub(crate) use place::place_of;
pub use shortage::Shortage;
pub use shortage::{MORE_MEMORY, how_to_make_room};

#[cfg(test)]
mod tests;
