//! Keeps the pod templates of both sides of a migration, because the release has only one of them at a time. The old server has to run
//! once more after the upgrade, so its Secrets and ConfigMaps are copied, too.

use std::collections::BTreeMap;

use guardian_core::exchange;
use guardian_core::kubernetes::{self, text};
use guardian_core::ledger::{Exchange, Toward};
use guardian_core::pod_template::rename_references;
use guardian_core::{guard_status, names};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{DeleteParams, ListParams};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Driver;
use crate::ops::cluster::{Namespaced, call};
use crate::ops::failure::Failure;

/// The key of the Secret that has the templates. Their variables may have passwords.
const KEY: &str = "templates";

/// The StatefulSets of both sides without the guardian's additions, in the order of the exchange.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Templates {
    pub(crate) old: Vec<Value>,
    pub(crate) new: Vec<Value>,
}

impl Templates {
    /// The StatefulSet of a side at this position, or else its first one, with the name of its server's container.
    pub(crate) fn of<'t>(&'t self, exchange: &'t Exchange, side: Toward, at: usize) -> Result<(&'t Value, &'t str), Failure> {
        let mut all = if side == Toward::New { &self.new } else { &self.old }.iter().zip(&exchange.side(side).sets);
        let (set, part) = all.clone().nth(at).or_else(|| all.next()).ok_or("the templates of the exchange are incomplete")?;
        Ok((set, &part.container))
    }
}

/// A stored StatefulSet as its owner has written it.
pub(crate) fn plain(set: &Value) -> Result<Value, Failure> {
    let mut set = guard_status::ejected(set)?;
    let last_applied = json!({"kubectl.kubernetes.io/last-applied-configuration": null});
    json_patch::merge(&mut set, &json!({"status": null, "metadata": {"managedFields": null, "annotations": last_applied}}));
    Ok(set)
}

impl Driver {
    /// A restore has the same templates on both sides, and stores none.
    pub(crate) async fn templates(&self) -> Result<Templates, Failure> {
        let Self { cluster, namespace, exchange } = self;
        if exchange.replay.is_some() {
            let mut sets = Vec::new();
            for part in &exchange.new.sets {
                sets.push(plain(&cluster.set(namespace, &part.name).await?)?);
            }
            return Ok(Templates { old: sets.clone(), new: sets });
        }
        let (name, secret) = (self.object_name(), cluster.find::<Secret>(namespace, &self.object_name()).await?);
        let stored = secret.and_then(|secret| secret.data?.remove(KEY)).and_then(|text| serde_json::from_slice(&text.0).ok());
        Ok(stored.ok_or_else(|| format!("the Secret {name} with the pod templates of the migration is missing or damaged"))?)
    }

    /// Stores the templates. That of the old primary then refers to copies of its Secrets and ConfigMaps.
    pub(crate) async fn store_templates(&self, mut templates: Templates) -> Result<(), Failure> {
        let Self { cluster, namespace, exchange } = self;
        let mut copies = BTreeMap::new();
        let mut rename = |kind: &'static str, name: &mut String| {
            let next = format!("{}-{}", self.object_name(), copies.len());
            *name = copies.entry((kind, name.clone())).or_insert(next).clone();
        };
        templates
            .old
            .iter_mut()
            .take(1)
            .filter_map(|set| set.pointer_mut("/spec/template/spec"))
            .for_each(|pod| rename_references(pod, &mut rename));
        let labels = json!({(names::EXCHANGE): exchange.id});
        for ((kind, name), copy) in copies {
            let found = match kind {
                "Secret" => cluster.find::<Secret>(namespace, &name).await?.map(|secret| json!(secret)),
                _ => cluster.find::<ConfigMap>(namespace, &name).await?.map(|map| json!(map)),
            };
            // An optional one stays missing.
            let Some(mut object) = found else { continue };
            let of_pulls = Some(text(&object, "/type").to_owned()).filter(|kind| kind.contains("docker"));
            json_patch::merge(&mut object, &json!({"metadata": null, "type": of_pulls}));
            json_patch::merge(&mut object, &json!({"metadata": {"name": copy, "labels": labels}}));
            cluster.create(namespace, &object).await?;
        }
        let mut isolation = exchange::network_policy(&exchange.id, &self.object_name());
        json_patch::merge(&mut isolation, &json!({"metadata": {"labels": labels}}));
        cluster.create(namespace, &isolation).await?;
        let data = json!({KEY: json!(templates).to_string()});
        cluster
            .create(
                namespace,
                &json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": self.object_name()}, "stringData": data}),
            )
            .await
    }

    /// Deletes what only the hidden servers have needed.
    pub(super) async fn remove_copies(&self) -> Result<(), Failure> {
        if self.exchange.replay.is_some() {
            return Ok(());
        }
        tokio::try_join!(self.remove_all::<Secret>(), self.remove_all::<ConfigMap>(), self.remove_all::<NetworkPolicy>())
            .map(drop)
    }

    pub(crate) async fn remove_templates(&self) -> Result<(), Failure> {
        self.remove_copies().await?;
        if self.exchange.replay.is_some() {
            return Ok(());
        }
        let metadata = json!({"namespace": self.namespace, "name": self.object_name()});
        self.cluster.delete(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata})).await
    }

    async fn remove_all<K: Namespaced>(&self) -> Result<(), Failure> {
        let (api, ours) = (
            self.cluster.api::<K>(&self.namespace),
            ListParams::default().labels(&format!("{}={}", names::EXCHANGE, self.exchange.id)),
        );
        call(format!("delete the {} of the migration", K::plural(&())), api.delete_collection(&DeleteParams::default(), &ours))
            .await
            .map(drop)
    }
}

/// The StatefulSet with this name among others.
pub(crate) fn named<'s>(sets: &'s [Value], name: &str) -> Option<&'s Value> {
    sets.iter().find(|set| kubernetes::name(set) == name)
}
