//! The types as which a field can be read.

use std::collections::BTreeMap;

use bytemuck::TransparentWrapper;
use jiff::Timestamp;
use serde_json::{Map, Value};

/// A map of texts, such as labels.
pub type Texts = BTreeMap<String, String>;

/// An object of Kubernetes, or a part of one.
pub trait Model: TransparentWrapper<Value> + Sized + 'static {}

/// The result of reading a field. Only an `Option` tells a missing field from an empty one.
pub trait Field<'j> {
    /// Converts the JSON of a field, which is `None` if the field is missing.
    fn convert(json: Option<&'j Value>) -> Self;
}

pub(crate) fn steps(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').skip(1)
}

fn find<'j>(json: &'j Value, path: &str) -> Option<&'j Value> {
    steps(path).try_fold(json, |parent, step| parent.get(step))
}

pub(crate) fn read<'j, F: Field<'j>>(json: &'j Value, path: &str) -> F {
    F::convert(find(json, path))
}

/// A copy with only these fields. It is for a list of what is safe to copy, which leaves out the fields of a newer Kubernetes on purpose.
pub fn with_only<M: Model>(part: &M, keys: &[&str]) -> M {
    let member = |key: &&str| Some(((*key).to_owned(), M::peel_ref(part).get(key)?.clone()));
    M::wrap(Value::Object(keys.iter().filter_map(member).collect::<Map<_, _>>()))
}

/// A type of `k8s_openapi` ignores an unknown field, and refuses a known one with a value that fits no field.
#[cfg(test)]
pub(crate) fn is_in_schema<S: serde::de::DeserializeOwned>(path: &'static str) -> bool {
    let accepts = |path: &str, value: Value| {
        let keys: Vec<&str> = steps(path).collect();
        let object = keys.into_iter().rfold(value, |inner, key| serde_json::json!({key: inner}));
        S::deserialize(object).is_ok()
    };
    let (parent, _) = path.rsplit_once('/').unwrap();
    accepts(parent, serde_json::json!({})) && !accepts(path, serde_json::json!([0.5]))
}

/// Lets a type be read with and without `Option`.
macro_rules! scalar {
    ($lifetime:lifetime, $type:ty, $convert:expr) => {
        impl<$lifetime> Field<$lifetime> for Option<$type> {
            fn convert(json: Option<&$lifetime Value>) -> Self {
                json.and_then($convert)
            }
        }

        impl<$lifetime> Field<$lifetime> for $type {
            fn convert(json: Option<&$lifetime Value>) -> Self {
                json.and_then($convert).unwrap_or_default()
            }
        }
    };
}

scalar!('j, &'j str, Value::as_str);
scalar!('j, bool, Value::as_bool);
scalar!('j, i64, Value::as_i64);
scalar!('j, u64, Value::as_u64);
scalar!('j, u32, |json| json.as_u64()?.try_into().ok());
scalar!('j, Timestamp, |json| json.as_str()?.parse().ok());
scalar!('j, &'j [Value], |json| json.as_array().map(Vec::as_slice));
scalar!('j, Vec<&'j str>, |json| Some(json.as_array()?.iter().filter_map(Value::as_str).collect()));
scalar!('j, Texts, texts);

fn texts(json: &Value) -> Option<Texts> {
    let members = json.as_object()?.iter();
    Some(members.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect())
}

/// A field that has several types, such as a port, or that the guardian only passes on.
impl<'j> Field<'j> for Option<&'j Value> {
    fn convert(json: Option<&'j Value>) -> Self {
        json
    }
}

impl<'j, M: Model> Field<'j> for Option<&'j M> {
    fn convert(json: Option<&'j Value>) -> Self {
        json.map(M::wrap_ref)
    }
}

impl<'j, M: Model> Field<'j> for &'j M {
    fn convert(json: Option<&'j Value>) -> Self {
        M::wrap_ref(json.unwrap_or(&Value::Null))
    }
}

impl<'j, M: Model> Field<'j> for &'j [M] {
    fn convert(json: Option<&'j Value>) -> Self {
        M::wrap_slice(Field::convert(json))
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1;
    use serde_json::json;

    use super::is_in_schema;
    use crate::Pod;

    #[test]
    fn a_misspelt_or_misplaced_field_is_not_in_the_schema() {
        assert!(is_in_schema::<v1::Pod>("/spec/nodeName"));
        for path in ["/spec/nodename", "/spek/nodeName", "/nodeName", "/spec/nodeName/name", "/spec/containers/name"] {
            assert!(!is_in_schema::<v1::Pod>(path), "{path}");
        }
    }

    #[test]
    fn a_field_with_another_type_reads_as_empty() {
        let pod = Pod::from_json(json!({"metadata": {"name": 7, "labels": {"a": 1, "b": "2"}}, "spec": {"containers": "db"}}));
        assert_eq!(pod.name(), "");
        assert_eq!(pod.labels(), crate::entries([("b", "2")]));
        assert!(pod.spec().containers().is_empty());
    }
}
