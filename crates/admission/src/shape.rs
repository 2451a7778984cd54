//! Checks the types of the fields that the webhook reads or edits. An API server has done that, but `guardian inject` reads files.

use serde_json::Value;

/// What a value must be. A member of an object may also be absent or `null`, unless it is [`Shape::Required`].
pub(super) enum Shape {
    Text,
    Integer,
    Required(&'static Shape),
    /// An object whose members all have the same shape.
    Map(&'static Shape),
    /// An object with these members. Other members may be anything.
    Object(&'static [(&'static str, Shape)]),
    List(&'static Shape),
}

const NAME: Shape = Shape::Required(&Shape::Text);
const TEXTS: Shape = Shape::Map(&Shape::Text);
const METADATA: Shape = Shape::Object(&[("name", Shape::Text), ("labels", TEXTS), ("annotations", TEXTS)]);
pub(super) const OBJECT: Shape = Shape::Object(&[("metadata", METADATA)]);
/// A StatefulSet without its template, or its Scale.
pub(super) const SET: Shape = Shape::Object(&[
    ("metadata", METADATA),
    ("spec", Shape::Object(&[("serviceName", Shape::Text), ("replicas", Shape::Integer)])),
]);
pub(super) const TEMPLATE: Shape = Shape::Object(&[("metadata", METADATA), ("spec", POD_SPEC)]);
const POD_SPEC: Shape = Shape::Object(&[
    ("initContainers", Shape::List(&CONTAINER)),
    ("containers", Shape::List(&CONTAINER)),
    ("volumes", Shape::List(&Shape::Object(&[("name", NAME)]))),
    ("terminationGracePeriodSeconds", Shape::Integer),
    ("priorityClassName", Shape::Text),
]);
const CONTAINER: Shape = Shape::Object(&[
    ("name", NAME),
    ("volumeMounts", Shape::List(&Shape::Object(&[("name", NAME), ("mountPath", NAME)]))),
    ("lifecycle", Shape::Object(&[("preStop", Shape::Object(&[]))])),
    ("startupProbe", Shape::Object(&[])),
]);

/// Why an object in a request cannot be used.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}{}{what}", path.trim_start_matches('.'), if path.is_empty() { "" } else { ": " })]
pub struct ShapeError {
    /// The path of the value, such as `.spec.containers[0].name`. It is empty for the whole object.
    path: String,
    what: String,
}

impl Shape {
    /// Fails with the path of the first value that has another shape.
    pub(super) fn check(&self, value: &Value) -> Result<(), ShapeError> {
        let check_member = |name: &str, shape: &Self, member: &Value| {
            if member.is_null() && !matches!(shape, Self::Required(_)) {
                return Ok(());
            }
            shape.check(member).map_err(|error| error.within(&format!(".{name}")))
        };
        match (self, value) {
            (Self::Text, Value::String(_)) => Ok(()),
            (Self::Integer, _) if value.is_i64() => Ok(()),
            (Self::Required(shape), _) => shape.check(value),
            (Self::List(shape), Value::Array(items)) => {
                let mut items = items.iter().enumerate();
                items.try_for_each(|(at, item)| shape.check(item).map_err(|error| error.within(&format!("[{at}]"))))
            }
            (Self::Map(shape), Value::Object(members)) => {
                members.iter().try_for_each(|(name, member)| check_member(name, shape, member))
            }
            (Self::Object(fields), Value::Object(members)) => {
                fields.iter().try_for_each(|(name, shape)| match (members.get(*name), shape) {
                    (Some(member), _) => check_member(name, shape, member),
                    (None, Self::Required(_)) => Err(ShapeError::new(format!("the field `{name}` is missing"))),
                    (None, _) => Ok(()),
                })
            }
            (Self::Text, _) => Err(expected("a valid string", value)),
            (Self::Integer, _) => Err(expected("an integer", value)),
            (Self::List(_), _) => Err(expected("a list", value)),
            (Self::Map(_) | Self::Object(_), _) => Err(expected("an object", value)),
        }
    }
}

fn expected(wanted: &str, value: &Value) -> ShapeError {
    let found = match value {
        Value::Null => "null",
        Value::Bool(_) => "true or false",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    };
    ShapeError::new(format!("expected {wanted}, found {found}"))
}

impl ShapeError {
    pub(super) const fn new(what: String) -> Self {
        Self { path: String::new(), what }
    }

    fn within(self, outer: &str) -> Self {
        Self { path: format!("{outer}{}", self.path), ..self }
    }
}
