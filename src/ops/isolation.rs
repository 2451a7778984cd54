//! Tests that a copy cannot reach pods outside of it. Some clusters accept NetworkPolicies without enforcing them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use guardian_core::backup::jobs::{self, Limits};
use guardian_core::copy::{TEST_CONTAINER, UNTESTED};
use guardian_core::kubernetes::metadata;
use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use kube::api::DeleteParams;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::cluster::call;
use super::failure::Failure;
use super::sandbox::Sandbox;
use super::set::Set;
use super::settled::{container_status, has_condition};
use super::wait::{Found, Wait};

const CONNECT: Duration = Duration::from_secs(3);
/// A network plugin may need some seconds to apply a NetworkPolicy to a new pod.
const APPLIED: Wait = Wait::within(Duration::from_secs(10));
/// The test takes up to ten seconds, after its image was pulled.
const ENDED: Wait = Wait::within(Duration::from_mins(1));
const NOT_ENFORCED: &str = "this cluster does not enforce the NetworkPolicy that isolates the copy. The copy can reach every address in its \
    configuration, with the original's Secrets";
const ADVICE: &str = "If a copy of this database can do no harm outside of its pods, add --skip-isolation-test";

/// The container that fails if it can connect to one of these pods. `None` if no ready one declares a port.
fn container<'p>(pods: impl IntoIterator<Item = &'p Pod>, image: &str) -> Option<Container> {
    let addresses: Vec<String> = pods.into_iter().filter(|pod| has_condition(pod, "Ready", "True")).flat_map(addresses).collect();
    if addresses.is_empty() {
        return None;
    }
    let arguments = [vec!["backup".to_owned(), "unreachable".to_owned()], addresses].concat();
    let container = jobs::container(TEST_CONTAINER, image, &arguments, Limits::SMALL);
    Some(Container { termination_message_policy: Some("FallbackToLogsOnError".to_owned()), ..container })
}

/// The init container of a proof's copy, which runs the test against the original.
pub(super) async fn init_container(original: &Set, image: &str) -> Result<Container, Failure> {
    container(original.view().await?.pods.values(), image).ok_or_else(|| {
        let name = original.full_name();
        format!("no ready pod of {name} declares a port, so the copy's isolation cannot be tested. {ADVICE}").into()
    })
}

fn addresses(pod: &Pod) -> impl Iterator<Item = String> {
    let ip: Option<IpAddr> = pod.status.as_ref().and_then(|status| status.pod_ip.as_ref()?.parse().ok());
    let ports = pod.spec.iter().flat_map(|spec| &spec.containers).flat_map(|container| container.ports.iter().flatten());
    ports.filter_map(move |port| Some(SocketAddr::new(ip?, port.container_port.try_into().ok()?).to_string()))
}

/// The test itself.
pub(crate) async fn check(addresses: &[SocketAddr]) -> Result<(), Failure> {
    let accepts = async |address: &SocketAddr| matches!(timeout(CONNECT, TcpStream::connect(address)).await, Ok(Ok(_)));
    if APPLIED.is_met(async || Ok(!join_all(addresses.iter().map(accepts)).await.contains(&true))).await? {
        return Ok(());
    }
    Err("it can reach the original, because NetworkPolicies are not enforced or another one allows that".into())
}

/// Fails if the test has failed in this pod.
pub(super) fn require_passed(pod: &Pod) -> Result<(), Failure> {
    let inits = pod.status.iter().flat_map(|status| status.init_container_statuses.iter().flatten());
    let states = inits.filter(|init| init.name == TEST_CONTAINER).flat_map(|init| [&init.state, &init.last_state]).flatten();
    let Some(failed) = states.filter_map(|state| state.terminated.as_ref()).find(|end| end.exit_code != 0) else { return Ok(()) };
    let why = failed.message.as_deref().unwrap_or("its isolation test has failed").trim().trim_start_matches("guardian: ");
    Err(format!("the copy was not started: {why}. {ADVICE}").into())
}

/// Prints a warning unless the test shows that a sandbox is isolated.
pub(super) async fn warn_unless_isolated(sandbox: &Sandbox) {
    if is_shown_to_be_open(sandbox).await {
        say!("Warning: {NOT_ENFORCED}");
    }
}

/// Fails if the test shows that a sandbox is not isolated. Without an installed guardian there is no test, and only a warning.
pub(super) async fn refuse_if_open(sandbox: &Sandbox) -> Result<(), Failure> {
    if is_shown_to_be_open(sandbox).await { Err(format!("{NOT_ENFORCED}. {ADVICE}").into()) } else { Ok(()) }
}

/// Whether a pod in the sandbox can connect to the guardian's webhook. It warns if that cannot be tested.
async fn is_shown_to_be_open(sandbox: &Sandbox) -> bool {
    let pod = format!("guardian-{}-isolation-test", sandbox.usage.noun);
    let code = exit_code(sandbox, &pod).await.ok().flatten();
    // The user may lack the permission to read the guardian's installation, or there is none.
    if !matches!(code, Some(0 | 1)) {
        say!("Warning: {UNTESTED}");
    }
    drop(call("delete the pod of the isolation test", sandbox.api::<Pod>().delete(&pod, &DeleteParams::default())).await);
    code == Some(1)
}

async fn exit_code(sandbox: &Sandbox, name: &str) -> Result<Option<i32>, Failure> {
    let cluster = &sandbox.cluster;
    let Some(test) = container(&cluster.webhook_pods().await?, &cluster.image_or(None).await?) else { return Ok(None) };
    let spec = PodSpec {
        containers: vec![test],
        restart_policy: Some("Never".to_owned()),
        automount_service_account_token: Some(false),
        ..PodSpec::default()
    };
    sandbox.create_pod(&json!(Pod { metadata: metadata(None, name), spec: Some(spec), status: None })).await?;
    let look = async || {
        let pod: Option<Pod> = cluster.find(&sandbox.namespace, name).await?;
        let end = pod.as_ref().and_then(|pod| container_status(pod, TEST_CONTAINER)?.state.as_ref()?.terminated.as_ref());
        Ok(end.map_or(Found::Pending(String::new()), |end| Found::Done(end.exit_code)))
    };
    ENDED.poll(|_| (), look).await?.or_fail(|why| why).map(Some)
}
