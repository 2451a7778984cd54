//! The one way to exchange the data of a running database: for a restore to a moment, a major upgrade, and a move to another chart.
//!
//! The pods stop, and a finalizer keeps their names taken, so that `replicas` and the template stay the user's. Hidden pods create the new
//! data in a folder of its own. Renames then set the old files aside, and put the new ones in their place. Nothing here knows a database.
//!
//! | module | what |
//! |---|---|
//! | `steps` | what the command does next, and when the controller lets a parked pod go |
//! | `facts` | what the StatefulSets and pods show |
//! | `layout` | what a pod template says about the data, and which templates the webhook admits |
//! | `volumes` | the folders on the PVCs whose files are exchanged, and the room that they need |
//! | `pods` | the hidden servers, and the pod that renames the files |
//! | `obstacles` | what is refused before anything stops |
//! | `state` | what the ledger learns |
//! | `words` | what people are told |

mod facts;
mod layout;
#[cfg(test)]
mod model;
mod obstacles;
mod pods;
mod state;
mod steps;
#[cfg(test)]
pub(crate) mod tests;
mod volumes;
mod words;

pub use facts::{Facts, Member, PodState};
pub(crate) use layout::layout;
pub use layout::{part, side};
pub use obstacles::{refuse_migration, refuse_shared};
pub use pods::{Hidden, Toolbox, network_policy};
pub use steps::{Next, releases};
pub use volumes::{Look, Place, all_places, mounts_claim, new_claims, places, unused_claims};
