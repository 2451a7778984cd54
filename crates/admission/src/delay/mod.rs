//! Requests that wait for the guardian.
//!
//! | file | request | waits until | meanwhile |
//! |---|---|---|---|
//! | `eviction` | the eviction of a pod | `in_sync`: the other `members` are back, also those of its `group`; `hand_over`: its role has moved | denied, but not for ever: see `wait` |
//! | `scale_in` | fewer replicas | the hook `leave` or `shutdown` has run | allowed with the old number; a Lease keeps the new one for the controller |
//! | `update` | the deletion of a pod by the StatefulSet controller | it is the pod's turn in a guarded update | denied: the guardian's controller deletes the pod |

mod eviction;
mod group;
mod hand_over;
mod in_sync;
mod members;
mod scale_in;
mod update;
mod wait;

pub(super) use eviction::judge as evict;
pub use eviction::unrecorded;
pub(super) use scale_in::{judge as scale, of_set as scale_set};
pub use update::STATEFUL_SET_CONTROLLER;
pub(super) use update::{judge as delete_pod, warn_of_delay};
pub use wait::sync_lease;
