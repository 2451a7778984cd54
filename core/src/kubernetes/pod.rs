//! Views of a pod, its `spec` and its containers.

use serde_json::Value;

use super::{list, name, name_of, text};

/// A pod.
#[derive(Clone, Copy, Debug)]
pub struct PodView<'v>(pub &'v Value);

/// The `spec` of a pod or of a pod template.
#[derive(Clone, Copy, Debug)]
pub struct PodSpecView<'v>(pub &'v Value);

/// A container.
#[derive(Clone, Copy, Debug)]
pub struct ContainerView<'v>(pub &'v Value);

/// The status of a container.
#[derive(Clone, Copy, Debug)]
pub struct ContainerStatus<'v>(pub &'v Value);

/// An entry of `volumeMounts`.
#[derive(Clone, Copy, Debug)]
pub struct Mount<'v> {
    /// The name of the volume.
    pub volume: &'v str,
    /// The path in the container.
    pub path: &'v str,
    /// `subPath`, or empty.
    pub sub_path: &'v str,
    /// `subPathExpr`, or empty.
    pub sub_path_expression: &'v str,
    /// Whether it has `readOnly: true`.
    pub is_read_only: bool,
}

impl<'v> Mount<'v> {
    /// Reads an entry.
    pub fn of(mount: &'v Value) -> Self {
        Self {
            volume: name_of(mount),
            path: text(mount, "/mountPath"),
            sub_path: text(mount, "/subPath"),
            sub_path_expression: text(mount, "/subPathExpr"),
            is_read_only: mount.get("readOnly") == Some(&Value::Bool(true)),
        }
    }
}

impl<'v> PodView<'v> {
    /// Its name.
    pub fn name(self) -> &'v str {
        name(self.0)
    }

    /// Its namespace.
    pub fn namespace(self) -> &'v str {
        text(self.0, "/metadata/namespace")
    }

    /// Its UID.
    pub fn uid(self) -> &'v str {
        text(self.0, "/metadata/uid")
    }

    /// The version that was read.
    pub fn resource_version(self) -> &'v str {
        text(self.0, "/metadata/resourceVersion")
    }

    /// The value of a label.
    pub fn label(self, key: &str) -> Option<&'v str> {
        self.0.pointer("/metadata/labels")?.get(key)?.as_str()
    }

    /// The value of an annotation.
    pub fn annotation(self, key: &str) -> Option<&'v str> {
        self.0.pointer("/metadata/annotations")?.get(key)?.as_str()
    }

    /// Its finalizers.
    pub fn finalizers(self) -> impl Iterator<Item = &'v str> {
        list(self.0, "/metadata/finalizers").iter().filter_map(Value::as_str)
    }

    /// Its `ownerReferences`.
    pub fn owners(self) -> &'v [Value] {
        list(self.0, "/metadata/ownerReferences")
    }

    /// Whether its deletion has begun.
    pub fn is_deleted(self) -> bool {
        !text(self.0, "/metadata/deletionTimestamp").is_empty()
    }

    /// Whether the kubelet has confirmed the end of all its containers.
    pub fn has_ended(self) -> bool {
        ["Succeeded", "Failed"].contains(&text(self.0, "/status/phase"))
    }

    /// Whether each container has an exit code, including the sidecars. The phase shows that a second or two later.
    pub fn has_only_ended_containers(self) -> bool {
        let mut all = self.init_statuses().chain(self.statuses());
        self.statuses().next().is_some() && all.all(|status| status.exit_code().is_some())
    }

    /// Whether the kubelet has evicted or rejected it.
    pub fn is_evicted(self) -> bool {
        !text(self.0, "/status/reason").is_empty()
    }

    /// Its node, once it is scheduled.
    pub fn node(self) -> Option<&'v str> {
        Some(text(self.0, "/spec/nodeName")).filter(|node| !node.is_empty())
    }

    /// The scheduler's message, if it has found no node.
    pub fn why_unschedulable(self) -> Option<&'v str> {
        let mut conditions = list(self.0, "/status/conditions").iter();
        conditions.find(|condition| text(condition, "/reason") == "Unschedulable").map(|condition| text(condition, "/message"))
    }

    /// Its `spec`.
    pub fn spec(self) -> PodSpecView<'v> {
        PodSpecView(self.0.get("spec").unwrap_or(&Value::Null))
    }

    /// Whether it has this PVC, and has not ended.
    pub fn uses_claim(self, claim: &str) -> bool {
        !self.has_ended() && self.spec().claims().any(|(_, own)| own == claim)
    }

    /// The statuses of its containers.
    pub fn statuses(self) -> impl Iterator<Item = ContainerStatus<'v>> {
        list(self.0, "/status/containerStatuses").iter().map(ContainerStatus)
    }

    /// The statuses of its init containers.
    pub fn init_statuses(self) -> impl Iterator<Item = ContainerStatus<'v>> {
        list(self.0, "/status/initContainerStatuses").iter().map(ContainerStatus)
    }

    /// Whether the container with this name runs.
    pub fn runs(self, container: &str) -> bool {
        self.statuses().any(|status| status.name() == container && status.is_running())
    }
}

impl<'v> PodSpecView<'v> {
    /// Its containers.
    pub fn containers(self) -> impl Iterator<Item = ContainerView<'v>> {
        list(self.0, "/containers").iter().map(ContainerView)
    }

    /// Its init containers.
    pub fn init_containers(self) -> impl Iterator<Item = ContainerView<'v>> {
        list(self.0, "/initContainers").iter().map(ContainerView)
    }

    /// The container with this name, or one without any field.
    pub fn container(self, name: &str) -> ContainerView<'v> {
        self.containers().find(|container| container.name() == name).unwrap_or(ContainerView(&Value::Null))
    }

    /// Its volumes.
    pub fn volumes(self) -> &'v [Value] {
        list(self.0, "/volumes")
    }

    /// The name of each volume that is a PVC, with the name of that PVC.
    pub fn claims(self) -> impl Iterator<Item = (&'v str, &'v str)> {
        self.volumes()
            .iter()
            .filter_map(|volume| Some((name_of(volume), volume.pointer("/persistentVolumeClaim/claimName")?.as_str()?)))
    }

    /// Its `securityContext`, or null.
    pub fn security_context(self) -> &'v Value {
        self.0.get("securityContext").unwrap_or(&Value::Null)
    }

    /// The group to which the kubelet gives its volumes.
    pub fn fs_group(self) -> Option<u64> {
        self.security_context().get("fsGroup")?.as_u64()
    }

    /// The user of a container, unless its image decides that.
    pub fn user_of(self, container: &str) -> Option<u64> {
        let user = |context: &Value| context.get("runAsUser")?.as_u64();
        user(self.container(container).security_context()).or_else(|| user(self.security_context()))
    }

    /// Its PriorityClass.
    pub fn priority_class(self) -> Option<&'v str> {
        Some(text(self.0, "/priorityClassName")).filter(|class| !class.is_empty())
    }

    /// Its affinity to nodes.
    pub fn node_affinity(self) -> Option<&'v Value> {
        self.0.pointer("/affinity/nodeAffinity")
    }

    /// Its tolerations.
    pub fn tolerations(self) -> &'v [Value] {
        list(self.0, "/tolerations")
    }
}

impl<'v> ContainerView<'v> {
    /// Its name.
    pub fn name(self) -> &'v str {
        name_of(self.0)
    }

    /// Its mounts.
    pub fn mounts(self) -> impl Iterator<Item = Mount<'v>> {
        list(self.0, "/volumeMounts").iter().map(Mount::of)
    }

    /// The ports that it declares.
    pub fn ports(self) -> impl Iterator<Item = u64> {
        list(self.0, "/ports").iter().filter_map(|port| port.get("containerPort")?.as_u64())
    }

    /// Its `securityContext`, or null.
    pub fn security_context(self) -> &'v Value {
        self.0.get("securityContext").unwrap_or(&Value::Null)
    }

    /// Whether this init container keeps running.
    pub fn is_sidecar(self) -> bool {
        text(self.0, "/restartPolicy") == "Always"
    }

    /// The name of each variable that comes from a Secret, with that Secret and its key.
    pub fn secret_variables(self) -> impl Iterator<Item = (&'v str, &'v str, &'v str)> {
        list(self.0, "/env").iter().filter_map(|variable| {
            let source = variable.pointer("/valueFrom/secretKeyRef")?;
            Some((name_of(variable), name_of(source), text(source, "/key")))
        })
    }
}

impl<'v> ContainerStatus<'v> {
    /// The name of the container.
    pub fn name(self) -> &'v str {
        name_of(self.0)
    }

    /// Whether it runs.
    pub fn is_running(self) -> bool {
        self.0.pointer("/state/running").is_some()
    }

    /// Whether it is ready. An init container is when it has succeeded.
    pub fn is_ready(self) -> bool {
        self.0.get("ready") == Some(&Value::Bool(true))
    }

    /// Its exit code, once it has ended.
    pub fn exit_code(self) -> Option<i64> {
        self.0.pointer("/state/terminated/exitCode")?.as_i64()
    }

    /// Why it has ended last, such as `OOMKilled`.
    pub fn end_reason(self) -> &'v str {
        text(self.0, if self.exit_code().is_some() { "/state/terminated/reason" } else { "/lastState/terminated/reason" })
    }

    /// Why it waits, such as `ImagePullBackOff`.
    pub fn waiting_reason(self) -> &'v str {
        text(self.0, "/state/waiting/reason")
    }

    /// The kubelet's message about why it waits.
    pub fn waiting_message(self) -> &'v str {
        text(self.0, "/state/waiting/message")
    }

    /// How often it was restarted.
    pub fn restarts(self) -> u64 {
        self.0.get("restartCount").and_then(Value::as_u64).unwrap_or_default()
    }
}
