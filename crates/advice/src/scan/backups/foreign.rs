//! Reads the custom resources of backup programs, and their parts. The model of Kubernetes has no types for them.

use std::borrow::Borrow;

use guardian_objects::Field;
use serde_json::Value;

/// The field at this path, read as a field of the model is read.
#[expect(clippy::disallowed_methods, reason = "the custom resources of other programs are not in the model")]
pub(super) fn field<'r, F: Field<'r>>(resource: &'r impl Borrow<Value>, pointer: &str) -> F {
    F::convert(resource.borrow().pointer(pointer))
}

/// The text at this path, or an empty one.
pub(super) fn text<'r>(resource: &'r impl Borrow<Value>, pointer: &str) -> &'r str {
    field(resource, pointer)
}

/// The items of the list at this path. Without a list, there are none.
pub(super) fn list<'r>(resource: &'r impl Borrow<Value>, pointer: &str) -> &'r [Value] {
    field(resource, pointer)
}

/// Whether there is a field at this path.
pub(super) fn has(resource: &impl Borrow<Value>, pointer: &str) -> bool {
    field::<Option<&Value>>(resource, pointer).is_some()
}

/// Whether the field at this path is `true`.
pub(super) fn is_on(resource: &impl Borrow<Value>, pointer: &str) -> bool {
    field(resource, pointer)
}

/// Whether the field at this path is `false`. A missing one is not.
pub(super) fn is_off(resource: &impl Borrow<Value>, pointer: &str) -> bool {
    field::<Option<bool>>(resource, pointer) == Some(false)
}
