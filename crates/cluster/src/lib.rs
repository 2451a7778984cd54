//! The way to the API server, for the webhook, the controller and the command line.
//!
//! | module | what |
//! |---|---|
//! | `client` | a client with which no list and no watch waits for ever |
//! | `tls` | the cryptography of every TLS connection |
//! | `request` | one request with its time limit, and what can be done about a failure |
//! | `exec` | a command that runs in a pod |
//! | `watch` | watches that restart by themselves, and the names of the objects that they have shown |
//! | `policies` | which policies are in force, from a watch of policies and one of approvals |
//! | `ledger` | the ledger of a StatefulSet in its ConfigMap |
//! | `lease` | what the Lease of an eviction or scale-in says that waits |
//! | `revision` | the templates of a StatefulSet in its ControllerRevisions |
//! | `claim` | whether the volume of a PVC is a new one |
//! | `condition` | the conditions in the status of an object: whether a pod is ready |
//! | `event`, `snapshot` | what an Event says, and where VolumeSnapshots are |
//! | `runner`, `run_hook` | asks the runner in a pod to run a command, and the request for a hook |
//! | `in_place` | copies the runner into a running pod, and removes it |
//! | `observed` | slim objects for the controller's caches |
//! | `set_key`, `guard`, `set_view` | which StatefulSet is meant, which policy applies, and the controller's view of it for a command |
//! | `limits` | what the LimitRanges and ResourceQuotas of a namespace allow |
//! | `marks` | whose data a PVC holds, as the guardian has written on it |
//! | `managers` | gives the fields of users' objects back to their managers |
//! | `clock`, `errors`, `mutex`, `registered` | the time, how errors are shown, a mutex that is not poisoned, and exported metrics |
//!
//! How long the API server may take, and what happens if it takes longer:
//!
//! | what | limit | then |
//! |---|---|---|
//! | a request of the controller or of a command | [`DEADLINE`]: 10 s | it has failed: the controller tries again after a pause, and the command says so |
//! | the start of a list or of a watch | 30 s (`client`) | it starts again |
//! | a watch that is silent | 45 s (`watch`) | it is renewed, on another connection if that is dead |
//! | all requests for one review together | 1.5 s, and 4.5 s for a policy (`store`) | the webhook decides without the answer |
//! | the configurations that name the webhook's paths | 0.5 s (`paths`) | an unknown path is rejected |
//! | the Leases that are swept | 30 s (`store`) | the next sweep deletes them |

pub mod claim;
mod client;
pub mod clock;
pub mod condition;
pub mod errors;
pub mod event;
pub mod exec;
pub mod guard;
pub mod in_place;
pub mod lease;
pub mod ledger;
pub mod limits;
pub mod managers;
pub mod marks;
pub mod mutex;
pub mod observed;
pub mod policies;
pub mod registered;
mod request;
pub mod revision;
pub mod run_hook;
pub mod runner;
pub mod set_key;
pub mod set_view;
pub mod snapshot;
pub mod tls;
pub mod watch;

pub use client::bounded;
pub use request::{ApiError, DEADLINE, call, if_unchanged};
