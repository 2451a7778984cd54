//! The output that several commands have: text for people, or a document for scripts.

pub(super) mod approvals;
pub(super) mod checks;
pub(super) mod confirm;
pub(super) mod diff;
pub(super) mod paragraph;
pub(super) mod records;
pub(super) mod stdout;
pub(super) mod table;

use std::io::{self, Write};

use guardian_objects::{Object, yaml};
use serde_json::Value;

use crate::plumbing::failure::Failure;
use crate::plumbing::manifests;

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

impl Output {
    /// Checks whether the output may go on forever.
    pub(super) fn follows(self, forever: bool) -> Result<(), Failure> {
        if forever && self != Self::Table {
            let why = "--follow works only with -o table: JSON and YAML are one document, which would never end";
            return Err(Failure::usage(why));
        }
        Ok(())
    }

    /// Prints a result as text for people, or as a document for scripts.
    pub(super) fn print(
        self,
        text: impl FnOnce(&mut stdout::Styled) -> io::Result<()>,
        document: impl FnOnce() -> Value,
    ) -> io::Result<()> {
        let mut out = stdout::styled();
        if self == Self::Table { text(&mut out) } else { self.document(&mut out, &document()) }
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
pub(super) fn print_manifests(objects: &[Object]) -> io::Result<()> {
    let mut out = stdout::styled();
    objects.iter().try_for_each(|object| write!(out, "---\n{}", yaml::text(manifests::stored(object).as_json())?))
}
