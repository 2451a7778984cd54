//! `guardian lint`: finds mistakes in policies, and dangerous combinations of a StatefulSet and its policy, without a cluster.

mod kustomize;
mod read;
mod report;

use std::collections::BTreeMap;

use guardian_core::kubernetes;
use guardian_core::lint::{self, Level, Objects, Subject};
use guardian_core::quantity::counted;

use super::table::Output;
use crate::cli::files::Files;
use crate::ops::failure::Failure;
use crate::ops::manifests::{self};
use read::{Item, Located, Manifests};
use report::Checked;

/// Find mistakes in policies and the StatefulSets that they guard, without a cluster
///
/// Checks policies together with the StatefulSets, Services, ConfigMaps and PodDisruptionBudgets of the same namespace. The exit
/// code is 0 if there are no errors, 1 if there are errors (or warnings, with --strict), and 2 after a usage error.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian lint -f examples/redis
  guardian lint -f statefulset.yaml --policy policy.yaml --strict
  helm template redis ./chart | guardian lint -f - --policy policy.yaml -o json")]
pub(super) struct Args {
    #[command(flatten)]
    manifests: Files,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    /// Exit with 1 on warnings too
    #[arg(long)]
    strict: bool,
}

pub(super) fn run(args: &Args) -> Result<(), Failure> {
    let manifests = read::manifests(&args.manifests.files, &args.manifests.policy)?;
    if manifests.found.is_empty() && !manifests.has_objects() {
        return Err(format!("there is no object of Kubernetes in {}", counted(manifests.files, "file")).into());
    }
    let mut found = check(&manifests);
    let checked = Checked::of(&manifests);
    found.extend(manifests.found);
    found.sort_by(|a, b| (&a.file, a.line, a.rule.name).cmp(&(&b.file, b.line, b.rule.name)));
    args.output.print(|out| report::text(out, &found, &checked), || report::document(&found, &checked))?;
    let bad = |finding: &&Located| finding.rule.level == Level::Error || (args.strict && finding.rule.level == Level::Warning);
    match found.iter().filter(bad).count() {
        0 => Ok(()),
        // The findings have already been printed.
        n => Err(format!("{} in {}", counted(n, "problem"), counted(manifests.files, "file")).into()),
    }
}

/// Applies the rules to each namespace. Returns each finding with its position in a file.
fn check(manifests: &Manifests) -> Vec<Located> {
    let mut namespaces: BTreeMap<&str, (Objects<'_>, BTreeMap<Subject, &Item>)> = BTreeMap::new();
    let unnamed = manifests::namespace_of_unnamed(manifests.items.iter().map(|item| &item.document));
    for item in &manifests.items {
        let (objects, items) = namespaces.entry(item.document.namespace(unnamed)).or_default();
        objects.has_unusable_policy |= item.is_unusable_policy();
        let value = &item.document.value;
        let subject = match (&item.policy, kubernetes::text(value, "/kind")) {
            (Some(policy), _) => Subject::Policy(add(&mut objects.policies, policy)),
            (None, "StatefulSet") => Subject::Set(add(&mut objects.sets, value)),
            (None, "Service") => Subject::Service(add(&mut objects.services, value)),
            (None, "PodDisruptionBudget") => Subject::Budget(add(&mut objects.budgets, value)),
            _ => {
                objects.others.push(value);
                continue;
            }
        };
        items.insert(subject, item);
    }
    let classes: Vec<&str> = manifests.items.iter().filter_map(priority_class).collect();
    namespaces.values_mut().for_each(|(objects, _)| objects.classes.clone_from(&classes));
    let doubts = manifests.items.iter().flat_map(Item::doubts);
    let found = namespaces.values().flat_map(|(objects, items)| {
        let found = lint::check(objects).into_iter();
        found.filter_map(|finding| Some(items.get(&finding.subject)?.locate(finding.rule, &finding.path, finding.message)))
    });
    doubts.chain(found).collect()
}

/// Adds an object, and returns its index.
fn add<T>(list: &mut Vec<T>, object: T) -> usize {
    list.push(object);
    list.len() - 1
}

/// The object's name if it is a PriorityClass.
fn priority_class(item: &Item) -> Option<&str> {
    let value = &item.document.value;
    (kubernetes::text(value, "/kind") == "PriorityClass").then(|| kubernetes::name(value))
}
