//! The input of a decision: what the controller has observed of one StatefulSet. This folder imports none of the others.
//!
//! | module | what it describes |
//! |---|---|
//! | `stateful_set` | the StatefulSet with its volumes and running hooks |
//! | `pod` | a pod with its node and its containers |
//! | `around` | its PodDisruptionBudgets and Services, and the changes that they need |
//! | `disk` | the sizes of its PVCs, and where they are mounted |
//! | `group` | the other StatefulSets of its group, and which one has the turn |
//! | `gauge` | the values that rules measure in a pod |
//! | `inspected` | the problems and facts that a database reports |
//! | `identity` | which data a pod has |
//! | `resources` | the requests and limits of containers |
//! | `toggles` | how often the readiness of a pod has changed |
//! | `writes` | whether the database accepts writes |

pub(super) mod around;
pub(super) mod disk;
pub(super) mod gauge;
pub(super) mod group;
mod identity;
mod pod;
pub(super) mod resources;
mod stateful_set;
pub(super) mod toggles;
mod writes;

pub use identity::{Identity, IdentityReport, OwnData};
pub use pod::{Container, Departed, Node, Pending, Pod, Terminated};
pub use stateful_set::{HandOver, Loss, Observed, RunEnd, ScaleIn, Set, Taken, Volume};
pub use writes::{WriteReport, WriteResult};
