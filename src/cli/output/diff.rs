//! Shows the changes of an object as a unified diff of YAML.

use std::io::{self, Write};

use guardian_objects::yaml;
use serde_json::{Value, json};

/// Maximum length in bytes of a text that is shown completely: what fits on a line of a terminal next to its key.
const SHOWN: usize = 80;

/// Writes a unified diff with colours. `anstream` removes them if there is no terminal.
pub(in crate::cli) fn write(out: &mut impl Write, [from, to]: [&str; 2], before: &Value, after: &Value) -> io::Result<()> {
    let (before, after) = (yaml::text(&shortened(before))?, yaml::text(&shortened(after))?);
    let diff = similar::TextDiff::from_lines(&before, &after);
    let text = diff.unified_diff().context_radius(3).header(from, to).to_string();
    for line in text.lines() {
        let (on, off) = match line.chars().next() {
            Some('+') => ("\u{1b}[32m", "\u{1b}[0m"),
            Some('-') => ("\u{1b}[31m", "\u{1b}[0m"),
            Some('@') => ("\u{1b}[36m", "\u{1b}[0m"),
            _ => ("", ""),
        };
        writeln!(out, "{on}{line}{off}")?;
    }
    Ok(())
}

/// A copy for display, in which long texts are replaced by their beginning and their length.
pub(in crate::cli) fn shortened(value: &Value) -> Value {
    match value {
        Value::String(text) if text.len() > SHOWN => {
            let head: String = text.chars().take(SHOWN / 2).collect();
            json!(format!("{head}... ({} bytes)", text.len()))
        }
        Value::Array(items) => items.iter().map(shortened).collect(),
        Value::Object(members) => members.iter().map(|(key, value)| (key.clone(), shortened(value))).collect(),
        other => other.clone(),
    }
}
