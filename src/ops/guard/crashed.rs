//! Guards a database whose server crashes at each start, so that it can be restored. No check can pass there, and no pod is waited for.

use std::time::Duration;

use guardian_core::backup::LOAD;
use guardian_core::exchange::crash_loop::{advice_to_set_aside, crash_loop, runs_steadily};
use guardian_objects::names;

use super::member::Member;
use super::restart;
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
    /// `None` if a primary serves, if all pods are guarded, or if no restore could follow. The members must have run their checks.
    pub(super) async fn find(members: &[Member]) -> Result<Option<Self>, Failure> {
        let mut crash = None;
        let mut running = Vec::new();
        let mut is_guarded = true;
        for member @ Member { set, policy, .. } in members {
            let pods = set.view().await?.pods;
            let server = container(set, policy, None);
            let steady = Vec::from_iter(pods.values().filter(|pod| runs_steadily(pod, server, now())));
            let may_have_primary = !steady.is_empty() && (policy.role.is_none() || !member.primaries().is_empty());
            if may_have_primary || !policy.tasks.contains_key(LOAD) {
                return Ok(None);
            }
            is_guarded &= !restart::is_needed(set) && pods.values().all(|pod| pod.label(names::GUARDED).is_some());
            running.extend(steady.iter().map(|pod| pod.name().to_owned()));
            // The StatefulSet with the primary is the last one.
            crash = crash_loop(pods.values()).map(|why| (why, set.name().to_owned())).or(crash);
        }
        Ok(crash.filter(|_| !is_guarded).map(|(why, set)| Self { why, set, running }))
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

    pub(super) fn plan(&self) -> String {
        format!("The database is down, because {}. So all its pods are replaced at once, and none is checked.", self.why)
    }

    pub(super) fn advice(&self, namespace: &str) -> String {
        format!("Guarding does not repair the server. {}.", advice_to_set_aside(namespace, &self.set, "latest"))
    }
}

/// Kubernetes replaces no pod that is not ready, so this deletes them.
pub(super) async fn replace_pods(members: &[Member], report: &mut impl FnMut(&str)) -> Result<(), Failure> {
    for member in members {
        if let Some(obstacle) = restart::try_out(member, report).await? {
            return Err(format!("{obstacle}. No pod was restarted").into());
        }
    }
    for Member { set, .. } in members {
        restart::until_webhook_writes(set).await?;
        wait::until(&format!("the new pods of {}", set.name()), REPLACED, async || {
            let view = set.view().await?;
            if view.set.present_revision().is_none() {
                return Ok(Found::when(false));
            }
            if restart::has_begun(&set.reread().await?) {
                return end(set, &view.set).await.map(|_| Found::when(false));
            }
            let mut old_pods = view.pods.iter().filter(|(ordinal, pod)| restart::lacks_our_part(&view.set, **ordinal, pod));
            let Some((_, old)) = old_pods.next_back() else { return Ok(Found::Done(())) };
            if !old.is_deleted() {
                set.delete_pod(old).await?;
            }
            Ok(Found::Pending(format!("{} is being replaced", old.name())))
        })
        .await?;
    }
    Ok(())
}
