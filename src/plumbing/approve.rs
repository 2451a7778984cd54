//! Approves policies that were stored before their namespace was enabled.
//!
//! Nothing is decided here. The caller sets an annotation, and the webhook checks whether the caller may approve the policy. So no
//! permission in the guardian's own namespace is needed, and the audit trail names the caller.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_objects::entries;
use guardian_objects::names::{self, POLICY_WEBHOOK};
use guardian_policy::{Approvals, Policy};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use serde_json::json;
use tokio::time::Instant;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::wait::{Found, Wait};

/// The label of a namespace takes about a second to take effect in the API server.
const LABEL: Wait = Wait::within(Duration::from_secs(10)).every(Duration::from_millis(200));
/// After this time, a message says what the command is waiting for.
const PATIENCE: Duration = Duration::from_secs(1);

/// A policy as it is stored.
pub(crate) struct Stored {
    pub(crate) name: String,
    pub(crate) digest: String,
    pub(crate) policy: Result<Policy, String>,
    /// Whether it is unapproved, as far as the caller may know.
    pub(crate) waits: bool,
    resource_version: Option<String>,
}

impl Stored {
    pub(crate) fn new(name: &str, data: &BTreeMap<String, String>, namespace: &str, approvals: Option<&Approvals>) -> Self {
        let (digest, policy) =
            (guardian_policy::digest(data), guardian_policy::parse(name, data).map_err(|invalid| invalid.to_string()));
        let waits = approvals.is_none_or(|approvals| !approvals.contains(namespace, &digest));
        Self { name: name.to_owned(), digest, policy, waits, resource_version: None }
    }
}

/// A policy, and whether it was approved.
pub(crate) type Approval<'s> = (&'s Stored, Result<(), Failure>);

/// The policies of a namespace. If the caller may not read the approvals, all of them count as unapproved.
pub(crate) async fn policies(cluster: &Cluster, namespace: &str) -> Result<Vec<Stored>, Failure> {
    let (maps, approvals) = (cluster.policy_maps(namespace).await?, cluster.known_approvals().await.ok());
    let stored = |map: ConfigMap| {
        let (name, resource_version) = (map.name_any(), map.resource_version());
        Stored { resource_version, ..Stored::new(&name, &map.data.unwrap_or_default(), namespace, approvals.as_ref()) }
    };
    Ok(maps.into_iter().map(stored).collect())
}

/// Lets the webhook check the caller as the author of each policy. A policy that has changed since it was read is not approved.
pub(crate) async fn approve<'s>(cluster: &Cluster, namespace: &str, policies: &[&'s Stored], dry_run: bool) -> Vec<Approval<'s>> {
    let (maps, params) = (cluster.api::<ConfigMap>(namespace), PatchParams { dry_run, ..PatchParams::default() });
    let mut results = Vec::new();
    for stored @ Stored { name, digest, resource_version, .. } in policies {
        // The time makes the value of the annotation new each time.
        let annotations = json!({names::APPROVE: format!("{digest} {}", now())});
        let patch = Patch::Merge(json!({"metadata": {"resourceVersion": resource_version, "annotations": annotations}}));
        results.push((*stored, call(format!("approve policy {name}"), maps.patch(name, &params, &patch)).await.map(drop)));
    }
    results
}

/// Submits an invalid policy, which the webhook must reject. It is a dry run, so nothing is ever stored.
pub(crate) async fn submit_invalid_policy(cluster: &Cluster, namespace: &str) -> Result<(), Failure> {
    let metadata = ObjectMeta {
        generate_name: Some(names::PROBE_PREFIX.to_owned()),
        labels: Some(entries([(names::POLICY, "true")])),
        ..ObjectMeta::default()
    };
    let map = ConfigMap { metadata, data: Some(entries([(names::POLICY_KEY, "kind: NoPolicy")])), ..ConfigMap::default() };
    let (maps, params) = (cluster.api(namespace), PostParams { dry_run: true, ..PostParams::default() });
    call(format!("submit an invalid policy in {namespace} as a dry run"), maps.create(&params, &map)).await.map(drop)
}

/// Whether the API server calls the webhook for the policies of a namespace. It waits for a namespace that was just enabled.
pub(crate) async fn is_webhook_called(cluster: &Cluster, namespace: &str) -> Result<bool, Failure> {
    let began = Instant::now();
    let look = async || match submit_invalid_policy(cluster, namespace).await {
        Ok(()) if began.elapsed() < PATIENCE => Ok(Found::when(false)),
        Ok(()) => {
            Ok(Found::Pending(format!("waiting for the API server to call the guardian's webhook for namespace {namespace} …")))
        }
        // The API server calls the webhook, whether that rejects the policy or does not answer.
        Err(error) if error.to_string().contains(POLICY_WEBHOOK) => Ok(Found::Done(())),
        Err(error) => Err(error),
    };
    Ok(LABEL.poll(|why| say!("{why}"), look).await? == Found::Done(()))
}

/// The error for a namespace in which no policy can be approved.
pub(crate) fn webhook_not_called(namespace: &str) -> Failure {
    let help = format!("install the guardian, and run `guardian enable {namespace}`");
    format!("the API server does not call the guardian's webhook for policies in namespace {namespace}: {help}").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_the_approvals_every_policy_counts_as_unapproved() {
        let data = BTreeMap::from([(names::POLICY_KEY.to_owned(), String::new())]);
        let of = |namespace| {
            Approvals::read(&BTreeMap::from([(format!("{namespace}.{}", guardian_policy::digest(&data)), String::new())]))
        };
        let waits = |approvals: Option<Approvals>| Stored::new("db", &data, "shop", approvals.as_ref()).waits;
        assert_eq!([None, Some(of("bank")), Some(of("shop"))].map(waits), [true, true, false]);
    }
}
