//! Guards a database whose server crashes at each start, so that it can be restored. No check can pass there, and no pod is waited for.

use std::time::Duration;

use guardian_backup::exchange::crash_loop::{fails_at_start, runs_steadily};
use guardian_ledger::advice_to_set_aside;
use guardian_objects::Pod;
use guardian_policy::tasks::LOAD;
use guardian_restart::first_restart;

use super::member::Member;
use super::{progress, restart};
use crate::plumbing::emptied::container;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::plumbing::restart::end;
use crate::plumbing::wait::{self, Found};

/// How long the pods may take to stop.
const REPLACED: Duration = Duration::from_mins(15);

/// A database that is down, and has pods without the guardian's part.
pub(super) struct Crashed {
    /// Which container crashes, as a clause.
    why: String,
    /// The StatefulSet of that container.
    set: String,
    /// The replicas that still run.
    running: Vec<String>,
}

impl Crashed {
    /// `None` if a pod may be a working primary, if all pods are guarded, or if no restore could follow.
    pub(super) async fn find(members: &mut [Member]) -> Result<Option<Self>, Failure> {
        let mut crashes = Vec::new();
        let mut running = Vec::new();
        let mut is_guarded = true;
        for Member { set, policy, .. } in members.iter() {
            let view = set.view().await?;
            let server = container(set, policy, None);
            let (steady, down): (Vec<&Pod>, Vec<&Pod>) = view.pods.values().partition(|pod| runs_steadily(pod, server, now()));
            is_guarded &= !progress::is_needed(set)
                && view.pods.iter().all(|(ordinal, pod)| !restart::lacks_our_part(&view.set, *ordinal, pod));
            running.push(Vec::from_iter(steady.iter().map(|pod| pod.name().to_owned())));
            let order_in_group = policy.group.as_ref().map(|group| group.order);
            crashes.extend(
                down.into_iter()
                    .find_map(fails_at_start)
                    .filter(|_| policy.tasks.contains_key(LOAD))
                    .map(|why| (order_in_group, why, set.name().to_owned())),
            );
        }
        // The StatefulSet with the primary is the last one of its group.
        let Some((_, why, set)) = crashes.into_iter().max().filter(|_| !is_guarded) else { return Ok(None) };
        for (member, pods) in members.iter_mut().zip(&running).filter(|(_, pods)| !pods.is_empty()) {
            member.run_checks().await?;
            if !pods.iter().all(|pod| member.is_replica(pod)) {
                return Ok(None);
            }
        }
        Ok(Some(Self { why, set, running: running.concat() }))
    }

    /// A replica may not start again without its primary, and it has newer data than any backup.
    pub(super) fn require_no_running_replica(&self) -> Result<(), Failure> {
        if self.running.is_empty() {
            return Ok(());
        }
        let Self { why, running, .. } = self;
        let running = running.join(", ");
        Err(format!(
            "nothing was changed, because {why}, and a replica that still runs may not start again without its primary: {running}. Dump its \
             data first, and then add --accept-data-loss"
        )
        .into())
    }

    pub(super) fn plan(&self, restarts: bool) -> String {
        let so = if restarts {
            "all its pods are replaced at once, and none is checked"
        } else {
            "its pods are guarded without a check"
        };
        format!("The database is down, because {}. So {so}.", self.why)
    }

    pub(super) fn advice(&self, namespace: &str) -> String {
        format!("Guarding does not repair the server. {}.", advice_to_set_aside(namespace, &self.set, "latest"))
    }
}

/// Kubernetes replaces no pod that is not ready, so this deletes them.
pub(super) async fn replace_pods(members: &[Member], report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    restart::require_runnable(members, true, report).await?;
    for Member { set, .. } in members {
        restart::until_webhook_writes(set, first_restart::begin).await?;
        wait::until(&format!("the new pods of {}", set.name()), REPLACED, async || {
            let view = set.view().await?;
            if view.set.present_revision().is_none() {
                return Ok(Found::when(false));
            }
            if progress::has_begun(&set.reread().await?) {
                return end(set, &view.set).await.map(|_| Found::when(false));
            }
            let mut old_pods = view.pods.iter().filter(|(ordinal, pod)| restart::lacks_our_part(&view.set, **ordinal, pod));
            let Some((_, old)) = old_pods.next_back() else { return Ok(Found::Done(())) };
            if !old.is_deleted() {
                set.cluster.delete_pod(old, None).await?;
            }
            Ok(Found::Pending(format!("{} is being replaced", old.name())))
        })
        .await?;
    }
    Ok(())
}
