//! stateful-guardian: operator-grade life cycle for a StatefulSet you did not write.
//!
//! | module | what |
//! |---|---|
//! | **webhook** | |
//! | [`server`] | the HTTPS server, and the probe endpoints of webhook and controller |
//! | [`webhook`] | answers admission reviews; its folder has everything that only the webhook uses |
//! | **controller** | |
//! | [`controller`] | watches guarded pods, runs hooks, and records what happened |
//! | **command line** | |
//! | [`cli`] | the flags and the output of each subcommand |
//! | `ops` | what the subcommands do |
//! | `dashboard` | the web page that users run on their own machine |
//! | `known` | what is known about a StatefulSet, for `guardian status` and the dashboard |
//! | **shared** | |
//! | `cluster` | the way to the API server: requests, watches, policies and ledgers |
//! | `limits` | what the LimitRanges and ResourceQuotas of a namespace allow |
//! | `marks` | whose data a PVC holds, as the guardian has written on it |
//! | `managers` | gives the fields of users' objects back to their managers |
//! | `registered` | metrics that are exported |
//! | `errors` | how errors are shown |
//! | `mutex` | a mutex that is not poisoned |
//!
//! All decisions are made in `guardian_core`, which is pure. This crate collects the facts and carries out the
//! decisions.

#[macro_use]
mod ops;

pub mod cli;
mod cluster;
pub mod controller;
mod dashboard;
mod errors;
mod known;
mod limits;
mod managers;
mod marks;
mod mutex;
mod registered;
pub mod server;
pub mod webhook;
