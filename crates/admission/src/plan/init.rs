//! `guardian-init`: installs the runner and the hooks that the pod runs by itself into the emptyDir.

use std::borrow::Cow;

use guardian_hook::protocol::{Installed, SPEC_VARIABLE};
use guardian_objects::names;
use guardian_objects::pod_template::{USER, pull_policy};
use serde_json::Value;

use super::super::digest;
use super::super::limits::{Limits, Named};
use super::super::tree::{self, View};
use super::draft::{Context, Draft, InitContainer, MOUNT, resources, with_resources};

/// Adds the init container. It comes before those that need the runner.
///
/// Fields that the API server would default are written with these defaults, so that the next comparison finds no difference.
pub(super) fn change(cx: &Context<'_>, installed: &Installed, draft: &mut Draft<'_>) -> Result<(), String> {
    let spec = installed.encode().map_err(|error| format!("not guarded: policy {}: {error}", cx.policy.name))?;
    let image = tree::json(&cx.settings.image);
    let json = [
        r#"{"name":""#,
        names::INIT,
        r#"","command":["/guardian-hook","install"],"env":[{"name":"GUARDIAN_POD","valueFrom":"#,
        r#"{"fieldRef":{"apiVersion":"v1","fieldPath":"metadata.name"}}},{"name":"GUARDIAN_POD_UID","valueFrom":"#,
        r#"{"fieldRef":{"apiVersion":"v1","fieldPath":"metadata.uid"}}},{"name":"GUARDIAN_NAMESPACE","valueFrom":"#,
        r#"{"fieldRef":{"apiVersion":"v1","fieldPath":"metadata.namespace"}}},{"name":""#,
        SPEC_VARIABLE,
        r#"","value":""#,
        &spec, // base64
        r#""}],"image":"#,
        &image,
        r#","imagePullPolicy":""#,
        pull_policy(&cx.settings.image),
        r#"","resources":"#,
        &own_resources(cx),
        r#","securityContext":"#,
        &security_context(cx),
        r#","terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File","volumeMounts":["#,
        MOUNT,
        "]}",
    ]
    .concat();
    let digest = digest::of_bytes(json.as_bytes());
    draft.init_containers.push(InitContainer { name: names::INIT, json, digest });
    draft.changes.push(names::INIT);
    Ok(())
}

/// The requests that suffice to copy the runner.
const SMALL: [(Named, &str); 2] = [(Named("cpu"), "10m"), (Named("memory"), "16Mi")];

/// The application's limits, with small requests. A pod reserves the largest request of its init containers for its whole life, even
/// after a vertical autoscaler has lowered that of the application. The application's requests are copied if a LimitRange may forbid
/// small ones. Without knowledge of the namespace, the earlier choice stays.
pub(super) fn own_resources(cx: &Context<'_>) -> String {
    let application = cx.container(None);
    let was_small = || {
        let written = |resource: Named| cx.init_resources?.at(&["requests", resource.0])?.as_str();
        SMALL
            .iter()
            .any(|(resource, small)| is_above(application, *resource, small) && written(*resource).as_deref() == Some(small))
    };
    if !can_request_less(application) || !cx.limits.map_or_else(was_small, Limits::allow_any_request) {
        return resources(application);
    }
    with_resources(application, |kind, name, own| match SMALL.iter().find(|(resource, _)| resource.0 == name) {
        Some((resource, small)) if kind == "requests" && is_above(application, *resource, small) => Cow::Owned(tree::json(small)),
        _ => Cow::Borrowed(own),
    })
}

/// Whether `guardian-init` can request less than this container. In a pod of the class Guaranteed, it has to request its limits.
pub(crate) fn can_request_less(container: View<'_>) -> bool {
    let is_guaranteed = SMALL.iter().all(|(resource, _)| {
        let [request, limit] = ["requests", "limits"].map(|kind| amount(container, kind, *resource));
        limit.is_some() && request.is_none_or(|request| Some(request) == limit)
    });
    !is_guaranteed && SMALL.iter().any(|(resource, small)| is_above(container, *resource, small))
}

fn is_above(container: View<'_>, resource: Named, small: &str) -> bool {
    amount(container, "requests", resource) > resource.parse(small)
}

fn amount(container: View<'_>, kind: &str, resource: Named) -> Option<u64> {
    let text = container.at(&["resources", kind, resource.0])?.value();
    resource.parse(text.as_str().map_or_else(|| text.to_string(), str::to_owned).as_str())
}

/// What the Pod Security Standard `restricted` requires. The user is set only if the pod's own is root: a namespace may prescribe a
/// range of users, so otherwise the pod's or the image's user is right. A seccomp profile is set only if the application's container has one: that of
/// the pod applies anyway, and some namespaces forbid any, such as those with the SecurityContextConstraints `anyuid` of OpenShift.
fn security_context(cx: &Context<'_>) -> String {
    let own = cx.template.at(&["spec", "securityContext"]).map(View::value).unwrap_or_default();
    let root = own.get("runAsUser").and_then(Value::as_u64) == Some(0);
    let profile = cx.container(None).at(&["securityContext", "seccompProfile"]).filter(|profile| !profile.is_empty());
    [
        r#"{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true,"runAsNonRoot":true"#,
        &if root { format!(r#","runAsUser":{USER}"#) } else { String::new() },
        &profile.map(|profile| format!(r#","seccompProfile":{}"#, profile.value())).unwrap_or_default(),
        "}",
    ]
    .concat()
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
