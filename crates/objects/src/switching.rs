//! A Service that selects the new primary by its name, for a few seconds after a switchover.
//!
//! To move the role label takes two changes of the Service's endpoints, and kube-proxy waits a second between any two. To select the new
//! primary by name takes one, and the labels can then move unnoticed. The annotation [`names::SWITCHING`] is written together with the
//! selector, so any controller can restore that.

use std::fmt::{self, Display, Formatter};

use crate::names;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::pinned::Selector;

/// The value of the annotation, such as `primary db-1 2026-11-21T12:00:00Z`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Switch {
    /// The role that the Service selects otherwise.
    pub role: String,
    /// The name of the new primary.
    pub pod: String,
    /// When the selector was changed.
    pub since: Timestamp,
}

impl Switch {
    /// Reads the annotation.
    #[must_use]
    pub fn parse(annotation: &str) -> Option<Self> {
        let [role, pod, since] = annotation.split(' ').collect::<Vec<_>>().try_into().ok()?;
        Some(Self { role: role.to_owned(), pod: pod.to_owned(), since: since.parse().ok()? })
    }

    /// Finds it among the annotations of a Service.
    #[must_use]
    pub fn of(annotations: &Selector) -> Option<Self> {
        Self::parse(annotations.get(names::SWITCHING)?)
    }

    /// The merge patch that makes the Service select the pod.
    #[must_use]
    pub fn begin(&self) -> Value {
        let selector = json!({(names::ROLE): null, (names::POD_NAME): self.pod});
        json!({"metadata": {"annotations": {(names::SWITCHING): self.to_string()}}, "spec": {"selector": selector}})
    }

    /// The merge patch that undoes [`Self::begin`].
    #[must_use]
    pub fn end(&self, selector: &Selector) -> Value {
        let after = self.undone(selector.clone());
        let selector = [names::ROLE, names::POD_NAME].map(|key| (key.to_owned(), json!(after.get(key))));
        json!({"metadata": {"annotations": {(names::SWITCHING): null}}, "spec": {"selector": Value::from_iter(selector)}})
    }

    /// The selector with the role in place of the pod. If its owner has written another selector since, that one stays.
    #[must_use]
    pub fn undone(&self, mut selector: Selector) -> Selector {
        if selector.get(names::POD_NAME) == Some(&self.pod) {
            selector.remove(names::POD_NAME);
            selector.entry(names::ROLE.to_owned()).or_insert_with(|| self.role.clone());
        }
        selector
    }
}

impl Display for Switch {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.role, self.pod, self.since)
    }
}

/// The selector that a Service has when no switchover is in progress.
#[must_use]
pub fn usual_selector(switch: Option<&Switch>, selector: Selector) -> Selector {
    match switch {
        Some(switch) => switch.undone(selector),
        None => selector,
    }
}

#[cfg(test)]
mod tests {
    use guardian_test_json::texts;

    use super::*;

    #[test]
    fn the_selector_is_restored_exactly_unless_its_owner_has_written_another_one() {
        let service = |selector: Value| json!({"metadata": {"annotations": {}}, "spec": {"selector": selector}});
        let (role, name) = (names::ROLE, names::POD_NAME);
        let original = json!({"app": "db", role: "primary"});
        let rows = [
            (json!({}), original.clone()),
            (json!({role: "primary"}), original.clone()),
            (json!({role: "primary", name: null}), original.clone()),
            (json!({role: "replica"}), json!({"app": "db", role: "replica"})),
            (json!({name: "db-2"}), json!({"app": "db", name: "db-2"})),
            (json!({name: null}), json!({"app": "db"})),
        ];
        for (meanwhile, expected) in rows {
            let mut stored = service(original.clone());
            json_patch::merge(&mut stored, &Switch::parse("primary db-1 2026-11-21T12:00:00.5Z").unwrap().begin());
            assert_eq!(stored["spec"]["selector"], json!({"app": "db", name: "db-1"}));
            json_patch::merge(&mut stored["spec"]["selector"], &meanwhile);
            let end = Switch::of(&texts(&stored, "/metadata/annotations")).unwrap().end(&texts(&stored, "/spec/selector"));
            json_patch::merge(&mut stored, &end);
            assert_eq!(stored, service(expected), "{meanwhile}");
        }
    }
}
