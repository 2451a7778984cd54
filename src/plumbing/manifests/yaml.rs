//! Reads a YAML document as `kubectl` does, with the position of each value. What `kubectl` would drop or replace without a word is an error.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, Span, StrInput};
use serde_json::Value;

use super::scalar;

/// Line and column, starting at 1.
pub(super) type Position = (u64, u64);

/// Maximum number of values that aliases may add to a document, so that a short text cannot fill the memory.
const MAX_COPIED: usize = 500_000;

/// A value with its position.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) place: Position,
    pub(super) content: Content,
}

#[derive(Clone, Debug)]
pub(super) enum Content {
    Scalar(Value),
    List(Vec<Node>),
    Map(BTreeMap<String, Node>),
}

/// Why a text cannot be read, and where.
#[derive(Debug)]
pub(super) struct Problem {
    pub(super) place: Position,
    pub(super) message: String,
}

/// Reads the only document of `text`; `None` if there are only comments. If `damaged`, the text contains `U+FFFD` where the file was not readable.
pub(super) fn read(text: &str, damaged: bool) -> Result<Option<Node>, Problem> {
    let mut options = granit_parser::Options::default();
    options.set_emit_comments(false);
    let events = Parser::new_from_str_with_options(text, options);
    let mut reader = Reader { text, damaged, events, anchors: BTreeMap::new(), copied: 0 };
    let mut document = None;
    loop {
        match reader.next()? {
            (Event::StreamEnd { .. }, _) => return Ok(document),
            (Event::DocumentStart { .. }, span) if document.is_some() => {
                return Err(problem(&span, "kubectl reads nothing from here on: write --- in a line of its own before it"));
            }
            (Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. }, _) => {}
            (event, span) => document = Some(reader.node(event, &span)?),
        }
    }
}

struct Reader<'t> {
    text: &'t str,
    damaged: bool,
    events: Parser<'t, StrInput<'t>>,
    anchors: BTreeMap<usize, Node>,
    copied: usize,
}

impl<'t> Reader<'t> {
    fn next(&mut self) -> Result<(Event<'t>, Span), Problem> {
        let event = self.events.next_event().ok_or_else(|| problem(&Span::default(), "the text ends too early"))?;
        event.map_err(|error| syntax(&error))
    }

    /// The value that begins with this event.
    fn node(&mut self, event: Event<'t>, span: &Span) -> Result<Node, Problem> {
        let (content, anchor) = match event {
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                self.check(&text, span)?;
                let is_plain = matches!(style, ScalarStyle::Plain { .. });
                let scalar = scalar::read(&text, is_plain, tag.as_deref()).map_err(|message| problem(span, message))?;
                (Content::Scalar(scalar), anchor)
            }
            Event::SequenceStart { anchor_id: anchor, .. } => (Content::List(self.list()?), anchor),
            Event::MappingStart { anchor_id: anchor, .. } => (Content::Map(self.map()?), anchor),
            Event::Alias { anchor_id: anchor, .. } => (self.copy(anchor, span)?, 0),
            _ => return Err(problem(span, "the text ends too early")),
        };
        let node = Node { place: place(span), content };
        if anchor != 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn list(&mut self) -> Result<Vec<Node>, Problem> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd { .. }, _) => return Ok(items),
                (event, span) => items.push(self.node(event, &span)?),
            }
        }
    }

    fn map(&mut self) -> Result<BTreeMap<String, Node>, Problem> {
        let mut members = BTreeMap::new();
        let mut merged = BTreeSet::new();
        loop {
            let (event, span) = self.next()?;
            let merges = match &event {
                Event::MappingEnd { .. } => return Ok(members),
                Event::Scalar { value: text, style: ScalarStyle::Plain { .. }, .. } => text == "<<",
                _ => false,
            };
            let key = self.node(event, &span)?;
            let (event, value) = self.next()?;
            let value = self.node(event, &value)?;
            if merges {
                for (key, value) in
                    to_merge(value.content).ok_or_else(|| problem(&span, "<< needs a mapping, or a list of them"))?
                {
                    merged.insert(key.clone());
                    members.insert(key, value);
                }
                continue;
            }
            let Content::Scalar(key) = key.content else { return Err(problem(&span, "a key must be a text")) };
            let key =
                scalar::key(key).ok_or_else(|| problem(&span, "this key is empty: write \"\" if you mean an empty text"))?;
            if members.contains_key(&key) && !merged.remove(&key) {
                let message = format!("the key {key} appears twice: remove one, or write --- between two documents");
                return Err(problem(&span, message));
            }
            members.insert(key, value);
        }
    }

    /// What an alias stands for.
    fn copy(&mut self, anchor: usize, span: &Span) -> Result<Content, Problem> {
        let node = self.anchors.get(&anchor).ok_or_else(|| problem(span, "this alias stands in the value that it refers to"))?;
        self.copied += node.size();
        if self.copied > MAX_COPIED { Err(problem(span, "there are too many aliases")) } else { Ok(node.content.clone()) }
    }

    /// Refuses a value that could not be decoded. In a comment, it does no harm.
    fn check(&self, text: &str, span: &Span) -> Result<(), Problem> {
        if !self.damaged || !text.contains(char::REPLACEMENT_CHARACTER) {
            return Ok(());
        }
        let start = span.start.byte_offset().unwrap_or_default();
        let at = self.text.get(start..).and_then(|rest| rest.find(char::REPLACEMENT_CHARACTER)).map_or(start, |at| start + at);
        let before = self.text.get(..at).unwrap_or_default();
        let (line, column) = before.split('\n').fold((0, 1), |(line, _), text| (line + 1, text.chars().count() as u64 + 1));
        Err(Problem { place: (line, column), message: "this is not UTF-8: save the file in this encoding".to_owned() })
    }
}

impl Node {
    /// The number of values in it.
    fn size(&self) -> usize {
        1 + match &self.content {
            Content::Scalar(_) => 0,
            Content::List(items) => items.iter().map(Self::size).sum(),
            Content::Map(members) => members.values().map(Self::size).sum(),
        }
    }
}

impl From<Node> for Value {
    fn from(node: Node) -> Self {
        match node.content {
            Content::Scalar(scalar) => scalar::sent(scalar),
            Content::List(items) => items.into_iter().map(Self::from).collect(),
            Content::Map(members) => members.into_iter().map(|(key, value)| (key, Self::from(value))).collect(),
        }
    }
}

/// The members that `<<` adds, in the order in which they replace each other: the first mapping of a list counts most.
fn to_merge(content: Content) -> Option<Vec<(String, Node)>> {
    match content {
        Content::Map(members) => Some(members.into_iter().collect()),
        Content::List(items) => {
            let maps = items.into_iter().rev().map(|item| match item.content {
                Content::Map(members) => Some(members),
                _ => None,
            });
            Some(maps.collect::<Option<Vec<_>>>()?.into_iter().flatten().collect())
        }
        Content::Scalar(_) => None,
    }
}

fn place(span: &Span) -> Position {
    (span.start.line() as u64, span.start.col() as u64 + 1)
}

fn problem(span: &Span, message: impl Into<String>) -> Problem {
    Problem { place: place(span), message: message.into() }
}

fn syntax(error: &ScanError) -> Problem {
    let message = match error.kind() {
        ErrorKind::RecursionLimitExceeded => "this is nested too deeply".to_owned(),
        ErrorKind::UnknownAnchor => "there is no anchor with this name before it".to_owned(),
        ErrorKind::TabNotAllowed | ErrorKind::TabInBlockIndentation | ErrorKind::TabInIndentation => {
            "indent with spaces, not with tabs".to_owned()
        }
        other => other.to_string(),
    };
    Problem { place: (error.marker().line() as u64, error.marker().col() as u64 + 1), message }
}
