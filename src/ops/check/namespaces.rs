//! Checks the enabled namespaces: the controller's permissions, and whether the API server calls the webhook.

use guardian_objects::WebhookRefusal;
use guardian_objects::names::POLICY_WEBHOOK;
use guardian_recognition::rules::{Finding, rule};
use guardian_status::Namespace;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::Api;

use super::result::{APPLY, unread};
use crate::plumbing::approve::submit_invalid_policy;
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;
use crate::plumbing::namespace::{CONTROLLER, is_for, is_label_enough};

pub(super) async fn check(cluster: &Cluster, installation: &str, namespaces: &[Namespace]) -> Vec<Finding> {
    let mut checks = Vec::new();
    let mut progress = Progress::start();
    for namespace in namespaces {
        progress.say(&format!("checking namespace {}", namespace.name));
        if namespace.enabled {
            checks.push(binding(cluster, installation, &namespace.name).await);
        } else {
            let message = "it is not enabled: nothing is guarded there";
            checks.push(Finding::note(
                rule::NAMESPACE,
                &namespace.name,
                message,
                format!("run: guardian enable {}", namespace.name),
            ));
        }
    }
    checks.extend(approved(cluster, namespaces).await);
    checks.push(match namespaces.iter().find(|namespace| namespace.enabled) {
        Some(namespace) => asked(submit_invalid_policy(cluster, &namespace.name).await, &namespace.name, installation),
        None => Finding::note(
            rule::WEBHOOK_IS_CALLED,
            "",
            "there is no enabled namespace in which this could be tested",
            "enable one: guardian enable NAMESPACE",
        ),
    });
    checks
}

/// Whether the controller may work there.
pub(super) async fn binding(cluster: &Cluster, installation: &str, namespace: &str) -> Finding {
    let bindings: Api<RoleBinding> = cluster.api(namespace);
    let remedy = format!("run: guardian enable {namespace}");
    match call(format!("read the RoleBindings of {namespace}"), bindings.get_opt(CONTROLLER)).await {
        Err(error) => unread(rule::NAMESPACE, namespace, &error),
        Ok(None) if is_label_enough(cluster).await => {
            Finding::ok(rule::NAMESPACE, namespace, "enabled, and the controller has its permissions in all enabled namespaces")
        }
        Ok(None) => {
            let message = format!("the RoleBinding {CONTROLLER} is missing, so no hooks run there");
            Finding::error(rule::NAMESPACE, namespace, message, remedy)
        }
        Ok(Some(binding)) => {
            if is_for(&binding, installation) {
                return Finding::ok(rule::NAMESPACE, namespace, "enabled, and the controller has its permissions");
            }
            let message = format!("the RoleBinding {CONTROLLER} belongs to another installation than {installation}");
            Finding::error(rule::NAMESPACE, namespace, message, format!("delete it, then {remedy}"))
        }
    }
}

/// Checks whether the policies of the enabled namespaces are in force.
async fn approved(cluster: &Cluster, namespaces: &[Namespace]) -> Vec<Finding> {
    let name = rule::POLICIES;
    let approvals = match cluster.approvals().await {
        Ok((Some(approvals), None)) => approvals,
        Ok((Some(_), Some(lost))) => {
            let remedy = format!("{APPLY}; then run `guardian policy approve`");
            return vec![Finding::error(name, "", lost, remedy)];
        }
        Ok((None, unknown)) => {
            let remedy =
                "name the namespace of the guardian with --installation, or ask somebody who has the permission to read it";
            return vec![Finding::note(name, "", unknown.unwrap_or_default(), remedy)];
        }
        Err(error) => return vec![unread(name, "", &error)],
    };
    let mut checks = Vec::new();
    for Namespace { name: namespace, .. } in namespaces.iter().filter(|namespace| namespace.enabled) {
        let policies = cluster.policies(namespace, Some(&approvals)).await;
        checks.push(match policies {
            Err(error) => unread(name, namespace, &error),
            Ok(policies) => match policies.facts.waiting.get(namespace) {
                None => Finding::ok(name, namespace, "all are approved"),
                Some(waiting) => {
                    let names = waiting.keys().map(String::as_str).collect::<Vec<_>>().join(" ");
                    let message = format!("not approved, so not in force as stored: {names}");
                    Finding::error(name, namespace, message, format!("run: guardian policy approve -n {namespace} {names}"))
                }
            },
        });
    }
    checks
}

/// What the API server's answer says about the webhook.
fn asked(answer: Result<(), Failure>, namespace: &str, installation: &str) -> Finding {
    let name = rule::WEBHOOK_IS_CALLED;
    let Err(error) = answer else {
        let message = "an invalid policy was accepted: the API server does not call the webhook for this namespace";
        let remedy = "compare the namespaceSelector of the ValidatingWebhookConfiguration with the namespace's labels";
        return Finding::error(name, namespace, message, remedy);
    };
    let text = without_secret(&error.to_string());
    match WebhookRefusal::of(&text, POLICY_WEBHOOK) {
        Some(WebhookRefusal::Unreachable) => {
            let remedy = format!(
                "check that the webhook's pods are ready, and that neither a NetworkPolicy, a firewall nor a missing Konnectivity agent \
                 blocks the API server: kubectl -n {installation} get pods,endpointslices,networkpolicies"
            );
            Finding::error(name, namespace, text, remedy)
        }
        Some(WebhookRefusal::Denied) => Finding::ok(name, namespace, "it rejected an invalid policy, as it should"),
        None => unread(name, namespace, &error),
    }
}

/// The API server's message contains the URL of the webhook, with its secret path.
fn without_secret(message: &str) -> String {
    let is_secret = |word: &&str| webhook_certs::is_secret(Some(word));
    let secrets: Vec<&str> = message.split(|c: char| !c.is_ascii_hexdigit()).filter(is_secret).collect();
    secrets.iter().fold(message.to_owned(), |text, secret| text.replace(secret, "..."))
}

#[cfg(test)]
mod tests {
    use guardian_cluster::ApiError;
    use guardian_policy::finding::Severity;
    use kube::core::Status;

    use super::*;

    fn refused(code: u16, message: &str) -> Failure {
        let status = Status { code, message: message.to_owned(), ..Status::default() };
        ApiError::Failed { what: "try".into(), source: kube::Error::Api(Box::new(status)) }.into()
    }

    #[test]
    fn a_refusal_of_ours_alone_shows_that_we_are_asked() {
        let cases = [
            (Err(refused(422, "admission webhook \"policies.stateful-guardian.io\" denied the request: no")), Severity::Ok),
            (Ok(()), Severity::Error),
            (
                Err(refused(500, "failed calling webhook \"policies.stateful-guardian.io\": no endpoints available")),
                Severity::Error,
            ),
            (Err(refused(403, "configmaps is forbidden: User \"a\" cannot create")), Severity::Note),
            (Err(refused(503, "too busy")), Severity::Error),
        ];
        for (answer, state) in cases {
            let check = asked(answer, "shop", "stateful-guardian");
            assert_eq!(check.severity, state, "{check:?}");
            assert_eq!(check.remedy.is_empty(), state == Severity::Ok, "{check:?}");
        }
    }
}
