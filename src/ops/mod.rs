//! What the commands do, without their flags. An operation collects facts, lets the core decide, and acts with the caller's permissions.
//! It returns its results, and writes only progress and warnings to standard error.
//!
//! Most modules have the name of their command. `exchange` has the steps with which a restore and a migration replace the data of a
//! running database, and `scale` has `shutdown` and `start`.

pub(crate) mod adopt;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod check;
pub(crate) mod dashboard;
pub(crate) mod disable;
pub(crate) mod drill;
pub(crate) mod exchange;
pub(crate) mod explain;
pub(crate) mod guard;
pub(crate) mod history;
pub(crate) mod inject;
pub(crate) mod install;
pub(crate) mod lint;
pub(crate) mod new;
pub(crate) mod replace;
pub(crate) mod run;
pub(crate) mod scale;
pub(crate) mod scan;
pub(crate) mod shed;
pub(crate) mod simulate;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod unguard;
pub(crate) mod update;
