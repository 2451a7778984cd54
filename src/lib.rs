//! stateful-guardian: operator-grade life cycle for a StatefulSet you did not write.
//!
//! This crate is the command line. It also starts the webhook and the controller, which are crates of their own.
//!
//! | module | what |
//! |---|---|
//! | [`cli`] | the flags and the output of each subcommand |
//! | `ops` | what the subcommands do |
//! | `plumbing` | what several subcommands need |
//! | `servers` | starts the processes of an installation |
//! | `dashboard` | the web page that users run on their own machine |
//! | `watched` | the StatefulSets as watches show them, for the dashboard and the notifications |

#[macro_use]
mod plumbing;

pub mod cli;
mod dashboard;
mod ops;
mod servers;
mod watched;
