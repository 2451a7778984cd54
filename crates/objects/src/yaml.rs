//! Writes YAML for `kubectl`.

use std::io;

use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_saphyr::DoubleQuoted;

/// Converts to YAML that `kubectl` reads as the same value.
///
/// # Errors
/// If the serializer refuses the value.
pub fn text(value: &Value) -> io::Result<String> {
    of(&Written(value))
}

/// Converts a type whose fields have an order or a style. None of its texts may begin with a tab.
pub fn of(value: &impl Serialize) -> io::Result<String> {
    serde_saphyr::to_string(value).map_err(io::Error::other)
}

/// `kubectl` refuses a block that begins with a tab, so such a text is written in quotes.
struct Written<'v>(&'v Value);

impl Serialize for Written<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Array(items) => to.collect_seq(items.iter().map(Written)),
            Value::Object(members) => to.collect_map(members.iter().map(|(key, value)| (key, Written(value)))),
            Value::String(text) if text.trim_start_matches([' ', '\n']).starts_with('\t') => DoubleQuoted(text).serialize(to),
            scalar => scalar.serialize(to),
        }
    }
}
