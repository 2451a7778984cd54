//! Which StatefulSet is meant.

use kube::api::ObjectMeta;
use kube::runtime::reflector::{Lookup, ObjectRef};

/// Namespace and name of a StatefulSet: the key of the queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct SetKey {
    pub(super) namespace: String,
    pub(super) name: String,
}

impl SetKey {
    pub(super) fn of(metadata: &ObjectMeta) -> Option<Self> {
        Some(Self { namespace: metadata.namespace.clone()?, name: metadata.name.clone()? })
    }

    /// Another StatefulSet in its namespace.
    pub(super) fn named(&self, name: &str) -> Self {
        Self { namespace: self.namespace.clone(), name: name.to_owned() }
    }

    /// An object of this name in the namespace of the StatefulSet.
    pub(super) fn beside<K: Lookup<DynamicType = ()>>(&self, name: &str) -> ObjectRef<K> {
        ObjectRef::new(name).within(&self.namespace)
    }
}
