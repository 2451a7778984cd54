//! The pod that shows which images the next pod of a database would get on a node. A tag can move, and a publisher can withdraw it.

use std::collections::BTreeMap;

use guardian_objects::pod_template::with_only;
use guardian_objects::{Container, Object, Pod, StatefulSet, names};
use guardian_recognition::StoredData;
use serde_json::json;

use super::{NOT_PULLED, Outcome, Size, pod};

/// The trial for the restart of one ready pod.
#[derive(Debug)]
pub struct ImageTrial<'a> {
    set: &'a StatefulSet,
    /// The pod that is to restart.
    restarted: &'a Pod,
    /// All pods of the StatefulSet.
    pods: &'a [&'a Pod],
}

impl<'a> ImageTrial<'a> {
    /// `pods` are all pods of the StatefulSet.
    #[must_use]
    pub const fn new(set: &'a StatefulSet, restarted: &'a Pod, pods: &'a [&'a Pod]) -> Self {
        Self { set, restarted, pods }
    }

    /// The container of the server. That of an unknown program is the first one.
    fn server(&self) -> Option<&'a Container> {
        StoredData::of(self.set.template()).map(|stored| stored.container).or(self.set.pod_spec().containers().first())
    }

    /// A pod with one container for each of the user's images, with its own pull policy. No program of a database runs in it.
    #[must_use]
    pub fn manifest(&self, size: Size) -> Object {
        let own = self.set.pod_spec().all_containers().filter(|container| !names::INIT_CONTAINERS.contains(&container.name()));
        // The last container with an image stands for it, so the server's comes last.
        let by_image: BTreeMap<&str, &Container> =
            own.chain(self.server()).map(|container| (container.image(), container)).collect();
        let without_program = |container: &Container| {
            let mut bare: Container = with_only(container, &["name", "image", "imagePullPolicy", "securityContext", "resources"]);
            // The status names the image also if it lacks this program.
            bare.merge(&json!({"command": ["true"]}));
            size.of(&bare)
        };
        let containers = Vec::from_iter(by_image.into_values().map(without_program));
        pod(self.set, &json!({"nodeName": self.restarted.node(), "containers": containers}))
    }

    /// What the trial's pod has shown. It is `None` while that has not got all its images.
    #[must_use]
    pub fn outcome(&self, trial: &Pod) -> Option<Outcome> {
        let node = self.restarted.node().unwrap_or_default();
        if let Some(status) = trial.statuses().iter().find(|status| NOT_PULLED.contains(&status.waiting_reason())) {
            let image = trial.spec().container(status.name()).image();
            let why = status.waiting_message().trim_end_matches('.');
            return Some(Outcome::Fails(format!(
                "node {node} cannot pull {image} any more: {why}. Name an image that it can pull"
            )));
        }
        let image_id = |container: &Container| Some(trial.status_of(container.name())?.image_id()).filter(|id| !id.is_empty());
        if trial.spec().containers().iter().all(|container| image_id(container).is_some()) {
            let server = self.server()?;
            return Some(self.compare(server, trial, image_id(server)?));
        }
        let why = trial.status_message().unwrap_or("the pod has ended without a result");
        trial.has_ended().then(|| Outcome::Unknown(why.to_owned()))
    }

    fn compare(&self, server: &Container, trial: &Pod, pulled_id: &str) -> Outcome {
        let image = server.image();
        // A webhook may give every pod the name of a mirror.
        let names = [image, trial.spec().container(server.name()).image()];
        let runs_it = |pod: &&Pod| pod.is_ready() && names.contains(&pod.spec().container(server.name()).image());
        let Some(witness) = [self.restarted].into_iter().chain(self.pods.iter().copied()).find(runs_it) else {
            return Outcome::Fails(format!(
                "its template names {image}, which no ready pod runs. Finish that update, or take it back"
            ));
        };
        let running_id = witness.status_of(server.name()).map(guardian_objects::ContainerStatus::image_id).unwrap_or_default();
        if running_id.is_empty() {
            return Outcome::Unknown(format!("the status of {} does not name its image", witness.name()));
        }
        if digest(running_id) == digest(pulled_id) {
            return Outcome::Works;
        }
        Outcome::Fails(format!(
            "the tag {image} has moved: {} runs {running_id}, and a new pod would get {pulled_id}, which may not open the data. Name the \
             running version or its digest in the template",
            witness.name()
        ))
    }
}

/// The runtimes put different repositories in front of the same digest.
fn digest(image_id: &str) -> &str {
    image_id.rsplit('@').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn set(image: &str) -> StatefulSet {
        let containers = json!([
            {"name": "metrics", "image": "exporter:1"},
            {"name": "db", "image": image, "imagePullPolicy": "Always", "env": [{"name": "POSTGRES_PASSWORD", "value": "secret"}]},
        ]);
        let init = json!([{"name": names::INIT, "image": "guardian"}, {"name": "prepare", "image": image}]);
        StatefulSet::from_json(
            json!({"metadata": {"name": "db"}, "spec": {"template": {"spec": {"initContainers": init, "containers": containers}}}}),
        )
    }

    fn running(image: &str) -> Pod {
        let status = json!({
            "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"name": "db", "imageID": "docker.io/library/postgres@sha256:15"}],
        });
        Pod::from_json(
            json!({"metadata": {"name": "db-0"}, "spec": {"nodeName": "a", "containers": [{"name": "db", "image": image}]}, "status": status}),
        )
    }

    fn outcome(template_image: &str, statuses: &Value) -> Option<Outcome> {
        let (set, pod) = (set(template_image), running("postgres:latest"));
        let trial = ImageTrial::new(&set, &pod, &[]);
        let mut stored = trial.manifest(Size::Small).into_json();
        stored["status"] = json!({"containerStatuses": statuses});
        trial.outcome(&Pod::from_json(stored))
    }

    #[test]
    fn the_pod_has_each_image_of_the_user_once_and_no_password() {
        let (set, pod) = (set("postgres:latest"), running("postgres:latest"));
        let manifest = Pod::from_json(ImageTrial::new(&set, &pod, &[]).manifest(Size::Small).into_json());
        let images = Vec::from_iter(manifest.spec().containers().iter().map(|it| (it.name(), it.image_pull_policy())));
        assert_eq!(images, [("metrics", ""), ("db", "Always")]);
        assert!(!manifest.as_json().to_string().contains("secret"));
    }

    #[test]
    fn only_the_running_image_of_the_server_passes() {
        let pulled = |id: &str| json!([{"name": "metrics", "imageID": "other"}, {"name": "db", "imageID": id}]);
        let fails_with =
            |outcome: Option<Outcome>, words: &str| matches!(outcome, Some(Outcome::Fails(why)) if why.contains(words));
        assert_eq!(outcome("postgres:latest", &pulled("mirror/postgres@sha256:15")), Some(Outcome::Works));
        assert_eq!(outcome("postgres:latest", &pulled("")), None);
        assert!(fails_with(outcome("postgres:latest", &pulled("postgres@sha256:17")), "has moved"));
        assert!(fails_with(outcome("postgres:17", &pulled("postgres@sha256:17")), "no ready pod runs"));
        let gone = json!([{"name": "metrics", "state": {"waiting": {"reason": "ImagePullBackOff"}}}]);
        assert!(fails_with(outcome("postgres:latest", &gone), "cannot pull exporter:1"));
    }
}
