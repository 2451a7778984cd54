//! Schedules the backups of a database that has just been guarded, and runs the first backup and proof.

use guardian_core::backup::DUMP;
use guardian_core::backup::steps::{BACKUP, PROOF};
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::Secret;
use serde_json::Value;

use super::Member;
use crate::ops::backup::remote;
use crate::ops::backup::schedule::{self, Schedule};
use crate::ops::cluster::call;
use crate::ops::failure::Failure;
use crate::ops::set::Set;

/// The backups of one StatefulSet.
pub(crate) struct Backups {
    pub(crate) set: Set,
    pub(crate) schedule: Schedule,
    /// Empty if the StatefulSet has a schedule already, which may have other flags and is therefore left as it is.
    pub(crate) manifests: Vec<Value>,
}

impl Backups {
    /// The StatefulSet of which backups are made: of those that can be dumped, the last in the order of updates, which has the primary.
    pub(crate) fn source<'m>(named: &Set, members: &'m [Member]) -> Result<&'m Member, Failure> {
        let dumped = members.iter().filter(|member| member.policy.tasks.contains_key(DUMP));
        let rank = |member: &&Member| (member.policy.group.as_ref().map(|group| group.order), member.set.name() == named.name());
        let why = || format!("the policy of {} has no task `{DUMP}`, so leave out --backup-secret", named.name());
        Ok(dumped.max_by_key(rank).ok_or_else(why)?)
    }

    /// Changes nothing, and fails for what would fail every backup or proof.
    pub(crate) async fn plan(Member { set, policy, .. }: &Member, schedule: Schedule) -> Result<Self, Failure> {
        let is_scheduled = !schedule::announcements(set).await?.is_empty();
        let manifests = if is_scheduled { Vec::new() } else { schedule.manifests(set, policy).await? };
        Ok(Self { set: set.clone(), schedule, manifests })
    }

    /// Fails if the Secret does not exist. It reads only the metadata, and passes if the caller may not read that.
    pub(crate) async fn require_secret(&self) -> Result<(), Failure> {
        let (home, Some(restic)) = (&self.schedule.home, &self.schedule.restic) else { return Ok(()) };
        let (secrets, name) = (self.set.cluster.api::<Secret>(home), &restic.secret);
        if matches!(call(format!("find the Secret {name}"), secrets.get_metadata_opt(name)).await, Ok(None)) {
            return Err(format!(
                "there is no Secret {name} in {home}, so nothing was changed: docs/backups.md shows how to create it"
            )
            .into());
        }
        Ok(())
    }

    /// Applies the manifests, and runs each step that has never succeeded. It can be repeated.
    pub(crate) async fn carry_out(&self, report: impl Fn(&str)) -> Result<(), Failure> {
        let (cluster, home) = (&self.set.cluster, &self.schedule.home);
        for object in &self.manifests {
            cluster.apply(object).await?;
        }
        for step in [BACKUP, PROOF] {
            let has_succeeded = self.set.ledger().await?.state.backups.get(step).is_some_and(|run| run.succeeded.is_some());
            let name = self.schedule.name(step);
            match cluster.find::<CronJob>(home, &name).await? {
                _ if has_succeeded => report(&format!("a {step} has already succeeded")),
                None => report(&format!("the existing schedule has no CronJob {home}/{name}, so no {step} is run now")),
                Some(cron_job) => {
                    report(&format!("the first {step} runs"));
                    let again = "The database is guarded. Remove the cause, and run this command again";
                    remote::run_now(cluster, cron_job, &report).await.map_err(|error| format!("{error}. {again}"))?;
                }
            }
        }
        Ok(())
    }
}
