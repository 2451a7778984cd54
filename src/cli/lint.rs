//! `guardian lint`: finds mistakes in policies, and dangerous combinations of a StatefulSet and its policy, without a cluster.

use std::collections::BTreeMap;
use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use guardian_objects::quantity::counted;
use guardian_policy::finding::Severity;
use guardian_recognition::rules::Rule;
use serde_json::{Value, json};

use super::flags::files::Files;
use super::output::Output;
use crate::ops::lint::{self, Checked, Located};
use crate::plumbing::failure::Failure;

/// Find mistakes in policies and the StatefulSets that they guard, without a cluster
///
/// Checks policies together with the StatefulSets, Services, ConfigMaps and PodDisruptionBudgets of the same namespace. The exit
/// code is 0 if there are no errors, 1 if there are errors (or warnings, with --strict), and 2 after a usage error.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian lint -f examples/redis
  guardian lint -f statefulset.yaml --policy policy.yaml --strict
  helm template redis ./chart | guardian lint -f - --policy policy.yaml -o json")]
pub(super) struct Args {
    #[command(flatten)]
    manifests: Files,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Exit with 1 on warnings too
    #[arg(long)]
    strict: bool,
}

pub(super) fn run(args: &Args) -> Result<(), Failure> {
    let checked = lint::lint(&args.manifests.files, &args.manifests.policy)?;
    args.output.print(|out| text(out, &checked), || document(&checked))?;
    let bad =
        |finding: &&Located| finding.rule.level == Severity::Error || (args.strict && finding.rule.level == Severity::Warning);
    match checked.found.iter().filter(bad).count() {
        0 => Ok(()),
        // The findings have already been printed.
        n => Err(format!("{} in {}", counted(n, "problem"), counted(checked.files, "file")).into()),
    }
}

/// One line per finding, grouped by file, followed by one explanation per rule.
fn text(out: &mut impl Write, checked: &Checked) -> io::Result<()> {
    let (found, mut file) = (&checked.found, None);
    for finding in found {
        if file.replace(&finding.file).is_some_and(|before| *before != finding.file) {
            writeln!(out)?;
        }
        let Located { file, line, rule, message, .. } = finding;
        let style = style(rule.level);
        writeln!(out, "{file}:{line}: {style}{}{style:#} {}: {message}", rule.level.as_str(), rule.name)?;
    }
    let rules: BTreeMap<(Severity, &str), &Rule> = found.iter().map(|f| ((f.rule.level, f.rule.name), f.rule)).collect();
    for rule in rules.values() {
        writeln!(out, "\n{}\n  why: {}\n  do:  {}", rule.name, rule.reason, rule.remedy)?;
    }
    if !found.is_empty() {
        writeln!(out)?;
    }
    let [errors, warnings, notes] = counts(found);
    let counts = [counted(errors, "error"), counted(warnings, "warning"), counted(notes, "note")].join(", ");
    writeln!(out, "{counts} (valid policies: {}, StatefulSets: {})", checked.policies, checked.sets)
}

fn document(checked: &Checked) -> Value {
    let found = &checked.found;
    let finding = |f: &Located| {
        json!({
            "file": f.file, "line": f.line, "column": f.column, "object": f.object, "path": f.path,
            "rule": f.rule.name, "level": f.rule.level.as_str(), "message": f.message,
            "reason": f.rule.reason, "remedy": f.rule.remedy, "link": f.rule.link(),
        })
    };
    let [errors, warnings, notes] = counts(found);
    json!({
        "findings": found.iter().map(finding).collect::<Vec<_>>(),
        "errors": errors, "warnings": warnings, "notes": notes, "policies": checked.policies, "sets": checked.sets,
    })
}

fn counts(found: &[Located]) -> [usize; 3] {
    [Severity::Error, Severity::Warning, Severity::Note].map(|level| found.iter().filter(|f| f.rule.level == level).count())
}

fn style(level: Severity) -> Style {
    let colour = match level {
        Severity::Error => AnsiColor::Red,
        Severity::Warning => AnsiColor::Yellow,
        Severity::Note | Severity::Ok => AnsiColor::Cyan,
    };
    Style::new().fg_color(Some(colour.into())).bold()
}
