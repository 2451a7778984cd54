//! The policies among the objects of a file.

use std::collections::BTreeMap;

use guardian_objects::{ConfigMap, Object, StatefulSet, names};
use guardian_policy::{Invalid, Policy};
use serde_json::Value;

use super::{Document, stored};

/// The kinds that the guardian reads.
const KINDS: [&str; 5] = ["StatefulSet", "ConfigMap", "Service", "PodDisruptionBudget", "PriorityClass"];

/// What an object has to do with policies.
#[derive(Debug)]
pub(crate) enum Found {
    /// It is a ConfigMap with the policy label.
    Policy(Result<Box<Policy>, Wrong>),
    /// It is a policy, but not in a ConfigMap.
    Bare,
    /// It is a ConfigMap that contains a policy, but does not have the label.
    WithoutLabel,
}

/// Why a ConfigMap is not a valid policy.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Wrong {
    #[error("{} is not a string: write it in quotes", .0.join("."))]
    NoText(Vec<String>),
    #[error(transparent)]
    Invalid(#[from] Invalid),
}

impl Document {
    /// The policy that it is, or nearly is.
    pub(crate) fn policy(&self) -> Option<Found> {
        if self.value.kind() == guardian_policy::KIND {
            return Some(Found::Bare);
        }
        let map = stored(self.value.as_kind::<ConfigMap>()?);
        match map.label_as_written(names::POLICY) {
            Some(Value::String(label)) if label == "true" => return Some(Found::Policy(read(&map))),
            None | Some(Value::String(_)) => {}
            Some(_) => {
                return Some(Found::Policy(Err(Wrong::NoText(["metadata", "labels", names::POLICY].map(str::to_owned).into()))));
            }
        }
        let text = map.value(names::POLICY_KEY);
        text.is_some_and(|text| text.contains(guardian_policy::API_VERSION)).then_some(Found::WithoutLabel)
    }

    /// The kind that it should have, if its own differs only in capital letters: the API server does not know it then.
    pub(crate) fn misspelt_kind(&self) -> Option<(&str, &'static str)> {
        let kind = self.value.kind();
        let right = KINDS.into_iter().find(|right| right.eq_ignore_ascii_case(kind))?;
        (right != kind).then_some((kind, right))
    }

    /// The StatefulSets that another object holds, such as a Template of OpenShift: the path of each, and its name.
    pub(crate) fn inner_sets(&self) -> Vec<(Vec<String>, &str)> {
        let mut found = Vec::new();
        add_inner_sets(self.value.as_json(), &mut Vec::new(), &mut found);
        found
    }
}

fn add_inner_sets<'v>(value: &'v Value, path: &mut Vec<String>, found: &mut Vec<(Vec<String>, &'v str)>) {
    // A reference to one has no `spec`.
    if !path.is_empty()
        && let Some(set) = Object::from_json_ref(value).as_kind::<StatefulSet>()
        && set.spec().is_some()
    {
        found.push((path.clone(), set.name()));
        return;
    }
    let members = value.as_object().into_iter().flatten().map(|(key, value)| (key.clone(), value));
    let items = value.as_array().into_iter().flatten().enumerate().map(|(at, value)| (at.to_string(), value));
    for (step, value) in members.chain(items) {
        path.push(step);
        add_inner_sets(value, path, found);
        path.pop();
    }
}

fn members(map: Option<&Value>) -> impl Iterator<Item = (&String, &Value)> {
    map.and_then(Value::as_object).into_iter().flatten()
}

fn read(map: &ConfigMap) -> Result<Box<Policy>, Wrong> {
    let text = |(key, value): (&String, &Value)| {
        let text = value.as_str().ok_or_else(|| Wrong::NoText(vec!["data".to_owned(), key.clone()]))?;
        Ok((key.clone(), text.to_owned()))
    };
    let data = members(map.data_as_written()).map(text).collect::<Result<BTreeMap<_, _>, Wrong>>()?;
    Ok(Box::new(guardian_policy::parse_map(map.name(), &data, members(map.binary_data_as_written()).map(|(key, _)| key))?))
}
