//! What a pod shares with the template of one.

use serde_json::Value;

use crate::field::with_only;
use crate::{Container, NodeSelector, Resources, SecurityContext, Texts, Volume};

models! {
    /// The template of the pods of a workload.
    PodTemplate like core::PodTemplateSpec {
        spec, spec_mut: &PodSpec = "/spec";
    }

    /// The `spec` of a pod or of a pod template.
    PodSpec like core::PodSpec {
        containers, containers_mut: &[Container] = "/containers";
        init_containers, init_containers_mut: &[Container] = "/initContainers";
        volumes, volumes_mut: &[Volume] = "/volumes";
        security_context, security_context_mut: &PodSecurityContext = "/securityContext";
        service_account_name, service_account_name_mut: &str = "/serviceAccountName";
        image_pull_secrets: &[Value] = "/imagePullSecrets";
        priority_class_name, priority_class_name_mut: &str = "/priorityClassName";
        priority, priority_mut: Option<i64> = "/priority";
        restart_policy: &str = "/restartPolicy";
        grace_period_seconds: Option<u64> = "/terminationGracePeriodSeconds";
        active_deadline_seconds, active_deadline_seconds_mut: Option<u64> = "/activeDeadlineSeconds";
        host_network, host_network_mut: bool = "/hostNetwork";
        node_name: &str = "/nodeName";
        subdomain: &str = "/subdomain";
        node_selector, node_selector_mut: Texts = "/nodeSelector";
        affinity, affinity_mut: Option<&Value> = "/affinity";
        node_affinity: Option<&Value> = "/affinity/nodeAffinity";
        required_nodes: &NodeSelector = "/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution";
        pod_anti_affinity: Option<&Value> = "/affinity/podAntiAffinity";
        tolerations, tolerations_mut: &[Toleration] = "/tolerations";
        readiness_gates: &[Value] = "/readinessGates";
        shares_processes, shares_processes_mut: bool = "/shareProcessNamespace";
        resources: &Resources = "/resources";
    }

    /// The `securityContext` of a pod.
    PodSecurityContext like core::PodSecurityContext {
        run_as_user, run_as_user_mut: Option<u64> = "/runAsUser";
        run_as_non_root, run_as_non_root_mut: Option<bool> = "/runAsNonRoot";
        fs_group: Option<u64> = "/fsGroup";
        supplemental_groups, supplemental_groups_mut: &[Value] = "/supplementalGroups";
        seccomp_profile, seccomp_profile_mut: Option<&Value> = "/seccompProfile";
    }

    /// An entry of `tolerations`.
    Toleration like core::Toleration {
        key: &str = "/key";
        operator: &str = "/operator";
        value: &str = "/value";
        effect: &str = "/effect";
    }
}

with_metadata!(PodTemplate);

impl PodSpec {
    /// The container with this name.
    pub fn find_container(&self, name: &str) -> Option<&Container> {
        self.containers().iter().find(|container| container.name() == name)
    }

    /// The container with this name, or one without any field.
    pub fn container(&self, name: &str) -> &Container {
        self.find_container(name).unwrap_or(Container::absent())
    }

    /// Its init containers, and then its other containers.
    pub fn all_containers(&self) -> impl Iterator<Item = &Container> + Clone {
        self.init_containers().iter().chain(self.containers())
    }

    /// Changes each init container, and then each other container.
    pub fn edit_all_containers(&mut self, mut edit: impl FnMut(&mut Container)) {
        self.init_containers_mut().items().for_each(&mut edit);
        self.containers_mut().items().for_each(edit);
    }

    /// The volume with this name.
    pub fn volume(&self, name: &str) -> Option<&Volume> {
        self.volumes().iter().find(|volume| volume.name() == name)
    }

    /// The name of each volume that is a PVC, with the name of that PVC.
    pub fn claims(&self) -> impl Iterator<Item = (&str, &str)> {
        self.volumes().iter().filter_map(|volume| Some((volume.name(), volume.claim_name()?)))
    }

    /// The user of a container, unless its image decides that.
    pub fn user_of(&self, container: &str) -> Option<u64> {
        self.container(container).security_context().run_as_user().or(self.security_context().run_as_user())
    }

    /// Its PriorityClass, if it has one.
    pub fn priority_class(&self) -> Option<&str> {
        Some(self.priority_class_name()).filter(|class| !class.is_empty())
    }

    /// The names of its `imagePullSecrets`.
    pub fn pull_secret_names(&self) -> impl Iterator<Item = &str> {
        self.image_pull_secrets().iter().map(|secret| crate::field::read::<&str>(secret, "/name"))
    }

    /// The `securityContext` of a container, with the user and the profiles that it inherits from the pod.
    pub fn effective_security_context(&self, container: &str) -> SecurityContext {
        let inherited = ["runAsUser", "runAsGroup", "runAsNonRoot", "seccompProfile", "seLinuxOptions"];
        let mut context = SecurityContext::from_json(with_only(self.security_context(), &inherited).into_json());
        let own = self.container(container).security_context().as_json();
        if own.is_object() {
            context.merge(own);
        }
        context
    }

    /// The names of the fields that it has.
    pub fn field_names(&self) -> impl Iterator<Item = &str> {
        self.as_json().as_object().into_iter().flat_map(serde_json::Map::keys).map(String::as_str)
    }
}
