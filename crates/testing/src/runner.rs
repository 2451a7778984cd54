//! The runners in all pods. Each run id is started once, and every client gets its outcome, whether the first client is still there or not.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use guardian_cluster::runner::{Exec, ExecError, OnAnswer, Order, Queries};
use guardian_cluster::runner::{Installation, Installed, Removal};
use guardian_hook::protocol::{
    self, AGENDA, ANSWER_AFTER_MS, Collected, EMPTY_COMMAND, Facts, Outcome, PROTOCOL, PUT_CONTENT, Program, Refusal, RunResult,
    Sample, Tail, Usage,
};
use guardian_objects::names;
use kube::core::Status;
use tokio::time::Instant;

use crate::agendas::Agents;
use crate::api::{Api, Call, Process};
use crate::copies::Copies;
use crate::fault::Fault;
use crate::sim::Resource;

/// How long a client waits for an answer that never comes.
const UNANSWERED: Duration = Duration::from_secs(60);

/// How a hook behaves.
#[derive(Clone, Debug)]
pub struct Answer {
    /// How long it takes.
    pub takes: Duration,
    /// How it ends, unless it reaches its timeout first.
    pub result: RunResult,
}

impl Answer {
    /// It exits with this code after two seconds.
    #[must_use]
    pub const fn exit(code: i32) -> Self {
        Self { takes: Duration::from_secs(2), result: RunResult::Exited { code } }
    }

    /// It succeeds after this many seconds.
    #[must_use]
    pub const fn after(seconds: u64) -> Self {
        Self { takes: Duration::from_secs(seconds), result: RunResult::Exited { code: 0 } }
    }
}

/// All runners of the cluster. Clones share the same state.
#[derive(Clone)]
pub struct Runner {
    api: Api,
    inner: Arc<Mutex<Inner>>,
    /// The runners that the controller has copied into running containers.
    pub copies: Arc<Copies>,
}

#[derive(Default)]
pub(crate) struct Inner {
    answers: Vec<Answer>,
    started: Vec<Order>,
    notices: Vec<(String, Facts)>,
    begun: Vec<(String, Facts)>,
    /// What the probes do, by pod and name.
    probes: BTreeMap<(String, String), Probe>,
    rounds: Vec<Round>,
    usage: Usage,
    measured: Vec<String>,
    /// Used and total bytes of file systems, by pod and mount path.
    disks: BTreeMap<(String, String), (u64, u64)>,
    /// Files that were written into pods, in order: time, pod and content.
    put: Vec<(Instant, String, String)>,
    pub(crate) agents: Agents,
    claims: BTreeMap<(String, String), Claim>,
    /// What `position` prints, by pod.
    positions: BTreeMap<String, String>,
    /// Pods that are gone although the API server does not know it yet.
    lost: BTreeSet<String>,
    /// Namespaces and names of pods to which a connection was made in advance.
    connected: BTreeSet<(String, String)>,
}

/// Probes that were sent to a pod together, in one exec.
#[derive(Clone, Debug)]
pub struct Round {
    /// The time.
    pub at: Instant,
    /// Name of the pod.
    pub pod: String,
    /// Names of the probes in their order: `role`, `metrics.NAME`.
    pub names: Vec<String>,
}

/// Name of the probe for the role.
const ROLE: &str = "role";

/// Name of the probe that writes the list of members into a pod.
const MEMBERS_QUESTION: &str = "members";

/// What a probe does.
#[derive(Clone)]
struct Probe {
    takes: Duration,
    result: RunResult,
    prints: String,
}

#[derive(Clone)]
struct Claim {
    container_id: String,
    ends: Instant,
    took: Duration,
    result: RunResult,
}

impl Inner {
    /// The answer of a probe in a pod.
    pub(crate) fn answer(&self, pod: &str, asked: &protocol::Probe) -> Sample {
        let silent = Probe { takes: Duration::ZERO, result: RunResult::Exited { code: 0 }, prints: String::new() };
        let probe = self.probes.get(&(pod.to_owned(), asked.name.clone())).cloned().unwrap_or(silent);
        let timeout = Duration::from_millis(asked.timeout_ms);
        let result = if probe.takes > timeout { RunResult::TimedOut } else { probe.result };
        let duration_ms = u64::try_from(probe.takes.min(timeout).as_millis()).unwrap_or(u64::MAX);
        // Only the end of the output is returned.
        let cut = probe.prints.ceil_char_boundary(probe.prints.len().saturating_sub(asked.max_output));
        let stdout = Tail { text: probe.prints.split_at(cut).1.to_owned(), dropped: cut as u64 };
        Sample { name: asked.name.clone(), result, duration_ms, stdout, stderr: Tail::default(), age_ms: None }
    }
}

impl Runner {
    /// Runners whose hooks all succeed.
    #[must_use]
    pub fn new(api: Api) -> Self {
        Self { api, inner: Arc::default(), copies: Arc::default() }
    }

    /// Sets how the next hooks behave, one after the other; later ones succeed.
    pub fn answer(&self, answers: impl IntoIterator<Item = Answer>) {
        self.lock().answers.extend(answers);
    }

    /// The hooks that were started, in order; each is a process in a pod.
    #[must_use]
    pub fn started(&self) -> Vec<Order> {
        self.lock().started.clone()
    }

    /// From now on, `position` and `fence` of this pod print this text.
    pub fn says_position(&self, pod: &str, text: &str) {
        self.lock().positions.insert(pod.to_owned(), text.to_owned());
    }

    /// From now on, nothing answers in this pod, whatever its status says.
    pub fn lose(&self, pod: &str) {
        self.lock().lost.insert(pod.to_owned());
    }

    /// From now on, the role probe of this pod takes 50 ms and prints this text. Before, it prints nothing.
    pub fn prints(&self, pod: &str, text: &str) {
        self.says(pod, ROLE, text);
    }

    /// The same for the command of a metric.
    pub fn measures(&self, pod: &str, metric: &str, text: &str) {
        self.says(pod, &format!("metrics.{metric}"), text);
    }

    /// The same for the command `identity`.
    pub fn identifies(&self, pod: &str, text: &str) {
        self.says(pod, "identity", text);
    }

    fn says(&self, pod: &str, name: &str, text: &str) {
        let probe = Probe { takes: Duration::from_millis(50), result: RunResult::Exited { code: 0 }, prints: text.to_owned() };
        self.lock().probes.insert((pod.to_owned(), name.to_owned()), probe);
    }

    /// From now on, the command of a metric behaves like this in this pod, and prints nothing.
    pub fn measures_like(&self, pod: &str, metric: &str, answer: Answer) {
        let Answer { takes, result } = answer;
        let probe = Probe { takes, result, prints: String::new() };
        self.lock().probes.insert((pod.to_owned(), format!("metrics.{metric}")), probe);
    }

    /// From now on, the file system at this path has a size of `total` MiB, of which `used` are in use.
    pub fn fills(&self, pod: &str, path: &str, used: u64, total: u64) {
        self.lock().disks.insert((pod.to_owned(), path.to_owned()), (used << 20, total << 20));
    }

    /// The pod of each exec that has only measured disk space and memory. These are not among the rounds.
    #[must_use]
    pub fn measured(&self) -> Vec<String> {
        self.lock().measured.clone()
    }

    /// From now on, every container has this resource usage.
    pub fn uses(&self, usage: Usage) {
        self.lock().usage = usage;
    }

    /// From now on, the role probe of this pod behaves like this, and prints nothing.
    pub fn probe(&self, pod: &str, answer: Answer) {
        let Answer { takes, result } = answer;
        self.lock().probes.insert((pod.to_owned(), ROLE.to_owned()), Probe { takes, result, prints: String::new() });
    }

    /// From now on, writing the list of members into this pod behaves like this; if it fails, nothing is written.
    pub fn takes_members_like(&self, pod: &str, answer: Answer) {
        let Answer { takes, result } = answer;
        let probe = Probe { takes, result, prints: String::new() };
        self.lock().probes.insert((pod.to_owned(), MEMBERS_QUESTION.to_owned()), probe);
    }

    /// The files that were written into pods, in order: time, pod and content.
    #[must_use]
    pub fn put(&self) -> Vec<(Instant, String, String)> {
        self.lock().put.clone()
    }

    /// The times at which pods were asked for their role, in order.
    #[must_use]
    pub fn asked(&self) -> Vec<(Instant, String)> {
        let asked = |round: Round| round.names.iter().any(|name| name == ROLE).then_some((round.at, round.pod));
        self.rounds().into_iter().filter_map(asked).collect()
    }

    /// All probes that were sent to pods, grouped by exec, in order.
    #[must_use]
    pub fn rounds(&self) -> Vec<Round> {
        self.lock().rounds.clone()
    }

    /// Pod and reason of each notice about a stop, in order.
    #[must_use]
    pub fn stops(&self) -> Vec<String> {
        self.notices().into_iter().map(|(pod, stop)| format!("{pod} {}", stop.reason)).collect()
    }

    /// The reasons that stopping pods have received, in order.
    #[must_use]
    pub fn notices(&self) -> Vec<(String, Facts)> {
        self.lock().notices.clone()
    }

    /// Pod, reason, data and cluster of each `init` that was told to start, in order.
    #[must_use]
    pub fn begun(&self) -> Vec<String> {
        let said = |(pod, Facts { reason, env, .. }): &(String, Facts)| {
            let [data, cluster] = ["GUARDIAN_DATA", "GUARDIAN_CLUSTER"].map(|name| env.get(name).cloned().unwrap_or_default());
            format!("{pod} {reason} {data} {cluster}")
        };
        self.lock().begun.iter().filter(|(_, facts)| !facts.is_closed).map(said).collect()
    }

    /// Access to the runners for a process.
    pub(crate) fn reached_by(&self, process: &Process) -> Arc<dyn Exec> {
        Arc::new(Reached { runner: self.clone(), process: process.clone() })
    }

    pub(crate) fn api(&self) -> &Api {
        &self.api
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// UID of the pod and ID of the container, if it is running.
    fn reach(&self, order: &Order) -> Option<(String, String)> {
        self.container(&order.namespace, &order.pod, &order.container)
    }

    fn container(&self, namespace: &str, pod: &str, container: &str) -> Option<(String, String)> {
        let key = Resource::new("v1", "pods").named(namespace, pod);
        self.api.world(|world| {
            let pod = world.get(&key).ok()?;
            let statuses = ["containerStatuses", "initContainerStatuses"].map(|list| pod["status"][list].as_array());
            let status =
                statuses.into_iter().flatten().flatten().find(|s| s["name"] == container && s["state"]["running"].is_object())?;
            Some((pod["metadata"]["uid"].as_str()?.to_owned(), status["containerID"].as_str()?.to_owned()))
        })
    }

    fn is_guarded(&self, namespace: &str, pod: &str) -> bool {
        let key = Resource::new("v1", "pods").named(namespace, pod);
        self.api.world(|world| world.get(&key).is_ok_and(|pod| pod["metadata"]["labels"][names::GUARDED] == "true"))
    }

    /// Returns the claim of a run. If there is none, claims it and starts the hook.
    fn claim(&self, order: &Order, uid: &str, container_id: &str) -> Claim {
        let mut inner = self.lock();
        let name = (uid.to_owned(), order.request.run_id.clone());
        if let Some(claim) = inner.claims.get(&name) {
            return claim.clone();
        }
        // An empty command only asks for the outcome and starts nothing.
        if order.request.program == Program::Command(Vec::new()) {
            let result = RunResult::NotFound { what: EMPTY_COMMAND.to_owned() };
            let claim = Claim { container_id: container_id.to_owned(), ends: Instant::now(), took: Duration::ZERO, result };
            inner.claims.insert(name, claim.clone());
            return claim;
        }
        let answer = if inner.answers.is_empty() { Answer::exit(0) } else { inner.answers.remove(0) };
        let timeout = Duration::from_millis(order.request.timeout_ms);
        let late = answer.takes > timeout;
        let took = answer.takes.min(timeout);
        let claim = Claim {
            container_id: container_id.to_owned(),
            ends: Instant::now() + took,
            took,
            result: if late { RunResult::TimedOut } else { answer.result },
        };
        inner.started.push(order.clone());
        inner.claims.insert(name, claim.clone());
        self.api.touch();
        claim
    }

    /// Runs probes one after the other. What each one does is decided when it runs.
    async fn collect(&self, questions: &Queries, heard: OnAnswer<'_>) -> Result<(), ExecError> {
        let Queries { namespace, pod, container, request, .. } = questions;
        let (uid, container_id) = self.container(namespace, pod, container).ok_or_else(unreachable)?;
        if self.lock().lost.contains(pod) {
            return Err(unreachable());
        }
        let has_vanished = questions.runner.as_ref().is_some_and(|place| !self.copies.has(&container_id, &place.folder));
        if !self.is_guarded(namespace, pod) || has_vanished {
            return Err(ExecError::NoRunner);
        }
        if uid != request.pod_uid {
            return Err(ExecError::Refused("the pod of this name is another".to_owned()));
        }
        if let Some(stop) = &request.stop {
            self.lock().notices.push((pod.clone(), stop.clone()));
        } else if let Some(start) = &request.start {
            self.lock().begun.push((pod.clone(), start.clone()));
        } else if matches!(&request.probes[..], [only] if only.name == "capacity") {
            self.lock().measured.push(pod.clone());
        } else {
            let names = request.probes.iter().map(|probe| probe.name.clone()).collect();
            self.lock().rounds.push(Round { at: Instant::now(), pod: pod.clone(), names });
        }
        for asked in &request.probes {
            let sample = self.lock().answer(pod, asked);
            tokio::time::sleep(Duration::from_millis(sample.duration_ms)).await;
            if let (Some(content), RunResult::Exited { code: 0 }) = (asked.env.get(PUT_CONTENT), &sample.result) {
                let mut inner = self.lock();
                if asked.name == AGENDA {
                    inner.agents.put(pod, content);
                } else {
                    inner.put.push((Instant::now(), pod.clone(), content.clone()));
                }
            }
            heard(Collected::Probe(sample));
        }
        let mut usage = self.lock().usage;
        if let Some((used, total)) = self.lock().disks.get(&(pod.clone(), request.disk.clone().unwrap_or_default())) {
            (usage.disk_bytes, usage.disk_limit_bytes) = (Some(*used), Some(*total));
        }
        heard(Collected::Usage(usage));
        Ok(())
    }

    /// Requests a run that holds something while `meanwhile` lasts. One that does not exit with 0 at once ends before that.
    async fn hold(&self, order: &Order, meanwhile: BoxFuture<'_, ()>) -> Result<Outcome, ExecError> {
        let (uid, container_id) = self.reach(order).ok_or_else(unreachable)?;
        let name = (uid.clone(), order.request.run_id.clone());
        let is_first = !self.lock().claims.contains_key(&name);
        let claim = self.claim(order, &uid, &container_id);
        while !is_first && self.lock().claims.get(&name).is_some_and(|claim| Instant::now() < claim.ends) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        if !is_first || claim.result != (RunResult::Exited { code: 0 }) {
            return self.run(order).await;
        }
        let longest = Duration::from_millis(order.request.timeout_ms);
        if let Some(claim) = self.lock().claims.get_mut(&name) {
            claim.ends = Instant::now() + longest;
        }
        let mut holding = Holding { runner: self, name, since: Instant::now(), result: RunResult::Interrupted };
        tokio::time::sleep(claim.took).await;
        let is_over = tokio::time::timeout_at(holding.since + longest, meanwhile).await;
        holding.result = if is_over.is_ok() { RunResult::Released } else { RunResult::TimedOut };
        drop(holding);
        self.run(order).await
    }

    /// Requests a run and waits for its outcome.
    ///
    /// # Errors
    /// If the container is not running, or ends before the run.
    pub async fn run(&self, order: &Order) -> Result<Outcome, ExecError> {
        let (uid, container_id) = self.reach(order).ok_or_else(unreachable)?;
        if uid != order.request.pod_uid {
            return Ok(outcome(order, RunResult::Refused { why: Refusal::OtherPod { uid } }, Duration::ZERO));
        }
        if let Some(message) = order.request.fault() {
            return Ok(outcome(order, RunResult::Refused { why: Refusal::BadRequest { message } }, Duration::ZERO));
        }
        let claim = self.claim(order, &uid, &container_id);
        if claim.container_id != container_id && Instant::now() < claim.ends {
            return Ok(outcome(order, RunResult::Interrupted, Duration::ZERO));
        }
        let patience = Duration::from_millis(order.request.timeout_ms + ANSWER_AFTER_MS);
        if tokio::time::timeout(patience, tokio::time::sleep_until(claim.ends)).await.is_err() {
            return Ok(outcome(order, RunResult::Refused { why: Refusal::StillRunning }, Duration::ZERO));
        }
        match self.reach(order) {
            Some((_, now)) if now == container_id => {
                let mut outcome = outcome(order, claim.result, claim.took);
                if let Some(position) =
                    self.lock().positions.get(&order.pod).filter(|_| ["position", "fence"].contains(&order.request.hook.as_str()))
                {
                    outcome.stdout.text.clone_from(position);
                }
                Ok(outcome)
            }
            _ => Err(ExecError::Cut),
        }
    }
}

/// A command that holds something, as long as somebody is connected to it.
struct Holding<'r> {
    runner: &'r Runner,
    name: (String, String),
    since: Instant,
    result: RunResult,
}

impl Drop for Holding<'_> {
    fn drop(&mut self) {
        if let Some(claim) = self.runner.lock().claims.get_mut(&self.name) {
            (claim.ends, claim.took, claim.result) = (Instant::now(), self.since.elapsed(), self.result.clone());
        }
        self.runner.api.touch();
    }
}

/// The runners as one process sees them: its connections end with it, and have faults like those to the API server.
struct Reached {
    runner: Runner,
    process: Process,
}

impl Exec for Reached {
    fn install<'a>(&'a self, installation: &'a Installation<'_>) -> BoxFuture<'a, Result<Installed, ExecError>> {
        Box::pin(async move {
            let (namespace, pod, container) = installation.container;
            let (_, container_id) = self.runner.container(namespace, pod, container).ok_or_else(unreachable)?;
            Ok(self.runner.copies.install(&container_id, installation))
        })
    }

    fn remove<'a>(&'a self, removal: &'a Removal<'_>) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(async move {
            let (namespace, pod, container) = removal.container;
            let (_, container_id) = self.runner.container(namespace, pod, container).ok_or_else(unreachable)?;
            self.runner.copies.remove(&container_id, &removal.place.folder);
            Ok(())
        })
    }

    fn run<'a>(&'a self, order: &'a Order) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        Box::pin(async move {
            let Process { name, api, crash } = &self.process;
            let call = Call { process: name.clone(), kind: "EXEC".to_owned(), name: order.pod.clone() };
            match api.enter(call) {
                None => self.runner.run(order).await,
                Some(Fault::Status(code)) => {
                    let error = kube::Error::Api(Box::new(Status::failure("as the test asked for", "").with_code(code)));
                    Err(if code == 403 { ExecError::Denied(error) } else { ExecError::Unreachable(error) })
                }
                Some(fault) => {
                    if let (true, Some((uid, container_id))) = (fault.is_carried_out(), self.runner.reach(order)) {
                        self.runner.claim(order, &uid, &container_id);
                    }
                    match fault {
                        Fault::CrashBefore | Fault::CrashAfter => crash.notify_one(),
                        Fault::Silence => {}
                        _ => return Err(ExecError::Cut),
                    }
                    std::future::pending().await
                }
            }
        })
    }

    fn hold<'a>(
        &'a self,
        order: &'a Order,
        _: Option<&'a str>,
        meanwhile: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<Outcome, ExecError>> {
        Box::pin(async move {
            let Process { name, api, crash } = &self.process;
            let call = Call { process: name.clone(), kind: "EXEC".to_owned(), name: order.pod.clone() };
            match api.enter(call) {
                None => self.runner.hold(order, meanwhile).await,
                Some(fault) => {
                    if fault.is_carried_out() {
                        let _ = self.runner.hold(order, Box::pin(async {})).now_or_never();
                    }
                    match fault {
                        Fault::CrashBefore | Fault::CrashAfter => crash.notify_one(),
                        _ => return Err(ExecError::Cut),
                    }
                    std::future::pending().await
                }
            }
        })
    }

    fn collect<'a>(&'a self, questions: &'a Queries, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        Box::pin(async move {
            let Process { name, api, crash } = &self.process;
            let tells = questions.request.stop.is_some() || questions.request.start.is_some();
            let kind = if tells { "TELL" } else { "COLLECT" };
            let call = Call { process: name.clone(), kind: kind.to_owned(), name: questions.pod.clone() };
            match api.enter(call) {
                None => {
                    let pod = (questions.namespace.clone(), questions.pod.clone());
                    if !self.runner.lock().connected.remove(&pod) {
                        api.reach_process().await;
                    }
                    self.runner.collect(questions, heard).await
                }
                Some(Fault::Status(403)) => {
                    let error = kube::Error::Api(Box::new(Status::failure("as the test asked for", "").with_code(403)));
                    Err(ExecError::Denied(error))
                }
                Some(Fault::Status(404)) => Err(ExecError::Unsupported),
                Some(Fault::CrashBefore | Fault::CrashAfter) => {
                    crash.notify_one();
                    std::future::pending().await
                }
                Some(Fault::Silence) => {
                    tokio::time::sleep(UNANSWERED).await;
                    Err(ExecError::Silent(UNANSWERED))
                }
                Some(_) => Err(ExecError::Cut),
            }
        })
    }

    fn connect<'a>(&'a self, questions: &'a Queries) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.process.api.reach_process().await;
            self.runner.lock().connected.insert((questions.namespace.clone(), questions.pod.clone()));
        })
    }

    fn read<'a>(&'a self, agent: SocketAddr, heard: OnAnswer<'a>) -> BoxFuture<'a, Result<(), ExecError>> {
        self.runner.read(&self.process, agent, heard)
    }
}

fn unreachable() -> ExecError {
    let status = Status::failure("container not found", "NotFound").with_code(404);
    ExecError::Unreachable(kube::Error::Api(Box::new(status)))
}

fn outcome(order: &Order, result: RunResult, took: Duration) -> Outcome {
    Outcome {
        version: PROTOCOL,
        run_id: order.request.run_id.clone(),
        result,
        duration_ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
        stdout: Tail::default(),
        stderr: Tail::default(),
        survivors: 0,
    }
}
