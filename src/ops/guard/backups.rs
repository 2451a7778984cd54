//! Schedules the backups of a database that has just been guarded, and runs the first backup and proof.

use guardian_advice::draft;
use guardian_backup::definition::Definition;
use guardian_backup::rescheduling;
use guardian_ledger::backup_steps::{BACKUP, PROOF};
use guardian_objects::{Object, names};
use guardian_policy::tasks::DUMP;
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::Secret;

use super::member::Member;
use crate::ops::backup::remote;
use crate::ops::backup::schedule::{self, Schedule};
use crate::plumbing::cluster::call;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

const OTHER_FLAGS: &str = ". To change the schedule, apply the output of `guardian backup schedule`";

/// The backups of one StatefulSet.
pub(crate) struct Backups {
    pub(crate) set: Set,
    pub(crate) schedule: Schedule,
    /// Empty if the StatefulSet has a schedule that is left as it is.
    pub(crate) manifests: Vec<Object>,
}

impl Backups {
    /// The StatefulSet of which backups are made: of those that can be dumped, the last in the order of updates, which has the primary.
    pub(super) fn source<'m>(named: &Set, members: &'m [Member]) -> Result<&'m Member, Failure> {
        let dumped = members.iter().filter(|member| member.policy.tasks.contains_key(DUMP));
        let rank = |member: &&Member| (member.policy.group.as_ref().map(|group| group.order), member.set.name() == named.name());
        let why = || format!("the policy of {} has no task `{DUMP}`, so leave out --backup-secret", named.name());
        Ok(dumped.max_by_key(rank).ok_or_else(why)?)
    }

    /// Changes nothing, and fails for what would fail every backup or proof.
    pub(super) async fn plan(member: &Member, schedule: Schedule) -> Result<Self, Failure> {
        let Member { set, policy, .. } = member;
        let is_scheduled = !schedule::announcements(set).await?.is_empty();
        let manifests =
            if is_scheduled { corrections(member, &schedule).await? } else { schedule.manifests(set, policy).await? };
        Ok(Self { set: set.clone(), schedule, manifests })
    }

    /// Fails if the Secret does not exist. It reads only the metadata, and passes if the caller may not read that.
    pub(super) async fn require_secret(&self) -> Result<(), Failure> {
        let (home, Some(restic)) = (&self.schedule.home, &self.schedule.restic) else { return Ok(()) };
        let (secrets, name) = (self.set.cluster.api::<Secret>(home), &restic.secret);
        if matches!(call(format!("find the Secret {name}"), secrets.get_metadata_opt(name)).await, Ok(None)) {
            return Err(format!(
                "there is no Secret {name} in {home}, so nothing was changed: docs/guide/getting-started.md shows how to create it"
            )
            .into());
        }
        Ok(())
    }

    /// Applies the manifests, and runs each step that has never succeeded. It can be repeated.
    pub(super) async fn carry_out(&self, report: impl Fn(&str)) -> Result<(), Failure> {
        let (cluster, home) = (&self.set.cluster, &self.schedule.home);
        for object in &self.manifests {
            cluster.apply(object).await?;
        }
        for step in [BACKUP, PROOF] {
            let has_succeeded = has_succeeded(&self.set, step).await?;
            let name = self.schedule.name(step);
            match cluster.find::<CronJob>(home, &name).await? {
                _ if has_succeeded => report(&format!("a {step} has already succeeded")),
                None => report(&format!("the existing schedule has no CronJob {home}/{name}, so no {step} is run now")),
                Some(cron_job) => {
                    report(&format!(
                        "the first {step} runs in the Job {home}/{name}-first, which continues if you interrupt this command"
                    ));
                    let flags = if self.manifests.is_empty() { OTHER_FLAGS } else { "" };
                    let again = format!("The database is guarded. Remove the cause, and run this command again{flags}");
                    remote::run_now(cluster, cron_job, &report).await.map_err(|error| format!("{error}. {again}"))?;
                }
            }
        }
        Ok(())
    }
}

/// Whether the new policy of this member gets the key `backup`. It fails if an existing policy needs it, which may come from Git.
pub(super) async fn needs_key(Member { set, policy, manifest, .. }: &Member, repository: &Definition) -> Result<bool, Failure> {
    let wanted = repository.full_name();
    if !repository.settings.namespaces.contains(&set.namespace) {
        let namespace = &set.namespace;
        return Err(format!(
            "an administrator has to allow {namespace} to use the repository {wanted}, as docs/guide/kubectl.md shows"
        )
        .into());
    }
    match &policy.backup {
        Some(plan) if plan.repository == wanted => Ok(false),
        Some(plan) => {
            Err(format!("the policy {} names the repository {}, so nothing was changed", policy.name, plan.repository).into())
        }
        None if !schedule::announcements(set).await?.is_empty() => Ok(false),
        None if manifest.is_some() => Ok(true),
        None => {
            let key = draft::backup_key(&wanted);
            Err(format!("--backup-secret does not change the existing policy {}. Put this into it:\n{key}", policy.name).into())
        }
    }
}

async fn has_succeeded(set: &Set, step: &str) -> Result<bool, Failure> {
    Ok(set.ledger().await?.state.backups.get(step).is_some_and(|run| run.succeeded.is_some() && !run.is_of_earlier_schedule))
}

/// The manifests that replace a schedule of an earlier `guard` which has never worked. Any other schedule stays.
async fn corrections(Member { set, policy, .. }: &Member, wanted: &Schedule) -> Result<Vec<Object>, Failure> {
    // A caller who may not list the CronJobs keeps them.
    let stored = schedule::cron_jobs(&set.cluster, &set.namespace, set.name()).await.unwrap_or_default();
    let secret = wanted.restic.as_ref().map(|restic| format!("{}/{}", wanted.home, restic.secret));
    let other_secret = rescheduling::secret(&stored).filter(|used| Some(used) != secret.as_ref());
    // Another Secret may name another repository, which lacks the backups so far.
    let deciding_step = if other_secret.is_some() { BACKUP } else { PROOF };
    if !has_succeeded(set, deciding_step).await?
        && let Ok(manifests) = wanted.manifests(set, policy).await
        && rescheduling::may_guard_correct(&stored, &manifests)
    {
        return Ok(manifests);
    }
    if wanted.egress_ports.is_some() && stored.iter().any(|cron_job| cron_job.annotation(names::EGRESS_PORTS).is_none()) {
        return Err(
            format!("{} already has backups without a NetworkPolicy, so nothing was changed{OTHER_FLAGS}", set.name()).into()
        );
    }
    match other_secret {
        Some(used) => {
            Err(format!("the backups of {} use the Secret {used}, so nothing was changed{OTHER_FLAGS}", set.name()).into())
        }
        None => Ok(Vec::new()),
    }
}
