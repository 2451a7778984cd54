//! Manifests that no API server has checked. A field can be null there, or have the wrong type, and some callers must not read that as empty.

use serde::de::DeserializeOwned;
use serde_json::{Error, Value, json};

use crate::field::read;
use crate::{
    Claim, ConfigMap, Container, EnvVar, Handler, LabelSelector, Mount, Object, PodSecurityContext, PodSpec, PodTemplate, Probe,
    Requirement, SecurityContext, Service, StatefulSet, Texts, Volume,
};

fields! {
    Mount like core::VolumeMount {
        sub_path_as_written: Option<&Value> = "/subPath";
        sub_path_expression_as_written: Option<&Value> = "/subPathExpr";
    }

    PodSpec like core::PodSpec {
        node_selector_as_written: Option<&Value> = "/nodeSelector";
        topology_spread_constraints_as_written: Option<&Value> = "/topologySpreadConstraints";
    }

    StatefulSet like apps::StatefulSet {
        name_of_any_type: Option<&Value> = "/metadata/name";
        replicas_as_written: Option<&Value> = "/spec/replicas";
        first_ordinal_as_written: Option<&Value> = "/spec/ordinals/start";
        partition_as_written: Option<&Value> = "/spec/updateStrategy/rollingUpdate/partition";
    }

    Requirement like meta::LabelSelectorRequirement {
        declared_key: Option<&str> = "/key";
    }

    Object like core::Pod {
        namespace_as_written: Option<&str> = "/metadata/namespace";
        labels_as_written: Option<&Value> = "/metadata/labels";
        api_version_as_written: Option<&Value> = "/apiVersion";
        kind_as_written: Option<&Value> = "/kind";
        uid_as_written: Option<&Value> = "/metadata/uid";
        annotations_as_written: Option<&Value> = "/metadata/annotations";
    }

    Container like core::Container {
        command_as_written: &[Value] = "/command";
        args_as_written: &[Value] = "/args";
        working_dir_as_written: Option<&Value> = "/workingDir";
    }

    Probe like core::Probe {
        command_as_written: &[Value] = "/exec/command";
    }

    EnvVar like core::EnvVar {
        value_as_written: Option<&Value> = "/value";
    }

    SecurityContext like core::SecurityContext {
        run_as_user_as_written: Option<&Value> = "/runAsUser";
        run_as_non_root_as_written: Option<&Value> = "/runAsNonRoot";
    }

    PodSecurityContext like core::PodSecurityContext {
        run_as_user_as_written: Option<&Value> = "/runAsUser";
        run_as_non_root_as_written: Option<&Value> = "/runAsNonRoot";
    }

    ConfigMap like core::ConfigMap {
        data_as_written: Option<&Value> = "/data";
        binary_data_as_written: Option<&Value> = "/binaryData";
    }

    Service like core::Service {
        selector_as_written: Option<&Value> = "/spec/selector";
    }

    LabelSelector like meta::LabelSelector {
        match_labels_as_written: Option<&Value> = "/matchLabels";
    }

    Handler like core::LifecycleHandler {
        command_as_written: &[Value] = "/exec/command";
    }
}

impl PodSpec {
    /// Adds a volume, unless `volumes` is malformed.
    pub fn add_volume(&mut self, volume: Volume) {
        append(self.json_mut(), "volumes", volume.into_json());
    }

    /// Adds an init container after the others, unless `initContainers` is malformed.
    pub fn add_init_container(&mut self, container: Container) {
        append(self.json_mut(), "initContainers", container.into_json());
    }

    /// Whether `hostNetwork` has another value than its default, even one of a wrong type.
    pub fn asks_for_host_network(&self) -> bool {
        is_given(self.as_json().get("hostNetwork"))
    }

    /// The names of the fields `hostPID` and `hostIPC`, if their values differ from the default.
    pub fn host_process_fields(&self) -> impl Iterator<Item = &'static str> {
        ["hostPID", "hostIPC"].into_iter().filter(|key| is_given(self.as_json().get(key)))
    }
}

impl Container {
    /// Adds a mount, unless `volumeMounts` is malformed.
    pub fn add_mount(&mut self, mount: Mount) {
        append(self.json_mut(), "volumeMounts", mount.into_json());
    }

    /// Whether one of its ports has a `hostPort`.
    pub fn asks_for_host_port(&self) -> bool {
        self.ports().iter().any(|port| is_given(port.host_port()))
    }

    /// Whether `privileged` has another value than its default, even one of a wrong type.
    pub fn asks_for_privileges(&self) -> bool {
        is_given(self.security_context().as_json().get("privileged"))
    }
}

impl Service {
    /// Whether `externalIPs` has another value than its default, even one of a wrong type.
    pub fn asks_for_external_ips(&self) -> bool {
        is_given(read(self.as_json(), "/spec/externalIPs"))
    }
}

impl Claim {
    /// The first field of its `spec` that would bind or copy an existing volume.
    pub fn link_to_existing_data(&self) -> Option<&'static str> {
        let spec = self.spec()?;
        ["volumeName", "selector", "dataSource", "dataSourceRef"].into_iter().find(|key| is_given(spec.get(key)))
    }
}

impl PodTemplate {
    /// Sets or removes an annotation, and returns its previous value. Unlike an `Edit`, it leaves malformed metadata as it is.
    pub fn swap_annotation(&mut self, key: &str, value: Option<Value>) -> Option<Value> {
        let mut map = self.json_mut().as_object_mut()?;
        for step in ["metadata", "annotations"] {
            let child = map.entry(step).or_insert(Value::Null);
            if child.is_null() {
                *child = json!({});
            }
            map = child.as_object_mut()?;
        }
        match value {
            Some(value) => map.insert(key.to_owned(), value),
            None => map.remove(key),
        }
    }
}

impl StatefulSet {
    /// Checks the fields that say which pods it has, for a caller that must not read a wrong value as empty.
    ///
    /// # Errors
    /// If one of them has the wrong type.
    pub fn check_types_of_state(&self) -> Result<(), Error> {
        self.check_type::<u32>(&["/spec/ordinals/start", "/spec/replicas"])?;
        self.check_type::<String>(&["/metadata/name", "/metadata/uid", "/spec/podManagementPolicy"])?;
        self.check_type::<u32>(&["/spec/updateStrategy/rollingUpdate/partition"])?;
        self.check_type::<u32>(&["/status/replicas", "/status/readyReplicas", "/status/updatedReplicas"])?;
        self.check_type::<String>(&["/status/updateRevision"])?;
        self.check_type::<u64>(&["/status/observedGeneration", "/metadata/generation"])
    }

    /// Checks the types of its labels and annotations, and of the fields that say how its pods are replaced and reached.
    ///
    /// # Errors
    /// If one of them has the wrong type.
    pub fn check_types_of_settings(&self) -> Result<(), Error> {
        self.check_type::<Texts>(&["/metadata/annotations"])?;
        self.check_type::<Vec<Value>>(&["/spec/template/spec/containers"])?;
        self.check_type::<String>(&["/spec/updateStrategy/type"])?;
        self.check_type::<u32>(&["/spec/template/spec/terminationGracePeriodSeconds"])?;
        self.check_type::<String>(&["/spec/serviceName"])?;
        self.check_type::<u32>(&["/spec/minReadySeconds"])?;
        self.check_type::<Texts>(&["/metadata/labels"])
    }

    fn check_type<T: DeserializeOwned>(&self, paths: &[&str]) -> Result<(), Error> {
        let values = paths.iter().filter_map(|path| read::<Option<&Value>>(self.as_json(), path));
        values.filter(|value| !value.is_null()).try_for_each(|value| T::deserialize(value).map(drop))
    }
}

impl Object {
    /// The value of a label, even if it is not a text.
    pub fn label_as_written(&self, key: &str) -> Option<&Value> {
        self.labels_as_written()?.get(key)
    }
}

/// Whether a field has another value than its default, whatever its type is. Charts print `hostNetwork: false` and `selector: {}`.
pub(crate) fn is_given(field: Option<&Value>) -> bool {
    match field {
        None | Some(Value::Null) => false,
        Some(Value::Bool(is)) => *is,
        Some(Value::Number(number)) => number.as_u64() != Some(0),
        Some(Value::String(text)) => !text.is_empty(),
        Some(Value::Array(items)) => !items.is_empty(),
        Some(Value::Object(fields)) => fields.values().map(Some).any(is_given),
    }
}

/// Unlike `push`, it keeps a field that is no list, so that the API server still refuses the manifest.
fn append(part: &mut Value, key: &str, item: Value) {
    let list = part.as_object_mut().map(|fields| fields.entry(key).or_insert_with(|| json!([])));
    if let Some(Value::Array(items)) = list {
        items.push(item);
    }
}
