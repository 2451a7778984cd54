//! Whose database a StatefulSet is. That outlives the StatefulSet for as long as its PVCs exist.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Rest;

/// What identifies a database beyond the name of its StatefulSet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RememberedSet {
    /// The name of the basic policy for its kind of database.
    pub database: String,
    /// The names of its release, according to Helm, Argo CD and its labels.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub releases: BTreeSet<String>,
    /// `spec.selector.matchLabels`.
    pub selector: BTreeMap<String, String>,
    /// `spec.serviceName`.
    pub service: String,
    /// The UIDs of the PVCs with its data, by name.
    pub claims: BTreeMap<String, String>,
    /// When it was first seen running.
    pub since: Timestamp,
    /// Since when it has been scaled to zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A StatefulSet has taken the place of others without their PVCs. That is judged only once.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Succession {
    /// The UID of the StatefulSet that has taken their place.
    pub successor: String,
    /// Their UIDs.
    pub predecessors: BTreeSet<String>,
    /// The UIDs of the PVCs whose data is missed, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub claims: BTreeMap<String, String>,
    /// Whether there is a backup of that data under another name.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_backup: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}
