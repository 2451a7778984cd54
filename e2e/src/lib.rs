//! The harness of the tests that need a cluster.
//!
//! Any cluster will do whose nodes have or can pull `redis:7-alpine` and `busybox:1.35`. `KUBECONFIG` must name it, `kubectl` must be
//! on the `PATH`, and the guardian must be installed there. `make e2e` prepares all of that on our own cluster.
//!
//! A test is a function that runs in a [`namespace`] of its own, so tests can run concurrently. Its steps are those of a user or of an
//! incident: `kubectl apply`, `kubectl delete pod`, a killed server. It then watches for the expected result, and checks the
//! guardian's records to see that nothing else happened. A failed test prints what happened in its namespace, and the guardian's logs.
//!
//! Only a test that has timed out is retried: see `e2e/nextest.sh`. A [`Violation`] ends any test at once.

#![expect(
    clippy::indexing_slicing,
    reason = "a `Value` has null where there is nothing, and a panic fails a test, which is what it is for"
)]

mod disks;
pub mod drill;
mod failure;
mod fixtures;
mod kill;
mod kubectl;
pub mod ledger;
pub mod namespace;
mod observe;
pub mod page;
mod prometheus;
mod report;
mod sets;
mod violation;
mod wait;

pub use disks::expandable;
pub use failure::{Failure, Outcome};
pub use fixtures::{application, example, manifest, policy, released_copy, whole_policy};
pub use kill::Signal;
pub use kubectl::{Done, Kubectl, guardian, guardian_at, guardian_started, helm, shell, shell_within, unwrapped};
pub use namespace::Namespace;
pub use observe::{container_id, is_ready, node, restarts, uid};
pub use prometheus::{Prometheus, monitoring};
pub use sets::{is_guarded, record};
pub use violation::Violation;
pub use wait::{eventually, until, until_any, until_gone};

use std::env;
use std::time::Duration;

/// A test that takes longer hangs. The slowest one needs 100 s, on a machine on which nothing else runs.
pub const TEST: Duration = Duration::from_secs(230);
/// How long a single wait may take. Images are present already, a pod starts within seconds, and the second crash of a container
/// adds 10 s of the kubelet's back-off. A busy machine takes several times as long.
pub const WAIT: Duration = Duration::from_secs(90);

/// The namespace in which the guardian is installed.
#[must_use]
pub fn installation() -> String {
    env::var("GUARDIAN_INSTALLATION").unwrap_or_else(|_| "stateful-guardian".to_owned())
}
