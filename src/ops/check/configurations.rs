//! Checks what others have changed in the webhook configurations, such as a rule for all webhooks of the cluster. The manifests say what is right: with
//! another value, the API server does something else than the guardian promises.

use std::collections::BTreeMap;
use std::fmt::Debug;

use guardian_objects::names::{self, POLICY_WEBHOOK, REQUIRED_WEBHOOKS};
use guardian_objects::{LabelSelector, Object};
use guardian_policy::Selector;
use guardian_recognition::rules::{Finding, rule};
use guardian_status::Namespace;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, RuleWithOperations, ValidatingWebhookConfiguration, WebhookClientConfig,
};
use kube::{Api, Resource};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::result::APPLY;
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;

const SHIPPED: &str = include_str!("../../../manifests/base/webhook-configurations.yaml");
/// With this annotation, cert-manager writes the caBundle.
const INJECTED: &str = "cert-manager.io/inject-ca-from";
const FAIL: &str = "Fail";
const STATEFUL_SETS: &str = "statefulsets.stateful-guardian.io";

/// What the API server asks each webhook about.
const REQUESTS: [(&str, &str); 10] = [
    (STATEFUL_SETS, "changes of StatefulSets"),
    ("scales.stateful-guardian.io", "changes of replicas"),
    ("guards.stateful-guardian.io", "changes and deletions of StatefulSets, and deletions of PVCs"),
    ("updates.stateful-guardian.io", "updates of pods"),
    ("evictions.stateful-guardian.io", "evictions"),
    ("services.stateful-guardian.io", "changes of Services"),
    ("volumes.stateful-guardian.io", "new PVCs of StatefulSets"),
    ("namespaces.stateful-guardian.io", "changes and deletions of namespaces"),
    ("policy-deletions.stateful-guardian.io", "deletions of policies"),
    (POLICY_WEBHOOK, "policies"),
];

/// The two configurations of an installation.
pub(super) struct Configurations {
    pub(super) name: String,
    pub(super) mutating: Found,
    pub(super) validating: Found,
}

type Found = Result<Option<Configuration>, Failure>;

/// A webhook configuration.
#[derive(Deserialize)]
pub(super) struct Configuration {
    #[serde(default)]
    metadata: Metadata,
    #[serde(default)]
    pub(super) webhooks: Vec<Webhook>,
}

#[derive(Default, Deserialize)]
struct Metadata {
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

/// A webhook of either kind.
#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Webhook {
    pub(super) name: String,
    pub(super) client_config: WebhookClientConfig,
    #[serde(default)]
    failure_policy: String,
    #[serde(default)]
    timeout_seconds: u32,
    #[serde(default)]
    match_policy: String,
    #[serde(default)]
    reinvocation_policy: String,
    #[serde(default)]
    rules: Vec<RuleWithOperations>,
    #[serde(default)]
    namespace_selector: LabelSelector,
    #[serde(default)]
    object_selector: LabelSelector,
    #[serde(default)]
    match_conditions: Vec<Named>,
}

#[derive(Clone, PartialEq, Eq, Deserialize)]
struct Named {
    name: String,
}

impl Configurations {
    pub(super) async fn read(cluster: &Cluster, name: &str) -> Self {
        let (mutating, validating) = tokio::join!(
            read::<MutatingWebhookConfiguration>(cluster, name),
            read::<ValidatingWebhookConfiguration>(cluster, name)
        );
        Self { name: name.to_owned(), mutating, validating }
    }

    /// Whether cert-manager writes the caBundle. `None` if that cannot be read.
    pub(super) fn is_injected(&self) -> Option<bool> {
        let found = self.validating.as_ref().ok()?;
        Some(found.as_ref().is_some_and(|configuration| configuration.metadata.annotations.contains_key(INJECTED)))
    }

    /// What happens while the webhook is down.
    pub(super) fn without_webhook(&self) -> String {
        let webhooks = [&self.mutating, &self.validating].into_iter().filter_map(|found| found.as_ref().ok()?.as_ref());
        let webhooks: Vec<&Webhook> = webhooks.flat_map(|configuration| &configuration.webhooks).collect();
        let fails = |name: &str| webhooks.iter().any(|webhook| webhook.name == name && webhook.failure_policy == FAIL);
        let refused: Vec<&str> = REQUESTS.iter().filter(|(name, _)| fails(name)).map(|(_, requests)| *requests).collect();
        let others_are_stored = if fails(STATEFUL_SETS) { "" } else { ", and what else is written is not guarded" };
        match refused.as_slice() {
            _ if webhooks.is_empty() || refused == ["policies"] => {
                "policies and the requests that can destroy data are refused, and new StatefulSets are stored unguarded"
                    .to_owned()
            }
            [] => "StatefulSets are stored unguarded, and policies unchecked".to_owned(),
            _ => format!("these requests are refused: {}{others_are_stored}", refused.join(", ")),
        }
    }

    /// A failed check for each difference that matters.
    pub(super) fn check(&self, namespaces: &[Namespace]) -> Vec<Finding> {
        let shipped: Vec<Object> = serde_saphyr::from_multiple(SHIPPED).unwrap_or_default();
        let both = [("MutatingWebhookConfiguration", &self.mutating), ("ValidatingWebhookConfiguration", &self.validating)];
        let of_kind = |(kind, found): (&str, &Found)| {
            let ours = shipped.iter().find(|object| object.kind() == kind);
            let ours = ours.and_then(|ours| Configuration::deserialize(ours.as_json()).ok());
            let stored = found.as_ref().ok().and_then(Option::as_ref).map(|found| found.webhooks.as_slice()).unwrap_or_default();
            let pairs = ours.iter().flat_map(|ours| &ours.webhooks);
            let pairs = pairs.filter_map(|ours| Some((stored.iter().find(|webhook| webhook.name == ours.name)?, ours)));
            let remedy =
                format!("{APPLY}. If a rule for all webhooks of the cluster changes it back, exempt this configuration from it");
            let subject = format!("{kind}/{}", self.name);
            let found = pairs.flat_map(|(stored, ours)| differences(stored, ours, namespaces));
            found.map(|message| Finding::error(rule::WEBHOOKS, &subject, message, &remedy)).collect::<Vec<_>>()
        };
        both.into_iter().flat_map(of_kind).collect()
    }
}

async fn read<K>(cluster: &Cluster, name: &str) -> Found
where
    K: Resource<DynamicType = ()> + Clone + Debug + Serialize + DeserializeOwned,
{
    let api: Api<K> = Api::all(cluster.client.clone());
    let found = call(format!("read the {} {name}", K::kind(&())), api.get_opt(name)).await?;
    Ok(found.and_then(|found| serde_json::from_value(serde_json::to_value(found).ok()?).ok()))
}

/// What is different from the manifests, and what follows from it, in sentences.
fn differences(stored: &Webhook, ours: &Webhook, namespaces: &[Namespace]) -> Vec<String> {
    let name = &ours.name;
    let unlisted = if REQUIRED_WEBHOOKS.contains(&name.as_str()) { "requests that can destroy data" } else { "requests" };
    let requests = REQUESTS.iter().find(|(of, _)| of == name).map_or(unlisted, |(_, requests)| requests);
    let mut all = Vec::new();
    if stored.failure_policy != ours.failure_policy {
        let so = if stored.failure_policy == FAIL { "refused" } else { "stored unchecked" };
        all.push(format!(
            "{name} has failurePolicy: {}, so {requests} are {so} while the webhook is down",
            stored.failure_policy
        ));
    }
    let (now, right) = (stored.timeout_seconds, ours.timeout_seconds);
    if now != right {
        let so = if now < right {
            "a busy webhook is not waited for"
        } else {
            "each request waits that long while the webhook is down"
        };
        all.push(format!("{name} has timeoutSeconds: {now} instead of {right}, so {so}"));
    }
    if stored.match_policy != ours.match_policy {
        let now = &stored.match_policy;
        all.push(format!("{name} has matchPolicy: {now}, so requests in another version of the API pass it by"));
    }
    if stored.reinvocation_policy != ours.reinvocation_policy {
        let now = &stored.reinvocation_policy;
        all.push(format!(
            "{name} has reinvocationPolicy: {now}, so it is called {}",
            if now == "Never" {
                "only once, and what other webhooks change after it stays"
            } else {
                "twice, and takes its own change for a new request"
            }
        ));
    }
    let missing = ours.rules.iter().flat_map(requested).find(|request| !stored.rules.iter().any(|rule| covers(rule, request)));
    all.extend(missing.map(|[.., resource, operation]| {
        format!("the rules of {name} lack {operation} of {resource}, so such requests pass it by")
    }));
    let selector = |selector: &LabelSelector| Selector::read(selector).unwrap_or_default();
    if selector(&stored.object_selector) != selector(&ours.object_selector) {
        all.push(format!("the objectSelector of {name} was changed, so it is not called for the right objects"));
    }
    if let Some(Named { name: condition }) =
        stored.match_conditions.iter().find(|condition| !ours.match_conditions.contains(condition))
    {
        all.push(format!("{name} has another matchCondition, {condition}, so some requests pass it by"));
    }
    let (now, right) = (selector(&stored.namespace_selector), selector(&ours.namespace_selector));
    let wrong = samples(namespaces).into_iter().find(|labels| now.matches(labels) != right.matches(labels));
    all.extend(wrong.map(|labels| {
        let namespace = labels.get(NAME).map(String::as_str).unwrap_or_default();
        let so = if right.matches(&labels) { "leaves out" } else { "includes" };
        format!("the namespaceSelector of {name} {so} the namespace {namespace}")
    }));
    all
}

/// The label with the name of a namespace.
const NAME: &str = "kubernetes.io/metadata.name";

/// The labels of namespaces that a selector has to tell apart: the enabled ones, one that is not, and one that never is.
fn samples(namespaces: &[Namespace]) -> Vec<BTreeMap<String, String>> {
    let named = |name: &str| (NAME.to_owned(), name.to_owned());
    let enabled = (names::ENABLED.to_owned(), "true".to_owned());
    let mut all: Vec<_> =
        namespaces.iter().filter(|namespace| namespace.enabled).map(|namespace| namespace.labels.clone()).collect();
    if all.is_empty() {
        all.push([named("(any enabled one)"), enabled.clone()].into());
    }
    all.extend([[named("default")].into(), [named("kube-system"), enabled].into()]);
    all
}

/// Each request that a rule is about: group, version, resource and operation.
fn requested(rule: &RuleWithOperations) -> Vec<[String; 4]> {
    let all = |list: &Option<Vec<String>>| list.clone().unwrap_or_default();
    let mut requests = vec![Vec::new()];
    for list in [all(&rule.api_groups), all(&rule.api_versions), all(&rule.resources), all(&rule.operations)] {
        let with =
            |request: &Vec<String>| list.iter().map(|item| [request.clone(), vec![item.clone()]].concat()).collect::<Vec<_>>();
        requests = requests.iter().flat_map(with).collect();
    }
    requests.into_iter().filter_map(|request| request.try_into().ok()).collect()
}

fn covers(rule: &RuleWithOperations, [group, version, resource, operation]: &[String; 4]) -> bool {
    let has = |list: &Option<Vec<String>>, item: &str| list.iter().flatten().any(|own| own == item || own == "*");
    let is_resource = |own: &String| match (own.split_once('/'), resource.split_once('/')) {
        (Some((own, sub)), Some((resource, subresource))) => {
            (own == "*" || own == resource) && (sub == "*" || sub == subresource)
        }
        (Some((own, "*")), None) => own == "*" || own == resource,
        (None, None) => own == "*" || own == resource,
        _ => false,
    };
    has(&rule.api_groups, group)
        && has(&rule.api_versions, version)
        && has(&rule.operations, operation)
        && rule.resources.iter().flatten().any(is_resource)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn shipped(kind: &str) -> Value {
        let all: Vec<Object> = serde_saphyr::from_multiple(SHIPPED).unwrap();
        all.into_iter().find(|object| object.kind() == kind).unwrap().into_json()
    }

    /// The configurations of the manifests, after a field of the first webhook of one was changed.
    fn changed(kind: &str, field: &str, value: &Value) -> Configurations {
        let read = |of: &str| {
            let mut object = shipped(of);
            if of == kind {
                object["webhooks"][0][field] = value.clone();
            }
            Ok(Some(serde_json::from_value(object).unwrap()))
        };
        let (mutating, validating) = (read("MutatingWebhookConfiguration"), read("ValidatingWebhookConfiguration"));
        Configurations { name: "stateful-guardian".to_owned(), mutating, validating }
    }

    fn namespace(label: &str) -> Namespace {
        let labels =
            [(names::ENABLED, "true"), (NAME, "shop"), (label, "x")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        Namespace { name: "shop".to_owned(), enabled: true, hold: None, gitops: None, labels: labels.into() }
    }

    #[test]
    fn what_others_have_changed_in_a_configuration_is_named_with_what_follows() {
        let selects = |labels: Value| json!({"matchLabels": labels});
        let rule = json!({"apiGroups": ["*"], "apiVersions": ["v1"], "resources": ["*"], "operations": ["CREATE"]});
        for (field, value, expected) in [
            ("failurePolicy", json!("Ignore"), ""),
            ("failurePolicy", json!("Fail"), "failurePolicy: Fail, so changes of StatefulSets are refused while"),
            ("timeoutSeconds", json!(30), "timeoutSeconds: 30 instead of 2, so each request waits"),
            ("timeoutSeconds", json!(1), "timeoutSeconds: 1 instead of 2, so a busy"),
            ("matchPolicy", json!("Exact"), "matchPolicy: Exact"),
            ("reinvocationPolicy", json!("Never"), "only once"),
            ("rules", json!([]), "lack CREATE of statefulsets"),
            ("rules", json!([rule]), "lack UPDATE of statefulsets"),
            ("objectSelector", json!({}), ""),
            ("objectSelector", selects(json!({"app": "db"})), "objectSelector"),
            ("matchConditions", json!([{"name": "not-ours", "expression": "false"}]), "another matchCondition, not-ours"),
            ("namespaceSelector", selects(json!({names::ENABLED: "true", "team": "x"})), "leaves out the namespace shop"),
            ("namespaceSelector", json!({}), "includes the namespace default"),
            ("namespaceSelector", selects(json!({names::ENABLED: "true"})), "includes the namespace kube-system"),
        ] {
            let found = changed("MutatingWebhookConfiguration", field, &value).check(&[namespace("zone")]);
            let messages: Vec<&str> = found.iter().map(|check| check.message.as_str()).collect();
            assert_eq!(messages.len(), usize::from(!expected.is_empty()), "{field} {value}: {messages:?}");
            assert!(messages.iter().all(|message| message.contains(expected)), "{field} {value}: {messages:?}");
        }
        let added = json!({"matchLabels": {names::ENABLED: "true"}, "matchExpressions": [
            {"key": "control-plane", "operator": "DoesNotExist"},
            {"key": NAME, "operator": "NotIn", "values": ["kube-system"]},
        ]});
        let added = changed("MutatingWebhookConfiguration", "namespaceSelector", &added);
        assert!(added.check(&[namespace("zone")]).is_empty(), "a cloud's exception for namespaces of its own does no harm");
        assert_eq!(added.check(&[namespace("control-plane")]).len(), 1);
    }

    #[test]
    fn the_failure_policies_say_what_happens_without_the_webhook() {
        let said = |kind, policy: &str| changed(kind, "failurePolicy", &json!(policy)).without_webhook();
        let (mutating, validating) = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration");
        assert_eq!(
            said(mutating, "Ignore"),
            "policies and the requests that can destroy data are refused, and new StatefulSets are stored unguarded"
        );
        assert_eq!(said(mutating, "Fail"), "these requests are refused: changes of StatefulSets, policies");
        assert_eq!(said(validating, "Ignore"), "StatefulSets are stored unguarded, and policies unchecked");
    }
}
