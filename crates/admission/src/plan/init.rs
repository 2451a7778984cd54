//! `guardian-init`: installs the runner and the hooks that the pod runs by itself into the emptyDir.

use crate::json::Lookup as _;

use guardian_hook::protocol::{Installed, SPEC_VARIABLE};
use guardian_objects::names;
use guardian_objects::pod_template::{USER, pull_policy};
use serde_json::Value;
use serde_json::json;

use super::super::digest;
use super::super::limits::{Limits, Named};
use super::draft::{Context, Draft, InitContainer, amount_of, mount, resources, with_resources};

/// Adds the init container. It comes before those that need the runner.
///
/// Fields that the API server would default are written with these defaults, so that the next comparison finds no difference.
pub(super) fn change(cx: &Context<'_>, installed: &Installed, draft: &mut Draft) -> Result<(), String> {
    let spec = installed.encode().map_err(|error| format!("not guarded: policy {}: {error}", cx.policy.name))?;
    let of_pod =
        |name: &str, path: &str| json!({"name": name, "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": path}}});
    let mut container = json!({
        "command": ["/guardian-hook", "install"],
        "env": [
            of_pod("GUARDIAN_POD", "metadata.name"),
            of_pod("GUARDIAN_POD_UID", "metadata.uid"),
            of_pod("GUARDIAN_NAMESPACE", "metadata.namespace"),
            {"name": SPEC_VARIABLE, "value": spec},
        ],
        "image": cx.settings.image,
        "imagePullPolicy": pull_policy(&cx.settings.image),
        "resources": own_resources(cx),
        "securityContext": security_context(cx),
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
        "volumeMounts": [mount()],
    });
    // Stored templates have the digest of a text with the name in front.
    let text = serde_json::to_vec(&container).unwrap_or_default();
    let with_name = [br#"{"name":"guardian-init","#, text.get(1..).unwrap_or_default()].concat();
    json_patch::merge(&mut container, &json!({"name": names::INIT}));
    draft.init_containers.push(InitContainer { name: names::INIT, container, digest: digest::of_bytes(&with_name) });
    draft.changes.push(names::INIT);
    Ok(())
}

/// The requests that suffice to copy the runner.
const SMALL: [(Named, &str); 2] = [(Named("cpu"), "10m"), (Named("memory"), "16Mi")];

/// The application's limits, with small requests. A pod reserves the largest request of its init containers for its whole life, even
/// after a vertical autoscaler has lowered that of the application. The application's requests are copied if a LimitRange may forbid
/// small ones. Without knowledge of the namespace, the earlier choice stays.
pub(super) fn own_resources(cx: &Context<'_>) -> Value {
    let application = cx.container(None);
    let was_small = || {
        let written = |resource: Named| cx.init_resources?.at(&["requests", resource.0])?.as_str();
        SMALL.iter().any(|(resource, small)| is_above(application, *resource, small) && written(*resource) == Some(*small))
    };
    if !can_request_less(application) || !cx.limits.map_or_else(was_small, Limits::allow_any_request) {
        return resources(application);
    }
    with_resources(application, |kind, name| {
        let (resource, small) = SMALL.iter().find(|(resource, _)| resource.0 == name)?;
        (kind == "requests" && is_above(application, *resource, small)).then(|| (*small).to_owned())
    })
}

/// Whether `guardian-init` can request less than this container. In a pod of the class Guaranteed, it has to request its limits.
pub(crate) fn can_request_less(container: &Value) -> bool {
    let is_guaranteed = SMALL.iter().all(|(resource, _)| {
        let [request, limit] = ["requests", "limits"].map(|kind| amount_of(container, kind, *resource));
        limit.is_some() && request.is_none_or(|request| Some(request) == limit)
    });
    !is_guaranteed && SMALL.iter().any(|(resource, small)| is_above(container, *resource, small))
}

fn is_above(container: &Value, resource: Named, small: &str) -> bool {
    amount_of(container, "requests", resource) > resource.parse(small)
}

/// What the Pod Security Standard `restricted` requires. The user is set only if the pod's own is root: a namespace may prescribe a
/// range of users, so otherwise the pod's or the image's user is right. A seccomp profile is set only if the application's container has one: that of
/// the pod applies anyway, and some namespaces forbid any, such as those with the SecurityContextConstraints `anyuid` of OpenShift.
fn security_context(cx: &Context<'_>) -> Value {
    let is_root = cx.template.at(&["spec", "securityContext", "runAsUser"]).is_some_and(|user| user == 0);
    let profile = cx.container(None).at(&["securityContext", "seccompProfile"]).filter(|profile| !profile.is_empty());
    let mut context = json!({
        "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": true,
        "runAsNonRoot": true,
    });
    json_patch::merge(&mut context, &json!({"runAsUser": is_root.then_some(USER), "seccompProfile": profile}));
    context
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pull_policy_is_the_one_the_api_server_would_default() {
        let cases = [
            ("guardian", "Always"),
            ("guardian:latest", "Always"),
            ("host:5000/guardian", "Always"),
            ("host:5000/guardian:1.2", "IfNotPresent"),
            ("guardian@sha256:0123", "IfNotPresent"),
            ("guardian:latest@sha256:0123", "IfNotPresent"),
        ];
        for (image, expected) in cases {
            assert_eq!(pull_policy(image), expected, "{image}");
        }
    }
}
