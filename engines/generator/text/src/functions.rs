//! Splits a shell script into its functions and the lines between them.
//!
//! It is no shell parser. A function begins with `NAME() {` or `NAME() (` at the start of a line. It ends on that line, or else at the next
//! line that begins with the closing bracket. A test shows that this is true for the built-in scripts.

use std::collections::BTreeMap;

/// A function with the comment above it, or one other line.
pub struct Part<'s> {
    /// The name of the function.
    pub function: Option<&'s str>,
    /// Its lines, with their line ends.
    pub text: String,
}

/// The parts of a script. Together, they are its text.
pub fn split(script: &str) -> Vec<Part<'_>> {
    let (mut parts, mut lines) = (Vec::<Part<'_>>::new(), script.split_inclusive('\n'));
    while let Some(line) = lines.next() {
        let Some((name, closing, body)) = beginning(line) else {
            parts.push(Part { function: None, text: line.to_owned() });
            continue;
        };
        let is_comment = |part: &&Part<'_>| part.function.is_none() && part.text.starts_with('#') && !part.text.starts_with("#!");
        let comment = parts.len() - parts.iter().rev().take_while(is_comment).count();
        let mut text: String = parts.drain(comment..).map(|part| part.text).chain([line.to_owned()]).collect();
        let is_one_line = body.split(" # ").next().is_some_and(|code| code.trim_end().ends_with(closing));
        while !is_one_line && let Some(line) = lines.next() {
            text.push_str(line);
            if line.starts_with(closing) {
                break;
            }
        }
        parts.push(Part { function: Some(name), text });
    }
    parts
}

/// If a function begins on this line: its name, the bracket that ends it, and the rest of the line.
fn beginning(line: &str) -> Option<(&str, char, &str)> {
    let (name, rest) = line.split_once("() ").filter(|(name, _)| !name.is_empty() && name.chars().all(is_in_name))?;
    [('{', '}'), ('(', ')')].into_iter().find_map(|(opening, closing)| Some((name, closing, rest.strip_prefix(opening)?)))
}

/// Whether the name of a function can have this character.
pub(crate) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Joins parts of which some were taken out, without the empty lines that this has doubled.
pub fn join<'p>(parts: impl IntoIterator<Item = &'p str>) -> String {
    let mut script = String::new();
    for part in parts {
        if part != "\n" || !script.ends_with("\n\n") {
            script.push_str(part);
        }
    }
    script.truncate(script.trim_end_matches('\n').len());
    script + "\n"
}

/// The functions that occur more than once with the same text.
pub fn repeated<'p>(parts: impl Iterator<Item = &'p Part<'p>>) -> Vec<&'p Part<'p>> {
    let functions: Vec<&Part<'_>> = parts.filter(|part| part.function.is_some()).collect();
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for function in &functions {
        *counts.entry(&function.text).or_default() += 1;
    }
    let mut shared: Vec<&Part<'_>> = Vec::new();
    for function in functions.into_iter().filter(|function| counts.get(function.text.as_str()) > Some(&1)) {
        if shared.iter().all(|other| other.text != function.text) {
            shared.push(function);
        }
    }
    shared
}
