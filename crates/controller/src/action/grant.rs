//! The ConfigMap that says which StatefulSet of a group has the turn.

use guardian_cluster::{ApiError, call, if_unchanged};
use guardian_lifecycle::{Grant, GrantChange, Observed};
use guardian_objects::{entries, metadata};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};

const HOLDER: &str = "holder";
const TICKET: &str = "ticket";

fn name(group: &str) -> String {
    format!("guardian-turn-{group}")
}

/// Reads it. One that has lost its keys has no holder, and so is deleted as abandoned.
pub(crate) async fn read(client: &Client, namespace: &str, group: &str) -> Result<Option<Grant>, ApiError> {
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let found = call("read who has the turn in the group", maps.get_opt(&name(group))).await?;
    Ok(found.map(|map| {
        let value = |key| map.data.as_ref().and_then(|data| data.get(key)).cloned().unwrap_or_default();
        let created = map.creation_timestamp().map(|time| time.0).unwrap_or_default();
        Grant {
            uid: map.uid().unwrap_or_default(),
            created,
            holder: value(HOLDER),
            ticket: value(TICKET).parse().unwrap_or_default(),
        }
    }))
}

/// Creates or deletes it. Kubernetes also deletes it together with its holder.
pub(super) async fn change(client: &Client, observed: &Observed, change: &GrantChange) -> Result<(), ApiError> {
    let (maps, set): (Api<ConfigMap>, _) = (Api::namespaced(client.clone(), &observed.namespace), &observed.set);
    let changed = match change {
        GrantChange::Take { group, ticket } => {
            let (api_version, kind) = ("apps/v1".to_owned(), "StatefulSet".to_owned());
            let owner =
                OwnerReference { api_version, kind, name: set.name.clone(), uid: set.uid.clone(), ..OwnerReference::default() };
            let metadata = ObjectMeta { owner_references: Some(vec![owner]), ..metadata(None, &name(group)) };
            let data = entries([(HOLDER, &set.name), (TICKET, &ticket.to_string())]);
            let map = ConfigMap { metadata, data: Some(data), ..ConfigMap::default() };
            call("take the turn in the group", maps.create(&PostParams::default(), &map)).await.map(drop)
        }
        GrantChange::Free { group, uid } => {
            call("give back the turn in the group", maps.delete(&name(group), &if_unchanged(Some(uid.clone()), None)))
                .await
                .map(drop)
        }
    };
    // Another StatefulSet or another controller was faster.
    changed.or_else(|error| if matches!(error.code(), Some(404 | 409)) { Ok(()) } else { Err(error) })
}
