//! The one way to exchange the data of a running database: for a restore, a major upgrade, and a move to another chart.
//!
//! The pods stop, and a finalizer keeps their names taken, so that `replicas` and the template stay the user's. Hidden pods create the new
//! data in a folder of its own. Renames then set the old files aside, and put the new ones in their place.
//!
//! | module | what |
//! |---|---|
//! | `kind` | how a migration and a restore differ |
//! | `steps`, `facts` | what the command does next, and what the StatefulSets and pods show of that |
//! | `swap`, `undo` | which files are moved or deleted, and when the way back is open |
//! | `layout` | what a pod template says about the data, and which templates the webhook admits |
//! | `volumes`, `disk` | which files are the database's, and what `volumes.sh` finds on a volume |
//! | `pods`, `swap_pod`, `resources` | the hidden servers, the pod that renames the files, and what they ask for |
//! | `obstacles`, `room`, `placement` | what is refused before anything stops: for the release, for disks and quotas, and for nodes |
//! | `dump_restore`, `top_of_volume` | what the restore of a dump needs, and which servers tolerate old files in their data directory |
//! | `crash_loop` | the pods for which no restore waits |
//! | `state` | what the ledger learns |
//! | `messages` | what people are told |
//! | `migration` | the rehearsal of a migration, and the comparison of its data |

pub mod crash_loop;
mod disk;
mod dump_restore;
mod facts;
mod layout;
mod messages;
pub mod migration;
#[cfg(test)]
mod model;
mod obstacles;
mod placement;
mod pods;
mod resources;
mod room;
mod steps;
mod swap;
mod swap_pod;
#[cfg(test)]
pub(crate) mod tests;
mod top_of_volume;
mod undo;
mod volumes;

pub use disk::{Account, DiskUsage, Entry, VolumeStep};
pub use dump_restore::add_reported_folders;
pub use dump_restore::require_restored;
pub use dump_restore::{DumpRestore, MemberPod, NeededRoom};
pub use facts::{Facts, Member, PodState};
pub use layout::add_server;
pub use layout::mismatch;
pub use messages::deletions;
pub use messages::{recreation_steps, volume_plan};
pub use obstacles::{
    refuse_closed_volumes, refuse_doubted, refuse_dropped, refuse_foreign_files, refuse_migration, refuse_shared,
};
pub use placement::{Placement, Surroundings};
pub use pods::{HiddenPod, idle_grace_seconds, network_policy, placeholder, pulling_pod, sized_like};
pub use resources::Allowance;
pub use room::plan_room;
pub use room::{Demand, Spill, require_room};
pub use steps::Next;
pub use steps::awaits_release;
pub use steps::next_step;
pub use swap::first_pod;
pub use swap::has_pod;
pub use swap::next_swap;
pub use swap::renaming;
pub use swap::require_old_files;
pub use swap::{Swap, VolumeFiles, removal};
pub use swap_pod::SwapPod;
pub use top_of_volume::refuse_files_at_top;
pub use undo::discarding;
pub use undo::follow_release;
pub use undo::is_about_to_leave_new_data;
pub use undo::never_used_claims;
pub use undo::note_existing_claims;
pub use undo::note_files_in_place;
pub use undo::require_old_claims;
pub use undo::require_open_to_old_user;
pub use undo::require_original_claim;
pub use undo::spare_claims_with_other_files;
pub use undo::spare_further_volumes;
pub use undo::stops_serving_new_data;
pub use undo::undone;
pub use undo::{to_discard, unused_claims};
pub use volumes::data_mounts;
pub use volumes::data_mounts_by_pod;
pub use volumes::first_data_mounts;
pub use volumes::{DataMount, Server, VolumeChoices, data_folders, with_files_of};
