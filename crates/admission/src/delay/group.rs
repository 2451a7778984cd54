//! An eviction waits for the other StatefulSets of a group, so that a drain takes one pod of the group at a time, and the primary last.
//!
//! A drain asks for all pods of its node at once, and no PodDisruptionBudget covers the whole group. So each eviction first records its wait,
//! and is decided a moment later, when it can see those of the others.

use guardian_objects::names;
use jiff::SignedDuration;

use super::wait::{Eviction, sync_lease};
use crate::facts::{ClusterFacts, Pod};
use crate::verdict::Question;

/// Longer than the API server takes to carry out an eviction that was allowed.
const ANNOUNCED: SignedDuration = SignedDuration::from_secs(2);

/// For what the pod has to wait. `most` is how long an eviction waits at most.
///
/// # Errors
/// The question for the group.
pub(super) fn obstacle(eviction: &Eviction<'_>, facts: &ClusterFacts, most: SignedDuration) -> Result<Option<String>, Question> {
    let Some(group) = &eviction.policy.group else { return Ok(None) };
    let sets = facts.group.as_ref().ok_or_else(|| Question::Group(group.name.clone()))?;
    if sets.keys().all(|name| name == eviction.set_name) {
        return Ok(None);
    }
    for (name, (set, members)) in sets.iter().filter(|(name, _)| *name != eviction.set_name) {
        for ordinal in set.ordinals().filter_map(|ordinal| u32::try_from(ordinal).ok()) {
            let is_unready = members.pods.get(&ordinal).is_some_and(|pod| !pod.ready && !pod.homeless);
            if let Some(lack) = members.lacks(ordinal).or(is_unready.then_some("which is not ready")) {
                return Ok(Some(format!("pod {} of group {}, {lack}", names::pod(name, ordinal), group.name)));
            }
        }
    }
    let place = |name: String, pod: &Pod| {
        let began = (*facts.waits.get(&sync_lease(&pod.uid))?)?;
        Some((pod.labels.get(names::ROLE).is_some_and(|role| eviction.policy.is_primary(role)), began, name))
    };
    let own = place(eviction.review.name.to_string(), eviction.pod);
    let Some(own) = own.filter(|(_, began, _)| eviction.now.duration_since(*began).abs() >= ANNOUNCED) else {
        return Ok(Some(format!("other evictions in group {} to show up", group.name)));
    };
    let pods = sets.iter().flat_map(|(set, (_, members))| members.pods.iter().map(move |(n, pod)| (names::pod(set, n), pod)));
    let waiting =
        pods.filter_map(|(name, pod)| place(name, pod)).filter(|(_, began, _)| eviction.now.duration_since(*began) < most);
    Ok(waiting
        .min()
        .filter(|first| *first < own)
        .map(|(.., name)| format!("pod {name} of group {}, which is evicted first", group.name)))
}
