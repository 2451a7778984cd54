//! Reads manifests together with their policies, and asks the webhook's code what it would write into them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use guardian_admission::{ClusterFacts, Decision, Limits, Settings, Verdict, guard_status};
use guardian_objects::{StatefulSet, names};
use guardian_policy::Policy;
use serde_json::{Map, Value, json};

use crate::plumbing::failure::Failure;
use crate::plumbing::manifests::{self, Document, Found, is_set};

/// Manifests, and the policies for them.
pub(crate) struct Manifests {
    pub(crate) documents: Vec<Document>,
    pub(crate) facts: ClusterFacts,
    /// The namespace of documents that do not name one.
    unnamed: String,
}

impl Manifests {
    /// Reads `files`, and the policies from `policy` or, if that is empty, from the same files.
    pub(crate) fn read(files: &[PathBuf], policy: &[PathBuf]) -> Result<Self, Failure> {
        let documents = manifests::read(files)?;
        let others = manifests::read(policy)?;
        for kustomization in documents.iter().filter(|document| document.is_changing_others()) {
            let folder = Path::new(kustomization.file()).parent().unwrap_or(Path::new("")).join(".");
            let instead = format!("run `kubectl kustomize {}`, and read its output with `-f -`", folder.display());
            say!("Warning: {} is not applied here: {instead}", kustomization.file());
        }
        for document in &documents {
            let kind = document.value.kind();
            for (_, set) in document.inner_sets() {
                say!(
                    "Warning: StatefulSet {set} is not read, because it is inside of the {kind} at {}",
                    document.file_and_line()
                );
            }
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
    pub(crate) fn name_policies_by_what_they_write(&mut self) {
        for policy in self.facts.policies.values_mut().flat_map(BTreeMap::values_mut).map(Arc::make_mut) {
            policy.revision = policy.revision_in_templates();
        }
    }

    pub(crate) fn namespace<'m>(&'m self, document: &'m Document) -> &'m str {
        document.namespace(&self.unnamed)
    }

    /// The webhook's verdict, and the object after it. `None` for anything but a StatefulSet.
    pub(crate) fn admit(&self, document: &Document, settings: &Settings) -> Result<Option<(Verdict, StatefulSet)>, String> {
        let namespace = self.namespace(document);
        let Some(set) = set_in(document) else { return Ok(None) };
        let object = applied(manifests::stored(set));
        let mut verdict = guard_status::dry_run(&object, None, namespace, &self.facts, settings).map_err(|e| e.to_string())?;
        if self.policies(namespace).next().is_none() {
            verdict.warnings.push(format!("not guarded: there is no policy in its namespace {namespace}"));
        }
        match &verdict.decision {
            Decision::Denied { message, .. } => Err(message.clone()),
            Decision::Allowed | Decision::Patched => {
                let after = guard_status::patched(set, &verdict).map_err(|error| error.to_string())?;
                Ok(Some((verdict, after)))
            }
        }
    }

    /// The policies of a namespace, by name.
    pub(crate) fn policies(&self, namespace: &str) -> impl Iterator<Item = &Policy> {
        self.facts.policies.get(namespace).into_iter().flat_map(BTreeMap::values).map(AsRef::as_ref)
    }
}

/// The StatefulSet of a document, if the webhook would be asked about it.
pub(super) fn set_in(document: &Document) -> Option<&StatefulSet> {
    document.value.as_kind::<StatefulSet>().filter(|set| is_set(set))
}

/// Policies by namespace and name.
type Policies = BTreeMap<String, BTreeMap<String, Arc<Policy>>>;

fn policies(documents: &[Document], unnamed: &str) -> Result<Policies, Failure> {
    let mut policies = Policies::new();
    let mut seen = BTreeMap::new();
    let mut without_effect = Vec::new();
    let key = names::POLICY_KEY;
    let label = names::POLICY;
    for document in documents {
        let name = document.value.name();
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
            let first = first.file_and_line();
            let second = document.file_and_line();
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

/// The StatefulSet of a manifest as an apply sends it: with the names of the fields that the manifest contains. Only by them, the webhook can tell a value
/// from the API server's default. An object from the cluster has them already, or they are unknown.
pub(crate) fn applied(mut set: StatefulSet) -> StatefulSet {
    let is_stored = set.uid_as_written().is_some();
    let has_metadata = set.metadata().is_some_and(Value::is_object);
    if is_stored || !has_metadata {
        return set;
    }
    let of_pod: Map<_, _> = set.pod_spec().field_names().map(|field| (format!("f:{field}"), json!({}))).collect();
    let fields = json!({"f:spec": {"f:template": {"f:spec": of_pod}}});
    set.managed_fields_mut().set(json!([{"operation": "Apply", "fieldsV1": fields}]));
    set
}

/// Why an object that looks like a StatefulSet is left alone.
pub(crate) fn why_ignored(document: &Document) -> Option<String> {
    if let Some((kind, right @ "StatefulSet")) = document.misspelt_kind() {
        return Some(format!("not guarded: the kind {kind} does not exist, write {right}"));
    }
    let version = document.value.api_version();
    let is_retired =
        document.value.kind() == "StatefulSet" && version != "apps/v1" && (version.is_empty() || version.starts_with("apps/"));
    is_retired.then(|| format!("not guarded: its apiVersion is {version:?}, write apps/v1"))
}
