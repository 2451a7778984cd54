//! Applies the rules of `guardian_advice::lint` to files, and finds the line of each finding.

mod kustomize;
mod read;
mod syntax;

use std::collections::BTreeMap;
use std::path::PathBuf;

use guardian_advice::lint;
use guardian_objects::quantity::counted;
use guardian_recognition::rules::{Objects, Subject};
pub(crate) use read::Located;
use read::{Item, Manifests};

use crate::plumbing::failure::Failure;
use crate::plumbing::manifests;

/// The findings, sorted by file and line, and what was checked, so that a forgotten file is noticed.
pub(crate) struct Checked {
    pub(crate) found: Vec<Located>,
    pub(crate) files: usize,
    pub(crate) policies: usize,
    pub(crate) sets: usize,
}

/// Checks `files`, with the policies from `policy` or, if that is empty, from the same files.
pub(crate) fn lint(files: &[PathBuf], policy: &[PathBuf]) -> Result<Checked, Failure> {
    let manifests = read::manifests(files, policy)?;
    if manifests.found.is_empty() && !manifests.has_objects() {
        return Err(format!("there is no object of Kubernetes in {}", counted(manifests.files, "file")).into());
    }
    let mut found = check(&manifests);
    let Manifests { items, found: in_documents, files } = manifests;
    found.extend(in_documents);
    found.sort_by(|a, b| (&a.file, a.line, a.rule.name).cmp(&(&b.file, b.line, b.rule.name)));
    let policies = items.iter().filter(|item| item.policy.is_some()).count();
    let sets = items.iter().filter(|item| item.document.value.kind() == "StatefulSet").count();
    Ok(Checked { found, files, policies, sets })
}

/// Applies the rules to each namespace. Returns each finding with its position in a file.
fn check(manifests: &Manifests) -> Vec<Located> {
    let mut namespaces: BTreeMap<&str, (Objects<'_>, BTreeMap<Subject, &Item>)> = BTreeMap::new();
    let unnamed = manifests::namespace_of_unnamed(manifests.items.iter().map(|item| &item.document));
    for item in &manifests.items {
        let (objects, items) = namespaces.entry(item.document.namespace(unnamed)).or_default();
        objects.has_unusable_policy |= item.is_unusable_policy();
        let object = &item.document.value;
        let subject = if let Some(policy) = &item.policy {
            Subject::Policy(add(&mut objects.policies, policy))
        } else if let Some(set) = object.as_kind() {
            Subject::Set(add(&mut objects.sets, set))
        } else if let Some(service) = object.as_kind() {
            Subject::Service(add(&mut objects.services, service))
        } else if let Some(budget) = object.as_kind() {
            Subject::Budget(add(&mut objects.budgets, budget))
        } else {
            objects.others.push(object);
            continue;
        };
        items.insert(subject, item);
    }
    let classes: Vec<&str> = manifests.items.iter().filter_map(priority_class).collect();
    namespaces.values_mut().for_each(|(objects, _)| objects.classes.clone_from(&classes));
    let doubts = manifests.items.iter().flat_map(Item::doubts);
    let found = namespaces.values().flat_map(|(objects, items)| {
        let found = lint::check(objects).into_iter();
        found.filter_map(|finding| {
            Some(items.get(&finding.subject.object)?.locate(finding.rule, &finding.subject.path, finding.message))
        })
    });
    doubts.chain(found).chain(manifests.items.iter().flat_map(syntax::check)).collect()
}

/// Adds an object, and returns its index.
fn add<T>(list: &mut Vec<T>, object: T) -> usize {
    list.push(object);
    list.len() - 1
}

/// The object's name if it is a PriorityClass.
fn priority_class(item: &Item) -> Option<&str> {
    let value = &item.document.value;
    (value.kind() == "PriorityClass").then(|| value.name())
}
