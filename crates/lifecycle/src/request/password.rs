//! Decides whether a pod has the passwords that its StatefulSet and its Secrets give it now.
//!
//! The task `store-password` gives the database the passwords of the pod. A pod that started before its Secret changed would store the old ones.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use std::path::Path;

use guardian_objects::{Container, EnvSource, EnvVar, KeyReference, KeyToPath, Mount, PodSpec, Projection, StatefulSet, Volume};

/// The values of Secrets, by their names and then by their keys.
pub type Secrets = BTreeMap<String, BTreeMap<String, Vec<u8>>>;

/// Where a container has a password.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// The variable with this name.
    Variable(String),
    /// The file with this path.
    File(String),
}

/// A password as a container would get it if it started now. It has no `Debug`, so that no log can show it.
pub struct Expected {
    /// Where the container has it.
    pub place: Place,
    /// The Secret and its key, or the pod template.
    origin: String,
    value: Vec<u8>,
}

/// A container in a StatefulSet's pod template.
#[derive(Clone, Copy, Debug)]
pub struct Template<'t> {
    pod: &'t PodSpec,
    container: &'t Container,
}

impl<'t> Template<'t> {
    /// The container with this name, or the first one.
    #[must_use]
    pub fn of(set: &'t StatefulSet, container: Option<&str>) -> Option<Self> {
        let pod = set.pod_spec();
        let container = pod.containers().iter().find(|found| container.is_none_or(|name| found.name() == name))?;
        Some(Self { pod, container })
    }

    /// The name of the container.
    #[must_use]
    pub fn container(self) -> &'t str {
        self.container.name()
    }

    /// The names of the Secrets that may have its passwords. `variables` is the environment of the running container.
    #[must_use]
    pub fn secrets(self, variables: &BTreeMap<String, String>) -> BTreeSet<&'t str> {
        let whole = self.container.env_from().iter().map(EnvSource::secret_name);
        let single = self.own_variables().filter_map(EnvVar::secret_key).map(KeyReference::name);
        let mounted = files(variables).flat_map(|path| self.keys_of_file(path)).map(|(secret, _)| secret);
        whole.chain(single).chain(mounted).filter(|name| !name.is_empty()).collect()
    }

    /// The passwords that the container would get now.
    #[must_use]
    pub fn expected(self, variables: &BTreeMap<String, String>, secrets: &Secrets) -> Vec<Expected> {
        let stored =
            |secret: &str, key: &str| Some((format!("key {key} of Secret {secret}"), secrets.get(secret)?.get(key)?.clone()));
        // As in Kubernetes, a later source of a variable replaces an earlier one.
        let mut all = BTreeMap::new();
        for source in self.container.env_from() {
            let secret = source.secret_name();
            for key in secrets.get(secret).into_iter().flat_map(BTreeMap::keys) {
                let name = format!("{}{key}", source.prefix());
                if is_about_password(&name) {
                    all.insert(Place::Variable(name), stored(secret, key));
                }
            }
        }
        for variable in self.own_variables() {
            // Kubernetes expands `$(NAME)`, so such a value cannot be compared. The variable that it names can.
            let written = variable.value().filter(|value| !value.contains('$'));
            let written = written.map(|value| ("the pod template".to_owned(), value.as_bytes().to_vec()));
            let found = variable.secret_key().map_or(written, |secret| stored(secret.name(), secret.key()));
            all.insert(Place::Variable(variable.name().to_owned()), found);
        }
        for path in files(variables) {
            let found = self.keys_of_file(path).into_iter().find_map(|(secret, key)| stored(secret, &key));
            all.insert(Place::File(path.to_owned()), found);
        }
        all.into_iter().filter_map(|(place, found)| found.map(|(origin, value)| Expected { place, origin, value })).collect()
    }

    fn own_variables(self) -> impl Iterator<Item = &'t EnvVar> {
        self.container.env().iter().filter(|variable| is_about_password(variable.name()))
    }

    /// The Secrets and keys from which a file may come. A projected volume can have several.
    fn keys_of_file(self, path: &str) -> Vec<(&'t str, String)> {
        let inside = |mount: &'t Mount| Some((mount, Path::new(path).strip_prefix(mount.path()).ok()?));
        let mounts = self.container.mounts().iter().filter_map(inside);
        let Some((mount, rest)) = mounts.min_by_key(|(_, rest)| rest.components().count()) else { return Vec::new() };
        let file = Path::new(mount.sub_path()).join(rest);
        let volumes = self.pod.volumes().iter().filter(|volume| volume.name() == mount.volume());
        volumes.flat_map(secrets_in).filter_map(|(secret, items)| Some((secret, key_of(&file, items)?))).collect()
    }
}

/// The name of each Secret in a volume, with the keys that are chosen from it.
fn secrets_in(volume: &Volume) -> impl Iterator<Item = (&str, &[KeyToPath])> {
    let projected = volume.projections().iter().filter_map(Projection::secret).map(|secret| (secret.name(), secret.items()));
    let plain = volume.secret().map(|secret| (secret.name(), secret.items()));
    projected.chain(plain)
}

/// The key behind a file of a volume. Without `items`, each key becomes a file of the same name.
fn key_of(file: &Path, items: &[KeyToPath]) -> Option<String> {
    let key = match items {
        [] => file.to_str()?.trim_end_matches('/'),
        items => items.iter().find(|item| Path::new(item.path()) == file)?.key(),
    };
    Some(key.to_owned())
}

impl Expected {
    /// Why the task must not run, if the pod has another value. `None` means that it lacks the variable or the file.
    #[must_use]
    pub fn objection_to(&self, pod: &str, found: Option<&str>) -> Option<String> {
        let (place, origin) = (&self.place, &self.origin);
        (found != Some(&String::from_utf8_lossy(&self.value))).then(|| {
            format!(
                "{place} in pod {pod} differs from {origin}, so the database would get an outdated password. Nothing was changed. Restart \
                 the pod, and repeat this command if `guardian status` then still reports a rejected password"
            )
        })
    }
}

impl Display for Place {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "the variable {name}"),
            Self::File(path) => write!(f, "the file {path}"),
        }
    }
}

/// Reads `/proc/self/environ`.
#[must_use]
pub fn variables(environ: &str) -> BTreeMap<String, String> {
    let all = environ.split('\0').filter_map(|entry| entry.split_once('='));
    all.filter(|(name, _)| is_about_password(name)).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn is_about_password(variable: &str) -> bool {
    ["PASS", "PWD_", "_PWD", "CLI_AUTH"].iter().any(|word| variable.to_ascii_uppercase().contains(word))
}

/// The paths in variables such as `POSTGRES_PASSWORD_FILE`.
fn files(variables: &BTreeMap<String, String>) -> impl Iterator<Item = &str> {
    variables.iter().filter(|(name, path)| name.ends_with("FILE") && path.starts_with('/')).map(|(_, path)| path.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The objections to a pod with these variables, in which every file has the text `old`.
    fn objections(container: &str, environ: &str) -> Vec<String> {
        let volumes = json!([
            {"name": "whole", "secret": {"secretName": "db"}},
            {"name": "mixed", "projected": {"sources": [{"secret": {"name": "db", "items": [{"key": "same", "path": "a/b"}]}}]}},
        ]);
        let container: Container = serde_saphyr::from_str(container).unwrap();
        let set =
            StatefulSet::from_json(json!({"spec": {"template": {"spec": {"containers": [container], "volumes": volumes}}}}));
        let (template, variables) = (Template::of(&set, None).unwrap(), variables(&environ.replace(' ', "\0")));
        let keys = [("changed", "new"), ("same", "old"), ("PASSWORD", "new"), ("USER", "new")];
        let keys = BTreeMap::from(keys.map(|(key, value)| (key.to_owned(), value.as_bytes().to_vec())));
        let secrets = template.secrets(&variables).into_iter().map(|name| (name.to_owned(), keys.clone())).collect();
        let objection = |expected: &Expected| match &expected.place {
            Place::Variable(name) => expected.objection_to("db-0", variables.get(name).map(String::as_str)),
            Place::File(_) => expected.objection_to("db-0", Some("old")),
        };
        template.expected(&variables, &secrets).iter().filter_map(objection).collect()
    }

    #[test]
    fn a_password_that_differs_from_its_source_is_found_wherever_the_pod_has_it() {
        let key = |key: &str| format!("env: [{{name: DB_PASSWORD, valueFrom: {{secretKeyRef: {{name: db, key: {key}}}}}}}]");
        let whole = "envFrom: [{prefix: DB_, secretRef: {name: db}}]";
        let mount = |rest: &str| format!("volumeMounts: [{{{rest}}}]");
        for (container, environ, expected) in [
            (
                key("changed"),
                "DB_PASSWORD=old",
                Some("the variable DB_PASSWORD in pod db-0 differs from key changed of Secret db"),
            ),
            (key("same"), "DB_PASSWORD=old", None),
            (key("same"), "", Some("the variable DB_PASSWORD")),
            (whole.to_owned(), "DB_PASSWORD=old", Some("key PASSWORD of")),
            (whole.to_owned(), "DB_PASSWORD=new DB_USER=old", None),
            (format!("{whole}\n{}", key("same")), "DB_PASSWORD=old", None),
            ("env: [{name: PGPASSWORD, value: new}]".to_owned(), "PGPASSWORD=old", Some("the pod template")),
            ("env: [{name: PGPASSWORD, value: $(OTHER)}]".to_owned(), "PGPASSWORD=old", None),
            (mount("name: whole, mountPath: /s"), "PASSWORD_FILE=/s/changed", Some("the file /s/changed")),
            (mount("name: whole, mountPath: /s"), "PASSWORD_FILE=/s/same", None),
            (mount("name: whole, mountPath: /p, subPath: changed"), "PASSWORD_FILE=/p", Some("key changed of")),
            (mount("name: mixed, mountPath: /s"), "PASSWORD_FILE=/s/a/b", None),
        ] {
            let said = objections(&container, environ);
            assert_eq!(said.len(), usize::from(expected.is_some()), "{container}: {said:?}");
            assert!(said.iter().zip(expected).all(|(said, part)| said.contains(part) && !said.contains("new")), "{said:?}");
        }
    }
}
