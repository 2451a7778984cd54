//! The objects of a namespace that can matter for a StatefulSet.
//!
//! Recognition compares a StatefulSet with every object that it is given. So that a namespace with 1,000 StatefulSets does not take a million
//! comparisons, it is first divided into parts whose objects neither name nor select one another.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::kubernetes::{name, text, texts};
use crate::names;
use crate::policy::Selector;

/// The kinds that have pods, and can name a database in their settings.
const WORKLOADS: [&str; 3] = ["StatefulSet", "Deployment", "Job"];

/// The kinds that can run a database.
const SERVERS: [&str; 2] = ["StatefulSet", "Deployment"];

/// The objects of one namespace, divided into parts.
#[derive(Debug)]
pub struct Neighbours<'o> {
    objects: Vec<&'o Value>,
    /// For each StatefulSet and Deployment by its kind and name, the index of its part.
    part_of: BTreeMap<(&'o str, &'o str), usize>,
    /// The indices of the objects in each part. A ConfigMap can be in several.
    parts: Vec<BTreeSet<usize>>,
}

impl<'o> Neighbours<'o> {
    /// Divides the objects of one namespace.
    #[must_use]
    pub fn of(objects: Vec<&'o Value>) -> Self {
        let links = Links::of(&objects);
        let (mut part_of, mut parts) = (BTreeMap::new(), Vec::new());
        for (first, set) in of_kinds(&objects, &SERVERS) {
            if part_of.contains_key(&(kind(set), name(set))) {
                continue;
            }
            let part = links.reached_from(first);
            let sets = part.iter().filter_map(|at| objects.get(*at)).filter(|object| SERVERS.contains(&kind(object)));
            part_of.extend(sets.map(|set| ((kind(set), name(set)), parts.len())));
            parts.push(part);
        }
        let classes: Vec<usize> = of_kinds(&objects, &["PriorityClass"]).map(|(at, _)| at).collect();
        parts.iter_mut().for_each(|part| part.extend(&classes));
        Self { objects, part_of, parts }
    }

    /// The objects that can matter for a StatefulSet, including itself, in their original order.
    #[must_use]
    pub fn around(&self, set: &Value) -> Vec<&'o Value> {
        self.indices_around(set).filter_map(|at| self.objects.get(at).copied()).collect()
    }

    /// The indices of those objects.
    pub(crate) fn indices_around(&self, set: &Value) -> impl Iterator<Item = usize> {
        let part = self.part_of.get(&(kind(set), name(set))).copied();
        part.and_then(|part| self.parts.get(part)).into_iter().flatten().copied()
    }
}

/// From each object, by its index, to those that it leads to.
#[derive(Default)]
struct Links(BTreeMap<usize, Vec<usize>>);

impl Links {
    fn of(objects: &[&Value]) -> Self {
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
    fn add_names(&mut self, objects: &[&Value]) {
        let (mut hosts, mut mounted) = (BTreeMap::<&str, Vec<usize>>::new(), BTreeMap::<&str, Vec<(usize, &Value)>>::new());
        for (at, object) in of_kinds(objects, &["StatefulSet", "Service"]) {
            let own = [name(object), text(object, "/spec/serviceName")];
            own.into_iter().filter(|host| !host.is_empty()).for_each(|host| hosts.entry(host).or_default().push(at));
        }
        // Files can have two StatefulSets of one name, and a part is found by that name.
        hosts.values().flat_map(|same| same.iter().zip(same.iter().skip(1))).for_each(|(one, other)| self.join(*one, *other));
        for (at, object) in of_kinds(objects, &["ConfigMap", "Secret", "PersistentVolumeClaim"]) {
            mounted.entry(name(object)).or_default().push((at, object));
        }
        for (at, object) in objects.iter().enumerate() {
            let mut said = match kind(object) {
                "Service" => words(object.pointer("/spec/selector").and_then(|selector| selector.get(names::POD_NAME))),
                kind if WORKLOADS.contains(&kind) => words(object.pointer("/spec/template/spec")),
                _ => continue,
            };
            let used: Vec<&(usize, &Value)> = said.iter().filter_map(|word| mounted.get(word)).flatten().collect();
            self.0.entry(at).or_default().extend(used.iter().map(|(at, _)| at));
            said.extend(used.iter().filter(|(_, map)| kind(map) == "ConfigMap").flat_map(|(_, map)| words(map.get("data"))));
            said.insert(text(object, "/spec/serviceName"));
            let named = said.into_iter().flat_map(host_names).filter_map(|host| hosts.get(host)).flatten();
            named.for_each(|other| self.join(at, *other));
        }
    }

    /// Links Services and PodDisruptionBudgets with the workloads whose pods they select.
    fn add_selectors(&mut self, objects: &[&Value]) {
        let labelled = |(at, workload)| (at, texts(workload, "/spec/template/metadata/labels"));
        let workloads: Vec<(usize, BTreeMap<String, String>)> = of_kinds(objects, &WORKLOADS).map(labelled).collect();
        let mut with_label: BTreeMap<(&str, &str), Vec<_>> = BTreeMap::new();
        for workload in &workloads {
            workload.1.iter().for_each(|(key, value)| with_label.entry((key, value)).or_default().push(workload));
        }
        let all: Vec<_> = workloads.iter().collect();
        for (at, object) in of_kinds(objects, &["Service", "PodDisruptionBudget"]) {
            let is_service = kind(object) == "Service";
            let mut labels = texts(object, if is_service { "/spec/selector" } else { "/spec/selector/matchLabels" });
            labels.retain(|key, _| !names::PER_POD.contains(&key.as_str()));
            let selector = object.pointer("/spec/selector").and_then(Selector::read).map(|all| all.without(&names::PER_POD));
            let selects = |pods: &BTreeMap<String, String>| {
                if is_service {
                    crate::kubernetes::sends_to(&labels, pods)
                } else {
                    selector.as_ref().is_some_and(|selector| selector.matches(pods))
                }
            };
            let having =
                labels.iter().map(|(key, value)| with_label.get(&(key.as_str(), value.as_str())).map_or(&[][..], Vec::as_slice));
            let fewest = having.min_by_key(|workloads| workloads.len()).unwrap_or(if is_service { &[] } else { &all });
            fewest.iter().filter(|(_, pods)| selects(pods)).for_each(|(other, _)| self.join(at, *other));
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

fn kind(object: &Value) -> &str {
    text(object, "/kind")
}

fn of_kinds<'a, 'o>(objects: &'a [&'o Value], kinds: &'a [&str]) -> impl Iterator<Item = (usize, &'o Value)> {
    objects.iter().copied().enumerate().filter(|(_, object)| kinds.contains(&kind(object)))
}

/// The names of Services and StatefulSets for which a host name can stand: `db-0.db-pods` is pod 0 of `db`, and a script adds a number to `db-`.
fn host_names(host: &str) -> impl Iterator<Item = &str> {
    host.split('.')
        .flat_map(|label| [label, label.trim_end_matches(|c: char| c.is_ascii_digit()).strip_suffix('-').unwrap_or_default()])
}

/// The words in all texts of a value that could be the name of an object or a host. The names and images of containers are left out.
pub(crate) fn words(value: Option<&Value>) -> BTreeSet<&str> {
    let (mut found, mut next) = (BTreeSet::new(), Vec::from_iter(value));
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
        ];
        let neighbours = Neighbours::of(objects.iter().collect());
        let around = |at: usize| neighbours.around(&objects[at]).into_iter().map(name).collect::<Vec<_>>();
        assert_eq!(around(0), ["redis", "first", "budget", "shared"]);
        assert_eq!(around(1), ["main", "copy", "watcher", "write", "shared"]);
        assert_eq!(around(3), around(1));
    }
}
