//! Tests that a copy cannot reach pods outside of it. Some clusters accept NetworkPolicies without enforcing them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use guardian_core::backup::jobs::{self, Limits};
use guardian_core::copy::TEST_CONTAINER;
use k8s_openapi::api::core::v1::{Container, Pod};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::failure::Failure;
use super::set::Set;
use super::settled::has_condition;
use super::wait::Wait;

const CONNECT: Duration = Duration::from_secs(3);
/// A network plugin may need some seconds to apply a NetworkPolicy to a new pod.
const APPLIED: Wait = Wait::within(Duration::from_secs(10));
const ADVICE: &str = "If a copy of this database can do no harm outside of its pods, add --skip-isolation-test";

/// The container that fails if it can connect to one of these pods. `None` if no ready one declares a port.
pub(super) fn container<'p>(pods: impl IntoIterator<Item = &'p Pod>, image: &str) -> Option<Container> {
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
