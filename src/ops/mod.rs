//! What the commands do in a cluster, without their flags. An operation collects facts, lets the core decide, and acts with the
//! caller's permissions.
//!
//! | module | what |
//! |---|---|
//! | `cluster`, `set`, `ledger` | the API server, one StatefulSet in it, and that StatefulSet's ledger |
//! | `settled`, `wait` | whether Kubernetes and the guardian have finished with a StatefulSet, and how to wait for something |
//! | `runner`, `exec` | a command in a pod, with the runner and without it |
//! | `backup` | backups, proofs and restores |
//! | `copy` | the facts from which the core plans a copy of a StatefulSet |
//! | `namespace` | the controller's permissions in a namespace |
//! | `manifests` | objects in files |
//! | `failure`, `messages`, `signals` | why an operation has failed, what it says meanwhile, and Ctrl-C |

#[macro_use]
pub(crate) mod messages;

pub(crate) mod backup;
pub(crate) mod cluster;
pub(crate) mod copy;
pub(crate) mod exec;
pub(crate) mod failure;
pub(crate) mod ledger;
pub(crate) mod manifests;
pub(crate) mod namespace;
pub(crate) mod runner;
pub(crate) mod set;
pub(crate) mod settled;
pub(crate) mod signals;
pub(crate) mod wait;

use crate::controller::Clock;

/// The current time.
pub(crate) fn now() -> jiff::Timestamp {
    Clock::system().now()
}
