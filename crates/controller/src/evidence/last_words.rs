//! Reads the end of the log of a container in a crash loop, once for each of its runs. Only the cause is kept, and no text.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use guardian_cluster::errors;
use guardian_lifecycle::capacity::LastWords;
use guardian_lifecycle::{Observed, Pod};
use guardian_policy::Policy;
use k8s_openapi::api::core::v1::Pod as CorePod;
use kube::Api;
use kube::api::LogParams;
use tokio::time::timeout;

use super::{AT_ONCE, Evidence, REMEMBERED};

/// The answer comes from the kubelet, so it takes longer than one about Events.
const READ_WITHIN: Duration = Duration::from_secs(3);

impl Evidence {
    /// Adds the last words to the pods that a reserve might help.
    pub(crate) async fn add_last_words(&self, observed: &mut Observed, policy: &Policy) {
        if policy.reserve.is_none() {
            return;
        }
        let api = &Api::namespaced(self.client.clone(), &observed.namespace);
        let pods: Vec<&mut Pod> = observed.pods.values_mut().collect();
        stream::iter(pods).for_each_concurrent(AT_ONCE, |pod| self.add_to(pod, api, policy)).await;
    }

    async fn add_to(&self, pod: &mut Pod, api: &Api<CorePod>, policy: &Policy) {
        let container = policy.container.as_ref().unwrap_or(&pod.first_container);
        let crashed = pod.containers.get(container).filter(|status| status.running_since.is_none() && status.restarts > 0);
        let Some(status) = crashed.filter(|_| !pod.terminating()) else { return };
        if let Some(known) = self.last_words.lock().get(&status.id) {
            pod.last_words = *known;
            return;
        }
        pod.last_words = read(api, &pod.name, container).await.unwrap_or_else(|error| {
            tracing::warn!(
                pod = pod.name,
                error,
                "it is unknown whether a crash comes from a full disk, because the log cannot be read"
            );
            LastWords::Unknown
        });
        let mut known = self.last_words.lock();
        if known.len() >= REMEMBERED {
            known.clear();
        }
        known.insert(status.id.clone(), pod.last_words);
    }
}

async fn read(api: &Api<CorePod>, pod: &str, container: &str) -> Result<LastWords, String> {
    let end = LogParams {
        container: Some(container.to_owned()),
        tail_lines: Some(LastWords::LINES.into()),
        limit_bytes: Some(1 << 20),
        ..LogParams::default()
    };
    let answer = timeout(READ_WITHIN, api.logs(pod, &end)).await.map_err(|late| late.to_string())?;
    answer.map(|log| LastWords::of(&log)).map_err(|error| errors::chain(&error))
}
