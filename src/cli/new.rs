//! `guardian new`: a first policy for a StatefulSet, from the built-in policy that fits its database and its chart.

use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use guardian_advice::draft::{self, Wishes};
use guardian_policy::Engine;

use super::flags::{image, set_name};
use crate::ops::new;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Write a first policy for a StatefulSet, or for each one in manifests or a namespace
///
/// Recognises the database, and chooses the built-in policy that fits. If your chart sets up replication itself, that is a basic
/// policy, which leaves the data to the chart. The comments at the top of the output list what you have to decide.
///
/// If no built-in policy fits the StatefulSet that you name, or the only one, it gets a policy without scripts. A StatefulSet that
/// an operator owns gets none. The exit code is 1 if no policy was written.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian new -f statefulset.yaml > policy.yaml
  guardian new -n shop > policies.yaml
  helm template cache ./chart | guardian new --for redis-failover -f -
  guardian new --for etcd -n shop etcd")]
pub(super) struct Args {
    /// Built-in policy to use (default: the one that fits). Without a StatefulSet, the output fits that policy's example
    #[arg(long = "for", value_name = "DATABASE", value_parser = engines())]
    database: Option<&'static Engine>,
    /// Write all hooks and scripts, to keep and change them yourself
    #[arg(long)]
    full: bool,
    /// Image with a static BusyBox, for a database whose image has no shell (default: busybox:1.37-musl, for images known to have none)
    #[arg(long, value_name = "IMAGE", value_parser = image, conflicts_with = "full")]
    shell: Option<String>,
    /// Name of a StatefulSet in the manifests or, without -f, in the cluster (default: all)
    #[arg(value_parser = set_name)]
    set: Option<String>,
    /// Namespace (default: the current namespace)
    #[arg(short, long, conflicts_with = "files")]
    namespace: Option<String>,
    /// File or directory (recursively) with manifests, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
}

fn engines() -> impl TypedValueParser<Value = &'static Engine> {
    let names = Engine::all().iter().map(|engine| PossibleValue::new(engine.name).help(engine.card.about.as_str()));
    PossibleValuesParser::new(names).try_map(|name| Engine::find(&name).ok_or("there is no such database"))
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let wishes = Wishes { engine: args.database, is_full: args.full, shell: args.shell.as_deref(), ..Wishes::default() };
    let drafts = match (args.database, args.set.as_deref(), args.namespace.as_deref()) {
        (_, set, _) if !args.files.is_empty() => new::of_files(&args.files, set, wishes)?,
        (Some(engine), None, None) => vec![draft::of_example(engine, wishes)?],
        (Some(_), None, Some(_)) => return Err(Failure::usage("--for is for one StatefulSet: add its name, or leave out --for")),
        (_, set, namespace) => connection
            .run(async |cluster| new::of_cluster(&cluster, &cluster.namespace_or_default(namespace), set, wishes).await)?,
    };
    let manifests: Vec<String> = drafts.into_iter().map(|draft| draft.manifest).collect();
    Ok(io::stdout().lock().write_all(manifests.join("---\n").as_bytes())?)
}
