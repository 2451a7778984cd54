//! The policy's commands for a drill: as files in the pods of the copy, and as the pod that writes.

use std::collections::BTreeMap;
use std::path::Path;

use guardian_advice::drill::writes::Client;
use guardian_objects::pod_template::with_only;
use guardian_objects::{Container, EnvVar, Mount, Object, Pod, PodSpec, StatefulSet, Volume, metadata, names};
use guardian_policy::{Drill, Policy, Probe, Program};
use guardian_recognition::image_programs::shell_container;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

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
pub(super) fn files(policy: &Policy, commands: Option<&Drill>) -> Object {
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
    Object::from_json(json!(ConfigMap { metadata: metadata(None, NAME), data: Some(data), ..ConfigMap::default() }))
}

fn as_file(probe: &Probe) -> String {
    match &probe.program {
        Program::Script { text, .. } => text.to_string(),
        Program::Command(arguments) => {
            let quoted: Vec<String> = arguments.iter().map(|argument| format!("'{}'", argument.replace('\'', r"'\''"))).collect();
            format!("#!/bin/sh\nexec {}\n", quoted.join(" "))
        }
    }
}

pub(super) fn volume() -> Volume {
    Volume::from_json(json!({"name": NAME, "configMap": {"name": NAME, "defaultMode": 0o555}}))
}

fn empty_volume(name: &str) -> Volume {
    Volume::from_json(json!({"name": name, "emptyDir": {}}))
}

fn mount_of(name: &str, path: &str) -> Mount {
    Mount::from_json(json!({"name": name, "mountPath": path}))
}

pub(super) fn mount() -> Mount {
    let mut mount = mount_of(NAME, FOLDER);
    mount.is_read_only_mut().set(true);
    mount
}

/// The volume and the mount of the directory in which scripts keep temporary files. A guarded pod gets them from the webhook.
pub(super) fn scratch() -> (Volume, Mount) {
    (empty_volume(names::VOLUME), mount_of(names::VOLUME, names::MOUNT_PATH))
}

/// The init container that installs the shell of `image` for a container of this pod, its volume, and the mount for that container.
pub(super) fn shell(image: &str, pod: &PodSpec, container: &Container) -> (Container, Volume, Mount) {
    let mount = mount_of(SHELL, &format!("/{SHELL}"));
    let mut init = shell_container(image, mount.path(), pod.security_context(), container.security_context());
    init.merge(&json!({"name": SHELL, "volumeMounts": [mount], "resources": container.resources()}));
    (init, empty_volume(SHELL), mount)
}

/// The pod that writes to `set`, which has the volume with the files already. No Service selects it, because it has no labels.
pub(super) fn client(set: &StatefulSet, container: &str, commands: &Drill, variables: &Variables, node: Option<&str>) -> Pod {
    let template = set.pod_spec();
    let database = template.container(container);
    let volume_names = database.mounts().iter().map(Mount::volume).chain([names::VOLUME]);
    let mounted: BTreeMap<&str, Volume> = volume_names.map(|name| (name, client_volume(template, name))).collect();
    let mut mounts = database.mounts().to_vec();
    // No init container writes files into the empty volumes here. The kubelet would mount a directory in place of such a file.
    mounts.retain(|mount| !is_file(mount) || mounted.get(mount.volume()).is_some_and(|volume| volume.empty_dir().is_none()));
    let (_, scratch) = scratch();
    if !mounts.contains(&scratch) {
        mounts.push(scratch);
    }
    let mut own = with_only(database, &OF_CONTAINER);
    let settings = json!({
        "command": [format!("{FOLDER}/client")],
        "env": ([database.env(), &client_variables(commands, variables)].concat()),
        "volumeMounts": mounts,
        "resources": {"requests": {"cpu": "50m", "memory": "32Mi"}},
    });
    own.merge(&settings);
    let mut spec = with_only(template, &OF_POD);
    let settings = json!({
        "initContainers": template.init_containers().iter().filter(|init| init.name() == SHELL).collect::<Vec<_>>(),
        "containers": [own],
        "volumes": mounted.into_values().collect::<Vec<_>>(),
        "nodeName": node,
        "restartPolicy": "Never",
        "automountServiceAccountToken": false,
        "activeDeadlineSeconds": CLIENT_SECONDS,
        "terminationGracePeriodSeconds": 1,
    });
    spec.merge(&settings);
    Pod::from_json(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": NAME}, "spec": spec}))
}

/// The database's volume with this name if the client may share it, and otherwise an empty one.
fn client_volume(template: &PodSpec, name: &str) -> Volume {
    let is_shared = |volume: &&Volume| volume.name() == name && volume.kinds().any(|kind| SHARED_VOLUMES.contains(&kind));
    template.volumes().iter().find(is_shared).cloned().unwrap_or_else(|| empty_volume(name))
}

/// Whether a mount is of a single file, as far as its name shows.
fn is_file(mount: &Mount) -> bool {
    mount.sub_path_as_written().is_some() && Path::new(mount.path()).extension().is_some_and(|extension| extension != "d")
}

fn client_variables(commands: &Drill, variables: &Variables) -> Vec<EnvVar> {
    // Kubernetes would expand `$(NAME)` in a value.
    let variable = |name: &str, value: &str| EnvVar::new(name, &value.replace('$', "$$"));
    let mut all: Vec<EnvVar> = variables.all().map(|(name, value)| variable(name, value)).collect();
    for (client, probe) in Client::all_of(commands) {
        let name = client.name().to_uppercase();
        all.push(variable(&format!("{name}_FIRST"), &client.first().to_string()));
        all.push(variable(&format!("{name}_TIMEOUT"), &probe.timeout.as_secs().max(1).to_string()));
    }
    all
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use guardian_test_json::{list, text};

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
        let pod = client(&StatefulSet::from_json(set), "db", &example("", "").commands.unwrap(), &variables, None).into_json();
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
