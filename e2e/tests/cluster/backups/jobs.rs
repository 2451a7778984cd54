//! Applies the output of `guardian backup schedule`, and runs its CronJobs.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use futures::FutureExt as _;
use guardian_e2e::{Failure, Kubectl, Namespace, Outcome, eventually, guardian, installation, until};
use k8s_openapi::api::batch::v1::Job;
use serde_json::{Value, json};

/// How long one of these tests may take.
pub(crate) const WITHIN: Duration = Duration::from_mins(13);

/// Waits as long as the test may take, because a Job can need longer than a single wait.
pub(crate) async fn patiently<T>(wait: impl AsyncFn() -> Outcome<T>) -> Outcome<T> {
    loop {
        match wait().await {
            Err(failure) if failure.is_timeout() => {}
            ended => return ended,
        }
    }
}

/// The CronJobs of a StatefulSet.
pub(crate) struct Jobs<'n> {
    /// The namespace in which they run.
    pub(crate) home: &'n Namespace,
    pub(crate) ns: &'n Namespace,
    pub(crate) set: &'n str,
}

impl Jobs<'_> {
    /// Runs `body` while the CronJobs exist. They are suspended and do not retry, so that the test decides what runs.
    pub(crate) async fn scheduled(&self, flags: &[&str], body: impl AsyncFnOnce() -> Outcome) -> Outcome {
        let command = self.schedule_command(flags);
        self.applied(&guardian(&Vec::from_iter(command.iter().map(String::as_str))).await?.ok()?.stdout, body).await
    }

    /// The arguments of `guardian` that write the CronJobs.
    pub(crate) fn schedule_command(&self, flags: &[&str]) -> Vec<String> {
        let secret = if flags.contains(&"--snapshots") { None } else { Some(format!("--secret={}/restic", self.home.name)) };
        // The test cluster does not enforce NetworkPolicies.
        let command = ["backup", "schedule", "-n", &self.ns.name, self.set, "--skip-isolation-test"];
        command.iter().chain(flags).map(|word| (*word).to_owned()).chain(secret).collect()
    }

    /// Like [`Self::scheduled`], for the output of that command.
    pub(crate) async fn applied(&self, output: &str, body: impl AsyncFnOnce() -> Outcome) -> Outcome {
        let manifests = suspended(output)?;
        let anywhere = Kubectl { namespace: String::new() };
        anywhere.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
        let ended = AssertUnwindSafe(Box::pin(body())).catch_unwind().await;
        anywhere.with_input(&["delete", "--wait=false", "--ignore-not-found", "-f", "-"], &manifests).await?;
        ended.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// The name of the CronJob of `backup` or `proof`, and of its ServiceAccount.
    pub(crate) fn name(&self, step: &str) -> String {
        format!("{}-{}-{step}", self.ns.name, self.set)
    }

    /// `kubectl` in the namespace of the copy.
    pub(crate) fn copy(&self) -> Kubectl {
        Kubectl { namespace: self.name("proof") }
    }

    /// Starts a Job, and returns its name.
    pub(crate) async fn start(&self, step: &str) -> Outcome<String> {
        let job = format!("{step}-{}", fastrand::u32(..));
        start_once(&self.home.kubectl, &job, &self.name(step)).await?;
        Ok(job)
    }

    /// Waits for the end of a Job, and checks its result and its log.
    pub(crate) async fn ends(&self, job: &str, succeeds: bool, words: &str) -> Outcome {
        let result =
            |job: &Job| job.status.as_ref().and_then(|status| status.succeeded.map(|_| true).or(status.failed.map(|_| false)));
        let has_ended = |job: &Job| result(job).map(drop).ok_or_else(|| "it runs".to_owned());
        let ended = patiently(async || until(&self.home.api(), job, "it has ended", has_ended).await).await?;
        let log = self.home.kubectl.run(&["logs", &format!("job/{job}")]).await?.ok()?.stdout;
        assert!(result(&ended) == Some(succeeds) && log.contains(words), "{job}: expected {succeeds} and `{words}`:\n{log}");
        assert!(!log.contains("-of-the-test-"), "a credential is in the log:\n{log}");
        let is_of_last_release = json!(ended.spec).to_string().contains(":released-");
        let lacks_permission = log.contains("is forbidden") || log.contains("cannot be listed, so");
        assert!(is_of_last_release || !lacks_permission, "the Job lacks a permission:\n{log}");
        Ok(())
    }

    pub(crate) async fn until_logged(&self, job: &str, words: &str) -> Outcome {
        eventually("the Job says so", async || {
            let log = self.home.kubectl.run(&["logs", &format!("job/{job}")]).await?.stdout;
            if log.contains(words) { Ok(()) } else { Err(Failure::Unexpected(log)) }
        })
        .await
    }

    pub(crate) async fn succeeds(&self, step: &str, words: &str) -> Outcome {
        self.ends(&self.start(step).await?, true, words).await
    }

    /// The failure is shown, and the last success stays what it was.
    pub(crate) async fn fails(&self, step: &str, words: &str) -> Outcome {
        let before = self.status().await?;
        self.ends(&self.start(step).await?, false, words).await?;
        let after = self.status().await?;
        assert_eq!(after["backups"][step]["succeeded"], before["backups"][step]["succeeded"]);
        assert!(after["problems"].to_string().contains(&format!("the last {step} has failed")), "{after}");
        Ok(())
    }

    pub(crate) async fn status(&self) -> Outcome<Value> {
        Ok(guardian(&["status", "-n", &self.ns.name, self.set, "-o", "json"]).await?.json()?["sets"][0].take())
    }
}

/// Creates a Job from a CronJob. One that stores the log ends after its first run.
pub(crate) async fn start_once(home: &Kubectl, job: &str, cron_job: &str) -> Outcome {
    let from = format!("--from=cronjob/{cron_job}");
    let mut manifest = home.run(&["create", "job", job, &from, "--dry-run=client", "-o", "json"]).await?.ok()?.json()?;
    if let Some(arguments) = manifest["spec"]["template"]["spec"]["containers"][0]["args"].as_array_mut() {
        arguments.retain(|word| !word.as_str().is_some_and(|word| word.starts_with("--for=")));
    }
    home.with_input(&["create", "-f", "-"], &manifest.to_string()).await?.ok().map(drop)
}

/// The output of `guardian backup schedule`, with CronJobs that are suspended and do not retry.
pub(crate) fn suspended(output: &str) -> Outcome<String> {
    let mut manifests = String::new();
    for document in output.split("---\n").skip(1) {
        let mut object: Value = serde_saphyr::from_str(document).map_err(|error| Failure::Unexpected(error.to_string()))?;
        if object["kind"] == "CronJob" {
            object["spec"]["suspend"] = json!(true);
            object["spec"]["jobTemplate"]["spec"]["backoffLimit"] = json!(0);
        }
        manifests += &format!("---\n{object}\n");
    }
    Ok(manifests)
}

/// The objects of the kinds that a copy has.
pub(crate) async fn objects(kubectl: &Kubectl) -> Outcome<String> {
    Ok(kubectl.run(&["get", "statefulsets,services,secrets,persistentvolumeclaims", "-o", "name"]).await?.ok()?.stdout)
}

/// Waits until only these objects are left.
pub(crate) async fn until_only(kubectl: &Kubectl, expected: &str) -> Outcome {
    eventually("the copy is deleted", async || {
        let left = objects(kubectl).await?;
        if left == expected { Ok(()) } else { Err(Failure::Unexpected(left)) }
    })
    .await
}

pub(crate) async fn kill_controllers() -> Outcome {
    let delete = ["delete", "pods", "-l", "app.kubernetes.io/name=guardian-controller", "--grace-period=1", "--ignore-not-found"];
    Kubectl { namespace: installation() }.run(&delete).await?.ok().map(drop)
}
