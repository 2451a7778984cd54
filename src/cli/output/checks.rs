//! The result of a check, for people and for programs.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use guardian_policy::finding::Severity;
use guardian_recognition::rules::Finding;
use serde_json::{Value, json};

pub(in crate::cli) fn write(out: &mut impl Write, check: &Finding) -> io::Result<()> {
    let (word, colour) = match check.severity {
        Severity::Ok => ("ok     ", AnsiColor::Green),
        Severity::Warning => ("warning", AnsiColor::Yellow),
        Severity::Error => ("FAILED ", AnsiColor::Red),
        Severity::Note => ("skipped", AnsiColor::Yellow),
    };
    let style = Style::new().fg_color(Some(colour.into()));
    let subject = if check.subject.is_empty() { String::new() } else { format!(" {}", check.subject) };
    writeln!(out, "{style}{word}{style:#}  {}{subject}: {}", check.rule.name, check.message)?;
    if check.remedy.is_empty() { Ok(()) } else { writeln!(out, "         {}", check.remedy) }
}

/// A finding with the keys and words of `check -o json`.
pub(in crate::cli) fn json(check: &Finding) -> Value {
    let state = match check.severity {
        Severity::Ok => "ok",
        Severity::Warning => "warning",
        Severity::Error => "failed",
        Severity::Note => "skipped",
    };
    json!({"name": check.rule.name, "subject": check.subject, "state": state, "message": check.message, "remedy": check.remedy})
}
