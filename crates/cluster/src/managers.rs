//! The managers of a user's object (`metadata.managedFields`). A program that changes a field manages it from then on, and then a server-side apply in which
//! the user changes it is refused. So after a change of the guardian, its fields are given back.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};
use kube::Api;
use kube::api::{Patch, PatchParams};
use serde::de::DeserializeOwned;
use serde_json::json;

/// The manager under which the guardian's requests are recorded: its user agent, up to the slash.
const GUARDIAN: &str = "guardian";
/// Maximum number of attempts, if others write the object meanwhile.
const ATTEMPTS: usize = 5;

/// All managers but the guardian.
pub fn others(metadata: &ObjectMeta) -> Vec<ManagedFieldsEntry> {
    metadata.managed_fields.iter().flatten().filter(|entry| !is_guardian(entry)).cloned().collect()
}

/// Whether the guardian manages the field at this path, such as `spec` and `selector`.
pub fn is_ours(metadata: &ObjectMeta, path: &[&str]) -> bool {
    ours(metadata, path).next().is_some()
}

/// The entries by which it does.
pub fn ours<'m>(metadata: &'m ObjectMeta, path: &'m [&str]) -> impl Iterator<Item = &'m ManagedFieldsEntry> {
    let manages = |entry: &&ManagedFieldsEntry| {
        let fields = entry.fields_v1.as_ref().map(|fields| &fields.0);
        fields.is_some_and(|fields| path.iter().try_fold(fields, |at, key| at.get(format!("f:{key}"))).is_some())
    };
    metadata.managed_fields.iter().flatten().filter(|entry| is_guardian(entry)).filter(manages)
}

fn is_guardian(entry: &ManagedFieldsEntry) -> bool {
    entry.manager.as_deref() == Some(GUARDIAN)
}

/// Sets the managers of an object that the guardian has just changed. If another program has changed it since, only the guardian's fields are given up.
pub async fn restore<K>(api: &Api<K>, changed: &ObjectMeta, before: Vec<ManagedFieldsEntry>) -> kube::Result<()>
where
    K: Clone + DeserializeOwned + std::fmt::Debug,
{
    if changed.managed_fields.iter().flatten().eq(&before) {
        return Ok(());
    }
    let (mut now, name) = (changed.clone(), changed.name.clone().unwrap_or_default());
    let mut attempts = 1;
    loop {
        let is_status = |entry: &&ManagedFieldsEntry| entry.subresource.as_deref() == Some("status");
        let is_same =
            now.resource_version == changed.resource_version || now.generation.is_some() && now.generation == changed.generation;
        let before = if is_same { before.clone() } else { others(&now) };
        // Controllers go on writing the status.
        let mut managers: Vec<_> = before.into_iter().filter(|entry| !is_status(&entry)).collect();
        managers.extend(now.managed_fields.iter().flatten().filter(is_status).cloned());
        let patch = Patch::Merge(json!({"metadata": {"resourceVersion": now.resource_version, "managedFields": managers}}));
        match api.patch_metadata(&name, &PatchParams::default(), &patch).await {
            Err(kube::Error::Api(status)) if status.code == 409 && attempts < ATTEMPTS => {
                now = api.get_metadata(&name).await?.metadata;
                attempts += 1;
            }
            other => return other.map(drop),
        }
    }
}
