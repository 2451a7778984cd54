//! The machinery that all scenarios share: it runs their hooks and records their progress in the ledger. It imports no scenario.
//!
//! | module | what it does |
//! |---|---|
//! | `scenario` | defines what a scenario is, and advances its open episodes |
//! | `view` | defines what a scenario reads, and what it may propose |
//! | `step`, `change`, `effect` | define what a pass starts or ends, and apply that to the ledger |
//! | `scope_locks` | decides which episodes may run at the same time |
//! | `attempt`, `target`, `repeats` | run one hook with its retries, choose its pod, and limit repeated repairs |
//! | `data_origin` | tells whether the data of a pod is new or belongs to a member |
//! | `position` | reads the replication position that a hook prints |

pub(super) mod attempt;
pub(super) mod change;
pub(super) mod data_origin;
pub(super) mod effect;
pub(super) mod position;
pub(super) mod repeats;
pub(super) mod scenario;
pub(super) mod scope_locks;
pub(super) mod step;
pub(super) mod target;
pub(super) mod view;
