//! The report of a scan for a terminal.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use guardian_advice::scan::{HIGH, MEDIUM, Report, Risk, word};

use super::{description, facts, limits, others, summary};
use crate::cli::output::paragraph::wrapped;
use crate::plumbing::messages::printable;

const BOLD: Style = Style::new().bold();
/// The column in which the text of a risk begins.
const COLUMN: usize = 10;

pub(super) fn write(out: &mut impl Write, report: &Report, next: Option<&str>) -> io::Result<()> {
    for database in &report.databases {
        writeln!(out, "{BOLD}{}{BOLD:#}: {}", printable(&database.full_name()), description(database))?;
        database.risks.iter().try_for_each(|found| risk(out, found))?;
        facts(database).try_for_each(|fact| writeln!(out, "  {}", wrapped(&fact, 2)))?;
        writeln!(out)?;
    }
    for (name, why, risks) in others(report) {
        writeln!(out, "{BOLD}{}{BOLD:#}: {}", printable(&name), printable(why))?;
        risks.iter().try_for_each(|found| risk(out, found))?;
        writeln!(out)?;
    }
    let limits = limits(report);
    if !limits.is_empty() {
        writeln!(out, "{BOLD}Not checked{BOLD:#}")?;
        limits.iter().try_for_each(|limit| writeln!(out, "  - {}", wrapped(limit, 4)))?;
        writeln!(out)?;
    }
    writeln!(out, "{}", summary(report))?;
    next.map_or(Ok(()), |command| writeln!(out, "Next: {BOLD}{}{BOLD:#}", printable(command)))
}

fn risk(out: &mut impl Write, risk: &Risk) -> io::Result<()> {
    let colour = match risk.severity {
        HIGH => AnsiColor::Red,
        MEDIUM => AnsiColor::Yellow,
        _ => AnsiColor::Cyan,
    };
    let style = Style::new().fg_color(Some(colour.into()));
    writeln!(out, "  {style}{:8}{style:#}{}", word(risk.severity), wrapped(&risk.message, COLUMN))?;
    if risk.remedy.is_empty() { Ok(()) } else { writeln!(out, "{:COLUMN$}{}", "", wrapped(&risk.remedy, COLUMN)) }
}
