//! Runs the scripts of the built-in policies without a cluster.
//!
//! A test describes a pod with [`Script`]: its variables, its files, stubs for the clients of the database, and the servers that
//! answer. [`Script::run`] runs the script in a new temporary folder under each shell that its images have, and every assertion
//! of the [`Outcome`] has to hold for all of them.
//!
//! - Tests, stubs and scripts all use the paths of the pod, such as `/data`. The harness moves them into the temporary folder,
//!   and fails on an absolute path that it does not know. If the tests run as root, the script runs as `nobody`.
//! - `PATH` has only the stubs and the common Unix tools, so a client that is installed on the machine never runs.
//! - `sleep` advances a simulated clock, which `date +%s` and bash's `SECONDS` show. A script that goes on waiting is stopped,
//!   and [`Outcome::keeps_waiting`] asserts that.
//! - `/dev/tcp` reaches only the loopback listeners of [`Script::server`], and no name is looked up in DNS.
//! - With the variable `WITH_FAULTY_PROGRAMS`, each run is repeated with one program at a time missing or failing.
//!
//! The machine needs dash, bash and BusyBox, and Node.js for the JavaScript in MongoDB's scripts.

#![expect(clippy::expect_used, clippy::panic, reason = "a test ends where its harness fails")]

mod faults;
mod network;
mod outcome;
mod paths;
mod policy;
mod process;
mod running;
mod script;
mod shell;
mod stage;

pub use outcome::Outcome;
pub use paths::redirect;
pub use policy::{command, policies, scripts};
pub use script::Script;
pub use shell::syntax_errors;
