//! An S3 server with a restic repository, in the namespace in which the CronJobs run.

use guardian_e2e::page::{read, root, scripts_after};
use guardian_e2e::{Done, Namespace, Outcome, namespace, shell_within};
use serde_json::{Value, json};

use super::jobs::WITHIN;

const KEY: &str = "key-of-the-test-bucket";

pub(crate) struct Bucket<'n> {
    pub(crate) ns: &'n Namespace,
    variables: Value,
}

pub(crate) async fn with_bucket(body: impl AsyncFnOnce(&Bucket<'_>) -> Outcome) -> Outcome {
    namespace::not_enabled_within("bucket", WITHIN, async |ns| Box::pin(body(&Bucket::start(ns).await?)).await).await
}

impl<'n> Bucket<'n> {
    pub(crate) async fn start(ns: &'n Namespace) -> Outcome<Self> {
        // With a cache time of 0, rclone would use a whole processor while it is idle.
        let serve =
            format!("rclone serve s3 /tmp/s3 --addr :9000 --auth-key test,{KEY} --dir-cache-time 100ms $(cat /tmp/flags)");
        let script = format!(
            "mkdir /tmp/s3; : > /tmp/flags; while sleep 1; do [ -e /tmp/down ] || {{ {serve} & echo $! > /tmp/pid; wait; }}; done"
        );
        let resources = json!({"requests": {"cpu": "100m"}});
        let probe = json!({"tcpSocket": {"port": 9000}, "periodSeconds": 1});
        let server = json!({
            "name": "s3", "image": "rclone/rclone:1.73.3", "command": ["sh", "-c", script],
            "readinessProbe": probe, "resources": resources,
        });
        let spec = json!({"containers": [server], "terminationGracePeriodSeconds": 1});
        let metadata = json!({"name": "s3", "labels": {"app": "s3"}});
        let open = json!({"podSelector": {"matchLabels": metadata["labels"]}, "ingress": [{"ports": [{"port": 9000}]}]});
        let pod = [
            json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": open}),
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}),
        ];
        guardian_e2e::eventually("the namespace accepts pods", async || ns.kubectl.apply_objects(&pod).await).await?;
        let ip = ns.ready("s3").await?.status.and_then(|status| status.pod_ip).unwrap_or_default();
        let variables = json!({
            "RESTIC_REPOSITORY": format!("s3:http://{ip}:9000/backups"),
            "RESTIC_PASSWORD": "password-of-the-test-repository",
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": KEY,
        });
        let mut secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "restic"}, "stringData": variables});
        // A proxy for the bucket must not be used for the API server. This bucket speaks HTTP, so nothing uses it.
        secret["stringData"]["HTTPS_PROXY"] = json!("http://127.0.0.1:9");
        ns.kubectl.apply_objects(&[secret]).await?;
        let restricted = "pod-security.kubernetes.io/enforce=restricted";
        ns.kubectl.run(&["label", "namespace", &ns.name, restricted, "--overwrite"]).await?.ok()?;
        let bucket = Self { ns, variables };
        bucket.shell("restic init").await?.ok()?;
        Ok(bucket)
    }

    /// Runs a command line outside of the cluster, with restic's variables.
    pub(crate) async fn shell(&self, line: &str) -> Outcome<Done> {
        let variables = self.assignments();
        let cache = r#"RESTIC_CACHE_DIR=$(mktemp -d); trap 'rm -r "$RESTIC_CACHE_DIR"' EXIT"#;
        shell_within(&root(), &format!("export {variables}{cache}\n{line}"), WITHIN).await
    }

    /// restic's variables for a shell.
    pub(crate) fn assignments(&self) -> String {
        self.variables.as_object().into_iter().flatten().map(|(name, value)| format!("{name}={value} ")).collect()
    }

    /// Runs the runbook's steps for a damaged repository. `edit` fits them to the test's database.
    pub(crate) async fn repair(&self, edit: impl Fn(String) -> String) -> Outcome<Done> {
        let steps = scripts_after(&read("docs/runbook.md")?, "Repair a damaged repository").concat();
        let steps = edit(steps.replace("backup prove", "backup prove --skip-isolation-test"));
        self.shell(&format!("set -e; cd $RESTIC_CACHE_DIR\n{steps}")).await?.ok()
    }

    /// The number of backups in the repository.
    pub(crate) async fn count(&self) -> Outcome<usize> {
        Ok(self.shell("restic snapshots --no-lock --json --path /dump").await?.json()?.as_array().map_or(0, Vec::len))
    }

    /// Starts the server again with these flags.
    pub(crate) async fn restart(&self, flags: &str) -> Outcome {
        let restart = format!(
            "echo '{flags}' > /tmp/flags; old=$(cat /tmp/pid); kill -9 $old; while grep -qx $old /tmp/pid; do sleep 1; done"
        );
        self.on_server(&restart).await?;
        self.count().await.map(drop)
    }

    /// Runs a script in the server's pod, in the directory with the repository's data files.
    pub(crate) async fn on_server(&self, script: &str) -> Outcome<String> {
        self.ns.kubectl.exec("s3", &["sh", "-ec", &format!("cd /tmp/s3/backups/data; {script}")]).await
    }
}
