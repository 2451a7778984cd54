//! Reads and edits the pod template of a StatefulSet, for pods that stand in for one of its own.

use serde_json::{Value, json};

pub use crate::field::with_only;
use crate::{Container, EnvVar, Model, StatefulSet, Volume, named, names};

/// The user of the guardian's image. Any other than 0 would do.
pub const USER: u32 = 65532;

/// The API server's default: `Always` without a tag or with `latest`, otherwise `IfNotPresent` (`imagePullPolicy`).
pub fn pull_policy(image: &str) -> &'static str {
    let name = image.rsplit('/').next().unwrap_or(image);
    match name.rsplit_once(':') {
        None | Some((_, "latest")) => "Always",
        Some(_) => "IfNotPresent",
    }
}

/// The volumes of the pod with this ordinal, including those of the claim templates.
pub fn volumes(set: &StatefulSet, ordinal: u32) -> Vec<Volume> {
    let templates = set.claim_templates();
    let own = set.pod_spec().volumes().iter().filter(|volume| named(templates, volume.name()).is_none());
    let claimed = templates.iter().map(|template| {
        let name = template.name();
        Volume::from_json(json!({"name": name, "persistentVolumeClaim": {"claimName": set.claim_of(name, ordinal)}}))
    });
    own.cloned().chain(claimed).collect()
}

/// Gives the variables of the downward API the values that they have in the pod with this ordinal.
pub fn fix_variables(container: &mut Container, set: &StatefulSet, ordinal: u32) {
    let pod = names::pod(set.name(), ordinal);
    let mut labels = set.pod_labels();
    labels.extend([(names::POD_NAME.to_owned(), pod.clone()), (names::POD_INDEX.to_owned(), ordinal.to_string())]);
    for variable in container.env_mut().items() {
        let path = variable.field_path();
        let label = path.strip_prefix("metadata.labels['").and_then(|rest| labels.get(rest.strip_suffix("']")?));
        if let Some(value) = label.or((path == "metadata.name").then_some(&pod)) {
            *variable = EnvVar::new(variable.name(), value);
        }
    }
}

/// Calls `rename` with the kind and the name of each Secret and ConfigMap to which a pod template refers.
pub fn rename_references<M: Model>(part: &mut M, rename: &mut dyn FnMut(&'static str, &mut String)) {
    rename_within(M::peel_mut(part), rename);
}

fn rename_within(value: &mut Value, rename: &mut dyn FnMut(&'static str, &mut String)) {
    value.as_array_mut().into_iter().flatten().for_each(|item| rename_within(item, rename));
    for (key, value) in value.as_object_mut().into_iter().flatten() {
        let kind = match key.as_str() {
            "secret" | "secretRef" | "secretKeyRef" | "imagePullSecrets" => "Secret",
            "configMap" | "configMapRef" | "configMapKeyRef" => "ConfigMap",
            _ => {
                rename_within(value, rename);
                continue;
            }
        };
        let references = match value {
            Value::Array(all) => all.as_mut_slice(),
            one => std::slice::from_mut(one),
        };
        for (field, name) in references.iter_mut().filter_map(Value::as_object_mut).flatten() {
            if let ("name" | "secretName", Value::String(name)) = (field.as_str(), name) {
                rename(kind, name);
            }
        }
    }
}
