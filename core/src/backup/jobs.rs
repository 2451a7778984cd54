//! The CronJobs, Jobs and containers that run the guardian's commands in the cluster.

use std::time::Duration;

use serde_json::{Value, json};

use crate::policy::Resource;
use crate::{quantity, sha256};

/// The user of the guardian's image.
const USER: u32 = 65532;
/// Where the container with restic finds the guardian.
const PROGRAM: &str = "/tmp/guardian";
/// The name of the container that runs restic.
pub const RESTIC: &str = "restic";

/// The limits of a container. A namespace with a quota accepts no pod without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Thousandths of a processor.
    pub cpu: u64,
    /// Bytes.
    pub memory: u64,
}

impl Limits {
    /// Enough for the guardian without restic.
    pub const SMALL: Self = Self { cpu: 500, memory: 256 << 20 };

    fn resources(self) -> Value {
        let of = |cpu, memory| json!({"cpu": quantity::text(cpu, Resource::Cpu), "memory": quantity::size(memory)});
        json!({"requests": of(self.cpu.min(50), self.memory / 4), "limits": of(self.cpu, self.memory)})
    }
}

/// A container that meets the Pod Security Standard `restricted`.
#[must_use]
pub fn container(name: &str, image: &str, arguments: &[String], limits: Limits) -> Value {
    json!({
        "name": name,
        "image": image,
        "args": arguments,
        "resources": limits.resources(),
        "securityContext": {
            "runAsNonRoot": true,
            "runAsUser": USER,
            "runAsGroup": USER,
            "readOnlyRootFilesystem": true,
            "allowPrivilegeEscalation": false,
            "capabilities": {"drop": ["ALL"]},
            "seccompProfile": {"type": "RuntimeDefault"},
        },
    })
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
}

/// Where a pod gets restic and its settings.
#[derive(Clone, Debug)]
pub struct Restic {
    /// An image with restic.
    pub image: String,
    /// The Secret with its variables, in the pod's namespace.
    pub secret: String,
}

impl Worker {
    /// A CronJob whose Jobs are tried again `retries` times, and may each take `timeout`.
    #[must_use]
    pub fn cron_job(&self, cron: &str, time_zone: &str, retries: u32, timeout: Duration) -> Value {
        // Without a deadline, a pod that never starts would keep all later Jobs from running.
        let job =
            json!({"backoffLimit": retries, "activeDeadlineSeconds": 2 * timeout.as_secs(), "template": {"spec": self.pod()}});
        json!({
            "apiVersion": "batch/v1",
            "kind": "CronJob",
            "metadata": {"name": self.name, "namespace": self.namespace},
            "spec": {"schedule": cron, "timeZone": time_zone, "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job}},
        })
    }

    /// A Job that runs once. Kubernetes deletes it a day after its end.
    #[must_use]
    pub fn job(&self) -> Value {
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": self.name, "namespace": self.namespace},
            "spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": 24 * 3600, "template": {"spec": self.pod()}},
        })
    }

    /// The `spec` of the pod.
    #[must_use]
    pub fn pod(&self) -> Value {
        // Kubernetes would replace `$(NAME)` in an argument by a variable of the Secret.
        let arguments: Vec<String> = self.arguments.iter().map(|argument| argument.replace('$', "$$")).collect();
        let mut pod = match &self.restic {
            Some(restic) => self.pod_with(restic, &arguments),
            None => json!({"containers": [container("guardian", &self.image, &arguments, self.limits)]}),
        };
        json_patch::merge(
            &mut pod,
            &json!({"serviceAccountName": self.name, "restartPolicy": "Never", "enableServiceLinks": false}),
        );
        pod
    }

    fn pod_with(&self, restic: &Restic, arguments: &[String]) -> Value {
        let mounts = json!([{"name": "tmp", "mountPath": "/tmp"}]);
        let mut install = container("install", &self.image, &["backup", "install", PROGRAM].map(str::to_owned), self.limits);
        json_patch::merge(&mut install, &json!({"volumeMounts": mounts}));
        // restic sizes its buffers by the processors of the node, and collects garbage only when its memory has doubled.
        let variables = [
            ("HOME", "/tmp".to_owned()),
            ("GOMAXPROCS", self.limits.cpu.div_ceil(1000).to_string()),
            ("GOMEMLIMIT", (self.limits.memory / 4 * 3).to_string()),
        ];
        let mut main = container(RESTIC, &restic.image, arguments, self.limits);
        let settings = json!({
            "command": [PROGRAM],
            "env": variables.map(|(name, value)| json!({"name": name, "value": value})),
            "envFrom": [{"secretRef": {"name": restic.secret}}],
            "volumeMounts": mounts,
        });
        json_patch::merge(&mut main, &settings);
        json!({"initContainers": [install], "containers": [main], "volumes": [{"name": "tmp", "emptyDir": {}}]})
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::kubernetes::list;

    #[test]
    fn every_container_has_limits_and_no_argument_can_name_a_credential() {
        let worker = |restic| Worker {
            namespace: "backups".to_owned(),
            name: "job".to_owned(),
            image: "guardian".to_owned(),
            restic,
            limits: Limits { cpu: 20, memory: 1 << 30 },
            arguments: vec!["--database=$(RESTIC_PASSWORD)".to_owned()],
        };
        for pod in
            [None, Some(Restic { image: "restic".to_owned(), secret: "bucket".to_owned() })].map(|restic| worker(restic).pod())
        {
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
