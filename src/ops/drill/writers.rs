//! Chooses the Service through which the clients of a drill write.

use guardian_objects::{Service, Texts, named, names, sends_to};
use guardian_policy::Policy;
use guardian_policy::role::USUAL_PRIMARY;

use super::original::Original;
use crate::plumbing::failure::Failure;

/// Words in the names of Services that are not for writers.
const NOT_FOR_WRITERS: [&str; 7] = ["read", "readonly", "ro", "replica", "replicas", "metrics", "exporter"];

/// The Service through which an application writes. Of those that select the pods, it is the one that is most likely meant for that.
pub(super) fn service_for_writers(original: &Original, chosen: Option<&str>) -> Result<String, Failure> {
    let services = original.source.of_kind::<Service>();
    if let Some(name) = chosen {
        return match named(services, name) {
            Some(_) => Ok(name.to_owned()),
            None => Err(Failure::usage(format!("there is no Service {name} among the manifests"))),
        };
    }
    let pod_labels = original.source.stateful_set().pod_labels();
    let candidates = services.filter(|service| sends_to(&selector_with_role(service, &pod_labels), &pod_labels));
    match candidates.min_by_key(|service| Drawbacks::of(service, &pod_labels, &original.policy)) {
        Some(service) => Ok(service.name().to_owned()),
        None if original.commands.is_none() => Ok(String::new()),
        None => Err("no Service among the manifests selects the pods, so no client could write: add it with -f".into()),
    }
}

/// What speaks against a Service. Each field outweighs all those after it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Drawbacks {
    does_not_follow_primary: bool,
    is_unknown_to_policy: bool,
    is_for_readers: bool,
    is_headless: bool,
    names_no_pod: bool,
}

impl Drawbacks {
    fn of(service: &Service, pod_labels: &Texts, policy: &Policy) -> Self {
        let selector = selector_with_role(service, pod_labels);
        let role_is_primary = selector.get(names::ROLE).map(|role| policy.is_primary(role));
        let mut settings = policy.origin.iter().flat_map(|origin| origin.with.values());
        let last_word = service.name().rsplit('-').next().unwrap_or_default();
        Self {
            does_not_follow_primary: role_is_primary != Some(true),
            is_unknown_to_policy: !settings.any(|value| value == service.name()),
            is_for_readers: role_is_primary == Some(false) || NOT_FOR_WRITERS.contains(&last_word),
            is_headless: service.is_headless(),
            names_no_pod: !selector.contains_key(names::POD_NAME),
        }
    }
}

/// A program in the pods, such as Patroni, can give the primary a label of its own, which counts like that of the guardian.
fn selector_with_role(service: &Service, pod_labels: &Texts) -> Texts {
    let mut selector = Texts::new();
    for (key, value) in service.selector() {
        let is_foreign_role = key != names::ROLE && key.contains("role") && !pod_labels.contains_key(&key);
        if is_foreign_role && USUAL_PRIMARY.contains(&value.as_str()) {
            selector.insert(names::ROLE.to_owned(), "primary".to_owned());
        } else {
            selector.insert(key, value);
        }
    }
    selector
}
