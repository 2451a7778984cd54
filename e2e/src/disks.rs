//! Volumes with a real size limit. Only our own cluster has their StorageClass.

use serde_json::{Value, json};

use crate::{Failure, Namespace, Outcome, application, eventually};

/// Like [`application`], with a volume of 10 MiB that runs full and can be expanded.
#[must_use]
pub fn expandable(name: &str, replicas: u32) -> Value {
    let mut set = application(name, replicas);
    set["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = json!("csi-expandable");
    set
}

impl Namespace {
    /// Waits until `df` in a pod reports this size in MiB for a path.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_file_system_has(&self, pod: &str, path: &str, mebibytes: u32) -> Outcome {
        eventually(&format!("{path} in {pod} has {mebibytes} MiB"), async || {
            let table = self.kubectl.exec(pod, &["df", "-Pm", path]).await?;
            let size = table.lines().last().and_then(|line| line.split_whitespace().nth(1)?.parse().ok());
            if size == Some(mebibytes) { Ok(()) } else { Err(Failure::Unexpected(table)) }
        })
        .await
    }

    /// Waits until this many members have finished the hooks of their first start.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn until_members(&self, set: &str, members: usize) -> Outcome {
        self.settled(set).await?;
        let joined = self.until_ledger(set, "all members have joined", |ledger| {
            let state = &ledger.state;
            if state.answered.len() == members && state.episodes.is_empty() { Ok(()) } else { Err(format!("{state:?}")) }
        });
        joined.await.map(drop)
    }
}
