//! The result of a check, for people.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};

use crate::ops::check::{Check, State};

pub(in crate::cli) fn write(out: &mut impl Write, check: &Check) -> io::Result<()> {
    let (word, colour) = match check.state {
        State::Ok => ("ok     ", AnsiColor::Green),
        State::Warning => ("warning", AnsiColor::Yellow),
        State::Failed => ("FAILED ", AnsiColor::Red),
        State::Skipped => ("skipped", AnsiColor::Yellow),
    };
    let style = Style::new().fg_color(Some(colour.into()));
    let subject = if check.subject.is_empty() { String::new() } else { format!(" {}", check.subject) };
    writeln!(out, "{style}{word}{style:#}  {}{subject}: {}", check.name, check.message)?;
    if check.remedy.is_empty() { Ok(()) } else { writeln!(out, "         {}", check.remedy) }
}
