//! One StatefulSet of a database that leaves the guardian, and the commands that run in its pods without the runner.

use std::time::Duration;

use futures::future::join_all;
use guardian_admission::in_place;
use guardian_backup::exchange::crash_loop::crash_loop;
use guardian_ledger::advice_to_set_aside;
use guardian_objects::{CronJob, Object, Pod, Service, names};
use guardian_policy::role::USUAL_PRIMARY;
use guardian_policy::{Policy, Poll};
use guardian_restart::first_restart;
use guardian_restart::leaving::{self, Dependence};

use crate::ops::backup::schedule;
use crate::ops::disable::reserves::Reserve;
use crate::plumbing::emptied::{self, Outlook};
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;
use crate::plumbing::wait::{Found, Wait};

/// How long replicas may take to find their restarted primary, whose commits can wait for them.
const WRITABLE: Wait = Wait::within(Duration::from_secs(120)).every(Duration::from_secs(2));

/// Who restarts the pods.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Restarter {
    /// The command does so, one pod at a time.
    Command,
    /// Kubernetes does so by the update strategy, after the command has ended.
    Kubernetes,
}

pub(crate) struct Member {
    pub(crate) set: Set,
    /// Its policy, or else the basic one of its database.
    pub(crate) policy: Option<Policy>,
    /// The pods that still have the guardian's part.
    pub(crate) left: Vec<String>,
    /// The pods that were primaries when the command began.
    pub(crate) primaries: Vec<String>,
    /// What their restart does to the data.
    pub(crate) outlook: Outlook,
    /// The CronJobs of its backups, as far as the caller may read them.
    pub(crate) cron_jobs: Vec<CronJob>,
    /// The ConfigMaps that announce its scheduled backups, which a tenant can also read.
    pub(crate) announcements: Vec<String>,
    /// Why its pods cannot all be restarted one at a time.
    pub(super) obstacle: Option<String>,
}

/// What the check of the writes has found in one StatefulSet.
pub(super) enum Writes {
    /// This pod accepts them.
    Accepted(String),
    /// The StatefulSet has only replicas.
    NoPrimary,
    /// They are not checked, for the reason in this clause.
    Unchecked(String),
}

impl Member {
    pub(super) async fn examine(
        set: Set,
        policy: Option<Policy>,
        around: &[Object],
        restarter: Restarter,
    ) -> Result<Self, Failure> {
        let mut pods = set.view().await?.pods;
        let primaries = primaries(&set, policy.as_ref(), pods.values()).await;
        let held = leaving::held_by_partition(&set.object, &pods);
        let has_our_part = !guardian_admission::eject(&set.object).is_empty();
        pods.retain(|ordinal, pod| {
            let restarts = match restarter {
                Restarter::Command => in_place::has_runner_volume(pod) || has_our_part && !leaving::returns_to(&set.object, pod),
                Restarter::Kubernetes => !first_restart::is_on_delete(&set.object),
            };
            restarts && first_restart::reaches(&set.object, *ordinal)
        });
        // What the hooks of a full policy save at a stop is no longer saved afterwards.
        let without_hooks = policy.as_ref().filter(|policy| !policy.prepares_data());
        let mut outlook = emptied::outlook(&set, without_hooks, around, |ordinal| pods.contains_key(&ordinal)).await?;
        let cron_jobs = schedule::cron_jobs(&set.cluster, &set.namespace, set.name()).await.unwrap_or_default();
        let announcements = schedule::announcements(&set).await.unwrap_or_default();
        let obstacle = match restarter {
            Restarter::Command if pods.is_empty() => held,
            Restarter::Command => held.or_else(|| first_restart::obstacle(&set.object)),
            Restarter::Kubernetes => {
                outlook.loss = outlook.loss.or(outlook.loss_if_unattended.take());
                None
            }
        };
        let left = pods.values().rev().map(|pod| pod.name().to_owned()).collect();
        Ok(Self { set, policy, left, primaries, outlook, cron_jobs, announcements, obstacle })
    }

    /// Only a guarded database can be restored, so a server that crashes by itself gets that advice first.
    pub(super) async fn require_no_crash_loop(&self) -> Result<(), Failure> {
        let view = self.set.view().await?;
        let has_backup = view.ledger.as_ref().is_some_and(|ledger| ledger.state.content.last_good.is_some());
        let has_started = |pod: &Pod| pod.init_statuses().iter().all(|init| init.exit_code() == Some(0));
        let is_restorable = has_backup && view.is_guarded() && view.pods.values().all(has_started);
        let Some(crash) = crash_loop(view.pods.values()).filter(|_| is_restorable) else { return Ok(()) };
        let restore = advice_to_set_aside(&self.set.namespace, self.set.name(), "latest");
        Err(format!("the database stays guarded, because {crash}. {restore}. That needs the guardian. To go on anyway, add --accept-outage").into())
    }

    pub(super) fn dependences(&self, services: &[Service]) -> Vec<Dependence> {
        leaving::dependences(&self.set.object, self.policy.as_ref(), services, self.primaries.first().map(String::as_str))
    }

    pub(crate) fn has_backups(&self) -> bool {
        !self.cron_jobs.is_empty() || !self.announcements.is_empty()
    }

    /// Pods that were only guarded in place have never had one.
    pub(crate) fn reserve(&self) -> Option<Reserve> {
        if in_place::is_marked(&self.set.object) && self.left.is_empty() {
            return None;
        }
        Reserve::of(&self.set, self.policy.clone()?)
    }

    /// Runs the policy's `writes` in the primaries. An error is a clause.
    pub(super) async fn check_writes(&self) -> Result<Writes, String> {
        let Some((policy, writes)) = self.policy.as_ref().and_then(|policy| Some((policy, policy.writes.as_deref()?))) else {
            return Ok(Writes::Unchecked("no policy has a command for that".to_owned()));
        };
        if self.set.object.replicas() == 0 {
            return Ok(Writes::Unchecked("it has no pod".to_owned()));
        }
        if policy.inject.shell.is_some() {
            return Ok(Writes::Unchecked("the commands of its policy need `inject.shell`".to_owned()));
        }
        let found = WRITABLE.poll(|_| (), async || self.try_to_write(policy, writes).await).await;
        match found.map_err(|error| format!("its writes could not be checked: {error}"))? {
            Found::Done(writes) => Ok(writes),
            Found::Pending(why) => Err(format!("StatefulSet {} does not accept writes: {why}", self.set.name())),
        }
    }

    async fn try_to_write(&self, policy: &Policy, writes: &Poll) -> Result<Found<Writes>, Failure> {
        let pods = self.set.view().await?.pods;
        let mut writers = primaries(&self.set, Some(policy), pods.values()).await;
        if policy.role.is_none() {
            writers.extend(self.set.pod_names().take(1));
        }
        if let Some(why) = leaving::broken_roles(&self.primaries, &writers) {
            return Ok(Found::Pending(why));
        }
        let mut found = Found::Done(Writes::NoPrimary);
        for pod in pods.values().filter(|pod| writers.iter().any(|writer| writer == pod.name())) {
            match self.set.run(&Script::poll(policy, "writes", writes), pod.name()).await {
                Ok(_) => return Ok(Found::Done(Writes::Accepted(pod.name().to_owned()))),
                Err(error) => found = Found::Pending(format!("{}: {}", pod.name(), printable(&error.to_string()))),
            }
        }
        Ok(found)
    }
}

/// The label of a pod counts if the pod cannot be asked.
async fn primaries(set: &Set, policy: Option<&Policy>, pods: impl Iterator<Item = &Pod>) -> Vec<String> {
    let ask = async |pod: &Pod| {
        let answer = match policy {
            Some(policy) => emptied::is_primary(set, policy, pod).await,
            None => None,
        };
        let is_labelled = pod.label(names::ROLE).is_some_and(|role| USUAL_PRIMARY.contains(&role));
        answer.unwrap_or(is_labelled).then(|| pod.name().to_owned())
    };
    join_all(pods.map(ask)).await.into_iter().flatten().collect()
}
