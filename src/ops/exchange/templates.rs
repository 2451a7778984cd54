//! Keeps the pod templates of both sides of a migration, because the release has only one of them at a time. The old server has to run
//! once more after the upgrade, so its Secrets and ConfigMaps are copied, too.

use std::collections::BTreeMap;

use guardian_admission::guard_status;
use guardian_backup::exchange::{self, Allowance, Server};
use guardian_ledger::{Exchange, SideName};
use guardian_objects::pod_template::rename_references;
use guardian_objects::{Claim, ConfigMap, Object, Secret, StatefulSet, named, names};
use k8s_openapi::api::core::v1;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::api::{DeleteParams, ListParams};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Driver;
use crate::plumbing::cluster::{Namespaced, call};
use crate::plumbing::failure::Failure;

/// The key of the Secret that has the templates. Their variables may have passwords.
const KEY: &str = "templates";

/// The StatefulSets of both sides without the guardian's additions, in the order of the exchange.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Templates {
    pub(crate) old: Vec<StatefulSet>,
    pub(crate) new: Vec<StatefulSet>,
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
pub(crate) fn plain(set: &StatefulSet) -> Result<StatefulSet, Failure> {
    let mut set = guard_status::ejected(set)?;
    let last_applied = json!({"kubectl.kubernetes.io/last-applied-configuration": null});
    set.merge(&json!({"status": null, "metadata": {"managedFields": null, "annotations": last_applied}}));
    Ok(set)
}

/// The kubelet pulls images only with a Secret of the right type. No other copy needs its type.
fn opaque_unless_for_pulls(mut secret: Secret) -> Secret {
    if !secret.secret_type().contains("docker") {
        secret.secret_type_mut().remove();
    }
    secret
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
        let name = self.object_name();
        let secret = cluster.find::<v1::Secret>(namespace, &name).await?;
        let stored = secret.and_then(|secret| secret.data?.remove(KEY)).and_then(|text| serde_json::from_slice(&text.0).ok());
        Ok(stored.ok_or_else(|| format!("the Secret {name} with the pod templates of the migration is missing or damaged"))?)
    }

    /// What the pods may ask for that stand in for a stopped one. They get the PriorityClass that the database has among `sets`.
    pub(super) fn allowance<'a>(&'a self, stopped: Server<'a>, sets: &'a [StatefulSet]) -> Allowance<'a> {
        let sides = [self.exchange.target, self.exchange.target.other()];
        let live = sides.into_iter().find_map(|side| named(sets, self.exchange.side(side).primary()));
        Allowance { limits: &self.limits, stopped, priority_class: live.and_then(|set| set.pod_spec().priority_class()) }
    }

    /// The objects that keep the templates. That of the old primary then refers to copies of its Secrets and ConfigMaps.
    pub(crate) async fn template_objects(&self, mut templates: Templates) -> Result<Vec<Object>, Failure> {
        let Self { cluster, namespace, exchange, .. } = self;
        let mut copies = BTreeMap::new();
        let mut rename = |kind: &'static str, name: &mut String| {
            let next = format!("{}-{}", self.object_name(), copies.len());
            *name = copies.entry((kind, name.clone())).or_insert(next).clone();
        };
        if let Some(pod) = templates.old.first_mut().and_then(|set| set.pod_spec_mut().get()) {
            rename_references(pod, &mut rename);
        }
        let mut objects: Vec<Object> = Vec::new();
        let labels = json!({(names::EXCHANGE): exchange.id});
        for ((kind, name), copy) in copies {
            let found = match kind {
                "Secret" => cluster.read(namespace, &name).await?.map(opaque_unless_for_pulls).map(Object::from),
                _ => cluster.read::<ConfigMap>(namespace, &name).await?.map(Object::from),
            };
            // An optional one stays missing.
            let Some(mut object) = found else { continue };
            object.metadata_mut().set(json!({"name": copy, "labels": labels}));
            objects.push(object);
        }
        let mut isolation = exchange::network_policy(&exchange.id, &self.object_name());
        isolation.labels_mut().set(labels);
        objects.push(isolation.into());
        let data = json!({KEY: json!(templates).to_string()});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": self.object_name()}, "stringData": data});
        objects.push(Object::from_json(secret));
        Ok(objects)
    }

    /// Deletes a PVC, unless it may have the folder of another one.
    pub(super) async fn delete_claim(&self, name: &str) -> Result<(), Failure> {
        if named(&self.cluster.claims(&self.namespace).await?, name).is_some_and(Claim::is_unchecked) {
            return Ok(());
        }
        let metadata = json!({"namespace": self.namespace, "name": name});
        let object = Object::from_json(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}));
        self.cluster.delete(&object).await
    }

    /// Deletes what only the hidden servers have needed.
    pub(super) async fn remove_copies(&self) -> Result<(), Failure> {
        if !self.exchange.kind().changes_release() {
            return Ok(());
        }
        if let Some(claim) = &self.exchange.dump_claim {
            self.delete_claim(claim).await?;
        }
        tokio::try_join!(self.remove_all::<v1::Secret>(), self.remove_all::<v1::ConfigMap>(), self.remove_all::<NetworkPolicy>())
            .map(drop)
    }

    pub(crate) async fn remove_templates(&self) -> Result<(), Failure> {
        self.remove_copies().await?;
        if !self.exchange.kind().changes_release() {
            return Ok(());
        }
        for claim in exchange::never_used_claims(&self.exchange, &self.cluster.sets(&self.namespace).await?) {
            if let Err(error) = self.delete_claim(claim).await {
                say!("Warning: the empty PVC {claim} is left: {error}");
            }
        }
        let metadata = json!({"namespace": self.namespace, "name": self.object_name()});
        let object = Object::from_json(json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata}));
        self.cluster.delete(&object).await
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
