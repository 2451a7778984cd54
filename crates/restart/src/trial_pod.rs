//! The pods with which a command proves, before a database stops, that a node can pull its images and the guardian's, and execute the runner.

mod images;

use guardian_objects::pod_template::with_only;
use guardian_objects::{Container, ContainerStatus, Object, Pod, PodSpec, StatefulSet, names};
pub use images::ImageTrial;
use serde_json::{Value, json};

/// The label of such a pod, with the name of the StatefulSet. The pod has no other one, so no Service selects it.
pub const LABEL: &str = "stateful-guardian.io/trial-of";
/// Kubernetes ends the pod after this time, even if the command is gone.
pub const DEADLINE_SECONDS: u64 = 180;

/// The command which shows that the runner can be executed.
pub const EXECUTION: [&str; 2] = [names::RUNNER, "version"];

/// The container that executes the runner from the emptyDir.
const RUNNER: &str = "guardian-runner";
/// The fields that decide whether an image can be pulled and run on a node.
const KEPT: [&str; 6] =
    ["serviceAccountName", "imagePullSecrets", "tolerations", "securityContext", "runtimeClassName", "hostUsers"];
/// A single `ErrImagePull` may pass.
const NOT_PULLED: [&str; 3] = ["ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"];

/// The resources of the containers of a trial's pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    /// They take next to nothing of a ResourceQuota.
    Small,
    /// They are what the defaults of a LimitRange make of no resources.
    Unstated,
    /// They are those in the template, which a LimitRange has accepted before.
    Original,
}

impl Size {
    /// The sizes in the order in which they are tried.
    pub const ALL: [Self; 3] = [Self::Small, Self::Unstated, Self::Original];

    fn of(self, container: &Container) -> Container {
        let mut sized = container.clone();
        let small = json!({"requests": {"cpu": "1m", "memory": "16Mi"}, "limits": {"cpu": "100m", "memory": "32Mi"}});
        match self {
            Self::Small => sized.resources_mut().set(small),
            Self::Unstated => sized.merge(&json!({"resources": null})),
            Self::Original => {}
        }
        sized
    }
}

/// The pod for one node. `guarded` is the StatefulSet as the webhook would store it.
#[must_use]
pub fn manifest(guarded: &StatefulSet, node: &str, size: Size) -> Option<Object> {
    let template = guarded.pod_spec();
    let adapted = |container: &Container| {
        let mut adapted = size.of(container);
        // The runtime reports a program for another architecture only in the log.
        adapted.merge(&json!({"terminationMessagePolicy": "FallbackToLogsOnError"}));
        // The runner installs itself only in a pod that has an ordinal.
        for variable in adapted.env_mut().items().filter(|variable| variable.field_path() == "metadata.name") {
            variable.merge(&json!({"value": names::pod(guarded.name(), 0), "valueFrom": null}));
        }
        adapted
    };
    let copying = template.init_containers().iter().filter(|init| [names::INIT_SHELL, names::INIT].contains(&init.name()));
    let init_containers: Vec<Container> = copying.map(adapted).collect();
    let mut runner = init_containers.iter().find(|init| init.name() == names::INIT)?.clone();
    runner.merge(&json!({"name": RUNNER, "command": EXECUTION, "env": null}));
    let volumes = [template.volume(names::VOLUME)?];
    Some(pod(guarded, &json!({"nodeName": node, "initContainers": init_containers, "containers": [runner], "volumes": volumes})))
}

/// A pod that takes as much of a quota as the small [`manifest`], for a dry run before the StatefulSet has a policy.
#[must_use]
pub fn stand_in(set: &StatefulSet) -> Option<Object> {
    let container: Container = with_only(set.pod_spec().containers().first()?, &["name", "image", "securityContext"]);
    Some(pod(set, &json!({"containers": [Size::Small.of(&container)]})))
}

/// A pod with the credentials of a database, and with these further fields.
fn pod(set: &StatefulSet, fields: &Value) -> Object {
    let mut spec: PodSpec = with_only(set.pod_spec(), &KEPT);
    spec.merge(&json!({
        "restartPolicy": "Never",
        "activeDeadlineSeconds": DEADLINE_SECONDS,
        "terminationGracePeriodSeconds": 1,
        "automountServiceAccountToken": false,
    }));
    spec.merge(fields);
    Object::from_json(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata(set), "spec": spec}))
}

/// The name of the pod. It has no ordinal, so the StatefulSet takes it for none of its own.
#[must_use]
pub fn name(set: &StatefulSet) -> String {
    format!("{}-trial", set.name())
}

fn metadata(set: &StatefulSet) -> Value {
    json!({
        "name": name(set),
        "namespace": set.namespace(),
        "labels": {LABEL: set.name()},
        "annotations": {"sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled"},
    })
}

/// What the pod has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The runner has run.
    Works,
    /// A guarded pod would not work there. The text has the remedy.
    Fails(String),
    /// The pod has ended for another reason, such as a full node.
    Unknown(String),
}

/// `None` while the pod has not ended.
#[must_use]
pub fn outcome(pod: &Pod) -> Option<Outcome> {
    if pod.status_of(RUNNER).and_then(ContainerStatus::exit_code) == Some(0) {
        return Some(Outcome::Works);
    }
    let endings = pod.init_statuses().iter().chain(pod.statuses()).filter_map(ContainerStatus::termination);
    let last_words = endings.map(|ended| ended.message().trim()).find(|message| !message.is_empty());
    let ended =
        || Outcome::Unknown(pod.status_message().or(last_words).unwrap_or("the pod has ended without a result").to_owned());
    obstacle(pod).map(Outcome::Fails).or_else(|| pod.has_ended().then(ended))
}

/// Why a container that the guardian has added cannot be pulled or executed, with the remedy. A hook that fails or takes long is no such case.
#[must_use]
pub fn obstacle(pod: &Pod) -> Option<String> {
    let node = pod.node().unwrap_or_default();
    let is_ours = |status: &&ContainerStatus| status.name() == RUNNER || names::INIT_CONTAINERS.contains(&status.name());
    pod.init_statuses().iter().chain(pod.statuses()).filter(is_ours).find_map(|status| {
        let image = pod.spec().all_containers().find(|container| container.name() == status.name())?.image();
        let has_own_image = [names::INIT, names::INIT_SHELL].contains(&status.name());
        if has_own_image && NOT_PULLED.contains(&status.waiting_reason()) {
            return Some(format!(
                "node {node} cannot pull {image}: {}. Add a pull Secret for its registry to `imagePullSecrets` of the pod template or its \
                 ServiceAccount, or use an image from a registry that the node can reach",
                status.waiting_message().trim_end_matches('.')
            ));
        }
        let ended = status.termination().or(status.last_termination().filter(|_| !status.is_running()))?;
        let message = ended.message().trim();
        // Without FallbackToLogsOnError, only the runtime's exit code is left of that message.
        let is_foreign = message.contains("exec format error") || has_own_image && message.is_empty() && ended.exit_code() == Some(255) && ended.reason() == "Error";
        if is_foreign {
            return Some(format!(
                "node {node} cannot execute the programs in {image}, which is for another architecture. Install the guardian from an image \
                 for all architectures of the cluster, or keep the database on other nodes with `nodeSelector`"
            ));
        }
        denied(node, message)
    })
}

/// The obstacle, if this error of a runtime or a shell says that the runner may not be executed.
#[must_use]
pub fn denied(node: &str, error: &str) -> Option<String> {
    let is_denied = error.contains(names::RUNNER) && error.to_lowercase().contains("permission denied");
    is_denied.then(|| {
        format!(
            "node {node} executes no program from an emptyDir, as with `noexec`. Add `inject: {{inMemory: true}}` to the policy"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(container: &str, state: &Value) -> Pod {
        let spec = json!({"nodeName": "one", "initContainers": [{"name": container, "image": "team/guardian:1"}]});
        Pod::from_json(json!({"spec": spec, "status": {"initContainerStatuses": [{"name": container, "state": state}]}}))
    }

    #[test]
    fn only_a_pull_or_an_execution_of_our_own_containers_is_an_obstacle() {
        let waiting = |reason| json!({"waiting": {"reason": reason, "message": "no basic auth credentials"}});
        let ended = |code, reason, message| json!({"terminated": {"exitCode": code, "reason": reason, "message": message}});
        let denied = r#"unable to start container process: exec: "/guardian/guardian-hook": permission denied"#;
        for (container, state, remedy) in [
            (names::INIT, waiting("ImagePullBackOff"), Some("imagePullSecrets")),
            (names::INIT_SHELL, waiting("ErrImageNeverPull"), Some("imagePullSecrets")),
            (names::INIT, ended(255, "Error", "exec /guardian-hook: exec format error"), Some("architecture")),
            (names::INIT, ended(255, "Error", ""), Some("architecture")),
            (names::INIT_HOOK, ended(128, "StartError", denied), Some("inMemory")),
            (names::INIT, waiting("ErrImagePull"), None),
            (names::INIT, ended(255, "Unknown", ""), None),
            (names::INIT_HOOK, waiting("ImagePullBackOff"), None),
            (names::INIT_HOOK, ended(1, "Error", "init failed: /data: Permission denied"), None),
            ("own", waiting("ImagePullBackOff"), None),
        ] {
            let found = obstacle(&pod(container, &state));
            assert_eq!(found.is_some(), remedy.is_some(), "{container} {state}");
            assert!(found.unwrap_or_default().contains(remedy.unwrap_or_default()), "{container} {state}");
        }
    }

    #[test]
    fn the_pod_has_the_credentials_of_the_database_but_neither_its_labels_nor_its_volumes() {
        let spec = json!({
            "imagePullSecrets": [{"name": "registry"}],
            "hostNetwork": true,
            "initContainers": [{"name": names::INIT, "image": "guardian"}, {"name": names::INIT_HOOK}, {"name": "own"}],
            "containers": [{"name": "db"}],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}, {"name": names::VOLUME, "emptyDir": {}}],
        });
        let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": spec});
        let set = StatefulSet::from_json(json!({"metadata": {"name": "db"}, "spec": {"template": template}}));
        let pod: Pod = manifest(&set, "one", Size::Small).unwrap().into_kind().unwrap();
        let spec = pod.spec();
        assert_eq!(Vec::from_iter(spec.all_containers().map(Container::name)), [names::INIT, RUNNER]);
        assert_eq!(Vec::from_iter(spec.pull_secret_names()), ["registry"]);
        assert!(spec.claims().next().is_none() && !spec.host_network() && pod.label("app").is_none());
    }
}
