//! The secret paths at which the API server calls the webhook: only those in the guardian's own webhook configurations are served.
//!
//! The webhook trusts a review: it checks the permission of the user that the review names, and starts a hand-over for the pod in it. But any
//! program that can reach the port could send one. So `guardian certs` adds a secret to each path, which only the API server and readers of webhook
//! configurations know.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use guardian_admission::Review;
use guardian_objects::names;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, RuleWithOperations, ValidatingWebhookConfiguration, WebhookClientConfig,
};
use kube::{Api, Client};
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Longest time for reading the configurations. A new pod is not ready before its first read, which a slow API server has to fit in too.
const READ_WITHIN: Duration = Duration::from_secs(10);
/// Shortest time between two reads, regardless of how many calls have unknown paths.
const READ_PAUSE: Duration = Duration::from_millis(100);

/// Interval between reads while there is no path.
const READ_AGAIN: Duration = Duration::from_millis(500);

/// The webhook that is called at a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebhookPath {
    /// Its kind.
    pub kind: Kind,
    /// The resources in its rules, such as `pods/eviction`.
    pub resources: Arc<[String]>,
    /// Whether it is one of [`names::REQUIRED_WEBHOOKS`].
    pub is_required: bool,
}

/// The kind of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A mutating one.
    Mutate,
    /// A validating one, from which the API server accepts no patch.
    Validate,
}

impl WebhookPath {
    /// Whether the API server sends this review here. Its error messages show the path of a webhook that it cannot reach to users, who could
    /// use it for other reviews.
    #[must_use]
    pub fn is_for(&self, review: &Review<'_>) -> bool {
        let asked = (review.resource.plural.as_ref(), review.subresource.as_deref());
        let named = |rule: &str| rule.split_once('/').map_or((rule, None), |(plural, sub)| (plural, Some(sub))) == asked;
        self.resources.iter().any(|rule| named(rule) || rule.contains('*'))
    }
}

/// The known paths.
pub struct Paths {
    client: Client,
    configurations: String,
    known: ArcSwap<Vec<(String, WebhookPath)>>,
    /// When the last read started.
    read: Mutex<Option<Instant>>,
}

impl Paths {
    /// Uses the mutating and the validating webhook configuration of this name. Nothing is read yet.
    #[must_use]
    pub fn new(client: Client, configurations: &str) -> Self {
        Self { client, configurations: configurations.to_owned(), known: ArcSwap::default(), read: Mutex::new(None) }
    }

    /// Reads the configurations whenever no path is known, because then no call is possible that would cause it: at the start, and after
    /// they were replaced.
    pub async fn learn(&self) {
        loop {
            if self.ready().is_err() {
                self.find("").await;
            }
            tokio::time::sleep(READ_AGAIN).await;
        }
    }

    /// Whether the API server can call the webhook.
    ///
    /// # Errors
    /// What is missing.
    pub fn ready(&self) -> Result<(), String> {
        let missing =
            || format!("no webhook of the configurations {} has a path yet: guardian-certs writes it", self.configurations);
        if self.known.load().is_empty() { Err(missing()) } else { Ok(()) }
    }

    /// The webhook for a path. If the path is unknown, the configurations are read again, because they may have changed.
    pub async fn find(&self, path: &str) -> Option<WebhookPath> {
        match self.known(path) {
            Some(known) => Some(known),
            None => Box::pin(self.find_again(path)).await, // boxed, so that calls do not carry the space for this
        }
    }

    /// Reads the configurations, unless others are doing it, and returns what the path is now.
    async fn find_again(&self, path: &str) -> Option<WebhookPath> {
        let called = Instant::now();
        let mut read = self.read.lock().await;
        // One read is enough for everyone who was already waiting when it started.
        if read.is_none_or(|began| began < called) {
            if let Some(began) = *read {
                tokio::time::sleep_until(began + READ_PAUSE).await;
            }
            *read = Some(Instant::now());
            match tokio::time::timeout(READ_WITHIN, self.named()).await {
                Ok(Ok(named)) => self.known.store(Arc::new(named)),
                Ok(Err(error)) => {
                    tracing::warn!(%error, "the webhook configurations cannot be read, so unknown paths are rejected");
                }
                Err(_elapsed) => {
                    tracing::warn!("reading the webhook configurations took too long, so unknown paths are rejected");
                }
            }
        }
        self.known(path)
    }

    fn known(&self, path: &str) -> Option<WebhookPath> {
        self.known.load().iter().find(|(known, _)| known == path).map(|(_, webhook)| webhook.clone())
    }

    /// Reads the paths in the configurations.
    async fn named(&self) -> kube::Result<Vec<(String, WebhookPath)>> {
        let mutating: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let validating: Api<ValidatingWebhookConfiguration> = Api::all(self.client.clone());
        let name = &self.configurations;
        let (mutating, validating) = tokio::try_join!(mutating.get_opt(name), validating.get_opt(name))?;
        let mutating = mutating.into_iter().flat_map(|c| c.webhooks.into_iter().flatten());
        let validating = validating.into_iter().flat_map(|c| c.webhooks.into_iter().flatten());
        let webhook = |kind, name: &str, rules| WebhookPath {
            kind,
            resources: resources(rules),
            is_required: names::REQUIRED_WEBHOOKS.contains(&name),
        };
        let mutating = mutating.filter_map(|w| Some((path(w.client_config)?, webhook(Kind::Mutate, &w.name, w.rules))));
        let validating = validating.filter_map(|w| Some((path(w.client_config)?, webhook(Kind::Validate, &w.name, w.rules))));
        Ok(mutating.chain(validating).collect())
    }
}

fn resources(rules: Option<Vec<RuleWithOperations>>) -> Arc<[String]> {
    rules.into_iter().flatten().flat_map(|rule| rule.resources.unwrap_or_default()).collect()
}

/// The path of a webhook, without a query.
fn path(config: WebhookClientConfig) -> Option<String> {
    let of_url = |url: String| url.parse::<http::Uri>().ok().map(|url| url.path().to_owned());
    config.service.and_then(|service| service.path).or_else(|| config.url.and_then(of_url))
}
