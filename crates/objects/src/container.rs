//! A container and its parts.

use serde_json::{Value, json};

models! {
    /// A container, or an init container.
    Container like core::Container {
        name, name_mut: &str = "/name";
        image, image_mut: &str = "/image";
        image_pull_policy, image_pull_policy_mut: &str = "/imagePullPolicy";
        command, command_mut: Vec<&str> = "/command";
        args, args_mut: Vec<&str> = "/args";
        working_dir: &str = "/workingDir";
        env, env_mut: &[EnvVar] = "/env";
        env_from: &[EnvSource] = "/envFrom";
        ports, ports_mut: &[ContainerPort] = "/ports";
        mounts, mounts_mut: &[Mount] = "/volumeMounts";
        resources, resources_mut: &Resources = "/resources";
        restart_policy: &str = "/restartPolicy";
        security_context, security_context_mut: &SecurityContext = "/securityContext";
        startup_probe: Option<&Probe> = "/startupProbe";
        liveness_probe: Option<&Probe> = "/livenessProbe";
        readiness_probe: Option<&Probe> = "/readinessProbe";
        post_start: Option<&Handler> = "/lifecycle/postStart";
        pre_stop: Option<&Handler> = "/lifecycle/preStop";
        devices, devices_mut: &[VolumeDevice] = "/volumeDevices";
    }

    /// An entry of `env`.
    EnvVar like core::EnvVar {
        name, name_mut: &str = "/name";
        value: Option<&str> = "/value";
        value_from: Option<&Value> = "/valueFrom";
        secret_key: Option<&KeyReference> = "/valueFrom/secretKeyRef";
        config_map_key: Option<&KeyReference> = "/valueFrom/configMapKeyRef";
        field_path: &str = "/valueFrom/fieldRef/fieldPath";
    }

    /// A key of a Secret or of a ConfigMap.
    KeyReference like core::SecretKeySelector {
        name, name_mut: &str = "/name";
        key: &str = "/key";
    }

    /// An entry of `envFrom`.
    EnvSource like core::EnvFromSource {
        prefix: &str = "/prefix";
        secret_name: &str = "/secretRef/name";
        config_map_name: &str = "/configMapRef/name";
    }

    /// A port that a container declares.
    ContainerPort like core::ContainerPort {
        name, name_mut: &str = "/name";
        number: Option<u64> = "/containerPort";
        host_port, host_port_mut: Option<&Value> = "/hostPort";
    }

    /// An entry of `volumeMounts`.
    Mount like core::VolumeMount {
        volume, volume_mut: &str = "/name";
        path: &str = "/mountPath";
        sub_path, sub_path_mut: &str = "/subPath";
        sub_path_expression: &str = "/subPathExpr";
        is_read_only, is_read_only_mut: bool = "/readOnly";
    }

    /// The requests and limits of a container. A manifest may have a number in the place of a quantity.
    Resources like core::ResourceRequirements {
        requests: Option<&Value> = "/requests";
        limits: Option<&Value> = "/limits";
    }

    /// The `securityContext` of a container.
    SecurityContext like core::SecurityContext {
        run_as_user, run_as_user_mut: Option<u64> = "/runAsUser";
        run_as_non_root, run_as_non_root_mut: Option<bool> = "/runAsNonRoot";
        has_read_only_root: bool = "/readOnlyRootFilesystem";
        seccomp_profile, seccomp_profile_mut: Option<&Value> = "/seccompProfile";
    }

    /// A probe of the kubelet.
    Probe like core::Probe {
        exec: Option<&Value> = "/exec";
        command, command_mut: Vec<&str> = "/exec/command";
        http_get: Option<&Value> = "/httpGet";
        http_host: &str = "/httpGet/host";
        http_path: &str = "/httpGet/path";
        http_port: Option<&Value> = "/httpGet/port";
        tcp_socket: Option<&Value> = "/tcpSocket";
        tcp_host: &str = "/tcpSocket/host";
        grpc: Option<&Value> = "/grpc";
        initial_delay_seconds: Option<u64> = "/initialDelaySeconds";
        period_seconds: Option<u64> = "/periodSeconds";
        failure_threshold: Option<u64> = "/failureThreshold";
    }

    /// A `postStart` or a `preStop`.
    Handler like core::LifecycleHandler {
        exec: Option<&Value> = "/exec";
        command, command_mut: Vec<&str> = "/exec/command";
        http_get: Option<&Value> = "/httpGet";
        sleep_seconds: Option<u64> = "/sleep/seconds";
    }

    /// An entry of `volumeDevices`.
    VolumeDevice like core::VolumeDevice {
        volume, volume_mut: &str = "/name";
    }
}

impl Container {
    /// The name of its image without the registry, tag and digest: `kafka` of `docker.io/apache/kafka:4.0.0`.
    pub fn image_name(&self) -> &str {
        let name = self.image().rsplit('/').next().unwrap_or_default();
        name.split([':', '@']).next().unwrap_or_default()
    }

    /// The tag of its image. Without one, it is the digest, or else `latest`.
    pub fn image_tag(&self) -> &str {
        let image = self.image().rsplit('/').next().unwrap_or_default();
        let (name, digest) = image.split_once('@').unwrap_or((image, "latest"));
        name.split_once(':').map_or(digest, |(_, tag)| tag)
    }

    /// The numbers of the ports that it declares.
    pub fn port_numbers(&self) -> impl Iterator<Item = u64> {
        self.ports().iter().filter_map(ContainerPort::number)
    }

    /// Whether this init container keeps running.
    pub fn is_sidecar(&self) -> bool {
        self.restart_policy() == "Always"
    }

    /// Whether both have the same image, command line, variables, working directory and mounts.
    pub fn starts_like(&self, other: &Self) -> bool {
        let fields = ["image", "command", "args", "env", "envFrom", "workingDir", "volumeMounts"];
        fields.iter().all(|field| self.as_json().get(field) == other.as_json().get(field))
    }

    /// The words of `command`, and then those of `args`.
    pub fn command_and_args(&self) -> Vec<&str> {
        [self.command(), self.args()].concat()
    }

    /// The first word of its command.
    pub fn program(&self) -> Option<&str> {
        self.command_as_written().first()?.as_str()
    }
}

impl EnvVar {
    /// A variable with a literal value.
    pub fn new(name: &str, value: &str) -> Self {
        Self(json!({"name": name, "value": value}))
    }
}

impl Resources {
    /// The request for a resource such as `memory`.
    pub fn request(&self, resource: &str) -> Option<&Value> {
        self.requests()?.get(resource)
    }

    /// The limit for a resource such as `memory`.
    pub fn limit(&self, resource: &str) -> Option<&Value> {
        self.limits()?.get(resource)
    }
}

impl Probe {
    /// The first word of its command.
    pub fn program(&self) -> Option<&str> {
        self.command_as_written().first()?.as_str()
    }
}

impl Handler {
    /// The first word of its command.
    pub fn program(&self) -> Option<&str> {
        self.command_as_written().first()?.as_str()
    }
}
