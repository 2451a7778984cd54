//! Decides what a StatefulSet needs next, from its observed state and its ledger. Pure: the time is an argument, and no state is kept here.
//!
//! | module | what it does |
//! |---|---|
//! | [`decide`](decide()) | the arbiter: makes one decision per StatefulSet and pass |
//! | [`facts`](facts()) | tells the commands in a pod whose data it has, and whether there is a cluster |
//! | [`start_gate`](entry()) | decides whether a pod must wait before it starts |
//! | `scenarios/` | the events that the guardian acts on, such as a start, a failover, an update or a [`command`] |
//! | `upkeep/` | what is corrected or reported in every pass, such as role labels and the PodDisruptionBudget |
//! | `driver/` | what all scenarios share: it runs hooks, and turns their progress into the [`Step`]s of a [`Decision`] |
//! | [`cause`] | why a container has started |
//! | `observed/` | the input: what is [known](Observed) about a StatefulSet |
//!
//! Beside these, [`request`] has what commands write into the ledger, [`metric`], [`capacity`] and [`stop`] judge what was measured and why
//! a pod stops, and [`simulated`] is the cluster that `guardian simulate` shares with the tests.
//!
//! A module imports only from its own row and the rows below it. The `mod.rs` of each folder lists its files.
//! No file imports one that imports it.
//!
//! # Adding a scenario
//! 1. A file in `scenarios/` that is named after the event, with a `SCENARIO`: what to do next, and what holds for its episodes.
//!    `fence` is a short one, and `leave` has everything that can belong to one. `driver/attempt.rs` runs hooks, with their
//!    claims, retries and lost answers.
//! 2. Its line in `SCENARIOS` in `decide`, whose place is its priority: if two scenarios want the same pod, the first one gets it.
//! 3. If it has to know something new, a field of [`Observed`], which `crates/controller/src/watch.rs` fills.
//! 4. If Kubernetes has to wait for it, the webhook delays the request and records it in a Lease: a file in `crates/admission/src/delay`.
//! 5. Tests in its file, then a story in `crates/testing/tests/in_memory` that `sweep` repeats with a fault at each call.
//!
//! # Adding an action
//! An action is what the controller does to an object, such as an eviction: a variant of [`Step`], which is written to the ledger before it is carried out,
//! in a file of `crates/controller/src/action` and in `crates/advice/src/simulation/carry_out.rs`. Give it a precondition, so that it does nothing if the world has changed. An
//! action of a rule also needs a variant of `Action` in `crates/policy/src/rule.rs`, and its place in `rules`. New permissions belong in `manifests/base`, from where
//! `guardian check` reads them.

mod annotations;
pub mod capacity;
pub mod cause;
mod decide;
mod driver;
mod empty_database;
mod empty_primary;
mod facts;
pub mod metric;
mod observed;
pub mod request;
mod scenarios;
pub mod simulated;
mod start_gate;
pub mod stop;
mod upkeep;

#[cfg(test)]
mod tests;

pub use decide::decide;
pub use driver::attempt::{in_words, refusal};
pub use driver::change::{Change, Granted, RuleChange};
pub use driver::effect::Effect;
pub use driver::step::Step;
pub use driver::view::{Decision, Relabel, Upkeep};
pub use empty_primary::EmptyPrimary;
pub use facts::{Cluster, Data, facts, is_new, question, start_reason};
pub use observed::around::{Budget, BudgetChange, Limit, Repin, Reselect, Serve, Service, ShedRequest, SwitchChange};
pub use observed::disk::{Disk, Mount, Mounts};
pub use observed::gauge::{Gauge, Measured, rule_key};
pub use observed::group::{Grant, GrantChange, Group, GroupMember};
pub use observed::resources::{Amounts, ContainerSpec, Requirements, Resizing, Resources};
pub use observed::toggles::Toggles;
pub use observed::{
    Container, Departed, HandOver, Loss, Node, Observed, Pending, Pod, RunEnd, ScaleIn, Set, Terminated, Volume, WriteReport,
    WriteResult,
};
pub use observed::{Identity, IdentityReport, OwnData};
pub use scenarios::failover::STOP_GRACE;
pub use scenarios::fence::OUT_OF_SERVICE;
pub use scenarios::hand_over::setback;
pub use scenarios::resize::obstacles;
pub use scenarios::rules::thaws;
pub use scenarios::scheduled::next_run;
pub use scenarios::update::group::group_member;
pub use scenarios::{command, replace, snapshot};
pub use start_gate::{MayStart, entry};
pub use upkeep::budget::budget_name;
pub use upkeep::budget::quorum;
pub use upkeep::members::members;
pub use upkeep::roles::{joins, last_primary, primary};
pub use upkeep::stop_signal::stop_begins;
pub use upkeep::stuck::READ_AGAIN;
pub use upkeep::update_labels::wrong_update_labels;
