//! Policies that have just been deleted. Many tools replace an object by deleting and creating it, such as `kubectl replace --force`. Without this, the members
//! of a cluster that restarts would all start at once in between, a scale-in would go on without its hook, and a new pod would never join if a policy for the
//! whole namespace applies meanwhile.

use std::sync::Arc;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::StatefulSet;
use guardian_policy::{ByNamespace, Policies, Policy};
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

/// How long a policy may take to come back.
const BACK_WITHIN: SignedDuration = SignedDuration::from_mins(2);

/// The policies, with the time until which they may come back.
#[derive(Default)]
pub(super) struct Replaced(Mutex<Vec<(String, Arc<Policy>, Timestamp)>>);

impl Replaced {
    /// Remembers what was in force `before`, and is not stored any more.
    pub(super) fn see(&self, before: &ByNamespace, now: &Policies, at: Timestamp) {
        let until = at.saturating_add(BACK_WITHIN).unwrap_or(at);
        let is_gone = |namespace: &str, name: &str| now.of(namespace).all(|(other, _)| other != name);
        let mut all = self.0.lock();
        all.retain(|(_, _, until)| *until > at);
        for (namespace, policies) in before {
            let gone = policies.iter().filter(|(name, _)| is_gone(namespace, name));
            all.extend(gone.map(|(_, policy)| (namespace.clone(), Arc::clone(policy), until)));
        }
    }

    /// Until when the policy of a StatefulSet may come back that has none, or one without all of its hooks.
    pub(super) fn until(&self, set: &StatefulSet, present: Option<&Policy>, now: Timestamp) -> Option<Timestamp> {
        let all = self.0.lock();
        let there = all.iter().filter(|(namespace, _, until)| set.metadata.namespace.as_ref() == Some(namespace) && *until > now);
        let its = there.filter(|(_, policy, _)| {
            Policy::choose([policy.as_ref()], &set.name_any(), set.labels(), set.annotations()).is_some()
        });
        let is_missed = |policy: &Policy| {
            present.is_none_or(|present| policy.hooks.all().keys().any(|hook| present.hooks.get(hook).is_none()))
        };
        let its = its.filter(|(_, policy, _)| is_missed(policy));
        its.map(|(_, _, until)| *until).max()
    }
}
