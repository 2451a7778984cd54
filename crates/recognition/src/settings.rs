//! What the pods of a workload are configured with: commands, variables and the files of their ConfigMaps.

use std::collections::{BTreeMap, BTreeSet};

use guardian_objects::{
    ConfigMap, ConfigMapFiles, Container, EnvVar, Handler, Object, PodSpec, Projection, Secret, Texts, Typed, named, names,
};

use super::container::{command_line, joined};
use super::database::Database;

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
    pub fn of(workload: &Object, server: &Container, others: &[&Object]) -> Self {
        Self::of_pod(workload.as_workload().pod_spec(), server, others)
    }

    pub(super) fn of_pod(pod: &PodSpec, server: &Container, others: &[&Object]) -> Self {
        let mut settings = Self::default();
        for container in pod.all_containers().filter(|container| !names::INIT_CONTAINERS.contains(&container.name())) {
            let (variables, is_complete) = variables(container, others);
            settings.add(container.image().rsplit('/').next().unwrap_or_default());
            settings.add(&command_line(container));
            settings.add(&joined(&container.post_start().map(Handler::command).unwrap_or_default()));
            variables.iter().for_each(|(name, value)| settings.add(&format!("{name}={value}")));
            if container.name() == server.name() {
                settings.variables = variables;
                settings.has_unseen_variables = !is_complete;
            }
        }
        for map in mounted_maps(pod) {
            if let Some(found) = find::<ConfigMap>(others, map) {
                found.data().values().for_each(|file| settings.add(file));
            } else {
                settings.unseen.insert(map.to_owned());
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

    /// The names of the options that begin with `--`.
    pub(super) fn long_options(&self) -> impl Iterator<Item = &str> {
        let words = self.text.split(|c: char| c.is_whitespace() || "=\"'".contains(c));
        words.filter_map(|word| word.strip_prefix("--"))
    }

    /// The words that could be host names. Some are empty.
    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        self.lines().flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && !"-._".contains(c)))
    }

    /// The first of these phrases that [occurs](Self::says).
    pub(super) fn first_of<'p>(&self, phrases: &'p [impl AsRef<str>]) -> Option<&'p str> {
        phrases.iter().map(AsRef::as_ref).find(|phrase| self.says(phrase))
    }

    pub(super) fn says_any(&self, phrases: &[impl AsRef<str>]) -> bool {
        self.first_of(phrases).is_some()
    }

    /// What follows each occurrence of these words on its line, in the form of [`plain`].
    pub fn after(&self, words: &str) -> Vec<&str> {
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
fn variables(container: &Container, others: &[&Object]) -> (Texts, bool) {
    let mut all = Texts::new();
    let mut is_complete = true;
    for source in container.env_from() {
        let map = find::<ConfigMap>(others, source.config_map_name());
        let secret = find::<Secret>(others, source.secret_name());
        is_complete &= map.is_some() || secret.is_some();
        let mut found = map.map(ConfigMap::data).unwrap_or_default();
        if let Some(secret) = secret {
            let keys = secret.data().into_keys().chain(secret.string_data().into_keys());
            found.extend(keys.map(|key| (key, String::new())));
        }
        all.extend(found.into_iter().map(|(key, value)| (format!("{}{key}", source.prefix()), value)));
    }
    for variable in container.env() {
        all.insert(variable.name().to_owned(), value_of(variable, others).unwrap_or_default().to_owned());
    }
    (all, is_complete)
}

/// The value of a variable, if it is literal or comes from one of these ConfigMaps.
fn value_of<'a>(variable: &'a EnvVar, others: &[&'a Object]) -> Option<&'a str> {
    if let Some(literal) = variable.value_as_written() {
        return literal.as_str();
    }
    let reference = variable.config_map_key()?;
    find::<ConfigMap>(others, reference.name())?.value(reference.key())
}

/// The names of the ConfigMaps in the volumes of a pod.
fn mounted_maps(pod: &PodSpec) -> BTreeSet<&str> {
    let maps = pod.volumes().iter().flat_map(|volume| {
        let projected = volume.projections().iter().filter_map(Projection::config_map);
        projected.chain(volume.config_map())
    });
    // Kubernetes keeps its certificate in that one, and OpenShift in the other.
    let is_configuration = |name: &&str| !["", "kube-root-ca.crt", "openshift-service-ca.crt"].contains(name);
    maps.map(ConfigMapFiles::name).filter(is_configuration).collect()
}

/// The object to which a reference with this name leads. A reference without a name leads to none.
pub(super) fn find<'o, K: Typed>(objects: &[&'o Object], name: &str) -> Option<&'o K> {
    if name.is_empty() {
        return None;
    }
    named(objects.iter().filter_map(|object| object.as_kind()), name)
}
