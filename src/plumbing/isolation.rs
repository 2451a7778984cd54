//! Tests that a copy cannot reach pods outside of it. Some clusters accept NetworkPolicies without enforcing them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use guardian_backup::copy::{TEST_CONTAINER, UNTESTED};
use guardian_backup::jobs::{self, Limits};
use guardian_objects::{Container, Object, Pod, Texts, metadata};
use k8s_openapi::api::core::v1;
use kube::api::DeleteParams;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::cluster::{Cluster, call};
use super::failure::Failure;
use super::helper_pod::HelperPod;
use super::sandbox::Sandbox;
use super::set::Set;
use super::wait::Wait;

const CONNECT: Duration = Duration::from_secs(3);
/// A network plugin may need some seconds to apply a NetworkPolicy to a new pod.
const APPLIED: Wait = Wait::within(Duration::from_secs(10));
/// The test takes up to ten seconds, after its image was pulled.
const ENDED: Duration = Duration::from_mins(1);
const NOT_ENFORCED: &str = "this cluster does not enforce the NetworkPolicy that isolates the copy. The copy can reach every address in its \
    configuration, with the original's Secrets";
const ADVICE: &str = "If a copy of this database can do no harm outside of its pods, add --skip-isolation-test";

/// The container that fails if it can connect to one of these pods. `None` if no ready one declares a port.
fn container<'p>(pods: impl IntoIterator<Item = &'p Pod>, image: &str) -> Option<v1::Container> {
    let addresses: Vec<String> = pods.into_iter().filter(|pod| pod.is_ready()).flat_map(addresses).collect();
    if addresses.is_empty() {
        return None;
    }
    let arguments = [vec!["backup".to_owned(), "unreachable".to_owned()], addresses].concat();
    let container = jobs::container(TEST_CONTAINER, image, &arguments, Limits::SMALL);
    Some(v1::Container { termination_message_policy: Some("FallbackToLogsOnError".to_owned()), ..container })
}

/// The init container of a proof's copy, which runs the test against the original.
pub(crate) async fn init_container(original: &Set, image: &str) -> Result<v1::Container, Failure> {
    container(original.view().await?.pods.values(), image).ok_or_else(|| {
        let name = original.full_name();
        format!("no ready pod of {name} declares a port, so the copy's isolation cannot be tested. {ADVICE}").into()
    })
}

fn addresses(pod: &Pod) -> impl Iterator<Item = String> {
    let ip: Option<IpAddr> = pod.ip().and_then(|ip| ip.parse().ok());
    let ports = pod.spec().containers().iter().flat_map(Container::port_numbers);
    ports.filter_map(move |port| Some(SocketAddr::new(ip?, port.try_into().ok()?).to_string()))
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
pub(crate) fn require_passed(pod: &Pod) -> Result<(), Failure> {
    let tests = pod.init_statuses().iter().filter(|init| init.name() == TEST_CONTAINER);
    let mut ends = tests.flat_map(|test| [test.termination(), test.last_termination()]).flatten();
    let Some(failed) = ends.find(|end| end.exit_code().is_some_and(|code| code != 0)) else { return Ok(()) };
    let why = match failed.message() {
        "" => "its isolation test has failed",
        message => message.trim().trim_start_matches("guardian: "),
    };
    Err(format!("the database was not started, because {why}. {ADVICE}").into())
}

/// Prints a warning unless the test shows that a sandbox is isolated.
pub(crate) async fn warn_unless_isolated(sandbox: &Sandbox) {
    if let Some(doubt) = doubt_about(sandbox).await {
        say!("Warning: {doubt}");
    }
}

/// Fails unless the test shows that a sandbox is isolated.
pub(crate) async fn require_isolated(sandbox: &Sandbox) -> Result<(), Failure> {
    refuse(doubt_about(sandbox).await)
}

/// Fails unless this NetworkPolicy isolates a pod with its labels. The NetworkPolicy exists only during the test.
pub(crate) async fn require_isolated_by(original: &Set, network_policy: &Object) -> Result<(), Failure> {
    let cluster = &original.cluster;
    cluster.create(&original.namespace, network_policy).await.map_err(|error| format!("{UNTESTED}: {error}. {ADVICE}"))?;
    let pod = format!("{}-isolation-test", network_policy.name());
    let doubt = doubt(cluster, &original.namespace, &pod, network_policy.labels()).await;
    cluster.delete(network_policy).await?;
    refuse(doubt)
}

fn refuse(doubt: Option<String>) -> Result<(), Failure> {
    doubt.map_or(Ok(()), |doubt| Err(format!("{doubt}. {ADVICE}").into()))
}

async fn doubt_about(sandbox: &Sandbox) -> Option<String> {
    doubt(&sandbox.cluster, &sandbox.namespace, &format!("guardian-{}-isolation-test", sandbox.usage.noun), Texts::new()).await
}

/// Tests whether a pod with these labels can connect to the guardian's webhook. Returns `None` if it cannot.
async fn doubt(cluster: &Cluster, namespace: &str, pod: &str, labels: Texts) -> Option<String> {
    let code = exit_code(cluster, namespace, pod, labels).await;
    let pods = cluster.api_for::<Pod>(namespace);
    drop(call("delete the pod of the isolation test", pods.delete(pod, &DeleteParams::default())).await);
    match code {
        Ok(Some(0)) => None,
        Ok(Some(1)) => Some(NOT_ENFORCED.to_owned()),
        Ok(_) => Some(format!("{UNTESTED}. The test needs an installed guardian")),
        Err(error) => Some(format!("{UNTESTED}. The test has failed: {error}")),
    }
}

async fn exit_code(cluster: &Cluster, namespace: &str, name: &str, labels: Texts) -> Result<Option<i64>, Failure> {
    let Some(test) = container(&cluster.webhook_pods().await?, &cluster.image_or(None).await?) else { return Ok(None) };
    let spec = v1::PodSpec {
        containers: vec![test],
        restart_policy: Some("Never".to_owned()),
        automount_service_account_token: Some(false),
        ..v1::PodSpec::default()
    };
    let mut manifest = v1::Pod { metadata: metadata(None, name), spec: Some(spec), status: None };
    manifest.metadata.labels = Some(labels);
    let pod = HelperPod { cluster, namespace, name };
    pod.create(&[&Object::from_json(json!(manifest))]).await?;
    let code = pod.result(ENDED, |stored| stored.status_of(TEST_CONTAINER)?.exit_code()).await?;
    Ok(Some(code.ok_or("its pod has not ended in time")?))
}
