//! Services that select one pod by its name or index. Many charts lead to their primary that way, because it is always their first pod.
//!
//! With `role.pinned: move`, such a selector gets the role label in place of the pod. The annotation [`names::PINNED`] keeps the entries that were
//! taken out, so that the Service can be restored without a policy or a ledger.

use std::collections::BTreeMap;

use crate::names;
use serde_json::{Map, Value, json};

/// The selector of a Service.
pub type Selector = BTreeMap<String, String>;

/// The entries of a selector that choose one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pin(Selector);

impl Pin {
    /// Finds them in a selector.
    #[must_use]
    pub fn of(selector: &Selector) -> Option<Self> {
        Self::among(selector.iter().map(|(key, value)| (key.as_str(), value.as_str())))
    }

    /// Reads the value of the annotation, such as `statefulset.kubernetes.io/pod-name=db-0`.
    #[must_use]
    pub fn parse(annotation: &str) -> Option<Self> {
        Self::among(annotation.split(',').filter_map(|entry| entry.split_once('=')))
    }

    fn among<'e>(entries: impl Iterator<Item = (&'e str, &'e str)>) -> Option<Self> {
        let pins = entries.filter(|(key, _)| [names::POD_NAME, names::POD_INDEX].contains(key));
        let pins: Selector = pins.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        (!pins.is_empty()).then_some(Self(pins))
    }

    /// The value of the annotation.
    #[must_use]
    pub fn annotation(&self) -> String {
        self.0.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
    }

    /// The labels that it selects by.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The name of the pod in this StatefulSet.
    #[must_use]
    pub fn pod(&self, set: &str) -> String {
        let by_index = || format!("{set}-{}", self.0.get(names::POD_INDEX).map(String::as_str).unwrap_or_default());
        self.0.get(names::POD_NAME).cloned().unwrap_or_else(by_index)
    }
}

/// The merge patch that makes a pinned Service select a role. `None` if the Service is not pinned.
#[must_use]
pub fn to_role(selector: &Selector, role: &str) -> Option<Value> {
    let pin = Pin::of(selector)?;
    let mut entries: Map<String, Value> = pin.keys().map(|key| (key.to_owned(), Value::Null)).collect();
    entries.insert(names::ROLE.to_owned(), json!(role));
    Some(json!({"metadata": {"annotations": {(names::PINNED): pin.annotation()}}, "spec": {"selector": entries}}))
}

/// The merge patch that undoes [`to_role`]. If the owner has chosen a pod or removed the role since, that choice stays.
#[must_use]
pub fn to_pod(selector: &Selector, annotation: &str) -> Value {
    let mut entries = Map::new();
    if let Some(Pin(before)) = Pin::parse(annotation).filter(|_| selector.contains_key(names::ROLE)) {
        let restored = before.into_iter().filter(|_| Pin::of(selector).is_none());
        entries.extend(restored.map(|(key, value)| (key, json!(value))));
        entries.insert(names::ROLE.to_owned(), Value::Null);
    }
    json!({"metadata": {"annotations": {(names::PINNED): null}}, "spec": {"selector": entries}})
}

#[cfg(test)]
mod tests {
    use guardian_test_json::{text, texts};

    use super::*;

    fn service(selector: &Value) -> Value {
        json!({"metadata": {"annotations": {}}, "spec": {"selector": selector}})
    }

    fn moved(mut service: Value) -> Value {
        let patch = to_role(&texts(&service, "/spec/selector"), "primary").unwrap();
        json_patch::merge(&mut service, &patch);
        service
    }

    fn restored(mut service: Value) -> Value {
        let patch =
            to_pod(&texts(&service, "/spec/selector"), text(&service, "/metadata/annotations/stateful-guardian.io~1pinned"));
        json_patch::merge(&mut service, &patch);
        service
    }

    #[test]
    fn a_service_that_was_moved_to_a_role_is_restored_exactly() {
        let (name, index) = (names::POD_NAME, names::POD_INDEX);
        for selector in
            [json!({"a": "b", name: "db-0"}), json!({"a": "b", index: "0"}), json!({"a": "b", name: "db-0", index: "0"})]
        {
            let original = service(&selector);
            assert_eq!(Pin::of(&texts(&original, "/spec/selector")).unwrap().pod("db"), "db-0");
            assert_eq!(moved(original.clone())["spec"]["selector"], json!({"a": "b", (names::ROLE): "primary"}));
            assert_eq!(restored(moved(original.clone())), original);
        }
    }

    #[test]
    fn what_the_owner_has_selected_since_is_not_overwritten() {
        let rows = [
            (json!({"a": "c"}), json!({"a": "c"})),
            (json!({(names::ROLE): "primary", (names::POD_NAME): "db-1"}), json!({(names::POD_NAME): "db-1"})),
        ];
        for (written, expected) in rows {
            let mut edited = moved(service(&json!({(names::POD_NAME): "db-0"})));
            edited["spec"]["selector"] = written;
            assert_eq!(restored(edited), service(&expected));
        }
    }
}
