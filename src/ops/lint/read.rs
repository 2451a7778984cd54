//! Reads the objects to check, finds their namespaces, and parses the policies among them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use guardian_objects::{ConfigMap, names};
use guardian_policy::{Policy, PolicyError};
use guardian_recognition::rules::{Rule, rule};

use super::kustomize::Kustomize;
use crate::plumbing::manifests::{self, Document, Found, ManifestError, Wrong};

/// All objects that were read.
pub(super) struct Manifests {
    pub(super) items: Vec<Item>,
    /// Findings about the documents themselves.
    pub(super) found: Vec<Located>,
    pub(super) files: usize,
}

/// One object.
pub(super) struct Item {
    pub(super) document: Document,
    /// The policy, if it is one.
    pub(super) policy: Option<Policy>,
}

/// A finding with its position in a file.
#[derive(Debug)]
pub(crate) struct Located {
    pub(crate) file: String,
    /// Starts at 1.
    pub(crate) line: u64,
    /// Starts at 1.
    pub(crate) column: Option<u64>,
    /// Kind and name. Empty if the document could not be parsed.
    pub(crate) object: String,
    /// Path within the object.
    pub(crate) path: String,
    pub(crate) rule: &'static Rule,
    pub(crate) message: String,
}

impl Located {
    /// A finding of this rule, still without a position.
    pub(super) fn of(rule: &'static Rule) -> Self {
        Self {
            file: String::new(),
            line: 1,
            column: None,
            object: String::new(),
            path: String::new(),
            rule,
            message: String::new(),
        }
    }
}

/// Reads all files but the patches of kustomize. With files of `policy`, other policies do not count. Invalid YAML is a finding; a file that cannot be opened is
/// an error.
pub(super) fn manifests(paths: &[PathBuf], policy: &[PathBuf]) -> Result<Manifests, ManifestError> {
    let files = |paths: &[PathBuf]| paths.iter().map(|path| manifests::files(path)).collect::<Result<Vec<_>, _>>();
    let (others, policies) = (files(paths)?.concat(), files(policy)?.concat());
    let kustomize = Kustomize::of(&[&*others, &policies].concat());
    let mut all = Manifests { items: Vec::new(), found: Vec::new(), files: others.len() + policies.len() };
    let mut budget = manifests::Budget::default();
    let counts = |document: &Document, at: usize| policies.is_empty() || at >= others.len() || document.policy().is_none();
    for (at, file) in others.iter().chain(&policies).enumerate().filter(|(_, file)| !kustomize.is_patch(file)) {
        match manifests::read_file(file, &mut budget) {
            Ok(documents) => {
                let documents = documents.into_iter().filter(|document| counts(document, at));
                documents.for_each(|document| all.add(document, &kustomize));
            }
            Err(ManifestError::Syntax { file, line, column, problem }) => {
                let message = format!("{line}:{column}: {problem}");
                all.found.push(Located { file, line, column: Some(column), message, ..Located::of(rule::NOT_READABLE) });
            }
            Err(error) => return Err(error),
        }
    }
    all.keep_last();
    Ok(all)
}

impl Manifests {
    /// Whether any document is an object of Kubernetes.
    pub(super) fn has_objects(&self) -> bool {
        self.items.iter().any(|item| item.document.value.kind_as_written().is_some())
    }

    /// Reports objects that are defined several times, and keeps only the last, as the cluster does.
    fn keep_last(&mut self) {
        let unnamed = manifests::namespace_of_unnamed(self.items.iter().map(|item| &item.document));
        let mut last = BTreeMap::new();
        let mut replaced = BTreeSet::new();
        for (at, item) in self.items.iter().enumerate().filter(|(_, item)| !item.document.value.name().is_empty()) {
            let version = item.document.value.api_version_as_written().map(ToString::to_string);
            let key = (version, item.document.namespace(unnamed), item.object());
            if let Some((before, first)) = last.insert(key, (at, item)) {
                let message = format!("{} is already defined at {}", item.object(), first.document.file_and_line());
                self.found.push(item.locate(rule::DEFINED_TWICE, &[], message));
                replaced.insert(before);
            }
        }
        let mut at = 0..;
        self.items.retain(|_| at.next().is_none_or(|at| !replaced.contains(&at)));
    }

    fn add(&mut self, mut document: Document, kustomize: &Kustomize) {
        document.value = manifests::stored(&document.value);
        let mut item = Item { policy: None, document };
        let name = item.document.value.name();
        if let Some((kind, right)) = item.document.misspelt_kind() {
            let message = format!("the kind {kind} does not exist: write {right}");
            self.found.push(item.locate(rule::MISSPELT_KIND, &["kind".to_owned()], message));
        }
        for (path, set) in item.document.inner_sets() {
            let kind = item.document.value.kind();
            self.found.push(item.locate(
                rule::INNER_STATEFUL_SET,
                &path,
                format!("StatefulSet {set} is inside of the {kind} {name}"),
            ));
        }
        match item.document.policy() {
            None => {}
            Some(Found::Policy(Ok(policy))) => item.policy = Some(*policy),
            Some(Found::Policy(Err(Wrong::Invalid(invalid)))) => {
                self.found.extend(invalid.0.iter().map(|error| item.locate_in_policy(error)));
            }
            Some(Found::Policy(Err(wrong @ Wrong::NoText(..)))) => {
                let path = if let Wrong::NoText(path) = &wrong { path.as_slice() } else { &[] };
                self.found.push(item.locate(rule::INVALID_POLICY, path, wrong.to_string()));
            }
            Some(Found::WithoutLabel) => {
                let message = format!("the ConfigMap {name} contains a policy, but does not have the policy label");
                self.found.push(item.locate(rule::POLICY_WITHOUT_LABEL, &["metadata".to_owned()], message));
            }
            Some(Found::Bare) => match kustomize.generated(item.document.file()) {
                None => {
                    self.found.push(item.locate(rule::BARE_POLICY, &[], format!("a document of kind {}", guardian_policy::KIND)));
                }
                Some(map) => match guardian_policy::parse(&map.name, &map.data) {
                    _ if !map.has_label => {
                        let message = format!("kustomize puts this policy into {}, but without the policy label", map.name);
                        self.found.push(item.locate(rule::POLICY_WITHOUT_LABEL, &[], message));
                    }
                    Ok(policy) => {
                        let message = format!("kustomize adds a hash to the name of policy {}", map.name);
                        self.found.extend(map.has_suffix.then(|| item.locate(rule::GENERATED_POLICY_NAME, &[], message)));
                        item.policy = Some(policy);
                    }
                    Err(invalid) => self.found.extend(invalid.0.iter().map(|error| item.locate_in_file(error))),
                },
            },
        }
        self.items.push(item);
    }
}

impl Item {
    /// A finding at a position in the object.
    pub(super) fn locate(&self, rule: &'static Rule, path: &[String], message: String) -> Located {
        let (line, column) = self.document.place(path);
        let object = self.object();
        Located {
            file: self.document.file().to_owned(),
            line,
            column: Some(column),
            object,
            path: path.join("."),
            message,
            ..Located::of(rule)
        }
    }

    /// What its policy says, but can hardly mean.
    pub(super) fn doubts(&self) -> impl Iterator<Item = Located> {
        // kustomize puts the policy into a ConfigMap.
        let is_bare = self.document.value.kind() == guardian_policy::KIND;
        self.policy.iter().flat_map(|policy| &policy.doubts).map(move |doubt| {
            let found = if is_bare { self.locate_in_file(doubt) } else { self.locate_in_policy(doubt) };
            Located { rule: rule::DOUBTFUL_POLICY, ..found }
        })
    }

    /// Whether it is meant as a policy, but cannot be used as one. That has its own finding.
    pub(super) fn is_unusable_policy(&self) -> bool {
        self.policy.is_none() && self.document.policy().is_some()
    }

    /// An error in the policy that the object contains: with its position in the file if possible, otherwise with its position in the policy.
    fn locate_in_policy(&self, error: &PolicyError) -> Located {
        let key = ["data".to_owned(), names::POLICY_KEY.to_owned()];
        let found = self.locate(rule::INVALID_POLICY, &key, error.to_string());
        let path = format!("{}: {}", names::POLICY_KEY, error.path);
        let text = self.document.value.as_kind::<ConfigMap>().and_then(|map| map.value(names::POLICY_KEY));
        let place = error.place.and_then(|place| self.document.place_in_block(&key, text.unwrap_or_default(), place));
        match place {
            Some((line, column)) => Located { line, column: Some(column), path, ..found },
            None => Located { path, ..found },
        }
    }

    /// An error in the policy that the file consists of.
    fn locate_in_file(&self, error: &PolicyError) -> Located {
        let (line, column) = error.place.unwrap_or((1, 1));
        let found = self.locate(rule::INVALID_POLICY, &[], error.to_string());
        Located { line, column: Some(column), path: error.path.clone(), ..found }
    }

    /// Kind and name, as written by `kubectl`.
    fn object(&self) -> String {
        format!("{}/{}", self.document.value.kind(), self.document.value.name())
    }
}
