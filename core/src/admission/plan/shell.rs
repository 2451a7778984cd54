//! `guardian-init-shell`: copies a static BusyBox into the emptyDir, for images without a shell.

use serde_json::{Value, json};

use super::super::digest;
use super::super::tree::View;
use super::draft::{Context, Draft, InitContainer};
use super::init::{USER, own_resources, pull_policy};
use crate::names;

/// Adds the init container if the policy has `inject.shell`. It runs before `guardian-init`, which otherwise creates the directory
/// empty, so that no container of the pod can put programs there.
pub(super) fn change(cx: &Context<'_>, draft: &mut Draft<'_>) {
    let Some(image) = &cx.policy.inject.shell else { return };
    let security = |of: Option<View<'_>>| of.and_then(|of| of.get("securityContext")).map(View::value).unwrap_or_default();
    let (pod, application) = (security(cx.template.get("spec")), security(Some(cx.container(None))));
    let mut container = shell_container(image, names::SHELL_PATH, &pod, &application);
    if let Value::Object(fields) = &mut container {
        fields.insert("resources".to_owned(), serde_json::from_str(&own_resources(cx)).unwrap_or_default());
        fields.insert("volumeMounts".to_owned(), json!([{"mountPath": names::MOUNT_PATH, "name": names::VOLUME}]));
    }
    let json = container.to_string();
    draft.init_containers.push(InitContainer { name: names::INIT_SHELL, digest: digest::of_bytes(json.as_bytes()), json });
    draft.changes.push(names::INIT_SHELL);
}

/// An init container without mounts and resources that installs the BusyBox of `image` in `directory`. `pod` and `application` are the
/// security contexts of the pod and of the application's container.
#[must_use]
pub fn shell_container(image: &str, directory: &str, pod: &Value, application: &Value) -> Value {
    let script = r#"mkdir -p "$0" && cp -f /bin/busybox "$0" && "$0"/busybox --install -s "$0""#;
    json!({
        "name": names::INIT_SHELL,
        "image": image,
        "imagePullPolicy": pull_policy(image),
        "command": ["/bin/sh", "-c", script, directory],
        "securityContext": security_context(pod, application),
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "FallbackToLogsOnError",
    })
}

/// BusyBox images run as root. So the container gets the application's user, or any other one where root is forbidden. Otherwise it
/// names none, because a namespace may prescribe a range of users.
fn security_context(pod: &Value, application: &Value) -> Value {
    let setting = |name: &str| application.get(name).or_else(|| pod.get(name)).filter(|value| !value.is_null()).cloned();
    let forbids_root = setting("runAsNonRoot") == Some(Value::Bool(true));
    let fields = [
        ("allowPrivilegeEscalation", Some(json!(false))),
        ("capabilities", Some(json!({"drop": ["ALL"]}))),
        ("readOnlyRootFilesystem", Some(json!(true))),
        ("runAsNonRoot", setting("runAsNonRoot")),
        ("runAsUser", setting("runAsUser").or_else(|| forbids_root.then(|| json!(USER)))),
        ("seccompProfile", application.get("seccompProfile").filter(|profile| !profile.is_null()).cloned()),
    ];
    Value::Object(fields.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_container_can_start_wherever_the_application_can() {
        let (forbids_root, none) = (json!({"runAsNonRoot": true}), Value::Null);
        for (pod, application, user) in [
            (&none, &none, None),
            (&forbids_root, &none, Some(65532)),
            (&none, &forbids_root, Some(65532)),
            (&json!({"runAsUser": 999}), &forbids_root, Some(999)),
            (&json!({"runAsUser": 0}), &json!({"runAsUser": 1000}), Some(1000)),
        ] {
            assert_eq!(security_context(pod, application)["runAsUser"].as_u64(), user, "{pod} {application}");
        }
    }
}
