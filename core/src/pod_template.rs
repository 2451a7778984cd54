//! Reads and edits the pod template of a StatefulSet, for pods that stand in for one of its own.

use serde_json::{Map, Value, json};

use crate::kubernetes::{self, list, name_of, text, texts};
use crate::names;

/// The user of the guardian's image. Any other than 0 would do.
pub(crate) const USER: u32 = 65532;

/// The API server's default: `Always` without a tag or with `latest`, otherwise `IfNotPresent` (`imagePullPolicy`).
pub(crate) fn pull_policy(image: &str) -> &'static str {
    let name = image.rsplit('/').next().unwrap_or(image);
    match name.rsplit_once(':') {
        None | Some((_, "latest")) => "Always",
        Some(_) => "IfNotPresent",
    }
}

/// The volumes of the pod with this ordinal, including those of the claim templates.
pub(crate) fn volumes(set: &Value, ordinal: u32) -> Vec<Value> {
    let templates: Vec<&str> = list(set, "/spec/volumeClaimTemplates").iter().map(kubernetes::name).collect();
    let pod = names::pod(kubernetes::name(set), ordinal);
    let claimed = |name: &&str| json!({"name": name, "persistentVolumeClaim": {"claimName": format!("{name}-{pod}")}});
    let own = list(set, "/spec/template/spec/volumes").iter().filter(|volume| !templates.contains(&name_of(volume)));
    own.cloned().chain(templates.iter().map(claimed)).collect()
}

/// Gives the variables of the downward API the values that they have in the pod with this ordinal.
pub(crate) fn fix_variables(container: &mut Value, set: &Value, ordinal: u32) {
    let (pod, mut labels) = (names::pod(kubernetes::name(set), ordinal), texts(set, "/spec/template/metadata/labels"));
    labels.extend([(names::POD_NAME.to_owned(), pod.clone()), (names::POD_INDEX.to_owned(), ordinal.to_string())]);
    for variable in items(container, "/env") {
        let path = text(variable, "/valueFrom/fieldRef/fieldPath");
        let label = path.strip_prefix("metadata.labels['").and_then(|rest| labels.get(rest.strip_suffix("']")?));
        if let Some(value) = label.or((path == "metadata.name").then_some(&pod)) {
            *variable = json!({"name": name_of(variable), "value": value});
        }
    }
}

/// Calls `rename` with the kind and the name of each Secret and ConfigMap to which a pod template refers.
pub fn rename_references(value: &mut Value, rename: &mut dyn FnMut(&'static str, &mut String)) {
    value.as_array_mut().into_iter().flatten().for_each(|item| rename_references(item, rename));
    for (key, value) in value.as_object_mut().into_iter().flatten() {
        let kind = match key.as_str() {
            "secret" | "secretRef" | "secretKeyRef" | "imagePullSecrets" => "Secret",
            "configMap" | "configMapRef" | "configMapKeyRef" => "ConfigMap",
            _ => {
                rename_references(value, rename);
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

/// An object with only these members of another.
pub(crate) fn members<'v>(object: impl Into<Option<&'v Value>>, keys: &[&str]) -> Value {
    let object = object.into();
    Value::Object(keys.iter().filter_map(|key| Some(((*key).to_owned(), object?.get(key)?.clone()))).collect::<Map<_, _>>())
}

/// The items of the list at this path, to change them.
pub(crate) fn items<'v>(object: &'v mut Value, pointer: &str) -> impl Iterator<Item = &'v mut Value> + use<'v> {
    object.pointer_mut(pointer).and_then(Value::as_array_mut).into_iter().flatten()
}
