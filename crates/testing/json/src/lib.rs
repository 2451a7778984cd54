//! JSON pointers for tests and benchmarks. A test that names a field by its path does not depend on the model whose result it checks.

#![expect(clippy::disallowed_methods, reason = "the product does not depend on this crate")]

use std::borrow::Borrow;
use std::collections::BTreeMap;

use serde_json::Value;

/// The value at this path.
pub fn at<'o>(object: &'o impl Borrow<Value>, pointer: &str) -> Option<&'o Value> {
    object.borrow().pointer(pointer)
}

/// The value at this path, to change it.
pub fn at_mut<'o>(object: &'o mut Value, pointer: &str) -> Option<&'o mut Value> {
    object.pointer_mut(pointer)
}

/// The text at this path, or an empty one.
pub fn text<'o>(object: &'o impl Borrow<Value>, pointer: &str) -> &'o str {
    at(object, pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The items of the list at this path. Without a list, there are none.
pub fn list<'o>(object: &'o impl Borrow<Value>, pointer: &str) -> &'o [Value] {
    at(object, pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// The texts in the map at this path, such as labels.
pub fn texts(object: &impl Borrow<Value>, pointer: &str) -> BTreeMap<String, String> {
    let members = at(object, pointer).and_then(Value::as_object).into_iter().flatten();
    members.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect()
}
