//! `guardian update abort`: takes an update back, to the template that the pods had before it.

use std::collections::BTreeSet;

use guardian_core::kubernetes::text;
use guardian_core::ledger::{Ledger, Verdict};
use guardian_core::reason;
use k8s_openapi::api::apps::v1::{ControllerRevision, StatefulSet};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::Args;
use crate::cluster::revision::{REVISION, template};
use crate::managers;
use crate::ops::cluster::{Cluster, call, dry};
use crate::ops::failure::Failure;
use crate::ops::ledger::{change, decision};

impl Args {
    pub(super) async fn abort(&self, cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
        let name = &self.set;
        let set = cluster.set(namespace, name).await?;
        let uid = text(&set, "/metadata/uid");
        let Some((revision, template)) = earlier(cluster, namespace, &set).await? else {
            return Err(
                format!("all pods of StatefulSet {name} have its present template: there is no update to take back").into()
            );
        };
        let user = cluster.whoami().await;
        let told = format!("is taken back to revision {revision}");
        // The way back waits neither for a window nor for approval. What has paused the update still counts until the template has changed.
        let allow = |ledger: &mut Ledger| {
            ledger.state.update.get_or_insert_default().approved = Some(revision.clone());
            ledger.record(&decision("update", &reason::Stop::Update, Verdict::Noted, format!("{user}: the update {told}")));
            Ok(())
        };
        change(cluster, (namespace, name, uid), self.dry_run, allow).await?;
        let sets: Api<StatefulSet> = cluster.api(namespace);
        let operations = json!([
            {"op": "test", "path": "/metadata/generation", "value": set.pointer("/metadata/generation")},
            {"op": "replace", "path": "/spec/template", "value": template},
        ]);
        let patch = Patch::<()>::Json(serde_json::from_value(operations).unwrap_or_default());
        let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
        let changed =
            call(format!("change the template of StatefulSet {name} in {namespace}"), sets.patch(name, &params, &patch)).await?;
        // Otherwise the author's next server-side apply, with a correction, would be refused.
        let before = set.get("metadata").and_then(|metadata| ObjectMeta::deserialize(metadata).ok()).unwrap_or_default();
        let restored = managers::restore(&sets, &changed.metadata, before.managed_fields.unwrap_or_default());
        if !self.dry_run
            && let Err(error) = call(format!("give the fields of StatefulSet {name} back"), restored).await
        {
            say!("guardian: {error}");
        }
        let resume = |ledger: &mut Ledger| {
            ledger.state.resume_update();
            Ok(())
        };
        change(cluster, (namespace, name, uid), self.dry_run, resume).await?;
        anstream::println!("the update of StatefulSet {name} {told}{}", dry(self.dry_run));
        Ok(())
    }
}

/// The oldest revision that pods still have, with its template. `None` if all have the present one.
async fn earlier(cluster: &Cluster, namespace: &str, set: &Value) -> Result<Option<(String, Value)>, Failure> {
    let (uid, latest) = (text(set, "/metadata/uid"), text(set, "/status/updateRevision"));
    let pods = cluster.pods(namespace).await?;
    let own = pods.iter().filter(|pod| pod.owner_references().iter().any(|owner| owner.uid == uid));
    let names: BTreeSet<&String> = own.filter_map(|pod| pod.labels().get(REVISION)).filter(|name| *name != latest).collect();
    let mut found: Vec<ControllerRevision> = Vec::new();
    for name in names {
        found.extend(cluster.find(namespace, name).await?);
    }
    let oldest = found.into_iter().min_by_key(|revision| revision.revision);
    Ok(oldest.and_then(|revision| Some((revision.name_any(), template(revision.data?.0)?))))
}
