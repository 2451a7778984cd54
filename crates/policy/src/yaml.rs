//! Parses text into a typed [`Document`], and turns parser errors into messages for the author.

use serde_path_to_error::Segment;
use serde_saphyr::{DuplicateKeyPolicy, Error, Location};

use super::problem::{PolicyError, Problem};
use super::schema::Document;

/// Maximum number of parser events that aliases may add. A policy with 200 hooks has about 3,000 events, and an alias bomb is rejected within a
/// millisecond.
const MAX_ALIAS_EVENTS: usize = 10_000;
/// Deepest nesting; the language needs six levels. The parser is recursive, and its stack is limited.
pub(super) const MAX_DEPTH: usize = 64;
/// Maximum number of characters of a path segment in a message. Keys of the language have at most 17; labels and variables rarely have more than 60.
const MAX_STEP: usize = 60;

/// Parses the text into a typed document.
pub(super) fn read(text: &str) -> Result<Document, PolicyError> {
    let options = serde_saphyr::options! {
        duplicate_keys: DuplicateKeyPolicy::Error,
        strict_booleans: true,
        // Stored policies may quote a number, as the templates of charts do, and may have a tag on a key.
        coerce_quoted_scalars: true,
        reject_tagged_field_names: false,
        with_snippet: false,
        budget: serde_saphyr::budget! { max_depth: MAX_DEPTH },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: MAX_ALIAS_EVENTS },
    };
    let mut path = String::new();
    serde_saphyr::with_deserializer_from_str_with_options(text, options, |de| {
        serde_path_to_error::deserialize(de).map_err(|error| {
            path = pointed_at(error.path());
            error.into_inner()
        })
    })
    .map_err(|error| PolicyError {
        place: error.location().and_then(place).or(Some((1, 1))),
        path,
        problem: problem(&error),
    })
}

/// The path as the author knows it: without the field `value` of a `Spanned` and without keys that could not be read.
/// Overlong segments are truncated.
fn pointed_at(path: &serde_path_to_error::Path) -> String {
    let mut text = String::new();
    for segment in path {
        match segment {
            Segment::Seq { index } => text.push_str(&format!("[{index}]")),
            Segment::Map { key } if key == "value" => {}
            Segment::Map { key } => {
                text.push_str(if text.is_empty() { "" } else { "." });
                text.extend(key.chars().take(MAX_STEP).flat_map(char::escape_debug));
            }
            Segment::Enum { .. } | Segment::Unknown => {}
        }
    }
    text
}

pub(super) fn place(location: Location) -> Option<(u64, u64)> {
    (location != Location::UNKNOWN).then(|| (location.line(), location.column()))
}

/// Translates a parser error, with a more helpful message if possible.
fn problem(error: &Error) -> Problem {
    let wrong_type =
        |expected: &str, found: Option<&str>| Problem::Type { expected: expected.to_owned(), found: found.map(str::to_owned) };
    match error {
        // The position is that of the alias, but the error is in what it refers to.
        Error::AliasError { error, .. } => problem(error),
        Error::Eof { .. } => Problem::Empty,
        Error::SerdeUnknownField { field, expected, .. } => unknown_key(field, expected),
        Error::SerdeMissingField { field, .. } => Problem::Missing(field),
        Error::SerdeUnknownVariant { variant, expected, .. } => {
            Problem::Variant { found: variant.clone(), expected: expected.join(", ") }
        }
        Error::SerdeInvalidType { unexpected, expected, .. } | Error::SerdeInvalidValue { unexpected, expected, .. } => {
            wrong_type(expected, Some(unexpected))
        }
        Error::Unexpected { expected: "mapping start", .. } => {
            wrong_type("a mapping: `key: value`, each in a line of its own", None)
        }
        Error::Unexpected { expected: "sequence start", .. } => wrong_type("a list, such as [a, b]", None),
        Error::Unexpected { expected: "string scalar", .. } => wrong_type("a text", Some("a list or a mapping")),
        Error::NullIntoString { .. } => wrong_type("a text", Some("nothing: write \"\" for an empty one")),
        Error::InvalidScalar { ty: "u32", .. } => wrong_type("a whole number, 0 or more", None),
        Error::InvalidBooleanStrict { .. } => wrong_type("true or false", None),
        Error::DuplicateMappingKey { key, .. } => Problem::DuplicateKey(key.clone().unwrap_or_default()),
        Error::MultipleDocuments { .. } => Problem::Documents,
        Error::UnknownAnchor { .. } => Problem::UnknownAnchor,
        Error::AliasReplayCounterOverflow { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasExpansionLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. }
        | Error::RecursiveReferencesRequireWeakTypes { .. }
        | Error::Budget { .. } => Problem::TooComplex,
        other => syntax(&other.to_string()),
    }
}

/// A syntax error, without the position that the parser appends to its message.
fn syntax(message: &str) -> Problem {
    let message = message.rsplit_once(" at line ").map_or(message, |(message, _)| message);
    match message {
        tab if tab.starts_with("tabs disallowed") => Problem::Tab,
        "recursion limit exceeded" => Problem::TooComplex,
        other => Problem::Syntax(other.to_owned()),
    }
}

/// An unknown key; `expected` are the keys that are allowed there.
fn unknown_key(key: &str, expected: &[&'static str]) -> Problem {
    Problem::UnknownKey { key: key.to_owned(), nearest: nearest(key, expected.iter().copied()), possible: expected.join(", ") }
}

/// The candidate that was most likely meant: at most a third of its letters differ.
pub fn nearest<'a>(word: &str, candidates: impl Iterator<Item = &'a str>) -> Option<String> {
    candidates
        .filter(|candidate| candidate.len().abs_diff(word.len()) * 3 <= candidate.len().max(3))
        .map(|candidate| (strsim::damerau_levenshtein(word, candidate), candidate))
        .filter(|(distance, candidate)| distance * 3 <= candidate.len().max(3))
        .min()
        .map(|(_, candidate)| candidate.to_owned())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_quoted_number_or_switch_and_a_tagged_key_are_read() {
        for keys in ["hooks: {rejoin: {command: [x], retries: '3'}}", "cache: \"true\"", "!note cache: true"] {
            let text = format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n{keys}");
            assert_eq!(super::read(&text).err().map(|error| error.to_string()), None, "{keys}");
        }
    }
}
