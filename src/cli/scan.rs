//! `guardian scan`: the risks of the databases in a cluster or in manifests.

mod html;
mod text;

use std::io::Write as _;
use std::path::PathBuf;

use guardian_advice::scan::{Database, HIGH, MEDIUM, Report, Risk, SEVERITIES, full_name, word};
use guardian_objects::quantity::counted;
use serde_json::json;

use super::output::{Output, stdout};
use crate::ops::scan;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// The exit code if there is a risk of the severity in --fail-on.
const FOUND: u8 = 3;

/// List the databases of a cluster with their risks; needs no installation, and changes nothing
///
/// Reads all namespaces that you may read, or manifests. It reads no Secret. Each risk comes with its consequence and a remedy,
/// and the report ends with what could not be checked. It finds databases in StatefulSets and Deployments. Those
/// that an operator owns get no advice.
///
/// The exit code is 3 if a risk is as severe as --fail-on.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian scan
  guardian scan --exec -o html > report.html
  helm template shop ./chart | guardian scan -f - --fail-on medium")]
pub(super) struct Args {
    /// Scan only this namespace
    #[arg(short, long, conflicts_with = "files")]
    namespace: Option<String>,
    /// Scan every namespace, which is the default
    #[arg(short = 'A', long = "all-namespaces", conflicts_with_all = ["namespace", "files"])]
    _all_namespaces: bool,
    /// File or directory (recursively) with manifests, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Also run read-only commands in the pods, which ask for roles, replication, durability and disk usage
    #[arg(long, conflicts_with = "files")]
    exec: bool,
    /// The lowest severity that gives the exit code 3
    #[arg(long, value_enum, default_value_t = FailOn::High)]
    fail_on: FailOn,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Format::Table)]
    output: Format,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum FailOn {
    Never,
    High,
    Medium,
    Low,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Format {
    /// Human-readable text
    #[value(alias = "text")]
    Table,
    /// One JSON document
    Json,
    /// One YAML document
    Yaml,
    /// One web page, which needs no other file
    Html,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<u8, Failure> {
    let report = if args.files.is_empty() {
        connection.run(async |cluster| scan::of_cluster(&cluster, args.namespace.as_deref(), args.exec).await)?
    } else {
        scan::of_files(&args.files)?
    };
    let next = args.next_command(&report);
    let print = |output: Output| output.print(|out| text::write(out, &report, next.as_deref()), || json!(report));
    match args.output {
        Format::Table => print(Output::Table)?,
        Format::Json => print(Output::Json)?,
        Format::Yaml => print(Output::Yaml)?,
        Format::Html => writeln!(stdout::verbatim(), "{}", html::page(&report).into_string())?,
    }
    let counting = match args.fail_on {
        FailOn::Never => [].as_slice(),
        FailOn::High => &[HIGH],
        FailOn::Medium => &[HIGH, MEDIUM],
        FailOn::Low => &SEVERITIES,
    };
    Ok(if counting.iter().any(|severity| report.count(*severity) > 0) { FOUND } else { 0 })
}

impl Args {
    fn next_command(&self, report: &Report) -> Option<String> {
        report.databases.first()?;
        if !self.files.is_empty() {
            return Some("guardian scan".to_owned());
        }
        if !self.exec {
            let namespace = self.namespace.as_ref().map(|name| format!(" -n {name}")).unwrap_or_default();
            return report
                .databases
                .iter()
                .any(|database| !database.is_deployment())
                .then(|| format!("guardian scan{namespace} --exec"));
        }
        let next = report.next()?;
        Some(format!("guardian {} -n {} {}", if next.guarded { "status" } else { "guard" }, next.namespace, next.set))
    }
}

/// What a database is, such as `PostgreSQL, 3 pods, guarded`.
fn description(database: &Database) -> String {
    let marks = [
        (database.is_deployment(), ", in a Deployment"),
        (database.guarded, ", guarded"),
        (database.cache, ", taken for a cache"),
    ];
    let marks: String = marks.into_iter().filter_map(|(applies, mark)| applies.then_some(mark)).collect();
    format!("{}, {}{marks}", database.database, counted(database.replicas, "pod"))
}

/// Sentences about a database that are no risks.
fn facts(database: &Database) -> impl Iterator<Item = String> {
    let roles: Vec<String> = database.roles.iter().map(|(pod, role)| format!("{pod} {role}")).collect();
    let roles = (!roles.is_empty()).then(|| format!("Roles: {}.", roles.join(", ")));
    let backups = (!database.backups.is_empty()).then(|| format!("Seems to be backed up by {}.", database.backups.join(", ")));
    database.risks.is_empty().then(|| "No risk was found.".to_owned()).into_iter().chain(roles).chain(backups)
}

/// The name, the description and the risks of each other StatefulSet that gets advice.
fn others(report: &Report) -> impl Iterator<Item = (String, &str, &[Risk])> {
    let advised = report.left_out.iter().filter(|set| !set.risks.is_empty());
    advised.map(|set| (full_name(&set.namespace, &set.set), set.why.as_str(), set.risks.as_slice()))
}

fn summary(report: &Report) -> String {
    let counts = SEVERITIES.map(|severity| format!("{} {}", report.count(severity), word(severity)));
    format!("{}. Risks: {}.", counted(report.databases.len(), "database"), counts.join(", "))
}

/// The limits of a report, as sentences.
fn limits(report: &Report) -> Vec<String> {
    let left_out = report
        .left_out
        .iter()
        .filter(|set| set.risks.is_empty())
        .map(|set| format!("{} gets no advice, because {}.", full_name(&set.namespace, &set.set), set.why));
    let backups = format!(
        "Backups were looked for in: {}. Others, such as those of a cloud provider, are not seen.",
        report.backups_searched.join(", ")
    );
    let tables = format!(
        "Frozen images and ends of life are known as of {}, and only if the tag shows the version.",
        report.tables_checked
    );
    let caches = "Nothing shows whether the data of a Redis can be made again. One that is taken for a cache may hold a queue.";
    let caches = report.databases.iter().any(|database| database.cache).then(|| caches.to_owned());
    let general = [backups, tables].into_iter().filter(|_| !report.databases.is_empty());
    left_out.chain(report.not_checked.iter().cloned()).chain(caches).chain(general).collect()
}
