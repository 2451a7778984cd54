//! `guardian backup transactions`: the transactions in PostgreSQL's archived log that may have been an accident.

use clap::ValueEnum as _;
use guardian_backup::postgres;
use guardian_backup::postgres::transactions::Transaction;
use guardian_backup::rights::{Original, Rights};
use jiff::Timestamp;
use serde_json::json;

use crate::cli::flags::job::AsJob;
use crate::cli::flags::target::Target;
use crate::cli::output::{Output, table};
use crate::ops::backup::postgres::source::Source;
use crate::ops::backup::postgres::transactions;
use crate::ops::backup::remote;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;
use crate::plumbing::now;

/// How many changes of one transaction the table shows.
const SHOWN: usize = 5;

/// Find the moment of an accident in PostgreSQL's archived log
///
/// Lists the transactions of a period that have dropped or truncated something, and those that have deleted or updated the most rows. If the database
/// runs, its newest log is stored first. `guardian restore time --before-transaction ID` restores the data as it was just before one of them.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian backup transactions -n shop postgres --secret backups/restic
  guardian backup transactions -n shop postgres --since 2026-11-21T16:00:00Z --until 2026-11-21T18:00:00Z -o json")]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    target: Target,
    /// The beginning of the period: a time with its offset from UTC, or how long ago it was
    #[arg(long, value_name = "TIME", value_parser = time, default_value = "1h")]
    since: Timestamp,
    /// The end of the period, in the same form (default: now)
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<Timestamp>,
    /// How many entries are listed of each kind: drops and truncations, changes of columns, bursts, and others
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
    /// The StatefulSet whose archive is read (default: this one)
    #[arg(long, value_name = "NAMESPACE/SET")]
    of: Option<String>,
    /// Read only the log of this installation, as `guardian backup list` shows it
    #[arg(long, value_name = "ID")]
    of_installation: Option<String>,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    job: AsJob,
}

fn time(text: &str) -> Result<Timestamp, String> {
    let ago = guardian_policy::duration(text).and_then(|ago| now().checked_sub(ago).ok());
    ago.map_or_else(|| postgres::moment(text).map_err(|advice| format!("{advice}, or a duration such as 90m")), Ok)
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    if args.until.unwrap_or_else(now) < args.since {
        return Err(Failure::usage("the period ends before it begins: --since must be earlier than --until"));
    }
    connection.run(async |cluster| Box::pin(args.list(&cluster)).await)
}

impl Args {
    async fn list(&self, cluster: &Cluster) -> Result<(), Failure> {
        let (namespace, set) = (&cluster.namespace_or_default(self.target.namespace.as_deref()), &self.target.set);
        if let Some(worker) =
            self.job.worker(cluster, [&format!("{namespace}-{set}"), "transactions"], self.arguments(namespace)).await?
        {
            let rights = Rights::of_newest_log(Original { namespace, set, installation: &cluster.installation });
            // After the deletion of the namespace, there is only the repository to read.
            let rights = if cluster.set(namespace, set).await.is_ok() { rights } else { Rights::default() };
            return remote::run(cluster, &worker, &rights, |line| anstream::println!("{line}")).await;
        }
        let source = Source {
            cluster,
            namespace,
            set,
            of: self.of.as_deref(),
            installation: self.of_installation.as_deref().unwrap_or_default(),
        };
        // The server's clock may be ahead of this machine's, so an open period has no end.
        let found = transactions::list(source, self.since..=self.until.unwrap_or(Timestamp::MAX), self.limit.into()).await?;
        if found.transactions.is_empty() && self.output == Output::Table {
            say!("No transaction in the stored log of that period has dropped, truncated, deleted or updated anything.");
        } else {
            let rows = Vec::from_iter(found.transactions.iter().flat_map(rows));
            self.output.print(|out: &mut _| table::write(out, ["TIME", "TRANSACTION", "CHANGES"], &rows), || json!(found))?;
        }
        if self.output == Output::Table {
            found.notes.iter().for_each(|note| say!("Note: {note}"));
        }
        Ok(())
    }

    /// The arguments with which a Job lists the same period.
    fn arguments(&self, namespace: &str) -> Vec<String> {
        let values = [
            ("namespace", Some(namespace.to_owned())),
            ("since", Some(self.since.to_string())),
            ("until", self.until.map(|until| until.to_string())),
            ("limit", Some(self.limit.to_string())),
            ("of", self.of.clone()),
            ("of-installation", self.of_installation.clone()),
            ("output", self.output.to_possible_value().map(|value| value.get_name().to_owned())),
        ];
        let flags = values.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?)));
        ["backup", "transactions", &self.target.set].map(str::to_owned).into_iter().chain(flags).collect()
    }
}

/// One row for each change. Only the first has the time and the ID.
fn rows(Transaction { time, id, changes, burst }: &Transaction) -> impl Iterator<Item = [String; 3]> {
    let more = (changes.len() > SHOWN).then(|| format!("and {} more, which -o json lists", changes.len() - SHOWN));
    let burst =
        burst.map(|burst| format!("in a burst of {} transactions from this one until {:.6}", burst.transactions, burst.until));
    let mut first = [format!("{time:.6}"), id.to_string()];
    changes.iter().take(SHOWN).map(|change| printable(&change.to_string())).chain(more).chain(burst).map(move |change| {
        let [time, id] = std::mem::take(&mut first);
        [time, id, change]
    })
}
