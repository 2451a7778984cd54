//! Plans the pods that look into new PVCs before anything else uses them, and reads their answers.
//!
//! A new PVC with files has got the folder of another PVC. So the pods change nothing: they mount it read-only, and have no `fsGroup`, for
//! which the kubelet would change every file.

use guardian_objects::pod_template::with_only;
use guardian_objects::{
    Claim, Container, Object, Pod, PodSpec, PodTemplate, StatefulSet, named, names, ordinal, quantity, without_nulls,
};
use guardian_policy::Policy;
use serde_json::{Value, json};

use super::own_claims::{claims_of, ephemeral_samples};
use super::source::policy_in;
use crate::jobs::Limits;

/// The file in which a container leaves its answer for Kubernetes.
pub const ANSWER_FILE: &str = "/dev/termination-log";
/// What file systems, storage appliances and JuiceFS put into an empty volume.
pub const IGNORED: [&str; 14] = [
    "lost+found",
    ".snapshot",
    ".snapshots",
    "~snapshot",
    ".zfs",
    ".trashcan",
    "#recycle",
    "#snapshot",
    "@eaDir",
    ".accesslog",
    ".config",
    ".control",
    ".stats",
    ".trash",
];
const SCRIPT: &str = include_str!("first_look.sh");
const CONTAINER: &str = "look";
/// The fields of a pod's `spec` that decide where it runs, and as whom.
const KEPT: [&str; 9] = [
    "affinity",
    "nodeSelector",
    "tolerations",
    "topologySpreadConstraints",
    "schedulerName",
    "runtimeClassName",
    "imagePullSecrets",
    "serviceAccountName",
    "securityContext",
];

/// What a pod has found in a PVC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// It has only [`IGNORED`] entries.
    Empty,
    /// It has somebody's files.
    Files,
    /// The pod's user may not list it.
    Unreadable,
}

impl Content {
    /// Its line in an answer.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Files => "files",
            Self::Unreadable => "unreadable",
        }
    }

    fn of_word(word: &str) -> Option<Self> {
        [Self::Empty, Self::Files, Self::Unreadable].into_iter().find(|content| content.word() == word)
    }
}

/// New PVCs, and the pods that look into them.
#[derive(Clone, Debug, Default)]
pub struct FirstLook {
    /// The manifests of the PVCs.
    pub claims: Vec<Claim>,
    /// The pods. They run at the same time, so that the scheduler spreads the volumes as it would for the real pods.
    pub pods: Vec<LookingPod>,
}

/// One pod that looks into PVCs.
#[derive(Clone, Debug, Default)]
pub struct LookingPod {
    /// The pod, or the template of the pod, in whose place it runs.
    pub model: PodTemplate,
    /// The names of the PVCs.
    pub claims: Vec<String>,
    /// Further PVCs that its node must be able to reach. It does not mount them.
    pub nearby_claims: Vec<String>,
    /// Its resources, if they are not those of the model.
    pub limits: Option<Limits>,
    /// The guardian's image, if that of the model has given no answer.
    pub guardian_image: Option<String>,
    /// Whether its user is also in the group 0. Some drivers close a new volume to all others, until an `fsGroup` opens it.
    pub joins_root_group: bool,
}

/// Whether a pod looks into the PVCs of this copy.
#[must_use]
pub fn is_pod_of(copy: &str, pod: &str) -> bool {
    ordinal(&format!("{copy}-first-look"), pod).is_some()
}

/// Whether a PVC only stands in for an ephemeral volume of these objects, so that it is of no use after the look.
#[must_use]
pub fn is_sample(objects: &[Object], claim: &str) -> bool {
    objects.iter().flat_map(ephemeral_samples).any(|sample| sample.name() == claim)
}

impl FirstLook {
    /// Plans a pod in the place of each pod with PVCs among these objects.
    #[must_use]
    pub fn of(objects: &[Object]) -> Self {
        let objects = with_sizes_of_policies(objects);
        let mut claims = claims_of(&objects);
        // Where a PVC is prepared for a claim template, Kubernetes uses that one.
        claims.sort_by(|one, other| one.name().cmp(other.name()));
        claims.dedup_by(|later, earlier| later.name() == earlier.name());
        claims.retain(Claim::should_be_empty);

        let mut pods: Vec<LookingPod> = objects.iter().flat_map(LookingPod::for_each_pod_of).collect();
        let is_unmounted = |claim: &String| pods.iter().all(|pod| !pod.claims.contains(claim));
        let unmounted: Vec<String> = claims.iter().map(|claim| claim.name().to_owned()).filter(is_unmounted).collect();
        if let Some(first) = pods.first_mut() {
            first.claims.extend(unmounted);
        }
        pods.iter_mut().for_each(|pod| pod.claims.retain(|claim| named(&claims, claim).is_some()));
        // Pods without PVCs are left out, so the others cannot wait for them.
        if pods.iter().any(|pod| pod.claims.is_empty()) {
            for pod in &mut pods {
                pod.model.merge(&json!({"spec": {"affinity": {"podAffinity": null}}}));
            }
        }
        pods.retain(|pod| !pod.claims.is_empty());
        Self { claims, pods }
    }

    /// Plans one pod for these PVCs.
    #[must_use]
    pub fn with_one_pod(mut claims: Vec<Claim>, pod: LookingPod) -> Self {
        claims.retain(Claim::should_be_empty);
        let pod = LookingPod { claims: claims.iter().map(|claim| claim.name().to_owned()).collect(), ..pod };
        Self { pods: Vec::from_iter((!claims.is_empty()).then_some(pod)), claims }
    }
}

/// The webhook gives a policy's size only to the PVCs of a StatefulSet that exists.
fn with_sizes_of_policies(objects: &[Object]) -> Vec<Object> {
    let policies: Vec<Policy> = objects.iter().filter_map(policy_in).collect();
    let mut objects = objects.to_vec();
    for set in objects.iter_mut().map(Object::as_workload_mut) {
        let Some((policy, _)) = Policy::choose_for(&policies, set) else { continue };
        for template in set.claim_templates_mut().items() {
            if let Some(&size) = policy.volumes.get(template.name())
                && size > template.requested_bytes()
            {
                template.requested_size_mut().set(quantity::size(size));
            }
        }
    }
    objects
}

impl LookingPod {
    /// A pod with the image, the user and the nodes of this one. It has no labels, so no Service of a real database selects it.
    #[must_use]
    pub fn like(spec: &PodSpec) -> Self {
        let mut model = PodTemplate::from_json(json!({"spec": spec}));
        let alone = json!({"affinity": {"podAffinity": null, "podAntiAffinity": null}, "topologySpreadConstraints": null});
        model.merge(&json!({"spec": alone}));
        Self { model, ..Self::default() }
    }

    /// A small pod beside a running server. It binds new PVCs where a pod with the spec `new` can mount them together with those of the
    /// server, which are among `claims`.
    #[must_use]
    pub fn beside(server: &Pod, new: &PodSpec, claims: &[Claim]) -> Self {
        let mut pod = Self::like(server.spec()).without_requests();
        let tolerations = [server.spec().tolerations(), new.tolerations()].concat();
        let same_node = json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": [server.node()]}]});
        let preferred = json!({"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": same_node}]});
        let spec = pod.model.spec_mut().or_create();
        spec.tolerations_mut().set(tolerations);
        spec.node_selector_mut().remove();
        spec.merge(&json!({"nodeSelector": new.node_selector_as_written()}));
        spec.affinity_mut().remove();
        spec.merge(&json!({"affinity": {"nodeAffinity": new.node_affinity()}}));
        spec.merge(&json!({"affinity": {"nodeAffinity": preferred}}));

        let allows_second_pod = |claim: &&Claim| !claim.access_modes().contains(&"ReadWriteOncePod");
        let nearby = claims.iter().filter(allows_second_pod).filter(|claim| server.uses_claim(claim.name()));
        Self { nearby_claims: nearby.map(|claim| claim.name().to_owned()).collect(), ..pod }
    }

    /// Makes the pod so small that it fits into a full quota and onto a full node.
    #[must_use]
    pub fn without_requests(self) -> Self {
        Self { limits: Some(Limits::NOTHING), ..self }
    }

    fn for_each_pod_of(object: &Object) -> Vec<Self> {
        if !object.has_pods() {
            return Vec::new();
        }
        let ordinals = object.as_kind().map_or(0..1, StatefulSet::valid_ordinals);
        let pod = |ordinal| {
            let mut created = object.as_workload().new_claims(ordinal);
            if ordinal == ordinals.start {
                created.extend(ephemeral_samples(object));
            }
            let mut claims: Vec<String> = created.iter().map(|claim| claim.name().to_owned()).collect();
            claims.extend(object.spec_of_pods().claims().map(|(_, claim)| claim.to_owned()));
            claims.sort_unstable();
            claims.dedup();
            Self { model: object.template_of_pods().clone(), claims, ..Self::default() }
        };
        ordinals.clone().map(pod).collect()
    }

    /// The `spec` of its model.
    #[must_use]
    pub fn spec(&self) -> &PodSpec {
        self.model.spec()
    }

    /// The guardian's image, if the model is guarded.
    #[must_use]
    pub fn image_of_runner(&self) -> Option<String> {
        let init = self.spec().init_containers().iter().find(|container| container.name() == names::INIT)?;
        Some(init.image().to_owned())
    }

    /// Its manifest. An init container answers, and the other container keeps the pod's place on the node.
    #[must_use]
    pub fn manifest(&self, name: &str) -> Pod {
        let folders: Vec<String> = (0..self.claims.len()).map(|number| format!("/guardian-look/{number}")).collect();
        // The volume itself is writable, because a new disk could not be formatted otherwise.
        let volume = |(number, claim)| json!({"name": format!("claim-{number}"), "persistentVolumeClaim": {"claimName": claim}});
        let mount = |(number, folder)| json!({"name": format!("claim-{number}"), "mountPath": folder, "readOnly": true});
        let (look, stay) = if self.guardian_image.is_some() {
            (json!(["/bin/guardian", "backup", "first-look"]), json!(["/bin/guardian", "--version"]))
        } else {
            (json!(["sh", "-c", SCRIPT, "sh"]), json!(["sh", "-c", "trap 'exit 0' TERM; read -r line"]))
        };
        let looking = self.container(&json!({
            "name": CONTAINER,
            "command": look,
            "args": folders,
            "env": [{"name": "GUARDIAN_IGNORED", "value": ignored_list()}, {"name": "GUARDIAN_ANSWER", "value": ANSWER_FILE}],
            "volumeMounts": Vec::from_iter(folders.iter().enumerate().map(mount)),
        }));
        let own = json!({
            "initContainers": [looking],
            "containers": [self.container(&json!({"name": "stay", "command": stay, "stdin": true}))],
            "volumes": Vec::from_iter(self.claims.iter().chain(&self.nearby_claims).enumerate().map(volume)),
            "securityContext": self.groups(),
            "restartPolicy": "Never",
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 1,
            "activeDeadlineSeconds": 3600,
        });
        let mut spec = with_only(self.spec(), &KEPT);
        spec.merge(&own);
        // The rules of affinity need the model's labels.
        let mut labels = self.model.labels();
        labels.retain(|key, _| !key.starts_with(names::PREFIX));
        labels.insert(names::FIRST_LOOK.to_owned(), "true".to_owned());
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": labels}, "spec": spec});
        without_nulls(&Pod::from_json(pod))
    }

    /// A container like the first one of the model that mounts a PVC.
    fn container(&self, own: &Value) -> Container {
        let spec = self.spec();
        // A volume that the pod does not declare comes from a claim template.
        let is_claim = |volume: &str| spec.claims().any(|(name, _)| name == volume) || spec.volume(volume).is_none();
        let mounts_claim = |container: &&Container| container.mounts().iter().any(|mount| is_claim(mount.volume()));
        let server = spec.containers().iter().find(mounts_claim).or(spec.containers().first()).unwrap_or(Container::absent());
        let mut container = with_only(server, &["image", "imagePullPolicy", "resources", "securityContext"]);
        let shell = spec.init_containers().iter().find(|init| [names::INIT_SHELL, names::DRILL_SHELL].contains(&init.name()));
        if let Some(image) = self.guardian_image.as_deref() {
            container.image_mut().set(image);
            container.image_pull_policy_mut().set("IfNotPresent");
        } else if let Some(shell) = shell {
            container.merge(with_only(shell, &["image", "imagePullPolicy"]).as_json());
            // The container keeps the server's capabilities, so that it can read what the server can.
            container.merge(&json!({"securityContext": with_only(shell.security_context(), &["runAsUser"])}));
        }
        if let Some(limits) = self.limits {
            container.resources_mut().set(limits.resources());
        }
        container.merge(own);
        container
    }

    /// The change of the security context that makes the user a member of the `fsGroup`, and leaves the files alone.
    fn groups(&self) -> Value {
        let context = self.spec().security_context();
        let mut groups = context.supplemental_groups().to_vec();
        groups.extend(context.fs_group().map(Value::from));
        groups.extend(self.joins_root_group.then(|| json!(0)));
        // The policy limits an `fsGroup` that OpenShift adds.
        json!({"fsGroup": null, "fsGroupChangePolicy": "OnRootMismatch", "supplementalGroups": groups})
    }

    /// The content of each PVC, if the stored pod has answered for all of them.
    #[must_use]
    pub fn answer(&self, pod: &Pod) -> Option<Vec<Content>> {
        let status = pod.init_statuses().iter().find(|status| status.name() == CONTAINER && status.exit_code() == Some(0))?;
        let lines = status.termination()?.message().lines();
        let contents: Vec<Content> = lines.map(Content::of_word).collect::<Option<_>>()?;
        (contents.len() == self.claims.len()).then_some(contents)
    }
}

/// Whether a stored pod has given its answer, or has ended without one.
#[must_use]
pub fn is_over(pod: &Pod) -> bool {
    pod.has_ended() || pod.init_statuses().iter().any(|status| status.name() == CONTAINER && status.exit_code().is_some())
}

/// No name of a file has a slash.
fn ignored_list() -> String {
    format!("/{}/", IGNORED.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_answer_of_a_container_that_has_succeeded_counts() {
        let looking = LookingPod { claims: vec!["data".to_owned(), "log".to_owned()], ..LookingPod::default() };
        for (code, message, expected) in [
            (0, "empty\nfiles\n", Some(vec![Content::Empty, Content::Files])),
            (1, "empty\nempty\n", None),
            (0, "empty\n", None),
            (0, "empty\nemp", None),
            (0, "", None),
        ] {
            let status = json!({"name": CONTAINER, "state": {"terminated": {"exitCode": code, "message": message}}});
            assert_eq!(
                looking.answer(&Pod::from_json(json!({"status": {"initContainerStatuses": [status]}}))),
                expected,
                "{message}"
            );
        }
    }
}
