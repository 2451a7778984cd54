//! State that is kept as it should be, independently of what is in progress. This folder imports no scenario.
//!
//! | module | what it does |
//! |---|---|
//! | this file | finds the PVCs that have to be marked as holding a member's data |
//! | `roles` | keeps the role labels equal to what the pods report, and remembers the primary |
//! | `switching` | moves the Services of the primary with one change of their endpoints |
//! | `pinned` | makes a Service that selects the first pod lead to the primary |
//! | `budget` | derives the PodDisruptionBudget from the quorum |
//! | `exchange` | suspends all of this while a restore or a migration keeps the pods stopped |
//! | `expansion` | expands PVCs |
//! | `backups` | records when backups are due |
//! | `protection` | records whether the namespace is protected from deletion |
//! | `lost_data` | notices that the database has other data than before |
//! | `topology` | stores how clients reach the pods, and reports separate databases behind one Service |
//! | `in_place` | reports running pods that cannot take the runner |
//! | `stop_signal` | times the stop of a server that the signal of Kubernetes does not reach |
//! | `inspection` | stores the problems and facts that the database reports |
//! | `capacity` | stores the use of disk space and memory, and reports what is running out |
//! | `members` | lists the members for the programs in the pods |
//! | `update_labels` | marks the pods that Kubernetes must leave to a guarded update |
//! | `writes` | reports a database that does not accept writes |
//! | `readiness`, `stuck` | report pods whose readiness flaps, and pods that do not start or stop |

pub(super) mod backups;
pub(super) mod budget;
pub(super) mod capacity;
pub(super) mod exchange;
pub(super) mod expansion;
pub(super) mod in_place;
pub(super) mod inspection;
pub(super) mod lost_data;
pub(super) mod members;
pub(super) mod pinned;
pub(super) mod protection;
pub(super) mod readiness;
pub(super) mod roles;
pub(super) mod stop_signal;
pub(super) mod stuck;
pub(super) mod switching;
pub(super) mod topology;
pub(super) mod update_labels;
pub(super) mod writes;

use guardian_policy::Policy;

use crate::driver::data_origin;
use crate::driver::view::{Upkeep, View};

pub(super) fn of(view: &View<'_>) -> Upkeep {
    let is_told = |policy: &Policy| policy.hooks.all().values().any(|hook| hook.mentions(&["GUARDIAN_DATA", "GUARDIAN_CLUSTER"]));
    let matters = data_origin::matters(view) || view.policy.is_some_and(is_told);
    let is_in = |ordinal: &u32, uid: &str| {
        view.ledger.answered.get(ordinal).is_some_and(|start| start.volume.as_deref() == Some(uid) && !start.lacks_join())
    };
    let members = view.observed.volumes.iter().filter(|(ordinal, volume)| is_in(ordinal, &volume.uid));
    let unmarked = members.map(|(_, volume)| volume).filter(|volume| matters && !volume.is_member);
    Upkeep { marks: unmarked.cloned().collect(), ..Upkeep::default() }
}
