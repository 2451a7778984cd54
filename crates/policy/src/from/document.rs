//! The YAML tree of a policy: how its parts are found and removed, and how it is written again.

use std::collections::BTreeSet;

use crate::limits::MAX_POLICY_BYTES;
use crate::tree::{self, Content, Limits, Node, Position, Style};
use crate::yaml::MAX_DEPTH;

/// Line and column in the user's text; `None` for what an engine has written.
pub(crate) type Place = Option<Position>;

/// The size of the text limits all that is no copy.
const LIMITS: Limits = Limits { size: usize::MAX, when_too_large: "", copied: 8 * MAX_POLICY_BYTES, depth: MAX_DEPTH };

impl Node {
    /// Reads the only document of a text. `None` for whatever the typed reader has a message for.
    pub(crate) fn read(text: &str, is_own: bool) -> Option<Self> {
        let (document, _size) = tree::read(text, LIMITS).ok()?;
        document?.with_merged_keys(is_own)
    }

    /// Adds to each mapping what `<<` names. Only the user's own text keeps its positions.
    fn with_merged_keys(self, is_own: bool) -> Option<Self> {
        let content = match self.content {
            text @ Content::Text(..) => text,
            Content::List(items) => {
                Content::List(items.into_iter().map(|item| item.with_merged_keys(is_own)).collect::<Option<_>>()?)
            }
            Content::Map(pairs) => {
                let of_pair = |(key, value): (Self, Self)| key.with_merged_keys(is_own).zip(value.with_merged_keys(is_own));
                Content::Map(members(pairs.into_iter().map(of_pair).collect::<Option<_>>()?)?)
            }
        };
        Some(Self { place: if is_own { self.place } else { None }, content })
    }

    pub(crate) fn of(text: &str, is_plain: bool) -> Self {
        Self { place: None, content: Content::Text(text.to_owned(), if is_plain { Style::Plain } else { Style::Quoted }) }
    }

    pub(crate) fn text(&self) -> Option<&str> {
        if let Content::Text(text, _) = &self.content { Some(text) } else { None }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(&self.content, Content::Text(text, Style::Plain) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
    }

    /// The members of a mapping, or the items of a list with their `name`.
    pub(crate) fn parts(&self) -> Vec<(&str, &Self)> {
        match &self.content {
            Content::Text(..) => Vec::new(),
            Content::List(items) => items.iter().map(|item| (item.name(), item)).collect(),
            Content::Map(members) => members.iter().map(|(key, value)| (key.text().unwrap_or_default(), value)).collect(),
        }
    }

    pub(crate) fn parts_mut(&mut self) -> Vec<&mut Self> {
        match &mut self.content {
            Content::Text(..) => Vec::new(),
            Content::List(items) => items.iter_mut().collect(),
            Content::Map(members) => members.iter_mut().map(|(_, value)| value).collect(),
        }
    }

    pub(crate) fn name(&self) -> &str {
        let Content::Map(members) = &self.content else { return "" };
        members.iter().find(|(key, _)| key.text() == Some("name")).and_then(|(_, name)| name.text()).unwrap_or_default()
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.parts().iter().position(|(other, _)| *other == name)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Self> {
        self.parts().into_iter().find(|(other, _)| *other == name).map(|(_, part)| part)
    }

    /// The part at a path such as `hooks.init.timeout`.
    pub(crate) fn at(&self, path: &str) -> Option<&Self> {
        path.split('.').try_fold(self, Self::get)
    }

    pub(crate) fn get_mut(&mut self, name: &str) -> Option<&mut Self> {
        let at = self.position(name)?;
        self.parts_mut().into_iter().nth(at)
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<Self> {
        let at = self.position(name)?;
        match &mut self.content {
            Content::Text(..) => None,
            Content::List(items) => Some(items.remove(at)),
            Content::Map(members) => Some(members.remove(at).1),
        }
    }

    /// Appends its lines in block style, each with the places of its key and its value. The digests of numbered policies
    /// depend on this format.
    pub(crate) fn write(&self, indent: usize, lines: &mut Vec<(String, [Place; 2])>) {
        let margin = " ".repeat(indent);
        match &self.content {
            Content::Map(members) if !members.is_empty() => {
                for (key, value) in members {
                    let (name, line) = (key.on_one_line().unwrap_or_default(), value.on_one_line());
                    let rest = line.as_ref().map(|line| format!(" {line}")).unwrap_or_default();
                    lines.push((format!("{margin}{name}:{rest}"), [key.place, value.place]));
                    if line.is_none() {
                        value.write(indent + 2, lines);
                    }
                }
            }
            Content::List(items) if !items.is_empty() => {
                for item in items {
                    let first = lines.len();
                    item.write(indent + 2, lines);
                    lines.get_mut(first).into_iter().for_each(|(line, _)| line.replace_range(indent..=indent, "-"));
                }
            }
            _ => lines.push((margin + &self.on_one_line().unwrap_or_default(), [self.place; 2])),
        }
    }

    fn on_one_line(&self) -> Option<String> {
        match &self.content {
            Content::Text(text, Style::Plain) if !text.is_empty() && text != "-" && !text.contains('\n') => Some(text.clone()),
            Content::Text(text, _) => {
                let escaped = |c: char| match c {
                    '"' | '\\' => format!("\\{c}"),
                    '\n' => "\\n".to_owned(),
                    c if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}') => {
                        format!("\\u{:04x}", u32::from(c))
                    }
                    c => c.to_string(),
                };
                Some(format!("\"{}\"", text.chars().map(escaped).collect::<String>()))
            }
            Content::List(items) => items.is_empty().then(|| "[]".to_owned()),
            Content::Map(members) => members.is_empty().then(|| "{}".to_owned()),
        }
    }
}

/// Adds what `<<` names. `None` if a key is there twice.
fn members(pairs: Vec<(Node, Node)>) -> Option<Vec<(Node, Node)>> {
    let mut members = Vec::new();
    let mut merged = Vec::new();
    let mut keys = BTreeSet::new();
    for (key, value) in pairs {
        match (&key.content, value.content) {
            (Content::Text(text, Style::Plain), Content::List(maps)) if text == "<<" => {
                merged.extend(maps.into_iter().map(|map| map.content));
            }
            (Content::Text(text, Style::Plain), map) if text == "<<" => merged.push(map),
            (_, content) => {
                keys.insert(key.text()?.to_owned()).then_some(())?;
                members.push((key, Node { place: value.place, content }));
            }
        }
    }
    for map in merged {
        let Content::Map(more) = map else { return None };
        members.extend(more.into_iter().filter(|(key, _)| keys.insert(key.text().unwrap_or_default().to_owned())));
    }
    Some(members)
}
