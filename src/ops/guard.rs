//! Takes a running database from unguarded to guarded: its policies, the namespace, and the first restart.

mod backups;
mod checks;
mod crashed;
mod manifests;
mod member;
mod policies;
mod restart;
mod trial;

use std::io;

pub(crate) use backups::Backups;
use crashed::Crashed;
use guardian_objects::quantity::counted;
pub(crate) use manifests::{binding_manifest, namespace_manifest};
pub(crate) use member::Member;
pub(crate) use policies::largest_volume;
pub(crate) use restart::{has_begun, is_needed};

use super::backup::schedule::Schedule;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;
use crate::plumbing::{approve, leaving, namespace};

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
    /// Whether the pods may restart even if that empties the database.
    pub(crate) accepts_data_loss: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// A dry run has shown what is left to do.
    Planned,
    Guarded,
}

/// What the user is told and asked on the way.
pub(crate) trait Dialog {
    fn show_checks_before_restart(&self, members: &[Member]) -> io::Result<()>;
    fn show_checks_without_restart(&self, members: &[Member]) -> io::Result<()>;
    fn warn_of_checks_after_restart(&self, members: &[Member], why: &Failure) -> io::Result<()>;
    fn show_plan_with_restart(&self, plan: &Plan, advice_for_git: Option<&str>);
    fn show_plan_without_restart(&self, backups: &Backups);
    /// Fails unless the user agrees.
    fn confirm_restart(&self, plan: &Plan) -> Result<(), Failure>;
    fn report(&self, progress: &str);
}

impl Plan {
    /// Plans for the database to which this StatefulSet belongs. It changes nothing.
    /// With `grow_to`, the volumes may grow up to that many bytes. Pods that lack a program get BusyBox from the image `shell`.
    pub(crate) async fn new(named: Set, grow_to: Option<u64>, shell: &str) -> Result<Self, Failure> {
        namespace::require_allowed(&named.namespace, &named.cluster.installation)?;
        let members = policies::members(&named, grow_to, shell).await?;
        let is_enabled = namespace::is_enabled(&named.cluster, &named.namespace).await.unwrap_or_default();
        Ok(Self { named, members, backups: None, is_enabled })
    }

    /// Also plans backups. `schedule_for` gets the StatefulSet of which they are made.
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
        if let Some(crashed) = Crashed::find(&mut self.members).await? {
            self.guard_crashed(&crashed, options, dialog).await
        } else if self.members.iter().any(|member| member.manifest.is_some() || is_needed(&member.set)) {
            self.guard_with_restart(options, dialog).await
        } else {
            self.complete_without_restart(options, dialog).await
        }
    }

    async fn guard_crashed(&self, crashed: &Crashed, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        if !options.accepts_data_loss {
            checks::require_lasting_data(&self.named, &self.members).await?;
            crashed.require_no_running_replica()?;
        }
        let mut report = |progress: &str| dialog.report(progress);
        report(&crashed.plan());
        if options.is_dry_run {
            return Ok(Outcome::Planned);
        }
        require_installation(&self.named.cluster).await?;
        dialog.confirm_restart(self)?;
        self.put_policies_in_force(report).await?;
        crashed::replace_pods(&self.members, &mut report).await?;
        report(&crashed.advice(&self.named.namespace));
        if self.backups.is_some() {
            report("No backups are scheduled yet. Repeat this command when the database runs.");
        }
        Ok(Outcome::Guarded)
    }

    async fn guard_with_restart(&mut self, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        checks::before_restart(&self.named, &mut self.members).await?;
        self.members.sort_by_key(Member::restart_rank);
        dialog.show_checks_before_restart(&self.members)?;
        checks::require_passed(&self.members, options.accepts_data_loss)?;

        let advice_for_git = namespace::advice_for_git(&self.named.cluster, &self.named.namespace).await;
        checks::estimate_pauses(&mut self.members).await;
        for member in &mut self.members {
            member.lacks_quota_for_trial = trial::lacks_quota(&member.set).await;
        }
        dialog.show_plan_with_restart(self, advice_for_git.as_deref());
        if options.is_dry_run {
            return Ok(Outcome::Planned);
        }
        require_installation(&self.named.cluster).await?;
        dialog.confirm_restart(self)?;

        let mut report = |progress: &str| dialog.report(progress);
        self.put_policies_in_force(report).await?;
        restart::database(&self.members, &mut report).await?;
        // A failed check is only a warning here, because the pods are guarded, and a replica may need longer to copy its data.
        if let Err(why) = checks::after_restart(&mut self.members, report).await {
            dialog.warn_of_checks_after_restart(&self.members, &why)?;
        }
        if let Some(backups) = &self.backups {
            backups.carry_out(report).await?;
        }
        Ok(Outcome::Guarded)
    }

    /// A database that is guarded already gets its backups, and is checked again.
    async fn complete_without_restart(&mut self, options: Options, dialog: &impl Dialog) -> Result<Outcome, Failure> {
        for member in self.members.iter().filter(|_| !options.is_dry_run) {
            leaving::release(&member.set).await;
        }
        if let Some(backups) = &self.backups {
            dialog.show_plan_without_restart(backups);
            if !options.is_dry_run {
                backups.carry_out(|progress| dialog.report(progress)).await?;
            }
        }
        checks::without_restart(&self.named, &mut self.members).await?;
        dialog.show_checks_without_restart(&self.members)?;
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
