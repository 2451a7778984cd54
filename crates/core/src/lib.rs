//! The pure core of stateful-guardian: what a policy means, how a StatefulSet is rewritten, and what a guarded StatefulSet needs
//! next.
//!
//! Nothing here opens a socket, reads a clock or starts a task: the time and all facts about the cluster are arguments. So all of it
//! can be tested with tables, golden files and properties, and `guardian inject` produces the same bytes as the webhook.
//!
//! | modules | what |
//! |---|---|
//! | `policy` | the policy language |
//! | `admission` | the webhooks: from a request to the answer |
//! | `lifecycle`, `ledger` | what a StatefulSet needs next, and what was done before |
//! | `request` | what commands such as `shutdown` and `update` write into the ledger, and when they have ended |
//! | `backup`, `dump_source` | which pod is dumped, which backup is restored, trusted or deleted, and the manifests of their schedule |
//! | `copy`, `drill` | the copies of a StatefulSet for drills, proofs and restores; the incidents of a drill, and what they have lost |
//! | `exchange` | migrations and restores that replace the data of a running database |
//! | `exclusion` | which operations may run beside each other |
//! | `stop`, `role`, `metric`, `probe` | why pods stop, which role each has, and what commands in them measure |
//! | `capacity`, `priority` | whether disk space or memory is running out, and the PriorityClass of guarded databases |
//! | `network` | the rules of NetworkPolicies that the guardian's pods and Jobs need |
//! | `persistence` | whether data outlives its pod |
//! | `known`, `problem` | what `status`, the dashboard and the chat show of a StatefulSet, and the list of its problems |
//! | `notification` | when the controller posts a problem, and in which words and format |
//! | `pinned` | selectors of Services that choose one pod, and how they are moved to a role |
//! | `switching` | the selector of a Service during a switchover |
//! | `guard_status`, `pending`, `reason` | what people are told: how a StatefulSet is guarded, what waits, and why |
//! | `finding` | what `lint`, `scan`, `check` and the scripts of a policy find |
//! | `checks`, `lint`, `rehearse`, `simulated` | findings in policies and manifests, the simulation of a failure, and the cluster that it shares with the tests |
//! | `recognition`, `draft` | which database a StatefulSet runs, who forms its cluster, and the first policy for it |
//! | `succession` | whether a new StatefulSet takes the place of another one without its data |
//! | `authoring` | what can be tried of a policy before it is live, and whether a command prints the right format |
//! | `image_programs` | whether an image has the programs that a policy's scripts call |
//! | `scan` | the risks of databases, whether they are guarded or not |
//! | `version`, `yaml` | the guardian's version as a number, and YAML for `kubectl` |

pub mod admission;
pub mod authoring;
pub mod backup;
pub mod capacity;
mod checks;
pub mod copied_runners;
pub mod copy;
pub mod draft;
pub mod drill;
pub mod dump_source;
pub mod exchange;
pub mod exclusion;
pub mod failed_start;
pub mod finding;
pub mod guard_status;
pub mod image_programs;
pub mod in_place;
pub mod known;
pub mod ledger;
pub mod lifecycle;
pub mod lint;
pub mod metric;
pub mod network;
pub mod notification;
pub mod pending;
pub mod persistence;
pub mod pinned;
pub mod policy;
pub mod priority;
pub mod probe;
pub mod problem;
pub mod reason;
pub mod recognition;
pub mod rehearse;
pub mod request;
pub mod role;
pub mod scan;
mod simulated;
pub mod stop;
pub mod stored_sentences;
pub mod succession;
pub mod switching;
pub mod version;
pub mod yaml;
