//! Publishes what the API server needs to call the webhooks: the `caBundle` and a secret path for each webhook in a webhook configuration.
//!
//! API servers present no client certificate unless their administrator has configured one. So the webhook cannot distinguish them from any pod that
//! can reach its port, except by a path that only the API server and readers of webhook configurations know.

use std::fmt::Debug;

use k8s_openapi::ByteString;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration, WebhookClientConfig,
};
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::api::{Error, call};

/// How often reading and patching is tried if another writer is faster.
const ATTEMPTS: usize = 5;

/// Hexadecimal digits in the last part of a secret path: 128 bits.
const DIGITS: usize = 32;

/// What happened to a webhook configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Published {
    /// It was correct already.
    Unchanged,
    /// It was patched.
    Patched,
    /// It does not exist (yet).
    Missing,
}

/// In each webhook of the configuration `name`, replaces the bundle by what `wanted` returns for it, and adds a secret path if there is none.
pub(crate) async fn publish<K: WebhookConfiguration>(
    client: &Client,
    name: &str,
    wanted: impl Fn(&str) -> String,
) -> Result<Published, Error> {
    let configurations: Api<K> = Api::all(client.clone());
    let whole = || format!("{} {name}", K::KIND);
    for _ in 0..ATTEMPTS {
        let Some(configuration) = call(format!("read {}", whole()), configurations.get_opt(name)).await? else {
            return Ok(Published::Missing);
        };
        let Some(patch) = patch(&configuration, &wanted)? else { return Ok(Published::Unchanged) };
        let patch = Patch::Json::<()>(patch);
        match call(format!("patch {}", whole()), configurations.patch(name, &PatchParams::default(), &patch)).await {
            Ok(_) => return Ok(Published::Patched),
            // 422: the `test` operation failed because of another writer. 404: the configuration was deleted.
            Err(error) if matches!(error.code(), Some(404 | 409 | 422)) => {}
            Err(error) => return Err(error),
        }
    }
    Err(Error::Other(format!("{} was changed by another writer {ATTEMPTS} times in a row", whole())))
}

/// The necessary operations; `None` if everything is correct. `add` replaces existing members (RFC 6902, 4.1). Positions of
/// webhooks are valid only in the version that was read.
fn patch<K: WebhookConfiguration>(
    configuration: &K,
    wanted: impl Fn(&str) -> String,
) -> Result<Option<json_patch::Patch>, Error> {
    let mut operations = Vec::new();
    for (at, client) in configuration.clients().into_iter().enumerate() {
        let held = client.ca_bundle.as_ref().and_then(|held| String::from_utf8(held.0.clone()).ok()).unwrap_or_default();
        let (path, bundle) = (format!("/webhooks/{at}/clientConfig"), wanted(&held));
        if bundle != held {
            operations.push(json!({"op": "add", "path": format!("{path}/caBundle"), "value": ByteString(bundle.into_bytes())}));
        }
        if client.service.as_ref().is_some_and(|service| !is_secret(service.path.as_deref())) {
            let secret = format!("/{}/{}", K::VERB, secret()?);
            operations.push(json!({"op": "add", "path": format!("{path}/service/path"), "value": secret}));
        }
    }
    if operations.is_empty() {
        return Ok(None);
    }
    let version = configuration.resource_version().unwrap_or_default();
    operations.insert(0, json!({"op": "test", "path": "/metadata/resourceVersion", "value": version}));
    Ok(serde_json::from_value(operations.into()).ok())
}

/// Whether a path is known only to the API server and to readers of webhook configurations.
#[must_use]
pub fn is_secret(path: Option<&str>) -> bool {
    let last = path.and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    last.len() >= DIGITS && last.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn secret() -> Result<String, Error> {
    let mut bytes = [0; DIGITS / 2];
    let filled = crate::make::provider().secure_random.fill(&mut bytes);
    filled.map_err(|_source| Error::Other("the operating system gives no random bytes".to_owned()))?;
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}

/// The two kinds of webhook configuration.
pub(crate) trait WebhookConfiguration:
    Resource<DynamicType = (), Scope = kube::core::ClusterResourceScope> + Clone + Debug + DeserializeOwned
{
    /// The kind.
    const KIND: &str;
    /// What its webhooks do, for their paths.
    const VERB: &str;
    /// The client configuration of each webhook, in order.
    fn clients(&self) -> Vec<&WebhookClientConfig>;
}

impl WebhookConfiguration for MutatingWebhookConfiguration {
    const KIND: &str = "MutatingWebhookConfiguration";
    const VERB: &str = "mutate";
    fn clients(&self) -> Vec<&WebhookClientConfig> {
        self.webhooks.iter().flatten().map(|webhook| &webhook.client_config).collect()
    }
}

impl WebhookConfiguration for ValidatingWebhookConfiguration {
    const KIND: &str = "ValidatingWebhookConfiguration";
    const VERB: &str = "validate";
    fn clients(&self) -> Vec<&WebhookClientConfig> {
        self.webhooks.iter().flatten().map(|webhook| &webhook.client_config).collect()
    }
}
