//! `guardian new`: a first policy for a StatefulSet, from the example for its database.

mod adapt;
mod failover;
mod services;
mod short;

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use guardian_core::policy::Engine;
use guardian_core::{kubernetes, names};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ObjectMeta, PostParams};
use serde_json::Value;

use super::cluster::{self, Cluster};
use super::connection::Connection;
use super::failure::Failure;
use super::manifests::{self, Document, is_set, the_set};

/// Write a first policy for a StatefulSet, from the example for its database
///
/// It names a policy that comes with the guardian, and has the labels, container, Services and volume of the StatefulSet. Its first lines list what you
/// have to decide. Without a StatefulSet, it is for that of the example.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian new --for redis -f statefulset.yaml > policy.yaml
  helm template cache ./chart | guardian new --for redis-failover -f -
  guardian new --for etcd -n shop etcd")]
pub(super) struct Args {
    /// Database
    #[arg(long = "for", value_name = "DATABASE", value_parser = engines())]
    database: &'static Engine,
    /// Write all hooks and scripts, to keep and change them yourself
    #[arg(long)]
    full: bool,
    /// Name of a StatefulSet: of those in the manifests, otherwise in the cluster
    #[arg(value_parser = cluster::set_name)]
    set: Option<String>,
    /// Namespace (default: the one of the kubeconfig)
    #[arg(short, long, requires = "set", conflicts_with = "files")]
    namespace: Option<String>,
    /// File or directory (recursively) with manifests, or `-` for standard input; repeatable
    #[arg(short = 'f', long = "filename", value_name = "PATH")]
    files: Vec<PathBuf>,
}

fn engines() -> impl TypedValueParser<Value = &'static Engine> {
    let names = Engine::all().iter().map(|engine| PossibleValue::new(engine.name).help(engine.card.about.as_str()));
    PossibleValuesParser::new(names).try_map(|name| Engine::find(&name).ok_or("there is no such database"))
}

/// A StatefulSet, and the objects of its namespace as far as they are known.
struct Objects<'v> {
    set: &'v Value,
    all: Vec<&'v Value>,
}

impl<'v> Objects<'v> {
    /// Those of the StatefulSet with this name, or of the only one.
    fn of(name: Option<&str>, documents: &'v [Document]) -> Result<Self, Failure> {
        let set = the_set(name, documents)?;
        let unnamed = manifests::namespace_of_unnamed(documents);
        let all = documents.iter().filter(|document| document.namespace(unnamed) == set.namespace(unnamed));
        Ok(Self { set: &set.value, all: all.map(|document| &document.value).collect() })
    }

    fn services(&self) -> impl Iterator<Item = &'v Value> {
        self.all.iter().copied().filter(|object| kubernetes::text(object, "/kind") == "Service")
    }

    fn other_sets(&self) -> impl Iterator<Item = &'v Value> {
        let name = kubernetes::name(self.set);
        self.all.iter().copied().filter(move |object| is_set(object) && kubernetes::name(object) != name)
    }
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let engine = args.database;
    let documents = manifests::documents(engine.name, engine.set.as_bytes())?;
    let example = Objects::of(None, &documents)?;
    let written = |objects: &Objects<'_>| match args.full {
        true => Ok((adapt::adapt(engine.example(), &example, objects), None)),
        false => short::short(engine, &example, objects).map(|(manifest, data)| (manifest, Some(data))),
    };
    let policy = match &args.set {
        _ if !args.files.is_empty() => written(&Objects::of(args.set.as_deref(), &manifests::read(&args.files)?)?)?.0,
        Some(name) => cluster::run(connection, async |cluster| {
            let namespace = cluster.namespace_or_default(args.namespace.as_deref());
            let (manifest, data) = written(&Objects { set: &cluster.set(&namespace, name).await?, all: Vec::new() })?;
            if let Some(data) = data
                && is_too_old(&cluster, &namespace, data).await
            {
                say!(
                    "Warning: the guardian in this cluster is too old for `from: {}`: upgrade it, or use --full",
                    engine.newest()
                );
            }
            Ok(manifest)
        })?,
        None if args.full => engine.example().to_owned(),
        None => written(&example)?.0,
    };
    Ok(io::stdout().lock().write_all(policy.as_bytes())?)
}

/// Whether the webhook rejects the `from` of a policy, in a dry run.
async fn is_too_old(cluster: &Cluster, namespace: &str, data: BTreeMap<String, String>) -> bool {
    let labels = BTreeMap::from([(names::POLICY.to_owned(), "true".to_owned())]);
    let metadata = ObjectMeta { generate_name: Some("guardian-new-".to_owned()), labels: Some(labels), ..ObjectMeta::default() };
    let map = ConfigMap { metadata, data: Some(data), ..ConfigMap::default() };
    let (api, post) = (cluster.api::<ConfigMap>(namespace), PostParams { dry_run: true, ..PostParams::default() });
    let answer = cluster::call("submit the policy as a dry run", api.create(&post, &map)).await;
    answer.is_err_and(|error| error.to_string().contains(" from: "))
}
