//! Runs a program in a pod without recording it in the ledger, so the pod need not be guarded.
//!
//! A check, a hook and a task get the variables that the controller would give them, from the same code.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use guardian_advice::authoring::{Format, Reading};
use guardian_cluster::run_hook;
use guardian_cluster::set_view::SetView;
use guardian_ledger::State;
use guardian_ledger::copied_runners::CopiedRunners;
use guardian_lifecycle::Observed;
use guardian_objects::{Container, Pod, names};
use guardian_policy::role::Claim;
use guardian_policy::{Hook, Policy, Poll, Probe, Program};
use guardian_recognition::persistence::Volumes;
use kube::api::ListParams;
use tokio::io::{AsyncRead, AsyncWrite};

use super::exec::{self, Captured, Direct, ExecError};
use super::set::Set;

/// The time for the connection of an exec. A check's own timeout assumes a connection that is open.
const CONNECTING: Duration = Duration::from_secs(10);

/// The variables that are empty unless the roles of the pods are known.
const OF_ROLES: [&str; 2] = ["GUARDIAN_PRIMARY", "GUARDIAN_ROLE"];

static NO_VARIABLES: BTreeMap<String, String> = BTreeMap::new();

/// A program for the pods of a StatefulSet.
#[derive(Clone, Copy)]
pub(crate) struct Script<'a> {
    /// Its name in the policy, such as `role`.
    pub(crate) name: &'a str,
    pub(crate) program: &'a Program,
    /// The container. Without one, it is the pod's first.
    pub(crate) container: Option<&'a str>,
    /// Its own variables.
    pub(crate) env: &'a BTreeMap<String, String>,
    pub(crate) timeout: Duration,
    /// The directory of its shell, if that is not the one of `inject.shell`.
    pub(crate) tools: Option<&'a str>,
    /// The policy of a hook or task, which is also told about the other pods.
    pub(crate) hook_of: Option<&'a Policy>,
}

impl<'a> Script<'a> {
    /// A program that belongs to no policy.
    pub(crate) const fn tool(name: &'a str, program: &'a Program, container: Option<&'a str>, timeout: Duration) -> Self {
        Self { name, program, container, env: &NO_VARIABLES, timeout, tools: None, hook_of: None }
    }

    /// A command that the controller runs regularly, such as a metric.
    pub(crate) fn check(policy: &'a Policy, name: &'a str, probe: &'a Probe, env: &'a BTreeMap<String, String>) -> Self {
        let container = probe.container.as_deref().or(policy.container.as_deref());
        Self { env, ..Self::tool(name, &probe.program, container, probe.timeout + CONNECTING) }
    }

    /// A check such as `inspect` or `writes`.
    pub(crate) fn poll(policy: &'a Policy, name: &'a str, poll: &'a Poll) -> Self {
        Self::check(policy, name, &poll.probe, &poll.env)
    }

    /// The policy's command `role`, if it has one.
    pub(crate) fn role(policy: &'a Policy) -> Option<Self> {
        policy.role.as_ref().map(|role| Self::check(policy, "role", &role.probe, &role.env))
    }

    /// A hook or a task.
    pub(crate) fn hook(policy: &'a Policy, name: &'a str, hook: &'a Hook) -> Self {
        let container = hook.container.as_deref().or(policy.container.as_deref());
        Self { env: &hook.env, hook_of: Some(policy), ..Self::tool(name, &hook.program, container, hook.timeout) }
    }

    /// A command whose output has a format. Some of them are tasks.
    pub(crate) fn reading(policy: &'a Policy, reading: &'a Reading<'_>) -> Self {
        let container = reading.container.or(policy.container.as_ref()).map(String::as_str);
        let is_check = !matches!(reading.format, Format::Inventory | Format::Numbers | Format::Members);
        let tool = Self::tool(&reading.path, reading.program, container, reading.timeout + CONNECTING);
        Self { env: reading.env, hook_of: (!is_check).then_some(policy), ..tool }
    }

    /// The name of its container in the pods of a StatefulSet.
    pub(crate) fn container_in(&self, set: &'a Set) -> &'a str {
        self.container.unwrap_or_else(|| set.object.pod_spec().containers().first().map(Container::name).unwrap_or_default())
    }

    fn needs_roles(&self) -> bool {
        match self.program {
            Program::Script { text, .. } => OF_ROLES.iter().any(|variable| text.contains(variable)),
            Program::Command(words) => words.iter().any(|word| OF_ROLES.iter().any(|variable| word.contains(variable))),
        }
    }
}

impl Set {
    /// Runs a program in a pod, and returns its standard output.
    pub(crate) async fn run(&self, script: &Script<'_>, pod: &str) -> Result<String, ExecError> {
        self.capture(script, pod).await?.success()
    }

    /// Like [`run`](Self::run), but an exit code other than 0 is no error.
    pub(crate) async fn capture(&self, script: &Script<'_>, pod: &str) -> Result<Captured, ExecError> {
        Box::pin(self.prepare(script, pod)).await.capture(self, pod).await
    }

    /// Runs a program with an input and an output of any size, and returns its warnings. Dropping the future ends the program when it
    /// next reads or writes.
    pub(crate) async fn stream(
        &self,
        script: &Script<'_>,
        pod: &str,
        input: Option<&mut (dyn AsyncRead + Unpin)>,
        output: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Vec<String>, ExecError> {
        Box::pin(self.prepare(script, pod)).await.stream(self, pod, input, output).await
    }

    /// The role that a pod prints. It is `None` if the pod cannot be asked.
    pub(crate) async fn role_of(&self, policy: &Policy, pod: &str) -> Option<String> {
        let output = self.run(&Script::role(policy)?, pod).await.ok()?;
        Claim::parse(&output).ok().map(|claim| claim.role)
    }

    /// What cannot be read leaves its variables empty. If the pod itself is missing, the exec reports that.
    async fn prepare<'s>(&'s self, script: &Script<'s>, name: &str) -> Direct<'s> {
        let container = script.container_in(self);
        let by_name = ListParams::default().fields(&format!("metadata.name={name}"));
        let listed: Vec<Pod> = self.cluster.read_all("pods", &self.namespace, &by_name).await.unwrap_or_default();
        let pod = listed.into_iter().find(|pod| pod.name() == name);
        let mut env = script.env.clone();
        let mut observed = self.observed(Vec::from_iter(pod.clone()), Vec::new());
        if let Some(policy) = script.hook_of {
            let state;
            (observed, state) = self.surroundings().await;
            if script.needs_roles() {
                self.add_missing_roles(policy, &mut observed).await;
            }
            env.extend(run_hook::unrecorded_variables(&observed, policy, &state, script.name, name, container));
        }
        // A hidden pod is none of the StatefulSet's, and has an ordinal all the same.
        env.extend(run_hook::identity(&observed, script.name, name, names::set_and_ordinal(name).map(|(_, ordinal)| ordinal)));
        if let Some(pod) = &pod {
            env.extend([Volumes::of(pod.spec()).variable(container)]);
            env.extend(CopiedRunners::place_in(pod, container).map(|place| ("GUARDIAN_DIR".to_owned(), place.folder)));
        }
        let tools = script.tools.or_else(|| exec::tools(pod.as_ref()?));
        let Script { name, program, timeout, .. } = *script;
        Direct { name, program, container, env, has_own_env: !script.env.is_empty(), tools, timeout }
    }

    /// All pods of the StatefulSet, and its ledger.
    async fn surroundings(&self) -> (Observed, State) {
        let Some(selector) = self.pod_selector().filter(|_| self.object.replicas() > 0) else {
            return (self.observed(Vec::new(), Vec::new()), State::default());
        };
        let selected = ListParams::default().labels(&selector);
        let (pods, ledger) = tokio::join!(self.cluster.read_all("pods", &self.namespace, &selected), self.ledger());
        let state = ledger.map(|ledger| ledger.state).unwrap_or_default();
        // Without a start in the ledger, the PVCs say nothing about the data.
        let claims =
            if state.answered.is_empty() { Vec::new() } else { self.cluster.claims(&self.namespace).await.unwrap_or_default() };
        (self.observed(pods.unwrap_or_default(), claims), state)
    }

    fn pod_selector(&self) -> Option<String> {
        let selector: k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector =
            serde_json::from_value(self.object.selector().as_json().clone()).ok()?;
        Some(kube::core::Selector::try_from(selector).ok()?.to_string())
    }

    fn observed(&self, pods: Vec<Pod>, claims: Vec<guardian_objects::Claim>) -> Observed {
        let view = SetView::of(&self.namespace, None, &self.object, pods, claims);
        view.map_or_else(
            |_| Observed { namespace: self.namespace.clone(), ..Observed::default() },
            |view| view.observed().clone(),
        )
    }

    /// Asks the pods that have no label with their role, because the controller does not watch them.
    async fn add_missing_roles(&self, policy: &Policy, observed: &mut Observed) {
        let unlabelled = observed.pods.values_mut().filter(|pod| pod.role.is_none() && pod.is_up());
        join_all(unlabelled.map(async |pod| pod.role = Box::pin(self.role_of(policy, &pod.name)).await)).await;
    }
}
