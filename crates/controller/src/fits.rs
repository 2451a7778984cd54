//! Remembers whether a policy can guard a StatefulSet in place. The test needs the whole object, so it is repeated only after a change.

use std::collections::BTreeMap;

use guardian_cluster::mutex::Mutex;
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_policy::Policy;

#[derive(Default)]
pub(super) struct Fits(Mutex<BTreeMap<SetKey, (Tested, bool)>>);

/// What the result of the test depends on.
#[derive(PartialEq, Eq)]
struct Tested {
    uid: Option<String>,
    generation: Option<i64>,
    policy_digest: String,
}

impl Tested {
    fn new(set: &StatefulSet, policy: &Policy) -> Self {
        Self { uid: set.metadata.uid.clone(), generation: set.metadata.generation, policy_digest: policy.digest.clone() }
    }
}

impl Fits {
    /// Returns the last result, unless the StatefulSet or the policy has changed since.
    pub(super) fn known(&self, key: &SetKey, set: &StatefulSet, policy: &Policy) -> Option<bool> {
        self.0.lock().get(key).filter(|(tested, _)| *tested == Tested::new(set, policy)).map(|(_, fits)| *fits)
    }

    pub(super) fn remember(&self, key: &SetKey, set: &StatefulSet, policy: &Policy, fits: bool) {
        self.0.lock().insert(key.clone(), (Tested::new(set, policy), fits));
    }

    pub(super) fn forget(&self, key: &SetKey) {
        self.0.lock().remove(key);
    }
}
