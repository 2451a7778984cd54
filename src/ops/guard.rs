//! Takes a running database from unguarded to guarded: its policies, the namespace, and on request a restart.

mod backups;
mod checks;
mod crashed;
mod manifests;
mod member;
mod policies;
mod progress;
mod restart;
mod running_pods;
mod trial;

use std::io;

pub(crate) use backups::Backups;
use crashed::Crashed;
use guardian_advice::draft;
use guardian_backup::definition::Definition;
use guardian_objects::quantity::counted;
pub(crate) use manifests::{binding_manifest, namespace_manifest};
pub(crate) use member::Member;
pub(crate) use policies::Additions;
pub(crate) use policies::largest_volume;
pub(crate) use progress::is_needed;

use super::backup::schedule::Schedule;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;
use crate::plumbing::set::Set;
use crate::plumbing::{approve, emptied, leaving, namespace, trial as images};

/// What it takes to guard one database.
pub(crate) struct Plan {
    /// The StatefulSet that the user has named.
    pub(crate) named: Set,
    pub(crate) members: Vec<Member>,
    pub(crate) backups: Option<Backups>,
    /// Whether the namespace is enabled already.
    pub(crate) is_enabled: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Options {
    pub(crate) is_dry_run: bool,
    /// Whether the pods restart, so that they get the guardian's part from their template.
    pub(crate) restarts: bool,
    /// What the user accepts of that restart.
    pub(crate) accepted: Accepted,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// A dry run has shown what is left to do.
    Planned,
    Guarded,
}

/// What the user is told and asked on the way.
pub(crate) trait Dialog {
    fn show_checks_before_change(&self, members: &[Member]) -> io::Result<()>;
    fn show_failed_checks(&self, members: &[Member]) -> io::Result<()>;
    fn show_plan(&self, plan: &Plan, advice_for_git: Option<&str>);
    fn show_plan_of_backups(&self, backups: &Backups);
    /// Fails unless the user agrees.
    fn confirm(&self, plan: &Plan) -> Result<(), Failure>;
    fn report(&self, progress: &str);
}

impl Plan {
    /// Plans for the database to which this StatefulSet belongs. It changes nothing.
    pub(crate) async fn new(named: Set, additions: Additions<'_>) -> Result<Self, Failure> {
        namespace::require_allowed(&named.namespace, &named.cluster.installation)?;
        let members = policies::members(&named, additions).await?;
        let is_enabled = namespace::is_enabled(&named.cluster, &named.namespace).await.unwrap_or_default();
        Ok(Self { named, members, backups: None, is_enabled })
    }

    /// Writes the key `backup` into the new policy. Returns `false` if the database has manifests of `backup schedule`, which it keeps.
    pub(crate) async fn declare_backups(&mut self, repository: &Definition, additions: Additions<'_>) -> Result<bool, Failure> {
        let source = Backups::source(&self.named, &self.members)?;
        if !backups::needs_key(source, repository).await? {
            return Ok(source.policy.backup.is_some());
        }
        let key = draft::backup_key(&repository.full_name());
        let set = source.set.name().to_owned();
        self.members = policies::members(&self.named, Additions { backup: Some((&set, &key)), ..additions }).await?;
        Ok(true)
    }

    /// Also plans the manifests of backups. `schedule_for` gets the StatefulSet of which they are made.
    pub(crate) async fn add_backups(
        &mut self,
        schedule_for: impl AsyncFnOnce(&Set) -> Result<Schedule, Failure>,
    ) -> Result<(), Failure> {
        require_installation(&self.named.cluster).await?;
        require_administrator(&self.named).await?;
        let source = Backups::source(&self.named, &self.members)?;
        let schedule = schedule_for(&source.set).await?;
        self.backups = Some(Backups::plan(source, schedule).await?);
        Ok(())
    }

    /// Does what is left to do. Each step can be repeated after an interruption.
    pub(crate) async fn carry_out(&mut self, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        if let Some(backups) = &self.backups {
            backups.require_secret().await?;
        }
        let lacks_something = |member: &Member| {
            member.manifest.is_some() || if options.restarts { is_needed(&member.set) } else { member.is_unguarded() }
        };
        if !options.restarts {
            self.require_no_restart()?;
        }
        if !options.restarts && !self.members.iter().any(lacks_something) {
            self.complete(options, dialog).await
        } else if let Some(crashed) = Crashed::find(&mut self.members).await? {
            self.guard_crashed(&crashed, options, dialog).await
        } else if self.members.iter().any(lacks_something) {
            self.guard_running(options, dialog).await
        } else {
            self.complete(options, dialog).await
        }
    }

    /// Fails if only a restart can guard the database, or if one has not ended.
    fn require_no_restart(&self) -> Result<(), Failure> {
        for member in &self.members {
            let name = member.set.name();
            if progress::has_begun(&member.set) {
                return Err(format!("a restart of the pods of {name} has not ended. To continue it, add --restart").into());
            }
            if member.is_unguarded()
                && let Some(why) = member.obstacle_in_place()
            {
                return Err(format!(
                    "the running pods of {name} cannot be guarded, because {why}.\nNothing was changed. To guard them with a restart, one at a \
                     time, add --restart"
                )
                .into());
            }
        }
        Ok(())
    }

    async fn guard_crashed(&self, crashed: &Crashed, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        if options.restarts && !options.accepted.data_loss {
            checks::require_lasting_data(&self.named, &self.members).await?;
            crashed.require_no_running_replica()?;
        }
        let mut report = |progress: &str| dialog.report(progress);
        report(&crashed.plan(options.restarts));
        if options.is_dry_run {
            return Ok(Outcome::Planned);
        }
        require_installation(&self.named.cluster).await?;
        dialog.confirm(self)?;
        self.put_policies_in_force(report).await?;
        if options.restarts {
            crashed::replace_pods(&self.members, &mut report).await?;
        } else {
            self.guard_in_place(&mut report).await?;
        }
        report(&crashed.advice(&self.named.namespace));
        if self.backups.is_some() {
            report("No backups are scheduled yet. Repeat this command when the database runs.");
        }
        Ok(Outcome::Guarded)
    }

    async fn guard_running(&mut self, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        checks::before_change(&self.named, &mut self.members, options.restarts).await?;
        self.members.sort_by_key(Member::restart_rank);
        dialog.show_checks_before_change(&self.members)?;
        if options.restarts {
            emptied::refuse(self.members.iter().map(|member| &member.outlook), options.accepted)?;
        }
        checks::require_passed(&self.members)?;
        let advice_for_git = namespace::advice_for_git(&self.named.cluster, &self.named.namespace).await;
        checks::estimate_pauses(&mut self.members).await;
        for member in &mut self.members {
            member.lacks_quota_for_trial = trial::lacks_quota(&member.set).await;
        }
        dialog.show_plan(self, advice_for_git.as_deref());
        if options.is_dry_run {
            return Ok(Outcome::Planned);
        }

        require_installation(&self.named.cluster).await?;
        dialog.confirm(self)?;
        let mut report = |progress: &str| dialog.report(progress);
        if options.restarts {
            self.restart(options.accepted, dialog).await?;
        } else {
            self.put_policies_in_force(report).await?;
            self.guard_in_place(&mut report).await?;
        }
        if let Some(backups) = &self.backups {
            backups.carry_out(report).await?;
        }
        Ok(Outcome::Guarded)
    }

    async fn guard_in_place(&self, report: &mut impl FnMut(&str)) -> Result<(), Failure> {
        // The next rollout pulls the guardian's image.
        restart::require_runnable(&self.members, true, report).await?;
        for member in &self.members {
            running_pods::until_guarded(member, report).await?;
        }
        Ok(())
    }

    async fn restart(&mut self, accepted: Accepted, dialog: &impl Dialog) -> Result<(), Failure> {
        let mut report = |progress: &str| dialog.report(progress);
        if !accepted.outage {
            for member in &self.members {
                images::require_images(&member.set, &member.left, &mut report).await?;
            }
        }
        self.put_policies_in_force(report).await?;
        restart::database(&self.members, accepted.outage, &mut report).await?;
        let Err(why) = checks::after_restart(&mut self.members, report).await else { return Ok(()) };
        dialog.show_failed_checks(&self.members)?;
        let check = format!("guardian check -n {} {}", self.named.namespace, self.named.name());
        Err(format!(
            "the pods are guarded, but the database has not worked since their restart: {why}. `{check}` repeats the checks"
        )
        .into())
    }

    /// A database that is guarded already gets its backups, and is checked again.
    async fn complete(&mut self, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        for member in self.members.iter().filter(|_| !options.is_dry_run) {
            leaving::release(&member.set).await;
        }
        if let Some(backups) = &self.backups {
            dialog.show_plan_of_backups(backups);
            if !options.is_dry_run {
                backups.carry_out(|progress| dialog.report(progress)).await?;
            }
        }
        checks::without_restart(&self.named, &mut self.members).await?;
        dialog.show_failed_checks(&self.members)?;
        let failed = self.members.iter().flat_map(Member::failures).count();
        if failed > 0 {
            return Err(format!("the pods are guarded, but {} failed", counted(failed, "check")).into());
        }
        Ok(if options.is_dry_run && self.backups.is_some() { Outcome::Planned } else { Outcome::Guarded })
    }

    /// Enables the namespace, and stores the new policies.
    async fn put_policies_in_force(&self, report: impl Fn(&str)) -> Result<(), Failure> {
        let Set { cluster, namespace, .. } = &self.named;
        namespace::ensure_enabled(cluster, namespace).await?;
        if !approve::is_webhook_called(cluster, namespace).await? {
            return Err(approve::webhook_not_called(namespace));
        }
        report(&format!("namespace {namespace} is enabled"));
        for member in &self.members {
            leaving::release(&member.set).await;
            if let Some(manifest) = &member.manifest {
                policies::store(member, manifest).await?;
                report(&format!("policy {} is stored", member.policy.name));
            } else if is_needed(&member.set) && member.obstacle_in_place().is_none() {
                policies::renew_approval(member).await?;
            }
        }
        Ok(())
    }
}

/// Fails unless the guardian is installed.
async fn require_installation(cluster: &Cluster) -> Result<(), Failure> {
    if matches!(cluster.webhook().await, Ok(None)) {
        let remedy =
            "install it with `guardian install --image IMAGE | kubectl apply -f -`, or name its namespace with --installation";
        return Err(format!("there is no guardian in namespace {}: {remedy}", cluster.installation).into());
    }
    Ok(())
}

/// A schedule needs permissions in the guardian's namespace, and a namespace for its proofs.
async fn require_administrator(set: &Set) -> Result<(), Failure> {
    if !set.cluster.webhook().await.is_err_and(|error| error.code() == Some(403)) {
        return Ok(());
    }
    let schedule = format!("guardian backup schedule -n {} {} --secret SECRET", set.namespace, set.name());
    Err(format!(
        "a schedule of backups needs an administrator, so nothing was changed. Guard the database without --backup-secret. Then apply the \
         output of `{schedule} --only team`, and ask an administrator to apply that of `{schedule} --only admin`"
    )
    .into())
}
