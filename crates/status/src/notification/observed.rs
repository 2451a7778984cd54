//! What the outbox is told about each thing that is watched.

use jiff::Timestamp;

use crate::problem::{Kind, Problem};

/// A StatefulSet, or a part of the installation, at one moment.
pub trait Observed {
    /// `NAMESPACE/NAME`, with which the IDs of its problems begin.
    fn name(&self) -> String;

    /// The command that shows the details.
    fn command(&self) -> String;

    /// Its problems.
    fn problems(&self) -> &[Problem];

    /// What it means that the list lacks a problem of this kind, in this pod. It was first seen at `since`.
    fn absence(&self, kind: &Kind, pod: Option<&str>, since: Timestamp) -> Absence;
}

/// Why a problem is no longer listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Absence {
    /// An observation shows that it has ended.
    Ended,
    /// Nothing shows whether it is still there.
    NotObserved,
    /// A worse problem has taken its place.
    ReplacedBy(Kind),
    /// The database is shut down.
    ShutDown,
    /// The ledger that had the problem has been deleted.
    Forgotten,
    /// The StatefulSet is deleted, or no longer guarded.
    Vanished,
}
