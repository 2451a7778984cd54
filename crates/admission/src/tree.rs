//! A JSON value that can be edited. What came with the request remains a place in it until something inside is edited, so nothing is lost,
//! reordered or copied.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::json::{Json, Kind, plain};

/// How deep two values are compared, as in serde_json: each level takes stack.
const DEEPEST: usize = 127;

/// A value.
#[derive(Clone, Debug)]
pub(super) enum Tree<'a> {
    /// A value in the request.
    Original(Json<'a>),
    /// A value as JSON text, which is written as it is and never edited inside.
    Text(Cow<'a, str>),
    List(Vec<Tree<'a>>),
    /// In the original order. If several members have the same name, which no API server sends, the first one counts.
    Object(Vec<Member<'a>>),
}

/// The name and the value of a member of an object.
pub(super) type Member<'a> = (Cow<'a, str>, Tree<'a>);

/// A value to read: part of a tree, wherever it is kept.
#[derive(Clone, Copy, Debug)]
pub(super) enum View<'a> {
    Original(Json<'a>),
    Text(&'a str),
    List(&'a [Tree<'a>]),
    Object(&'a [Member<'a>]),
}

impl<'a> Tree<'a> {
    pub(super) fn text(json: impl Into<Cow<'a, str>>) -> Self {
        Self::Text(json.into())
    }

    /// The text as a JSON string.
    pub(super) fn string(text: &str) -> Self {
        Self::Text(json(text).into())
    }

    pub(super) fn view(&self) -> View<'_> {
        match self {
            Self::Original(json) => View::Original(*json),
            Self::Text(text) => View::Text(text),
            Self::List(items) => View::List(items),
            Self::Object(members) => View::Object(members),
        }
    }

    /// The value at this path of names and indices, to edit it.
    pub(super) fn at_mut(&mut self, path: &[&str]) -> Option<&mut Self> {
        path.iter().try_fold(self, |at, key| {
            at.open();
            match at {
                Self::List(items) => items.get_mut(key.parse::<usize>().ok()?),
                Self::Object(members) => members.iter_mut().find(|(own, _)| own == key).map(|(_, value)| value),
                Self::Original(_) | Self::Text(_) => None,
            }
        })
    }

    /// The members of an object, to edit them.
    pub(super) fn members_mut(&mut self) -> Option<&mut Vec<Member<'a>>> {
        self.open();
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// The items of a list, to edit them.
    pub(super) fn items_mut(&mut self) -> Option<&mut Vec<Self>> {
        self.open();
        if let Self::List(items) = self { Some(items) } else { None }
    }

    /// Takes a value that came with the request apart, one level deep.
    fn open(&mut self) {
        let Self::Original(json) = *self else { return };
        match json.kind() {
            Kind::List => {
                let mut items = Vec::with_capacity(json.items().count() + 1);
                items.extend(json.items().map(Self::Original));
                *self = Self::List(items);
            }
            Kind::Object => {
                let mut members = Vec::with_capacity(json.members().count() + 1);
                members.extend(json.members().map(|(name, value)| (name.as_str().unwrap_or_default(), Self::Original(value))));
                *self = Self::Object(members);
            }
            Kind::Null | Kind::Bool | Kind::Number | Kind::Text => {}
        }
    }
}

impl<'a> View<'a> {
    /// Stands for an absent value.
    pub(super) const NULL: Self = Self::Text("null");

    /// A member of an object, or an item of a list by its index.
    pub(super) fn get(self, key: &str) -> Option<Self> {
        match self {
            Self::Original(json) if json.kind() == Kind::List => json.items().nth(key.parse().ok()?).map(Self::Original),
            Self::Original(json) => json.member(key).map(Self::Original),
            Self::List(items) => items.get(key.parse::<usize>().ok()?).map(Tree::view),
            Self::Object(members) => members.iter().find(|(own, _)| own == key).map(|(_, value)| value.view()),
            Self::Text(_) => None,
        }
    }

    /// The value at this path of names and indices.
    pub(super) fn at(self, path: &[&str]) -> Option<Self> {
        path.iter().try_fold(self, |at, key| at.get(key))
    }

    /// The items of a list; empty for anything else.
    pub(super) fn items(self) -> impl Iterator<Item = Self> + Clone {
        let (original, items) = match self {
            Self::Original(json) => (Some(json), &[][..]),
            Self::List(items) => (None, items),
            Self::Text(_) | Self::Object(_) => (None, &[][..]),
        };
        original.into_iter().flat_map(Json::items).map(Self::Original).chain(items.iter().map(Tree::view))
    }

    /// The names and values of an object; empty for anything else.
    pub(super) fn members(self) -> impl Iterator<Item = (Cow<'a, str>, Self)> {
        let (original, members) = match self {
            Self::Original(json) => (Some(json), &[][..]),
            Self::Object(members) => (None, members),
            Self::Text(_) | Self::List(_) => (None, &[][..]),
        };
        let original = original.into_iter().flat_map(Json::members);
        original
            .map(|(name, value)| (name.as_str().unwrap_or_default(), Self::Original(value)))
            .chain(members.iter().map(|(name, value)| (Cow::Borrowed(name.as_ref()), value.view())))
    }

    /// The content of a JSON string.
    pub(super) fn as_str(self) -> Option<Cow<'a, str>> {
        match self {
            Self::Original(json) => json.as_str(),
            // Written by the guardian or from a `Value`: it may contain escapes.
            Self::Text(text) => {
                let inner = text.strip_prefix('"')?.strip_suffix('"')?;
                let is_plain = plain(inner.as_bytes(), 0) == inner.len();
                if is_plain { Some(Cow::Borrowed(inner)) } else { serde_json::from_str(text).ok().map(Cow::Owned) }
            }
            Self::List(_) | Self::Object(_) => None,
        }
    }

    /// The value in the request, if it is one.
    pub(super) fn as_json(self) -> Option<Json<'a>> {
        if let Self::Original(json) = self { Some(json) } else { None }
    }

    /// Its text, unless something inside may have been edited.
    pub(super) fn as_text(self) -> Option<&'a str> {
        match self {
            Self::Original(json) => Some(json.text()),
            Self::Text(text) => Some(text),
            Self::List(_) | Self::Object(_) => None,
        }
    }

    pub(super) fn is_null(self) -> bool {
        self.as_text() == Some("null")
    }

    /// Whether it is `null`, an empty list or an empty object.
    pub(super) fn is_empty(self) -> bool {
        match self {
            Self::Original(_) | Self::Text(_) => {
                let text = self.as_text().unwrap_or_default();
                let inside = |open, close| text.strip_prefix(open).and_then(|t: &str| t.strip_suffix(close));
                text == "null" || inside('[', ']').or(inside('{', '}')).is_some_and(|inside| inside.trim().is_empty())
            }
            Self::List(items) => items.is_empty(),
            Self::Object(members) => members.is_empty(),
        }
    }

    /// The whole value, parsed; `null` if it cannot be decoded, for example because of half a surrogate pair.
    pub(super) fn value(self) -> Value {
        self.read().unwrap_or_default()
    }

    pub(super) fn to_tree(self) -> Tree<'a> {
        match self {
            Self::Original(json) => Tree::Original(json),
            Self::Text(text) => Tree::text(text),
            Self::List(items) => Tree::List(items.to_vec()),
            Self::Object(members) => Tree::Object(members.to_vec()),
        }
    }

    /// The whole value as JSON.
    pub(super) fn to_json(self) -> String {
        let mut out = String::new();
        self.write(&mut out);
        out
    }

    /// Appends it as JSON.
    pub(super) fn write(self, out: &mut String) {
        match self {
            Self::Original(json) => out.push_str(json.text()),
            Self::Text(text) => out.push_str(text),
            Self::List(items) => {
                out.push('[');
                for (at, item) in items.iter().enumerate() {
                    out.push_str(if at == 0 { "" } else { "," });
                    item.view().write(out);
                }
                out.push(']');
            }
            Self::Object(members) => {
                out.push('{');
                for (at, (key, value)) in members.iter().enumerate() {
                    out.push_str(if at == 0 { "" } else { "," });
                    push_string(key, out);
                    out.push(':');
                    value.view().write(out);
                }
                out.push('}');
            }
        }
    }

    fn read(self) -> Option<Value> {
        match self {
            Self::Original(json) => serde_json::from_str(json.text()).ok(),
            Self::Text(text) => serde_json::from_str(text).ok(),
            Self::List(items) => items.iter().map(|item| item.view().read()).collect::<Option<_>>().map(Value::Array),
            Self::Object(members) => {
                let members = members.iter().map(|(key, value)| Some((key.clone().into_owned(), value.view().read()?)));
                members.collect::<Option<_>>().map(Value::Object)
            }
        }
    }

    /// Whether two values say the same. `depth` is that of these two in what is compared.
    fn is_same(self, other: Self, depth: usize) -> bool {
        if matches!((self.as_text(), other.as_text()), (Some(one), Some(other)) if one == other) {
            return true;
        }
        if depth > DEEPEST {
            return false;
        }
        match (self.kind(), other.kind()) {
            (Some(Kind::List), Some(Kind::List)) => {
                let (mut own, mut others) = (self.items(), other.items());
                loop {
                    match (own.next(), others.next()) {
                        (None, None) => return true,
                        (Some(one), Some(other)) if one.is_same(other, depth + 1) => {}
                        _ => return false,
                    }
                }
            }
            (Some(Kind::Object), Some(Kind::Object)) => {
                let (mut own, mut others): (Vec<_>, Vec<_>) = (self.members().collect(), other.members().collect());
                // Their order does not matter, but usually it is the same.
                if own.iter().map(|(name, _)| name).ne(others.iter().map(|(name, _)| name)) {
                    own.sort_by(|(one, _), (other, _)| one.cmp(other));
                    others.sort_by(|(one, _), (other, _)| one.cmp(other));
                }
                own.len() == others.len()
                    && own.iter().zip(&others).all(|((name, one), (of, other))| name == of && one.is_same(*other, depth + 1))
            }
            (Some(one), Some(other)) if one != other => false,
            _ => self.read().is_some_and(|value| other.read() == Some(value)),
        }
    }

    /// `None` for text, which is not taken apart.
    fn kind(self) -> Option<Kind> {
        match self {
            Self::Original(json) => Some(json.kind()),
            Self::Text(_) => None,
            Self::List(_) => Some(Kind::List),
            Self::Object(_) => Some(Kind::Object),
        }
    }
}

impl PartialEq for View<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.is_same(*other, 0)
    }
}

impl PartialEq for Tree<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.view() == other.view()
    }
}

impl<'de> Deserialize<'de> for Tree<'_> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json: Box<str> = Box::<RawValue>::deserialize(deserializer)?.into();
        Ok(Self::Text(Cow::Owned(json.into())))
    }
}

impl From<&Value> for Tree<'_> {
    fn from(value: &Value) -> Self {
        match value {
            Value::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Value::Object(members) => {
                Self::Object(members.iter().map(|(key, value)| (Cow::Owned(key.clone()), Self::from(value))).collect())
            }
            leaf => Self::Text(leaf.to_string().into()),
        }
    }
}

/// Replaces the member of this name, or appends a new one.
pub(super) fn put<'a>(members: &mut Vec<Member<'a>>, key: &str, value: Tree<'a>) {
    match members.iter_mut().find(|(own, _)| own == key) {
        Some((_, own)) => *own = value,
        None => members.push((Cow::Owned(key.to_owned()), value)),
    }
}

/// A string as JSON.
pub(super) fn json(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    push_string(text, &mut out);
    out
}

/// Appends a string as JSON.
pub(super) fn push_string(text: &str, out: &mut String) {
    out.push('"');
    push_escaped(text, out);
    out.push('"');
}

/// Appends the content of a JSON string.
pub(super) fn push_escaped(text: &str, out: &mut String) {
    let mut done = 0;
    loop {
        let end = plain(text.as_bytes(), done);
        out.push_str(text.get(done..end).unwrap_or_default()); // both ends are at ASCII characters
        match text.as_bytes().get(end) {
            None => break,
            Some(b'"') => out.push_str("\\\""),
            Some(b'\\') => out.push_str("\\\\"),
            Some(control) => out.push_str(&format!("\\u{control:04x}")),
        }
        done = end + 1;
    }
}
