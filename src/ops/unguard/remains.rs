//! Ends the backups and the reserves of a database that leaves the guardian. Each function returns sentences about what remains.

use std::sync::Arc;

use guardian_ledger::backup_steps::LOG;
use guardian_objects::{ConfigMap, names};
use guardian_restart::leaving;

use super::member::Member;
use crate::ops::backup::{postgres, scheduled};
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// Deletes the CronJobs with their permissions and announcements, and resets `wal_keep_size`. No backup is deleted.
pub(super) async fn after_ending_backups(member: &Member) -> Vec<String> {
    let set = &member.set;
    let mut removal = scheduled::Removal::new(set);
    for name in &member.announcements {
        if let Ok(Some(announcement)) = set.cluster.read::<ConfigMap>(&set.namespace, name).await {
            removal.delete(&announcement.into()).await;
        }
    }
    for cron_job in &member.cron_jobs {
        removal.cron_job(cron_job).await;
    }
    removal.jobs_of_commands().await;
    let mut remains = removal.remains();
    let is_declared = set.ledger().await.is_ok_and(|ledger| ledger.state.declared.is_some());
    if member.has_backups() && member.cron_jobs.is_empty() && !is_declared {
        remains.push(
            "The CronJobs of its backups, which you may not see. They fail from now on, so ask an administrator to repeat this command."
                .to_owned(),
        );
    }
    if member.has_backups() {
        remains.push(
            "Its backups and their Secret. You can restore them as docs/without-the-guardian.md shows. If Git has the output of \
             `guardian backup schedule`, remove it there."
                .to_owned(),
        );
    }
    if let Err(error) = forget_schedule(member).await {
        remains.push(format!(
            "The `wal_keep_size` of point-in-time recovery ({error}). Repeat this command when the pods run, or run \
             `alter system reset wal_keep_size` in each of them."
        ));
    }
    remains
}

async fn forget_schedule(Member { set, policy, .. }: &Member) -> Result<(), Failure> {
    let Ok(stored) = set.ledger().await else { return Ok(()) };
    let state = &stored.state;
    if state.restorable.is_some() || state.backups.contains_key(LOG) {
        if set.object.replicas() == 0 {
            return Err("it has no pod".into());
        }
        let policy = policy.clone().ok_or("its policy is unknown")?;
        postgres::server::release_log(&Runner::with(set.clone(), Arc::new(policy)).await).await?;
    }
    // If this fails, `status` only goes on naming the schedule.
    drop(set.note(|ledger| ledger.state.forget_declared_backups()).await);
    Ok(())
}

pub(super) async fn after_removing_reserve(member: &Member) -> Option<String> {
    let is_gone = member.reserve()?.remove().await;
    (!is_gone).then(|| "A reserve of disk space, and perhaps a read-only mode. Repeat this command when the pods run.".to_owned())
}

/// The objects that stay on purpose.
pub(super) async fn objects(Member { set, policy, left, .. }: &Member) -> Vec<String> {
    let name = set.name();
    let in_git = set.object.gitops().map(|tool| format!(" Commit it to Git, so that {tool} keeps it.")).unwrap_or_default();
    let mut all = vec![format!("The annotation `{}: \"false\"` of StatefulSet {name}.{in_git}", names::INJECT)];
    let stored = set.reread().await.map_or_else(|_| set.object.clone(), |set| set.object);
    if stored.annotation(names::UNGUARDED).is_some() {
        all.push(format!("Its annotation {}, which allows `guardian guard` to remove both.", names::UNGUARDED));
    }
    if stored.annotation(names::HOLD).is_some() {
        all.push(format!("Its annotation {}, which puts it on hold if it is guarded again.", names::HOLD));
    }
    if stored.template().annotation(names::RESTARTED_AT).is_some() {
        all.push(format!("The annotation {} of its pod template, as after `kubectl rollout restart`.", names::RESTARTED_AT));
    }
    for exchange in set.ledger().await.map(|ledger| ledger.state.exchanges).unwrap_or_default() {
        all.push(format!("Files on its volumes, because {}: {}.", exchange.progress(), exchange.advice(&set.namespace)));
    }
    all.extend(leaving::traces(policy.as_ref()).map(str::to_owned));
    if let Some(policy) = policy.as_ref().map(|policy| policy.name.as_str())
        && exists(set, policy).await
    {
        all.push(format!("The policy {policy}. Delete it, also in Git or in your chart, unless another StatefulSet uses it."));
    }
    let history = guardian_ledger::name_for(name);
    if exists(set, &history).await {
        all.push(format!("The ConfigMap {history} with its history, and any annotations of the guardian on its PVCs."));
    }
    if set.cluster.namespace(&set.namespace).await.is_ok_and(|namespace| namespace.enabled) {
        let disable = format!("guardian disable {}", set.namespace);
        all.push(format!(
            "The label and the RoleBinding that enable its namespace for other databases. `{disable}` removes them."
        ));
    }
    if !left.is_empty() {
        all.push(format!("The earlier revisions of {name}. `kubectl rollout undo` would bring the guardian's part back."));
    }
    all
}

async fn exists(set: &Set, config_map: &str) -> bool {
    set.cluster.read::<ConfigMap>(&set.namespace, config_map).await.is_ok_and(|map| map.is_some())
}
