//! `guardian policy approve`: approves policies that were stored before their namespace was enabled.

use guardian_objects::names;
use serde_json::{Value, json};

use super::output::{Output, approvals, stdout};
use crate::plumbing::approve::{self, Approval, Stored};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Approve policies that were stored before their namespace was enabled
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Examples:\n  guardian policy approve -n shop")]
pub(super) enum Command {
    Approve(Args),
}

/// Approve policies that were stored before their namespace was enabled
///
/// A policy is code that runs in pods, so you need permission to create pods/exec in its namespace, and to patch the ConfigMap. You approve the
/// policy as it is stored now; if it changes in the meantime, nothing is approved.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian policy approve -n shop
  guardian policy approve -n shop redis-policy --dry-run
  guardian policy approve -n shop -o json")]
pub(super) struct Args {
    /// Names of policies (default: all that are not approved)
    #[arg(value_name = "POLICY")]
    policies: Vec<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long)]
    namespace: Option<String>,
    /// Only check whether you may approve them
    #[arg(long)]
    dry_run: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.namespace.as_deref());
        let stored = approve::policies(&cluster, &namespace).await?;
        if let Some(name) = args.policies.iter().find(|name| !stored.iter().any(|policy| policy.name == **name)) {
            let help = format!("`kubectl -n {namespace} get configmaps -l {}=true` lists them", names::POLICY);
            return Err(format!("there is no policy {name} in namespace {namespace}: {help}").into());
        }
        let is_meant =
            |policy: &&Stored| if args.policies.is_empty() { policy.waits } else { args.policies.contains(&policy.name) };
        let meant: Vec<&Stored> = stored.iter().filter(is_meant).collect();
        if !meant.is_empty() && !approve::is_webhook_called(&cluster, &namespace).await? {
            return Err(approve::webhook_not_called(&namespace));
        }
        let results = approve::approve(&cluster, &namespace, &meant, args.dry_run).await;
        match args.output {
            Output::Table if results.is_empty() => {
                anstream::println!("no policies are waiting for approval in namespace {namespace}");
            }
            Output::Table => approvals::print(&results, args.dry_run),
            Output::Json | Output::Yaml => {
                args.output.document(&mut stdout::verbatim(), &document(&namespace, args.dry_run, &results))?;
            }
        }
        approvals::require_all(&results)
    })
}

fn document(namespace: &str, dry_run: bool, results: &[Approval<'_>]) -> Value {
    let one = |(stored, result): &Approval<'_>| {
        let error = result.as_ref().err().map(ToString::to_string);
        json!({
            "namespace": namespace, "policy": stored.name, "digest": stored.digest, "dryRun": dry_run,
            "approved": error.is_none(), "error": error,
        })
    };
    json!({"policies": results.iter().map(one).collect::<Vec<_>>()})
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn the_keys_of_the_document_are_the_documented_ones() {
        let stored = Stored::new("db", &BTreeMap::new(), "shop", None);
        let document = document("shop", false, &[(&stored, Ok(()))]);
        let page = include_str!("../../docs/output.md");
        let row = page.lines().find(|line| line.starts_with("| `policy approve` |")).unwrap();
        let documented: BTreeSet<&str> = row.split('`').skip(5).step_by(2).collect();
        let keys = document["policies"][0].as_object().unwrap().keys().map(String::as_str);
        assert_eq!(keys.collect::<BTreeSet<_>>(), documented);
    }
}
