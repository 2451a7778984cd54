//! A namespace for one test.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use guardian_objects::names;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{self, Pod};
use kube::api::{DeleteParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde_json::{Map, Value, json};
use tokio::sync::Mutex;

use crate::report::report;
use crate::{Failure, Kubectl, Outcome, TEST, guardian, installation, is_ready, until};

/// A namespace for one test, with clients for it.
#[derive(Clone)]
pub struct Namespace {
    /// Its name.
    pub name: String,
    /// A client of the API server.
    pub client: Client,
    /// `kubectl` for this namespace.
    pub kubectl: Kubectl,
    /// When it was created.
    pub(crate) made: Instant,
    /// How long its test may take.
    within: Duration,
    /// The names of the PersistentVolumeClaims that are deleted on purpose. Each entry excuses one deletion.
    pub(crate) volumes_to_lose: Arc<Mutex<Vec<String>>>,
}

/// Runs `body` in a new namespace in which the guardian is enabled.
///
/// # Errors
/// The error of the body, after printing what happened in the namespace.
pub async fn enabled(name: &str, body: impl AsyncFnOnce(&Namespace) -> Outcome) -> Outcome {
    labelled(name, &[], body).await
}

/// Like [`enabled`], with additional labels on the namespace.
///
/// # Errors
/// The error of the body, after printing what happened in the namespace.
pub async fn labelled(name: &str, labels: &[(&str, &str)], body: impl AsyncFnOnce(&Namespace) -> Outcome) -> Outcome {
    // The label is there from the start, because the API server's cache notices a later one only after a moment.
    let all = [(names::ENABLED, "true")].into_iter().chain(labels.iter().copied());
    Namespace::create(name, all).await?.run_enabled(body).await
}

/// Like [`enabled`], for a test that has a good reason to take longer than others.
///
/// # Errors
/// The error of the body, after printing what happened in the namespace.
pub async fn enabled_within(name: &str, within: Duration, body: impl AsyncFnOnce(&Namespace) -> Outcome) -> Outcome {
    let namespace = Namespace::create(name, [(names::ENABLED, "true")]).await?;
    Namespace { within, ..namespace }.run_enabled(body).await
}

/// Like [`enabled`], in a namespace in which the guardian is not enabled.
///
/// # Errors
/// The error of the body, after printing what happened in the namespace.
pub async fn not_enabled(name: &str, body: impl AsyncFnOnce(&Namespace) -> Outcome) -> Outcome {
    not_enabled_within(name, TEST, body).await
}

/// Like [`not_enabled`], for a test that has a good reason to take longer than others.
///
/// # Errors
/// The error of the body, after printing what happened in the namespace.
pub async fn not_enabled_within(name: &str, within: Duration, body: impl AsyncFnOnce(&Namespace) -> Outcome) -> Outcome {
    let namespace = Namespace::create(name, []).await?;
    Namespace { within, ..namespace }.run(body).await
}

impl Namespace {
    async fn create<'a>(name: &str, labels: impl IntoIterator<Item = (&'a str, &'a str)>) -> Outcome<Self> {
        let client = Client::try_default().await.map_err(|e| Failure::NoCluster(Box::new(e)))?;
        // Helper pods are privileged. A test can override the label, because the last value of a key wins.
        let base = [("pod-security.kubernetes.io/enforce", "privileged")];
        let labels: Map<String, Value> =
            base.into_iter().chain(labels).map(|(key, value)| (key.to_owned(), json!(value))).collect();
        let wanted = serde_json::from_value(json!({"metadata": {"generateName": format!("e2e-{name}-"), "labels": labels}}))?;
        let made = Api::<v1::Namespace>::all(client.clone()).create(&PostParams::default(), &wanted).await?;
        let name = made.name_any();
        let kubectl = Kubectl { namespace: name.clone() };
        Ok(Self { client, kubectl, name, made: Instant::now(), within: TEST, volumes_to_lose: Arc::default() })
    }

    /// A namespace with a new name, which the program under test creates.
    pub(crate) async fn to_be_created(name: &str, within: Duration) -> Outcome<Self> {
        let client = Client::try_default().await.map_err(|e| Failure::NoCluster(Box::new(e)))?;
        let name = format!("e2e-{name}-{}", (0..5).map(|_| fastrand::lowercase()).collect::<String>());
        let kubectl = Kubectl { namespace: name.clone() };
        Ok(Self { client, kubectl, name, made: Instant::now(), within, volumes_to_lose: Arc::default() })
    }

    async fn run_enabled(&self, body: impl AsyncFnOnce(&Self) -> Outcome) -> Outcome {
        self.run(async |namespace| {
            guardian(&["enable", &namespace.name, "--installation", &installation()]).await?.ok()?;
            body(namespace).await
        })
        .await
    }

    pub(crate) async fn run(&self, body: impl AsyncFnOnce(&Self) -> Outcome) -> Outcome {
        // In a debug build, these futures are too large for the stack of a test.
        let watched = async {
            tokio::select! {
                biased;
                violation = Box::pin(self.first_violation()) => Err(violation.into()),
                outcome = Box::pin(body(self)) => outcome,
            }
        };
        let end = tokio::time::timeout(self.within, AssertUnwindSafe(watched).catch_unwind()).await;
        match &end {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(failure))) => report(self, &failure.to_string()).await,
            Ok(Err(_)) => report(self, "it panicked, see above").await,
            Err(_) => report(self, "its time was over").await,
        }
        // The deletion is not awaited: it takes the namespace controller many seconds, and nothing depends on it.
        let delete = Api::<v1::Namespace>::all(self.client.clone()).delete(&self.name, &DeleteParams::background()).await;
        match end {
            Err(_) => Err(Failure::NotInTime {
                what: "the test".to_owned(),
                within: self.within,
                last: "it was still running".to_owned(),
            }),
            Ok(Err(panic)) => resume_unwind(panic),
            // The test may have deleted its namespace itself.
            Ok(Ok(result)) if matches!(&delete, Err(kube::Error::Api(status)) if status.code == 404) => result,
            Ok(Ok(result)) => result.and(delete.map(drop).map_err(Failure::from)),
        }
    }

    /// A client for the objects of a kind in this namespace.
    #[must_use]
    pub fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        Api::namespaced(self.client.clone(), &self.name)
    }

    /// Waits until a pod is Ready.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn ready(&self, pod: &str) -> Outcome<Pod> {
        until(&self.api::<Pod>(), pod, "the pod is Ready", is_ready).await
    }
}
