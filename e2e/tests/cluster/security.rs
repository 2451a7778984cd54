//! A cluster's own rules for the security of pods: what they forbid, the guardian does not ask for.

use guardian_e2e::{Namespace, Outcome, application, eventually, is_guarded, namespace, policy};
use k8s_openapi::api::core::v1;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::admission::policy_text;

/// The SecurityContextConstraints `anyuid` of OpenShift: any user, and no seccomp profile, neither for the pod nor for a container.
const ANY_USER: &str = "!has(object.spec.securityContext.seccompProfile) && \
    object.spec.containers.all(c, !has(c.securityContext) || !has(c.securityContext.seccompProfile)) && \
    (!has(object.spec.initContainers) || \
     object.spec.initContainers.all(c, !has(c.securityContext) || !has(c.securityContext.seccompProfile)))";
/// Those of `restricted-v2`: the user that is asked for lies in the range of the namespace, in which 65534 lies here.
const USERS_OF_A_RANGE: &str = "(!has(object.spec.securityContext.runAsUser) || object.spec.securityContext.runAsUser == 65534) && \
    object.spec.containers.all(c, !has(c.securityContext) || !has(c.securityContext.runAsUser)) && \
    (!has(object.spec.initContainers) || \
     object.spec.initContainers.all(c, !has(c.securityContext) || !has(c.securityContext.runAsUser)))";

#[tokio::test]
async fn where_seccomp_profiles_are_forbidden_guarded_pods_start() -> Outcome {
    namespace::enabled("any-user", async |ns| {
        rule(ns, ANY_USER).await?;
        let mut set = application("app", 1);
        // As images from outside are often run there.
        set["spec"]["template"]["spec"]["securityContext"] = json!({"runAsUser": 0});
        starts(ns, &set).await
    })
    .await
}

#[tokio::test]
async fn where_users_are_limited_to_a_range_guarded_pods_start() -> Outcome {
    namespace::enabled("user-range", async |ns| {
        rule(ns, USERS_OF_A_RANGE).await?;
        starts(ns, &application("app", 1)).await
    })
    .await
}

/// All requests are dry runs, so the installation stays as it is.
#[tokio::test]
async fn guardian_certs_may_change_only_the_ca_bundle_and_the_paths() -> Outcome {
    namespace::not_enabled("certs-limits", async |ns| {
        let own = guardian_e2e::installation();
        let user = format!("--as=system:serviceaccount:{own}:guardian-certs");
        let as_certs = async |arguments: &[&str]| ns.kubectl.run(&[arguments, &[&user, "--dry-run=server"]].concat()).await;
        for kind in ["mutatingwebhookconfiguration", "validatingwebhookconfiguration"] {
            for (path, value, is_allowed) in [
                ("/webhooks/0/clientConfig/caBundle", json!("YQ=="), true),
                ("/webhooks/1/clientConfig/service/path", json!("/other"), true),
                ("/webhooks/1/clientConfig/service/name", json!("other"), false),
                ("/webhooks/0/clientConfig", json!({"url": "https://example.com"}), false),
                ("/webhooks/1/rules/0/resources", json!(["secrets"]), false),
                ("/webhooks/0/namespaceSelector", json!({}), false),
                ("/webhooks", json!([]), false),
                ("/metadata/finalizers", json!(["example.com/other"]), false),
            ] {
                let patch = json!([{"op": "add", "path": path, "value": value}]).to_string();
                let done = as_certs(&["patch", kind, "stateful-guardian", "--type=json", "-p", &patch]).await?;
                let result = (done.code == Some(0), done.stderr.contains("may change only the caBundle"));
                assert_eq!(result, (is_allowed, !is_allowed), "{kind} {path}: {}", done.stderr);
            }
        }
        let said = as_certs(&["create", "secret", "generic", "other", "-n", &own]).await?.stderr;
        assert!(said.contains("may create only the Secret"), "{said}");
        Ok(())
    })
    .await
}

async fn starts(ns: &Namespace, set: &Value) -> Outcome {
    let text = policy_text("app", "hooks: {init: {command: ['true']}, preStop: {command: ['true']}, join: {command: ['true']}}");
    ns.kubectl.apply_objects(&[policy("app", &text, &[]), set.clone()]).await?;
    ns.ready("app-0").await?;
    assert!(is_guarded(&ns.kubectl.get("statefulset", "app").await?));
    Ok(())
}

/// Has the API server refuse pods of the namespace for which the expression is false. The rule goes with the namespace.
async fn rule(ns: &Namespace, expression: &str) -> Outcome {
    let namespace = Api::<v1::Namespace>::all(ns.client.clone()).get(&ns.name).await?;
    let owner = json!([{"apiVersion": "v1", "kind": "Namespace", "name": ns.name, "uid": namespace.uid()}]);
    let metadata = json!({"name": ns.name, "ownerReferences": owner});
    ns.kubectl
        .apply_objects(&[
            json!({
                "apiVersion": "admissionregistration.k8s.io/v1",
                "kind": "ValidatingAdmissionPolicy",
                "metadata": metadata,
                "spec": {
                    "matchConstraints": {"resourceRules": [
                        {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]},
                    ]},
                    "validations": [{"expression": expression}],
                },
            }),
            json!({
                "apiVersion": "admissionregistration.k8s.io/v1",
                "kind": "ValidatingAdmissionPolicyBinding",
                "metadata": metadata,
                "spec": {
                    "policyName": ns.name,
                    "validationActions": ["Deny"],
                    "matchResources": {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": ns.name}}},
                },
            }),
        ])
        .await?;
    let forbidden = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "forbidden"},
        "spec": {"containers": [{
            "name": "app",
            "image": "busybox:1.35",
            "securityContext": {"runAsUser": 1, "seccompProfile": {"type": "RuntimeDefault"}},
        }]},
    });
    eventually("the rule applies", async || {
        let done = ns.kubectl.with_input(&["create", "--dry-run=server", "-f", "-"], &forbidden.to_string()).await?;
        if done.ok().is_err() { Ok(()) } else { Err(guardian_e2e::Failure::Unexpected("the pod is accepted".to_owned())) }
    })
    .await
}
