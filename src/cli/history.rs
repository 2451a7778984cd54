//! `guardian history`: what happened to a StatefulSet and what was done about it, from its ledger.

use std::collections::BTreeSet;
use std::io::{self, Write};

use guardian_ledger::{Episode, Ledger, Record};
use guardian_objects::ordinal;
use guardian_status::{Operation, time};
use serde_json::{Value, json};

use super::flags::target::Target;
use super::output::Output;
use super::output::records::{HEADINGS, cells};
use super::output::table::{self, or_dash};
use crate::ops::history;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::connection::Connection;
use crate::plumbing::failure::Failure;
use crate::plumbing::messages::printable;

/// Show what happened to a StatefulSet, and what the guardian did about it
///
/// Shows the last 200 records, oldest first, and operations in progress. The history is kept when the StatefulSet is deleted, as long as its volumes exist.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  guardian history -n shop redis
  guardian history -n shop redis --pod redis-1 -o json
  guardian history -n shop redis --follow")]
pub(super) struct Args {
    #[command(flatten)]
    target: Target,
    /// Show only this pod
    #[arg(long)]
    pod: Option<String>,
    /// Keep printing new records until interrupted
    #[arg(long)]
    follow: bool,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(super) fn run(args: &Args, connection: &Connection) -> Result<(), Failure> {
    args.output.follows(args.follow)?;
    connection.run(async |cluster| {
        let namespace = cluster.namespace_or_default(args.target.namespace.as_deref());
        if args.follow {
            return follow(args, &cluster, &namespace, &mut anstream::AutoStream::auto(io::stdout().lock())).await;
        }
        let (ledger, operations) = history::read(&cluster, &namespace, &args.target.set).await?;
        let document = || document(args, &namespace, &ledger, &operations);
        Ok(args.output.print(|out| text(args, &ledger, &operations, out), document)?)
    })
}

/// Prints the existing records, then each new one as it is written.
async fn follow(args: &Args, cluster: &Cluster, namespace: &str, out: &mut impl Write) -> Result<(), Failure> {
    let mut printed = BTreeSet::new();
    writeln!(out, "{}", HEADINGS.join("  "))?;
    out.flush()?;
    history::watch(cluster, namespace, &args.target.set, |ledger| {
        let rows = ledger.records().filter(|record| args.shows(&record.pod)).map(|record| printable(&cells(&record).join("  ")));
        // Every change brings the whole ledger with its last 200 records.
        for row in rows.filter(|row| printed.insert(row.clone())) {
            writeln!(out, "{row}")?;
        }
        out.flush()
    })
    .await
}

fn text(args: &Args, ledger: &Ledger, operations: &[Operation], out: &mut impl Write) -> io::Result<()> {
    let records = ledger.records().filter(|record| args.shows(&record.pod));
    let mut rows: Vec<[String; 7]> = records.map(|record| cells(&record)).collect();
    let open = ledger.state.episodes.values().filter(|episode| args.shows(&episode.pod));
    rows.extend(open.map(going_on));
    rows.extend(operations.iter().filter_map(|operation| args.about(operation)));
    if rows.is_empty() {
        say!("nothing is recorded");
        return Ok(());
    }
    table::write(out, HEADINGS, &rows)
}

/// The row of an operation in progress, which has no record yet.
fn going_on(episode: &Episode) -> [String; 7] {
    [
        time(episode.opened),
        episode.pod.clone(),
        episode.reason.clone(),
        episode.hook.clone(),
        episode.attempts.to_string(),
        "Open".to_owned(),
        match episode.next {
            Some(next) => format!("{}: next attempt at {}", episode.why, time(next)),
            None => episode.why.clone(),
        },
    ]
}

fn document(args: &Args, namespace: &str, ledger: &Ledger, operations: &[Operation]) -> Value {
    let records: Vec<Record> = ledger.records().filter(|record| args.shows(&record.pod)).collect();
    let open = ledger.state.episodes.iter().filter(|(_, episode)| args.shows(&episode.pod));
    let open: serde_json::Map<String, Value> = open.map(|(id, episode)| (id.clone(), json!(episode))).collect();
    json!({
        "namespace": namespace,
        "set": args.target.set,
        "bootstrapped": ledger.state.bootstrapped,
        "records": records,
        "open": open,
        "operations": operations.iter().filter(|operation| args.about(operation).is_some()).collect::<Vec<_>>(),
        "givenUp": ledger.state.given_up,
    })
}

impl Args {
    /// The row of something that is done with the whole StatefulSet, or how it stands with the requested pod.
    fn about(&self, operation: &Operation) -> Option<[String; 7]> {
        let message = match &self.pod {
            Some(pod) => operation.pods.get(&ordinal(&self.target.set, pod)?)?.clone(),
            None => operation.text(),
        };
        Some([
            or_dash(operation.since.map(time)),
            self.pod.clone().unwrap_or_default(),
            operation.reason.to_owned(),
            operation.name.to_owned(),
            "-".to_owned(),
            operation.phase.as_str().to_owned(),
            message,
        ])
    }

    fn shows(&self, pod: &str) -> bool {
        self.pod.as_deref().is_none_or(|wanted| wanted == pod)
    }
}
