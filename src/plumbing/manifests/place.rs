//! Finds the position of a value in a file: line and column, starting at 1.

use guardian_policy::tree::{self, Content, Node};

use super::yaml::is_merge_key;
use super::{Budget, Document};

impl Document {
    /// The position of the value at `path`. If it does not exist, that of the innermost existing parent; if the text cannot be parsed, that
    /// of the document.
    pub(crate) fn place(&self, path: &[String]) -> (u64, u64) {
        let source = &self.source;
        let parse = || tree::read(&source.text, Budget::default().limits()).ok()?.0;
        let Some(mut at) = source.tree.get_or_init(parse).as_ref() else { return (source.first_line + 1, 1) };
        for step in self.within.iter().chain(path) {
            let Some(below) = part(at, step) else { break };
            at = below;
        }
        let (line, column) = at.place.unwrap_or_default();
        (source.first_line + line, column)
    }

    /// Converts a position in the text at `path` into one in the file, if the text was written as a block, so that its lines appear unchanged
    /// and indented.
    pub(crate) fn place_in_block(&self, path: &[String], text: &str, (line, column): (u64, u64)) -> Option<(u64, u64)> {
        let from = self.place(path).0.checked_sub(self.source.first_line)?;
        let lines: Vec<&str> = self.source.text.lines().collect();
        let wanted: Vec<&str> = text.lines().collect();
        let first = wanted.iter().position(|line| !line.trim().is_empty())?;
        // The parser reports the position of either the `|` or the beginning of the text.
        let start = usize::try_from(from).ok()?.checked_sub(1)?;
        let begins = (start..lines.len())
            .find(|at| lines.get(*at).is_some_and(|l| wanted.get(first).is_some_and(|w| l.trim() == w.trim())))?;
        let top = begins.checked_sub(first)?;
        let same =
            wanted.iter().enumerate().all(|(n, w)| lines.get(top + n).is_some_and(|l| l.trim_end().ends_with(w.trim_end())));
        let indent = lines.get(begins)?.len().checked_sub(wanted.get(first)?.len())?;
        same.then(|| (self.source.first_line + top as u64 + line, indent as u64 + column))
    }
}

/// The item with this index, or the value of this key, which `<<` may have added.
fn part<'n>(node: &'n Node, step: &str) -> Option<&'n Node> {
    let of_pair = |(key, value): &'n (Node, Node)| match (&key.content, &value.content) {
        (_, Content::List(maps)) if is_merge_key(key) => maps.iter().find_map(|map| part(map, step)),
        _ if is_merge_key(key) => part(value, step),
        (Content::Text(name, _), _) if name == step => Some(value),
        _ => None,
    };
    match &node.content {
        Content::Text(..) => None,
        Content::List(items) => items.get(step.parse::<usize>().ok()?),
        Content::Map(pairs) => pairs.iter().rev().find_map(of_pair),
    }
}
