//! The CronJobs, Jobs and containers that run the guardian's commands in the cluster.

mod placement;

use std::time::Duration;

use guardian_objects::{LimitRange, NetworkPolicy, Texts, entries, metadata, names, quantity, sha256};
use guardian_policy::Resource;
use k8s_openapi::api::batch::v1::{CronJob, CronJobSpec, Job, JobSpec, JobTemplateSpec};
use k8s_openapi::api::core::v1::{
    Capabilities, Container, EmptyDirVolumeSource, EnvFromSource, EnvVar, PodSpec, PodTemplateSpec, ResourceRequirements,
    SeccompProfile, SecretEnvSource, SecretVolumeSource, SecurityContext, Toleration, Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
pub use placement::Placement;
use serde_json::json;

use crate::network;

/// The user of the guardian's image.
const USER: i64 = 65532;
/// Where the container with restic finds the guardian.
const PROGRAM: &str = "/tmp/guardian";
/// The name of the container that runs restic.
pub const RESTIC: &str = "restic";
/// The switch with which `backup base --if-due` makes weekly base backups.
pub const WEEKLY: &str = "GUARDIAN_WEEKLY_BASE_BACKUPS";
/// The default image with restic.
pub const RESTIC_IMAGE: &str = "restic/restic:0.19.1";
/// The bytes that a pod requests for restic's cache by default.
pub(super) const STORAGE: u64 = 1 << 30;
/// Where the container with restic finds the keys of the Secret as files, such as a certificate authority.
const SECRET_FILES: &str = "/etc/restic";
/// Where it finds the volume of a repository that is no bucket.
pub const REPOSITORY_FOLDER: &str = "/repository";
/// Its variable with the name of its node, if it has such a volume.
pub const NODE_VARIABLE: &str = "GUARDIAN_NODE";
/// The resource that a container's `emptyDir` takes.
pub(super) const EPHEMERAL_STORAGE: &str = "ephemeral-storage";
/// Keeps Karpenter and the Cluster Autoscaler from evicting a Job in order to remove its node.
const NO_CONSOLIDATION: [(&str, &str); 2] =
    [("karpenter.sh/do-not-disrupt", "true"), ("cluster-autoscaler.kubernetes.io/safe-to-evict", "false")];

/// The limits of a container. A namespace with a quota accepts no pod without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Thousandths of a processor.
    pub cpu: u64,
    /// Bytes.
    pub memory: u64,
}

impl Limits {
    /// The default for a Job with restic.
    pub const USUAL: Self = Self { cpu: 1000, memory: 1 << 30 };
    /// Enough for the guardian without restic.
    pub const SMALL: Self = Self { cpu: 500, memory: 256 << 20 };
    /// For a pod that never runs, so that it takes nothing of a quota.
    pub const NOTHING: Self = Self { cpu: 0, memory: 0 };

    pub(crate) fn resources(self) -> ResourceRequirements {
        let of = |cpu, memory| {
            let both = [("cpu", quantity::text(cpu, Resource::Cpu)), ("memory", quantity::size(memory))];
            Some(both.map(|(name, amount)| (name.to_owned(), Quantity(amount))).into())
        };
        ResourceRequirements { requests: of(self.cpu.min(50), self.memory / 4), limits: of(self.cpu, self.memory), claims: None }
    }
}

/// A container that meets the Pod Security Standard `restricted`.
#[must_use]
pub fn container(name: &str, image: &str, arguments: &[String], limits: Limits) -> Container {
    let security = SecurityContext {
        run_as_non_root: Some(true),
        run_as_user: Some(USER),
        run_as_group: Some(USER),
        read_only_root_filesystem: Some(true),
        allow_privilege_escalation: Some(false),
        capabilities: Some(Capabilities { drop: Some(vec!["ALL".to_owned()]), add: None }),
        seccomp_profile: Some(SeccompProfile { type_: "RuntimeDefault".to_owned(), localhost_profile: None }),
        ..SecurityContext::default()
    };
    Container {
        name: name.to_owned(),
        image: Some(image.to_owned()),
        args: Some(arguments.to_vec()),
        resources: Some(limits.resources()),
        security_context: Some(security),
        ..Container::default()
    }
}

/// A daily schedule within this hour. The minute comes from the name, so that the databases of a cluster do not all start at once.
#[must_use]
pub fn daily_within(hour: u8, name: &str) -> String {
    let minute = u32::from_str_radix(&sha256::digits([name], 4), 16).unwrap_or_default() % 60;
    format!("{minute} {hour} * * *")
}

/// The name of a Job, within the 63 characters that Kubernetes allows. Long names stay different.
#[must_use]
pub fn name(about: &str, verb: &str) -> String {
    if about.len() + verb.len() < 63 {
        return format!("{about}-{verb}");
    }
    format!("{}-{}-{verb}", about.chars().take(40).collect::<String>().trim_end_matches('.'), sha256::digits([about], 4))
}

/// A pod that runs one command of the guardian.
#[derive(Clone, Debug)]
pub struct Worker {
    /// The namespace of the pod.
    pub namespace: String,
    /// The name of its Job or CronJob, and of its ServiceAccount.
    pub name: String,
    /// The guardian's image.
    pub image: String,
    /// The command needs restic, unless it proves a snapshot.
    pub restic: Option<Restic>,
    /// The limits of each container.
    pub limits: Limits,
    /// The arguments of `guardian`.
    pub arguments: Vec<String>,
    /// Variables that turn something on beside restic.
    pub switches: &'static [&'static str],
    /// If the pod needs a NetworkPolicy: the further ports that it allows.
    pub egress_ports: Option<Vec<u16>>,
}

/// Where a pod gets restic and its settings.
#[derive(Clone, Debug)]
pub struct Restic {
    /// An image with restic.
    pub image: String,
    /// The Secret with its variables, in the pod's namespace.
    pub secret: String,
    /// The bytes that the pod requests for restic's cache and temporary files. With 0, it requests none.
    pub storage: u64,
    /// What the definition of the repository adds to the pod, if there is one.
    pub placement: Option<Placement>,
}

/// The ephemeral storage that a pod with restic requests by default. A LimitRange gives it a request of its own, and could refuse another one.
#[must_use]
pub fn default_storage(ranges: &[LimitRange]) -> u64 {
    let rules = ranges.iter().flat_map(LimitRange::rules);
    let mut amounts = rules.flat_map(|rule| [rule.min(), rule.max(), rule.default_limits(), rule.default_requests()]).flatten();
    if amounts.any(|amounts| amounts.get(EPHEMERAL_STORAGE).is_some()) { 0 } else { STORAGE }
}

impl Worker {
    /// What the definition of its repository adds to it.
    pub(crate) fn placement(&self) -> Option<&Placement> {
        self.restic.as_ref()?.placement.as_ref()
    }

    /// A CronJob whose Jobs are tried again `retries` times, and are ended after `deadline`.
    #[must_use]
    pub fn cron_job(&self, cron: &str, time_zone: &str, retries: i32, deadline: Duration) -> CronJob {
        // Without a deadline, a pod that never starts would keep all later Jobs from running.
        let job = JobSpec { active_deadline_seconds: i64::try_from(deadline.as_secs()).ok(), ..self.job_spec(retries) };
        let spec = CronJobSpec {
            schedule: cron.to_owned(),
            time_zone: Some(time_zone.to_owned()),
            concurrency_policy: Some("Forbid".to_owned()),
            job_template: JobTemplateSpec { metadata: None, spec: Some(job) },
            ..CronJobSpec::default()
        };
        let ports = self.egress_ports.as_ref().map(|ports| Vec::from_iter(ports.iter().map(u16::to_string)).join(","));
        let annotations = ports.map(|ports| entries([(names::EGRESS_PORTS, ports.as_str())]));
        CronJob {
            metadata: ObjectMeta { annotations, ..metadata(Some(&self.namespace), &self.name) },
            spec: Some(spec),
            status: None,
        }
    }

    /// A Job that runs once. Kubernetes deletes it a day after its end.
    #[must_use]
    pub fn job(&self) -> Job {
        let spec = JobSpec { ttl_seconds_after_finished: Some(24 * 3600), ..self.job_spec(0) };
        Job { metadata: metadata(Some(&self.namespace), &self.name), spec: Some(spec), status: None }
    }

    fn job_spec(&self, retries: i32) -> JobSpec {
        let template = PodTemplateSpec { metadata: Some(self.pod_metadata()), spec: Some(self.pod()) };
        JobSpec { backoff_limit: Some(retries), template, ..JobSpec::default() }
    }

    /// The `metadata` of the pod. The Job that archives the WAL is replaced within a minute, so it is not protected from an eviction.
    /// It would keep its node from ever being removed.
    #[must_use]
    pub fn pod_metadata(&self) -> ObjectMeta {
        let annotations = (!self.archives_wal()).then(|| entries(NO_CONSOLIDATION));
        let mut metadata = ObjectMeta { labels: Some(self.labels()), annotations, ..ObjectMeta::default() };
        if let Some(placement) = self.placement() {
            placement.label(&mut metadata);
        }
        metadata
    }

    fn archives_wal(&self) -> bool {
        matches!(self.arguments.as_slice(), [command, verb, ..] if command == "backup" && verb == "log")
    }

    /// The labels of the pod. All Jobs with the same Secret have the same ones, because they connect to the same repository.
    #[must_use]
    pub fn labels(&self) -> Texts {
        let repository = self.restic.as_ref().map_or_else(|| "snapshots".to_owned(), |restic| name(&restic.secret, "secret"));
        entries([(names::JOB_FOR, repository.as_str())])
    }

    /// Lets the pods with these labels reach DNS, the API server, HTTPS, the further ports, and the credentials for a bucket in their cloud.
    #[must_use]
    pub fn network_policy(&self) -> Option<NetworkPolicy> {
        let ports = [&network::HTTPS_AND_API_SERVERS, self.egress_ports.as_deref()?].concat();
        let credentials = self.restic.as_ref().map(|_| network::to_cloud_credentials());
        let egress = Vec::from_iter([Some(network::to_dns()), network::to_ports(&ports), credentials].into_iter().flatten());
        Some(NetworkPolicy::from_json(json!({
            "apiVersion": "networking.k8s.io/v1",
            "kind": "NetworkPolicy",
            "metadata": metadata(Some(&self.namespace), &self.name),
            "spec": {"podSelector": {"matchLabels": self.labels()}, "policyTypes": ["Egress"], "egress": egress},
        })))
    }

    /// The `spec` of the pod.
    #[must_use]
    pub fn pod(&self) -> PodSpec {
        // Kubernetes would replace `$(NAME)` in an argument by a variable of the Secret.
        let arguments: Vec<String> = self.arguments.iter().map(|argument| argument.replace('$', "$$")).collect();
        let pod = match &self.restic {
            Some(restic) => self.pod_with(restic, &arguments),
            None => {
                PodSpec { containers: vec![container("guardian", &self.image, &arguments, self.limits)], ..PodSpec::default() }
            }
        };
        let mut pod = PodSpec {
            service_account_name: Some(self.name.clone()),
            restart_policy: Some("Never".to_owned()),
            enable_service_links: Some(false),
            node_selector: Some(entries([("kubernetes.io/os", "linux")])),
            ..pod
        };
        if let Some(placement) = self.placement() {
            placement.place(&mut pod, &self.labels());
        }
        if self.archives_wal() {
            leave_lost_node(&mut pod);
        }
        pod
    }

    fn pod_with(&self, restic: &Restic, arguments: &[String]) -> PodSpec {
        let volume = Volume { name: "tmp".to_owned(), empty_dir: Some(EmptyDirVolumeSource::default()), ..Volume::default() };
        let files = Volume {
            name: "secret".to_owned(),
            secret: Some(SecretVolumeSource { secret_name: Some(restic.secret.clone()), ..SecretVolumeSource::default() }),
            ..Volume::default()
        };
        let install = Container {
            volume_mounts: Some(vec![mount(&volume, "/tmp")]),
            ..container("install", &self.image, &["backup", "install", PROGRAM].map(str::to_owned), self.limits)
        };
        // restic sizes its buffers by the processors of the node, and collects garbage only when its memory has doubled.
        let variables = [
            ("HOME", "/tmp".to_owned()),
            ("GOMAXPROCS", self.limits.cpu.div_ceil(1000).to_string()),
            ("GOMEMLIMIT", (self.limits.memory / 4 * 3).to_string()),
        ];
        let variables = variables.into_iter().chain(self.switches.iter().map(|name| (*name, "true".to_owned())));
        let secret = SecretEnvSource { name: restic.secret.clone(), optional: None };
        let mut resources = self.limits.resources();
        if restic.storage > 0 {
            // A limit would have the kubelet evict a Job whose cache has outgrown it.
            resources
                .requests
                .get_or_insert_default()
                .insert(EPHEMERAL_STORAGE.to_owned(), Quantity(quantity::size(restic.storage)));
        }
        let main = Container {
            resources: Some(resources),
            command: Some(vec![PROGRAM.to_owned()]),
            env: Some(variables.map(variable).collect()),
            env_from: Some(vec![EnvFromSource { secret_ref: Some(secret), ..EnvFromSource::default() }]),
            volume_mounts: Some(vec![mount(&volume, "/tmp"), mount(&files, SECRET_FILES)]),
            ..container(RESTIC, &restic.image, arguments, self.limits)
        };
        PodSpec {
            init_containers: Some(vec![install]),
            containers: vec![main],
            volumes: Some(vec![volume, files]),
            ..PodSpec::default()
        }
    }
}

/// Has Kubernetes remove a pod from a lost node at once. With a grace period, it would stay until the node is back. Its Job would not
/// end until then, and the CronJob would start no other one. The kubelet still gives a process 2 s, in which restic removes its lock.
fn leave_lost_node(pod: &mut PodSpec) {
    let briefly = |taint: &str| Toleration {
        key: Some(format!("node.kubernetes.io/{taint}")),
        operator: Some("Exists".to_owned()),
        effect: Some("NoExecute".to_owned()),
        toleration_seconds: Some(0),
        value: None,
    };
    // For each taint, the first toleration that matches counts.
    pod.tolerations.get_or_insert_default().splice(..0, ["unreachable", "not-ready"].map(briefly));
    pod.termination_grace_period_seconds = Some(0);
}

fn mount(volume: &Volume, path: &str) -> VolumeMount {
    VolumeMount { name: volume.name.clone(), mount_path: path.to_owned(), ..VolumeMount::default() }
}

fn variable((name, value): (&str, String)) -> EnvVar {
    EnvVar { name: name.to_owned(), value: Some(value), value_from: None }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use guardian_test_json::list;

    use super::*;

    fn restic(secret: &str, storage: u64) -> Option<Restic> {
        Some(Restic { image: "restic".to_owned(), secret: secret.to_owned(), storage, placement: None })
    }

    fn worker(restic: Option<Restic>) -> Worker {
        Worker {
            namespace: "backups".to_owned(),
            name: "job".to_owned(),
            image: "guardian".to_owned(),
            restic,
            limits: Limits { cpu: 20, memory: 1 << 30 },
            arguments: vec!["--database=$(RESTIC_PASSWORD)".to_owned()],
            switches: &[],
            egress_ports: Some(Vec::new()),
        }
    }

    #[test]
    fn a_long_job_is_protected_from_consolidation_and_selected_by_the_network_policy_of_its_secret() {
        let long = "s".repeat(253);
        for worker in [None, restic("bucket", 0), restic(&long, 0)].map(worker) {
            let job = json!(worker.job())["spec"]["template"].take();
            let scheduled = json!(worker.cron_job("* * * * *", "UTC", 0, Duration::ZERO));
            assert_eq!(scheduled["spec"]["jobTemplate"]["spec"]["template"], job);
            assert_eq!(job["metadata"]["annotations"]["karpenter.sh/do-not-disrupt"], "true");
            assert_eq!(job["metadata"]["annotations"]["cluster-autoscaler.kubernetes.io/safe-to-evict"], "false");
            assert_eq!(job["spec"]["nodeSelector"]["kubernetes.io/os"], "linux");
            assert_eq!(json!(worker.network_policy())["spec"]["podSelector"]["matchLabels"], job["metadata"]["labels"]);
            assert!(worker.labels().values().all(|value| value.len() <= 63));
        }
        let archiving = Worker { arguments: vec!["backup".to_owned(), "log".to_owned()], ..worker(None) };
        assert_eq!(archiving.pod_metadata().annotations, None);
        assert_eq!([archiving, worker(None)].map(|worker| worker.pod().termination_grace_period_seconds), [Some(0), None]);
        assert_ne!(worker(restic("bucket", 0)).labels(), worker(restic("other", 0)).labels());
    }

    #[test]
    fn restic_requests_storage_without_a_limit_unless_a_limit_range_decides() {
        let range = |rule| LimitRange::from_json(json!({"spec": {"limits": [rule]}}));
        assert_eq!(default_storage(&[range(json!({"default": {"ephemeral-storage": "100Mi"}}))]), 0);
        let storage = default_storage(&[range(json!({"max": {"memory": "1Gi"}}))]);
        let resources = json!(worker(restic("bucket", storage)).pod())["containers"][0]["resources"].take();
        assert_eq!(
            (&resources["requests"][EPHEMERAL_STORAGE], resources["limits"].get(EPHEMERAL_STORAGE)),
            (&json!("1Gi"), None)
        );
    }

    #[test]
    fn every_container_has_limits_and_no_argument_can_name_a_credential() {
        for pod in [None, restic("bucket", 0)].map(|restic| json!(worker(restic).pod())) {
            let expected = json!({"requests": {"cpu": "20m", "memory": "256Mi"}, "limits": {"cpu": "20m", "memory": "1Gi"}});
            assert!(
                list(&pod, "/initContainers").iter().chain(list(&pod, "/containers")).all(|one| one["resources"] == expected),
                "{pod}"
            );
            assert_eq!(pod["containers"][0]["args"], json!(["--database=$$(RESTIC_PASSWORD)"]));
        }
    }

    #[test]
    fn default_times_are_spread_over_the_hour_and_stay_the_same_for_a_name() {
        let times: BTreeSet<String> = (0..1000).map(|n| daily_within(3, &format!("shop/db-{n}"))).collect();
        assert_eq!(times, (0..60).map(|minute| format!("{minute} 3 * * *")).collect());
        assert_eq!(daily_within(3, "shop/db").replace(" 3 *", " 5 *"), daily_within(5, "shop/db"));
    }
}
