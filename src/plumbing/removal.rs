//! Replaces the pods of a StatefulSet whose template has lost the guardian's part. `guardian_restart::leaving` decides.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use guardian_cluster::in_place;
use guardian_cluster::runner::PodExec;
use guardian_hook::protocol::{Facts, PROTOCOL};
use guardian_objects::{Pod, Service, StatefulSet, names};
use guardian_policy::{Policy, Program};
use guardian_restart::{first_restart, leaving};
use serde_json::json;
use tokio::time::Instant;

use super::exec::{ExecError, Obstacle};
use super::failure::Failure;
use super::messages::printable;
use super::restart::{StopSignals, is_updated, take, unavailable};
use super::script::Script;
use super::set::Set;
use super::settled::View;
use super::wait::Found;

/// How long the runner may take to store a request.
const STORED: Duration = Duration::from_secs(30);
/// How long a pod may fail to catch up before the next one stops, if the user accepts an outage.
const PATIENCE: Duration = Duration::from_mins(2);

pub(crate) struct Removal<'a> {
    set: &'a Set,
    policy: Option<&'a Policy>,
    /// The pods that were primaries when the command began.
    primaries: &'a [String],
    /// Whether the restart goes on past a pod that does not catch up.
    pub(crate) accepts_outage: bool,
    /// The UIDs of the new pods that have caught up.
    caught_up: BTreeSet<String>,
    /// When each other new pod was first seen to be behind.
    behind_since: BTreeMap<String, Instant>,
    stop_signals: StopSignals,
}

impl<'a> Removal<'a> {
    pub(crate) const fn new(set: &'a Set, policy: Option<&'a Policy>, primaries: &'a [String]) -> Self {
        Self {
            set,
            policy,
            primaries,
            accepts_outage: false,
            caught_up: BTreeSet::new(),
            behind_since: BTreeMap::new(),
            stop_signals: StopSignals::new(),
        }
    }

    /// Takes the next step of the restart.
    pub(crate) async fn step(&mut self, view: &View) -> Result<Found<()>, Failure> {
        if first_restart::unfinished(&view.set).is_none() {
            return Ok(Found::Done(()));
        }
        let mut pods = BTreeMap::new();
        for (ordinal, pod) in &view.pods {
            if let Some(policy) = self.policy {
                self.stop_signals.send_if_due(self.set, policy, pod).await;
            }
            let is_updated = is_updated(view, pod);
            let mut unsettled = unavailable(pod);
            if unsettled.is_none() && is_updated {
                unsettled = self.lag(pod, view).await;
            }
            let is_primary = self.primaries.iter().any(|primary| primary == pod.name());
            pods.insert(*ordinal, first_restart::Pod { is_updated, is_primary, unsettled });
        }
        let down: Vec<u32> = view.pods.iter().filter(|(_, pod)| leaving::is_down(pod)).map(|(ordinal, _)| *ordinal).collect();
        let step = leaving::next(&view.set, &pods, &down);
        if let (first_restart::Step::TakeOver, Some(tool), false) = (&step, view.set.gitops(), self.accepts_outage) {
            return Err(format!(
                "a pod is down, so the restart needs the update strategy OnDelete for a while. {tool} could undo that, and Kubernetes would \
                 then stop the pods that still run. Suspend its sync, and repeat this command with --accept-outage"
            )
            .into());
        }
        take(step, self.set, view).await
    }

    /// Why the next pod has to wait for this new one, as a clause.
    async fn lag(&mut self, pod: &Pod, view: &View) -> Option<String> {
        if self.caught_up.contains(pod.uid()) {
            return None;
        }
        if let Err(why) = self.rejoin(pod, view).await {
            let since = self.behind_since.entry(pod.uid().to_owned()).or_insert_with(Instant::now);
            if since.elapsed() < PATIENCE {
                return Some(format!("has not caught up: {why}"));
            }
            if !self.accepts_outage {
                return Some(format!("has not caught up: {why}. `guardian unguard --accept-outage` would not wait for that"));
            }
            say!("Warning: the restart goes on, although {} has not caught up: {why}", pod.name());
        }
        self.caught_up.insert(pod.uid().to_owned());
        None
    }

    /// Runs `rejoin`, as the controller would. That of a full policy would change the cluster, and needs the runner.
    async fn rejoin(&self, pod: &Pod, view: &View) -> Result<(), String> {
        let set = self.set;
        let Some(policy) = self.policy.filter(|policy| !policy.prepares_data() && policy.has_hook_for_first_start()) else {
            return Ok(());
        };
        let Some(rejoin) = policy.hooks.rejoin.as_ref().filter(|_| view.pods.len() > 1) else { return Ok(()) };
        match set.run(&Script::hook(policy, "rejoin", rejoin), pod.name()).await {
            Ok(_) => Ok(()),
            Err(error) if needs_our_shell(policy, &error) => {
                say!("Warning: only its readiness shows that {} has caught up: {}", pod.name(), printable(&error.to_string()));
                Ok(())
            }
            Err(error) => Err(printable(&error.to_string())),
        }
    }
}

/// Whether a command has failed because the pod no longer has the BusyBox of `inject.shell`, or an interpreter at all.
fn needs_our_shell(policy: &Policy, error: &ExecError) -> bool {
    policy.inject.shell.is_some() || error.obstacle.is_some_and(|obstacle| obstacle != Obstacle::Forbidden)
}

/// Takes the runners and the labels from the pods that are guarded in place, and then the marks from their StatefulSet. No pod restarts.
/// The controller does the same, unless it is down.
pub(crate) async fn release_pods(set: &Set) -> Result<(), Failure> {
    let client = &set.cluster.client;
    let exec = PodExec::new(client.clone());
    let view = set.view().await?;
    for pod in view.pods.values().filter(|pod| pod.annotation(names::COPIED_RUNNERS).is_some()) {
        let released = in_place::release(client, &exec, &set.namespace, pod.name()).await;
        released.map_err(|why| format!("pod {} keeps the guardian's runner: {why}. Repeat this command", pod.name()))?;
    }
    if has_marks(&view.set) {
        set.merge(&json!({"metadata": {"annotations": {(names::IN_PLACE): null, (names::HEALTH): null}}})).await?;
    }
    Ok(())
}

/// Whether a StatefulSet has annotations that only a running controller keeps current.
pub(crate) fn has_marks(set: &StatefulSet) -> bool {
    [names::IN_PLACE, names::HEALTH].into_iter().any(|key| set.annotation(key).is_some())
}

/// Has the runners skip `preStop`, which would hand the primary's role to a pod that its Service does not select.
pub(crate) async fn keep_roles(set: &Set, services: &[Service], accepts_outage: bool) -> Result<(), Failure> {
    if leaving::pinned_pods(&set.object, services).is_empty() {
        return Ok(());
    }
    let facts = Facts { reason: "Unguarded".to_owned(), on_hold: true, ..Facts::default() };
    for pod in set.view().await?.pods.values() {
        let has_our_handler = |container: &&_| leaving::stops_through_runner(container) && pod.runs(container.name());
        let Some(container) = pod.spec().containers().iter().find(has_our_handler) else { continue };
        let request = json!({"version": PROTOCOL, "podUid": pod.uid(), "probes": [], "stop": facts});
        let script = format!(r#"printf '%s\n' "$1" | {} collect"#, names::RUNNER);
        let program = &Program::Command(vec!["sh".to_owned(), "-c".to_owned(), script, "sh".to_owned(), request.to_string()]);
        let Err(error) = set.run(&Script::tool("collect", program, Some(container.name()), STORED), pod.name()).await else {
            continue;
        };
        let risk = format!("{} could hand its role over when it stops: {error}", pod.name());
        if !accepts_outage {
            return Err(format!("{risk}. Repeat this command, or add --accept-outage").into());
        }
        say!("Warning: {risk}");
    }
    Ok(())
}
