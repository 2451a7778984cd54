//! The agents in pods: each runs the probes in its agenda at their intervals, until a test stops it.

use std::net::SocketAddr;
use std::time::Duration;

use futures::future::BoxFuture;
use guardian_cluster::runner::{ExecError, OnAnswer};
use guardian_hook::protocol::{Collected, Working};
use guardian_objects::names;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::api::{Call, Process};
use crate::runner::Runner;
use crate::sim::Resource;
use crate::stage::Stage;
use crate::workload::{NAMESPACE, pod_key};

impl Runner {
    /// The agent of this pod still answers, but runs no more probes.
    pub fn agent_stops_asking(&self, pod: &str) {
        let mut inner = self.lock();
        inner.agents.by_pod.get_mut(pod).expect("an agent that was told what to ask").stopped = Some(Instant::now());
    }

    /// From now on, agents ignore new agendas.
    pub fn agents_are_deaf(&self) {
        self.lock().agents.deaf = true;
    }

    /// How often the agent of this pod got an agenda; each takes an exec.
    #[must_use]
    pub fn agent_told(&self, pod: &str) -> usize {
        self.lock().agents.by_pod.get(pod).map_or(0, |agent| agent.told)
    }

    /// The names of the probes that the agent of this pod runs.
    #[must_use]
    pub fn agent_asks(&self, pod: &str) -> Vec<String> {
        let inner = self.lock();
        let questions = inner.agents.by_pod.get(pod).map(|agent| agent.agenda.questions.clone());
        questions.into_iter().flatten().map(|question| question.probe.name).collect()
    }

    /// Reads from an agent on behalf of a process.
    pub(crate) fn read<'a>(
        &'a self,
        process: &'a Process,
        agent: SocketAddr,
        heard: OnAnswer<'a>,
    ) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(async move {
            let refused = || ExecError::NoAgent("connection refused".to_owned());
            let (pod, uid) = self.at(agent).ok_or_else(refused)?;
            let call = Call { process: process.name.clone(), kind: "READ".to_owned(), name: pod.clone() };
            if process.api.enter(call).is_some() {
                return Err(refused());
            }
            let lines = self.lines(&pod, &uid);
            lines.into_iter().for_each(heard);
            Ok(())
        })
    }

    /// Name and UID of the pod with this address, if its agent is running.
    fn at(&self, agent: SocketAddr) -> Option<(String, String)> {
        let runs = |pod: &&Value| {
            let statuses = pod["status"]["initContainerStatuses"].as_array();
            statuses.into_iter().flatten().any(|s| s["name"] == names::AGENT && s["state"]["running"].is_object())
        };
        let resource = Resource::new("v1", "pods");
        self.api().world(|world| {
            let mut pods = world.list(&resource, NAMESPACE).filter(runs);
            let pod = pods.find(|pod| pod["status"]["podIP"] == agent.ip().to_string())?;
            let text = |name: &str| pod["metadata"][name].as_str().map(str::to_owned);
            Some((text("name")?, text("uid")?))
        })
    }

    fn lines(&self, pod: &str, uid: &str) -> Vec<Collected> {
        let inner = self.lock();
        let agent = inner.agents.by_pod.get(pod);
        let revision = agent.map(|agent| agent.agenda.revision.clone()).unwrap_or_default();
        let mut lines = vec![Collected::Agent(Working { pod_uid: uid.to_owned(), revision })];
        for question in agent.into_iter().flat_map(|agent| &agent.agenda.questions) {
            let age = agent.map_or(Duration::ZERO, |agent| agent.age(Duration::from_millis(question.every_ms)));
            let mut sample = inner.answer(pod, &question.probe);
            sample.age_ms = u64::try_from(age.as_millis()).ok();
            lines.push(Collected::Probe(sample));
        }
        lines
    }
}

impl Stage {
    /// Adds the agent's sidecar to a pod, as the webhook writes it, either running or not.
    pub fn set_agent(&self, ordinal: u32, runs: bool) {
        let state =
            if runs { json!({"running": {"startedAt": self.now()}}) } else { json!({"waiting": {"reason": "CrashLoopBackOff"}}) };
        self.edit(&pod_key(ordinal), |pod| {
            pod["status"]["initContainerStatuses"] = json!([
                {"name": names::INIT, "state": {"terminated": {"exitCode": 0}}},
                {"name": names::AGENT, "containerID": format!("containerd://agent-{ordinal}"), "state": state},
            ]);
        });
    }

    /// Removes the sidecar, as in a pod with an older template.
    pub fn remove_agent(&self, ordinal: u32) {
        self.edit(&pod_key(ordinal), |pod| pod["status"]["initContainerStatuses"] = json!([]));
    }
}
