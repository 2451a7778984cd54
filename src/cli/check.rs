//! `guardian check`: whether the installation works, and what to do if it does not.

use std::path::PathBuf;

use guardian_objects::quantity::counted;
use guardian_policy::finding::Severity;
use serde_json::json;

use super::flags::set_name;
use super::output::{self, Output};
use crate::ops::check;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::servers::notify;

/// Check the installation, or whether a policy fits a running StatefulSet
///
/// Without a StatefulSet or -f, checks the installation. One check submits an invalid policy as a dry run, which the webhook must
/// reject. Checks for which you lack permission are skipped and reported.
///
/// With the name of a StatefulSet, runs the policy's `role` and `preflight` in its pods. Of your own commands, it also runs
/// `identity`, `inspect`, the metrics, `inventory`, `drill.list` and `drill.members`, and tests the syntax of each script with the
/// pod's shell. The pods do not have to be guarded yet. With -f and no name, does so for each StatefulSet that a policy in the files selects.
///
/// Each failed check says what to do. The exit code is 1 if a check has failed or none could run, and otherwise 0.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian check
  guardian check -n shop
  guardian check -n shop db -f policy.yaml
  guardian check -n shop -f policies.yaml
  guardian check -o json | jq '.checks[] | select(.state == \"failed\")'")]
pub(super) struct Args {
    /// Name of a StatefulSet to check, instead of the installation
    #[arg(value_parser = set_name)]
    set: Option<String>,
    /// Check only this namespace (default: all enabled namespaces, or the current namespace with a StatefulSet or -f)
    #[arg(short, long)]
    namespace: Option<String>,
    /// File with a policy for the StatefulSet, or `-` for standard input (default: its policy in the cluster)
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Instead of the checks, have the controller send a test notification and a heartbeat
    #[arg(long, conflicts_with_all = ["set", "namespace", "files", "output"])]
    notify: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Name of the webhook configurations
    #[arg(long, default_value = "stateful-guardian", value_name = "NAME")]
    webhooks: String,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    if args.notify {
        connection.run(async |cluster| notify::request_test(&cluster).await)?;
        anstream::println!("Each address in the Secret has accepted the controller's test.");
        say!(
            "Look for the message in your chat. A workflow of Teams accepts every request, also one that it then fails to post."
        );
        return Ok(());
    }
    let checks = connection.run(async |cluster| {
        if args.set.is_none() && args.files.is_empty() {
            return Ok(check::of_installation(&cluster, &args.webhooks, args.namespace.as_deref()).await);
        }
        check::of_sets(&cluster, &cluster.namespace_or_default(args.namespace.as_deref()), args.set.as_deref(), &args.files).await
    })?;
    let failed = checks.iter().filter(|check| check.severity == Severity::Error).count();
    let document = || json!({"checks": Vec::from_iter(checks.iter().map(output::checks::json)), "failed": failed});
    args.output.print(|out| checks.iter().try_for_each(|check| output::checks::write(out, check)), document)?;
    if checks.iter().all(|check| check.severity == Severity::Note) {
        let own = "With the role `admin` in a namespace, name that with -n, or name one of its StatefulSets";
        return Err(format!("nothing could be checked. {own}").into());
    }
    // The failed checks have already been printed.
    if failed == 0 { Ok(()) } else { Err(format!("{} failed", counted(failed, "check")).into()) }
}
