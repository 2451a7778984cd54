//! A YAML document whose scalars stay as they were written, so that `1.10` is not `1.1` when it is written again.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{Event, Parser, ScalarStyle, Span, StrInput};

use crate::limits::MAX_POLICY_BYTES;
use crate::yaml::MAX_DEPTH;

/// Line and column in the user's text; `None` for what an engine has written.
pub(crate) type Place = Option<(u64, u64)>;

#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) place: Place,
    pub(crate) content: Content,
}

#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// A scalar, and whether it has no quotes.
    Text(String, bool),
    List(Vec<Node>),
    Map(Vec<(Node, Node)>),
}

impl Node {
    /// Reads the only document of a text. `None` for whatever the typed reader has a message for.
    pub(crate) fn read(text: &str, is_own: bool) -> Option<Self> {
        let mut options = granit_parser::Options::default();
        options.set_emit_comments(false);
        let events = Parser::new_from_str_with_options(text.trim_start_matches('\u{feff}'), options);
        let mut reader = Reader { events, is_own, anchors: BTreeMap::new(), left: MAX_POLICY_BYTES };
        let mut document = None;
        loop {
            match reader.next()? {
                (Event::StreamEnd { .. }, _) => return document,
                (Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. }, _) => {}
                (event, span) if document.is_none() => document = Some(reader.node(event, &span, 0)?),
                _ => return None,
            }
        }
    }

    pub(crate) fn of(text: &str, is_plain: bool) -> Self {
        Self { place: None, content: Content::Text(text.to_owned(), is_plain) }
    }

    pub(crate) fn text(&self) -> Option<&str> {
        if let Content::Text(text, _) = &self.content { Some(text) } else { None }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(&self.content, Content::Text(text, true) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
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

    /// Its bytes and its depth.
    fn size(&self) -> (usize, usize) {
        let parts = self.parts().into_iter().map(|(name, part)| (name.len(), part.size()));
        let own = (1 + self.text().map_or(0, str::len), 0);
        parts.fold(own, |all, (name, (bytes, depth))| (all.0 + name + bytes, all.1.max(depth + 1)))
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
            Content::Text(text, true) if !text.is_empty() && text != "-" && !text.contains('\n') => Some(text.clone()),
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

struct Reader<'t> {
    events: Parser<'t, StrInput<'t>>,
    is_own: bool,
    anchors: BTreeMap<usize, Node>,
    /// The bytes that anchors and aliases may still copy.
    left: usize,
}

impl<'t> Reader<'t> {
    fn next(&mut self) -> Option<(Event<'t>, Span)> {
        self.events.next_event()?.ok()
    }

    fn node(&mut self, event: Event<'t>, span: &Span, depth: usize) -> Option<Node> {
        let (content, anchor) = match event {
            _ if depth > MAX_DEPTH => return None,
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                (Content::Text(text.into_owned(), matches!(style, ScalarStyle::Plain { .. }) && tag.is_none()), anchor)
            }
            Event::SequenceStart { anchor_id: anchor, .. } => (Content::List(self.items(depth)?), anchor),
            Event::MappingStart { anchor_id: anchor, .. } => (Content::Map(members(self.items(depth)?)?), anchor),
            Event::Alias { anchor_id: anchor, .. } => {
                let node = self.anchors.get(&anchor)?;
                let (bytes, more) = node.size();
                self.left = self.left.checked_sub(bytes).filter(|_| depth + more <= MAX_DEPTH)?;
                (node.content.clone(), 0)
            }
            _ => return None,
        };
        let node = Node { place: self.is_own.then(|| (span.start.line() as u64, span.start.col() as u64 + 1)), content };
        if anchor != 0 {
            self.left = self.left.checked_sub(node.size().0)?;
            self.anchors.insert(anchor, node.clone());
        }
        Some(node)
    }

    /// The values up to the end of a list or a mapping.
    fn items(&mut self, depth: usize) -> Option<Vec<Node>> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, _) => return Some(items),
                (event, span) => items.push(self.node(event, &span, depth + 1)?),
            }
        }
    }
}

/// Pairs keys with their values, and adds what `<<` names. `None` if a key is there twice.
fn members(items: Vec<Node>) -> Option<Vec<(Node, Node)>> {
    let (mut items, mut members, mut merged, mut keys) = (items.into_iter(), Vec::new(), Vec::new(), BTreeSet::new());
    while let Some((key, value)) = items.next().zip(items.next()) {
        match (&key.content, value.content) {
            (Content::Text(text, true), Content::List(maps)) if text == "<<" => {
                merged.extend(maps.into_iter().map(|map| map.content));
            }
            (Content::Text(text, true), map) if text == "<<" => merged.push(map),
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
