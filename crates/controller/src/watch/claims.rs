//! The StatefulSets and PVCs of a namespace, as they matter for the successor of a StatefulSet.

use std::sync::Arc;

use guardian_admission::succession::{Claim, Surroundings};
use guardian_cluster::observed::StatefulSet;
use guardian_cluster::set_key::SetKey;
use guardian_objects::names;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::Cluster;

impl Cluster {
    /// Whether the namespace of a StatefulSet is enabled, and neither is on hold.
    pub(crate) fn is_looked_after(&self, set: &StatefulSet) -> bool {
        let namespace = set.metadata.namespace.as_deref().and_then(|namespace| self.enabled(namespace));
        namespace.is_some_and(|namespace| namespace.hold().is_none()) && !set.annotations().contains_key(names::HOLD)
    }

    /// A PVC beside a StatefulSet, unless it is being deleted.
    pub(crate) fn claim(&self, set: &SetKey, name: &str) -> Option<Claim> {
        self.claims.get(&set.beside(name))?.lasting()
    }

    /// The surroundings of a StatefulSet, without the ledgers.
    pub(crate) fn namespace_of(&self, set: &SetKey) -> Surroundings {
        let is_here =
            |object: &ObjectMeta| object.namespace.as_ref() == Some(&set.namespace) && object.deletion_timestamp.is_none();
        let (sets, claims) = (self.sets.state(), self.claims.state());
        let claims = claims.iter().filter(|claim| is_here(&claim.metadata));
        Surroundings {
            sets: sets.iter().filter(|other| is_here(&other.metadata)).map(|other| Arc::clone(other.identity())).collect(),
            claims: claims.filter_map(|claim| Some((claim.name_any(), claim.lasting()?))).collect(),
            ..Surroundings::default()
        }
    }
}
