//! The events that the guardian acts on. Each has a `SCENARIO`, which `decide` asks in the order of priority.
//!
//! | module | what it handles |
//! |---|---|
//! | `bootstrap` | the first start of a cluster |
//! | `start`, `unfinished` | the start of a pod or container, and a `join` or `rejoin` that has not succeeded |
//! | `restart` | the recovery from an outage of all members |
//! | `failover` | the promotion of a replica after the primary is lost |
//! | `follow` | replicas that have to follow a new primary |
//! | `fence` | pods on lost nodes |
//! | `replace` | the replacement of a member's volumes |
//! | `reserve` | a server that does not start, and whose volume may be full |
//! | `hand_over` | the switchover before a pod with a role is evicted |
//! | `scale_in`, `leave`, `shutdown` | requests for fewer replicas, or for none |
//! | `update`, `window` | rolling updates, and the times at which they are allowed |
//! | `rules`, `traffic` | the rules of the policy, and the pods that Services send traffic to |
//! | `command`, `scheduled`, `snapshot` | tasks on request or on a schedule, and volume snapshots |
//! | `recreate`, `reinit`, `resize` | actions that the scenarios above take on a pod; they have no `SCENARIO` |

pub(super) mod bootstrap;
pub mod command;
pub(super) mod failover;
pub(super) mod fence;
pub(super) mod follow;
pub(super) mod hand_over;
pub(super) mod leave;
mod recreate;
mod reinit;
pub mod replace;
pub(super) mod reserve;
pub(super) mod resize;
pub(super) mod restart;
pub(super) mod rules;
pub(super) mod scale_in;
pub(super) mod scheduled;
pub(super) mod shutdown;
pub mod snapshot;
pub(super) mod start;
pub(super) mod traffic;
mod unfinished;
pub(super) mod update;
