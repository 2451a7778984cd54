//! StatefulSets: what was injected into them, and whether their pods are up to date.

use guardian_objects::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::{Done, Failure, Namespace, Outcome, eventually, example, is_ready, uid, until};

/// Whether the template has the label that makes the controller watch its pods.
#[must_use]
pub fn is_guarded(set: &Value) -> bool {
    set["spec"]["template"]["metadata"]["labels"][names::GUARDED] == "true"
}

/// The record of the injection in the template.
///
/// # Errors
/// If there is none.
pub fn record(set: &Value) -> Outcome<Value> {
    let text = set["spec"]["template"]["metadata"]["annotations"][names::INJECTED].as_str();
    Ok(serde_json::from_str(text.ok_or_else(|| Failure::Unexpected("the template has no record".to_owned()))?)?)
}

impl Namespace {
    /// Creates the tutorial's PriorityClass, which all tests share.
    ///
    /// # Errors
    /// If it cannot be created.
    pub async fn priority_class(&self) -> Outcome {
        // If two tests create it at the same time, one of them gets an error and retries.
        eventually("the PriorityClass is there", async || self.kubectl.apply(&example("priorityclass.yaml")).await.map(drop))
            .await
    }

    /// Waits until the StatefulSet controller has processed the latest change and all pods are ready.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn settled(&self, set: &str) -> Outcome<StatefulSet> {
        until(&self.api::<StatefulSet>(), set, "the set has settled", |set| {
            let wanted = set.spec.as_ref().and_then(|s| s.replicas).unwrap_or(1);
            let status = set.status.clone().unwrap_or_default();
            let counts = [Some(status.replicas), status.ready_replicas, status.available_replicas, status.updated_replicas];
            let seen = status.observed_generation == set.metadata.generation && status.current_revision == status.update_revision;
            let there = counts.iter().all(|count| count.unwrap_or(0) == wanted);
            if seen && there { Ok(()) } else { Err(format!("{status:?}")) }
        })
        .await
    }

    /// Waits until the annotation with the health of a StatefulSet has these words, and returns that StatefulSet.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_health(&self, set: &str, words: &str) -> Outcome<StatefulSet> {
        until(&self.api::<StatefulSet>(), set, &format!("its health says `{words}`"), |set| {
            let health = set.metadata.annotations.as_ref().and_then(|all| all.get(names::HEALTH));
            if health.is_some_and(|health| health.contains(words)) { Ok(()) } else { Err(format!("{health:?}")) }
        })
        .await
    }

    /// Sends one eviction, as a drain does. `kubectl create --raw` does not retry a request whose body came from standard input, but a
    /// [`Client`](kube::Client) does, after ever longer pauses.
    ///
    /// # Errors
    /// If it cannot be sent. A refusal is a result.
    pub async fn evict(&self, pod: &str, query: &str, options: &Value) -> Outcome<Done> {
        let eviction = json!({
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": self.name}, "deleteOptions": options,
        });
        let path = format!("/api/v1/namespaces/{}/pods/{pod}/eviction{query}", self.name);
        self.kubectl.with_input(&["create", "--raw", &path, "-f", "-"], &eviction.to_string()).await
    }

    /// Waits until a new pod has replaced `pod` and is Ready.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn replaced(&self, pod: &Pod) -> Outcome<Pod> {
        until(&self.api::<Pod>(), &pod.name_any(), "another pod has taken its place", |now| {
            if uid(now) == uid(pod) { Err("it is still the same".to_owned()) } else { is_ready(now) }
        })
        .await
    }

    /// Waits until the webhook would inject another policy revision than `than` into `set`, and returns it.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_webhook_writes_another_revision(&self, set: &Value, than: &Value) -> Outcome<Value> {
        eventually("the webhook knows the new policy", async || {
            let revision = record(&self.rehearsed(set).await?)?["revision"].take();
            if &revision == than { Err(Failure::Unexpected(format!("still {revision}"))) } else { Ok(revision) }
        })
        .await
    }

    /// Waits until the webhook would inject nothing into `set`.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_webhook_writes_nothing(&self, set: &Value) -> Outcome {
        eventually("the webhook knows that there is no policy", async || {
            let guarded = is_guarded(&self.rehearsed(set).await?);
            if guarded { Err(Failure::Unexpected("it is guarded".to_owned())) } else { Ok(()) }
        })
        .await
    }

    /// The StatefulSet as the API server would store it, under another name. This shows what the webhook has in its cache, which cannot be watched.
    ///
    /// # Errors
    /// If it is refused.
    pub async fn rehearsed(&self, set: &Value) -> Outcome<Value> {
        let mut probe = set.clone();
        probe["metadata"]["name"] = json!("probe");
        self.kubectl.with_input(&["create", "--dry-run=server", "-o", "json", "-f", "-"], &probe.to_string()).await?.json()
    }
}
