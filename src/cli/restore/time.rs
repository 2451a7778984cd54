//! `guardian restore time`: restores PostgreSQL to a moment.

use guardian_backup::choice::LATEST;
use guardian_backup::postgres;
use guardian_backup::rights::{Original, Rights};

use crate::cli::flags::job::AsRestoreJob;
use crate::cli::flags::target::{Target, new_name};
use crate::cli::output::confirm::confirm;
use crate::ops::backup::postgres::restore::{Request, Until};
use crate::ops::backup::postgres::source::Source;
use crate::ops::exchange::restore::{self as replace, Replacement};
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;

/// Restore PostgreSQL to a moment, from a base backup and the write-ahead log. The present data is always kept
///
/// If the moment is not archived yet, the newest log is stored first, also from the volume of a server that cannot start.
///
/// Without --to or --replace, run the command first, and install the StatefulSet when it asks you to. A placeholder keeps the first pod from starting until
/// the command has filled its volume. It then checks that the pod runs on that data.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("moment").required(true), after_help = "Examples:
  guardian restore time -n shop postgres --to-time latest --replace
  guardian restore time -n shop postgres --to-time 2026-11-21T17:59:59+01:00 --to before-the-delete
  guardian restore time -n shop postgres --before-transaction 48213 --to before-the-delete")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    pub(super) target: Target,
    /// The moment with its offset from UTC, or `latest` for the end of the log
    #[arg(long, value_name = "TIME", value_parser = until, group = "moment")]
    pub(super) to_time: Option<Until>,
    /// The moment just before this transaction has committed. `guardian backup transactions` lists the IDs
    #[arg(long, value_name = "ID", group = "moment")]
    pub(super) before_transaction: Option<u64>,
    /// Stop the database, and start it on the restored data. The present files are kept until `guardian restore discard`. Shows the plan, and asks
    #[arg(long, conflicts_with_all = ["to", "database_image"])]
    pub(super) replace: bool,
    /// Replace without asking
    #[arg(long, requires = "replace")]
    pub(super) yes: bool,
    /// Leave the database alone, and restore into a new pod with this name
    #[arg(long, value_name = "NAME", value_parser = new_name)]
    pub(super) to: Option<String>,
    /// The image of that pod (default: the StatefulSet's, or the one of that time if the major version has changed)
    #[arg(long, value_name = "IMAGE", requires = "to", value_parser = crate::cli::flags::image)]
    pub(super) database_image: Option<String>,
    /// The StorageClass of that pod's volume (default: that of the original)
    #[arg(long, value_name = "CLASS", requires = "to", conflicts_with = "replace")]
    pub(super) storage_class: Option<String>,
    /// The StatefulSet whose archive is read (default: this one)
    #[arg(long, value_name = "NAMESPACE/SET")]
    pub(super) of: Option<String>,
    /// The installation whose log is restored, as `guardian backup list` shows it, if several have that moment
    #[arg(long, value_name = "ID")]
    pub(super) of_installation: Option<String>,
    /// Leave the subscriptions of logical replication enabled. They take changes away from the original, if that still runs
    #[arg(long)]
    pub(super) keep_subscriptions: bool,
    /// Also try a moment whose log a proof could not replay, or whose files were found damaged
    #[arg(long)]
    pub(super) ignore_failed_proofs: bool,
    #[command(flatten)]
    pub(super) job: AsRestoreJob,
}

pub(super) fn until(text: &str) -> Result<Until, String> {
    if text == LATEST {
        return Ok(Until::Latest);
    }
    postgres::moment(text).map(Until::Moment).map_err(|advice| format!("{advice}, or `{LATEST}`"))
}

impl Args {
    pub(super) fn run(&self, connection: &Connection) -> Result<(), Failure> {
        let until = self.to_time.or(self.before_transaction.map(Until::Transaction)).ok_or("name a moment with --to-time")?;
        connection.run_with_controller(async |cluster| Box::pin(self.restore_to(&cluster, until)).await)
    }

    async fn restore_to(&self, cluster: &Cluster, until: Until) -> Result<(), Failure> {
        let (namespace, set) = (&cluster.namespace_or_default(self.target.namespace.as_deref()), &self.target.set);
        let request = Request {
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
        if !self.job.print_job {
            request.require_namespace().await?;
        }
        let class = self.storage_class.as_deref();
        if !self.replace {
            request.check_class(self.to.as_deref(), class).await?;
        }
        let arguments = self.arguments(namespace, until);
        if let Some(worker) = self.job.flags.worker(cluster, [&format!("{namespace}-{set}"), "restore"], arguments).await? {
            let original = Original { namespace, set, installation: &cluster.installation };
            let mut rights = if self.replace {
                Rights::of_replacement(original)
            } else {
                Rights::of_recovery(original, self.to.as_deref(), class)
            };
            if let Some((namespace, set)) = self.of.as_deref().and_then(|of| of.split_once('/'))
                && cluster.set(namespace, set).await.is_ok()
            {
                rights = rights.with_newest_log_of(Original { namespace, set, ..original });
            }
            // The Job's log has the details, which only it can find out.
            self.confirm_exchange(
                cluster,
                &[format!("All pods of {namespace}/{set} stop, and lose every write after that moment.")],
            )?;
            return self.job.run(cluster, &worker, &rights).await;
        }
        let result = match &self.to {
            Some(pod) => request.beside(pod, self.database_image.as_deref(), class).await,
            None if self.replace => Box::pin(self.replace_data(&request)).await,
            None => request.in_place().await,
        };
        if let Err(error) = &result {
            request.source.report_damage(error).await;
        }
        anstream::println!("{}", result?);
        Ok(())
    }

    async fn replace_data(&self, request: &Request<'_>) -> Result<String, Failure> {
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
        say!("The present files are kept on the volumes, until `guardian restore discard`.");
        if self.yes {
            Ok(())
        } else {
            confirm(cluster, "--replace stops the database", &[], "The database is down until the restore has ended.")
        }
    }

    /// Returns the arguments with which a Job restores to the moment. Its image may be older than the subcommand.
    fn arguments(&self, namespace: &str, until: Until) -> Vec<String> {
        let moment = match until {
            Until::Moment(moment) => ("to-time", Some(moment.to_string())),
            Until::Latest => ("to-time", Some(LATEST.to_owned())),
            Until::Transaction(id) => ("before-transaction", Some(id.to_string())),
        };
        let values = [
            ("namespace", Some(namespace.to_owned())),
            moment,
            ("database-image", self.database_image.clone()),
            ("storage-class", self.storage_class.clone()),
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
        ["restore".to_owned(), "time".to_owned(), self.target.set.clone()].into_iter().chain(flags).chain(switches).collect()
    }
}
