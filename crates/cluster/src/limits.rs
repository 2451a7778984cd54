//! Reads the LimitRanges and ResourceQuotas of a namespace.

use guardian_admission::Limits;
use guardian_objects::Object;
use k8s_openapi::api::core::v1::{LimitRange, ResourceQuota};
use kube::api::ListParams;
use kube::{Api, Client};
use serde_json::json;

/// What the namespace demands of its pods.
pub async fn read(client: &Client, namespace: &str) -> kube::Result<Limits> {
    let ranges: Api<LimitRange> = Api::namespaced(client.clone(), namespace);
    let quotas: Api<ResourceQuota> = Api::namespaced(client.clone(), namespace);
    let all = ListParams::default();
    let (ranges, quotas) = tokio::try_join!(ranges.list(&all), quotas.list(&all))?;
    let all = ranges.iter().map(|range| json!(range)).chain(quotas.iter().map(|quota| json!(quota)));
    let objects: Vec<Object> = all.map(Object::from_json).collect();
    Ok(Limits::read(&objects))
}
