//! `guardian backup schedule`: writes the manifests of the CronJobs that make and prove backups.

use std::io::{self, Write as _};
use std::time::Duration;

use guardian_core::names;
use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use super::container::small_container;
use super::database::{DUMP, Database, LOAD, Target, VERIFY};
use super::job::{self, BACKUP, PROOF};
use super::live;
use super::place::{PROOF_OF, Place};
use super::prove::{self, Proof};
use super::rights::Rights;
use crate::cli::cluster::call;
use crate::cli::connection::Connection;
use crate::cli::failure::Failure;
use crate::cli::{diff, enable, manifests, restore};

const POD_SECURITY: &str = "pod-security.kubernetes.io/enforce";
/// Where the container with restic finds the guardian.
const PROGRAM: &str = "/tmp/guardian";
/// How often a failed backup is tried again, as when a drain has ended its dump. A proof is tried again once.
const RETRIES: u32 = 3;

/// Write the CronJobs that make backups and prove that they restore
///
/// Prints two CronJobs, their ServiceAccounts and permissions, and an isolated namespace for the copy in which backups are restored. It changes nothing:
/// apply the output, or commit it. With --snapshots, there is only a CronJob for proofs, because the policy has the schedule of snapshots.
///
/// The CronJobs run in the namespace of the Secret. Choose one that is not enabled, so that the controller cannot reach the bucket's credentials.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup schedule -n shop postgres --secret backups/restic --keep-days 14 > backups.yaml
  guardian backup schedule -n shop postgres --secret backups/restic --backup-at '0 * * * *' --prove-at '30 5 * * 0'
  guardian backup schedule -n shop postgres --snapshots")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    /// The Secret with restic's variables, such as RESTIC_REPOSITORY and RESTIC_PASSWORD
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = secret, required_unless_present = "snapshots", conflicts_with = "snapshots")]
    secret: Option<(String, String)>,
    /// When backups are made
    #[arg(long, value_name = "CRON", default_value = "0 3 * * *", conflicts_with = "snapshots")]
    backup_at: String,
    /// When the latest one is proven
    #[arg(long, value_name = "CRON", default_value = "0 5 * * *")]
    prove_at: String,
    /// Time zone of both schedules
    #[arg(long, value_name = "ZONE", default_value = "UTC")]
    time_zone: String,
    /// Only make backups, for a StatefulSet of which no copy can be started
    #[arg(long, conflicts_with_all = ["snapshots", "prove_at", "keep_days", "max_age"])]
    no_proof: bool,
    /// How long a backup or a proof may take
    #[arg(long, value_name = "DURATION", value_parser = job::duration, default_value = "6h")]
    timeout: Duration,
    /// An image with restic 0.17 or newer
    #[arg(long, value_name = "IMAGE", default_value = "restic/restic:0.18.1")]
    restic_image: String,
    #[command(flatten)]
    proof: Proof,
}

fn secret(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('/').filter(|(namespace, name)| !namespace.is_empty() && !name.is_empty() && !name.contains('/'));
    let (namespace, name) = parts.ok_or("write the namespace and the name of the Secret, such as backups/restic")?;
    Ok((namespace.to_owned(), name.to_owned()))
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    let job_flags = args.job_flags().map_err(Failure::usage)?;
    args.target.open(connection, async |database| {
        let stem = Place::stem(database, args.proof.name.as_ref());
        restore::name(&format!("{stem}-{BACKUP}"))
            .map_err(|_| Failure::usage(format!("{stem}-{BACKUP} cannot be the name of a CronJob: choose a short --name")))?;
        let image = database.image(args.proof.image.as_ref()).await?;
        let writer = Writer { args, database, stem, image, job_flags };
        for object in [writer.backups().await?, writer.proofs().await?].concat() {
            write!(io::stdout(), "---\n{}", diff::yaml(&manifests::stored(&object))?)?;
        }
        let (home, first) = (writer.home(), format!("{}-{}", writer.stem, if args.secret.is_some() { BACKUP } else { PROOF }));
        say!("Alerts begin with the first run. After applying this, run: kubectl create job -n {home} --from=cronjob/{first} {first}-first");
        Ok(())
    })
}

impl Args {
    /// The flags that both CronJobs have.
    fn job_flags(&self) -> Result<Vec<String>, String> {
        let mut flags = vec![format!("--timeout={}s", self.timeout.as_secs())];
        for (what, cron, is_wanted) in
            [("backups", &self.backup_at, self.secret.is_some()), ("proofs", &self.prove_at, !self.no_proof)]
        {
            let schedule = job::schedule(&format!("{cron} {}", self.time_zone))?;
            flags.extend(is_wanted.then(|| format!("--expect-{what}={schedule}")));
        }
        Ok(flags)
    }
}

struct Writer<'a> {
    args: &'a Args,
    database: &'a Database,
    stem: String,
    image: String,
    job_flags: Vec<String>,
}

impl Writer<'_> {
    /// The namespace of the CronJobs.
    fn home(&self) -> &str {
        self.args.secret.as_ref().map_or(&self.database.namespace, |(namespace, _)| namespace)
    }

    async fn backups(&self) -> Result<Vec<Value>, Failure> {
        let Some((home, _)) = &self.args.secret else { return Ok(Vec::new()) };
        self.database.policy_with(&[DUMP]).await?;
        if self.database.cluster.namespace(home).await.is_ok_and(|namespace| namespace.enabled) {
            say!("Warning: {home} is enabled, so the controller may exec into the pods that have the bucket's credentials");
        }
        let name = format!("{}-{BACKUP}", self.stem);
        let mut all = Rights::of_backup(self.database).manifests(home, &name);
        all.push(self.cron_job(&name, &self.args.backup_at, RETRIES, &self.arguments("create", Vec::new())));
        Ok(all)
    }

    /// What would fail every proof is refused here already.
    async fn proofs(&self) -> Result<Vec<Value>, Failure> {
        let (proof, mut all) = (&self.args.proof, Vec::new());
        let place = proof.place(self.database);
        if self.args.no_proof {
            return Ok(all);
        } else if proof.snapshots {
            prove::policy_for_snapshots(self.database).await?;
        } else {
            self.database.policy_with(&[LOAD, VERIFY]).await?;
            let copy = live::empty_copy(self.database, &place.namespace).await;
            copy.map_err(|error| format!("{error}\nWith --no-proof, backups are made but not proven."))?;
            all.extend(self.namespace_for_copies(&place.namespace).await?);
        }
        let name = format!("{}-{PROOF}", self.stem);
        all.push(place.network_policy());
        all.extend(Rights::of_proof(&place).manifests(self.home(), &name));
        all.push(self.cron_job(&name, &self.args.prove_at, 1, &self.arguments("prove", proof.flags(&self.image))));
        Ok(all)
    }

    /// An enabled namespace. Its Pod Security Standard limits what the permission to create StatefulSets there can be used for.
    async fn namespace_for_copies(&self, name: &str) -> Result<[Value; 2], Failure> {
        let Database { cluster, namespace, installation, .. } = self.database;
        let (namespaces, original) = (Api::<Namespace>::all(cluster.client.clone()), self.database.full_name());
        let existing = call(format!("read the namespace {name}"), namespaces.get_opt(name)).await?;
        if existing.is_some_and(|existing| existing.annotations().get(PROOF_OF) != Some(&original)) {
            return Err(format!("the namespace {name} exists, and is not for proofs of {original}: choose another --name").into());
        }
        let own = call(format!("read the namespace {namespace}"), namespaces.get(namespace)).await?;
        let labels =
            json!({(names::ENABLED): "true", POD_SECURITY: own.labels().get(POD_SECURITY).map_or("baseline", String::as_str)});
        let metadata = json!({"name": name, "labels": labels, "annotations": {PROOF_OF: original}});
        let mut binding = enable::binding(installation);
        binding.metadata.namespace = Some(name.to_owned());
        Ok([json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}), json!(binding)])
    }

    fn arguments(&self, verb: &str, flags: Vec<String>) -> Value {
        json!([vec!["backup".to_owned(), verb.to_owned()], self.database.arguments(), self.job_flags.clone(), flags].concat())
    }

    fn cron_job(&self, name: &str, schedule: &str, retries: u32, arguments: &Value) -> Value {
        let mut pod = match &self.args.secret {
            Some((_, secret)) => self.pod_with_restic(secret, arguments),
            None => json!({"containers": [small_container("guardian", &self.image, arguments)]}),
        };
        json_patch::merge(&mut pod, &json!({"serviceAccountName": name, "restartPolicy": "Never", "enableServiceLinks": false}));
        // Without a deadline, a pod that never starts would keep all later Jobs from running.
        let job =
            json!({"backoffLimit": retries, "activeDeadlineSeconds": 2 * self.args.timeout.as_secs(), "template": {"spec": pod}});
        json!({
            "apiVersion": "batch/v1",
            "kind": "CronJob",
            "metadata": {"name": name, "namespace": self.home()},
            "spec": {"schedule": schedule, "timeZone": self.args.time_zone, "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job}},
        })
    }

    fn pod_with_restic(&self, secret: &str, arguments: &Value) -> Value {
        let mounts = json!([{"name": "tmp", "mountPath": "/tmp"}]);
        let mut install = small_container("install", &self.image, &json!(["backup", "install", PROGRAM]));
        json_patch::merge(&mut install, &json!({"volumeMounts": mounts}));
        let mut restic = small_container("restic", &self.args.restic_image, arguments);
        let settings = json!({
            "command": [PROGRAM],
            "env": [{"name": "HOME", "value": "/tmp"}],
            "envFrom": [{"secretRef": {"name": secret}}],
            "volumeMounts": mounts,
            // The memory that restic needs grows with the repository.
            "resources": {"requests": {"memory": "256Mi"}, "limits": null},
        });
        json_patch::merge(&mut restic, &settings);
        json!({"initContainers": [install], "containers": [restic], "volumes": [{"name": "tmp", "emptyDir": {}}]})
    }
}
