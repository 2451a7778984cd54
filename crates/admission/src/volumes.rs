//! The sizes of volumes: a new PVC gets the present size, and users are warned of an edit that cannot be undone.

use json_patch::Patch;
use serde_json::Value;
use serde_json::json;
use std::collections::BTreeMap;

use guardian_objects::names;
use guardian_objects::quantity::{parse_bytes, size};
use guardian_policy::Policy;
use jiff::Timestamp;

use super::facts::ClusterFacts;
use super::review::Review;
use super::verdict::{Question, Reason, Verdict};
use crate::editor;

/// The storage request of a PVC, in bytes.
fn request(claim: &Value) -> Option<u64> {
    parse_bytes(claim.get("spec")?.get("resources")?.get("requests")?.get("storage")?.as_str()?)
}

fn has_expanding_rule(policy: &Policy) -> bool {
    policy.rules.iter().any(|rule| rule.expansion().is_some())
}

/// Raises the request of a PVC that Kubernetes creates for a StatefulSet, so that a new member has room for its copy from the start.
pub(super) fn size_new_claim(review: &Review<'_>, facts: &ClusterFacts) -> Verdict {
    let namespace = review.namespace.as_ref();
    let mut policies = facts.policies.get(namespace).into_iter().flat_map(BTreeMap::values);
    if !policies.any(|policy| !policy.volumes.is_empty() || has_expanding_rule(policy)) {
        return Verdict::untouched(Reason::NothingToGuard);
    }
    let Some(requested) = review.object().ok().flatten().and_then(|claim| request(claim.as_json())) else {
        return Verdict::untouched(Reason::Unreadable);
    };
    let Some((volume, set_name)) = &facts.claimant else {
        return Verdict { question: Some(Question::Claimant), ..Verdict::untouched(Reason::UnknownSet) };
    };
    let (set, policy) = match facts.guarded_set(namespace, set_name) {
        Ok(found) => found,
        Err(verdict) => return *verdict,
    };
    if names::is_held(&set.annotations) || facts.is_held(namespace) {
        return Verdict::untouched(Reason::Held);
    }
    let question = if facts.namespaces.contains_key(namespace) {
        (has_expanding_rule(policy) && facts.members.is_none()).then(|| Question::Members(set_name.clone()))
    } else {
        Some(Question::Namespace)
    };
    let inherited = facts.members.as_ref().and_then(|members| members.ledger.size_for_new_member(policy, volume, Timestamp::MAX));
    let wanted = policy.volumes.get(volume).copied().max(inherited.map(|(bytes, _)| bytes));
    let verdict = match wanted.filter(|wanted| *wanted > requested) {
        Some(wanted) => {
            let mut patch = Patch::default();
            patch.0.push(editor::replace(&["spec", "resources", "requests", "storage"], json!(size(wanted))));
            Verdict::patched(Reason::VolumeSized, patch, vec!["size"])
        }
        None => Verdict::untouched(Reason::NothingToGuard),
    };
    Verdict { policy: Some(policy.version()), question, ..verdict }
}

/// Warns of each size that an edit of a policy more than doubles, because that may be a typing error.
pub(super) fn warn_of_jumps(policy: &Policy, namespace: &str, facts: &ClusterFacts) -> Vec<String> {
    let before = facts.policies.get(namespace).and_then(|policies| policies.get(&policy.name));
    let jumps = policy.volumes.iter().filter_map(|(name, new)| {
        let old = before?.volumes.get(name).filter(|old| *new > old.saturating_mul(2))?;
        Some(format!(
            "volumes.{name}.size more than doubles, from {} to {}: a volume cannot shrink again",
            size(*old),
            size(*new)
        ))
    });
    jumps.collect()
}
