//! Pods whose own agent runs the queries: the controller reads the results, and sends the agent its queries when they change.
//!
//! As long as they stay the same, nothing is executed in the pod: one GET replaces an exec. The queries are sent through the API server, by a
//! subcommand of the runner that writes them to a file; an agent accepts no commands from clients of its port.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use guardian_cluster::runner::{Exec, ExecError, OnAnswer, Queries};
use guardian_hook::protocol::{
    AGENDA, AGENT_PORT, Agenda, Collect, Collected, Family, MAX_ANSWER, MAX_PUT, PROTOCOL, PUT_CONTENT, Probe, Repeated,
    RunResult, Working,
};
use guardian_objects::names;
use guardian_policy::{Program, digest};
use tokio::time::sleep;

use super::query::{ContainerQueries, Query};

/// An agent notices a changed file within milliseconds and runs all new queries at once. Most commands have answered after this time.
const TAKES_HOLD: Duration = Duration::from_secs(1);
/// Time limit for the command that writes the file.
const PUT: Duration = Duration::from_secs(5);

/// A pod's agent and its queries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Agent {
    /// Where it serves the results.
    address: SocketAddr,
    /// Identifies its queries. The agent reports which revision it is running.
    revision: String,
    /// Environment of every command.
    env: BTreeMap<String, String>,
    queries: Vec<Query>,
}

impl Agent {
    /// `None` if the pod has no agent, or if its queries do not fit into the agent's file. Then they are run by exec.
    pub(super) fn of(wanted: &ContainerQueries) -> Option<Self> {
        let ContainerQueries { agent, env, queries, .. } = wanted;
        let mut agent = Self { address: (*agent)?, revision: String::new(), env: env.clone(), queries: queries.clone() };
        let unnamed = agent.agenda();
        agent.revision = digest(&BTreeMap::from([(AGENDA.to_owned(), unnamed)])).chars().take(16).collect();
        (agent.agenda().len() <= MAX_PUT).then_some(agent)
    }

    /// An [`Agenda`] as JSON. It is created only when it is sent, which is rare. Storing it for thousands of pods would take hundreds of megabytes.
    fn agenda(&self) -> String {
        let Self { revision, env, queries, .. } = self.clone();
        let questions = queries.iter().map(repeated).collect();
        // There are only strings and numbers, so this cannot fail.
        serde_json::to_string(&Agenda { version: PROTOCOL, revision, env, questions }).unwrap_or_default()
    }
}

/// The address of a pod's agent, if `status.podIP` is an address that a pod can have. Kubelets write this field, but it is not trusted.
pub(crate) fn address(ip: &str) -> Option<SocketAddr> {
    let ip = ip.parse::<IpAddr>().ok()?.to_canonical();
    let local = match ip {
        IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    let other = local || ip.is_loopback() || ip.is_unspecified() || ip.is_multicast();
    (!other).then_some(SocketAddr::new(ip, AGENT_PORT))
}

fn repeated(query: &Query) -> Repeated {
    let metric = match query {
        Query::Metric(metric) => Some(Family {
            name: metric.name.clone(),
            kind: metric.kind,
            help: metric.help.clone(),
            labels: metric.labels.clone(),
        }),
        _ => None,
    };
    let every_ms = u64::try_from(query.every().as_millis()).unwrap_or(u64::MAX).max(1);
    Repeated { probe: query.request(&BTreeMap::new()), every_ms, metric }
}

/// Whether an answer of this age, or a query that has waited this long for one, shows that the agent has stopped: more than two intervals
/// plus the timeout.
pub(super) fn is_stale(query: &Query, age_ms: u64) -> bool {
    Duration::from_millis(age_ms) > query.every().saturating_mul(2).saturating_add(query.probe().timeout)
}

/// Reads the agent's results and passes on those that are needed. If the agent runs other queries, it gets the current ones first.
pub(super) async fn ask(exec: &dyn Exec, agent: &Agent, queries: &Queries, heard: OnAnswer<'_>) -> Result<(), ExecError> {
    if read(exec, agent, queries, heard).await? {
        return Ok(());
    }
    put(exec, agent, queries).await?;
    sleep(TAKES_HOLD).await;
    if read(exec, agent, queries, heard).await? {
        Ok(())
    } else {
        Err(ExecError::NotTaken("it is still running the previous ones".to_owned()))
    }
}

/// Whether the agent runs the current queries. Only then its results are passed on.
async fn read(exec: &dyn Exec, agent: &Agent, queries: &Queries, heard: OnAnswer<'_>) -> Result<bool, ExecError> {
    let mut lines = Vec::new();
    exec.read(agent.address, &mut |line| lines.push(line)).await?;
    let mut lines = lines.into_iter();
    let Some(Collected::Agent(Working { pod_uid, revision })) = lines.next() else {
        return Err(ExecError::NoAgent("the response does not name its pod".to_owned()));
    };
    if pod_uid != queries.request.pod_uid {
        return Err(ExecError::Refused(format!("another pod has this address ({pod_uid})")));
    }
    if revision != agent.revision {
        return Ok(false);
    }
    let mut wanted: BTreeSet<&str> = queries.request.probes.iter().map(|probe| probe.name.as_str()).collect();
    for line in lines {
        let is_wanted = match &line {
            Collected::Probe(sample) => sample.age_ms.is_some() && wanted.remove(sample.name.as_str()),
            Collected::Waits { name, .. } => wanted.remove(name.as_str()),
            _ => false,
        };
        if is_wanted {
            heard(line);
        }
    }
    Ok(true)
}

/// Sends the agent its queries, by one exec in its container.
async fn put(exec: &dyn Exec, agent: &Agent, queries: &Queries) -> Result<(), ExecError> {
    let command = [names::RUNNER, "put", AGENDA].map(str::to_owned);
    let probe = Probe {
        name: AGENDA.to_owned(),
        program: Program::Command(command.into()),
        env: BTreeMap::from([(PUT_CONTENT.to_owned(), agent.agenda())]),
        timeout_ms: u64::try_from(PUT.as_millis()).unwrap_or(u64::MAX),
        max_output: MAX_ANSWER,
    };
    let pod_uid = queries.request.pod_uid.clone();
    let telling = Queries {
        namespace: queries.namespace.clone(),
        pod: queries.pod.clone(),
        container: names::AGENT.to_owned(),
        runner: None,
        request: Collect::new(pod_uid, vec![probe]),
    };
    let mut written = Err(ExecError::NotTaken("the runner did not report whether they were written".to_owned()));
    let mut hear = |line| {
        if let Collected::Probe(sample) = line {
            written = match sample.result {
                RunResult::Exited { code: 0 } => Ok(()),
                _ => Err(ExecError::NotTaken(
                    guardian_policy::probe::output(&sample).err().map(|failure| failure.why).unwrap_or_default(),
                )),
            };
        }
    };
    exec.collect(&telling, &mut hear).await?;
    written
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_pods_have_are_read() {
        for ip in ["10.244.1.7", "fd00:10:244::7", "2001:db8::1", "::ffff:10.0.0.1", "192.168.3.4"] {
            assert!(address(ip).is_some_and(|address| address.port() == 9188), "{ip}");
        }
        let others = [
            "",
            "localhost",
            "10.0.0.1:80",
            "example.com",
            "127.0.0.1",
            "::1",
            "::ffff:127.0.0.1",
            "0.0.0.0",
            "::",
            "169.254.169.254",
            "fe80::1",
            "224.0.0.1",
            "ff02::1",
            "255.255.255.255",
        ];
        for ip in others {
            assert_eq!(address(ip), None, "{ip}");
        }
    }
}
