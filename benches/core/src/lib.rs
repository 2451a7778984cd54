//! The input of the benchmarks: reviews of StatefulSets as an API server sends them, and the policies of the cluster they come from.
//!
//! Every review leads to a full rewrite: a policy selects the StatefulSet, and its template has not been injected yet.

mod review;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use guardian_admission::{ClusterFacts, Review, Settings, judge};
use guardian_objects::names;
use guardian_policy::Approval;
use jiff::Timestamp;
pub use review::{Case, case, names};
use serde::Deserialize;
use serde_json::{Value, json};

/// The namespace in which the guardian is installed.
pub const INSTALLATION: &str = "stateful-guardian";
/// The number of namespaces, each with a policy.
pub const NAMESPACES: usize = 100;
/// The image of `guardian-init`.
pub const IMAGE: &str =
    "registry.example/stateful-guardian@sha256:6b86b273ff34fce19d6b804eff5a3f5747ada4eaa22f1d49c01e52ddb7875b4b";
/// The PriorityClasses of the cluster: the one in the policy, and the two that every cluster has.
pub const PRIORITY_CLASSES: [&str; 3] = ["stateful-critical", "system-cluster-critical", "system-node-critical"];
/// The namespace of the reviews.
pub(crate) const NAMESPACE: &str = "team-042";

const POLICY: &str = include_str!("../policy.yaml");

/// The policy, as read from its file.
#[derive(Deserialize)]
struct ConfigMap {
    metadata: Metadata,
    data: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Metadata {
    name: String,
    labels: BTreeMap<String, String>,
}

impl ConfigMap {
    fn read() -> Result<Self, SetupError> {
        Ok(serde_saphyr::from_str(POLICY)?)
    }
}

/// The ConfigMaps with the policies, one per namespace.
///
/// # Errors
/// If the policy cannot be parsed.
pub fn policies() -> Result<Vec<Value>, SetupError> {
    let ConfigMap { metadata: Metadata { name, labels }, data } = ConfigMap::read()?;
    let map = |namespace| {
        let metadata = json!({"name": name, "namespace": namespace, "labels": labels, "uid": namespace, "resourceVersion": "1"});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data})
    };
    Ok(namespaces().map(map).collect())
}

/// The ConfigMap with the approvals of all policies.
///
/// # Errors
/// If the policy cannot be parsed.
pub fn approvals() -> Result<Value, SetupError> {
    let ConfigMap { metadata, data } = ConfigMap::read()?;
    let digest = guardian_policy::digest(&data);
    let mut approved = BTreeMap::new();
    for namespace in namespaces() {
        let (policy, digest, user) = (metadata.name.clone(), digest.clone(), "bench".to_owned());
        Approval { namespace, policy, digest, user }.write(&mut approved, Timestamp::UNIX_EPOCH, |_, _| true)?;
    }
    let metadata = json!({"name": names::APPROVALS, "namespace": INSTALLATION, "uid": names::APPROVALS, "resourceVersion": "1"});
    Ok(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": approved}))
}

/// The cluster as the webhook's store would hold it: every policy is approved.
///
/// # Errors
/// If the policy cannot be parsed.
pub fn facts() -> Result<ClusterFacts, SetupError> {
    let ConfigMap { metadata, data } = ConfigMap::read()?;
    let policy = Arc::new(guardian_policy::parse(&metadata.name, &data)?);
    let of_namespace = |namespace| (namespace, BTreeMap::from([(metadata.name.clone(), Arc::clone(&policy))]));
    Ok(ClusterFacts {
        policies: namespaces().map(of_namespace).collect(),
        priority_classes: Some(PRIORITY_CLASSES.map(str::to_owned).into_iter().collect::<BTreeSet<_>>()),
        ..ClusterFacts::default()
    })
}

/// Judges one review, from the bytes of the request to those of the response.
///
/// # Errors
/// If the text is not a review.
pub fn answer(review: &str, facts: &ClusterFacts, settings: &Settings) -> Result<Vec<u8>, SetupError> {
    let review = Review::parse(review)?;
    let verdict = judge(&review, facts, settings);
    Ok(verdict.to_response(&review.uid))
}

fn namespaces() -> impl Iterator<Item = String> {
    (0..NAMESPACES).map(|number| format!("team-{number:03}"))
}

/// Why the input of a benchmark cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The file is not a ConfigMap.
    #[error("benches/core/policy.yaml is not a ConfigMap: {0}")]
    Yaml(#[from] serde_saphyr::Error),
    /// The policy is invalid.
    #[error("benches/core/policy.yaml is not a policy: {0}")]
    Policy(#[from] guardian_policy::Invalid),
    /// The approvals of so many namespaces do not fit into a ConfigMap.
    #[error(transparent)]
    Approvals(#[from] guardian_policy::Full),
    /// A generated review is invalid.
    #[error(transparent)]
    Review(#[from] guardian_admission::ReviewError),
}
