//! `guardian inject`: rewrites manifests like the webhook, without a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use guardian_core::admission::{ClusterFacts, Decision, Limits, Reason, Settings, Verdict};
use guardian_core::policy::Policy;
use guardian_core::yaml;
use guardian_core::{guard_status, kubernetes, names};
use serde_json::{Map, Value, json};

use super::diff;
use crate::cli::files::Files;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self, Document, Found, is_set};

/// Print manifests as the webhook would rewrite them, without a cluster
///
/// Only guarded StatefulSets are changed. JSON is converted to YAML, and the items of a List become separate documents. Unlike
/// the webhook, the command assumes that the PriorityClass which a policy names exists.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian inject -f statefulset.yaml --policy policy.yaml
  guardian inject -f examples/redis -o diff
  helm template redis ./chart | guardian inject -f - --policy policy.yaml --image registry.example.com/stateful-guardian:0.1.0 | kubectl apply -f -")]
pub(super) struct Args {
    #[command(flatten)]
    manifests: Files,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Yaml)]
    output: Output,
    /// Image of the init container guardian-init, which the nodes must be able to pull
    #[arg(long, env = "GUARDIAN_IMAGE", default_value = IMAGE)]
    image: String,
}

/// The name under which the image is built. No registry has it.
const IMAGE: &str = concat!("stateful-guardian:", env!("CARGO_PKG_VERSION"));

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Output {
    /// All documents, as YAML
    Yaml,
    /// All documents, one JSON object per line
    Json,
    /// Changes as a unified diff, with long values shortened
    Diff,
    /// Changes as the JSON Patch that the API server would receive
    Patch,
}

pub(super) fn run(args: &Args) -> Result<(), Failure> {
    let mut manifests = Manifests::read(&args.manifests.files, &args.manifests.policy)?;
    manifests.name_policies_by_what_they_write();
    let settings = Settings { image: args.image.clone() };

    let mut is_guarded = false;
    let mut printer = Printer { output: args.output, first: true, out: anstream::AutoStream::auto(io::stdout().lock()) };
    for document in &manifests.documents {
        let name = document.value.pointer("/metadata/name").and_then(Value::as_str).unwrap_or("without a name");
        let verdict = judge(document, &manifests, &settings).map_err(|e| format!("StatefulSet {name}: {e}"))?;
        for warning in verdict.iter().flat_map(|v| v.warnings.iter().cloned()).chain(unknown(document)) {
            say!("Warning: {name}: {warning}");
        }
        let after = verdict.as_ref().map(|v| guard_status::patched(&document.value, v)).transpose();
        let after = after.map_err(|e| format!("StatefulSet {name}: {e}"))?;
        printer.print(name, document, verdict.as_ref(), after.as_ref())?;
        is_guarded |= verdict.is_some_and(|verdict| verdict.reason == Reason::Injected);
    }
    // An installed webhook would keep it, and the pods could not start.
    if is_guarded && args.image == IMAGE && matches!(args.output, Output::Yaml | Output::Json) {
        say!("Warning: before you apply this, name the image that your nodes can pull, with --image: no registry has {IMAGE}");
    }
    Ok(())
}

/// Manifests, and the policies for them.
pub(super) struct Manifests {
    pub(super) documents: Vec<Document>,
    pub(super) facts: ClusterFacts,
    /// The namespace of documents that do not name one.
    unnamed: String,
}

impl Manifests {
    /// Reads `files`, and the policies from `policy` or, if that is empty, from the same files.
    pub(super) fn read(files: &[PathBuf], policy: &[PathBuf]) -> Result<Self, Failure> {
        let (documents, others) = (manifests::read(files)?, manifests::read(policy)?);
        for kustomization in documents.iter().filter(|document| document.is_changing_others()) {
            let folder = Path::new(kustomization.file()).parent().unwrap_or(Path::new("")).join(".");
            let instead = format!("run `kubectl kustomize {}`, and read its output with `-f -`", folder.display());
            say!("Warning: {} is not applied here: {instead}", kustomization.file());
        }
        for (document, (_, set)) in
            documents.iter().flat_map(|document| document.inner_sets().into_iter().map(move |set| (document, set)))
        {
            let kind = kubernetes::text(&document.value, "/kind");
            say!("Warning: StatefulSet {set} is not read, because it is inside of the {kind} at {}", document.file_and_line());
        }
        let unnamed = manifests::namespace_of_unnamed(documents.iter().chain(&others)).to_owned();
        let policies = policies(if policy.is_empty() { &documents } else { &others }, &unnamed)?;
        let namespaces: BTreeSet<&str> = documents.iter().map(|document| document.namespace(&unnamed)).collect();
        let limits = |namespace: &str| {
            let there = documents.iter().filter(|document| document.namespace(&unnamed) == namespace);
            (namespace.to_owned(), Limits::read(there.map(|document| &document.value)))
        };
        let limits = namespaces.into_iter().map(limits).filter(|(_, limits)| *limits != Limits::default()).collect();
        Ok(Self { documents, facts: ClusterFacts { policies, limits, ..ClusterFacts::default() }, unnamed })
    }

    /// Where the output is applied without a webhook, another revision in it would restart pods, although an edited rule or metric concerns only the
    /// controller.
    fn name_policies_by_what_they_write(&mut self) {
        for policy in self.facts.policies.values_mut().flat_map(BTreeMap::values_mut).map(Arc::make_mut) {
            policy.revision = policy.revision_in_templates();
        }
    }

    pub(super) fn namespace<'m>(&'m self, document: &'m Document) -> &'m str {
        document.namespace(&self.unnamed)
    }

    pub(super) fn sets(&self) -> impl Iterator<Item = &Document> {
        self.documents.iter().filter(|document| is_set(&document.value))
    }

    /// The policies of a namespace, by name.
    pub(super) fn policies(&self, namespace: &str) -> impl Iterator<Item = &Policy> {
        self.facts.policies.get(namespace).into_iter().flat_map(BTreeMap::values).map(AsRef::as_ref)
    }
}

/// Policies by namespace and name.
type Policies = BTreeMap<String, BTreeMap<String, Arc<Policy>>>;

fn policies(documents: &[Document], unnamed: &str) -> Result<Policies, Failure> {
    let mut policies = Policies::new();
    let mut seen = BTreeMap::new();
    let mut without_effect = Vec::new();
    let (key, label) = (names::POLICY_KEY, names::POLICY);
    for document in documents {
        let name = kubernetes::name(&document.value);
        let policy = match document.policy() {
            None => {
                if let Some((kind, right @ "ConfigMap")) = document.misspelt_kind() {
                    let place = document.file_and_line();
                    without_effect.push(format!("the kind {kind} at {place} does not exist: write {right}"));
                }
                continue;
            }
            Some(Found::Bare) => {
                let help = format!("put it into the key {key} of one with the label {label}: \"true\"");
                without_effect.push(format!("{} is a policy, but not in a ConfigMap: {help}", document.file_and_line()));
                continue;
            }
            Some(Found::WithoutLabel) => {
                let why = format!("contains a policy, but has no effect: add the label {label}: \"true\"");
                without_effect.push(format!("the ConfigMap at {} {why}", document.file_and_line()));
                continue;
            }
            Some(Found::Policy(policy)) => policy.map_err(|wrong| format!("{name} is not a policy: {wrong}"))?,
        };
        for warning in policy.warnings() {
            say!("Warning: policy {name}: {warning}");
        }
        let namespace = document.namespace(unnamed);
        if let Some(first) = seen.insert((namespace, name), document) {
            let (first, second) = (first.file_and_line(), document.file_and_line());
            let help = "leave one out, or write different namespaces into them";
            return Err(format!("policy {name} is defined twice, at {first} and {second}: {help}").into());
        }
        policies.entry(namespace.to_owned()).or_default().insert(name.to_owned(), Arc::from(policy));
    }
    if policies.is_empty() {
        let none = || {
            format!(
                "there is no policy: add one with --policy, or to the manifests (a ConfigMap with the label {label}: \"true\")"
            )
        };
        return Err(without_effect.into_iter().next().unwrap_or_else(none).into());
    }
    for error in without_effect {
        say!("Warning: {error}");
    }
    Ok(policies)
}

/// The webhook's verdict. `None` for anything but a StatefulSet.
fn judge(document: &Document, manifests: &Manifests, settings: &Settings) -> Result<Option<Verdict>, String> {
    let namespace = manifests.namespace(document);
    if !is_set(&document.value) {
        return Ok(None);
    }
    let object = applied(manifests::stored(&document.value));
    let mut verdict = guard_status::rehearse(&object, None, namespace, &manifests.facts, settings).map_err(|e| e.to_string())?;
    if manifests.policies(namespace).next().is_none() {
        verdict.warnings.push(format!("not guarded: there is no policy in its namespace {namespace}"));
    }
    match &verdict.decision {
        Decision::Denied { message, .. } => Err(message.clone()),
        Decision::Allowed | Decision::Patched => Ok(Some(verdict)),
    }
}

/// The StatefulSet of a manifest as an apply sends it: with the names of the fields that the manifest contains. Only by them, the webhook can tell a value
/// from the API server's default. An object from the cluster has them already, or they are unknown.
pub(super) fn applied(mut set: Value) -> Value {
    if set.pointer("/metadata/uid").is_some() {
        return set;
    }
    let pod = set.pointer("/spec/template/spec").and_then(Value::as_object);
    let fields: Map<_, _> = pod.into_iter().flat_map(Map::keys).map(|field| (format!("f:{field}"), json!({}))).collect();
    if let Some(metadata) = set.get_mut("metadata").and_then(Value::as_object_mut) {
        let fields = json!({"f:spec": {"f:template": {"f:spec": fields}}});
        metadata.insert("managedFields".to_owned(), json!([{"operation": "Apply", "fieldsV1": fields}]));
    }
    set
}

/// Why an object that looks like a StatefulSet is left alone.
fn unknown(document: &Document) -> Option<String> {
    if let Some((kind, right @ "StatefulSet")) = document.misspelt_kind() {
        return Some(format!("not guarded: the kind {kind} does not exist, write {right}"));
    }
    let version = kubernetes::text(&document.value, "/apiVersion");
    let is_retired = kubernetes::text(&document.value, "/kind") == "StatefulSet"
        && version != "apps/v1"
        && (version.is_empty() || version.starts_with("apps/"));
    is_retired.then(|| format!("not guarded: its apiVersion is {version:?}, write apps/v1"))
}

struct Printer<W: io::Write> {
    output: Output,
    first: bool,
    out: W,
}

impl<W: io::Write> Printer<W> {
    fn print(&mut self, name: &str, document: &Document, verdict: Option<&Verdict>, after: Option<&Value>) -> io::Result<()> {
        let changed = verdict.filter(|v| !v.patch.is_empty()).and(after);
        match (self.output, changed) {
            (Output::Yaml, Some(after)) => self.yaml(&yaml::text(after)?),
            (Output::Yaml, None) => match document.text() {
                Some(text) => self.yaml(text),
                None => self.yaml(&yaml::text(&document.value)?),
            },
            (Output::Json, _) => writeln!(self.out, "{}", after.unwrap_or(&document.value)),
            (Output::Patch, _) => verdict.map_or(Ok(()), |verdict| writeln!(self.out, "{}", verdict.patch.json())),
            (Output::Diff, Some(after)) => {
                let header = [&*format!("{name} as written"), &*format!("{name} as admitted")];
                diff::write(&mut self.out, header, &document.value, after)
            }
            (Output::Diff, None) => Ok(()),
        }
    }

    fn yaml(&mut self, text: &str) -> io::Result<()> {
        if !std::mem::take(&mut self.first) {
            writeln!(self.out, "---")?;
        }
        write!(self.out, "{text}")
    }
}
