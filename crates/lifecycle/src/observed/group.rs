//! The other StatefulSets of a group, and the ConfigMap that says which one has the turn.

use guardian_ledger::Turn;
use jiff::Timestamp;

/// What is known about the group of a StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The other StatefulSets.
    pub others: Vec<GroupMember>,
    /// It is read only while the StatefulSet waits for the turn.
    pub grant: Option<Grant>,
}

/// A StatefulSet, as the others of its group see it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMember {
    /// Its name.
    pub name: String,
    /// Its place in an update: `group.order`, and then whether it has the primary.
    pub rank: (u32, bool),
    /// Whether its pods have to be updated, now or once that is approved.
    pub is_outdated: bool,
    /// A pod that is not back from what happened to it last, and what it lacks.
    pub missing: Option<String>,
    /// A pod that has the data, if all its pods are replicas.
    pub replica_with_data: Option<String>,
    /// Its latest request for the turn.
    pub turn: Option<Turn>,
}

/// The ConfigMap of a group, which exists while one StatefulSet has the turn. Only one can create it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// `metadata.uid`.
    pub uid: String,
    /// `metadata.creationTimestamp`.
    pub created: Timestamp,
    /// The name of the StatefulSet.
    pub holder: String,
    /// The [ticket](Turn::ticket) of its request.
    pub ticket: u32,
}

/// A change of that ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GrantChange {
    /// Creates it, unless it exists.
    Take {
        /// The name of the group.
        group: String,
        /// The ticket of the request.
        ticket: u32,
    },
    /// Deletes it, unless it has been created again.
    Free {
        /// The name of the group.
        group: String,
        /// Its `metadata.uid`.
        uid: String,
    },
}
