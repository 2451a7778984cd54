//! `guardian-init-shell`: copies a static BusyBox into the emptyDir, for images without a shell.

use guardian_objects::{PodSecurityContext, SecurityContext, names};
use guardian_recognition::image_programs::shell_container;
use serde_json::{Value, json};

use super::super::digest;
use super::draft::{Context, Draft, InitContainer, mount};
use super::init::own_resources;

/// Adds the init container if the policy has `inject.shell`. It runs before `guardian-init`, which otherwise creates the directory
/// empty, so that no container of the pod can put programs there.
pub(super) fn change(cx: &Context<'_>, draft: &mut Draft) {
    let Some(image) = &cx.policy.inject.shell else { return };
    let security = |of: Option<&Value>| of.and_then(|of| of.get("securityContext")).cloned().unwrap_or_default();
    let pod = PodSecurityContext::from_json(security(cx.template.get("spec")));
    let application = SecurityContext::from_json(security(Some(cx.container(None))));
    let mut container = shell_container(image, names::SHELL_PATH, &pod, &application).into_json();
    if let Value::Object(fields) = &mut container {
        fields.insert("resources".to_owned(), own_resources(cx));
        fields.insert("volumeMounts".to_owned(), json!([mount()]));
    }
    let digest = digest::of_bytes(container.to_string().as_bytes());
    draft.init_containers.push(InitContainer { name: names::INIT_SHELL, container, digest });
    draft.changes.push(names::INIT_SHELL);
}
