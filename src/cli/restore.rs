//! `guardian restore`: loads a backup into a database, or writes the manifests of a copy on the volumes of a snapshot.

use clap::builder::NonEmptyStringValueParser;
use guardian_core::backup::postgres;
use guardian_core::backup::rights::{Original, Rights};
use jiff::Timestamp;

use super::flags::job::AsJob;
use super::flags::target::{self, Target, WithoutVolumes, new_name};
use super::output::confirm::confirm;
use super::output::print_manifests;
use crate::ops::backup::postgres::restore::{self as to_time, Until};
use crate::ops::backup::postgres::source::Source;
use crate::ops::backup::remote;
use crate::ops::backup::restore::{Request, Scope};
use crate::ops::cluster::Cluster;
use crate::ops::connection::Connection;
use crate::ops::copy;
use crate::ops::exchange::restore::{self as replace, Replacement};
use crate::ops::failure::Failure;
use crate::ops::messages::printable;
use crate::ops::runner::Runner;
use crate::ops::set::Set;

/// Load a backup, restore PostgreSQL to a moment, or write the manifests of a copy with the data of a snapshot
///
/// With --backup: first install the StatefulSet and its policy as usual. The command waits until the database runs, streams the backup from restic into
/// the policy's task `load`, runs the task `verify`, and compares the result with the backup's inventory. `load` refuses a database that has data, unless you
/// add --replace. You need the permissions of `guardian run`, and either restic with its usual variables, such as RESTIC_REPOSITORY, or --secret.
///
/// With --to-time and --replace: stops the pods of the running StatefulSet, restores beside its files, swaps both, and starts the pods again. The old files
/// are kept until `discard`.
///
/// With --to-time alone: run the command first, and install the StatefulSet when it asks you to. A placeholder keeps the first pod from starting until the command
/// has filled its volume from a base backup and the write-ahead log. It then checks that the pod runs on that data. If the moment is not archived yet, the
/// newest log is stored first. With --to, it restores into a new pod beside the running database instead.
///
/// With --from: prints a StatefulSet like the original, the PersistentVolumeClaims that are filled from the snapshot, and a copy of each Service. No Service of the
/// original sends traffic to the copy, and a NetworkPolicy lets its pods reach nothing but each other and DNS, so that they cannot join the original. Where
/// the original names its pods and Services in commands, arguments, variables, ConfigMaps and its policy, the copy names its own. Secrets are shared;
/// a volume that would be shared is refused.
/// You need permission to read the StatefulSet, its Services, ConfigMaps and VolumeSnapshots.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian restore -n shop postgres --backup latest
  guardian restore -n shop postgres --backup latest --secret backups/restic
  guardian restore -n shop postgres --backup 4f1c9a2e --database orders --replace
  guardian restore -n staging postgres --backup 4f1c9a2e --of shop/postgres
  guardian restore -n shop postgres --to-time 2026-11-21T16:59:59Z --replace
  guardian restore -n shop postgres --to-time 2026-11-21T17:59:59+01:00 --to before-the-delete
  guardian restore -n shop postgres --before-transaction 48213 --to before-the-delete
  guardian restore -n shop redis --from 20261121-120000 --to redis-copy > copy.yaml
  guardian restore -n shop redis --from 20261121-120000 --to redis-copy | kubectl apply -f -")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// The backup to load: `latest`, or an ID that `guardian backup list` shows
    #[arg(long, value_name = "ID", conflicts_with_all = ["from", "to", "volumes"])]
    backup: Option<String>,
    /// The moment to restore, with its offset from UTC
    #[arg(long, value_name = "TIME", value_parser = postgres::moment, groups = ["source", "moment"])]
    #[arg(conflicts_with_all = ["backup", "database", "volumes"])]
    to_time: Option<Timestamp>,
    /// Like --to-time, for the moment just before this transaction has committed. `guardian backup transactions` lists the IDs
    #[arg(long, value_name = "ID", groups = ["source", "moment"], conflicts_with_all = ["backup", "database", "volumes"])]
    before_transaction: Option<u64>,
    /// With --to-time: leave the subscriptions of logical replication enabled. They take changes away from the original, if that still runs
    #[arg(long, requires = "moment")]
    keep_subscriptions: bool,
    /// With --to-time: also try a moment whose log a proof could not replay
    #[arg(long, requires = "moment")]
    ignore_failed_proofs: bool,
    /// With --to-time: the installation whose log is restored, as `guardian backup list` shows it, if several have that moment
    #[arg(long, value_name = "ID", requires = "moment")]
    of_installation: Option<String>,
    /// The StatefulSet of which the backup was made (default: this one)
    #[arg(long, value_name = "NAMESPACE/SET", conflicts_with = "from")]
    of: Option<String>,
    /// Restore only this database of the server. The others may have data, and stay as they are
    #[arg(long, value_name = "NAME", conflicts_with = "from", value_parser = NonEmptyStringValueParser::new())]
    database: Option<String>,
    /// Replace the data that is there. Shows what will go, and asks. --backup backs it up first, and --to-time sets its files aside
    #[arg(long, conflicts_with_all = ["from", "to"])]
    replace: bool,
    /// Replace without asking
    #[arg(long, requires = "replace")]
    yes: bool,
    /// The snapshot, as `guardian status SET` names it
    #[arg(long, value_name = "SNAPSHOT", requires = "to", conflicts_with = "secret", group = "source")]
    from: Option<String>,
    /// Name of the copy
    #[arg(long, value_name = "NAME", value_parser = new_name, requires = "source")]
    to: Option<String>,
    #[command(flatten)]
    without: WithoutVolumes,
    #[command(flatten)]
    job: AsJob,
    /// Print the manifests of the Job instead of running it
    #[arg(long, requires = "secret")]
    print_job: bool,
}

fn print_job(manifests: &[serde_json::Value]) -> Result<(), Failure> {
    say!("Note: apply this once, and do not commit it. A GitOps tool would create the Job again, and so repeat the restore");
    Ok(print_manifests(manifests)?)
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    if let Some(until) = args.to_time.map(Until::Moment).or(args.before_transaction.map(Until::Transaction)) {
        return connection.run_with_controller(async |cluster| Box::pin(args.restore_to(&cluster, until)).await);
    }
    match (&args.backup, args.from.clone().zip(args.to.clone())) {
        (Some(id), _) => args.target.open(connection, async |set| args.restore(set, id).await),
        (None, Some((_, to))) if to == args.target.set => Err(Failure::usage(format!("a copy needs another name than {to}"))),
        (None, Some((from, to))) => args.target.open(connection, async |set| {
            Ok(print_manifests(&copy::of_snapshot(&set, &from, &to, &args.without.volumes).await?)?)
        }),
        (None, None) => {
            Err(Failure::usage("name a backup with --backup, a moment with --to-time, or a snapshot with --from and --to"))
        }
    }
}

impl Args {
    async fn restore(&self, set: Set, id: &str) -> Result<(), Failure> {
        let scope = Scope { database: self.database.clone(), replaces: self.replace };
        let request = Request { id: id.to_owned(), of: self.of.clone(), scope };
        let name = [&format!("{}-{}", set.namespace, set.name()), "restore"];
        let worker = self.job.worker(&set.cluster, name, self.arguments(&set, id)).await?;
        let runner = Runner::of(set).await?;
        let Some(worker) = worker else {
            let chosen = request.choose(&runner).await?;
            self.confirm_replacement(&request, &runner, &chosen.backup.to_string()).await?;
            anstream::println!("{}", printable(&request.restore(&runner, chosen).await?));
            return Ok(());
        };
        let rights = Rights::of_backup(remote::original(&runner.set));
        // With --yes, the Job's log shows what goes.
        if !self.yes {
            self.confirm_replacement(&request, &runner, &format!("the backup {id}")).await?;
        }
        if self.print_job {
            return print_job(&remote::manifests(&worker, &rights));
        }
        remote::run(&runner.set.cluster, &worker, &rights, |line| anstream::println!("{line}")).await
    }

    async fn restore_to(&self, cluster: &Cluster, until: Until) -> Result<(), Failure> {
        let (namespace, set) = (&cluster.namespace_or_default(self.target.namespace.as_deref()), &self.target.set);
        let request = to_time::Request {
            source: Source {
                cluster,
                namespace,
                set,
                of: self.of.as_deref(),
                installation: self.of_installation.as_deref().unwrap_or_default(),
            },
            until,
            keeps_subscriptions: self.keep_subscriptions,
            ignores_failed_proofs: self.ignore_failed_proofs,
        };
        if !self.print_job {
            request.require_namespace().await?;
        }
        let arguments = self.arguments_of_moment(namespace);
        if let Some(worker) = self.job.worker(cluster, [&format!("{namespace}-{set}"), "restore"], arguments).await? {
            let original = Original { namespace, set, installation: &cluster.installation };
            let rights =
                if self.replace { Rights::of_replacement(original) } else { Rights::of_recovery(original, self.to.as_deref()) };
            // The Job's log has the details, which only it can find out.
            self.confirm_exchange(
                cluster,
                &[format!("All pods of {namespace}/{set} stop, and lose every write after that moment.")],
            )?;
            if self.print_job {
                return print_job(&remote::manifests(&worker, &rights));
            }
            return remote::run(cluster, &worker, &rights, |line| anstream::println!("{line}")).await;
        }
        let result = match &self.to {
            Some(pod) => request.beside(pod).await?,
            None if self.replace => Box::pin(self.replace_data(&request)).await?,
            None => request.in_place().await?,
        };
        anstream::println!("{result}");
        Ok(())
    }

    async fn replace_data(&self, request: &to_time::Request<'_>) -> Result<String, Failure> {
        if let Some(result) = replace::repeat(request).await? {
            return Ok(result);
        }
        let replacement = Replacement::plan(request).await?;
        self.confirm_exchange(request.source.cluster, &replacement.description())?;
        replacement.run().await
    }

    fn confirm_exchange(&self, cluster: &Cluster, lines: &[String]) -> Result<(), Failure> {
        if !self.replace {
            return Ok(());
        }
        lines.iter().for_each(|line| say!("{line}"));
        if self.yes { Ok(()) } else { confirm(cluster, "--replace stops the database", &[], "The present files are kept.") }
    }

    async fn confirm_replacement(&self, request: &Request, runner: &Runner, backup: &str) -> Result<(), Failure> {
        if !self.replace {
            return Ok(());
        }
        let replaced = request.replaced(runner).await?;
        say!("This data of {} will be replaced by {backup}:", runner.set.full_name());
        replaced.iter().for_each(|line| say!("  {line}"));
        if self.yes {
            return Ok(());
        }
        let warning = "It is backed up first. Stop the application now, because writes after that backup are lost.";
        confirm(&runner.set.cluster, "--replace deletes data", &[], warning)
    }

    /// Returns the arguments with which a Job restores to the moment.
    fn arguments_of_moment(&self, namespace: &str) -> Vec<String> {
        let values = [
            ("namespace", Some(namespace.to_owned())),
            ("to-time", self.to_time.map(|moment| moment.to_string())),
            ("before-transaction", self.before_transaction.map(|id| id.to_string())),
            ("to", self.to.clone()),
            ("of", self.of.clone()),
            ("of-installation", self.of_installation.clone()),
        ];
        let flags = values.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?)));
        let switches = [
            ("--keep-subscriptions", self.keep_subscriptions),
            ("--ignore-failed-proofs", self.ignore_failed_proofs),
            ("--replace", self.replace),
            ("--yes", self.replace),
        ];
        let switches = switches.into_iter().filter(|(_, is_set)| *is_set).map(|(switch, _)| switch.to_owned());
        ["restore".to_owned(), self.target.set.clone()].into_iter().chain(flags).chain(switches).collect()
    }

    /// Returns the arguments with which a Job runs this restore. A Job cannot ask for confirmation.
    fn arguments(&self, set: &Set, id: &str) -> Vec<String> {
        let values = [("backup", Some(id)), ("of", self.of.as_deref()), ("database", self.database.as_deref())];
        let flags = values.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?)));
        let replace = ["--replace", "--yes"].into_iter().filter(|_| self.replace).map(str::to_owned);
        ["restore".to_owned()].into_iter().chain(target::arguments(set)).chain(flags).chain(replace).collect()
    }
}
