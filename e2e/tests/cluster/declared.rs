//! Backups that a policy declares. The repository is set up with the manifests of the guide.

mod faults;
mod life;
pub(crate) mod losses;
mod repositories;

use std::panic::{AssertUnwindSafe, resume_unwind};

use futures::FutureExt as _;
use guardian_e2e::page::{files, read, root};
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, namespace, shell_within};

use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::{WITHIN, patiently, start_once};

const PAGE: &str = "docs/guide/kubectl.md";

/// The namespaces that stand for `shop` and `backups` of the manual.
pub(crate) struct Site<'a> {
    pub(crate) ns: &'a Namespace,
    pub(crate) bucket: &'a Bucket<'a>,
}

/// Runs `body` with a repository in a bucket, which the namespace may use.
pub(crate) async fn with_site(name: &str, body: impl AsyncFnOnce(&Site<'_>) -> Outcome) -> Outcome {
    with_bucket(async |bucket| {
        namespace::not_enabled_within(name, WITHIN, async |ns| {
            let site = Site { ns, bucket };
            site.apply(&site.file("repository.yaml")?).await?;
            let ended = AssertUnwindSafe(Box::pin(body(&site))).catch_unwind().await;
            site.shell("kubectl delete --ignore-not-found --wait=false namespace/shop-proofs clusterrolebinding/guardian-repository-backups")
                .await?;
            ended.unwrap_or_else(|panic| resume_unwind(panic))
        })
        .await
    })
    .await
}

impl Site<'_> {
    /// Puts the test's namespaces into a text of the manual. The test cluster does not enforce NetworkPolicies.
    pub(crate) fn localize(&self, text: &str) -> String {
        let with_shop =
            ["-n shop", "namespace: shop", "name: shop", "namespace shop", "namespace/shop", "[shop]", "of: shop", "/shop."];
        let with_backups = ["-n backups", "namespace: backups", "backups/restic", "repository-backups"];
        let text = text.replace("    namespaces: [shop]\n", "    namespaces: [shop]\n    proofs: {skipIsolationTest: true}\n");
        let text = with_shop.iter().fold(text, |text, words| text.replace(words, &words.replace("shop", &self.ns.name)));
        with_backups.iter().fold(text, |text, words| text.replace(words, &words.replace("backups", &self.bucket.ns.name)))
    }

    /// A file that the guide shows.
    pub(crate) fn file(&self, name: &str) -> Outcome<String> {
        let page = read(PAGE)?;
        let found = files(&page).find(|(found, _)| *found == name);
        Ok(self.localize(found.ok_or_else(|| Failure::Unexpected(format!("the manual has no file {name}")))?.1))
    }

    pub(crate) async fn apply(&self, manifests: &str) -> Outcome {
        Kubectl { namespace: String::new() }.with_input(&["apply", "-f", "-"], manifests).await?.ok().map(drop)
    }

    /// Enables the namespace, and allows it to use the repository.
    async fn enable(&self) -> Outcome {
        self.apply(&self.file("namespace.yaml")?).await?;
        self.apply(&self.file("shop-backups.yaml")?).await
    }

    pub(crate) async fn shell(&self, line: &str) -> Outcome<Done> {
        shell_within(&root(), &format!("set -eo pipefail\n{}", self.localize(line)), WITHIN).await
    }

    /// Runs one of the scheduler's CronJobs now, and waits for its success.
    pub(crate) async fn run(&self, set: &str, work: &str) -> Outcome {
        let cron_job = format!("{}.{set}.{work}", self.ns.name);
        self.shell(&format!("kubectl -n backups wait --for=create cronjob/shop.{set}.{work} --timeout=5m")).await?.ok()?;
        let job = format!("{work}-{}", fastrand::u32(..));
        start_once(&self.bucket.ns.kubectl, &job, &cron_job).await?;
        self.until_complete(&job).await
    }

    /// Waits for a Job that the scheduler starts itself, such as `postgres.first-backup`.
    pub(crate) async fn until_first(&self, name: &str) -> Outcome {
        self.until_complete(&format!("{}.{name}", self.ns.name)).await
    }

    async fn until_complete(&self, job: &str) -> Outcome {
        let home = &self.bucket.ns.kubectl;
        let has_succeeded = async || match home.get("job", job).await?["status"]["conditions"].to_string() {
            conditions if conditions.contains("\"Complete\"") => Ok(true),
            conditions if conditions.contains("\"Failed\"") => Ok(false),
            conditions => Err(Failure::Unexpected(conditions)),
        };
        let has_succeeded = patiently(async || eventually("the Job has ended", &has_succeeded).await).await?;
        let log = home.run(&["logs", &format!("job/{job}")]).await?.stdout;
        let is_clean = !["is forbidden", "cannot be listed", "-of-the-test-"].iter().any(|words| log.contains(words));
        if has_succeeded && is_clean { Ok(()) } else { Err(Failure::Unexpected(format!("the Job {job} has printed:\n{log}"))) }
    }

    /// Waits until `kubectl` shows an Event with these words.
    async fn until_event(&self, kind: &str, words: &str) -> Outcome {
        let is_shown = async || {
            let events = self.events(kind).await?;
            if events.contains(words) { Ok(()) } else { Err(Failure::Unexpected(events)) }
        };
        patiently(async || eventually(words, &is_shown).await).await
    }

    /// The reasons and the messages of the StatefulSets' Events of one type.
    async fn events(&self, kind: &str) -> Outcome<String> {
        let selector = format!("--field-selector=type={kind},involvedObject.kind=StatefulSet");
        let columns = "--output=custom-columns=:.reason,:.message";
        Ok(self.ns.kubectl.run(&["get", "events", &selector, columns, "--no-headers"]).await?.ok()?.stdout)
    }

    /// Excuses the deletion of all present PVCs.
    pub(crate) async fn expect_loss(&self) -> Outcome {
        for claim in self
            .ns
            .kubectl
            .run(&["get", "pvc", "-o", "jsonpath={.items[*].metadata.name}"])
            .await?
            .ok()?
            .stdout
            .split_whitespace()
        {
            self.ns.expect_deletion(claim).await;
        }
        Ok(())
    }

    async fn delete_namespace(&self) -> Outcome {
        self.expect_loss().await?;
        // A rebuilt cluster has no Jobs either.
        self.shell("kubectl delete namespace shop; kubectl -n backups delete jobs --all").await?.ok().map(drop)
    }
}
