//! What the commands do, without their flags. An operation collects facts, lets the core decide, and acts with the caller's permissions.
//! It returns its results, and writes only progress and warnings to standard error.
//!
//! Most modules have the name of their command. These are shared:
//!
//! | module | what |
//! |---|---|
//! | `connection`, `cluster` | the way to the API server, and requests to it |
//! | `set`, `ledger`, `settled` | one StatefulSet, its ledger, and whether Kubernetes and the guardian have finished with it |
//! | `emptied`, `preflight` | whether a restart would empty a database, and the task that asks its pods |
//! | `wait` | how to wait for something |
//! | `runner`, `exec` | a command in a pod, with the runner and without it |
//! | `copy`, `sandbox`, `isolation` | the facts from which the core plans a copy of a StatefulSet, its temporary namespace, and the test that it is isolated |
//! | `new_claims` | the creation of PVCs, with a look into each |
//! | `schedules` | the CronJobs of backups |
//! | `exchange` | the steps with which a restore and a migration replace the data of a running database |
//! | `namespace`, `scale` | enabling a namespace, and `shutdown` and `start` |
//! | `manifests` | objects in files |
//! | `process` | the webhook, the controller and `certs` as processes |
//! | `notify` | the notifications and the heartbeat of the controller |
//! | `failure`, `messages`, `signals` | why an operation has failed, what it says meanwhile, and Ctrl-C |

#[macro_use]
pub(crate) mod messages;

pub(crate) mod adopt;
pub(crate) mod approve;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod connection;
pub(crate) mod copy;
pub(crate) mod dashboard;
pub(crate) mod disable;
pub(crate) mod drill;
pub(crate) mod emptied;
pub(crate) mod exchange;
pub(crate) mod exec;
pub(crate) mod explain;
pub(crate) mod failure;
pub(crate) mod guard;
pub(crate) mod history;
pub(crate) mod inject;
pub(crate) mod install;
pub(crate) mod isolation;
pub(crate) mod ledger;
pub(crate) mod lint;
pub(crate) mod manifests;
pub(crate) mod namespace;
pub(crate) mod new;
pub(crate) mod new_claims;
pub(crate) mod notify;
pub(crate) mod outage;
pub(crate) mod preflight;
pub(crate) mod process;
pub(crate) mod rehearse;
pub(crate) mod replace;
pub(crate) mod run;
pub(crate) mod runner;
pub(crate) mod sandbox;
pub(crate) mod scale;
pub(crate) mod scan;
mod schedules;
pub(crate) mod set;
pub(crate) mod settled;
pub(crate) mod shed;
pub(crate) mod signals;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod update;
pub(crate) mod wait;

use crate::controller::Clock;

/// The current time.
pub(crate) fn now() -> jiff::Timestamp {
    Clock::system().now()
}
