//! A cluster in memory for tests of the controller.
//!
//! [`Api`] is an API server behind `kube::Client`, without a socket. So tests can pause tokio's time, and minutes pass in milliseconds.
//! [`Runner`] simulates the runner in every pod. [`Stage`] combines both with controllers that can be killed at any call.
#![expect(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "only tests use this: a test ends where it fails, and a JSON value indexed by a key it does not have is null"
)]

mod agendas;
mod agents;
mod api;
mod copies;
mod crowd;
mod disks;
mod exec;
mod fault;
mod kubelet;
mod log;
mod nodes;
mod owner;
mod resize_request;
mod resizes;
mod rights;
mod runner;
mod scene;
mod serve;
pub mod sim;
mod snapshots;
mod stage;
mod sweep;
mod thoroughness;
mod traffic;
mod workload;

pub use api::{Api, Call};
pub use fault::Fault;
pub use runner::{Answer, Round, Runner};
pub use scene::{Curtain, Scene};
pub use serve::Served;
pub use stage::{POLICY, Stage, play, seconds};
pub use sweep::{ANY_FAULT, KILLED, Wrong, each_call, sweep};
pub use thoroughness::{SILENCE, one_in};
pub use workload::approval;
