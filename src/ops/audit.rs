//! Reads the webhook's decisions from the logs of its replicas, or from files.

mod entry;
mod source;

pub(crate) use entry::{Entry, Filter};
use futures::stream::{Stream, StreamExt as _, select_all, unfold};
use jiff::Timestamp;
pub(crate) use source::Source;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;

async fn replicas(cluster: &Cluster) -> Result<Vec<String>, Failure> {
    Ok(cluster.webhook_pods().await?.iter().map(|pod| pod.name().to_owned()).collect())
}

/// The log of each replica. `with_previous` adds the log of its container before the last restart.
pub(crate) async fn logs(
    cluster: &Cluster,
    since: Option<Timestamp>,
    with_previous: bool,
    follow: bool,
) -> Result<Vec<Source>, Failure> {
    let pods = replicas(cluster).await?;
    if pods.is_empty() {
        let help = "if the guardian is installed in another one, name it with --installation";
        return Err(format!("there are no webhook pods in namespace {}: {help}", cluster.installation).into());
    }
    let mut sources = Vec::new();
    for pod in &pods {
        if with_previous {
            sources.extend(Source::previous(cluster, &cluster.installation, pod, since).await?);
        }
        match Source::log(cluster, &cluster.installation, pod, since, follow).await {
            Ok(source) => sources.push(source),
            // A replica that has not started yet, or whose node is gone, must not hide the others.
            Err(error) if pods.len() > 1 && !matches!(error.code(), Some(401 | 403)) => {
                say!("guardian: {error}");
            }
            Err(error) => return Err(error),
        }
    }
    if sources.is_empty() { Err("the log of no webhook can be read".into()) } else { Ok(sources) }
}

/// The time since which the log of each replica is there. Before that, one of them was not running yet, or has lost lines.
pub(crate) async fn complete_from(cluster: &Cluster, with_previous: bool) -> Result<Option<Timestamp>, Failure> {
    let mut from = None;
    for pod in replicas(cluster).await? {
        let mut oldest = None;
        for previous in [true, false] {
            if oldest.is_none() && (with_previous || !previous) {
                oldest = match Source::oldest(cluster, &cluster.installation, &pod, previous).await {
                    // The container has not restarted, or not started yet.
                    Err(error) if matches!(error.code(), Some(400 | 404)) => None,
                    // Its node may be gone, with all that was logged there.
                    Err(error) if !matches!(error.code(), Some(401 | 403)) => Some(now()),
                    oldest => oldest?,
                };
            }
        }
        from = from.max(oldest);
    }
    Ok(from)
}

/// The entries in order of time, and the number of audit lines that could not be read. A file may have one replica after the other.
pub(crate) async fn sorted(mut sources: Vec<Source>, filter: &Filter) -> Result<(Vec<Entry>, u64), Failure> {
    let mut entries = Vec::new();
    for source in &mut sources {
        while let Some(entry) = source.next(filter).await? {
            entries.push(entry);
        }
    }
    entries.sort_by_key(|entry| entry.time);
    Ok((entries, sources.iter().map(|source| source.malformed).sum()))
}

/// The entries as they arrive.
pub(crate) fn follow(sources: Vec<Source>, filter: &Filter) -> impl Stream<Item = Result<Entry, Failure>> + Unpin {
    let next = move |mut source: Source| async move { Some((source.next(filter).await.transpose()?, source)) };
    select_all(sources.into_iter().map(|source| unfold(source, next).boxed_local()))
}
