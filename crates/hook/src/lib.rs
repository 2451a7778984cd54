//! The runner that the guardian installs in pods, and its protocol.
//!
//! The runner is one static file. The init container `guardian-init` copies it into the emptyDir at `/guardian` of its pod. From there it runs the
//! pod's own hooks (`init`, `stop`), for which no controller is needed, and the hooks that the controller requests (`run`) through the API server's
//! exec. It uses no network, except that `agent` listens on a port, and needs nothing from the image in which it runs: no shell, no C library.
//!
//! The controller and the webhook compile against [`protocol`] and [`metric`]. [`runner`] is the program itself, for Linux only.
//!
//! # How it is built
//!
//! Everything uses only `core`, `alloc`, system calls and a few functions of the C library. A static binary with Rust's standard library and glibc
//! would be 1.2 MB, but a runner may have at most 1.1 MB. Tests and lints use an ordinary binary; the released one is built with
//!
//! ```text
//! RUSTFLAGS="-C target-feature=+crt-static -C relocation-model=static" \
//!     cargo build -p guardian-hook --profile hook --features freestanding
//! ```
//!
//! `-p` is required: in a build of the whole workspace, other crates enable the `std` features of `serde` and `rustix`, and `freestanding` does not
//! link.
//!
//! # Files
//!
//! | in `/guardian` | written by | contains |
//! |---|---|---|
//! | `guardian-hook` | `install` | the runner |
//! | `pod.json`, `hooks.json`, `scripts/` | `install` | the pod's identity, its own hooks and their scripts |
//! | `agent.json` | the controller, with `put` | the probes that `agent` runs |
//! | `start.json`, `stop.json` | the controller, with `collect` | what only it knows, for the pod's own hooks |
//! | `members.json` | the controller, with `put` | the members of the StatefulSet |
//! | `monitor-errors` | `collect` | what the last monitor that has ended wrote to standard error |
//! | `run/ID.claim` | `run`, `stop` | marks a run as started, and in which life of the container; the runner holds a lock on it while it is alive |
//! | `run/ID.script` | `run` | the script, while it runs |
//! | `run/probe-*.script` | `collect`, `agent` | the script of a probe, while it runs |
//! | `run/ID.json` | `run`, `stop` | the outcome |
//!
//! Any container of the pod may run the runner, as any user, so `/guardian` and `run` are writable by everyone (with the sticky bit, if the
//! installing user may set it). So the containers of a pod must trust each other; the controller trusts them only with the outcomes of their own
//! hooks.

#![no_std]

extern crate alloc;
#[cfg(test)]
extern crate std;

pub mod metric;
pub mod protocol;
#[cfg(target_os = "linux")]
pub mod runner;
