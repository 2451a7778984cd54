//! What the pods of a workload are configured with: commands, variables and the files of their ConfigMaps.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::container::{command_line, joined};
use super::database::Database;
use crate::kubernetes::{list, name, name_of, text, texts};
use crate::names;

/// The configuration of a pod, without comments and without what the guardian has written into it.
#[derive(Debug, Default)]
pub struct Settings {
    /// Images, command lines, variables as `NAME=VALUE`, and the contents of files.
    text: String,
    /// That text after [`plain`] has normalised it.
    plain: String,
    /// The variables of the server's container. The value is empty if it comes from a Secret or a field.
    variables: BTreeMap<String, String>,
    /// The ConfigMaps that the pods use, and that were not given. Anything can be in them.
    pub unseen: BTreeSet<String>,
    /// Whether the server gets variables from a ConfigMap or a Secret that was not given.
    pub has_unseen_variables: bool,
}

impl Settings {
    /// The settings of a workload whose server runs in `server`.
    #[must_use]
    pub fn of(workload: &Value, server: &Value, others: &[&Value]) -> Self {
        let pod = workload.pointer("/spec/template/spec").unwrap_or(&Value::Null);
        let mut settings = Self::default();
        let containers = list(pod, "/initContainers").iter().chain(list(pod, "/containers"));
        for container in containers.filter(|container| !names::INIT_CONTAINERS.contains(&name_of(container))) {
            let (variables, is_complete) = variables(container, others);
            settings.add(text(container, "/image").rsplit('/').next().unwrap_or_default());
            settings.add(&command_line(container));
            settings.add(&joined(list(container, "/lifecycle/postStart/exec/command").iter()));
            variables.iter().for_each(|(name, value)| settings.add(&format!("{name}={value}")));
            if name_of(container) == name_of(server) {
                (settings.variables, settings.has_unseen_variables) = (variables, !is_complete);
            }
        }
        for map in mounted_maps(pod) {
            match find(others, "ConfigMap", map) {
                Some(found) => texts(found, "/data").values().for_each(|file| settings.add(file)),
                None => drop(settings.unseen.insert(map.to_owned())),
            }
        }
        settings.plain = plain(&settings.text);
        settings
    }

    fn add(&mut self, text: &str) {
        // A command that is renamed is switched off, and not used.
        let counts = |line: &&str| !line.is_empty() && !line.starts_with('#') && !line.starts_with("rename-command");
        for line in text.lines().map(str::trim).filter(counts) {
            let line = line.split(" # ").next().unwrap_or_default();
            self.text.extend(line.strip_suffix('\\').map_or([line, "\n"], |continued| [continued, " "]));
        }
    }

    /// Whether nothing of the configuration is missing.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.unseen.is_empty() && !self.has_unseen_variables
    }

    /// Whether exactly this text occurs.
    #[must_use]
    pub fn contains(&self, text: &str) -> bool {
        self.text.contains(text)
    }

    /// Whether these words occur, however they are written: `cluster-enabled yes` finds `CLUSTER_ENABLED="yes"`, too.
    #[must_use]
    pub fn says(&self, words: &str) -> bool {
        self.plain.contains(&plain(words))
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = &str> {
        self.text.lines()
    }

    /// The first of these phrases that [occurs](Self::says).
    pub(super) fn first_of<'p>(&self, phrases: &'p [impl AsRef<str>]) -> Option<&'p str> {
        phrases.iter().map(AsRef::as_ref).find(|phrase| self.says(phrase))
    }

    pub(super) fn says_any(&self, phrases: &[impl AsRef<str>]) -> bool {
        self.first_of(phrases).is_some()
    }

    /// What follows each occurrence of these words on its line, in the form of [`plain`].
    pub(crate) fn after(&self, words: &str) -> Vec<&str> {
        self.plain.split(&plain(words)).skip(1).map(|rest| rest.lines().next().unwrap_or_default()).collect()
    }

    /// The variables of the server's container.
    #[must_use]
    pub fn variables(&self) -> &BTreeMap<String, String> {
        &self.variables
    }

    /// The folder of the data, if the settings name exactly one, and write its path out.
    #[must_use]
    pub fn data_folder(&self, database: Database) -> Option<&str> {
        let keys = &database.server().description.data_folder_keys;
        let words = || self.text.split(|c: char| c.is_whitespace() || "=:\"'".contains(c)).filter(|word| !word.is_empty());
        let named = words().zip(words().skip(1)).filter(|(key, _)| keys.iter().any(|known| known == key.trim_start_matches('-')));
        let folders: BTreeSet<&str> = named.map(|(_, folder)| folder.trim_end_matches('/')).collect();
        let is_path =
            |path: &&str| path.starts_with('/') && path.chars().all(|c| c.is_ascii_alphanumeric() || "/-_.".contains(c));
        folders.first().copied().filter(|_| folders.len() == 1).filter(is_path)
    }
}

/// A text in small letters and without quotes, in which `-` is `_`, and one space stands for spaces and `=`.
fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '"' | '\'' | '\\' => {}
            ' ' | '\t' | '=' if plain.ends_with(' ') => {}
            ' ' | '\t' | '=' => plain.push(' '),
            '-' => plain.push('_'),
            _ => plain.push(c.to_ascii_lowercase()),
        }
    }
    plain
}

/// The variables of a container, and whether all sources of its `envFrom` were given. Of a Secret, only the keys are read.
fn variables(container: &Value, others: &[&Value]) -> (BTreeMap<String, String>, bool) {
    let (mut all, mut is_complete) = (BTreeMap::new(), true);
    for source in list(container, "/envFrom") {
        let map = find(others, "ConfigMap", text(source, "/configMapRef/name"));
        let secret = find(others, "Secret", text(source, "/secretRef/name"));
        is_complete &= map.or(secret).is_some();
        let keys = secret.into_iter().flat_map(|secret| ["/data", "/stringData"].map(|at| texts(secret, at).into_keys()));
        let found = map.into_iter().flat_map(|map| texts(map, "/data")).chain(keys.flatten().map(|key| (key, String::new())));
        all.extend(found.map(|(key, value)| (format!("{}{key}", text(source, "/prefix")), value)));
    }
    for variable in list(container, "/env") {
        let reference = variable.pointer("/valueFrom/configMapKeyRef");
        let in_map = reference.and_then(|it| find(others, "ConfigMap", name_of(it))?.get("data")?.get(text(it, "/key")));
        let value = variable.get("value").or(in_map).and_then(Value::as_str).unwrap_or_default();
        all.insert(name_of(variable).to_owned(), value.to_owned());
    }
    (all, is_complete)
}

/// The names of the ConfigMaps in the volumes of a pod.
fn mounted_maps(pod: &Value) -> BTreeSet<&str> {
    let sources = list(pod, "/volumes").iter().flat_map(|volume| list(volume, "/projected/sources").iter().chain([volume]));
    // Kubernetes keeps its certificate in that one, and OpenShift in the other.
    let is_configuration = |name: &&str| !["", "kube-root-ca.crt", "openshift-service-ca.crt"].contains(name);
    sources.map(|source| text(source, "/configMap/name")).filter(is_configuration).collect()
}

pub(super) fn find<'o>(objects: &[&'o Value], kind: &str, wanted: &str) -> Option<&'o Value> {
    objects.iter().copied().find(|object| !wanted.is_empty() && text(object, "/kind") == kind && name(object) == wanted)
}
