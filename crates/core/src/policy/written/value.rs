//! Values as they are written.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer};
use serde_saphyr::Location;

/// A value with its position in the text.
#[derive(Debug)]
pub(in crate::policy) struct Spanned<T> {
    pub(in crate::policy) value: T,
    pub(in crate::policy) referenced: Location,
}

impl<T> Spanned<T> {
    /// The position of a value that may be absent.
    pub(in crate::policy) fn place(value: &Option<Self>) -> Option<Location> {
        value.as_ref().map(|value| value.referenced)
    }
}

/// A time: one or more of a number and a unit, such as 300ms, 30s, 5m or 1h30m.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(in crate::policy) struct Time(pub(in crate::policy) String);

/// A text that may look like a number.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(in crate::policy) struct Scalar(pub(in crate::policy) String);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Spanned<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let serde_saphyr::Spanned { value, referenced, .. } = serde_saphyr::Spanned::deserialize(deserializer)?;
        Ok(Self { value, referenced })
    }
}

/// The position of a value is not part of the document.
impl<T: JsonSchema> JsonSchema for Spanned<T> {
    fn inline_schema() -> bool {
        T::inline_schema()
    }

    fn schema_name() -> Cow<'static, str> {
        T::schema_name()
    }

    fn schema_id() -> Cow<'static, str> {
        T::schema_id()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        T::json_schema(generator)
    }
}

impl JsonSchema for Time {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Time".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "string", "pattern": "^([0-9]+(ms|s|m|h))+$"})
    }
}

impl JsonSchema for Scalar {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Scalar".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": ["string", "number"]})
    }
}
