//! `guardian restore SET` without a subcommand, whose flags say which one is meant.

use clap::builder::NonEmptyStringValueParser;

use super::{Source, dump, snapshot, time};
use crate::cli::flags::job::AsRestoreJob;
use crate::cli::flags::target::{Target, WithoutVolumes, new_name};
use crate::ops::backup::postgres::restore::Until;
use crate::plumbing::failure::Failure;

/// Restore a dump, a moment of PostgreSQL, or a volume snapshot
///
/// `continue`, `undo` and `discard` follow a `restore dump --set-aside` or a `restore time --replace`.
///
/// Without a subcommand, --backup means `dump`, --to-time or --before-transaction means `time`, and --from with --to means `snapshot`. The other
/// flags, such as --namespace, are the same.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian restore dump -n shop postgres --backup latest
  guardian restore time -n shop postgres --to-time latest --replace
  guardian restore snapshot -n shop redis --from 20261121-120000 --to redis-copy")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    #[arg(long, value_name = "ID", group = "source")]
    backup: Option<String>,
    #[arg(long, value_name = "TIME", value_parser = time::until, groups = ["source", "moment"], conflicts_with = "volumes")]
    to_time: Option<Until>,
    #[arg(long, value_name = "ID", groups = ["source", "moment"], conflicts_with = "volumes")]
    before_transaction: Option<u64>,
    #[arg(long, conflicts_with_all = ["backup", "from"])]
    keep_subscriptions: bool,
    #[arg(long, conflicts_with_all = ["backup", "from"])]
    ignore_failed_proofs: bool,
    #[arg(long, value_name = "ID", conflicts_with_all = ["backup", "from"])]
    of_installation: Option<String>,
    #[arg(long, value_name = "IMAGE", requires = "to", conflicts_with_all = ["backup", "from", "replace"], value_parser = crate::cli::flags::image)]
    database_image: Option<String>,
    #[arg(long, value_name = "NAMESPACE/SET", conflicts_with = "from")]
    of: Option<String>,
    #[arg(long, value_name = "NAME", conflicts_with_all = ["from", "moment"], value_parser = NonEmptyStringValueParser::new())]
    database: Option<String>,
    #[arg(long, conflicts_with_all = ["from", "to", "volumes"])]
    replace: bool,
    #[arg(long, requires = "replace")]
    yes: bool,
    #[arg(long, value_name = "SNAPSHOT", requires = "to", conflicts_with = "secret", group = "source")]
    from: Option<String>,
    #[arg(long, value_name = "NAME", value_parser = new_name, requires = "source")]
    to: Option<String>,
    #[arg(long, requires = "to", conflicts_with_all = ["from", "moment"])]
    skip_isolation_test: bool,
    #[command(flatten)]
    without: WithoutVolumes,
    #[arg(long, value_name = "CLASS", requires = "to", conflicts_with = "replace")]
    storage_class: Option<String>,
    #[command(flatten)]
    job: AsRestoreJob,
}

impl Args {
    pub(in crate::cli) const fn names_source(&self) -> bool {
        self.backup.is_some() || self.from.is_some() || self.to_time.is_some() || self.before_transaction.is_some()
    }

    pub(in crate::cli) fn source(self) -> Result<Source, Failure> {
        if !self.names_source() {
            return Err(Failure::usage("name the source first: `guardian restore dump`, `restore time` or `restore snapshot`"));
        }
        let Self { target, of, to, replace, yes, without, storage_class, job, .. } = self;
        Ok(if let Some(backup) = self.backup {
            let Self { database, skip_isolation_test, .. } = self;
            Source::Dump(dump::Args {
                target,
                backup,
                of,
                database,
                replace,
                yes,
                to,
                skip_isolation_test,
                without,
                into_copy: None,
                preview: false,
                aside: dump::set_aside::Flags::default(),
                storage_class,
                job,
            })
        } else if let Some(from) = self.from {
            Source::Snapshot(snapshot::Args { target, from, to: to.unwrap_or_default(), without, storage_class })
        } else {
            let Self {
                to_time,
                before_transaction,
                database_image,
                keep_subscriptions,
                ignore_failed_proofs,
                of_installation,
                ..
            } = self;
            Source::Time(time::Args {
                target,
                to_time,
                before_transaction,
                replace,
                yes,
                to,
                database_image,
                of,
                of_installation,
                keep_subscriptions,
                ignore_failed_proofs,
                storage_class,
                job,
            })
        })
    }
}
