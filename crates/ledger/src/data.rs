//! Which data a database is known to have, and whether that is gone.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Record, RememberedSet, Rest, State, Succession, Topology, Verdict};

/// What the controller has seen of the data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct KnownData {
    /// What the policy's command `identity` has printed first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
    /// Whether all pods were replicas when they last reported their roles. Then the data is also in another StatefulSet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_only_replicas: bool,
    /// Whether it has ever copied data from another StatefulSet. Then it is no empty successor.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_replicated: bool,
    /// The [short UIDs](super::Fingerprint::short) of the PVCs whose loss was reported last, so that it is reported only once.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub lost_volumes: BTreeSet<String>,
    /// The data is gone, and nobody has restored it or accepted that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<DataLoss>,
    /// Sentences that say where the lost data may still be.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub elsewhere: Vec<String>,
    /// The data of each member by ordinal, if they share no identity.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<u32, MemberData>,
    /// The data that the members had before the loss.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<EarlierData>,
    /// The revision of the template with which a primary has last run on the right data.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub revision: String,
    /// Whether the policy says `cache: true`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_cache: bool,
    /// Whether the servers have said last that they keep nothing across a restart.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_volatile: bool,
    /// Whose database it is, and on which PVCs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "home")]
    pub remembered: Option<RememberedSet>,
    /// The StatefulSets whose place this one has taken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub succession: Option<Succession>,
    /// How clients reach the pods, and whether those replicate.
    #[serde(skip_serializing_if = "Topology::is_empty")]
    pub topology: Topology,
    /// A person has allowed a primary to start empty if its pod was created before this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub empty_start_allowed: Option<Timestamp>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// What a member has said about its own data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct MemberData {
    /// The token that names the creation of its data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created: Option<String>,
    /// Since when it has had data; `None` if it was empty when it answered last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub filled: Option<Timestamp>,
    /// Whether it was a primary.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_primary: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// The data that was lost, so that it is recognised when it is back.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct EarlierData {
    /// The members that had it.
    pub members: BTreeMap<u32, MemberData>,
    /// The primary that has started without it.
    pub ordinal: u32,
    /// The ordinal, the revision and the volume of that start.
    pub place: String,
    /// Whether that primary has got new data since.
    pub is_refilled: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// The evidence that a database has other data than before.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct DataLoss {
    /// When it was noticed.
    pub since: Timestamp,
    /// A clause that says what was seen.
    pub why: String,
}

impl KnownData {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The present data is the right one, so its identity is learnt anew. Returns the loss that this ends.
    pub fn accept(&mut self) -> Option<DataLoss> {
        (self.identity, self.members, self.earlier, self.elsewhere) = Default::default();
        self.loss.take()
    }

    /// The record for the history, if a loss has begun or ended since `before`.
    #[must_use]
    pub fn record_since(&self, before: &Self, now: Timestamp) -> Option<Record> {
        let (reason, message) = match (&before.loss, &self.loss) {
            (None, Some(loss)) => ("DataLost", format!("the data is gone, because {}", loss.why)),
            (Some(_), None) if self.is_cache => ("DataBack", "the policy says that the database is a cache".to_owned()),
            (Some(_), None) => ("DataBack", "the database has its earlier data again".to_owned()),
            _ => return None,
        };
        Some(Record::new("data", &reason, Verdict::Noted, message, now))
    }
}

impl State {
    /// Whether the guardian has seen data on the PVCs that is no cache. The data may be a copy of another StatefulSet's.
    #[must_use]
    pub fn has_seen_data(&self) -> bool {
        let data = &self.data;
        let has_run_on_claims = data.remembered.is_some() || self.answered.values().any(|start| start.volume.is_some());
        let is_empty = !data.members.is_empty() && data.members.values().all(|member| member.filled.is_none());
        has_run_on_claims && !data.is_cache && !data.is_volatile && (!is_empty || data.loss.is_some())
    }

    /// Whether the guardian has seen data on the PVCs that no other StatefulSet has.
    #[must_use]
    pub fn has_own_data(&self) -> bool {
        self.has_seen_data() && !self.data.has_only_replicas
    }
}

impl MemberData {
    /// Whether it was a primary with data.
    pub const fn is_filled_primary(&self) -> bool {
        self.is_primary && self.filled.is_some()
    }
}
