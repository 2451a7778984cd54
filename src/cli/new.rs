//! `guardian new`: a first policy for a StatefulSet, from the built-in policy that fits its database and its chart.
//!
//! | module | what |
//! |---|---|
//! | `choice` | which built-in policy fits, or why none does |
//! | `short`, `adapt` | the policy with `from`, and with all its scripts |
//! | `services`, `failover` | the Services that the scripts call, and what a failover needs |
//! | `stored` | the objects in the cluster |

mod adapt;
mod choice;
mod failover;
mod services;
mod short;
mod stored;

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use guardian_core::kubernetes;
use guardian_core::policy::Engine;
use guardian_core::recognition::{self, Recognised, Unknown};
use serde_json::Value;

use super::flags::set_name;
use crate::ops::cluster::Cluster;
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Document, is_set, the_set};
use short::Short;

/// Write a first policy for a StatefulSet, or for each one in manifests or a namespace
///
/// Recognises the database, and chooses the built-in policy that fits. If your chart sets up replication itself, that is a basic
/// policy, which leaves the data to the chart. The comments at the top of the output list what you have to decide. The exit code
/// is 1 if no built-in policy fits.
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

fn image(text: &str) -> Result<String, &'static str> {
    let is_name = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "/:@._-".contains(c));
    is_name.then(|| text.to_owned()).ok_or("expected the name of an image, such as busybox:1.37-musl")
}

/// A built-in policy for a StatefulSet.
struct Choice {
    engine: &'static Engine,
    /// Sentences that say why it is this one, and what another one would add.
    remarks: Vec<String>,
}

/// A StatefulSet, and the objects of its namespace as far as they are known.
struct Objects<'v> {
    set: &'v Value,
    all: Vec<&'v Value>,
}

impl<'v> Objects<'v> {
    /// Those of the StatefulSet with this name, or of the only one.
    fn of(name: Option<&str>, documents: &'v [Document]) -> Result<Self, Failure> {
        Ok(Self::around(the_set(name, documents)?, documents))
    }

    fn around(set: &'v Document, documents: &'v [Document]) -> Self {
        let unnamed = manifests::namespace_of_unnamed(documents);
        let all = documents.iter().filter(|document| document.namespace(unnamed) == set.namespace(unnamed));
        Self { set: &set.value, all: all.map(|document| &document.value).collect() }
    }

    fn services(&self) -> impl Iterator<Item = &'v Value> {
        self.all.iter().copied().filter(|object| kubernetes::text(object, "/kind") == "Service")
    }

    fn other_sets(&self) -> impl Iterator<Item = &'v Value> {
        let name = kubernetes::name(self.set);
        self.all.iter().copied().filter(move |object| is_set(object) && kubernetes::name(object) != name)
    }

    fn recognised(&self) -> Result<Recognised<'v>, Unknown> {
        recognition::recognise(self.set, &self.all)
    }

    fn lacks_shell(&self) -> bool {
        self.recognised().is_ok_and(|found| recognition::lacks_shell(found.container))
    }
}

/// A policy for one StatefulSet.
struct Written {
    engine: &'static Engine,
    manifest: String,
    /// The `data` of the ConfigMap, if the policy has `from`.
    data: Option<BTreeMap<String, String>>,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let policies = match (args.database, &args.set, &args.namespace) {
        _ if !args.files.is_empty() => of_files(args)?,
        (Some(engine), None, None) => vec![of_example(engine, args)?],
        (Some(_), None, Some(_)) => return Err(Failure::usage("--for is for one StatefulSet: add its name, or leave out --for")),
        _ => connection.run(async |cluster| of_cluster(&cluster, args).await)?,
    };
    let manifests: Vec<String> = policies.into_iter().map(|policy| policy.manifest).collect();
    Ok(io::stdout().lock().write_all(manifests.join("---\n").as_bytes())?)
}

fn of_example(engine: &'static Engine, args: &Args) -> Result<Written, Failure> {
    if args.full {
        return Ok(Written { engine, manifest: engine.example().to_owned(), data: None });
    }
    write(&Objects::of(None, &manifests::documents(engine.name, engine.set.as_bytes())?)?, args)
}

fn of_files(args: &Args) -> Result<Vec<Written>, Failure> {
    let documents = manifests::read(&args.files)?;
    let sets = documents.iter().filter(|document| is_set(&document.value));
    let all: Vec<Objects<'_>> = sets.map(|set| Objects::around(set, &documents)).collect();
    if args.set.is_some() || args.database.is_some() || all.is_empty() {
        return Ok(vec![write(&Objects::of(args.set.as_deref(), &documents)?, args)?]);
    }
    write_each(&all, args)
}

async fn of_cluster(cluster: &Cluster, args: &Args) -> Result<Vec<Written>, Failure> {
    let namespace = cluster.namespace_or_default(args.namespace.as_deref());
    let sets = match &args.set {
        Some(name) => vec![cluster.set(&namespace, name).await?],
        None => cluster.sets(&namespace).await?,
    };
    if sets.is_empty() {
        return Err(
            format!("there is no StatefulSet in {namespace}: name another namespace with -n, or manifests with -f").into()
        );
    }
    // The items of a list have no kind.
    let sets: Vec<Value> = sets.into_iter().map(with_kind).collect();
    let others = stored::objects(cluster, &namespace).await?;
    let all: Vec<Objects<'_>> = sets.iter().map(|set| Objects { set, all: others.iter().collect() }).collect();
    let policies = write_each(&all, args)?;
    for Written { engine, data, .. } in &policies {
        if let Some(data) = data
            && stored::is_too_old(cluster, &namespace, data.clone()).await
        {
            say!("Warning: the guardian in this cluster is too old for `from: {}`: upgrade it, or use --full", engine.newest());
        }
    }
    Ok(policies)
}

fn with_kind(mut set: Value) -> Value {
    if let Some(members) = set.as_object_mut() {
        members.extend([("apiVersion".to_owned(), "apps/v1".into()), ("kind".to_owned(), "StatefulSet".into())]);
    }
    set
}

/// Writes a policy for each StatefulSet that one fits, and says why none fits the others.
fn write_each(all: &[Objects<'_>], args: &Args) -> Result<Vec<Written>, Failure> {
    if let [only] = all {
        return Ok(vec![write(only, args)?]);
    }
    let written = all.iter().filter_map(|objects| write(objects, args).inspect_err(|why| say!("Note: {why}")).ok());
    let written: Vec<Written> = written.collect();
    if written.is_empty() {
        Err(format!("no built-in policy fits any of the {} StatefulSets", all.len()).into())
    } else {
        Ok(written)
    }
}

fn write(objects: &Objects<'_>, args: &Args) -> Result<Written, Failure> {
    let choice = match args.database {
        Some(engine) => choice::named(engine, objects, args.full)?,
        None => choice::automatic(objects)?,
    };
    let engine = choice.engine;
    if args.full {
        return Ok(Written { engine, manifest: full(&choice, objects)?, data: None });
    }
    let short = Short::of(engine, objects, args.shell.as_deref())?;
    if !short.errors.is_empty() {
        let set = kubernetes::name(objects.set);
        say!(
            "Warning: {} does not work with StatefulSet {set} as it is; the comments in the policy say what to change",
            engine.name
        );
    }
    Ok(Written { engine, manifest: short.manifest(&choice, objects), data: Some(short.data()) })
}

fn full(choice: &Choice, objects: &Objects<'_>) -> Result<String, Failure> {
    let documents = manifests::documents(choice.engine.name, choice.engine.set.as_bytes())?;
    Ok(adapt::adapt(choice, &Objects::of(None, &documents)?, objects))
}
