//! Expansions of PVCs, and the replacement of a member's volumes.

use std::collections::BTreeMap;

use guardian_policy::Policy;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Rest, State};

/// The latest expansion of a PVC. It is kept after it has finished, because a rule's next step and the size of later members depend on it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Expansion {
    /// `metadata.uid` of the PVC.
    pub uid: String,
    /// Name of the PVC's entry in `volumeClaimTemplates`.
    pub volume: String,
    /// The capacity before the expansion, in bytes.
    pub from: u64,
    /// The requested size, in bytes.
    pub to: u64,
    /// When the expansion was decided.
    pub began: Timestamp,
    /// When the PVC was first seen with the requested capacity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finished: Option<Timestamp>,
    /// The rule that asked for this size, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The size of the file system that the rule had measured, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_system: Option<f64>,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

/// A user's request to give a member new volumes. It is kept until the member has joined its cluster again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Replacement {
    /// Ordinal of the member.
    pub ordinal: u32,
    /// `metadata.uid` of each PVC to delete, by its name.
    pub claims: BTreeMap<String, String>,
    /// When the user last confirmed the request.
    pub requested: Timestamp,
    /// Whether the controller has seen the request. Until then, nothing is deleted.
    #[serde(default)]
    pub acknowledged: bool,
    /// What a newer guardian added.
    #[serde(flatten)]
    pub rest: Rest,
}

impl Replacement {
    /// Whether the PVC with this UID is one of those to delete.
    #[must_use]
    pub fn deletes(&self, uid: &str) -> bool {
        self.claims.values().any(|old| old == uid)
    }
}

impl State {
    /// The size that a PVC created at this time needs to hold a copy of any member: the largest that a rule had given this volume in any pod, up to the
    /// rule's present `max`. Also returns the rule's name.
    pub fn size_for_new_member(&self, policy: &Policy, volume: &str, created: Timestamp) -> Option<(u64, &str)> {
        let earlier = self.expansions.values().filter(|expansion| expansion.volume == volume && expansion.began < created);
        let sizes = earlier.filter_map(|expansion| {
            let rule = expansion.rule.as_deref()?;
            let reached = if expansion.finished.is_some() { expansion.to } else { expansion.from };
            Some((reached.min(policy.rules.iter().find(|known| known.name == rule)?.expansion()?.max), rule))
        });
        sizes.max()
    }
}
