//! Removes what the webhook has written into a StatefulSet, after its namespace was disabled.

use std::time::Duration;

use guardian_core::admission::{self, Patch};
use guardian_core::kubernetes;
use http::Request;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};

use crate::managers;
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;
use crate::ops::wait::{Found, Wait};

/// Each API server notices only after a moment that a namespace is disabled: usually milliseconds, sometimes seconds. Until then, the webhook
/// restores what is removed.
const NOTICED: Wait = Wait::within(Duration::from_secs(30)).every(Duration::from_millis(300));
/// Maximum number of conflicts with another writer.
const ATTEMPTS: usize = 5;

/// The StatefulSets of a namespace that contain something of the guardian.
pub(crate) async fn guarded_sets(cluster: &Cluster, namespace: &str) -> Result<Vec<Value>, Failure> {
    let mut sets = cluster.sets(namespace).await?;
    sets.retain(|set| !admission::eject(set).is_empty());
    Ok(sets)
}

pub(crate) async fn eject(cluster: &Cluster, namespace: &str, mut set: Value) -> Result<(), Failure> {
    let (name, mut before, mut conflicts) = (kubernetes::name(&set).to_owned(), metadata(&set), 0);
    // The result is whether this process has changed the StatefulSet.
    let attempt = async || {
        let patch = admission::eject(&set);
        if patch.is_empty() {
            return Ok(Found::Done(false));
        }
        match apply(cluster, namespace, &set, &patch).await {
            Ok(changed) => set = changed,
            // 422 means that the `test` has failed, because the StatefulSet has changed in the meantime.
            Err(error) if matches!(error.code(), Some(409 | 422)) && conflicts < ATTEMPTS => {
                conflicts += 1;
                set = cluster.set(namespace, &name).await?;
                before = metadata(&set);
                return Ok(Found::Pending(error.to_string()));
            }
            Err(error) if error.code() == Some(409) => {
                return Err(
                    format!("StatefulSet {name} was changed by another writer {ATTEMPTS} times in a row: try again").into()
                );
            }
            Err(error) => return Err(error),
        }
        let restored = "the webhook keeps restoring what is removed. Check that the namespace is disabled, and try again";
        Ok(if admission::eject(&set).is_empty() { Found::Done(true) } else { Found::Pending(restored.to_owned()) })
    };
    if !NOTICED.poll(|_| (), attempt).await?.or_fail(|why| why)? {
        return Ok(());
    }
    // The user's values are in place again, so their managers are those from before.
    let (sets, stored) = (cluster.api::<StatefulSet>(namespace), metadata(&set));
    let restored = managers::restore(&sets, &stored, before.managed_fields.unwrap_or_default());
    call(format!("give the fields of the StatefulSet {name} back"), restored).await
}

/// Applies the patch to the version that was read, because positions in lists are valid only there.
async fn apply(cluster: &Cluster, namespace: &str, set: &Value, patch: &Patch) -> Result<Value, Failure> {
    let (name, version) = (kubernetes::name(set), set.pointer("/metadata/resourceVersion"));
    let mut operations = vec![json!({"op": "test", "path": "/metadata/resourceVersion", "value": version})];
    operations.extend(serde_json::from_str::<Vec<Value>>(patch.json())?);
    let path = format!("/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}?fieldManager=guardian");
    let request = Request::patch(path).header("content-type", "application/json-patch+json");
    let request = request.body(Value::from(operations).to_string().into_bytes());
    let changed = async { cluster.client.request(request.map_err(kube::Error::HttpError)?).await };
    call(format!("change the StatefulSet {name}"), changed).await
}

fn metadata(set: &Value) -> ObjectMeta {
    kubernetes::read(set, "/metadata").unwrap_or_default()
}
