//! What the Lease of an eviction or scale-in says that waits. The webhook writes it, and the controller reads it.

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;

/// When a request began to wait: the earlier one of the times that the writer of the Lease and the API server recorded. So one wrong clock makes the wait
/// shorter, never longer. Without a time, it is over.
pub fn began(lease: &Lease) -> Timestamp {
    let acquired = lease.spec.as_ref().and_then(|spec| spec.acquire_time.as_ref()).map(|time| time.0);
    let created = lease.metadata.creation_timestamp.as_ref().map(|time| time.0);
    acquired.into_iter().chain(created).min().unwrap_or(Timestamp::UNIX_EPOCH)
}

/// What waits: namespace and name of a pod, or of a StatefulSet with the requested number of replicas behind it.
pub fn holder(lease: &Lease) -> Option<&str> {
    lease.spec.as_ref()?.holder_identity.as_deref()
}

/// A number in an annotation of a Lease.
pub fn number(lease: &Lease, annotation: &str) -> Option<i64> {
    lease.annotations().get(annotation)?.parse().ok()
}
