//! What several commands need. Nothing here imports a command.
//!
//! | module | what |
//! |---|---|
//! | `name_service`, `connection`, `cluster` | how host names are resolved, the way to the API server, and requests to it |
//! | `set`, `ledger`, `settled` | one StatefulSet, its ledger, and whether Kubernetes and the guardian have finished with it |
//! | `emptied`, `preflight` | whether a restart would empty a database, and the task that asks its pods |
//! | `namespace`, `approve` | enable a namespace, and approve its policies |
//! | `restart`, `removal` | restart one pod at a time, also to remove the guardian's part |
//! | `in_force` | which policies are approved, also for a tenant |
//! | `outage`, `alarm` | whether the controller is down, and whether its notifications arrive |
//! | `wait` | how to wait for something |
//! | `runner`, `script`, `exec` | a command in a pod: with a record in the ledger, without one, and the transport of the latter |
//! | `helper_pod` | a pod that a command creates for its own work |
//! | `trial` | whether a node can pull the images that a restart needs |
//! | `copy`, `sandbox`, `isolation` | the facts from which the core plans a copy of a StatefulSet, its temporary namespace, and the test that it is isolated |
//! | `new_claims` | the creation of PVCs, with a look into each |
//! | `schedules` | the CronJobs of backups |
//! | `manifests` | objects in files |
//! | `failure`, `messages`, `signals` | why an operation has failed, what it says meanwhile, and Ctrl-C |

#[macro_use]
pub(crate) mod messages;

pub(crate) mod alarm;
pub(crate) mod approve;
pub(crate) mod cluster;
pub(crate) mod connection;
pub(crate) mod copy;
pub(crate) mod emptied;
pub(crate) mod exec;
pub(crate) mod failure;
pub(crate) mod helper_pod;
pub(crate) mod in_force;
pub(crate) mod isolation;
pub(crate) mod leaving;
pub(crate) mod ledger;
pub(crate) mod manifests;
pub(crate) mod name_service;
pub(crate) mod namespace;
pub(crate) mod new_claims;
pub(crate) mod outage;
pub(crate) mod preflight;
pub(crate) mod removal;
pub(crate) mod restart;
pub(crate) mod runner;
pub(crate) mod sandbox;
pub(crate) mod schedules;
pub(crate) mod script;
pub(crate) mod set;
pub(crate) mod settled;
pub(crate) mod signals;
pub(crate) mod trial;
pub(crate) mod wait;

use guardian_cluster::clock::Clock;

/// The current time.
pub(crate) fn now() -> jiff::Timestamp {
    Clock::system().now()
}
