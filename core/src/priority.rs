//! The PriorityClass of guarded databases.
//!
//! Kubernetes cannot create a pod whose class is missing. So the class belongs to no installation, and nothing of the guardian deletes it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::gitops;
use crate::names::PRIORITY_CLASS;

/// It is above ordinary pods, and below the values that clusters usually give their critical workloads.
const VALUE: i32 = 10_000;

/// A PriorityClass of the cluster.
#[derive(Clone, Debug)]
pub struct Class {
    /// Its name.
    pub name: String,
    /// Its value.
    pub value: i32,
    /// Whether pods without a class get it.
    pub is_default: bool,
}

/// The manifest of the class.
#[must_use]
pub fn manifest() -> Value {
    let mut class = json!({
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": PRIORITY_CLASS},
        "value": VALUE,
        "preemptionPolicy": "Never",
        "description": "For databases that stateful-guardian guards. Their pods cannot be created without this class.",
    });
    gitops::keep_data(&mut class);
    class
}

/// The names of the classes that the webhook may write. The guardian's is left out unless it raises the priority of a pod.
#[must_use]
pub fn usable(classes: &[Class]) -> BTreeSet<String> {
    let ordinary = classes.iter().filter(|class| class.is_default).map(|class| class.value).min().unwrap_or(0);
    let usable = classes.iter().filter(|class| class.name != PRIORITY_CLASS || class.value > ordinary);
    usable.map(|class| class.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_class_never_lowers_a_priority() {
        for (value, is_default, expected) in [(100, true, true), (VALUE, true, false), (VALUE + 1, false, true)] {
            let ours = Class { name: PRIORITY_CLASS.to_owned(), value: VALUE, is_default: false };
            let other = Class { name: "other".to_owned(), value, is_default };
            assert_eq!(usable(&[ours, other]).contains(PRIORITY_CLASS), expected, "{value} {is_default}");
        }
    }
}
