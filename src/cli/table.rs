//! Output as a table for people, like that of `kubectl get`, or as a document for scripts.

use std::io::{self, StdoutLock, Write};

use anstream::AutoStream;
use guardian_core::yaml;
use serde_json::Value;

use crate::ops::failure::Failure;
use crate::ops::manifests;
use crate::ops::messages::printable;

/// Output format, the same for all commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Output {
    /// Human-readable text
    #[value(alias = "text")]
    Table,
    /// One JSON document
    Json,
    /// One YAML document
    Yaml,
}

/// Flags of commands that report what an installation does.
#[derive(Debug, clap::Args)]
pub(super) struct Report {
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    pub(super) output: Output,
    /// Namespace in which the guardian is installed
    #[arg(long, env = "GUARDIAN_INSTALLATION", default_value = "stateful-guardian", value_name = "NAMESPACE")]
    pub(super) installation: String,
}

impl Output {
    /// Checks whether the output may go on forever.
    pub(super) fn follows(self, forever: bool) -> Result<(), Failure> {
        if forever && self != Self::Table {
            let why = "--follow works only with -o table: JSON and YAML are one document, which would never end";
            return Err(Failure::usage(why));
        }
        Ok(())
    }

    /// Prints a result as text for people, or as a document for scripts. The reader of standard output may have seen enough, such as `head`: the exit code
    /// still says what was found.
    pub(super) fn print(
        self,
        text: impl FnOnce(&mut AutoStream<StdoutLock<'static>>) -> io::Result<()>,
        document: impl FnOnce() -> Value,
    ) -> io::Result<()> {
        let mut out = AutoStream::auto(io::stdout().lock());
        let printed = if self == Self::Table { text(&mut out) } else { self.document(&mut out, &document()) };
        printed.or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(()) } else { Err(error) })
    }

    /// Writes a document for scripts: as YAML if requested, otherwise as JSON.
    pub(super) fn document(self, out: &mut impl Write, document: &Value) -> io::Result<()> {
        match self {
            Self::Yaml => write!(out, "{}", yaml::text(document)?),
            Self::Json | Self::Table => writeln!(out, "{document:#}"),
        }
    }
}

/// Prints objects for `kubectl apply`.
pub(super) fn print_manifests(objects: &[Value]) -> io::Result<()> {
    let mut out = AutoStream::auto(io::stdout().lock());
    objects.iter().try_for_each(|object| write!(out, "---\n{}", yaml::text(&manifests::stored(object))?))
}

/// A cell that may be empty.
pub(super) fn or_dash(text: Option<impl ToString>) -> String {
    text.map_or_else(|| "-".to_owned(), |text| text.to_string())
}

/// Writes the rows under their headings. Each column is as wide as its longest cell; the last one is not padded.
pub(super) fn write<const N: usize>(out: &mut impl Write, headings: [&str; N], rows: &[[String; N]]) -> io::Result<()> {
    let headings = headings.map(str::to_owned);
    let all = || std::iter::once(&headings).chain(rows);
    let mut widths = [0; N];
    for row in all() {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count());
        }
    }
    for row in all() {
        let cells: Vec<String> = row.iter().zip(widths).map(|(cell, width)| format!("{:<width$}", printable(cell))).collect();
        writeln!(out, "{}", cells.join("   ").trim_end())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn columns_are_as_wide_as_their_longest_cell_in_letters() {
        let mut out = Vec::new();
        let rows = [["ä".to_owned(), "x".to_owned()], ["long".to_owned(), String::new()]];
        super::write(&mut out, ["A", "B"], &rows).unwrap();
        assert_eq!(String::from_utf8(out).unwrap(), "A      B\nä      x\nlong\n");
    }
}
