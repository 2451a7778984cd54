//! Causes the faults of an incident, or says why it does not apply.

mod full_disk;

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::time::Duration;

use futures::future::join_all;
use guardian_advice::drill::incident::{FRESH_MEGABYTES, Fault, Incident, Target};
use guardian_objects::{Claim, Pod, StatefulSet, names};
use kube::api::{DeleteParams, EvictParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use super::Drill;
use super::copy::Copy;
use super::members::Members;
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::runner::Runner;
use crate::plumbing::sandbox::Sandbox;
use crate::plumbing::settled::{View, container_id};
use crate::plumbing::wait::{Found, Wait};

/// How long a server hangs, after the time for which a failover waits.
const HANG: Duration = Duration::from_secs(30);
/// The pause before a refused eviction or a failed `fill` is tried again.
const AGAIN: Duration = Duration::from_millis(500);

/// Why an incident has ended before the StatefulSet has recovered.
pub(super) enum Stop {
    /// It does not apply.
    Skipped(String),
    /// The database or the policy has not done its part.
    Failed(String),
    /// The drill cannot go on.
    Error(Failure),
}

impl From<Failure> for Stop {
    fn from(error: Failure) -> Self {
        // A webhook or a quota may forbid what the user's permissions allow.
        if matches!(error.code(), Some(400 | 403 | 422)) { Self::Skipped(error.to_string()) } else { Self::Error(error) }
    }
}

/// What has to happen before an incident is over. Kubernetes shows a fault only after a moment, in which the pods still look healthy.
pub(super) enum Awaited {
    /// The container with this id ends, alone or with its pod. At `wake`, its processes are continued instead.
    End { ordinal: u32, container_id: String, wake: Option<Instant> },
    /// This pod loses the primary's role.
    Demotion(u32),
    /// The StatefulSet has this number of replicas. The guardian defers a scale-in until the members have left.
    Replicas(u32),
}

/// Causes faults in the copy as `view` shows it.
pub(super) struct Cause<'a> {
    pub(super) sandbox: &'a Sandbox,
    pub(super) copy: &'a Copy,
    pub(super) members: Members<'a>,
    pub(super) options: &'a Drill<'a>,
    pub(super) view: &'a View,
    pub(super) primary: u32,
    /// The pod that the target `replica` means, if there is one.
    pub(super) replica: Option<u32>,
}

impl Cause<'_> {
    pub(super) fn ordinals(&self, target: Target) -> Vec<u32> {
        match target {
            Target::Primary => vec![self.primary],
            Target::Replica => self.replica.into_iter().collect(),
            Target::All => self.view.pods.keys().copied().collect(),
            Target::Ordinal(ordinal) => self.view.pods.keys().copied().filter(|other| *other == ordinal).collect(),
        }
    }

    /// Why the incident cannot be caused. This is checked first, so that no incident is caused by half.
    pub(super) async fn obstacle(&self, incident: &Incident) -> Option<String> {
        if let Some(why) = incident.0.iter().find_map(|fault| self.does_not_apply(*fault)) {
            return Some(why);
        }
        for right @ (verb, _, resource) in incident.0.iter().flat_map(|fault| fault.rights()).copied() {
            if !self.sandbox.may(right).await {
                return Some(format!("you may not {verb} {resource}"));
            }
        }
        None
    }

    fn does_not_apply(&self, fault: Fault) -> Option<String> {
        const SINGLE: &str = "the StatefulSet has a single pod";
        let policy = &self.copy.policy;
        let replicas = self.view.set.replicas();
        let is_guarded = self.view.is_guarded();
        let can_fill = self.copy.commands.as_ref().is_some_and(|commands| commands.fill.is_some());
        let fewest = if is_guarded { policy.protect.min_replicas.unwrap_or(1) } else { 1 };
        let is_by_hand = self.view.set.strategy_type() == "OnDelete" || self.view.set.partition() > 0;
        let why = match (fault, fault.target()) {
            (_, Some(Target::Replica)) if self.replica.is_none() => SINGLE,
            (_, Some(target)) if self.ordinals(target).is_empty() => "no pod has this ordinal",
            // A second pod beside a single one is rarely a replica.
            (Fault::Switchover | Fault::ScaleOut(_) | Fault::ScaleIn(_), _) if replicas == 1 => SINGLE,
            (Fault::LoseVolume(_), _) if replicas == 1 && self.replica.is_none() => SINGLE,
            (Fault::LoseVolume(_), _) if self.claims(self.primary).is_empty() => "the StatefulSet has no volumeClaimTemplates",
            (Fault::Fill(_) | Fault::Lag(_), _) if !can_fill => "the policy has no command drill.fill",
            (Fault::Switchover, _) if !is_guarded => "it needs the guardian",
            (Fault::Switchover, _) if policy.hooks.switchover.is_none() => "the policy has no hook switchover",
            (Fault::Update, _) if is_by_hand && !(is_guarded && policy.update.is_some()) => {
                "its updateStrategy does not replace all pods"
            }
            (Fault::ScaleIn(count), _) if replicas.saturating_sub(count) < fewest => {
                return Some(format!("at least {fewest} of the pods have to stay"));
            }
            _ => return None,
        };
        Some(why.to_owned())
    }

    /// Causes one fault, and returns what has to follow from it.
    pub(super) async fn fault(&self, fault: Fault) -> Result<Vec<Awaited>, Stop> {
        let ordinals = fault.target().map(|target| self.ordinals(target)).unwrap_or_default();
        let pods: Vec<String> = ordinals.iter().map(|ordinal| self.pod(*ordinal)).collect();
        let mut wake = None;
        match fault {
            Fault::Crash(_) => self.signal_all(&pods, "KILL").await?,
            Fault::Hang(_) => {
                self.signal_all(&pods, "STOP").await?;
                wake =
                    Some(Instant::now() + self.copy.policy.take_over().map(|failover| failover.after).unwrap_or_default() + HANG);
            }
            Fault::Delete(_) => self.delete(&pods).await?,
            Fault::Evict(_) => self.evict(&pods).await?,
            Fault::LoseVolume(_) => {
                self.delete_claims(&ordinals).await?;
                self.delete(&pods).await?;
            }
            Fault::Lag(_) => return self.lag(&pods).await.map(|()| Vec::new()),
            Fault::FullDisk(_) => return full_disk::cause(self, &ordinals).await.map(|()| Vec::new()),
            Fault::Fill(megabytes) => self.fill(megabytes).await?,
            Fault::Switchover => return self.switch_over().await,
            Fault::Update => self.update().await?,
            Fault::ScaleOut(count) => return self.scale(self.view.set.replicas() + count).await,
            Fault::ScaleIn(count) => return self.scale(self.view.set.replicas() - count).await,
            Fault::Shutdown => return self.scale(0).await,
            Fault::Manual => self.wait_for_user().await?,
            Fault::Eject => self.eject().await?,
        }
        let end_of_server = |ordinal: u32| {
            let id = container_id(self.view.pods.get(&ordinal)?, &self.copy.container)?;
            Some(Awaited::End { ordinal, container_id: id.to_owned(), wake })
        };
        Ok(ordinals.into_iter().filter_map(end_of_server).collect())
    }

    pub(super) fn pod(&self, ordinal: u32) -> String {
        names::pod(self.copy.set(), ordinal)
    }

    async fn signal_all(&self, pods: &[String], signal: &str) -> Result<(), Stop> {
        let sent = join_all(pods.iter().map(|pod| self.members.signal(pod, signal))).await;
        sent.into_iter().collect::<Result<(), String>>().map_err(Stop::Skipped)
    }

    async fn delete(&self, pods: &[String]) -> Result<(), Failure> {
        for pod in pods {
            match call(format!("delete the pod {pod}"), self.sandbox.api::<Pod>().delete(pod, &DeleteParams::default())).await {
                // An earlier fault of the same incident has deleted it.
                Err(error) if error.code() == Some(404) => {}
                other => drop(other?),
            }
        }
        Ok(())
    }

    /// Asks again and again, as a drain does, until the budget and the guardian let each pod go.
    async fn evict(&self, pods: &[String]) -> Result<(), Stop> {
        let (end, api) = (Instant::now() + self.options.timeout, self.sandbox.api::<Pod>());
        for pod in pods {
            let evict = async || match call(format!("evict the pod {pod}"), api.evict(pod, &EvictParams::default())).await {
                Err(error) if error.is_passing() => Ok(Found::Pending(error.to_string())),
                Err(error) if error.code() != Some(404) => Err(error),
                _ => Ok(Found::Done(())),
            };
            if let Found::Pending(why) = Wait::within(end.duration_since(Instant::now())).every(AGAIN).poll(|_| (), evict).await?
            {
                return Err(Stop::Failed(format!("a drain would still wait: {why}")));
            }
        }
        Ok(())
    }

    fn claims(&self, ordinal: u32) -> Vec<String> {
        let templates = self.view.set.claim_templates().iter();
        templates.map(|template| format!("{}-{}", template.name(), self.pod(ordinal))).collect()
    }

    async fn delete_claims(&self, ordinals: &[u32]) -> Result<(), Failure> {
        let claims = self.sandbox.api::<Claim>();
        for claim in ordinals.iter().flat_map(|ordinal| self.claims(*ordinal)) {
            say!("  deleting the PersistentVolumeClaim {claim}");
            call(format!("delete the PersistentVolumeClaim {claim}"), claims.delete(&claim, &DeleteParams::default())).await?;
        }
        Ok(())
    }

    async fn lag(&self, pods: &[String]) -> Result<(), Stop> {
        self.signal_all(pods, "STOP").await?;
        let filled = self.fill(FRESH_MEGABYTES).await;
        for pod in pods {
            // A liveness probe may have restarted the container. If it still hangs, the StatefulSet does not recover.
            drop(self.members.signal(pod, "CONT").await);
        }
        filled
    }

    async fn fill(&self, megabytes: u64) -> Result<(), Stop> {
        let Some(probe) = self.copy.commands.as_ref().and_then(|commands| commands.fill.as_ref()) else { return Ok(()) };
        let (pod, mut tries_left) = (self.pod(self.primary), 3);
        loop {
            let Err(error) = self.members.fill(&pod, probe, megabytes).await else { return Ok(()) };
            // A Service may lead to the member that lags.
            tries_left -= 1;
            if tries_left == 0 {
                return Err(Stop::Failed(format!("drill.fill fails in {pod}: {error}")));
            }
            sleep(AGAIN).await;
        }
    }

    async fn switch_over(&self) -> Result<Vec<Awaited>, Stop> {
        let run = async { Runner::of(self.sandbox.handle(self.view)).await?.run_quietly("hooks.switchover").await };
        run.await.map_err(|error| Stop::Failed(format!("switchover has not succeeded: {error}")))?;
        Ok(vec![Awaited::Demotion(self.primary)])
    }

    /// Changes the template of each StatefulSet of the group as `kubectl rollout restart` does, together with the strategic merge patch of `more`.
    async fn restart(&self, more: impl Fn(&Copy) -> Value) -> Result<(), Failure> {
        let annotations = json!({"kubectl.kubernetes.io/restartedAt": now()});
        for copy in self.copy.with_partners() {
            let (sets, mut patch) = (self.sandbox.api::<StatefulSet>(), more(copy));
            json_patch::merge(&mut patch, &json!({"spec": {"template": {"metadata": {"annotations": annotations}}}}));
            let what = format!("change the template of StatefulSet {}", copy.set());
            call(what, sets.patch(copy.set(), &PatchParams::default(), &Patch::Strategic(patch))).await?;
        }
        Ok(())
    }

    async fn update(&self) -> Result<(), Failure> {
        let with_image = |copy: &Copy| {
            let image = self.options.update_to.filter(|_| copy.commands.is_some() || copy.set() == self.copy.set());
            image.map_or_else(
                || json!({}),
                |image| json!({"spec": {"template": {"spec": {"containers": [{"name": copy.container, "image": image}]}}}}),
            )
        };
        self.restart(with_image).await
    }

    pub(super) async fn scale(&self, replicas: u32) -> Result<Vec<Awaited>, Stop> {
        let (sets, patch) = (self.sandbox.api::<StatefulSet>(), Patch::Merge(json!({"spec": {"replicas": replicas}})));
        call(format!("scale to {replicas} pods"), sets.patch_scale(self.copy.set(), &PatchParams::default(), &patch)).await?;
        Ok(vec![Awaited::Replicas(replicas)])
    }

    /// Has the webhook remove the guardian's part from the template. The hold keeps the old pods from running their `preStop`.
    async fn eject(&self) -> Result<(), Failure> {
        self.restart(
            |_| json!({"metadata": {"annotations": {(names::HOLD): "the drill has removed it", (names::INJECT): "false"}}}),
        )
        .await
    }

    async fn wait_for_user(&self) -> Result<(), Stop> {
        say!("  Cause the incident in the namespace {} now. Press Enter when you have ended it.", self.sandbox.namespace);
        let (sender, receiver) = oneshot::channel();
        let asks_terminal = self.options.has_used_stdin;
        // The runtime would wait for one of its own threads after Ctrl-C.
        std::thread::spawn(move || {
            let mut line = String::new();
            let terminal = |line| BufReader::new(File::open("/dev/tty")?).read_line(line);
            sender.send(if asks_terminal { terminal(&mut line) } else { io::stdin().read_line(&mut line) })
        });
        match receiver.await {
            Ok(Ok(1..)) => Ok(()),
            _ => Err(Stop::Skipped("there is no input, so nobody can say when the incident has ended".to_owned())),
        }
    }
}
