//! Asks the controller to take a pod out of its Services for a while.

use std::time::Duration;

use guardian_objects::{Pod, names};
use jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::plumbing::cluster::{Cluster, call};
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::wait::Wait;

/// Time limit for the controller to follow the request. It usually takes a tenth of a second.
const FOLLOWS: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(100);

pub(crate) struct Shed<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) pod: &'a str,
    /// Without a time, the pod serves again.
    pub(crate) time: Option<Duration>,
    pub(crate) because: &'a str,
    pub(crate) dry_run: bool,
}

impl Shed<'_> {
    /// Annotates the pod, and waits until the controller has changed its label. Returns the time at which the pod serves again.
    pub(crate) async fn request(&self, cluster: &Cluster) -> Result<Option<Timestamp>, Failure> {
        let Self { namespace, pod: name, .. } = *self;
        let pod: Pod = cluster.read(namespace, name).await?.ok_or_else(|| format!("there is no pod {name} in {namespace}"))?;
        if pod.label(names::SERVING).is_none() {
            let why = "its policy has no `traffic`, or the pod is older than that (see `guardian status`)";
            return Err(format!("pod {name} has no label {}: {why}", names::SERVING).into());
        }
        // The API server's clock counts. With a local clock that is an hour behind, a short time would already be over.
        let until = match self.time {
            Some(time) => (now() + cluster.ahead().await).checked_add(time).ok(),
            None => None,
        };
        let request = until.map(|until| format!("{until} {}", self.because).trim_end().to_owned());
        let patch = Patch::Merge(json!({"metadata": {"uid": pod.uid(), "annotations": {(names::SHED): request}}}));
        let pods = cluster.api_for::<Pod>(namespace);
        let params = PatchParams { dry_run: self.dry_run, ..PatchParams::default() };
        call(format!("annotate the pod {name} in {namespace}"), pods.patch_metadata(name, &params, &patch)).await?;
        if self.dry_run || self.is_followed(cluster).await? {
            return Ok(until);
        }
        Err(format!(
            "the controller has not changed the pod's label within {} s: the Events of the StatefulSet say why (`kubectl get events`), \
             or the controller is not running (`guardian check`). The request stays until you withdraw it with --end",
            FOLLOWS.as_secs()
        )
        .into())
    }

    async fn is_followed(&self, cluster: &Cluster) -> Result<bool, Failure> {
        let wanted = self.time.is_none().to_string();
        let is_labelled = async || {
            let pod: Option<Pod> = cluster.read(self.namespace, self.pod).await?;
            Ok(pod.is_some_and(|pod| pod.label(names::SERVING) == Some(&wanted)))
        };
        Wait::within(FOLLOWS).every(POLL).is_met(is_labelled).await
    }
}
