//! A YAML document with the position of each value. Its scalars stay as they were written, so that `1.10` is not `1.1`, and so that
//! each reader can type them by its own rules. A key `<<` is an ordinary key here.

use std::collections::BTreeMap;

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, Span, StrInput};

/// A line and a column, each starting at 1.
pub type Position = (u64, u64);

/// A value, with its position unless it is from no user's text.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the struct's description names both")]
pub struct Node {
    pub place: Option<Position>,
    pub content: Content,
}

/// What a value consists of.
#[derive(Clone, Debug)]
pub enum Content {
    /// A scalar.
    Text(String, Style),
    /// The items of a list.
    List(Vec<Node>),
    /// The keys of a mapping and their values, in the order of the text.
    Map(Vec<(Node, Node)>),
}

/// How a scalar was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Style {
    /// It has no quotes and no tag.
    Plain,
    /// It has quotes, or is a block.
    Quoted,
    /// It has this tag of YAML's own, such as `int`. Any other tag is empty.
    Tagged(Box<str>),
}

/// Why a text cannot be read, and where.
#[derive(Debug)]
#[expect(missing_docs, reason = "the struct's description names both")]
pub struct Problem {
    pub place: Position,
    pub message: String,
}

/// How large a tree may become. `size` is about the bytes of memory that it takes as JSON values.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The size of all values, including the copies that anchors and aliases make.
    pub size: usize,
    /// What to say when a text exceeds that.
    pub when_too_large: &'static str,
    /// The size of those copies.
    pub copied: usize,
    /// The levels of nesting.
    pub depth: usize,
}

/// The size of any value, without its text.
const VALUE_SIZE: usize = 48;
/// The smallest node of a map.
const MAP_SIZE: usize = 640;

/// Reads the only document of a text, and returns it with its size. A text with only comments has none.
///
/// # Errors
/// If the text is no YAML, has several documents, or exceeds the limits.
pub fn read(text: &str, limits: Limits) -> Result<(Option<Node>, usize), Problem> {
    let mut options = granit_parser::Options::default();
    options.set_emit_comments(false);
    let events = Parser::new_from_str_with_options(text, options);
    let mut reader = Reader { events, limits, anchors: BTreeMap::new(), size: 0, copied: 0, deepest: 0 };
    let mut document = None;
    loop {
        match reader.next()? {
            (Event::StreamEnd { .. }, _) => return Ok((document, reader.size)),
            (Event::DocumentStart { .. }, span) if document.is_some() => {
                return Err(problem(&span, "kubectl reads nothing from here on: write --- in a line of its own before it"));
            }
            (Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. }, _) => {}
            (event, span) => document = Some(reader.node(event, &span, 0)?),
        }
    }
}

struct Reader<'t> {
    events: Parser<'t, StrInput<'t>>,
    limits: Limits,
    anchors: BTreeMap<usize, Anchor>,
    size: usize,
    copied: usize,
    /// The deepest level in the value that is being read.
    deepest: usize,
}

struct Anchor {
    content: Content,
    size: usize,
    /// The levels below it.
    height: usize,
}

impl<'t> Reader<'t> {
    fn next(&mut self) -> Result<(Event<'t>, Span), Problem> {
        let event = self.events.next_event().ok_or_else(|| problem(&Span::default(), "the text ends too early"))?;
        event.map_err(|error| syntax(&error))
    }

    /// The value that begins with this event.
    fn node(&mut self, event: Event<'t>, span: &Span, depth: usize) -> Result<Node, Problem> {
        let size_before = self.size;
        let deepest_before = std::mem::take(&mut self.deepest);
        self.reach(depth, span)?;
        let (content, anchor) = match event {
            Event::Scalar { value: text, style, anchor_id, tag, .. } => {
                self.grow(VALUE_SIZE + text.len(), span)?;
                let style = match tag {
                    Some(tag) => Style::Tagged(tag.suffix_in_namespace("tag:yaml.org,2002:").unwrap_or_default().into()),
                    None if matches!(style, ScalarStyle::Plain { .. }) => Style::Plain,
                    None => Style::Quoted,
                };
                (Content::Text(text.into_owned(), style), anchor_id)
            }
            Event::SequenceStart { anchor_id, .. } => {
                self.grow(3 * VALUE_SIZE, span)?;
                (Content::List(self.items(depth)?), anchor_id)
            }
            Event::MappingStart { anchor_id, .. } => {
                self.grow(MAP_SIZE, span)?;
                let mut items = self.items(depth)?.into_iter();
                (Content::Map(std::iter::from_fn(|| items.next().zip(items.next())).collect()), anchor_id)
            }
            Event::Alias { anchor_id, .. } => (self.alias(anchor_id, span, depth)?, 0),
            _ => return Err(problem(span, "the text ends too early")),
        };
        if anchor != 0 {
            let size = self.size - size_before;
            self.copy(size, span)?;
            self.anchors.insert(anchor, Anchor { content: content.clone(), size, height: self.deepest - depth });
        }
        self.deepest = self.deepest.max(deepest_before);
        Ok(Node { place: Some(position(span)), content })
    }

    /// The values up to the end of a list or a mapping.
    fn items(&mut self, depth: usize) -> Result<Vec<Node>, Problem> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, _) => return Ok(items),
                (event, span) => items.push(self.node(event, &span, depth + 1)?),
            }
        }
    }

    fn alias(&mut self, anchor: usize, span: &Span, depth: usize) -> Result<Content, Problem> {
        let unfinished = || problem(span, "this alias stands in the value that it refers to");
        let &Anchor { size, height, .. } = self.anchors.get(&anchor).ok_or_else(unfinished)?;
        self.reach(depth + height, span)?;
        self.copy(size, span)?;
        self.grow(size, span)?;
        Ok(self.anchors.get(&anchor).ok_or_else(unfinished)?.content.clone())
    }

    fn reach(&mut self, depth: usize, span: &Span) -> Result<(), Problem> {
        self.deepest = self.deepest.max(depth);
        if depth > self.limits.depth { Err(problem(span, TOO_DEEP)) } else { Ok(()) }
    }

    fn grow(&mut self, size: usize, span: &Span) -> Result<(), Problem> {
        self.size += size;
        if self.size > self.limits.size { Err(problem(span, self.limits.when_too_large)) } else { Ok(()) }
    }

    fn copy(&mut self, size: usize, span: &Span) -> Result<(), Problem> {
        self.copied += size;
        if self.copied > self.limits.copied { Err(problem(span, "there are too many aliases")) } else { Ok(()) }
    }
}

const TOO_DEEP: &str = "this is nested too deeply";

fn position(span: &Span) -> Position {
    (span.start.line() as u64, span.start.col() as u64 + 1)
}

fn problem(span: &Span, message: &str) -> Problem {
    Problem { place: position(span), message: message.to_owned() }
}

fn syntax(error: &ScanError) -> Problem {
    let message = match error.kind() {
        ErrorKind::RecursionLimitExceeded => TOO_DEEP.to_owned(),
        ErrorKind::UnknownAnchor => "there is no anchor with this name before it".to_owned(),
        ErrorKind::TabNotAllowed | ErrorKind::TabInBlockIndentation | ErrorKind::TabInIndentation => {
            "indent with spaces, not with tabs".to_owned()
        }
        other => other.to_string(),
    };
    Problem { place: (error.marker().line() as u64, error.marker().col() as u64 + 1), message }
}
