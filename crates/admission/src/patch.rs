//! A JSON Patch (RFC 6902), built operation by operation.
//!
//! A diff of two documents would compare lists by position, so that an insertion at the front rewrites the whole list.

use super::tree::{View, push_escaped};

/// Initial capacity; most patches are smaller.
const USUAL: usize = 8 << 10;

/// Leads to a value: a JSON pointer, and the keys and indices after it, in pieces, which are never joined.
pub(super) type Path<'p> = (&'static str, &'p [&'p [&'p str]]);

/// Operations in the order in which they are applied. They are kept as text because none is changed later.
#[derive(Clone, Debug, Default)]
pub struct Patch {
    /// A JSON list; empty if there are no operations.
    json: String,
}

impl Patch {
    /// Whether there are no operations.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.json.is_empty()
    }

    /// The patch as JSON; a response contains it in base64.
    #[must_use]
    pub fn json(&self) -> &str {
        if self.json.is_empty() { "[]" } else { &self.json }
    }

    /// Adds a member, inserts before an index, or appends at `-`.
    pub(super) fn add(&mut self, path: Path<'_>, value: View<'_>) {
        self.push("add", path, Some(value));
    }

    /// Replaces an existing value.
    pub(super) fn replace(&mut self, path: Path<'_>, value: View<'_>) {
        self.push("replace", path, Some(value));
    }

    /// Removes an existing value.
    pub(super) fn remove(&mut self, path: Path<'_>) {
        self.push("remove", path, None);
    }

    fn push(&mut self, operation: &str, (root, keys): Path<'_>, value: Option<View<'_>>) {
        let out = &mut self.json;
        if out.pop().is_none() {
            out.reserve(USUAL);
        }
        out.extend([if out.is_empty() { "[" } else { "," }, r#"{"op":""#, operation, r#"","path":""#, root]);
        keys.iter().copied().flatten().for_each(|token| push_token(token, out));
        out.push('"');
        if let Some(value) = value {
            out.push_str(",\"value\":");
            value.write(out);
        }
        out.push_str("}]");
    }
}

/// Appends a reference token to a JSON pointer (RFC 6901, section 3) inside a JSON string.
fn push_token(text: &str, out: &mut String) {
    out.push('/');
    let is_plain = |byte: u8| byte >= b' ' && !matches!(byte, b'"' | b'\\' | b'~' | b'/');
    if text.bytes().all(is_plain) {
        return out.push_str(text);
    }
    let mut rest = text;
    let special = |text: &str| text.bytes().position(|byte| matches!(byte, b'~' | b'/'));
    while let Some((before, after)) = special(rest).and_then(|at| rest.split_at_checked(at)) {
        push_escaped(before, out);
        out.push_str(if after.starts_with('~') { "~0" } else { "~1" });
        rest = after.get(1..).unwrap_or_default();
    }
    push_escaped(rest, out);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_escaped_in_the_order_that_rfc_6901_demands() {
        let mut patch = Patch::default();
        patch.remove(("/spec", &[&["stateful-guardian.io/injected", "~1"], &["", "\"", "spec"]]));
        assert_eq!(patch.json(), r#"[{"op":"remove","path":"/spec/stateful-guardian.io~1injected/~01//\"/spec"}]"#);
    }
}
