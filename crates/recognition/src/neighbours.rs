//! The objects of a namespace that can matter for a StatefulSet.
//!
//! Recognition compares a StatefulSet with every object that it is given. So that a namespace with 1,000 StatefulSets does not take a million
//! comparisons, it is first divided into parts whose objects neither name nor select one another.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{ConfigMap, DisruptionBudget, Object, Service, Texts, names, sends_to};
use guardian_policy::Selector;
use serde_json::Value;

/// The kinds that have pods, and can name a database in their settings.
const WORKLOADS: [&str; 3] = ["StatefulSet", "Deployment", "Job"];

/// The kinds that can run a database.
const SERVERS: [&str; 2] = ["StatefulSet", "Deployment"];

/// The objects of one namespace, divided into parts.
#[derive(Debug)]
pub struct Neighbours<'o> {
    objects: Vec<&'o Object>,
    /// For each StatefulSet and Deployment by its kind and name, the index of its part.
    part_of: BTreeMap<(&'o str, &'o str), usize>,
    /// The indices of the objects in each part. A ConfigMap can be in several.
    parts: Vec<BTreeSet<usize>>,
}

impl<'o> Neighbours<'o> {
    /// Divides the objects of one namespace.
    #[must_use]
    pub fn of(objects: Vec<&'o Object>) -> Self {
        let links = Links::of(&objects);
        let mut part_of = BTreeMap::new();
        let mut parts = Vec::new();
        for (first, set) in of_kinds(&objects, &SERVERS) {
            if part_of.contains_key(&(set.kind(), set.name())) {
                continue;
            }
            let part = links.reached_from(first);
            let sets = part.iter().filter_map(|at| objects.get(*at)).filter(|object| SERVERS.contains(&object.kind()));
            part_of.extend(sets.map(|set| ((set.kind(), set.name()), parts.len())));
            parts.push(part);
        }
        let classes: Vec<usize> = of_kinds(&objects, &["PriorityClass"]).map(|(at, _)| at).collect();
        parts.iter_mut().for_each(|part| part.extend(&classes));
        Self { objects, part_of, parts }
    }

    /// The objects that can matter for a StatefulSet, including itself, in their original order.
    #[must_use]
    pub fn around(&self, set: &Object) -> Vec<&'o Object> {
        self.indices_around(set).filter_map(|at| self.objects.get(at).copied()).collect()
    }

    /// The indices of those objects.
    pub(crate) fn indices_around(&self, set: &Object) -> impl Iterator<Item = usize> {
        let part = self.part_of.get(&(set.kind(), set.name())).copied();
        part.and_then(|part| self.parts.get(part)).into_iter().flatten().copied()
    }
}

/// From each object, by its index, to those that it leads to.
#[derive(Default)]
struct Links(BTreeMap<usize, Vec<usize>>);

impl Links {
    fn of(objects: &[&Object]) -> Self {
        let mut links = Self::default();
        links.add_names(objects);
        links.add_selectors(objects);
        links
    }

    fn join(&mut self, one: usize, other: usize) {
        self.0.entry(one).or_default().push(other);
        self.0.entry(other).or_default().push(one);
    }

    /// Links each workload with the hosts that it names. What it mounts does not lead back to it, because many workloads can share that.
    fn add_names(&mut self, objects: &[&Object]) {
        let mut hosts: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (at, object) in of_kinds(objects, &["StatefulSet", "Service"]) {
            let own = [object.name(), object.as_workload().service_name()];
            for host in own.into_iter().filter(|host| !host.is_empty()) {
                hosts.entry(host).or_default().push(at);
            }
        }
        // Files can have two StatefulSets of one name, and a part is found by that name.
        for (one, other) in hosts.values().flat_map(|same| same.iter().zip(same.iter().skip(1))) {
            self.join(*one, *other);
        }
        let mut mountable: BTreeMap<&str, Vec<(usize, &Object)>> = BTreeMap::new();
        for (at, object) in of_kinds(objects, &["ConfigMap", "Secret", "PersistentVolumeClaim"]) {
            mountable.entry(object.name()).or_default().push((at, object));
        }
        for (at, object) in objects.iter().enumerate() {
            let mut said = match object.as_kind::<Service>() {
                Some(service) => words(service.selector_as_written().and_then(|selector| selector.get(names::POD_NAME))),
                None if WORKLOADS.contains(&object.kind()) => words(Some(object.as_workload().pod_spec())),
                None => continue,
            };
            let mounted: Vec<_> = said.iter().filter_map(|word| mountable.get(word)).flatten().collect();
            self.0.entry(at).or_default().extend(mounted.iter().map(|(at, _)| at));
            let maps = mounted.iter().filter_map(|(_, object)| object.as_kind::<ConfigMap>());
            said.extend(maps.flat_map(|map| words(map.data_as_written())));
            said.insert(object.as_workload().service_name());
            let named = said.into_iter().flat_map(host_names).filter_map(|host| hosts.get(host));
            for other in named.flatten() {
                self.join(at, *other);
            }
        }
    }

    /// Links Services and PodDisruptionBudgets with the workloads whose pods they select.
    fn add_selectors(&mut self, objects: &[&Object]) {
        let workloads: Vec<(usize, Texts)> =
            of_kinds(objects, &WORKLOADS).map(|(at, object)| (at, object.as_workload().pod_labels())).collect();
        let mut with_label: BTreeMap<(&str, &str), Vec<_>> = BTreeMap::new();
        for workload @ (_, labels) in &workloads {
            for (key, value) in labels {
                with_label.entry((key, value)).or_default().push(workload);
            }
        }
        let all: Vec<_> = workloads.iter().collect();
        for (at, object) in objects.iter().enumerate() {
            let Some(selector) = PodSelector::of(object) else { continue };
            // Only the workloads with the rarest of its labels have to be compared.
            let by_label = selector.labels().iter().map(|(key, value)| with_label.get(&(key.as_str(), value.as_str())));
            let rarest = by_label.map(|found| found.map_or(&[][..], Vec::as_slice)).min_by_key(|found| found.len());
            for (other, pods) in rarest.unwrap_or(&all) {
                if selector.matches(pods) {
                    self.join(at, *other);
                }
            }
        }
    }

    fn reached_from(&self, first: usize) -> BTreeSet<usize> {
        let (mut reached, mut next) = (BTreeSet::new(), vec![first]);
        while let Some(at) = next.pop() {
            if reached.insert(at) {
                next.extend(self.0.get(&at).into_iter().flatten());
            }
        }
        reached
    }
}

/// A selector of pods, without the labels that differ between the pods of one workload.
enum PodSelector {
    Service { labels: Texts },
    Budget { labels: Texts, selector: Selector },
}

impl PodSelector {
    /// `None` if the object can select no workload.
    fn of(object: &Object) -> Option<Self> {
        let shared = |mut labels: Texts| {
            labels.retain(|key, _| !names::PER_POD.contains(&key.as_str()));
            labels
        };
        if let Some(service) = object.as_kind::<Service>() {
            let labels = shared(service.selector());
            return (!labels.is_empty()).then_some(Self::Service { labels });
        }
        let written = object.as_kind::<DisruptionBudget>()?.selector()?;
        let selector = Selector::read(written)?.without(&names::PER_POD);
        Some(Self::Budget { labels: shared(written.match_labels()), selector })
    }

    /// The labels that each selected pod has.
    const fn labels(&self) -> &Texts {
        match self {
            Self::Service { labels } | Self::Budget { labels, .. } => labels,
        }
    }

    fn matches(&self, pods: &Texts) -> bool {
        match self {
            Self::Service { labels } => sends_to(labels, pods),
            Self::Budget { selector, .. } => selector.matches(pods),
        }
    }
}

fn of_kinds<'a, 'o>(objects: &'a [&'o Object], kinds: &'a [&str]) -> impl Iterator<Item = (usize, &'o Object)> {
    objects.iter().copied().enumerate().filter(|(_, object)| kinds.contains(&object.kind()))
}

/// The names of Services and StatefulSets for which a host name can stand: `db-0.db-pods` is pod 0 of `db`, and a script adds a number to `db-`.
fn host_names(host: &str) -> impl Iterator<Item = &str> {
    host.split('.')
        .flat_map(|label| [label, label.trim_end_matches(|c: char| c.is_ascii_digit()).strip_suffix('-').unwrap_or_default()])
}

/// The words in all texts of a value that could be the name of an object or a host. The names and images of containers are left out.
pub fn words(value: Option<&impl Borrow<Value>>) -> BTreeSet<&str> {
    let mut found = BTreeSet::new();
    let mut next: Vec<&Value> = value.map(Borrow::borrow).into_iter().collect();
    while let Some(value) = next.pop() {
        match value {
            Value::String(text) => found.extend(text.split(|c: char| !c.is_ascii_alphanumeric() && !"-._".contains(c))),
            Value::Array(items) => next.extend(items),
            Value::Object(members) => {
                let is_left_out = |key: &str| members.contains_key("image") && ["name", "image"].contains(&key);
                next.extend(members.iter().filter(|(key, _)| !is_left_out(key)).map(|(_, member)| member));
            }
            _ => {}
        }
    }
    found.remove("");
    found
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn set(name: &str, host: &str) -> Value {
        let container = json!({"name": "redis", "image": "redis", "env": [{"name": "HOST", "value": host}]});
        let pod = json!({"containers": [container], "volumes": [{"configMap": {"name": "shared"}}]});
        let template = json!({"metadata": {"labels": {"app": name, "tier": "data"}}, "spec": pod});
        json!({"kind": "StatefulSet", "metadata": {"name": name}, "spec": {"template": template}})
    }

    fn object(kind: &str, name: &str, selector: &Value) -> Value {
        json!({"kind": kind, "metadata": {"name": name}, "spec": {"selector": selector}})
    }

    #[test]
    fn a_part_has_what_names_or_selects_its_sets_and_a_shared_config_map_joins_nothing() {
        let objects = [
            set("redis", ""),
            set("main", ""),
            set("copy", "write.shop.svc"),
            set("watcher", "copy-0.pods"),
            object("Service", "write", &json!({"app": "main", "tier": "data", names::ROLE: "primary"})),
            object("Service", "first", &json!({names::POD_NAME: "redis-0"})),
            object(
                "PodDisruptionBudget",
                "budget",
                &json!({"matchExpressions": [{"key": "app", "operator": "In", "values": ["redis"]}]}),
            ),
            object("ConfigMap", "shared", &Value::Null),
            object("ConfigMap", "unused", &Value::Null),
        ]
        .map(Object::from_json);
        let neighbours = Neighbours::of(objects.iter().collect());
        let around = |at: usize| neighbours.around(&objects[at]).into_iter().map(Object::name).collect::<Vec<_>>();
        assert_eq!(around(0), ["redis", "first", "budget", "shared"]);
        assert_eq!(around(1), ["main", "copy", "watcher", "write", "shared"]);
        assert_eq!(around(3), around(1));
    }
}
