//! The PriorityClass of guarded databases.
//!
//! Kubernetes cannot create a pod whose class is missing. So the class belongs to no installation, and nothing of the guardian deletes it.

use std::collections::BTreeSet;

use crate::names::PRIORITY_CLASS;
use crate::{Object, gitops};
use serde_json::json;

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
pub fn manifest() -> Object {
    let mut class = Object::from_json(json!({
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": PRIORITY_CLASS},
        "value": VALUE,
        "preemptionPolicy": "Never",
        "description": "For databases that stateful-guardian guards. Their pods cannot be created without this class.",
    }));
    gitops::keep_data(&mut class);
    class
}

/// The names of the classes that the webhook may write. The guardian's is left out unless it raises the priority of a pod. It preempts
/// nobody, so it is also left out where an ordinary pod could preempt those of a lower class.
#[must_use]
pub fn usable(classes: &[Class]) -> BTreeSet<String> {
    let ordinary = classes.iter().filter(|class| class.is_default).map(|class| class.value).min().unwrap_or(0);
    let has_lower_class = classes.iter().any(|class| class.value < ordinary);
    let usable = classes.iter().filter(|class| class.name != PRIORITY_CLASS || class.value > ordinary && !has_lower_class);
    usable.map(|class| class.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_class_never_takes_the_right_to_preempt() {
        let class = |name: &str, value, is_default| Class { name: name.to_owned(), value, is_default };
        for (default, batch, expected) in [(None, -10, false), (None, 0, true), (Some(500), 100, false), (Some(-5), -5, true)] {
            let mut classes = vec![class(PRIORITY_CLASS, VALUE, false), class("batch", batch, false)];
            classes.extend(default.map(|value| class("default", value, true)));
            assert_eq!(usable(&classes).contains(PRIORITY_CLASS), expected, "{default:?} {batch}");
        }
    }

    #[test]
    fn the_class_never_lowers_a_priority() {
        for (value, is_default, expected) in [(100, true, true), (VALUE, true, false), (VALUE + 1, false, true)] {
            let ours = Class { name: PRIORITY_CLASS.to_owned(), value: VALUE, is_default: false };
            let other = Class { name: "other".to_owned(), value, is_default };
            assert_eq!(usable(&[ours, other]).contains(PRIORITY_CLASS), expected, "{value} {is_default}");
        }
    }
}
