//! Writes a policy for another StatefulSet than the one that it was made for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use guardian_core::kubernetes::{self, image_name, list, text};
use guardian_core::policy::Engine;
use guardian_core::recognition::{Database, is_basic};
use guardian_core::yaml;
use serde_json::{Map, Value, json};

use super::services::{self, Service};
use super::{Choice, Objects, failover};

/// Labels that change with a new version of a chart, or that all its StatefulSets have.
const PASSING: [&str; 5] = ["helm.sh/chart", "app.kubernetes.io/version", "app.kubernetes.io/managed-by", "chart", "heritage"];

/// What a StatefulSet has in place of what a policy knows of its example.
pub(super) struct Fit<'s> {
    theirs: Server<'s>,
    ours: Server<'s>,
    ports: BTreeMap<u64, u64>,
    services: Vec<Service<'s>>,
    pub(super) labels: Map<String, Value>,
    /// Whether the container of the database was recognised, and not guessed.
    is_recognised: bool,
    /// Whether the scripts find ports and folders by themselves.
    is_basic: bool,
}

impl<'s> Fit<'s> {
    pub(super) fn of(engine: &Engine, example: &Objects<'s>, objects: &Objects<'s>) -> Self {
        let is_meant =
            |container: &&Value| Database::of_engine(engine.name).is_some_and(|database| database.may_run_in(container));
        let recognised = |objects: &Objects<'s>| objects.recognised().ok().map(|found| found.container).filter(is_meant);
        let theirs = Server::of(example.set, recognised(example), None);
        let container = recognised(objects);
        let ours = Server::of(objects.set, container, Some(&theirs));
        let ports = theirs.ports.iter().filter_map(|port| Some((port.number, ours.port(port, &theirs)?)));
        let ports: BTreeMap<u64, u64> = ports.collect();
        let mut services = services::of(example, objects, theirs.name, |port| ports.get(&port).copied().unwrap_or(port));
        services.retain(|service| has_word(engine.example(), service.theirs) && !is_basic(engine.name));
        Self {
            theirs,
            ours,
            ports,
            services,
            labels: labels(objects),
            is_recognised: container.is_some(),
            is_basic: is_basic(engine.name),
        }
    }

    /// Whether the first volume of the StatefulSet is mounted at this path.
    pub(super) fn is_the_volume(&self, path: &str) -> bool {
        self.ours.volumes.first().is_some_and(|volume| volume.path.trim_end_matches('/') == path)
    }

    /// A text with the ports, the volume and the Services of this StatefulSet.
    pub(super) fn here(&self, text: &str) -> String {
        if self.is_basic {
            return text.to_owned();
        }
        let volume = self.theirs.volumes.first().zip(self.ours.volumes.first());
        let volume = volume.map(|(from, to)| (from.path.to_owned(), to.path.trim_end_matches('/').to_owned()));
        let called = self.services.iter().map(|service| (service.theirs.to_owned(), service.ours.clone()));
        let ports = self.ports.iter().map(|(from, to)| (from.to_string(), to.to_string()));
        replaced(text, &ports.chain(volume).chain(called).collect::<Vec<_>>())
    }

    /// The container of the database, if there are others.
    pub(super) fn container(&self) -> Option<&str> {
        (!self.ours.others.is_empty()).then_some(self.ours.name)
    }

    /// What a person has to decide, whatever the scripts are.
    pub(super) fn about_the_set(&self, objects: &Objects<'_>) -> Vec<String> {
        let (ours, mut all) = (&self.ours, Vec::new());
        let others = ours.others.join(", ");
        let guessed = self.container().filter(|_| !self.is_recognised);
        all.extend(guessed.map(|name| format!("the database is taken to run in the container {name}, not in {others}")));
        match ours.volumes.as_slice() {
            [] => all.push("the database has no persistent volume, so each new pod starts without data".to_owned()),
            [_] => {}
            _ if self.is_basic => {}
            [data, others @ ..] => {
                let others = others.iter().map(|volume| volume.name).collect::<Vec<_>>().join(", ");
                all.push(format!(
                    "the data is taken to be on {}, the first of the volumeClaimTemplates, not on {others}",
                    data.name
                ));
            }
        }
        all.extend(shared(&self.labels, objects));
        for Service { ours, missing, .. } in &self.services {
            all.extend(missing.iter().map(|like| format!("the scripts use the Service {ours}: create it with {like}")));
        }
        all
    }
}

/// The comments with what a person has to decide.
pub(super) fn head(decisions: &[String]) -> String {
    let title = (!decisions.is_empty()).then(|| "#\n# Decide before you apply it:\n".to_owned());
    title.into_iter().chain(decisions.iter().map(|decision| format!("# - {decision}\n"))).collect()
}

/// The lines with the name and the namespace of the policy for a StatefulSet.
pub(super) fn metadata(set: &Value) -> String {
    // kubectl would read a name such as `no` or `123` as a boolean or a number.
    let line = |name| format!("  {}", yaml::text(&json!({"namespace": name})).unwrap_or_default());
    let namespace = set.pointer("/metadata/namespace").and_then(Value::as_str).map(line);
    format!("  name: {}-policy\n{}", kubernetes::name(set), namespace.unwrap_or_default())
}

/// The built-in policy was made for the StatefulSet of `example`, and becomes one for that of `objects`. Comments in front say what a person has to decide.
pub(super) fn adapt(choice: &Choice, example: &Objects<'_>, objects: &Objects<'_>) -> String {
    let policy = choice.engine.example();
    let fit = Fit::of(choice.engine, example, objects);
    let Fit { theirs, ours, labels, .. } = &fit;
    let lacks = failover::lacks(policy, example.set, objects.set);
    let policy = &if lacks.is_some() { failover::commented_out(policy) } else { policy.to_owned() };
    let mut all = fit.about_the_set(objects);
    // The last script runs only in a drill, so nothing about it has to be decided now.
    let hooks = policy.split("\n  drill.sh: |").next().unwrap_or_default();
    if !fit.is_basic {
        all.extend(decisions(hooks, theirs, ours));
        all.extend(lacks);
        all.extend(paths(hooks, (example.set, theirs), (objects.set, ours)));
    }
    if objects.lacks_shell() && !policy.contains(" shell: ") {
        all.push("the image has no shell: add `inject: {shell: \"busybox:1.37-musl\"}` to the policy".to_owned());
    }

    let (before, name) = (kubernetes::name(example.set), kubernetes::name(objects.set));
    let named = ["StatefulSet", "guardian run"].map(|words| (format!("{words} {before}"), format!("{words} {name}")));
    let policy = replaced(&fit.here(policy), &named);
    let (about, rest) = policy.split_once("apiVersion:").unwrap_or(("", &policy));
    let remarks: String = choice.remarks.iter().map(|remark| format!("# {remark}\n")).collect();
    let mut out = format!("{about}{remarks}{}apiVersion:", head(&all));
    let mut selected = false;
    for line in rest.split_inclusive('\n') {
        let depth = line.len() - line.trim_start().len();
        match line.trim() {
            text if depth == 2 && text.starts_with("name:") => out.push_str(&metadata(objects.set)),
            // The selector, and the container after it, are written anew.
            "selector:" if depth == 4 => {
                selected = true;
                out.push_str(&selector(labels));
                if theirs.is_named(&policy) || !ours.others.is_empty() {
                    let _ = writeln!(out, "    container: {}", ours.name);
                }
            }
            _ if selected && depth > 4 => {}
            text if depth == 4 && text.starts_with("container:") => selected = false,
            _ => {
                selected = false;
                out.push_str(line);
            }
        }
    }
    out
}

/// What to decide if the policy guards more than its StatefulSet.
fn shared(labels: &Map<String, Value>, objects: &Objects<'_>) -> Option<String> {
    if labels.is_empty() {
        return Some(
            "the StatefulSet has no labels, so this policy guards all of its namespace. Give it a label, and select that"
                .to_owned(),
        );
    }
    let others = also_selected(labels, objects);
    (!others.is_empty()).then(|| {
        let others = others.join(", ");
        format!(
            "the policy also selects the StatefulSet {others}: give this one and its pods a label of their own, and select that"
        )
    })
}

/// The names of the other StatefulSets that have these labels.
fn also_selected<'v>(labels: &Map<String, Value>, objects: &Objects<'v>) -> Vec<&'v str> {
    let is_selected = |set: &&Value| {
        let own = set.pointer("/metadata/labels");
        labels.iter().all(|(key, value)| own.and_then(|own| own.get(key)) == Some(value))
    };
    objects.other_sets().filter(is_selected).map(kubernetes::name).collect()
}

pub(super) fn selector(labels: &Map<String, Value>) -> String {
    let mut out = String::new();
    if !labels.is_empty() {
        out.push_str("    selector:\n      matchLabels:\n");
    }
    for (key, value) in labels {
        // In quotes, `"1"` and `"true"` stay texts.
        let plain = value.as_str().filter(|value| value.starts_with(|c: char| c.is_ascii_alphabetic()) && !is_keyword(value));
        let _ = writeln!(out, "        {key}: {}", plain.map_or_else(|| value.to_string(), str::to_owned));
    }
    out
}

/// Whether YAML reads this word as something else than a text.
fn is_keyword(word: &str) -> bool {
    ["true", "false", "yes", "no", "on", "off", "null", "y", "n"].contains(&word.to_lowercase().as_str())
}

/// The labels by which a policy selects the StatefulSet.
fn labels(objects: &Objects<'_>) -> Map<String, Value> {
    let of = |path: &str| objects.set.pointer(path).and_then(Value::as_object).cloned().unwrap_or_default();
    let (own, pods) = (of("/metadata/labels"), of("/spec/selector/matchLabels"));
    let both: Map<String, Value> = own.clone().into_iter().filter(|(key, value)| pods.get(key) == Some(value)).collect();
    let needs_more = both.is_empty() || !also_selected(&both, objects).is_empty();
    if needs_more { own.into_iter().filter(|(key, _)| !PASSING.contains(&key.as_str())).collect() } else { both }
}

struct Port<'s> {
    name: Option<&'s str>,
    number: u64,
}

struct Volume<'s> {
    name: &'s str,
    /// Where it is mounted.
    path: &'s str,
}

/// What the scripts of a policy depend on.
struct Server<'s> {
    /// Its container.
    name: &'s str,
    /// The name of its image, without registry and tag.
    image: &'s str,
    /// The other containers.
    others: Vec<&'s str>,
    ports: Vec<Port<'s>>,
    /// Its volumeClaimTemplates, of which the first one is the data.
    volumes: Vec<Volume<'s>>,
    environment: BTreeMap<&'s str, &'s str>,
    /// Where it mounts volumes, of whatever kind.
    mounts: Vec<&'s str>,
    /// Whether there are more variables, from a ConfigMap or a Secret.
    has_more: bool,
    starts_together: bool,
}

impl<'s> Server<'s> {
    /// The server of a StatefulSet: the recognised container, or else the one with a volume, or else the one most like that of `example`.
    fn of(set: &'s Value, recognised: Option<&'s Value>, example: Option<&Server<'_>>) -> Self {
        let containers = list(set, "/spec/template/spec/containers");
        let differs = |container: &&Value| {
            let (name, image) = (text(container, "/name"), image_name(container));
            let is_same = |example: &Server<'_>| name == example.name || image == example.image;
            let is_like = |example: &Server<'_>| image.contains(example.name) || image.contains(example.image);
            (volumes(set, container).is_empty(), !example.is_some_and(is_same), !example.is_some_and(is_like))
        };
        let container = recognised.or_else(|| containers.iter().min_by_key(differs)).unwrap_or(&Value::Null);
        let port = |port: &'s Value| {
            Some(Port { name: port.get("name").and_then(Value::as_str), number: port.get("containerPort")?.as_u64()? })
        };
        let name = text(container, "/name");
        Self {
            name,
            image: image_name(container),
            others: containers.iter().map(|container| text(container, "/name")).filter(|other| *other != name).collect(),
            ports: list(container, "/ports").iter().filter_map(port).collect(),
            volumes: volumes(set, container),
            environment: list(container, "/env")
                .iter()
                .map(|variable| (text(variable, "/name"), text(variable, "/value")))
                .collect(),
            mounts: list(container, "/volumeMounts").iter().map(|mount| text(mount, "/mountPath")).collect(),
            has_more: !list(container, "/envFrom").is_empty(),
            starts_together: text(set, "/spec/podManagementPolicy") == "Parallel",
        }
    }

    /// The port with the same purpose.
    fn port(&self, wanted: &Port<'_>, theirs: &Server<'_>) -> Option<u64> {
        let same = |port: &&Port<'_>| port.number == wanted.number || wanted.name.is_some() && port.name == wanted.name;
        match (self.ports.iter().find(same), self.ports.as_slice()) {
            (Some(port), _) => Some(port.number),
            (None, [only]) if theirs.ports.len() == 1 => Some(only.number),
            _ => None,
        }
    }

    /// Whether the policy names its container.
    fn is_named(&self, policy: &str) -> bool {
        policy.contains(&format!("\n    container: {}\n", self.name))
    }
}

/// The volumeClaimTemplates that a container mounts, in their order, and then its other PVCs.
fn volumes<'s>(set: &'s Value, container: &'s Value) -> Vec<Volume<'s>> {
    let claims = list(set, "/spec/volumeClaimTemplates").iter().map(|claim| text(claim, "/metadata/name"));
    let others = list(set, "/spec/template/spec/volumes").iter().filter(|volume| volume.get("persistentVolumeClaim").is_some());
    let claims = claims.chain(others.map(kubernetes::name_of));
    let mounted = |name| {
        let mount = list(container, "/volumeMounts").iter().find(|mount| text(mount, "/name") == name)?;
        Some(Volume { name, path: text(mount, "/mountPath") })
    };
    claims.filter_map(mounted).collect()
}

/// What a person has to decide about the server.
fn decisions(policy: &str, theirs: &Server<'_>, ours: &Server<'_>) -> Vec<String> {
    let mut all = Vec::new();
    for (n, port) in theirs.ports.iter().enumerate() {
        let number = port.number;
        match ours.port(port, theirs) {
            Some(same) if same == number => {}
            Some(other) => all
                .push(format!("the port is {other} here. Programs that take {number} unless they are told need an option for it")),
            // Programs take the first one unless they are told.
            None if n == 0 || has_word(policy, &number.to_string()) => all.push(format!(
                "the scripts and their programs use the port {number}, which the container does not list: if it is another one, write that"
            )),
            None => {}
        }
    }
    let missing: Vec<&str> = theirs.environment.keys().filter(|name| !ours.environment.contains_key(*name)).copied().collect();
    if !missing.is_empty() {
        let unless = if ours.has_more { ", unless envFrom sets them" } else { "" };
        all.push(format!(
            "the scripts and their programs read variables that the container does not set{unless}: {}",
            missing.join(", ")
        ));
    }
    if let Some((_, class)) = policy.split_once("priorityClassName: ") {
        let class = class.lines().next().unwrap_or_default();
        all.push(format!("the cluster needs a PriorityClass {class}, or `priorityClassName` has to go"));
    }
    let is_for_failover = policy.contains("# failover:") && !policy.contains("\n      position:");
    if theirs.starts_together && !ours.starts_together && !is_for_failover {
        all.push(
            "the scripts need `podManagementPolicy: Parallel`: otherwise a pod is created only once all before it are ready"
                .to_owned(),
        );
    }
    all
}

/// What a person has to decide about the folders that the scripts use.
fn paths(policy: &str, (example, theirs): (&Value, &Server<'_>), (set, ours): (&Value, &Server<'_>)) -> Vec<String> {
    let mut all = Vec::new();
    let Some((from, to)) = theirs.volumes.first().zip(ours.volumes.first()).map(|(from, to)| (from.path, to.path)) else {
        return all;
    };
    let (example, set) = (example.to_string(), set.to_string());
    let folder = |rest: &str| rest.split(|c: char| !is_word(c) && c != '.').next().map(str::to_owned);
    let used: BTreeSet<String> = policy.split(&format!("{from}/")).skip(1).filter_map(folder).collect();
    for folder in used {
        // Others are the database's own choice, such as `dump.rdb`.
        if example.contains(&format!("{from}/{folder}")) && !set.contains(&format!("{to}/{folder}")) {
            all.push(format!("the scripts take {to}/{folder} for the folder of the data: if it is another one, write that"));
        }
    }
    for (name, value) in &ours.environment {
        if *value == to && theirs.environment.get(name).is_some_and(|value| value.starts_with(&format!("{from}/"))) {
            all.push(format!(
                "{name} is where the volume is mounted, and the scripts have to replace it: set it to a folder there"
            ));
        }
    }
    for path in theirs.mounts.iter().filter(|path| **path != from && policy.contains(**path) && !ours.mounts.contains(path)) {
        all.push(format!("the scripts use a volume at {path}, which the container does not mount: see that of the example"));
    }
    all
}

fn has_word(text: &str, word: &str) -> bool {
    text.split(|c| !is_word(c)).any(|part| part == word)
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '-'
}

/// Replaces whole words. What was replaced is not looked at again.
fn replaced(text: &str, words: &[(String, String)]) -> String {
    let (mut out, mut rest, mut before) = (String::with_capacity(text.len()), text, ' ');
    while let Some(c) = rest.chars().next() {
        let found = words.iter().find_map(|(from, to)| {
            let after = rest.strip_prefix(from.as_str())?;
            (!is_word(before) && !after.starts_with(is_word)).then_some((to, after))
        });
        if let Some((to, after)) = found {
            out.push_str(to);
            (rest, before) = (after, 'x');
        } else {
            out.push(c);
            rest = rest.get(c.len_utf8()..).unwrap_or_default();
            before = c;
        }
    }
    out
}
