//! Notices that the webhook configurations were deleted. Then no API server calls the webhook, and nothing fails: StatefulSets are stored
//! unguarded, and nothing is denied. Also notices `failurePolicy: Fail`, which shows only once the webhook is down.
//!
//! They are not made anew. Deleting them is how administrators take a webhook out of the way in an emergency, and the right to create one
//! cannot be restricted to a name: with it, a program can read and change everything that is written in the cluster.

use std::time::Duration;

use guardian_cluster::bounded;
use guardian_cluster::errors;
use guardian_cluster::registered::registered;
use guardian_objects::names::{POLICY_WEBHOOK, REQUIRED_WEBHOOKS};
use k8s_openapi::api::admissionregistration::v1::{MutatingWebhookConfiguration, ValidatingWebhookConfiguration};
use kube::{Api, Client};
use prometheus::{IntGaugeVec, Opts, Registry};

use super::notices::Notices;

/// Interval between looks, and before the first one: a new installation is complete by then.
const EVERY: Duration = Duration::from_secs(30);

/// The two webhook configurations, which have the same name.
pub struct Configured {
    client: Client,
    name: String,
    /// About the webhook's Deployment.
    notices: Notices,
    there: IntGaugeVec,
}

impl Configured {
    /// Watches over the configurations `name` for the webhook in the namespace `installation`.
    ///
    /// # Errors
    /// If `registry` already contains metrics of these names.
    pub fn new(client: Client, name: &str, installation: &str, registry: &Registry) -> Result<Self, prometheus::Error> {
        let there = Opts::new("guardian_webhook_configured", "1 if the webhook configuration that `configuration` names exists");
        let there = registered(registry, IntGaugeVec::new(there, &["configuration"])?)?;
        let client = bounded(client);
        let notices = Notices::new(client.clone(), ("apps/v1", "Deployment"), installation, "guardian-webhook");
        Ok(Self { client, name: name.to_owned(), notices, there })
    }

    /// Looks every 30 s, for ever.
    pub async fn watch(&self) {
        loop {
            tokio::time::sleep(EVERY).await;
            self.look().await;
        }
    }

    async fn look(&self) {
        let mutating: Api<MutatingWebhookConfiguration> = Api::all(self.client.clone());
        let validating: Api<ValidatingWebhookConfiguration> = Api::all(self.client.clone());
        let found = tokio::try_join!(mutating.get_opt(&self.name), validating.get_opt(&self.name));
        let found = match found {
            Ok((mutating, validating)) => [
                mutating.map(|found| failing(found.webhooks, |webhook| (webhook.name, webhook.failure_policy))),
                validating.map(|found| failing(found.webhooks, |webhook| (webhook.name, webhook.failure_policy))),
            ],
            Err(error) => return tracing::warn!(error = errors::chain(&error), "the webhook configurations cannot be read"),
        };
        let rows = [
            ("MutatingWebhookConfiguration", "StatefulSets are stored unguarded"),
            (
                "ValidatingWebhookConfiguration",
                "policies are neither checked nor approved, and no deletion, scale-in or eviction waits or is denied",
            ),
        ];
        for ((kind, so), failing) in rows.into_iter().zip(found) {
            self.there.with_label_values(&[kind]).set(failing.is_some().into());
            match failing {
                None => self.tell_missing(kind, so).await,
                Some(failing) if failing.is_empty() => {}
                Some(failing) => self.tell_failing(kind, &failing.join(", ")).await,
            }
        }
    }

    async fn tell_failing(&self, kind: &str, webhooks: &str) {
        let note = format!(
            "in the {kind} {}, {webhooks} has failurePolicy: Fail, so its requests are refused while the guardian's webhook is down. Apply the \
             guardian's manifests again",
            self.name
        );
        self.notices.warn("WebhookBlocks", kind, note).await;
    }

    async fn tell_missing(&self, kind: &str, so: &str) {
        let note = format!(
            "there is no {kind} {}, so the API server does not call the guardian's webhook: {so}. Apply the guardian's manifests again",
            self.name
        );
        tracing::warn!(note, "a webhook configuration is missing");
        self.notices.warn("WebhookNotCalled", kind, note).await;
    }
}

/// The names of the webhooks with `failurePolicy: Fail` that are not meant to have it.
fn failing<W>(webhooks: Option<Vec<W>>, read: impl Fn(W) -> (String, Option<String>)) -> Vec<String> {
    let all = webhooks.into_iter().flatten().map(read);
    let may_fail = |name: &str| name == POLICY_WEBHOOK || REQUIRED_WEBHOOKS.contains(&name);
    all.filter(|(name, policy)| !may_fail(name) && policy.as_deref() == Some("Fail")).map(|(name, _)| name).collect()
}
