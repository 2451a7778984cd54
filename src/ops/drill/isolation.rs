//! Tests whether the NetworkPolicy of a drill is enforced: a pod in its namespace tries to connect to the guardian's webhook.

use std::time::Duration;

use guardian_core::copy::{TEST_CONTAINER, UNTESTED};
use guardian_core::kubernetes::metadata;
use k8s_openapi::api::core::v1::{Pod, PodSpec};
use kube::api::DeleteParams;
use serde_json::json;

use super::sandbox::Sandbox;
use crate::ops::cluster::call;
use crate::ops::failure::Failure;
use crate::ops::isolation;
use crate::ops::settled::container_status;
use crate::ops::wait::{Found, Wait};

const POD: &str = "guardian-drill-isolation-test";
/// The test takes up to ten seconds, after its image was pulled.
const ENDED: Wait = Wait::within(Duration::from_mins(1));
const NOT_ENFORCED: &str = "this cluster does not enforce the NetworkPolicy that isolates the copy. The copy can reach every address in its \
    configuration, with the original's Secrets";

/// Prints a warning unless the test shows that the copy is isolated.
pub(super) async fn warn_unless_isolated(sandbox: &Sandbox) {
    match exit_code(sandbox).await {
        Ok(Some(0)) => {}
        Ok(Some(1)) => say!("Warning: {NOT_ENFORCED}"),
        // The user may lack the permission to read the guardian's installation, or there is none.
        Ok(_) | Err(_) => say!("Warning: {UNTESTED}"),
    }
    drop(call("delete the pod of the isolation test", sandbox.api::<Pod>().delete(POD, &DeleteParams::default())).await);
}

async fn exit_code(sandbox: &Sandbox) -> Result<Option<i32>, Failure> {
    let cluster = &sandbox.cluster;
    let Some(test) = isolation::container(&cluster.webhook_pods().await?, &cluster.image_or(None).await?) else {
        return Ok(None);
    };
    let spec = PodSpec {
        containers: vec![test],
        restart_policy: Some("Never".to_owned()),
        automount_service_account_token: Some(false),
        ..PodSpec::default()
    };
    sandbox.create_pod(&json!(Pod { metadata: metadata(None, POD), spec: Some(spec), status: None })).await?;
    let look = async || {
        let pod: Option<Pod> = cluster.find(&sandbox.namespace, POD).await?;
        let end = pod.as_ref().and_then(|pod| container_status(pod, TEST_CONTAINER)?.state.as_ref()?.terminated.as_ref());
        Ok(end.map_or(Found::Pending(String::new()), |end| Found::Done(end.exit_code)))
    };
    ENDED.poll(|_| (), look).await?.or_fail(|why| why).map(Some)
}
