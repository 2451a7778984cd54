//! `guardian guard`: from a running database to a guarded one.

mod plan;
mod protection;

use std::io::{self, Write as _};

use guardian_objects::{names, quantity};
use guardian_policy::finding::Severity;

use super::flags::image;
use super::flags::job::{self, Pod, Secret};
use super::flags::network::NetworkFlags;
use super::flags::schedule::ScheduleFlags;
use super::flags::target::Target;
use super::output::confirm::confirm;
use super::output::{checks, print_manifests, stdout};
use crate::ops::backup::definition;
use crate::ops::guard::{self, Additions, Backups, Dialog, Member, Options, Outcome, Plan};
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::leaving::Accepted;

/// Guard a running database without a restart: write its policy, check it, and put it in force
///
/// Writes the policy as `new` does, tests it in the running pods as `check` does, shows what it will do, and asks. Then it enables
/// the namespace and stores the policy. The controller copies its runner into the running pods, and no pod restarts. The command takes
/// all StatefulSets of the database. If an approved policy already selects a StatefulSet, that is used.
///
/// The pods get the hooks `init` and `preStop` and their priority with your next change of the template. So a small pod proves now that
/// their nodes can pull and execute the guardian's image. `guardian unguard` is the way out.
///
/// --restart makes that change now, and restarts one pod at a time, each only after the last one has caught up. It refuses if the
/// database may not come back with its data, or if its image has moved or is gone. It exits with 1 if the database does not work afterwards.
///
/// If the server keeps crashing, nothing is tested. The database can then be restored.
///
/// If the command is interrupted, run it again. For a database that is guarded already, it repeats the checks, and exits with 1 if one fails.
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
    /// Also restart the pods, so that they get the hooks `init` and `preStop` now. Policies of your own need this
    #[arg(long)]
    restart: bool,
    /// With --restart: go on even if that may empty the database, as for a cache
    #[arg(long)]
    accept_data_loss: bool,
    /// With --restart: go on even if a pod may not come back, or if that cannot be tested
    #[arg(long)]
    accept_outage: bool,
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
#[command(next_help_heading = "Backups", mut_arg("network_policies", |flag| flag.requires("backup_secret")))]
struct BackupFlags {
    /// Also schedule daily backups with this Secret of restic's variables, and run the first backup and its proof
    ///
    /// If the Secret's repository has a definition, the policy gets the key `backup`, and the definition replaces the other flags here.
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = job::secret)]
    backup_secret: Option<Secret>,
    /// Prove backups even if the copy can reach the original, as in a cluster that does not enforce NetworkPolicies
    #[arg(long, requires = "backup_secret")]
    skip_isolation_test: bool,
    #[command(flatten)]
    pod: Pod,
    #[command(flatten)]
    network: NetworkFlags,
}

impl BackupFlags {
    /// Whether the policy declares the backups, which it does if the Secret is that of a repository with a definition.
    async fn declare(&self, plan: &mut Plan, additions: Additions<'_>) -> Result<bool, Failure> {
        let Some((namespace, name)) = &self.backup_secret else { return Ok(false) };
        match definition::find(&plan.named.cluster, namespace, name).await? {
            Some(repository) => plan.declare_backups(&repository, additions).await,
            None => Ok(false),
        }
    }

    fn daily(&self) -> Option<ScheduleFlags> {
        Some(ScheduleFlags::daily(self.backup_secret.clone()?, self.pod.clone(), self.network.clone(), self.skip_isolation_test))
    }
}

fn volume_size(text: &str) -> Result<u64, &'static str> {
    quantity::parse_bytes(text).ok_or("write a size as in a PVC, such as 100Gi")
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.target.open(connection, async |set| {
        let additions = Additions { grow_to: args.grow_to, shell: &args.shell, backup: None };
        let mut plan = Plan::new(set, additions).await?;
        let is_declared = args.backups.declare(&mut plan, additions).await?;
        if let Some(daily) = args.backups.daily().filter(|_| !is_declared) {
            plan.add_backups(async |source| daily.schedule(source).await).await?;
        }
        if args.output.is_some() {
            return print_files(&plan, args.without_namespace).await;
        }
        let accepted = Accepted { outage: args.accept_outage, data_loss: args.accept_data_loss };
        let options = Options { is_dry_run: args.dry_run, restarts: args.restart, accepted };
        if plan.carry_out(options, args).await? == Outcome::Guarded {
            let set = &plan.named;
            anstream::println!("StatefulSet {0} is guarded. Next: guardian status -n {1} {0}", set.name(), set.namespace);
        }
        Ok(())
    })
}

async fn print_files(Plan { named: set, members, backups, .. }: &Plan, without_namespace: bool) -> Result<(), Failure> {
    let name = &set.namespace;
    let label = names::ENABLED;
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
    match backups.as_ref().map(|backups| backups.manifests.as_slice()) {
        Some([]) => say!("Note: the cluster already has a schedule of backups, so it is left out"),
        manifests => print_manifests(manifests.unwrap_or_default())?,
    }
    match members.iter().find_map(Member::obstacle_in_place) {
        Some(why) => say!(
            "After these are applied, the pods have to restart, because {why}: guardian guard -n {name} {} --restart",
            set.name()
        ),
        None => say!("When these are applied, the running pods are guarded without a restart."),
    }
    Ok(())
}

impl Dialog for Args {
    fn show_checks_before_change(&self, members: &[Member]) -> io::Result<()> {
        let mut out = stdout::styled();
        let all = members.iter().flat_map(|member| &member.checks);
        let mut notable = all.filter(|check| check.severity != Severity::Ok || check.rule.name == "role");
        notable.try_for_each(|check| checks::write(&mut out, check))
    }

    fn show_failed_checks(&self, members: &[Member]) -> io::Result<()> {
        if members.iter().flat_map(Member::failures).next().is_none() {
            return writeln!(stdout::styled(), "No check has failed.");
        }
        show_failures(members)
    }

    fn show_plan(&self, plan: &Plan, advice_for_git: Option<&str>) {
        plan::show(plan, advice_for_git, self.restart);
        if !self.dry_run {
            anstream::println!();
        }
    }

    fn show_plan_of_backups(&self, backups: &Backups) {
        plan::show_only_backups(backups);
    }

    fn confirm(&self, plan: &Plan) -> Result<(), Failure> {
        if self.yes {
            return Ok(());
        }
        if !self.restart {
            return confirm(
                &plan.named.cluster,
                "this puts a policy in force",
                &[],
                "The guardian runs its commands in the pods. No pod restarts.",
            );
        }
        let is_risky = plan.members.iter().any(Member::relies_on_readiness);
        let what = if is_risky { "The pods restart, and their cluster may lose its quorum." } else { "The pods restart." };
        confirm(&plan.named.cluster, "this restarts the pods", &[], what)
    }

    fn report(&self, progress: &str) {
        anstream::println!("{progress}");
    }
}

fn show_failures(members: &[Member]) -> io::Result<()> {
    let mut out = stdout::styled();
    members.iter().flat_map(Member::failures).try_for_each(|check| checks::write(&mut out, check))
}
