//! `guardian disable --eject`: removes what was written into the templates of a namespace that is being disabled.

use std::time::Duration;

use guardian_core::admission::{self, Patch};
use guardian_core::{guard_status, kubernetes};
use http::Request;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};
use kube::Api;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::confirm::confirm;
use crate::managers;
use crate::ops::cluster::{self, Cluster, dry};
use crate::ops::failure::Failure;

/// Each API server notices only after a moment that a namespace is disabled: usually milliseconds, sometimes seconds. Until then, the webhook
/// restores what is removed.
const PUT_BACK: Duration = Duration::from_secs(30);
/// Interval between attempts, because nothing reports when an API server has noticed.
const AGAIN: Duration = Duration::from_millis(300);
/// Maximum number of conflicts with another writer.
const ATTEMPTS: usize = 5;

/// The StatefulSets that contain something of the guardian, as they were when the user was asked.
pub(super) struct Ejection {
    namespace: String,
    sets: Vec<Value>,
}

impl Ejection {
    /// Finds the StatefulSets, and asks.
    pub(super) async fn confirmed(cluster: &Cluster, namespace: &str, yes: bool, dry_run: bool) -> Result<Self, Failure> {
        let mut sets = cluster.sets(namespace).await?;
        sets.retain(|set| !admission::eject(set).is_empty());
        let ejection = Self { namespace: namespace.to_owned(), sets };
        if !ejection.sets.is_empty() && !yes && !dry_run {
            ejection.ask(cluster)?;
        }
        Ok(ejection)
    }

    fn ask(&self, cluster: &Cluster) -> Result<(), Failure> {
        let sets: Vec<String> = self.sets.iter().map(told).collect();
        let what =
            format!("These pods in namespace {} are restarted, each StatefulSet by its own update strategy.", self.namespace);
        confirm(cluster, "--eject restarts pods", &sets, &what)
    }

    /// Removes it from each StatefulSet. The namespace is already disabled.
    pub(super) async fn carry_out(&self, cluster: &Cluster, dry_run: bool) -> Result<(), Failure> {
        let mut left = Vec::new();
        if !dry_run && !self.sets.is_empty() {
            let how = format!("`kubectl -n {} delete pod POD` does", self.namespace);
            say!("Kubernetes does not replace a pod that cannot start, unless podManagementPolicy is Parallel: {how}");
        }
        for set in &self.sets {
            // The others are not left with a part that no guardian serves any more.
            if !dry_run && let Err(error) = self.strip(cluster, set.clone()).await {
                say!("guardian: StatefulSet {}: {error}", kubernetes::name(set));
                left.push(kubernetes::name(set));
                continue;
            }
            anstream::println!("{}{}", told(set), dry(dry_run));
        }
        if self.sets.is_empty() {
            anstream::println!("no StatefulSet in {} contains anything from the guardian", self.namespace);
        }
        if left.is_empty() { Ok(()) } else { Err(format!("these keep the guardian's part: {}", left.join(", ")).into()) }
    }

    async fn strip(&self, cluster: &Cluster, mut set: Value) -> Result<(), Failure> {
        let name = kubernetes::name(&set).to_owned();
        let end = Instant::now() + PUT_BACK;
        let mut managers = metadata(&set).managed_fields;
        let mut lost = 0;
        loop {
            let patch = admission::eject(&set);
            if patch.is_empty() {
                return Ok(());
            }
            match self.patch(cluster, &set, &patch).await {
                Ok(now) if admission::eject(&now).is_empty() => return self.give_back(cluster, &now, managers).await,
                Ok(_) if Instant::now() >= end => {
                    let why = "the webhook keeps restoring what is removed. Check that the namespace is disabled, and try again";
                    return Err(format!("StatefulSet {name}: {why}").into());
                }
                Ok(now) => {
                    set = now;
                    sleep(AGAIN).await;
                }
                // 422: the `test` failed, because the StatefulSet has changed in the meantime.
                Err(error) if matches!(error.code(), Some(409 | 422)) && lost < ATTEMPTS => {
                    lost += 1;
                    set = cluster.set(&self.namespace, &name).await?;
                    managers = metadata(&set).managed_fields;
                }
                Err(error) if matches!(error.code(), Some(409)) => {
                    let why = format!("was changed by another writer {ATTEMPTS} times in a row: try again");
                    return Err(format!("StatefulSet {name} {why}").into());
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// The user's values are in place again, so their managers are those from before.
    async fn give_back(&self, cluster: &Cluster, set: &Value, managers: Option<Vec<ManagedFieldsEntry>>) -> Result<(), Failure> {
        let sets: Api<StatefulSet> = cluster.api(&self.namespace);
        let stored = metadata(set);
        let restored = managers::restore(&sets, &stored, managers.unwrap_or_default());
        cluster::call(format!("give the fields of the StatefulSet {} back", kubernetes::name(set)), restored).await
    }

    /// Applies the patch to the version that was read, because positions in lists are valid only there.
    async fn patch(&self, cluster: &Cluster, set: &Value, patch: &Patch) -> Result<Value, Failure> {
        let name = kubernetes::name(set);
        let mut operations = vec![json!({
            "op": "test", "path": "/metadata/resourceVersion", "value": set.pointer("/metadata/resourceVersion"),
        })];
        operations.extend(serde_json::from_str::<Vec<Value>>(patch.json()).unwrap_or_default());
        let path = format!("/apis/apps/v1/namespaces/{}/statefulsets/{name}?fieldManager=guardian", self.namespace);
        let request = Request::patch(path).header("content-type", "application/json-patch+json");
        let request = request.body(Value::from(operations).to_string().into_bytes());
        let changed = async { cluster.client.request(request.map_err(kube::Error::HttpError)?).await };
        cluster::call(format!("change the StatefulSet {name}"), changed).await
    }
}

fn metadata(set: &Value) -> ObjectMeta {
    set.get("metadata").and_then(|metadata| ObjectMeta::deserialize(metadata).ok()).unwrap_or_default()
}

/// What happens to a StatefulSet, in one line.
fn told(set: &Value) -> String {
    let replicas = kubernetes::StatefulSet::of(set).replicas();
    let policy = guard_status::record(set).map_or_else(String::new, |record| format!(" (from policy {})", record.policy));
    format!(
        "StatefulSet {}: the guardian's part{policy} is removed; {} restarted",
        kubernetes::name(set),
        if replicas == 1 { "1 pod is".to_owned() } else { format!("{replicas} pods are") }
    )
}
