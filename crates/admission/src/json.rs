//! Reads JSON once and keeps where each value begins and ends. Nothing is copied, and later lookups do not parse again.

use std::borrow::Cow;

use wide::u8x16;

/// The deepest value in a review of a StatefulSet is at about this depth.
const USUAL_DEPTH: usize = 24;

/// A text and the positions of its values.
#[derive(Debug, Default)]
pub(super) struct Document<'a> {
    text: &'a str,
    /// In the order of the text; a member's name comes before its value.
    places: Vec<Place>,
}

/// The position of a value.
#[derive(Clone, Copy, Debug)]
struct Place {
    begin: u32,
    end: u32,
    /// Index of the first place after this value and all that it contains.
    next: u32,
    /// A string with escapes, whose content differs from its text.
    is_escaped: bool,
}

/// A value of a document.
#[derive(Clone, Copy, Debug)]
pub(super) struct Json<'d> {
    document: &'d Document<'d>,
    at: u32,
}

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Null,
    Bool,
    Number,
    Text,
    List,
    Object,
}

/// Why a text is not valid JSON (RFC 8259).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JsonError {
    /// The text ends inside a value.
    #[error("invalid JSON: unexpected end")]
    End,
    /// An unexpected character.
    #[error("invalid JSON: unexpected character at byte {0}")]
    Unexpected(usize),
    /// Positions are stored as `u32`.
    #[error("longer than 4 GiB")]
    Length,
}

impl<'a> Document<'a> {
    /// Parses a text that contains one value.
    ///
    /// # Errors
    /// If it is not valid JSON.
    pub(super) fn read(text: &'a str) -> Result<Self, JsonError> {
        if u32::try_from(text.len()).is_err() {
            return Err(JsonError::Length);
        }
        Ok(Self { text, places: read(text.as_bytes())? })
    }

    /// The outermost value.
    pub(super) fn root(&self) -> Json<'_> {
        Json { document: self, at: 0 }
    }

    /// The text of a value, with the lifetime of the whole text instead of the document.
    pub(super) fn text_of(&self, value: Json<'_>) -> &'a str {
        self.places.get(value.at as usize).map_or("null", |place| self.slice(place))
    }

    /// The content of a string, with the same lifetime; `None` for other values.
    pub(super) fn content(&self, value: Json<'_>) -> Option<Cow<'a, str>> {
        content_of(self.text_of(value), value.place().is_escaped)
    }

    fn slice(&self, place: &Place) -> &'a str {
        self.text.get(place.begin as usize..place.end as usize).unwrap_or("null") // both ends are at ASCII characters
    }

    /// Like [`slice`](Self::slice), without checking for character boundaries.
    #[inline]
    fn bytes(&self, place: &Place) -> &'a [u8] {
        self.text.as_bytes().get(place.begin as usize..place.end as usize).unwrap_or_default()
    }
}

impl<'d> Json<'d> {
    /// Its text.
    pub(super) fn text(self) -> &'d str {
        self.document.slice(self.place())
    }

    #[inline]
    pub(super) fn kind(self) -> Kind {
        match self.document.text.as_bytes().get(self.place().begin as usize) {
            Some(b'"') => Kind::Text,
            Some(b'{') => Kind::Object,
            Some(b'[') => Kind::List,
            Some(b't' | b'f') => Kind::Bool,
            Some(b'n') | None => Kind::Null,
            Some(_) => Kind::Number,
        }
    }

    pub(super) fn is_null(self) -> bool {
        self.kind() == Kind::Null
    }

    /// The content of a string; `None` for other values, and for a string that cannot be decoded.
    pub(super) fn as_str(self) -> Option<Cow<'d, str>> {
        content_of(self.text(), self.place().is_escaped)
    }

    /// The number of values that it consists of: itself, and everything inside. The name of a member counts as a value.
    pub(super) fn count(self) -> usize {
        (self.place().next - self.at) as usize
    }

    /// A member of an object; `null` counts as absent.
    pub(super) fn get(self, name: &str) -> Option<Self> {
        self.member(name).filter(|value| !value.is_null())
    }

    /// A member of an object, even if it is `null`. The first one if there are several of this name, which no API server sends.
    pub(super) fn member(self, name: &str) -> Option<Self> {
        let end = if self.kind() == Kind::Object { self.place().next } else { 0 };
        let mut own = Self { at: self.at + 1, ..self };
        while own.at < end {
            let value = Self { at: own.at + 1, ..self };
            // Most names have another length.
            let place = own.place();
            if ((place.end - place.begin) as usize == name.len() + 2 || place.is_escaped) && own.is(name) {
                return Some(value);
            }
            own.at = value.place().next;
        }
        None
    }

    /// The names and values of an object; empty for other values.
    pub(super) fn members(self) -> impl Iterator<Item = (Self, Self)> {
        let mut inside = self.inside(Kind::Object);
        std::iter::from_fn(move || Some((inside.next()?, inside.next()?)))
    }

    /// The items of a list; empty for other values.
    pub(super) fn items(self) -> impl Iterator<Item = Self> + Clone {
        self.inside(Kind::List)
    }

    /// The value that begins after this one: the first one inside it, or else the next one. The name of a member counts as a value.
    #[inline]
    pub(super) fn following(self) -> Self {
        Self { at: self.at + 1, ..self }
    }

    /// Whether it is part of `whole`, which begins before it.
    #[inline]
    pub(super) fn is_in(self, whole: Self) -> bool {
        self.at < whole.place().next
    }

    fn inside(self, kind: Kind) -> impl Iterator<Item = Self> + Clone {
        let end = if self.kind() == kind { self.place().next } else { 0 };
        let mut at = self.at + 1;
        std::iter::from_fn(move || {
            let value = Self { at, ..self };
            (at < end).then(|| {
                at = value.place().next;
                value
            })
        })
    }

    /// Whether it is a string with this content.
    #[inline]
    pub(super) fn is(self, text: &str) -> bool {
        self.plain().map_or_else(|| self.as_str().is_some_and(|own| own == text), |own| own == text.as_bytes())
    }

    /// The content of a string without escapes.
    #[inline]
    pub(super) fn plain(self) -> Option<&'d [u8]> {
        let place = self.place();
        match self.document.bytes(place) {
            [b'"', own @ .., _] if !place.is_escaped => Some(own),
            _ => None,
        }
    }

    /// Whether it is a string that cannot be decoded, for example because of half a surrogate pair.
    pub(super) fn is_unreadable(self) -> bool {
        self.place().is_escaped && self.as_str().is_none()
    }

    #[inline]
    fn place(self) -> &'d Place {
        static NOTHING: Place = Place { begin: 0, end: 0, next: 0, is_escaped: false };
        self.document.places.get(self.at as usize).unwrap_or(&NOTHING) // always found: only documents create these
    }
}

fn content_of(text: &str, is_escaped: bool) -> Option<Cow<'_, str>> {
    let inner = text.strip_prefix('"')?.strip_suffix('"')?;
    if is_escaped { serde_json::from_str(text).ok().map(Cow::Owned) } else { Some(Cow::Borrowed(inner)) }
}

/// Reads a text with one value. Not recursive, because the sender of the text decides how deep it is nested. The position is a local variable
/// everywhere, which the compiler keeps in a register.
fn read(text: &[u8]) -> Result<Vec<Place>, JsonError> {
    // Requests of API servers have about one value per nine bytes.
    let mut places: Vec<Place> = Vec::with_capacity(text.len() / 8 + 1);
    // For each open list or object: its place, and its closing bracket.
    let mut open: Vec<(usize, u8)> = Vec::with_capacity(USUAL_DEPTH);
    let mut at = 0;
    loop {
        let begin = behind_space(text, at);
        let next = byte(text, begin);
        let mut is_escaped = false;
        at = match next {
            b'"' => string(text, begin, &mut is_escaped)?,
            b'{' | b'[' => begin + 1,
            b'-' | b'0'..=b'9' => number(text, begin)?,
            b't' => word(text, begin, b"true")?,
            b'f' => word(text, begin, b"false")?,
            b'n' => word(text, begin, b"null")?,
            _ => return Err(unexpected(text, begin)),
        };
        places.push(place(begin, at, places.len(), is_escaped));
        let mut begins = false;
        if matches!(next, b'{' | b'[') {
            let close = next + 2; // in ASCII
            open.push((places.len() - 1, close));
            at = behind_space(text, at);
            begins = byte(text, at) != close;
        }
        // After a value comes the next one, or the end of the list or object that contains it.
        while !begins {
            let Some((place, close)) = open.last().copied() else {
                at = behind_space(text, at);
                return if at == text.len() { Ok(places) } else { Err(unexpected(text, at)) };
            };
            at = behind_space(text, at);
            let next = byte(text, at);
            begins = next == b',';
            if !begins {
                if next != close {
                    return Err(unexpected(text, at));
                }
                let behind = places.len() as u32;
                if let Some(place) = places.get_mut(place) {
                    (place.end, place.next) = (at as u32 + 1, behind);
                }
                open.pop();
            }
            at += 1;
        }
        // In an object, a name precedes each value.
        if matches!(open.last(), Some((_, b'}'))) {
            let begin = behind_space(text, at);
            if byte(text, begin) != b'"' {
                return Err(unexpected(text, begin));
            }
            let mut is_escaped = false;
            at = string(text, begin, &mut is_escaped)?;
            places.push(place(begin, at, places.len(), is_escaped));
            at = behind_space(text, at);
            if byte(text, at) != b':' {
                return Err(unexpected(text, at));
            }
            at += 1;
        }
    }
}

/// The place of a value with nothing inside, of which there are `before`. The casts cannot truncate: [`Document::read`] has checked the length.
#[inline]
fn place(begin: usize, end: usize, before: usize, is_escaped: bool) -> Place {
    Place { begin: begin as u32, end: end as u32, next: before as u32 + 1, is_escaped }
}

/// The position of the next character that is not whitespace.
#[inline]
fn behind_space(text: &[u8], mut at: usize) -> usize {
    while matches!(byte(text, at), b' ' | b'\n' | b'\r' | b'\t') {
        at += 1;
    }
    at
}

/// 0 at the end, because a NUL is never valid in JSON.
#[inline]
fn byte(text: &[u8], at: usize) -> u8 {
    text.get(at).copied().unwrap_or_default()
}

fn unexpected(text: &[u8], at: usize) -> JsonError {
    if at >= text.len() { JsonError::End } else { JsonError::Unexpected(at) }
}

/// The end of the string that begins at `at`.
#[inline]
fn string(text: &[u8], at: usize, is_escaped: &mut bool) -> Result<usize, JsonError> {
    let end = plain(text, at + 1);
    if byte(text, end) == b'"' {
        return Ok(end + 1);
    }
    *is_escaped = true;
    escaped(text, end)
}

/// The same, from its first escape on.
#[cold]
fn escaped(text: &[u8], mut at: usize) -> Result<usize, JsonError> {
    loop {
        match byte(text, at) {
            b'"' => return Ok(at + 1),
            b'\\' => at = escape(text, at + 1)?,
            _ => return Err(unexpected(text, at)),
        }
        at = plain(text, at);
    }
}

fn escape(text: &[u8], at: usize) -> Result<usize, JsonError> {
    let digits = match byte(text, at) {
        b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' => 0,
        b'u' => 4,
        _ => return Err(unexpected(text, at)),
    };
    let end = at + 1 + digits;
    match (at + 1..end).find(|at| !byte(text, *at).is_ascii_hexdigit()) {
        Some(wrong) => Err(unexpected(text, wrong)),
        None => Ok(end),
    }
}

fn number(text: &[u8], begin: usize) -> Result<usize, JsonError> {
    let mut at = begin + usize::from(byte(text, begin) == b'-');
    // No other digit may follow a leading zero.
    at = if byte(text, at) == b'0' { at + 1 } else { digits(text, at)? };
    if byte(text, at) == b'.' {
        at = digits(text, at + 1)?;
    }
    if matches!(byte(text, at), b'e' | b'E') {
        at += 1 + usize::from(matches!(byte(text, at + 1), b'+' | b'-'));
        at = digits(text, at)?;
    }
    Ok(at)
}

/// At least one digit.
fn digits(text: &[u8], begin: usize) -> Result<usize, JsonError> {
    let mut at = begin;
    while byte(text, at).is_ascii_digit() {
        at += 1;
    }
    if at > begin { Ok(at) } else { Err(unexpected(text, at)) }
}

fn word(text: &[u8], at: usize, word: &[u8]) -> Result<usize, JsonError> {
    if text.get(at..).is_some_and(|rest| rest.starts_with(word)) { Ok(at + word.len()) } else { Err(unexpected(text, at)) }
}

/// Position of the first byte from `at` on that ends a JSON string or must be escaped in one: a control character, quote or backslash.
#[inline]
pub(super) fn plain(bytes: &[u8], mut at: usize) -> usize {
    while let Some(chunk) = bytes.get(at..).and_then(<[u8]>::first_chunk::<16>) {
        let chunk = u8x16::from_array(*chunk);
        let is = |byte| chunk.simd_eq(u8x16::splat(byte));
        let found = (is(b'"') | is(b'\\') | chunk.simd_le(u8x16::splat(0x1f))).to_bitmask();
        if found != 0 {
            return at + found.trailing_zeros() as usize;
        }
        at += 16;
    }
    let ends = |byte: &u8| *byte < b' ' || matches!(byte, b'"' | b'\\');
    let rest = bytes.get(at..).unwrap_or_default();
    at + rest.iter().position(ends).unwrap_or(rest.len())
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// Rebuilds the value from its places.
    fn value(json: Json<'_>) -> Value {
        match json.kind() {
            Kind::List => json.items().map(value).collect(),
            Kind::Object => json.members().map(|(name, of)| (name.as_str().unwrap().into_owned(), value(of))).collect(),
            Kind::Text => json.as_str().unwrap().into(),
            Kind::Null | Kind::Bool | Kind::Number => serde_json::from_str(json.text()).unwrap(),
        }
    }

    /// serde_json accepts the same texts.
    #[test]
    fn what_is_json_is_read_and_what_is_not_is_refused() {
        let texts = [
            r#" {"a" : [ 1 , -0.5e+10 , true , false , null , "" , {} , [] ] , "" : {"b":{}, "c": [[1],2]}, "d":0 } "#,
            r#""plain""#,
            r#""a b""#,
            r#""\"\\\/\b\f\n\r\t\ud83d\ude00\u00e9 é😀 0123456789""#,
            r#"{"\u0061":{"b":[{}]},"c":""}"#,
            "0",
            "-0",
            "10",
            "1.5",
            "1E-9",
            "\u{feff}1",
            "",
            " ",
            "{",
            "[",
            "{]",
            "[}",
            "[1}",
            "[1,]",
            "[,1]",
            "[1 2]",
            "[1]]",
            r#"{"a"}"#,
            r#"{"a":}"#,
            r#"{"a":1,}"#,
            r#"{"a":1 "b":2}"#,
            "{a:1}",
            "{1:1}",
            "01",
            "-",
            "+1",
            ".5",
            "1.",
            "1e",
            "1e+",
            "0x1",
            "NaN",
            "nul",
            "truetrue",
            "'a'",
            "\"",
            "\"\\",
            "\"\\x\"",
            "\"\\u12g4\"",
            "\"\\u12\"",
            "\"tab\t\"",
            "\"\u{1}0123456789\"",
            "\"0123456\u{1f}89\"",
            "1 1",
            "\0",
            "1\0",
        ];
        for text in texts {
            let read = Document::read(text).ok().map(|document| value(document.root()));
            assert_eq!(read, serde_json::from_str::<Value>(text).ok(), "{text:?}");
        }
    }

    #[test]
    fn a_text_that_ends_too_early_is_told_from_a_wrong_one() {
        assert_eq!(Document::read(r#"{"a":"#).unwrap_err(), JsonError::End);
        assert_eq!(Document::read(r#"{"a":?"#).unwrap_err(), JsonError::Unexpected(5));
        assert_eq!(Document::read("[1]]").unwrap_err(), JsonError::Unexpected(3));
    }

    #[test]
    fn no_depth_is_too_deep() {
        let deep = format!("{}{}", "[".repeat(1 << 20), "]".repeat(1 << 20));
        let document = Document::read(&deep).unwrap();
        assert_eq!(document.root().items().next().unwrap().text().len(), deep.len() - 2);
    }

    #[test]
    fn a_member_is_found_by_its_name_however_that_is_written_and_null_is_none() {
        let document = Document::read(r#"{"\u0061":1,"a":2,"b":null,"b":3}"#).unwrap();
        assert_eq!(document.root().get("a").map(Json::text), Some("1"));
        assert!(document.root().get("b").is_none() && document.root().get("").is_none());
        assert!(document.root().get("a").is_some_and(|number| number.get("a").is_none()));
    }

    #[test]
    fn the_end_of_what_is_plain_is_found_at_every_place() {
        for length in 0..20 {
            for special in [b'"', b'\\', 0, 0x1f] {
                let mut bytes = vec![0xc3; length];
                assert_eq!(plain(&bytes, 0), length);
                for at in 0..length {
                    bytes[at] = special;
                    assert_eq!((plain(&bytes, 0), plain(&bytes, at)), (at, at), "{bytes:?}");
                    bytes[at] = 0x80;
                }
            }
        }
    }
}
