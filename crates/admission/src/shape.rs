//! Validates JSON before it is used: every field that is read must have the type that Kubernetes prescribes and occur only once. Everything else is
//! copied unchanged.

use std::borrow::Cow;

use serde_json::Value;

use super::json::{Json, JsonError, Kind};

/// Maximum memory that the tree of a template may take. Regular templates take far less: an API server stores at most 1.5 MiB per
/// object (etcd's limit for a request).
const MAX_TREE: usize = 48 << 20;
/// A value takes 32 bytes in a list. In an object it takes 56, but there its name counts as another value. Half of the room may be unused.
const VALUE: usize = 64;

/// What a value must be.
pub(super) enum Shape {
    Any,
    /// Any value that can be decoded, unlike half of a surrogate pair.
    Readable,
    Text,
    Integer,
    Bool,
    /// An object whose members all have the same shape.
    Map(&'static Shape),
    /// An object with these members, each at most once. Other members may be anything.
    Object(&'static [Field]),
    List(&'static Shape),
}

/// A member that is read. If it is not required, it may be `null`, which counts as absent.
pub(super) struct Field {
    name: &'static str,
    shape: Shape,
    required: bool,
}

/// The parts of a pod template that are read.
const TEMPLATE: Shape = Shape::Object(&[optional("metadata", METADATA), optional("spec", SPEC)]);
const METADATA: Shape = Shape::Object(&[optional("labels", TEXTS), optional("annotations", TEXTS)]);
pub(super) const TEXTS: Shape = Shape::Map(&Shape::Text);
const SPEC: Shape = Shape::Object(&[
    optional("initContainers", Shape::List(&CONTAINER)),
    optional("containers", Shape::List(&CONTAINER)),
    optional("volumes", Shape::List(&VOLUME)),
    optional("terminationGracePeriodSeconds", Shape::Integer),
    optional("priorityClassName", Shape::Text),
    optional("topologySpreadConstraints", Shape::Readable),
]);
const CONTAINER: Shape = Shape::Object(&[
    required("name", Shape::Text),
    optional("volumeMounts", Shape::List(&MOUNT)),
    optional("lifecycle", Shape::Object(&[optional("preStop", HANDLER)])),
    optional("startupProbe", HANDLER),
]);
const VOLUME: Shape = Shape::Object(&[required("name", Shape::Text)]);
const MOUNT: Shape = Shape::Object(&[required("name", Shape::Text), required("mountPath", Shape::Text)]);
const HANDLER: Shape = Shape::Map(&Shape::Readable);

pub(super) const fn optional(name: &'static str, shape: Shape) -> Field {
    Field { name, shape, required: false }
}

pub(super) const fn required(name: &'static str, shape: Shape) -> Field {
    Field { name, shape, required: true }
}

/// Why a JSON value cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ShapeError {
    /// It is not valid JSON.
    #[error(transparent)]
    Json(#[from] JsonError),
    /// Its tree would take too much memory.
    #[error("its values would take {0} MiB of memory; at most {most} MiB are allowed", most = MAX_TREE >> 20)]
    TooLarge(usize),
    /// It has the wrong structure.
    #[error("{}{what}", place(.path))]
    Other {
        /// Path of the value, such as `.spec.containers[0].name`; empty for the whole.
        path: String,
        /// What is wrong.
        what: String,
    },
}

/// Checks a pod template before it is read and edited.
///
/// # Errors
/// If the parts that are read have the wrong structure, or the edited tree could take too much memory.
pub(super) fn template(json: Json<'_>) -> Result<(), ShapeError> {
    let size = json.count() * VALUE;
    if size > MAX_TREE {
        return Err(ShapeError::TooLarge(size.div_ceil(1 << 20)));
    }
    check(json, &TEMPLATE)
}

/// Checks that a value has this shape.
///
/// # Errors
/// If it does not, with the path and what was found there.
pub(super) fn check(json: Json<'_>, shape: &Shape) -> Result<(), ShapeError> {
    shape.check(json, true)
}

impl Shape {
    fn check(&self, json: Json<'_>, is_required: bool) -> Result<(), ShapeError> {
        let kind = json.kind();
        let is_it = match (self, kind) {
            (Self::Any, _) => true,
            (_, Kind::Null) if !is_required => true,
            (Self::Readable, _) => serde_json::from_str::<Value>(json.text()).is_ok(),
            (Self::Text, Kind::Text) => !json.is_unreadable(),
            (Self::Integer, Kind::Number) => json.text().parse::<i64>().is_ok(),
            (Self::Bool, Kind::Bool) => true,
            (Self::List(shape), Kind::List) => {
                let mut items = json.items().enumerate();
                return items
                    .try_for_each(|(at, item)| shape.check(item, true).map_err(|error| error.within(&format!("[{at}]"))));
            }
            (Self::Map(shape), Kind::Object) => {
                return json.members().try_for_each(|(name, value)| member(name, value, shape, false));
            }
            (Self::Object(fields), Kind::Object) => return object(json, fields),
            _ => false,
        };
        if is_it { Ok(()) } else { Err(self.not(kind)) }
    }

    /// The error for a value of another type.
    fn not(&self, kind: Kind) -> ShapeError {
        let wanted = match self {
            Self::Any | Self::Readable => "a valid value",
            Self::Text => "a valid string",
            Self::Integer => "an integer",
            Self::Bool => "true or false",
            Self::Map(_) | Self::Object(_) => "an object",
            Self::List(_) => "a list",
        };
        let found = match kind {
            Kind::Null => "null",
            Kind::Bool => "true or false",
            Kind::Number => "a number",
            Kind::Text => "a string",
            Kind::List => "a list",
            Kind::Object => "an object",
        };
        ShapeError::of(format!("expected {wanted}, found {found}"))
    }
}

/// Checks that each field occurs once and has its shape. Other members are ignored, even duplicates.
fn object(json: Json<'_>, fields: &[Field]) -> Result<(), ShapeError> {
    let mut seen = 0_u32;
    for (name, value) in json.members() {
        let Some((at, field)) = find(fields, name) else { continue };
        if seen & 1 << at != 0 {
            return Err(ShapeError::of(format!("the field `{}` occurs twice", field.name)));
        }
        seen |= 1 << at;
        member(name, value, &field.shape, field.required)?;
    }
    match fields.iter().enumerate().find(|(at, field)| field.required && seen & 1 << at == 0) {
        Some((_, missing)) => Err(ShapeError::of(format!("the field `{}` is missing", missing.name))),
        None => Ok(()),
    }
}

fn find<'s>(fields: &'s [Field], name: Json<'_>) -> Option<(usize, &'s Field)> {
    let (plain, mut fields) = (name.plain(), fields.iter().enumerate());
    fields.find(|(_, field)| plain.map_or_else(|| name.is(field.name), |plain| plain == field.name.as_bytes()))
}

fn member(name: Json<'_>, value: Json<'_>, shape: &Shape, is_required: bool) -> Result<(), ShapeError> {
    if name.is_unreadable() {
        return Err(ShapeError::of(format!("invalid field name: {}", name.text())));
    }
    shape.check(value, is_required).map_err(|error| error.within(&format!(".{}", name.as_str().unwrap_or_default())))
}

impl ShapeError {
    fn of(what: String) -> Self {
        Self::Other { path: String::new(), what }
    }

    /// The same error with the path extended at the front.
    fn within(self, outer: &str) -> Self {
        match self {
            Self::Other { path, what } => Self::Other { path: format!("{outer}{path}"), what },
            other => other,
        }
    }
}

fn place(path: &str) -> Cow<'_, str> {
    match path.strip_prefix('.').unwrap_or(path) {
        "" => Cow::Borrowed(""),
        path => Cow::Owned(format!("{path}: ")),
    }
}
