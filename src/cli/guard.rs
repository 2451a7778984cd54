//! `guardian guard`: from a running database to a guarded one.

mod protection;

use std::io::Write as _;

use guardian_core::finding::NEEDS_REPLICA;
use guardian_core::names;
use guardian_core::quantity::{self, counted};

use super::flags::image;
use super::flags::job::{self, Pod, Secret};
use super::flags::schedule::ScheduleFlags;
use super::flags::target::Target;
use super::output::confirm::confirm;
use super::output::{checks, print_manifests, stdout};
use crate::ops::check::State;
use crate::ops::connection::Connection;
use crate::ops::failure::Failure;
use crate::ops::guard::{self, Backups, Member};
use crate::ops::set::Set;
use crate::ops::{emptied, namespace};

/// Guard a running database: write its policy, check it, and restart its pods safely
///
/// Writes the policy as `new` does, tests it in the running pods as `check` does, shows what it will do, and asks. Then it enables
/// the namespace, stores the policy, and restarts one pod at a time, each only after the last one has caught up. It takes all
/// StatefulSets of the database, the one with the primary last. If an approved policy already selects a StatefulSet, that is used.
///
/// It refuses a restart that would empty the database, because the data is on no PersistentVolume or is not saved.
///
/// If the command is interrupted, run it again. Until then, `status` reports the unfinished restart. For a database that is
/// guarded already, it repeats the checks, and exits with 1 if one fails.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian guard -n shop postgres
  guardian guard -n shop postgres --backup-secret backups/restic
  guardian guard -n shop postgres --dry-run -o yaml --without-namespace > guardian.yaml")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// Do not ask
    #[arg(short, long)]
    yes: bool,
    /// Restart the pods even if that empties the database, as for a cache
    #[arg(long)]
    accept_data_loss: bool,
    /// Let each volume grow by a quarter whenever it is 80 % full, up to this size, such as 100Gi. A volume cannot shrink again
    #[arg(long, value_name = "SIZE", value_parser = volume_size)]
    grow_to: Option<u64>,
    /// Image with a static BusyBox. The pods get it only if the database's image lacks a program that the policy needs
    #[arg(long, value_name = "IMAGE", value_parser = image, default_value = names::BUSYBOX_IMAGE)]
    shell: String,
    /// Check the policy and show the plan, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// With --dry-run: print the manifests for a GitOps repository instead
    #[arg(short = 'o', long, value_name = "FORMAT", value_parser = ["yaml"], requires = "dry_run")]
    output: Option<String>,
    /// With -o: leave out the Namespace, and name the label that your own needs. Use this unless an earlier output is in Git already
    #[arg(long, requires = "output")]
    without_namespace: bool,
    #[command(flatten)]
    backups: BackupFlags,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Backups")]
struct BackupFlags {
    /// Also schedule daily backups with this Secret of restic's variables, and run the first backup and its proof
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = job::secret)]
    backup_secret: Option<Secret>,
    /// Prove backups even if the copy can reach the original, as in a cluster that does not enforce NetworkPolicies
    #[arg(long, requires = "backup_secret")]
    skip_isolation_test: bool,
    #[command(flatten)]
    pod: Pod,
}

impl BackupFlags {
    async fn plan(&self, named: &Set, members: &[Member]) -> Result<Option<Backups>, Failure> {
        let Some(secret) = self.backup_secret.clone() else { return Ok(None) };
        guard::require_installation(&named.cluster).await?;
        let source = Backups::source(named, members)?;
        let schedule = ScheduleFlags::daily(secret, self.pod.clone(), self.skip_isolation_test).schedule(&source.set).await?;
        Backups::plan(source, schedule).await.map(Some)
    }
}

fn volume_size(text: &str) -> Result<u64, &'static str> {
    quantity::parse_bytes(text).ok_or("write a size as in a PVC, such as 100Gi")
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |set| {
        namespace::require_allowed(&set.namespace, &set.cluster.installation)?;
        let mut members = guard::plan(&set, args.grow_to, &args.shell).await?;
        let backups = args.backups.plan(&set, &members).await?;
        if args.output.is_some() {
            return print_files(&set, &members, backups.as_ref(), args.without_namespace).await;
        }
        if let Some(backups) = &backups {
            backups.require_secret().await?;
        }
        let restarts = members.iter().any(|member| member.manifest.is_some() || guard::is_needed(&member.set));
        if restarts {
            check(&set, &mut members, args.accept_data_loss).await?;
            show_plan(&set, &members).await;
            members.iter().filter(|member| member.relies_on_readiness()).for_each(warn_of_readiness);
        } else if backups.is_some() {
            anstream::println!("The plan:");
        }
        backups.iter().for_each(show_backups);
        if args.dry_run && (restarts || backups.is_some()) {
            return if restarts { Ok(()) } else { check_again(&set, &mut members).await };
        }
        let report = |progress: &str| anstream::println!("{progress}");
        if restarts {
            anstream::println!();
            guard::require_installation(&set.cluster).await?;
            if !args.yes {
                let is_risky = members.iter().any(Member::relies_on_readiness);
                let what =
                    if is_risky { "The pods restart, and their cluster may lose its quorum." } else { "The pods restart." };
                confirm(&set.cluster, "this restarts the pods", &[], what)?;
            }
            guard::carry_out(&set, &members, report).await?;
            check_after_restart(&mut members, report).await?;
        }
        if let Some(backups) = &backups {
            backups.carry_out(report).await?;
        }
        if !restarts {
            check_again(&set, &mut members).await?;
        }
        anstream::println!("StatefulSet {0} is guarded. Next: guardian status -n {1} {0}", set.name(), set.namespace);
        Ok(())
    })
}

async fn print_files(set: &Set, members: &[Member], backups: Option<&Backups>, without_namespace: bool) -> Result<(), Failure> {
    let (name, label) = (&set.namespace, names::ENABLED);
    if without_namespace {
        say!(
            "Note: add the label `{label}: \"true\"` to your own manifest of Namespace {name}. If Argo CD creates it, add the label to the \
             Application's `syncPolicy.managedNamespaceMetadata.labels`, together with all others that the namespace has to keep"
        );
    } else {
        print_manifests(&[guard::namespace_manifest(set).await?])?;
        say!(
            "Warning: this output has the Namespace {name}, which competes with any manifest of yours for it. Its annotations keep Argo CD and \
             Flux from deleting it, but `kubectl delete -f` would delete it with all of its data. --without-namespace leaves it out"
        );
    }
    print_manifests(&[guard::binding_manifest(set)])?;
    for member in members {
        match &member.manifest {
            Some(manifest) => write!(stdout::verbatim(), "---\n{manifest}")?,
            None => say!("Note: the cluster already has the policy {}, so it is left out", member.policy.name),
        }
    }
    match backups.map(|backups| backups.manifests.as_slice()) {
        Some([]) => say!("Note: the cluster already has a schedule of backups, so it is left out"),
        manifests => print_manifests(manifests.unwrap_or_default())?,
    }
    say!("After these are applied, restart the pods with: guardian guard -n {} {}", set.namespace, set.name());
    Ok(())
}

/// A restart that has begun goes on in spite of a failed check, because a pod that is restarting fails it. Each step waits for the pods.
async fn check(set: &Set, members: &mut [Member], accepts_loss: bool) -> Result<(), Failure> {
    guard::check(set, members).await?;
    let all = || members.iter().flat_map(|member| &member.checks);
    let mut out = stdout::styled();
    all()
        .filter(|check| check.state != State::Ok || check.name == "role")
        .try_for_each(|check| checks::write(&mut out, check))?;
    emptied::refuse(members.iter().map(|member| &member.outlook), accepts_loss)?;
    let failed = members.iter().flat_map(Member::failures).count();
    if failed > 0 && !members.iter().any(|member| guard::has_begun(&member.set)) {
        let instead = "To adapt the policy, write it with `guardian new`, apply it, and run this command again";
        return Err(format!("{} failed, so nothing was changed. {instead}", counted(failed, "check")).into());
    }
    Ok(())
}

/// A failed check is only a warning here, because the pods are guarded, and a replica may need longer to copy its data.
async fn check_after_restart(members: &mut [Member], report: impl FnMut(&str)) -> Result<(), Failure> {
    let Err(why) = guard::check_after_restart(members, report).await else { return Ok(()) };
    let mut out = stdout::styled();
    members.iter().flat_map(Member::failures).try_for_each(|check| checks::write(&mut out, check))?;
    let commands: Vec<String> =
        members.iter().map(|Member { set, .. }| format!("guardian check -n {} {}", set.namespace, set.name())).collect();
    say!("Warning: the checks have not passed since the restart ({why}). Repeat them with: {}", commands.join("; "));
    Ok(())
}

/// The checks of a database that is guarded already.
async fn check_again(set: &Set, members: &mut [Member]) -> Result<(), Failure> {
    guard::check_guarded(set, members).await?;
    let mut out = stdout::styled();
    members.iter().flat_map(Member::failures).try_for_each(|check| checks::write(&mut out, check))?;
    match members.iter().flat_map(Member::failures).count() {
        0 => Ok(writeln!(out, "No check has failed.")?),
        failed => Err(format!("the pods are guarded, but {} failed", counted(failed, "check")).into()),
    }
}

fn warn_of_readiness(Member { set, policy, .. }: &Member) {
    let remedy = match policy.hooks.rejoin {
        Some(_) => "write `firstStart: true` in the hook `rejoin`",
        None => "apply a policy with a hook `rejoin`: `guardian new` writes its skeleton",
    };
    say!(
        "Warning: this restart can only wait until each pod of {} is ready. If the pods form a cluster, and are ready before they have \
         caught up, it can lose its quorum. To prevent that, first {remedy}",
        set.name()
    );
}

async fn show_plan(set: &Set, members: &[Member]) {
    anstream::println!("\nThe plan:\n  - Enable the namespace {}.", set.namespace);
    if let Some(advice) = namespace::advice_for_git(&set.cluster, &set.namespace).await {
        anstream::println!("    {advice}.");
    }
    for Member { policy, .. } in members.iter().filter(|member| member.manifest.is_some()) {
        let from =
            policy.engine().map_or_else(|| "without scripts".to_owned(), |(name, version)| format!("from {name}@{version}"));
        anstream::println!("  - Store the policy {}, {from}.", policy.name);
        if let Some(image) = &policy.inject.shell {
            anstream::println!(
                "    Its pods get missing programs from {image}, which their nodes must be able to pull (--shell)."
            );
        }
    }
    for member in members.iter().filter(|member| guard::is_needed(&member.set)) {
        protection::show(member);
        let waits_for = if member.policy.has_hook_for_first_start() { "has caught up" } else { "is ready" };
        let (name, replicas) = (member.set.name(), member.set.facts().replicas());
        match member.left.as_slice() {
            [] => anstream::println!("  - Finish the restart of {name}, which has no pod left to restart."),
            [pod] => anstream::println!("  - Restart the pod {pod}."),
            pods => {
                anstream::println!("  - Restart {} pods of {name}, each only after the one before it {waits_for}.", pods.len());
            }
        }
        if let Some(loss) = &member.outlook.loss {
            anstream::println!("    You have accepted that {loss}");
        }
        let or_elected = if replicas > 1 { ", or until another pod is elected" } else { "" };
        for primary in member.primaries().into_iter().filter(|primary| member.left.iter().any(|pod| pod == primary)) {
            let took =
                guard::last_start(&member.set, primary).await.map(|took| format!(" Its last start took {} s.", took.as_secs()));
            anstream::println!("    Writes pause while the primary {primary} restarts{or_elected}.{}", took.unwrap_or_default());
        }
        if let Some(pause) = member.checks.iter().find(|check| check.name == NEEDS_REPLICA) {
            anstream::println!("    {}", pause.message);
        }
    }
}

fn show_backups(Backups { set, schedule, manifests }: &Backups) {
    if manifests.is_empty() {
        anstream::println!("  - Keep the existing schedule of the backups of {}, with its own flags.", set.name());
    } else {
        anstream::println!(
            "  - Back up {} daily with CronJobs in {}, and run the first backup and proof.",
            set.name(),
            schedule.home
        );
        anstream::println!("    No backup is ever deleted, until you set a retention with `guardian backup schedule`.");
    }
}
