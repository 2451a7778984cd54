//! Decides what a StatefulSet needs next, from its observed state and its ledger. Pure: the time is an argument, and no state is kept here.
//!
//! | module | what it does |
//! |---|---|
//! | [`decide`](decide()) | the arbiter: one decision per StatefulSet and pass |
//! | `scenario` | what holds for a scenario, and how it goes on with its open episodes |
//! | [`view`](Decision), [`observed`](Observed) | what scenarios see and say, and what is known about a StatefulSet |
//! | [`step`](Step), [`change`](Change), [`effect`](Effect) | what a pass starts or ends, and what that changes in the ledger |
//! | `scope_locks` | which of several episodes may go on now |
//! | `attempt`, `target`, `repeats` | runs one hook until it succeeds or may not be tried again, chooses its pod, and limits what may not help |
//! | `start`, `unfinished` | starts of pods and containers, and those whose hook has not succeeded |
//! | `bootstrap`, `data_origin`, `facts` | the start of a cluster, whose data a pod has, and what commands are told about both |
//! | `restart` | the start of a cluster of which all members may have been lost |
//! | `failover` | replaces a primary that is gone |
//! | `fence`, `hand_over`, `recreate`, `reinit` | lost nodes, evictions of a pod with a role, pods whose hooks fail |
//! | `scale_in`, `leave`, `shutdown` | requests for fewer replicas: some, or none |
//! | `update`, `window` | replaces pods by those of a changed template, and when that is allowed |
//! | `follow` | pods that have to follow another primary |
//! | `rules`, `gauge`, `resize`, `resources` | the rules of the policy, and what they measure and change |
//! | [`command`], `scheduled`, [`snapshot`] | what runs on request or on a schedule, and snapshots |
//! | `upkeep`, `roles`, `traffic`, `members`, `budget`, `around` | what is kept as it should be, whatever else happens, and the objects around a StatefulSet |
//! | `readiness`, `toggles`, `stuck` | pods whose readiness cannot be relied on, and those that do not start or stop |
//!
//! No module imports one that imports it.
//!
//! # Adding a scenario
//! 1. A file that is named after the event, with a `SCENARIO`: what to do next, and what holds for its episodes. `fence` is a short one,
//!    and `leave` has everything that can belong to one; `attempt` has the runs of hooks with their claims, retries and lost answers.
//! 2. Its line in `SCENARIOS` in `decide`, whose place is its priority: if two scenarios want the same pod, the first one gets it.
//! 3. If it has to know something new, a field of [`Observed`], which `src/controller/watch.rs` fills.
//! 4. If Kubernetes has to wait for it, the webhook delays the request and records it in a Lease: a file in `admission/delay`.
//! 5. Tests in its file, then a story in `testing/tests/in_memory` that `sweep` repeats with a fault at each call.
//!
//! # Adding an action
//! An action is what the controller does to an object, such as an eviction: a variant of [`Step`], which is written to the ledger before it is carried out,
//! in a file of `src/controller/action` and in `core/src/rehearse/carry_out.rs`. Give it a precondition, so that it does nothing if the world has changed. An
//! action of a rule also needs a variant of `Action` in `policy/rule.rs`, and its place in `rules`. New permissions belong in `manifests/base`, from where
//! `guardian check` reads them.

mod around;
mod attempt;
mod bootstrap;
mod budget;
mod change;
pub mod command;
mod data_origin;
mod decide;
mod effect;
mod facts;
mod failover;
mod fence;
mod follow;
mod gauge;
mod hand_over;
mod leave;
mod members;
mod observed;
mod readiness;
mod recreate;
mod reinit;
mod repeats;
mod resize;
mod resources;
mod restart;
mod roles;
mod rules;
mod scale_in;
mod scenario;
mod scheduled;
mod scope_locks;
mod shutdown;
pub mod snapshot;
mod start;
mod step;
mod stuck;
mod target;
mod toggles;
mod traffic;
mod unfinished;
mod update;
mod upkeep;
mod view;
mod window;

#[cfg(test)]
mod tests;

pub use around::{Budget, BudgetChange, Limit, Reselect, Serve, Service, ShedRequest};
pub use attempt::{in_words, refusal};
pub use budget::budget_name;
pub(crate) use budget::quorum;
pub use change::{Change, RuleChange};
pub use decide::decide;
pub use effect::Effect;
pub use facts::{Cluster, Data, facts, is_new, question, start_reason};
pub use failover::STOP_GRACE;
pub use fence::OUT_OF_SERVICE;
pub use gauge::{Gauge, Measured};
pub use hand_over::setback;
pub use members::members;
pub use observed::{Container, Departed, HandOver, Loss, Node, Observed, Pending, Pod, RunEnd, ScaleIn, Set, Terminated, Volume};
pub(crate) use resize::obstacles;
pub use resources::{Amounts, ContainerSpec, Requirements, Resizing, Resources};
pub use restart::{MayStart, entry};
pub use roles::{joins, last_primary, primary};
pub use rules::{rule_key, thaws};
pub use step::Step;
pub use stuck::READ_AGAIN;
pub use toggles::Toggles;
pub use view::{Decision, Relabel, Upkeep};

pub use crate::reason::Held;
