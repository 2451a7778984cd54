//! The cluster of the webhook, in memory: its configurations, and a policy in every namespace, all of them approved.

use std::path::{Path, PathBuf};

use guardian_bench_core::{INSTALLATION, PRIORITY_CLASSES, approvals, policies};
use guardian_cluster::clock::Clock;
use guardian_testing::{Api, Served};
use serde_json::{Value, json};
use tokio::task::block_in_place;

use crate::BenchError;

/// The name of the webhook configurations from which the webhook learns its paths.
const WEBHOOKS: &str = "stateful-guardian";

/// The API server. It serves until this is dropped.
pub(crate) struct Cluster(Served);

impl Cluster {
    pub(crate) fn start() -> Result<Self, BenchError> {
        let api = Api::new(Clock::system());
        for map in policies()?.into_iter().chain([approvals()?]) {
            let text = |pointer| guardian_test_json::at(&map, pointer).and_then(Value::as_str).unwrap_or_default();
            api.put("v1", "configmaps", text("/metadata/namespace"), text("/metadata/name"), &map);
        }
        for class in PRIORITY_CLASSES {
            api.put("scheduling.k8s.io/v1", "priorityclasses", "", class, &json!({}));
        }
        for (plural, path) in [("mutatingwebhookconfigurations", "/mutate"), ("validatingwebhookconfigurations", "/validate")] {
            api.put("admissionregistration.k8s.io/v1", plural, "", WEBHOOKS, &configuration(path));
        }
        Ok(Self(block_in_place(|| Served::start(&api))))
    }

    /// Writes a kubeconfig for this API server into `directory`.
    pub(crate) fn kubeconfig(&self, directory: &Path) -> PathBuf {
        let path = directory.join("kubeconfig");
        self.0.write_kubeconfig(&path, INSTALLATION);
        path
    }
}

fn configuration(path: &str) -> Value {
    let service = json!({"name": "guardian-webhook", "namespace": INSTALLATION, "path": path});
    json!({"webhooks": [{
        "name": "one", "rules": [{"resources": ["*"]}], "clientConfig": {"service": service},
        "admissionReviewVersions": ["v1"], "sideEffects": "None",
    }]})
}

#[cfg(test)]
mod tests {
    use guardian_bench_core::NAMESPACES;
    use guardian_objects::names;
    use guardian_policy::{Approvals, digest, parse};
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::api::ListParams;
    use kube::config::{KubeConfigOptions, Kubeconfig};
    use kube::{Api, Client, Config, ResourceExt as _};

    use super::*;

    /// Uses the webhook's own requests. Without approvals the webhook would rewrite nothing, and the benchmark would measure that.
    #[tokio::test(flavor = "multi_thread")]
    async fn every_policy_that_is_served_is_approved_in_its_namespace() {
        let cluster = Cluster::start().unwrap();
        let directory = tempfile::tempdir().unwrap();
        let config = Kubeconfig::read_from(cluster.kubeconfig(directory.path())).unwrap();
        let config = Config::from_custom_kubeconfig(config, &KubeConfigOptions::default()).await.unwrap();
        let client = Client::try_from(config).unwrap();

        let only = ListParams::default().fields(&format!("metadata.name={}", names::APPROVALS));
        let found = Api::<ConfigMap>::namespaced(client.clone(), INSTALLATION).list(&only).await.unwrap().items;
        let [map] = found.as_slice() else { panic!("one ConfigMap of approvals: {found:?}") };
        assert_eq!(Api::<ConfigMap>::namespaced(client.clone(), INSTALLATION).get(names::APPROVALS).await.unwrap(), *map);
        let approvals = Approvals::read(map.data.as_ref().unwrap());

        let labelled = ListParams::default().labels(&format!("{}=true", names::POLICY));
        let policies = Api::<ConfigMap>::all(client).list(&labelled).await.unwrap().items;
        assert_eq!(policies.len(), NAMESPACES);
        for policy in policies {
            let (namespace, mut data) = (policy.namespace().unwrap(), policy.data.clone().unwrap());
            assert_eq!(policy.labels()[names::POLICY], "true");
            assert_eq!(parse(&policy.name_any(), &data).unwrap().digest, digest(&data));
            assert!(approvals.contains(&namespace, &digest(&data)), "{namespace}");
            data.insert("another".to_owned(), String::new());
            assert!(!approvals.contains(&namespace, &digest(&data)), "{namespace}: of this content alone");
        }
    }
}
