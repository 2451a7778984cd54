//! Keeps the pod templates of both sides of a migration, because the release has only one of them at a time. The old server has to run
//! once more after the upgrade, so its Secrets and ConfigMaps are copied, too.

use std::collections::BTreeMap;

use guardian_core::exchange::{self, Allowance, Server};
use guardian_core::kubernetes::{ClaimView, SetView, text};
use guardian_core::ledger::{Exchange, SideName};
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
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Templates {
    pub(crate) old: Vec<Value>,
    pub(crate) new: Vec<Value>,
}

impl Templates {
    /// The servers of a side. That of the primary is the first.
    pub(crate) fn servers<'t>(&'t self, exchange: &'t Exchange, side: SideName) -> Vec<Server<'t>> {
        let sets = if side == SideName::New { &self.new } else { &self.old };
        sets.iter().zip(&exchange.side(side).sets).map(|(set, layout)| Server::of(set, &layout.container)).collect()
    }

    /// The server of a side at this position, or else its first one.
    pub(crate) fn server<'t>(&'t self, exchange: &'t Exchange, side: SideName, index: usize) -> Result<Server<'t>, Failure> {
        let servers = self.servers(exchange, side);
        Ok(*servers.get(index).or(servers.first()).ok_or("the stored pod templates are incomplete")?)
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
        let Self { cluster, namespace, exchange, .. } = self;
        if !exchange.kind().changes_release() {
            let mut sets = Vec::new();
            for layout in &exchange.new.sets {
                sets.push(plain(&cluster.set(namespace, &layout.name).await?)?);
            }
            return Ok(Templates { old: sets.clone(), new: sets });
        }
        let (name, secret) = (self.object_name(), cluster.find::<Secret>(namespace, &self.object_name()).await?);
        let stored = secret.and_then(|secret| secret.data?.remove(KEY)).and_then(|text| serde_json::from_slice(&text.0).ok());
        Ok(stored.ok_or_else(|| format!("the Secret {name} with the pod templates of the migration is missing or damaged"))?)
    }

    /// What the pods may ask for that stand in for a stopped one. They get the PriorityClass that the database has among `sets`.
    pub(super) fn allowance<'a>(&'a self, stopped: Server<'a>, sets: &'a [Value]) -> Allowance<'a> {
        let sides = [self.exchange.target, self.exchange.target.other()];
        let live = sides.into_iter().find_map(|side| SetView::find(sets, self.exchange.side(side).primary()));
        Allowance { limits: &self.limits, stopped, priority_class: live.and_then(|set| set.pod().priority_class()) }
    }

    /// The objects that keep the templates. That of the old primary then refers to copies of its Secrets and ConfigMaps.
    pub(crate) async fn template_objects(&self, mut templates: Templates) -> Result<Vec<Value>, Failure> {
        let Self { cluster, namespace, exchange, .. } = self;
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
        let mut objects = Vec::new();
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
            objects.push(object);
        }
        let mut isolation = exchange::network_policy(&exchange.id, &self.object_name());
        json_patch::merge(&mut isolation, &json!({"metadata": {"labels": labels}}));
        objects.push(isolation);
        let data = json!({KEY: json!(templates).to_string()});
        objects.push(json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": self.object_name()}, "stringData": data}));
        Ok(objects)
    }

    /// Deletes a PVC, unless it may have the folder of another one.
    pub(super) async fn delete_claim(&self, name: &str) -> Result<(), Failure> {
        if ClaimView::find(&self.cluster.claims(&self.namespace).await?, name).is_some_and(ClaimView::is_unchecked) {
            return Ok(());
        }
        let metadata = json!({"namespace": self.namespace, "name": name});
        self.cluster.delete(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata})).await
    }

    /// Deletes what only the hidden servers have needed.
    pub(super) async fn remove_copies(&self) -> Result<(), Failure> {
        if !self.exchange.kind().changes_release() {
            return Ok(());
        }
        if let Some(claim) = &self.exchange.dump_claim {
            self.delete_claim(claim).await?;
        }
        tokio::try_join!(self.remove_all::<Secret>(), self.remove_all::<ConfigMap>(), self.remove_all::<NetworkPolicy>())
            .map(drop)
    }

    pub(crate) async fn remove_templates(&self) -> Result<(), Failure> {
        self.remove_copies().await?;
        if !self.exchange.kind().changes_release() {
            return Ok(());
        }
        for claim in self.exchange.never_used_claims(&self.cluster.sets(&self.namespace).await?) {
            if let Err(error) = self.delete_claim(claim).await {
                say!("Warning: the empty PVC {claim} is left: {error}");
            }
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
