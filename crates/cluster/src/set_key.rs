//! Which StatefulSet is meant.

use kube::api::ObjectMeta;
use kube::runtime::reflector::{Lookup, ObjectRef};

/// Namespace and name of a StatefulSet: the key of the queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "the fields mirror those of Kubernetes")]
pub struct SetKey {
    pub namespace: String,
    pub name: String,
}

impl SetKey {
    /// The key of a StatefulSet, if its metadata has both parts.
    pub fn of(metadata: &ObjectMeta) -> Option<Self> {
        Some(Self { namespace: metadata.namespace.clone()?, name: metadata.name.clone()? })
    }

    /// Another StatefulSet in its namespace.
    pub fn named(&self, name: &str) -> Self {
        Self { namespace: self.namespace.clone(), name: name.to_owned() }
    }

    /// An object of this name in the namespace of the StatefulSet.
    pub fn beside<K: Lookup<DynamicType = ()>>(&self, name: &str) -> ObjectRef<K> {
        ObjectRef::new(name).within(&self.namespace)
    }
}
