//! Checks the permissions of the caller and of the guardian's ServiceAccounts.

use guardian_recognition::rules::{Finding, rule};
use guardian_status::Namespace;
use k8s_openapi::api::admissionregistration::v1::{ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding};
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec, SubjectAccessReview, SubjectAccessReviewSpec,
};
use k8s_openapi::api::rbac::v1::PolicyRule;
use kube::Api;
use kube::api::{ObjectMeta, PostParams};
use serde::Deserialize;

use super::result::{APPLY, unread};
use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::Progress;

/// The manifests with the roles of the guardian's processes.
const SCHEDULER: &str = include_str!("../../../manifests/base/scheduler.yaml");
const CONTROLLER: &str = include_str!("../../../manifests/base/controller-rights.yaml");
const WEBHOOK: &str = include_str!("../../../manifests/base/webhook.yaml");
/// The name of the webhook configurations in them.
const CONFIGURATIONS: &str = "stateful-guardian";

/// A ValidatingAdmissionPolicy, whose binding has the same name.
struct AdmissionPolicy {
    name: &'static str,
    subject: &'static str,
    effect: &'static str,
    without: &'static str,
}

const ADMISSION_POLICIES: [AdmissionPolicy; 4] = [
    AdmissionPolicy {
        name: "guardian-requests",
        subject: "to ask by annotation",
        effect: "only with the permission to create pods/exec",
        without: "anybody who may change a StatefulSet can accept its data",
    },
    AdmissionPolicy {
        name: "guardian-scheduler",
        subject: "of the scheduler",
        effect: "it writes only its own ConfigMaps",
        without: "the scheduler may change all ConfigMaps",
    },
    AdmissionPolicy {
        name: "guardian-ledgers",
        subject: "to change ledgers",
        effect: "only with the permission to create pods/exec",
        without: "hooks can be run by anybody who may write ConfigMaps",
    },
    AdmissionPolicy {
        name: "guardian-updates",
        subject: "to delete pods",
        effect: "not for Kubernetes during a guarded update",
        without: "a slow webhook lets Kubernetes update a pod out of turn",
    },
];

pub(super) async fn check(cluster: &Cluster, installation: &str, webhooks: &str, namespaces: &[Namespace]) -> Vec<Finding> {
    let mut checks = own(cluster, installation).await;
    for (name, manifest) in
        [("guardian-webhook", WEBHOOK), ("guardian-controller", CONTROLLER), ("guardian-scheduler", SCHEDULER)]
    {
        let mut rights = granted(manifest, "ClusterRole", name, None);
        rights.extend(granted(manifest, "Role", name, Some(installation)));
        for right in rights.iter_mut().filter(|right| right.name.as_deref() == Some(CONFIGURATIONS)) {
            right.name = Some(webhooks.to_owned());
        }
        checks.push(service_account(cluster, installation, name, None, rights).await);
    }
    let mut progress = Progress::start();
    for namespace in namespaces.iter().filter(|namespace| namespace.enabled) {
        progress.say(&format!("checking permissions in namespace {}", namespace.name));
        let rights = granted(CONTROLLER, "ClusterRole", "guardian-namespace", Some(&namespace.name));
        checks.push(service_account(cluster, installation, "guardian-controller", Some(&namespace.name), rights).await);
    }
    for policy in &ADMISSION_POLICIES {
        checks.push(admission_policy(cluster, policy).await);
    }
    checks
}

async fn admission_policy(cluster: &Cluster, policy: &AdmissionPolicy) -> Finding {
    let policies: Api<ValidatingAdmissionPolicy> = Api::all(cluster.client.clone());
    let bindings: Api<ValidatingAdmissionPolicyBinding> = Api::all(cluster.client.clone());
    let AdmissionPolicy { name, subject, effect, without } = *policy;
    let both = async { tokio::try_join!(policies.get_metadata_opt(name), bindings.get_metadata_opt(name)) };
    match call(format!("read the ValidatingAdmissionPolicy {name}"), both).await {
        Err(error) => unread(rule::PERMISSIONS, subject, &error),
        Ok((Some(_), Some(_))) => Finding::ok(rule::PERMISSIONS, subject, effect),
        Ok(_) => {
            let message = format!("the ValidatingAdmissionPolicy {name} or its binding is missing, so {without}");
            Finding::error(rule::PERMISSIONS, subject, message, APPLY)
        }
    }
}

/// An object of the manifests. Only a Role or a ClusterRole has rules.
#[derive(Deserialize)]
struct Shipped {
    kind: String,
    metadata: ObjectMeta,
    #[serde(default)]
    rules: Vec<PolicyRule>,
}

/// What a role in these manifests allows, in a namespace or in the whole cluster.
fn granted(manifests: &str, kind: &str, role: &str, namespace: Option<&str>) -> Vec<ResourceAttributes> {
    let objects: Vec<Shipped> = serde_saphyr::from_multiple(manifests).unwrap_or_default();
    let role = objects.into_iter().find(|object| object.kind == kind && object.metadata.name.as_deref() == Some(role));
    let rules = role.map(|role| role.rules).unwrap_or_default();
    let of_rule = |rule: PolicyRule| {
        let groups = rule.api_groups.unwrap_or_default();
        let resources = rule.resources.unwrap_or_default();
        let names: Vec<Option<String>> = rule.resource_names.map_or(vec![None], |names| names.into_iter().map(Some).collect());
        let mut rights = Vec::new();
        for (group, resource) in groups.iter().flat_map(|group| resources.iter().map(move |resource| (group, resource))) {
            for (verb, name) in rule.verbs.iter().flat_map(|verb| names.iter().map(move |name| (verb, name))) {
                rights.push(ResourceAttributes { name: name.clone(), ..attributes(verb, group, resource, namespace) });
            }
        }
        rights
    };
    rules.into_iter().flat_map(of_rule).collect()
}

/// Checks the caller's own permissions. A missing one is not a failure: the result says what to ask an administrator for.
async fn own(cluster: &Cluster, installation: &str) -> Vec<Finding> {
    let enable = [("patch", "", "namespaces"), ("create", "rbac.authorization.k8s.io", "rolebindings")];
    let audit = [("get", "", "pods/log")];
    let run = [("create", "", "pods/exec"), ("update", "", "configmaps")];
    let mut checks = Vec::new();
    let all = [
        ("guardian enable", None, &enable[..]),
        ("guardian audit", Some(installation), &audit[..]),
        ("guardian run in every namespace", None, &run[..]),
    ];
    for (what, namespace, rights) in all {
        let mut missing = None;
        for (verb, group, resource) in rights {
            match may(cluster, attributes(verb, group, resource, namespace)).await {
                Ok(true) => {}
                Ok(false) => missing = missing.or_else(|| Some(format!("you may not {verb} {resource}"))),
                Err(error) => missing = missing.or_else(|| Some(error.to_string())),
            }
        }
        checks.push(match missing {
            None => Finding::ok(rule::YOUR_PERMISSIONS, what, "granted"),
            Some(missing) => {
                Finding::note(rule::YOUR_PERMISSIONS, what, missing, "if you need this, ask an administrator of the cluster")
            }
        });
    }
    checks
}

async fn service_account(
    cluster: &Cluster,
    installation: &str,
    name: &str,
    namespace: Option<&str>,
    rights: Vec<ResourceAttributes>,
) -> Finding {
    let subject = namespace.map_or_else(|| name.to_owned(), |namespace| format!("{name} in {namespace}"));
    let user = format!("system:serviceaccount:{installation}:{name}");
    for right in rights {
        let what = shown(&right);
        match may_other(cluster, &user, right).await {
            Ok(true) => {}
            Ok(false) => {
                let remedy = namespace.map_or_else(
                    || APPLY.to_owned(),
                    |namespace| {
                        format!("run: guardian enable {namespace}. If that does not help, apply the manifests of this version: ClusterRole guardian-namespace is older")
                    },
                );
                return Finding::error(rule::PERMISSIONS, subject, format!("{user} may not {what}"), remedy);
            }
            Err(error) => return unread(rule::PERMISSIONS, subject, &error),
        }
    }
    Finding::ok(rule::PERMISSIONS, subject, "all granted")
}

async fn may(cluster: &Cluster, attributes: ResourceAttributes) -> Result<bool, Failure> {
    let spec = SelfSubjectAccessReviewSpec { resource_attributes: Some(attributes), ..SelfSubjectAccessReviewSpec::default() };
    let review = SelfSubjectAccessReview { spec, ..SelfSubjectAccessReview::default() };
    let api: Api<SelfSubjectAccessReview> = Api::all(cluster.client.clone());
    let answer = call("check your permissions", api.create(&PostParams::default(), &review)).await?;
    Ok(answer.status.is_some_and(|status| status.allowed))
}

async fn may_other(cluster: &Cluster, user: &str, attributes: ResourceAttributes) -> Result<bool, Failure> {
    let spec = SubjectAccessReviewSpec {
        user: Some(user.to_owned()),
        resource_attributes: Some(attributes),
        ..SubjectAccessReviewSpec::default()
    };
    let review = SubjectAccessReview { spec, ..SubjectAccessReview::default() };
    let api: Api<SubjectAccessReview> = Api::all(cluster.client.clone());
    let answer = call(format!("check the permissions of {user}"), api.create(&PostParams::default(), &review)).await?;
    Ok(answer.status.is_some_and(|status| status.allowed))
}

/// `resource` may have a subresource, as in a role: `pods/exec`.
fn attributes(verb: &str, group: &str, resource: &str, namespace: Option<&str>) -> ResourceAttributes {
    let (resource, subresource) = resource.split_once('/').map_or((resource, None), |(of, sub)| (of, Some(sub.to_owned())));
    ResourceAttributes {
        verb: Some(verb.to_owned()),
        group: Some(group.to_owned()),
        resource: Some(resource.to_owned()),
        subresource,
        namespace: namespace.map(str::to_owned),
        ..ResourceAttributes::default()
    }
}

/// As in `patch pods/resize in shop`.
fn shown(right: &ResourceAttributes) -> String {
    let text = |before: &str, part: &Option<String>| part.as_ref().map(|part| format!("{before}{part}")).unwrap_or_default();
    let ResourceAttributes { verb, resource, subresource, name, namespace, .. } = right;
    [text("", verb), text(" ", resource), text("/", subresource), text(" ", name), text(" in ", namespace)].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_asks_for_the_permissions_that_the_manifests_grant() {
        for (manifests, kind, role, namespace, right) in [
            (CONTROLLER, "ClusterRole", "guardian-controller", None, "watch nodes"),
            (CONTROLLER, "ClusterRole", "guardian-namespace", Some("shop"), "create pods/exec in shop"),
            (CONTROLLER, "Role", "guardian-controller", Some("home"), "update leases in home"),
            (WEBHOOK, "ClusterRole", "guardian-webhook", None, "get mutatingwebhookconfigurations stateful-guardian"),
            (WEBHOOK, "Role", "guardian-webhook", Some("home"), "update configmaps guardian-approvals in home"),
        ] {
            let all: Vec<String> = granted(manifests, kind, role, namespace).iter().map(shown).collect();
            assert!(all.iter().any(|shown| shown == right), "{kind} {role}: {all:?}");
        }
    }
}
