//! What a test does in the namespace of a drill, during a `manual` incident.

use std::collections::BTreeSet;

use guardian_objects::names;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;

use crate::{Failure, Namespace, Outcome, eventually, guardian, installation, unwrapped};

impl Namespace {
    /// The name of the pod with the drill's clients.
    pub const CLIENTS: &str = "guardian-drill";

    /// Waits until a pod has the primary's label.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn primary(&self) -> Outcome<Pod> {
        let labelled = ListParams::default().labels(&format!("{}=primary", names::ROLE));
        eventually("a pod is the primary", async || {
            let pods = self.api::<Pod>().list(&labelled).await?.items;
            pods.into_iter().next().ok_or_else(|| Failure::Unexpected("no pod has the label".to_owned()))
        })
        .await
    }

    /// The numbers that the database has acknowledged to the clients in this pod.
    ///
    /// # Errors
    /// If its log cannot be read.
    pub async fn acknowledged(&self, clients: &str) -> Outcome<BTreeSet<u64>> {
        let log = self.kubectl.run(&["logs", clients]).await?.ok()?.stdout;
        Ok(log.lines().filter_map(|line| line.strip_prefix("ok ")?.parse().ok()).collect())
    }

    /// Waits until the clients in this pod have so many further acknowledgements.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn writes_go_on(&self, clients: &str, count: usize) -> Outcome {
        let before = eventually("the clients run", async || self.acknowledged(clients).await).await?.len();
        eventually("further writes are acknowledged", async || match self.acknowledged(clients).await?.len() - before {
            more if more >= count => Ok(()),
            more => Err(Failure::Unexpected(format!("there are only {more}"))),
        })
        .await
    }

    /// The numbers that the policy's `drill.list` prints in a pod.
    ///
    /// # Errors
    /// If it does not succeed in time.
    pub async fn numbers(&self, pod: &str) -> Outcome<BTreeSet<u64>> {
        let list = ["env", "GUARDIAN_HOOK=drill.list", "/guardian-drill/list"];
        let output = eventually("the member lists its numbers", async || self.kubectl.exec(pod, &list).await).await?;
        Ok(output.lines().flat_map(str::parse).collect())
    }

    /// Waits until a record of the StatefulSet's history has these words.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_history_says(&self, set: &str, words: &str) -> Outcome {
        let said = self.until_ledger(set, words, |ledger| {
            let is_there = ledger.records().any(|record| record.message.contains(words));
            if is_there { Ok(()) } else { Err(format!("the last record is {:?}", ledger.records().last())) }
        });
        said.await.map(drop)
    }

    /// Waits until `guardian status` prints these words.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_status_says(&self, set: &str, words: &str) -> Outcome {
        eventually(&format!("the status says: {words}"), async || {
            let done = guardian(&["status", "-n", &self.name, set, "--installation", &installation()]).await?.ok()?;
            let said = done.stdout + &done.stderr;
            if unwrapped(&said).contains(words) { Ok(()) } else { Err(Failure::Unexpected(said)) }
        })
        .await
    }

    /// Asks for this number of replicas.
    ///
    /// # Errors
    /// If that is denied.
    pub async fn scale_to(&self, set: &str, replicas: u32) -> Outcome {
        self.kubectl.run(&["scale", "statefulset", set, &format!("--replicas={replicas}")]).await?.ok().map(drop)
    }

    /// Waits until the StatefulSet has this number of pods. After a scale-in, that is when the members have left.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_it_has(&self, set: &str, replicas: u32) -> Outcome {
        eventually(&format!("{set} has {replicas} pods"), async || {
            let stored = self.kubectl.get("statefulset", set).await?;
            let is_there = stored["spec"]["replicas"] == replicas && stored["status"]["replicas"] == replicas;
            if is_there { Ok(()) } else { Err(Failure::Unexpected(stored["status"].to_string())) }
        })
        .await
    }
}
