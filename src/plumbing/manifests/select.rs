//! Which StatefulSet among manifests is meant, and which policy guards it.

use guardian_objects::{Object, StatefulSet};
use guardian_policy::Policy;

use super::{Document, Found};
use crate::plumbing::failure::Failure;

/// Whether this is a StatefulSet.
pub(crate) fn is_set(object: &Object) -> bool {
    object.kind() == "StatefulSet" && object.api_version() == "apps/v1"
}

/// The StatefulSet with this name, or the only one.
pub(crate) fn the_set<'d>(name: Option<&str>, documents: &'d [Document]) -> Result<&'d Document, Failure> {
    let sets: Vec<&Document> = documents.iter().filter(|document| is_set(&document.value)).collect();
    let names = |between: &str| sets.iter().map(|set| set.value.name()).collect::<Vec<_>>().join(between);
    let is_meant = |set: &Document| name.is_none_or(|name| set.value.name() == name);
    let meant: Vec<&Document> = sets.iter().copied().filter(|set| is_meant(set)).collect();
    match meant.as_slice() {
        _ if sets.is_empty() => Err("there is no StatefulSet (apps/v1) among the manifests".into()),
        [] => {
            let name = name.unwrap_or_default();
            let there = names(", ");
            Err(Failure::usage(format!("there is no StatefulSet {name} among the manifests, only {there}")))
        }
        [set] => Ok(set),
        [first, second, ..] if first.value.name() == second.value.name() => {
            let name = first.value.name();
            let first = first.file_and_line();
            let second = second.file_and_line();
            Err(format!("StatefulSet {name} is defined twice, at {first} and {second}: leave one out").into())
        }
        _ => {
            let there = names(" or ");
            Err(Failure::usage(format!("there are several StatefulSets among the manifests: select {there}")))
        }
    }
}

/// The policies among the documents.
pub(crate) fn policies(documents: &[Document]) -> Result<Vec<Policy>, Failure> {
    let mut policies = Vec::new();
    for document in documents {
        let place = document.file_and_line();
        match document.policy() {
            Some(Found::Policy(read)) => {
                policies.push(*read.map_err(|wrong| format!("{place}: the policy is invalid: {wrong}"))?);
            }
            Some(Found::Bare | Found::WithoutLabel) => {
                return Err(format!("{place}: this policy would have no effect. `guardian lint` says what it lacks").into());
            }
            None => {}
        }
    }
    Ok(policies)
}

/// The one of the policies from manifests that guards the StatefulSet.
pub(crate) fn policy_among<'p>(set: &StatefulSet, policies: &'p [Policy]) -> Result<&'p Policy, Failure> {
    Policy::choose_for(policies, set).map(|(policy, _)| policy).ok_or_else(|| {
        let advice = if policies.is_empty() {
            "add one with -f; `guardian new` writes it"
        } else {
            "compare its name and labels with `statefulSets` and `selector`"
        };
        format!("no policy among the manifests guards StatefulSet {}: {advice}", set.name()).into()
    })
}
