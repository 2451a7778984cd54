//! Values as they are written.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_saphyr::Location;

/// A value with its position in the text.
#[derive(Debug)]
pub(crate) struct Spanned<T> {
    pub(crate) value: T,
    pub(crate) referenced: Location,
}

impl<T> Spanned<T> {
    /// The position of a value that may be absent.
    pub(crate) fn place(value: &Option<Self>) -> Option<Location> {
        value.as_ref().map(|value| value.referenced)
    }
}

/// A time: one or more of a number and a unit, such as 300ms, 30s, 5m or 1h30m.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct Time(pub(crate) String);

/// A text that may look like a number.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct Scalar(pub(crate) String);

/// The name of the newtype for which the YAML parser supplies a value together with its position.
const WITH_POSITION: &str = "__yaml_spanned";

/// This reads what `serde_saphyr::Spanned` reads. That type also supports other formats, for which it compiles the parser of `T` nineteen times.
/// The protocol is internal to the parser, so `Cargo.toml` names its exact version.
impl<'de, T: Deserialize<'de>> Deserialize<'de> for Spanned<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_newtype_struct(WITH_POSITION, SpannedVisitor(PhantomData))
    }
}

struct SpannedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for SpannedVisitor<T> {
    type Value = Spanned<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a value with its position")
    }

    /// The parser supplies a marker, the value, and the position where it is used, in this order.
    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let _marker: bool = next_entry(&mut entries)?;
        let value = next_entry(&mut entries)?;
        let referenced = next_entry(&mut entries)?;
        Ok(Spanned { value, referenced })
    }
}

fn next_entry<'de, A: MapAccess<'de>, V: Deserialize<'de>>(entries: &mut A) -> Result<V, A::Error> {
    // The path in an error message is made of the keys that were read as text.
    entries.next_key::<String>()?;
    entries.next_value()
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
