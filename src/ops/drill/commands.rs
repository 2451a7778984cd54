//! The policy's commands for a drill: as files in the pods of the copy, and as the pod that writes.

use std::collections::BTreeMap;
use std::path::Path;

use guardian_core::admission::shell_container;
use guardian_core::drill::writes::Client;
use guardian_core::kubernetes::{list, metadata, name_of, text};
use guardian_core::names;
use guardian_core::policy::{Drill, Policy, Probe, Program};
use k8s_openapi::api::core::v1::{ConfigMap, ConfigMapVolumeSource, EmptyDirVolumeSource, EnvVar, Volume, VolumeMount};
use serde_json::{Map, Value, json};

/// The name of the ConfigMap with the files, of its volume, of the client's pod and of the NetworkPolicy.
pub(super) const NAME: &str = "guardian-drill";
const FOLDER: &str = "/guardian-drill";
/// The volume and the directory for the shell of `inject.shell`. The drill installs its own, because it also runs without the guardian.
const SHELL: &str = names::DRILL_SHELL;

/// What the client keeps of the database's pod and container, so that it finds the same programs, passwords and certificates.
const OF_POD: [&str; 7] = [
    "securityContext",
    "imagePullSecrets",
    "serviceAccountName",
    "nodeSelector",
    "tolerations",
    "dnsConfig",
    "enableServiceLinks",
];
const OF_CONTAINER: [&str; 7] = ["name", "image", "imagePullPolicy", "env", "envFrom", "securityContext", "volumeMounts"];
/// The volumes that it shares. In place of the others, it gets empty ones.
const SHARED_VOLUMES: [&str; 5] = ["configMap", "secret", "projected", "downwardAPI", "image"];

/// The client of a drill that was killed stops writing after two days.
const CLIENT_SECONDS: u32 = 2 * 24 * 3600;

/// What every command is told.
#[derive(Clone)]
pub(super) struct Variables {
    pub(super) namespace: String,
    pub(super) set: String,
    /// The governing Service.
    pub(super) governing: String,
    /// The Service for writers.
    pub(super) host: String,
    /// The policy's `drill.env`.
    pub(super) own: BTreeMap<String, String>,
    /// The policy's `role.env`.
    pub(super) of_role: BTreeMap<String, String>,
    /// Whether the policy brings a shell.
    pub(super) has_shell: bool,
}

impl Variables {
    fn all(&self) -> impl Iterator<Item = (&str, &str)> {
        let ours = [
            ("GUARDIAN_NAMESPACE", &self.namespace),
            ("GUARDIAN_SET", &self.set),
            ("GUARDIAN_SERVICE", &self.governing),
            ("GUARDIAN_HOST", &self.host),
        ];
        self.own.iter().map(|(name, value)| (name.as_str(), value)).chain(ours).map(|(name, value)| (name, value.as_str()))
    }

    /// The variables of a command in a member's pod, besides those that every command without the runner gets.
    pub(super) fn of_member(&self, name: &str) -> BTreeMap<String, String> {
        let mut all: BTreeMap<String, String> = self.all().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        if name == "role" {
            all.extend(self.of_role.clone());
        }
        all
    }

    /// The directory of the shell that the drill has installed.
    pub(super) fn tools(&self) -> Option<String> {
        self.has_shell.then(|| format!("/{SHELL}"))
    }
}

/// The program that runs the file of a command, such as `drill.list` or `role`. Unlike a script in the policy, it names the copy's hosts.
pub(super) fn program(name: &str, arguments: &[&str]) -> Program {
    let file = format!("{FOLDER}/{}", name.trim_start_matches("drill."));
    Program::Command([file].into_iter().chain(arguments.iter().map(ToString::to_string)).collect())
}

/// The ConfigMap with one executable file for each command.
pub(super) fn files(policy: &Policy, commands: Option<&Drill>) -> Value {
    let mut data = BTreeMap::from([
        ("client", include_str!("client.sh").to_owned()),
        ("signal", include_str!("signal.sh").to_owned()),
        ("disk", include_str!("disk.sh").to_owned()),
    ]);
    let of_drill = commands.into_iter().flat_map(|drill| {
        let Drill { write, session, list, members, fill, .. } = drill;
        [
            ("write", write.as_ref()),
            ("session", session.as_ref()),
            ("list", Some(list)),
            ("members", members.as_ref()),
            ("fill", fill.as_ref()),
        ]
    });
    let all = of_drill.chain([("role", policy.role.as_ref().map(|role| &role.probe))]);
    data.extend(all.filter_map(|(name, probe)| Some((name, as_file(probe?)))));
    if policy.inject.shell.is_some() {
        let first_lines = format!("#!/{SHELL}/sh\nPATH=$PATH:/{SHELL}\n");
        for text in data.values_mut().filter(|text| text.starts_with("#!/bin/sh\n")) {
            *text = text.replacen("#!/bin/sh\n", &first_lines, 1);
        }
    }
    let data = data.into_iter().map(|(name, text)| (name.to_owned(), text)).collect();
    json!(ConfigMap { metadata: metadata(None, NAME), data: Some(data), ..ConfigMap::default() })
}

fn as_file(probe: &Probe) -> String {
    match &probe.program {
        Program::Script { text, .. } => text.clone(),
        Program::Command(arguments) => {
            let quoted: Vec<String> = arguments.iter().map(|argument| format!("'{}'", argument.replace('\'', r"'\''"))).collect();
            format!("#!/bin/sh\nexec {}\n", quoted.join(" "))
        }
    }
}

pub(super) fn volume() -> Value {
    let files = ConfigMapVolumeSource { name: NAME.to_owned(), default_mode: Some(0o555), ..ConfigMapVolumeSource::default() };
    json!(Volume { name: NAME.to_owned(), config_map: Some(files), ..Volume::default() })
}

fn empty_volume(name: &str) -> Value {
    json!(Volume { name: name.to_owned(), empty_dir: Some(EmptyDirVolumeSource::default()), ..Volume::default() })
}

fn mount_of(name: &str, path: &str) -> VolumeMount {
    VolumeMount { name: name.to_owned(), mount_path: path.to_owned(), ..VolumeMount::default() }
}

pub(super) fn mount() -> Value {
    json!(VolumeMount { read_only: Some(true), ..mount_of(NAME, FOLDER) })
}

/// The volume and the mount of the directory in which scripts keep temporary files. A guarded pod gets them from the webhook.
pub(super) fn scratch() -> [Value; 2] {
    [empty_volume(names::VOLUME), json!(mount_of(names::VOLUME, names::MOUNT_PATH))]
}

/// The init container that installs the shell of `image` for a container of this pod, its volume, and the mount for that container.
pub(super) fn shell(image: &str, pod: &Value, container: &Value) -> [Value; 3] {
    let security = |of: &Value| of.get("securityContext").cloned().unwrap_or_default();
    let mount = json!(mount_of(SHELL, &format!("/{SHELL}")));
    let mut init = shell_container(image, &format!("/{SHELL}"), &security(pod), &security(container));
    json_patch::merge(&mut init, &json!({"name": SHELL, "volumeMounts": [mount], "resources": container.get("resources")}));
    [init, empty_volume(SHELL), mount]
}

/// The pod that writes to `set`, which has the volume with the files already. No Service selects it, because it has no labels.
pub(super) fn client(set: &Value, container: &str, commands: &Drill, variables: &Variables, node: Option<&str>) -> Value {
    let template = set.pointer("/spec/template/spec").unwrap_or(&Value::Null);
    let database = list(template, "/containers").iter().find(|other| name_of(other) == container).unwrap_or(&Value::Null);
    let mounted: BTreeMap<&str, Value> = list(database, "/volumeMounts")
        .iter()
        .map(name_of)
        .chain([names::VOLUME])
        .map(|name| {
            let is_shared =
                |volume: &&Value| name_of(volume) == name && SHARED_VOLUMES.iter().any(|key| volume.get(key).is_some());
            (name, list(template, "/volumes").iter().find(is_shared).cloned().unwrap_or_else(|| empty_volume(name)))
        })
        .collect();
    let mut mounts = list(database, "/volumeMounts").to_vec();
    // No init container writes files into the empty volumes here. The kubelet would mount a directory in place of such a file.
    mounts.retain(|mount| !is_file(mount) || mounted.get(name_of(mount)).is_some_and(|volume| volume.get("emptyDir").is_none()));
    let [_, scratch] = scratch();
    if !mounts.contains(&scratch) {
        mounts.push(scratch);
    }
    let mut own = picked(database, &OF_CONTAINER);
    let settings = json!({
        "command": [format!("{FOLDER}/client")],
        "env": ([list(database, "/env"), &client_variables(commands, variables)].concat()),
        "volumeMounts": mounts,
        "resources": {"requests": {"cpu": "50m", "memory": "32Mi"}},
    });
    json_patch::merge(&mut own, &settings);
    let mut spec = picked(template, &OF_POD);
    let settings = json!({
        "initContainers": list(template, "/initContainers").iter().filter(|init| name_of(init) == SHELL).collect::<Vec<_>>(),
        "containers": [own],
        "volumes": mounted.into_values().collect::<Vec<_>>(),
        "nodeName": node,
        "restartPolicy": "Never",
        "automountServiceAccountToken": false,
        "activeDeadlineSeconds": CLIENT_SECONDS,
        "terminationGracePeriodSeconds": 1,
    });
    json_patch::merge(&mut spec, &settings);
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": NAME}, "spec": spec})
}

/// Whether a mount is of a single file, as far as its name shows.
fn is_file(mount: &Value) -> bool {
    mount.get("subPath").is_some() && Path::new(text(mount, "/mountPath")).extension().is_some_and(|extension| extension != "d")
}

fn client_variables(commands: &Drill, variables: &Variables) -> Vec<Value> {
    // Kubernetes would expand `$(NAME)` in a value.
    let variable = |name: &str, value: &str| {
        json!(EnvVar { name: name.to_owned(), value: Some(value.replace('$', "$$")), value_from: None })
    };
    let mut all: Vec<Value> = variables.all().map(|(name, value)| variable(name, value)).collect();
    for (client, probe) in Client::all_of(commands) {
        let name = client.name().to_uppercase();
        all.push(variable(&format!("{name}_FIRST"), &client.first().to_string()));
        all.push(variable(&format!("{name}_TIMEOUT"), &probe.timeout.as_secs().max(1).to_string()));
    }
    all
}

fn picked(object: &Value, keys: &[&str]) -> Value {
    keys.iter().filter_map(|key| Some(((*key).to_owned(), object.get(key)?.clone()))).collect::<Map<_, _>>().into()
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use super::super::original::example;
    use super::*;

    #[test]
    fn the_arguments_of_a_command_stay_text() {
        let arguments = ["printf", "%s|", "it's", "$HOME `id`", "", "a\nb"].map(str::to_owned).to_vec();
        let file = as_file(&Probe { program: Program::Command(arguments), container: None, timeout: Duration::ZERO });
        let output = Command::new("sh").args(["-c", &file]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), "it's|$HOME `id`||a\nb|");
    }

    #[test]
    fn the_client_has_the_secrets_of_the_database_but_not_its_data_or_its_labels() {
        let mounts = json!([
            {"name": "data", "mountPath": "/data", "subPath": "db"},
            {"name": "data", "mountPath": "/etc/db.conf", "subPath": "db.conf"},
            {"name": "tls", "mountPath": "/ca.crt", "subPath": "ca.crt"},
        ]);
        let database =
            json!({"name": "db", "image": "db", "env": [{"name": "PASSWORD"}], "volumeMounts": mounts, "livenessProbe": {}});
        let tls = json!({"name": "tls", "secret": {"secretName": "tls"}});
        let volumes = json!([tls, {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
        let set = json!({"spec": {"template": {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [database], "volumes": volumes}}}});
        let name = || "db".to_owned();
        let own = BTreeMap::from([("A".to_owned(), "$(PASSWORD)".to_owned())]);
        let variables = Variables {
            namespace: name(),
            set: name(),
            governing: name(),
            host: name(),
            own,
            of_role: [].into(),
            has_shell: false,
        };
        let pod = client(&set, "db", &example("", "").commands.unwrap(), &variables, None);
        let empty = |name| json!({"name": name, "emptyDir": {}});
        assert_eq!(pod["spec"]["volumes"], json!([empty("data"), empty("guardian"), tls]));
        assert_eq!(pod["metadata"], json!({"name": NAME}));
        let container = &pod["spec"]["containers"][0];
        assert_eq!(list(container, "/env")[..2], [json!({"name": "PASSWORD"}), json!({"name": "A", "value": "$$(PASSWORD)"})]);
        assert!(container.get("livenessProbe").is_none());
        let paths: Vec<&str> = list(container, "/volumeMounts").iter().map(|mount| text(mount, "/mountPath")).collect();
        assert_eq!(paths, ["/data", "/ca.crt", names::MOUNT_PATH]);
    }
}
