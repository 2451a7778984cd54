//! Waits until the server of the copy is ready for the dump.

use std::time::Duration;

use guardian_backup::exchange::migration::{self, StartFailure};
use guardian_backup::exchange::pulling_pod;
use guardian_objects::Pod;
use kube::api::LogParams;

use crate::ops::exchange::database::Database;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::{Excerpt, printable};
use crate::plumbing::wait::{self, Found};

/// How many lines of the log of a crashing container are shown.
const LOG_LINES: i64 = 8;

/// Returns the name of the primary, or a sentence about why the new database does not start.
pub(super) async fn primary(new: &Database, within: Duration) -> Result<Result<String, String>, Failure> {
    wait::until("the new database", within, async || {
        let view = new.set.view().await?;
        for pod in view.pods.values() {
            match migration::start_failure(pod) {
                Some(StartFailure::NotCreated(why)) => return Err(format!("in the copy, {}", printable(&why)).into()),
                Some(StartFailure::Crashes(why, container)) => {
                    return Ok(Found::Done(Err(explain(new, pod, container, &why).await)));
                }
                None => {}
            }
        }
        if let Some(why) = view.unsettled(&new.policy) {
            return Ok(Found::Pending(why));
        }
        // The temporary server of the first start answers too, so the role is asked again after this.
        let Ok(pod) = new.primary().await else { return Ok(Found::Pending("no pod is the primary".to_owned())) };
        if !new.is_listening(&pod).await? {
            return Ok(Found::Pending(format!("the server in {pod} does not accept connections from other pods")));
        }
        Ok(new.primary().await.map_or_else(Found::Pending, |pod| Found::Done(Ok(pod))))
    })
    .await
}

async fn explain(new: &Database, pod: &Pod, container: String, why: &str) -> String {
    let why = format!("The new database does not start: {why}.");
    let last_lines = LogParams { container: Some(container), tail_lines: Some(LOG_LINES), ..LogParams::default() };
    let pods = new.set.cluster.api_for::<Pod>(&new.set.namespace);
    let Ok(log) = call("read the log of the new database", pods.logs(pod.name(), &last_lines)).await else { return why };
    let mut excerpt = Excerpt::default();
    log.lines().for_each(|line| excerpt.push(&printable(line.trim())));
    format!("{why} Its log ends with: {excerpt}")
}

/// Has the node of the old primary download the new images, so that the pause does not wait for that.
pub(super) async fn pull_images(old: &Database, new: &Database, within: Duration) {
    let pull = async {
        let primary = old.pod(&old.set.pod_names().next().unwrap_or_default()).await?;
        let pod = pulling_pod(new.set.object.pod_spec(), primary.node().unwrap_or_default());
        new.set.cluster.create(&new.set.namespace, &pod).await?;
        wait::until("the download of the new images", within, async || {
            let pod = new.pod(pod.name()).await?;
            match migration::start_failure(&pod) {
                Some(StartFailure::NotCreated(why)) => Err(why.into()),
                _ => Ok(Found::when(pod.has_ended())),
            }
        })
        .await
    };
    if let Err(error) = pull.await {
        say!("Warning: the pause may include the download of the new images: {error}");
    }
}
