//! Searches and edits that go through all fields of an object, including those of a newer Kubernetes.

use std::collections::BTreeSet;

use bytemuck::TransparentWrapper as _;
use serde_json::Value;

use crate::malformed::is_given;
use crate::{Handler, LabelSelector, Model, PodSpec, PodTemplate, Probe, StatefulSet};

impl PodSpec {
    /// The kinds and names of the Secrets and ConfigMaps without which its containers cannot start.
    pub fn required_references(&self) -> BTreeSet<(&'static str, &str)> {
        let mut found = BTreeSet::new();
        collect_references(self.as_json(), &mut found);
        found
    }

    /// Changes each `labelSelector`, such as those of its affinity.
    pub fn edit_label_selectors(&mut self, edit: impl Fn(&mut LabelSelector)) {
        edit_label_selectors(self.json_mut(), &edit);
    }

    /// Rewrites the texts that may name a host: the arguments and variables of its containers, and their probes and handlers.
    pub fn rewrite_addresses(&mut self, rewritten: impl Fn(&str) -> String) {
        rewrite_addresses(self.json_mut(), &rewritten);
    }
}

impl StatefulSet {
    /// All keys and texts in its `spec`.
    pub fn keys_and_texts_of_spec(&self) -> Vec<&str> {
        self.spec().map(keys_and_texts).unwrap_or_default()
    }

    /// Whether `readOnlyRootFilesystem` is true anywhere in its `spec`, even where Kubernetes does not know that field.
    pub fn asks_for_read_only_root(&self) -> bool {
        let mut parts = self.spec().into_iter().flat_map(with_all_parts);
        parts.any(|part| part.get("readOnlyRootFilesystem") == Some(&Value::Bool(true)))
    }
}

impl PodTemplate {
    /// All its keys and texts.
    pub fn keys_and_texts(&self) -> Vec<&str> {
        keys_and_texts(self.as_json())
    }
}

impl Probe {
    /// Whether it has no field.
    pub fn is_empty(&self) -> bool {
        keys(self.as_json()).next().is_none()
    }
}

impl Handler {
    /// Its first key, such as `exec` or `sleep`. A valid handler has exactly one.
    pub fn action(&self) -> Option<&str> {
        keys(self.as_json()).next()
    }
}

/// The fields of a pod's `spec` that lead to commands and addresses.
const ADDRESS_FIELDS: [&str; 15] = [
    "containers",
    "initContainers",
    "command",
    "args",
    "env",
    "value",
    "livenessProbe",
    "readinessProbe",
    "startupProbe",
    "lifecycle",
    "preStop",
    "postStart",
    "exec",
    "httpGet",
    "host",
];

/// A copy without the fields that are null, at any depth.
pub fn without_nulls<M: Model>(part: &M) -> M {
    M::wrap(json_without_nulls(M::peel_ref(part)))
}

fn json_without_nulls(json: &Value) -> Value {
    match json {
        Value::Object(fields) => {
            let present = fields.iter().filter(|(_, value)| !value.is_null());
            present.map(|(key, value)| (key.clone(), json_without_nulls(value))).collect()
        }
        Value::Array(items) => items.iter().map(json_without_nulls).collect(),
        other => other.clone(),
    }
}

fn collect_references<'j>(json: &'j Value, found: &mut BTreeSet<(&'static str, &'j str)>) {
    json.as_array().into_iter().flatten().for_each(|item| collect_references(item, found));
    for (key, value) in json.as_object().into_iter().flatten() {
        let kind = match key.as_str() {
            "secret" | "secretRef" | "secretKeyRef" => Some("Secret"),
            "configMap" | "configMapRef" | "configMapKeyRef" => Some("ConfigMap"),
            _ => None,
        };
        let name = value.get("secretName").or_else(|| value.get("name")).and_then(Value::as_str);
        match kind.zip(name) {
            Some(reference) if !is_given(value.get("optional")) => {
                found.insert(reference);
            }
            _ => collect_references(value, found),
        }
    }
}

fn edit_label_selectors(json: &mut Value, edit: &dyn Fn(&mut LabelSelector)) {
    json.as_array_mut().into_iter().flatten().for_each(|item| edit_label_selectors(item, edit));
    for (key, value) in json.as_object_mut().into_iter().flatten() {
        if key == "labelSelector" {
            edit(LabelSelector::wrap_mut(value));
        }
        edit_label_selectors(value, edit);
    }
}

fn rewrite_addresses(json: &mut Value, rewritten: &dyn Fn(&str) -> String) {
    match json {
        Value::String(text) => *text = rewritten(text),
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite_addresses(item, rewritten)),
        Value::Object(fields) => {
            for (key, value) in fields.iter_mut().filter(|(key, _)| ADDRESS_FIELDS.contains(&key.as_str())) {
                match value {
                    // The first word of a command is a program.
                    Value::Array(words) if key == "command" => {
                        words.iter_mut().skip(1).for_each(|word| rewrite_addresses(word, rewritten));
                    }
                    other => rewrite_addresses(other, rewritten),
                }
            }
        }
        _ => {}
    }
}

/// Whether a phrase occurs in any key or text of an object, or of a part of one.
pub fn mentions<M: Model>(part: &M, phrase: &str) -> bool {
    occurs_in(M::peel_ref(part), phrase)
}

fn occurs_in(json: &Value, phrase: &str) -> bool {
    match json {
        Value::String(text) => text.contains(phrase),
        Value::Array(items) => items.iter().any(|item| occurs_in(item, phrase)),
        Value::Object(members) => members.iter().any(|(key, member)| key.contains(phrase) || occurs_in(member, phrase)),
        _ => false,
    }
}

fn keys(json: &Value) -> impl Iterator<Item = &str> {
    json.as_object().into_iter().flat_map(serde_json::Map::keys).map(String::as_str)
}

fn keys_and_texts(json: &Value) -> Vec<&str> {
    with_all_parts(json).flat_map(|part| keys(part).chain(part.as_str())).collect()
}

/// A value, and all values within it.
fn with_all_parts(json: &Value) -> impl Iterator<Item = &Value> {
    let mut waiting = vec![json];
    std::iter::from_fn(move || {
        let part = waiting.pop()?;
        match part {
            Value::Array(items) => waiting.extend(items),
            Value::Object(members) => waiting.extend(members.values()),
            _ => {}
        }
        Some(part)
    })
}
