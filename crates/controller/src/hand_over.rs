//! The evictions and scale-ins that the webhook keeps waiting, according to their Leases: one per pod or StatefulSet, in the guardian's own namespace.

use guardian_cluster::lease::{began, holder, number};
use guardian_cluster::set_key::SetKey;
use guardian_lifecycle::{HandOver, ScaleIn};
use guardian_objects::names;
use k8s_openapi::api::coordination::v1::Lease;

/// The StatefulSet that waits, or whose pod does.
pub(super) fn set(lease: &Lease) -> Option<SetKey> {
    let (namespace, pod) = holder(lease)?.split_once('/')?;
    let (set, ordinal) = pod.rsplit_once('-')?;
    ordinal.parse::<u32>().ok()?;
    Some(SetKey { namespace: namespace.to_owned(), name: set.to_owned() })
}

/// The request to scale in the StatefulSet with this UID and `metadata.generation`, as the core sees it.
pub(super) fn scale_in(lease: &Lease, set_uid: &str, generation: Option<i64>) -> Option<ScaleIn> {
    let name = lease.metadata.name.clone().filter(|name| name.strip_prefix(names::SCALE_IN_PREFIX) == Some(set_uid))?;
    Some(ScaleIn {
        replicas: holder(lease)?.rsplit_once('-')?.1.parse().ok()?,
        from: number(lease, names::REPLICAS).and_then(|from| from.try_into().ok()),
        uid: lease.metadata.uid.clone()?,
        version: lease.metadata.resource_version.clone()?,
        refused: number(lease, names::GENERATION).is_some_and(|before| generation.is_some_and(|now| now <= before)),
        began: began(lease),
        lease: name,
    })
}

/// The eviction, as the core sees it.
pub(super) fn eviction(lease: &Lease) -> Option<HandOver> {
    let name = lease.metadata.name.clone()?;
    Some(HandOver {
        pod: holder(lease)?.split_once('/')?.1.to_owned(),
        pod_uid: name.strip_prefix(names::HAND_OVER_PREFIX)?.to_owned(),
        uid: lease.metadata.uid.clone()?,
        version: lease.metadata.resource_version.clone()?,
        began: began(lease),
        lease: name,
    })
}
