//! Every command that a page shows is typed into a shell as it is written, with a Redis in the place of the reader's. One of them drains a node.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use guardian_e2e::page::{WITH_REDIS, read, root, typed};
use guardian_e2e::{Failure, Namespace, Outcome, guardian_started, namespace, node, shell, whole_policy};
use guardian_objects::names;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use tokio::io::{AsyncBufReadExt as _, BufReader};

use crate::ALONE;

/// The beginnings of commands that need something else than a running Redis.
const ELSEWHERE: [&str; 9] = [
    // cluster::lives: volumes that are older than the policy
    "guardian adopt ",
    // cluster::policies: the page shows how it is refused
    "kubectl apply -f policy.yaml",
    // cluster::prometheus has one without its operator
    "kubectl get prometheus ",
    // release/test.sh and release/test-publication.sh: the files of a release
    "cosign ",
    "guardian install ",
    "helm ",
    "sha256sum ",
    "sudo ",
    "tar ",
];
const SET: &str = "redis";
/// What some pages assume that the policy has.
const MORE: &str = "    traffic: {services: [redis-clients]}
    tasks:
      nightly: {script: nightly.sh, target: \"role:replica\", schedule: \"0 3 * * *\"}
";
const CLIENTS: &str = "apiVersion: v1
kind: Service
metadata: {name: redis-clients}
spec: {selector: {app: redis}, ports: [{port: 6379}]}
";

#[tokio::test]
async fn alone_every_command_on_a_page_works_as_written() -> Outcome {
    let _alone = ALONE.lock().await;
    namespace::enabled_within("pages", Duration::from_secs(600), async |ns| {
        let folder = tempfile::tempdir().map_err(|error| Failure::Run("a folder".to_owned(), error))?;
        let mut reader = Reader { ns, folder: folder.path(), snapshot: String::new() };
        reader.begin().await?;
        let mut failed = Vec::new();
        for page in WITH_REDIS {
            for line in typed(&read(&format!("docs/{page}.md"))?) {
                if !ELSEWHERE.iter().any(|begin| line.starts_with(begin))
                    && let Err(error) = reader.types(&line).await
                {
                    // The commands after a timeout would wait for the same thing.
                    if error.is_timeout() && failed.is_empty() {
                        return Err(error.during(format!("{page}: {line}")));
                    }
                    failed.push(format!("{page}: {error}"));
                }
            }
        }
        assert!(failed.is_empty(), "{}", failed.join("\n"));
        Ok(())
    })
    .await
}

/// Somebody who does what the pages say, with his own StatefulSet.
struct Reader<'a> {
    ns: &'a Namespace,
    folder: &'a Path,
    /// The name of the snapshots that he has taken.
    snapshot: String,
}

impl Reader<'_> {
    /// What the pages take for granted: the StatefulSet `redis` in the namespace `shop`, with a policy that has tasks and looks after a Service.
    async fn begin(&self) -> Outcome {
        let cannot = |error| Failure::Run("preparing a folder".to_owned(), error);
        symlink(root().join("examples"), self.folder.join("examples")).map_err(cannot)?;
        let own = self.folder.join(&self.ns.name);
        fs::create_dir(&own).map_err(cannot)?;
        let policy = whole_policy("redis-failover").replace("redis-policy", SET).replace("    tasks:\n", MORE);
        let policy = format!("{policy}  nightly.sh: |\n    #!/bin/sh\n    redis-cli save\n");
        let set = read("examples/redis-failover/statefulset.yaml")?.replace("redis-sts", SET);
        fs::write(own.join("redis.yaml"), format!("{policy}---\n{CLIENTS}---\n{set}")).map_err(cannot)?;
        self.ns.kubectl.apply(&own).await?;
        self.ns.settled(SET).await.map(drop)
    }

    async fn types(&mut self, line: &str) -> Outcome {
        self.until_settled().await?;
        if line.starts_with("guardian run") || line.starts_with("guardian snapshot") {
            self.until_rejoined().await?;
        }
        // `alone::drain` has the other one, whose replicas may need a minute to find it again after a restart.
        let replicas = ListParams::default().labels(&format!("{}=replica", names::ROLE));
        let drained = self.ns.api::<Pod>().list(&replicas).await?.items.first().map(node).unwrap_or_default();
        let own = [
            ("shop", &*self.ns.name),
            ("redis-sts", SET),
            ("node-1", &drained),
            ("redis:7.4", "redis:7"),
            // The test cluster does not enforce NetworkPolicies.
            ("restore snapshot", "restore snapshot --skip-isolation-test"),
            ("20261121-120000", &self.snapshot),
        ];
        let line = own.iter().fold(line.to_owned(), |line, (theirs, own)| line.replace(theirs, own));
        if line.contains("dashboard") {
            return says_something(&line).await;
        }
        let done = shell(self.folder, &line).await;
        if line.contains("kubectl drain") {
            self.ns.kubectl.run(&["uncordon", &drained]).await?.ok()?;
        }
        if line.contains("copy.yaml") {
            self.ns.kubectl.run(&["delete", "statefulset", "redis-copy", "--ignore-not-found"]).await?.ok()?;
        }
        let done = done?;
        if line.starts_with("guardian scan") {
            assert_eq!(done.code, Some(3), "this Redis has no backup, which is a high risk: {done:?}");
            return Ok(());
        }
        let done = done.ok()?;
        assert!(!line.contains("--dry-run") || done.stdout.ends_with(": script nightly.sh (dry run)\n"), "{}", done.stdout);
        if let Some((_, taken)) = done.stdout.split_once("data-redis-0-") {
            self.snapshot = taken.split_whitespace().next().unwrap_or_default().to_owned();
        }
        Ok(())
    }

    /// The drain may evict the leading controller. Its successor holds an update until each pod has been ready for two minutes, because it
    /// cannot know whether the pod was flapping. That is longer than one wait.
    async fn until_settled(&self) -> Outcome {
        match self.ns.settled(SET).await {
            Err(error) if error.is_timeout() => self.ns.settled(SET).await.map(drop),
            outcome => outcome.map(drop),
        }
    }

    /// A replica is ready while its `rejoin` still copies the data, and a pod runs one operation at a time.
    async fn until_rejoined(&self) -> Outcome {
        let mut pods = Vec::new();
        for ordinal in 0..3 {
            pods.extend(self.ns.api::<Pod>().get_opt(&format!("{SET}-{ordinal}")).await?);
        }
        let rejoined = self.ns.until_ledger(SET, "every pod has rejoined", |ledger| {
            let is_known =
                |pod: &Pod| ledger.state.answered.values().any(|start| Some(&start.pod_uid) == pod.metadata.uid.as_ref());
            let is_idle = pods.iter().all(is_known) && ledger.state.episodes.values().all(|episode| episode.hook != "rejoin");
            if is_idle { Ok(()) } else { Err(format!("{:?}", ledger.state.episodes)) }
        });
        rejoined.await.map(drop)
    }
}

/// This goes on until it is stopped.
async fn says_something(line: &str) -> Outcome {
    let words: Vec<&str> = line.split_whitespace().skip(1).collect();
    let mut running = guardian_started(&words)?;
    let output = running.stdout.take().ok_or_else(|| Failure::Unexpected("no output".to_owned()))?;
    let said = BufReader::new(output).lines().next_line().await.map_err(|error| Failure::Run(line.to_owned(), error))?;
    assert!(said.is_some(), "{line} ended without a word");
    Ok(())
}
