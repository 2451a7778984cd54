//! `guardian check`: whether the installation works, and what to do if it does not.
//!
//! | module | what |
//! |---|---|
//! | `installation` | the Deployments, and the endpoints of the webhook |
//! | `configurations`, `certificates` | the webhook configurations, and the CAs in them |
//! | `rights` | permissions of the user and of the guardian |
//! | `namespaces` | the enabled namespaces, and their policies |
//! | `set`, `findings` | with the name of a StatefulSet: what its policy assumes, in the running pods |
//! | `result` | the result of one check |

mod certificates;
mod configurations;
mod findings;
mod installation;
mod namespaces;
mod result;
mod rights;
mod set;

use std::io::{self, Write};
use std::path::PathBuf;

use anstyle::{AnsiColor, Style};
use guardian_core::quantity::counted;
use serde_json::json;

use super::connection::Connection;
use super::table::Report;
use crate::known::Namespace;
use crate::ops::cluster::{self, Cluster};
use crate::ops::failure::Failure;
use crate::ops::now;
use configurations::Configurations;
use result::{Check, State};

/// Check the installation, or whether a policy fits a running StatefulSet
///
/// Without a StatefulSet, checks the installation. One check submits an invalid policy as a dry run, which the webhook must
/// reject. Checks for which you lack permission are skipped and reported.
///
/// With the name of a StatefulSet, runs the policy's read-only commands `role` and `preflight` in its pods. The pods do not have
/// to be guarded yet.
///
/// Each failed check says what to do. The exit code is 1 if a check has failed, and otherwise 0.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian check
  guardian check -n shop
  guardian check -n shop db -f policy.yaml
  guardian check -o json | jq '.checks[] | select(.state == \"failed\")'")]
pub(super) struct Args {
    /// Name of a StatefulSet to check, instead of the installation
    #[arg(value_parser = cluster::set_name)]
    set: Option<String>,
    /// Check only this namespace (default: all enabled namespaces, or the current namespace if you name a StatefulSet)
    #[arg(short, long)]
    namespace: Option<String>,
    /// File with a policy for the StatefulSet, or `-` for standard input (default: its policy in the cluster)
    #[arg(short = 'f', long = "filename", value_name = "PATH", requires = "set")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    report: Report,
    /// Name of the webhook configurations
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let checks = connection.run(async |cluster| match &args.set {
        Some(name) => {
            let namespace = cluster.namespace_or_default(args.namespace.as_deref());
            set::check(&cluster, &namespace, name, &args.files, &args.report.installation).await
        }
        None => Ok(look(args, &cluster).await),
    })?;
    let failed = checks.iter().filter(|check| check.state == State::Failed).count();
    let document = || json!({"checks": checks, "failed": failed});
    args.report.output.print(|out| checks.iter().try_for_each(|check| text(out, check)), document)?;
    // The failed checks have already been printed.
    if failed == 0 { Ok(()) } else { Err(format!("{} failed", counted(failed, "check")).into()) }
}

/// What keeps the guardian from working in these namespaces, for other commands. Nothing if there is no guardian in that namespace, or if the
/// caller may not see it.
pub(super) async fn failures(cluster: &Cluster, installation: &str, webhooks: &str, namespaces: &[Namespace]) -> Vec<String> {
    if !matches!(cluster.webhook(installation).await, Ok(Some(_))) {
        return Vec::new();
    }
    let configurations = Configurations::read(cluster, webhooks).await;
    let mut checks = installation::running(cluster, installation, &configurations).await;
    checks.extend(certificates::check(&configurations, now()));
    checks.extend(configurations.check(namespaces));
    for namespace in namespaces.iter().filter(|namespace| namespace.enabled) {
        checks.push(namespaces::binding(cluster, installation, &namespace.name).await);
    }
    let failed = checks.into_iter().filter(|check| check.state == State::Failed);
    failed.map(|Check { subject, message, remedy, .. }| format!("{subject}: {message}; {remedy}")).collect()
}

async fn look(args: &Args, cluster: &Cluster) -> Vec<Check> {
    let configurations = Configurations::read(cluster, &args.webhooks).await;
    let mut checks = installation::check(cluster, &args.report.installation, &configurations).await;
    checks.extend(certificates::check(&configurations, now()));
    let namespaces = match &args.namespace {
        Some(namespace) => cluster.namespace(namespace).await.map(|namespace| vec![namespace]),
        None => cluster.enabled().await,
    };
    checks.extend(configurations.check(namespaces.as_deref().unwrap_or_default()));
    match namespaces {
        Ok(namespaces) => {
            checks.extend(rights::check(cluster, &args.report.installation, &args.webhooks, &namespaces).await);
            checks.extend(namespaces::check(cluster, &args.report.installation, &namespaces).await);
        }
        Err(error) => checks.push(Check::unread("namespaces", "", &error)),
    }
    checks
}

fn text(out: &mut impl Write, check: &Check) -> io::Result<()> {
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
